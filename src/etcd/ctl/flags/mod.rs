//! Runs the command that a command line names, for both programs.
//!
//! It behaves like cobra 1.8 with pflag 1.0.5, which etcd uses: flags may appear anywhere, commands
//! may be abbreviated to a unique prefix, and error messages are identical.

mod complete;
mod env;
mod table;
#[cfg(test)]
mod tests;
mod usage_ctl;

use std::ffi::OsString;
use std::io::Write;
use std::os::unix::ffi::OsStringExt;

use cobra::{Command as _, Found, command_path};

use crate::exit::{Exit, Outcome};

pub(crate) use env::variable;
pub use go::pflag::{Flag, FlagSet, Kind};
pub use table::Command;

/// The function behind a command.
pub type Handler = fn(&mut Invocation) -> Outcome;

/// Handlers by their command's path, such as `etcdctl lease grant`.
pub type Handlers = [(&'static str, Handler)];

/// How a program shows its help.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HelpStyle {
    /// `NAME:`, `USAGE:`, `OPTIONS:`… on standard output, also after a usage error.
    Etcdctl,
    /// Cobra's default layout, on standard error after a usage error.
    Cobra,
    /// Cobra's layout without the global flags, with headings and the space-separated names of the
    /// commands under each.
    Grouped(&'static [(&'static str, &'static str)]),
}

/// A program's commands and help style.
pub(crate) struct Program {
    /// The root command.
    pub root: Command,
    /// How help looks.
    pub style: HelpStyle,
}

/// A command that was called, with all its flags.
pub struct Invocation {
    program: &'static Program,
    /// From the root to the command itself.
    pub path: Vec<&'static Command>,
    /// Flags and arguments.
    pub parsed: FlagSet,
    /// All words of the command line, the program's name included.
    pub words: Vec<Vec<u8>>,
}

impl Invocation {
    /// Arguments that aren't flags.
    pub fn args(&self) -> &[Vec<u8>] {
        &self.parsed.args
    }

    /// A boolean flag's value; false when the command has no such flag.
    pub fn flag(&self, name: &str) -> bool {
        self.parsed.boolean(name)
    }

    /// A string flag's value; empty when the command has no such flag.
    pub fn text(&self, name: &str) -> &str {
        self.parsed.text(name)
    }

    /// A signed number; 0 when the command has no such flag.
    pub fn int(&self, name: &str) -> i64 {
        self.parsed.int(name)
    }

    /// An unsigned number; 0 when the command has no such flag.
    pub fn uint(&self, name: &str) -> u64 {
        self.parsed.uint(name)
    }

    /// Sets the inherited flags from `ETCDCTL_*`; `extra` are names that are
    /// known without being flags.
    pub fn apply_environment(&mut self, prefix: &str, extra: &[&str]) -> Outcome {
        let inherited = self.inherited();
        env::apply(&mut self.parsed, &inherited, prefix, extra)
    }

    /// The inherited flags, sorted by name.
    pub fn inherited(&self) -> Vec<Flag> {
        cobra::listed_flags(&self.parsed).1
    }
}

/// Runs a program on a command line and returns the exit status.
pub(crate) fn run(program: &'static Program, handlers: &Handlers, words: Vec<OsString>) -> u8 {
    let words: Vec<Vec<u8>> = words.into_iter().map(OsStringExt::into_vec).collect();
    match dispatch(program, handlers, words) {
        Ok(()) => 0,
        Err(exit) => {
            if let Some(message) = exit.message {
                // There is nowhere to report a closed standard error.
                let _ = writeln!(std::io::stderr(), "Error: {message}");
            }
            exit.code
        }
    }
}

fn dispatch(program: &'static Program, handlers: &Handlers, words: Vec<Vec<u8>>) -> Outcome {
    let args = words.get(1..).unwrap_or_default();
    if let Some(described) = args
        .first()
        .and_then(|word| cobra::completion::wants_descriptions(word))
    {
        return complete::print(program, &args[1..], described);
    }
    let found = cobra::find(&program.root, args);
    if let Some(message) = found.unknown_command() {
        tell!("Error: {message}");
        tell!("Run '{} --help' for usage.", program.root.name);
        return Err(reported(program, message));
    }
    let Found {
        path,
        flags: mut parsed,
        rest,
    } = found;
    let command = *path.last().expect("a path holds at least the root");
    let failed = |message: String| {
        tell!("Error: {message}");
        match program.style {
            HelpStyle::Etcdctl => {
                print_stdout(&usage_ctl::usage(&path));
                tell!("");
            }
            style => tell!("{}", cobra_usage(style, &path)),
        }
        reported(program, message)
    };
    if let Some(notice) = command.deprecated {
        tell!("Command {:?} is deprecated, {notice}", command.name);
    }
    parsed.parse(&rest).map_err(failed)?;
    if !command.children.is_empty() || parsed.boolean("help") {
        print_stdout(&usage(program.style, &path));
        return Ok(());
    }
    check_arguments(&path, &parsed.args).map_err(failed)?;
    cobra::check_required(&parsed).map_err(failed)?;
    let run = find_handler(&path, handlers).expect("every command has a handler");
    run(&mut Invocation {
        program,
        path,
        parsed,
        words,
    })
}

/// The handler of the last command in `path` that has one.
pub fn find_handler(path: &[&Command], handlers: &Handlers) -> Option<Handler> {
    let name = command_path(path);
    match handlers.iter().find(|(known, _)| *known == name) {
        Some((_, handler)) => Some(*handler),
        None => find_handler(path.split_last()?.1, handlers),
    }
}

/// The exit after a usage error was printed. All but etcdctl 3.6 and later print it again.
fn reported(program: &Program, message: String) -> Exit {
    if etcd_version::since_3_6() && program.style != HelpStyle::Cobra {
        return Exit::silent(crate::exit::code::ERROR);
    }
    Exit::error(message)
}

fn check_arguments(path: &[&'static Command], args: &[Vec<u8>]) -> Result<(), String> {
    match (path[path.len() - 1].one_argument.as_deref(), args) {
        (None, _) | (Some([]), [_]) => Ok(()),
        (Some(valid), [given]) if valid.iter().any(|word| word.as_bytes() == given) => Ok(()),
        (_, [given]) => Err(format!(
            "invalid argument {} for {:?}",
            go::quote(given),
            command_path(path)
        )),
        _ => Err(format!("accepts 1 arg(s), received {}", args.len())),
    }
}

/// The `help` command. For an unknown topic, it shows the program's help.
pub(crate) fn help(invocation: &mut Invocation) -> Outcome {
    let (program, words) = (invocation.program, invocation.args());
    let found = cobra::find(&program.root, words);
    if found.unknown_word().is_some() {
        let topics: Vec<String> = words
            .iter()
            .map(|w| format!("`{}`", String::from_utf8_lossy(w)))
            .collect();
        tell!("Unknown help topic [{}]", topics.join(" "));
    }
    print_stdout(&usage(program.style, &found.path));
    Ok(())
}

fn usage(style: HelpStyle, path: &[&'static Command]) -> String {
    match style {
        HelpStyle::Etcdctl => usage_ctl::usage(path),
        HelpStyle::Cobra => cobra_usage(style, path),
        HelpStyle::Grouped(_) => {
            let command = path[path.len() - 1];
            let about = match &command.description[..] {
                [] => command.summary().to_owned(),
                lines => lines.join("\n"),
            };
            format!(
                "{about}\n\n{}Use \"etcdctl options\" to list the flags that all commands take.\n",
                cobra_usage(style, path)
            )
        }
    }
}

fn cobra_usage(style: HelpStyle, path: &[&Command]) -> String {
    let command = path[path.len() - 1];
    let (groups, flags) = match (style, path) {
        (HelpStyle::Grouped(groups), [_]) => (groups, FlagSet::default()),
        (HelpStyle::Grouped(_), [_, below @ ..]) => (&[][..], cobra::flag_set(below)),
        _ => (&[][..], cobra::flag_set(path)),
    };
    let usage = cobra::Usage {
        arguments: command.children.is_empty().then(|| command.arguments()),
        groups,
        flags: &flags,
        help_flag: &format!("help for {}", command.name),
    };
    usage.render(path)
}

/// Prints to standard output, ignoring a closed pipe (`| head`).
fn print_stdout(text: &str) {
    let _ = std::io::stdout().write_all(text.as_bytes());
}

/// Parses a line as one of the program's commands, accepting only that command's own flags.
pub(crate) fn parse_line(
    program: &'static Program,
    words: &[Vec<u8>],
) -> Result<(&'static str, FlagSet), String> {
    let found = cobra::find(&program.root, words);
    let Some(command) = found.path.get(1) else {
        return Err(found.unknown_command().unwrap_or("no command".into()));
    };
    let mut flags = cobra::flag_set(&found.path[1..]);
    flags.parse(&found.rest)?;
    Ok((command.name, flags))
}
