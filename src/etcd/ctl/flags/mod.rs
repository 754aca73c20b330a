//! Commands and flags: one table per program, and the parser both share.
//!
//! It behaves like cobra 1.8 with pflag 1.0.5, which etcd uses: flags may appear anywhere, commands
//! may be abbreviated to a unique prefix, and error messages are identical.

mod complete;
mod env;
mod find;
#[cfg(test)]
mod tests;
mod usage_ctl;
mod usage_utl;

use std::ffi::OsString;
use std::io::Write;
use std::os::unix::ffi::OsStringExt;

use crate::exit::{Exit, Outcome};

pub use go::pflag::{Flag, FlagSet, Kind};

/// A command and its subcommands.
#[derive(Clone, Copy)]
pub struct Command {
    /// The command's name.
    pub name: &'static str,
    /// What follows the path of its parents in the usage line, name included.
    pub usage: &'static str,
    /// A line for lists of commands.
    pub about: &'static str,
    /// A longer description, in which `PROGRAM` stands for the program's name; empty
    /// when there is none.
    pub long: &'static str,
    /// Flags of this command alone.
    pub flags: &'static [Flag],
    /// Flags of this command and its subcommands.
    pub persistent: &'static [Flag],
    /// The subcommands, which help sorts by name.
    pub children: &'static [Command],
    /// What it does; `None` shows the help.
    pub run: Option<fn(&mut Invocation) -> Outcome>,
    /// Set if it takes exactly one argument: the valid ones, or empty for any.
    pub one_argument: Option<&'static [&'static str]>,
    /// Works, but isn't listed.
    pub hidden: bool,
    /// The usage line ends without `[flags]`.
    pub no_flags_in_usage: bool,
    /// Printed before it runs; empty when it isn't deprecated.
    pub deprecated: &'static str,
}

impl Command {
    /// A command with nothing but its texts; the rest is filled in by struct update.
    pub const fn new(name: &'static str, usage: &'static str, about: &'static str) -> Self {
        Self {
            name,
            usage,
            about,
            long: "",
            flags: &[],
            persistent: &[],
            children: &[],
            run: None,
            one_argument: None,
            hidden: false,
            no_flags_in_usage: false,
            deprecated: "",
        }
    }
}

/// How a program shows its help.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HelpStyle {
    /// `NAME:`, `USAGE:`, `OPTIONS:`… on standard output, also after a usage error.
    Etcdctl,
    /// Cobra's default layout, on standard error after a usage error.
    Cobra,
    /// Cobra's layout without the global flags, with headings and the space-separated names of the
    /// commands under each.
    Grouped(&'static [(&'static str, &'static str)]),
}

/// A program's commands and help style.
pub struct Program {
    /// The root command.
    pub root: Command,
    /// How help looks.
    pub style: HelpStyle,
}

/// A command that was called, with all its flags.
pub struct Invocation {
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
    pub fn inherited(&self) -> Vec<&'static Flag> {
        let (_, parents) = self
            .path
            .split_last()
            .expect("a path holds at least the root");
        let mut flags: Vec<_> = parents.iter().flat_map(|c| c.persistent).collect();
        flags.sort_by_key(|f| f.name);
        flags
    }
}

