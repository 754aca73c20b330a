//! Command dispatch (`urfave/cli` 1.22: `app.go`, `command.go`).

use std::{sync::LazyLock, time::Duration};

use cobra::Command as _;
use etcd_ctl::flags::{Command, Flag};
use etcd_version::Minor;

use super::{
    ExitError, VERSION, code,
    command::action,
    flags::{self, HELP, ParseError, Values},
    help, say,
};

/// The program, with the flags that come before a command.
pub(crate) static ROOT: LazyLock<Command> =
    LazyLock::new(|| Command::parse(include_str!("commands.txt"), Minor::current()));

/// What a command is run with.
pub(crate) struct Context {
    global: Values,
    local: Values,
    command: &'static Command,
    /// The words that are not flags.
    pub args: Vec<String>,
}

fn flag(command: &Command, name: &str) -> Flag {
    // Invariant: the names are constants of this folder, and tests run every command.
    let mut known = command.local_flags().into_iter();
    known
        .find(|flag| flags::is_called(flag, name))
        .expect("a flag of the table")
}

impl Context {
    pub(crate) fn global(&self, name: &str) -> String {
        self.global.text(&flag(&ROOT, name))
    }

    /// A global flag's value, falling back to an environment variable.
    pub(crate) fn global_or(&self, name: &str, variable: &str) -> String {
        match self.global(name) {
            text if text.is_empty() => std::env::var(variable).unwrap_or_default(),
            text => text,
        }
    }

    pub(crate) fn global_is_set(&self, name: &str) -> bool {
        self.global.is_set(&flag(&ROOT, name))
    }

    /// A duration; `None` for zero or less.
    pub(crate) fn global_duration(&self, name: &str) -> Option<Duration> {
        let nanos = go::parse_duration(&self.global(name)).unwrap_or_default();
        u64::try_from(nanos)
            .ok()
            .filter(|nanos| *nanos > 0)
            .map(Duration::from_nanos)
    }

    pub(crate) fn text(&self, name: &str) -> String {
        self.local.text(&flag(self.command, name))
    }

    pub(crate) fn list(&self, name: &str) -> Vec<String> {
        self.local.list(&flag(self.command, name))
    }

    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.local.is_set(&flag(self.command, name))
    }

    pub(crate) fn int(&self, name: &str) -> i64 {
        self.text(name).parse().unwrap_or_default()
    }

    /// `simple`, `extended` or `json`, or whatever was asked for.
    pub(crate) fn output(&self) -> String {
        self.global("output")
    }
}

/// The command's flags, with `--help` among them.
fn with_help(command: &Command) -> Vec<Flag> {
    command.local_flags().into_iter().chain([HELP]).collect()
}

/// Runs a command line without the program's name.
pub(crate) fn run(words: &[String]) -> Result<(), ExitError> {
    let (global, rest) = flags::parse(&with_help(&ROOT), words).map_err(|why| {
        match why {
            ParseError::Usage(_) => say!("Incorrect Usage. {why}\n"),
            ParseError::TwoForms(..) => say!("{why}"),
        }
        help::app();
        ExitError::line(code::ERROR, why)
    })?;
    if global.is_set(&HELP) {
        help::app();
        return Ok(());
    }
    if global.is_set(&flag(&ROOT, "version")) {
        say!("etcdctl version: {VERSION}\nAPI version: 2");
        return Ok(());
    }
    let Some(name) = rest.first() else {
        help::app();
        return Ok(());
    };
    if is_help(name) {
        return help_about(&ROOT.children, "etcdctl", rest.get(1));
    }
    let command = find(&ROOT.children, name)?;
    if command.children.is_empty() {
        run_command(command, "etcdctl", global, &rest[1..])
    } else {
        run_group(command, global, &rest[1..])
    }
}

fn is_help(name: &str) -> bool {
    name == "help" || name == "h"
}

fn find(commands: &'static [Command], name: &str) -> Result<&'static Command, ExitError> {
    commands
        .iter()
        .find(|command| command.name == name)
        .ok_or_else(|| ExitError::line(code::NO_SUCH_HELP, format!("No help topic for '{name}'")))
}

fn help_about(
    commands: &'static [Command],
    above: &str,
    name: Option<&String>,
) -> Result<(), ExitError> {
    match name {
        Some(name) if is_help(name) => help::help(above),
        Some(name) => help::command(find(commands, name)?, above),
        None if above == "etcdctl" => help::app(),
        None => {
            let group = above.rsplit(' ').next().unwrap_or_default();
            help::group(find(&ROOT.children, group)?);
        }
    }
    Ok(())
}

/// A group is a program of its own: it has `help` and `--help`.
fn run_group(group: &'static Command, global: Values, words: &[String]) -> Result<(), ExitError> {
    let (values, rest) = flags::parse(&[HELP], words).map_err(|why| {
        say!("Incorrect Usage. {why}\n");
        help::group(group);
        ExitError::line(code::ERROR, why)
    })?;
    let above = format!("etcdctl {}", group.name);
    match rest.first() {
        _ if values.is_set(&HELP) => help::group(group),
        None => help::group(group),
        Some(name) if is_help(name) => {
            return help_about(&group.children, &above, rest.get(1));
        }
        Some(name) => {
            return run_command(find(&group.children, name)?, &above, global, &rest[1..]);
        }
    }
    Ok(())
}

fn run_command(
    command: &'static Command,
    above: &str,
    global: Values,
    words: &[String],
) -> Result<(), ExitError> {
    let known = with_help(command);
    let words = flags::reorder(&known, words);
    let (local, args) = flags::parse(&known, &words).map_err(|why| {
        say!("Incorrect Usage: {why}\n");
        help::command(command, above);
        ExitError::line(code::ERROR, why)
    })?;
    let path = format!("{above} {}", command.name);
    let Some(action) = action(&path).filter(|_| !local.is_set(&HELP)) else {
        help::command(command, above);
        return Ok(());
    };
    action(&Context {
        global,
        local,
        command,
        args,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_an_action_or_subcommands() {
        fn walk(command: &Command, path: &str) {
            assert_eq!(
                action(path).is_some(),
                command.children.is_empty(),
                "{path}"
            );
            for child in &command.children {
                walk(child, &format!("{path} {}", child.name));
            }
        }
        walk(&ROOT, "etcdctl");
    }
}
