//! A tree of commands, run as cobra runs it.

pub(crate) mod flags;
pub(crate) mod output;
pub(crate) mod workflow;

use std::sync::atomic::{AtomicI64, Ordering};

use cobra::completion::{self, Answer, Directive, Request};
use cobra::{Command as _, Found, find};
use go::pflag::{Flag, FlagSet};

use crate::error::{Context as _, Result, go_list};
use crate::{RenderAddon, host};

static VERBOSITY: AtomicI64 = AtomicI64::new(0);

/// The value of `--v`.
pub(crate) fn verbosity() -> i64 {
    VERBOSITY.load(Ordering::Relaxed)
}

/// What a command was called with.
pub(crate) struct Invocation {
    pub flags: FlagSet,
    pub args: Vec<String>,
    pub render: RenderAddon,
}

impl Invocation {
    /// The value of a flag, if it was given and isn't empty.
    pub(crate) fn given(&self, flag: &str) -> Option<&str> {
        Some(self.flags.text(flag)).filter(|text| self.flags.changed(flag) && !text.is_empty())
    }

    /// Replaces `value` with that of a flag, if it was given.
    pub(crate) fn set(&self, flag: &str, value: &mut String) {
        if let Some(given) = self.given(flag) {
            *value = given.into();
        }
    }

    /// The value of a switch if it was given, or else that of the configuration.
    pub(crate) fn switch(&self, flag: &str, configured: bool) -> bool {
        if self.flags.changed(flag) {
            self.flags.boolean(flag)
        } else {
            configured
        }
    }

    /// Whether the command has this flag.
    pub(crate) fn has(&self, flag: &str) -> bool {
        self.flags.by_name(flag).is_some()
    }

    /// Refuses `--config` together with flags whose values the file has.
    pub(crate) fn check_mixed_arguments(&self) -> Result {
        const ALLOWED: [&str; 13] = [
            "config",
            "dry-run",
            "ignore-preflight-errors",
            "kubeconfig",
            "kubeconfig-dir",
            "node-name",
            "output",
            "print-join-command",
            "print-manifest",
            "rootfs",
            "upload-certs",
            "v",
            "yes",
        ];
        let given = self.flags.uses().iter().map(|(name, _)| *name);
        let mixed = std::collections::BTreeSet::from_iter(
            given.filter(|name| !ALLOWED.contains(name) && !name.starts_with("skip-")),
        );
        if self.flags.changed("config") && !mixed.is_empty() {
            return Err(format!(
                "can not mix '--config' with arguments {}",
                go_list(mixed)
            ));
        }
        Ok(())
    }
}

type Run = Box<dyn Fn(&Invocation) -> Result>;

/// A command. Without [`Command::run`], it needs a subcommand.
pub(crate) struct Command {
    /// Its name, followed by its arguments as the help shows them.
    usage: &'static str,
    summary: &'static str,
    details: String,
    aliases: &'static [&'static str],
    flags: Vec<Flag>,
    /// The flags that its subcommands have too.
    shared_flags: Vec<Flag>,
    max_args: usize,
    run: Option<Run>,
    /// Whether it succeeds with its help if no subcommand is named.
    shows_help: bool,
    children: Vec<Command>,
}

impl Command {
    /// A command that takes no arguments.
    pub(crate) fn new(usage: &'static str, summary: &'static str) -> Self {
        Self {
            usage,
            summary,
            details: String::new(),
            aliases: &[],
            flags: Vec::new(),
            shared_flags: Vec::new(),
            max_args: 0,
            run: None,
            shows_help: false,
            children: Vec::new(),
        }
    }

    /// Adds a paragraph to its help.
    pub(crate) fn details(mut self, text: &str) -> Self {
        self.details += &format!("\n\n{}", text.trim_end());
        self
    }

    pub(crate) fn aliases(self, aliases: &'static [&'static str]) -> Self {
        Self { aliases, ..self }
    }

    pub(crate) fn flags(mut self, flags: &[Flag]) -> Self {
        self.flags.extend(flags);
        self
    }

    pub(crate) fn shared_flags(self, flags: &[Flag]) -> Self {
        Self {
            shared_flags: flags.into(),
            ..self
        }
    }

    pub(crate) fn shows_help(self) -> Self {
        Self {
            shows_help: true,
            ..self
        }
    }

    pub(crate) fn max_args(self, max_args: usize) -> Self {
        Self { max_args, ..self }
    }

    pub(crate) fn run(self, run: impl Fn(&Invocation) -> Result + 'static) -> Self {
        Self {
            run: Some(Box::new(run)),
            ..self
        }
    }

    pub(crate) fn children(mut self, children: impl IntoIterator<Item = Command>) -> Self {
        self.children.extend(children);
        self.children.sort_by_key(Command::name);
        self
    }
}

impl cobra::Command for Command {
    const ALLOWS_UNDERSCORES: bool = true;