/// Runs a program on a command line and returns the exit status.
pub fn run(program: &'static Program, words: Vec<OsString>) -> u8 {
    let words: Vec<Vec<u8>> = words.into_iter().map(OsStringExt::into_vec).collect();
    match dispatch(program, words) {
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

fn dispatch(program: &'static Program, words: Vec<Vec<u8>>) -> Outcome {
    let args = words.get(1..).unwrap_or_default();
    if let Some(described) = args
        .first()
        .and_then(|word| go::completion::wants_descriptions(word))
    {
        return complete::print(program, &args[1..], described);
    }
    let (path, rest) = find::find(&program.root, args).map_err(|message| {
        tell!("Error: {message}");
        tell!("Run '{} --help' for usage.", program.root.name);
        reported(program, message)
    })?;
    let command = *path.last().expect("a path holds at least the root");
    let failed = |message: String| {
        tell!("Error: {message}");
        match program.style {
            HelpStyle::Etcdctl => {
                print_stdout(&usage_ctl::usage(&path));
                tell!("");
            }
            style => tell!("{}", usage_utl::usage(style, &path)),
        }
        reported(program, message)
    };
    if !command.deprecated.is_empty() {
        tell!(
            "Command {:?} is deprecated, {}",
            command.name,
            command.deprecated
        );
    }
    let parsed = parse(&path, &rest).map_err(failed)?;
    let run = match command.run {
        Some(run) if !parsed.boolean("help") => run,
        _ => {
            print_stdout(&usage(program.style, &path));
            return Ok(());
        }
    };
    check_arguments(&path, &parsed.args).map_err(failed)?;
    go::cobra::check_required(&parsed).map_err(failed)?;
    run(&mut Invocation {
        path,
        parsed,
        words,
    })
}

/// The exit after a usage error was printed. All but etcdctl 3.6 and later print it again.
fn reported(program: &Program, message: String) -> Exit {
    if etcd_version::since_3_6() && program.style != HelpStyle::Cobra {
        return Exit::silent(crate::exit::code::ERROR);
    }
    Exit::error(message)
}

fn check_arguments(path: &[&'static Command], args: &[Vec<u8>]) -> Result<(), String> {
    match (path[path.len() - 1].one_argument, args) {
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

/// The help of a command, found by its words below the root; the root's when
/// there is no such command.
pub fn help_for(program: &'static Program, words: &[Vec<u8>]) -> String {
    match find::topic(&program.root, words) {
        Some(path) => usage(program.style, &path),
        None => usage(program.style, &[&program.root]),
    }
}

/// The `help` command of a program.
pub fn help_command(program: &'static Program, invocation: &Invocation) -> Outcome {
    let words = invocation.args();
    if find::topic(&program.root, words).is_none() {
        let topics: Vec<String> = words
            .iter()
            .map(|w| format!("`{}`", String::from_utf8_lossy(w)))
            .collect();
        tell!("Unknown help topic [{}]", topics.join(" "));
    }
    print_stdout(&help_for(program, words));
    Ok(())
}

fn usage(style: HelpStyle, path: &[&'static Command]) -> String {
    match style {
        HelpStyle::Etcdctl => usage_ctl::usage(path),
        HelpStyle::Cobra => usage_utl::usage(style, path),
        HelpStyle::Grouped(_) => {
            let command = path[path.len() - 1];
            let about = match command.long {
                "" => command.about,
                long => long,
            };
            format!(
                "{}\n\n{}Use \"etcdctl options\" to list the flags that all commands take.\n",
                about.replace("PROGRAM", path[0].name),
                usage_utl::usage(style, path)
            )
        }
    }
}

/// Prints to standard output, ignoring a closed pipe (`| head`).
fn print_stdout(text: &str) {
    let _ = std::io::stdout().write_all(text.as_bytes());
}

/// The flags of the command at the end of `path`, with their defaults.
fn flag_set(path: &[&'static Command]) -> FlagSet {
    let copied = |flags: Vec<&Flag>| flags.into_iter().copied().collect::<Vec<_>>();
    FlagSet::new(&copied(local_flags(path)), &copied(global_flags(path)))
}

/// Parses the words that are left for the command at the end of `path`.
fn parse(path: &[&'static Command], words: &[Vec<u8>]) -> Result<FlagSet, String> {
    let mut flags = flag_set(path);
    flags.parse(words)?;
    Ok(flags)
}

/// The commands below that help lists, sorted by name.
fn listed(command: &'static Command) -> Vec<&'static Command> {
    let mut children: Vec<_> = command.children.iter().filter(|c| !c.hidden).collect();
    children.sort_by_key(|c| c.name);
    children
}

/// Flags of the command itself (local and persistent), help included, sorted.
fn local_flags(path: &[&'static Command]) -> Vec<&'static Flag> {
    let command = path.last().expect("a path holds at least the root");
    let mut flags: Vec<&'static Flag> = command.flags.iter().chain(command.persistent).collect();
    flags.push(&go::pflag::HELP);
    flags.sort_by_key(|f| f.name);
    flags
}

/// Flags of the parents, sorted.
fn global_flags(path: &[&'static Command]) -> Vec<&'static Flag> {
    let parents = &path[..path.len() - 1];
    let mut flags: Vec<&'static Flag> = parents.iter().flat_map(|c| c.persistent).collect();
    flags.sort_by_key(|f| f.name);
    flags
}

/// `etcdctl endpoint health`.
fn command_path(path: &[&'static Command]) -> String {
    path.iter().map(|c| c.name).collect::<Vec<_>>().join(" ")
}

/// `etcdctl get [options] <key> [range_end] [flags]`.
fn use_line(path: &[&'static Command]) -> String {
    let (command, parents) = path.split_last().expect("a path holds at least the root");
    let mut line = command_path(parents);
    if !line.is_empty() {
        line.push(' ');
    }
    line.push_str(command.usage);
    if !line.contains("[flags]") && !command.no_flags_in_usage {
        line.push_str(" [flags]");
    }
    line
}

/// Parses a line as one of the program's commands, accepting only that command's own flags.
pub fn parse_line(
    program: &'static Program,
    words: &[Vec<u8>],
) -> Result<(&'static str, FlagSet), String> {
    let (path, rest) = find::find(&program.root, words)?;
    let command = *path.get(1).ok_or("no command")?;
    Ok((command.name, parse(&path[1..], &rest)?))
}

pub use env::variable;
pub use usage_utl::flag_usages;
