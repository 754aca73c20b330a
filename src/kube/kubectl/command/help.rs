//! `--help` output in the layout of upstream kubectl: description, examples, flags and usage.

use super::{Action, Command};
use crate::flags::GLOBAL;
use crate::wrap::{indent, wrap};
use cobra::Command as _;
use go::pflag::{Flag, Kind};
use std::fmt::Write as _;

/// The width at which help text is wrapped.
pub(crate) const WIDTH: usize = 96;

const OPTIONS_HINT: &str = "Use \"kubectl options\" for a list of global command-line options (applies to all commands).\n";

/// The help of the program.
fn overview(root: &Command) -> String {
    let mut out = String::from("kubectl controls the Kubernetes cluster manager.\n\nCommands:\n");
    listing(root, &mut out);
    out.push_str("\nUsage:\n  kubectl [flags] [options]\n\nUse \"kubectl <command> --help\" for more information about a given command.\n");
    out.push_str(OPTIONS_HINT);
    out
}

/// The help of a group of commands.
fn group(command: &Command) -> String {
    let mut out = introduction(command);
    out.push_str("\nAvailable Commands:\n");
    listing(command, &mut out);
    // Writing to a String cannot fail.
    let _ = write!(
        out,
        "\nUsage:\n  kubectl {} SUBCOMMAND [options]\n\nUse \"kubectl {} <command> --help\" for more information about a given command.\n{OPTIONS_HINT}",
        command.path, command.path
    );
    out
}

/// The help of one command.
pub(crate) fn for_command(command: &Command) -> String {
    match command.action {
        Action::Group if command.is_root() => overview(command),
        Action::Group => group(command),
        _ => leaf_help(command),
    }
}

fn leaf_help(command: &Command) -> String {
    let mut out = introduction(command);
    if command.listed_subcommands().next().is_some() {
        out.push_str("\nAvailable Commands:\n");
        listing(command, &mut out);
    }
    let own = command.flags.concat();
    if !own.is_empty() {
        out.push_str("\nOptions:\n");
        out.push_str(&options(own));
    }
    let usage = format!("kubectl {} {}", command.path, command.usage);
    let end = if usage.contains("[flags]") {
        ""
    } else {
        " [options]"
    };
    let usage = usage.replace("[flags]", "[options]");
    // Writing to a String cannot fail.
    let _ = write!(
        out,
        "\nUsage:\n  {}{end}\n\n{OPTIONS_HINT}",
        usage.trim_end()
    );
    out
}

/// The flags that every command has.
pub(crate) fn global_options() -> String {
    options(GLOBAL.to_vec())
}

fn listing(parent: &Command, out: &mut String) {
    for command in parent.listed_subcommands() {
        *out += &format!("  {:<20}{}\n", command.name(), command.about);
    }
}

fn aliases(command: &Command, out: &mut String) {
    if command.aliases.is_empty() {
        return;
    }
    let name = command.name();
    // Writing to a String cannot fail.
    let _ = writeln!(out, "\nAliases:\n{name}, {}", command.aliases.join(", "));
}

/// The summary, the long description, the aliases and the examples.
fn introduction(command: &Command) -> String {
    let heading = format!("{}\n", command.path);
    let mut sections = include_str!("help.txt").split("\n== ");
    let text = sections
        .find_map(|section| section.strip_prefix(&heading))
        .unwrap_or_default();
    let (details, examples) = text.split_at(text.find("Examples:\n").unwrap_or(text.len()));
    let mut out = format!("{}.\n", command.about);
    if !details.is_empty() {
        out += &format!("\n{}\n", details.trim_end());
    }
    aliases(command, &mut out);
    if !examples.is_empty() {
        out += &format!("\n{examples}");
    }
    out
}

/// Each flag with its default, and below what it means.
fn options(mut flags: Vec<Flag>) -> String {
    flags.retain(|flag| flag.deprecated.is_none());
    flags.sort_by_key(|flag| flag.name);
    let parts = flags.iter().map(|flag| {
        let default = match flag.kind {
            Kind::Text => format!("'{}'", flag.default),
            Kind::List | Kind::Array => format!("[{}]", flag.default),
            _ => flag.default.to_owned(),
        };
        format!("    {}={default}:\n{}", flag.names(), wrapped(flag.help))
    });
    parts.collect::<Vec<_>>().join("\n")
}

/// The text, indented, in lines of at most [`WIDTH`] letters.
fn wrapped(text: &str) -> String {
    indent(&wrap(text, WIDTH - 8), 8) + "\n"
}