    fn name(&self) -> &'static str {
        self.usage.split(' ').next().unwrap_or_default()
    }

    fn summary(&self) -> &'static str {
        self.summary
    }

    fn local_flags(&self) -> Vec<Flag> {
        self.flags.clone()
    }

    fn persistent_flags(&self) -> Vec<Flag> {
        self.shared_flags.clone()
    }

    fn subcommands(&self) -> Vec<&Self> {
        self.children.iter().collect()
    }

    fn alias_names(&self) -> &[&str] {
        self.aliases
    }
}

fn print_help(found: &Found<'_, Command>) {
    let command = found.command();
    let arguments = &command.usage[command.name().len()..];
    let usage = cobra::Usage {
        arguments: command.run.as_ref().map(|_| format!("{arguments} [flags]")),
        groups: &[],
        flags: &found.flags,
        help_flag: go::pflag::HELP.help,
    };
    let mut usage = usage.render(&found.path);
    let heading = format!("{}\n", cobra::command_path(&found.path));
    let mut sections = include_str!("help.txt").split("\n== ");
    let text = sections
        .find_map(|section| section.strip_prefix(&heading))
        .unwrap_or_default();
    let (about, examples) = text.split_at(text.find("Examples:\n").unwrap_or(text.len()));
    if !examples.is_empty() {
        usage = usage.replacen("\n\n", &format!("\n\n{examples}\n"), 1);
    }
    let about = format!("{}{}\n\n{about}", command.summary, command.details);
    host::print(&format!("{}\n\n{usage}", about.trim_end()));
}

/// Runs the command that `words` name.
pub(crate) fn execute(root: &Command, words: &[String], render: RenderAddon) -> Result {
    if let Some((first, rest)) = words.split_first() {
        if let Some(described) = completion::wants_descriptions(first.as_bytes()) {
            complete(root, rest).write(described, &mut std::io::stdout(), &mut std::io::stderr());
            return Ok(());
        }
        if first == "help" {
            print_help(&find(root, rest));
            return Ok(());
        }
    }
    let mut found = find(root, words);
    let command = found.command();
    if let Some(message) = found.unknown_command() {
        return Err(message);
    }
    found.flags.parse(&found.rest)?;
    for notice in found.flags.deprecation_notices() {
        host::print_error(&format!("{notice}\n"));
    }
    if command.shows_help || found.flags.boolean("help") {
        print_help(&found);
        return Ok(());
    }
    VERBOSITY.store(found.flags.int("v"), Ordering::Relaxed);
    let args = found.flags.text_args();
    match (command.max_args, args.len()) {
        (0, 1..) => {
            return Err(format!(
                "unknown command {:?} for {:?}",
                args[0],
                cobra::command_path(&found.path)
            ));
        }
        (max, count) if count > max => {
            return Err(format!("accepts at most {max} arg(s), received {count}"));
        }
        _ => cobra::check_required(&found.flags)?,
    }
    let Some(run) = &command.run else {
        print_help(&found);
        return Err("\nerror: subcommand is required".into());
    };
    let invocation = Invocation {
        flags: found.flags,
        args,
        render,
    };
    if let Some(path) = invocation.given("rootfs") {
        let changed = std::os::unix::fs::chroot(path).and_then(|()| std::env::set_current_dir("/"));
        changed
            .map_err(|error| go::errno(&error))
            .context(format!("unable to chroot to {path}"))?;
    }
    run(&invocation)
}

fn complete(root: &Command, words: &[String]) -> Answer {
    let (last, before) = words
        .split_last()
        .map_or(("", words), |(last, before)| (last.as_str(), before));
    let found = find(root, before);
    let (command, mut flags) = (found.command(), found.flags);
    match completion::request(command.name(), &mut flags, &found.rest, last) {
        Request::Answered(answer) => answer,
        Request::Word if !command.children.is_empty() && flags.args.is_empty() => {
            Answer::new(completion::subcommands(command, last), Directive::NoFiles)
        }
        _ => Answer::new(Vec::new(), Directive::Default),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_names_commands_and_has_valid_examples() {
        let root = crate::commands::root();
        let parse = |line: &str| {
            let words = Vec::from_iter(line.split_whitespace().map(str::to_owned));
            let mut found = find(&root, &words);
            found.flags.parse(&found.rest).expect(line);
            assert!(found.flags.args.len() <= found.command().max_args, "{line}");
            found
        };
        let mut count = 0;
        for section in include_str!("help.txt").split("\n== kubeadm ").skip(1) {
            let (path, text) = section.split_once('\n').unwrap();
            assert!(parse(path).rest.is_empty(), "{path}");
            let examples = text.lines().filter(|line| line.starts_with("  "));
            for line in examples.filter(|line| !line.starts_with("  #")) {
                let (_, line) = line.split_once("kubeadm ").expect(line);
                let found = parse(line.split(['>', ')']).next().unwrap());
                assert!(line.starts_with(path), "{line}");
                assert!(found.command().run.is_some(), "{line}");
                cobra::check_required(&found.flags).expect(line);
                count += 1;
            }
        }
        assert!(count > 20, "{count}");
    }
}
