//! Help, in the layout of `urfave/cli` 1.22 and in our own words.

use cobra::Command as _;
use etcd_ctl::flags::{Command, Flag, Kind};

use super::{VERSION, app::ROOT, flags::HELP, say};

/// `--name value, -n value` and what it is for.
fn flag(flag: &Flag) -> (String, String) {
    let value = match flag.kind {
        Kind::Bool => String::new(),
        Kind::Text if !flag.default.is_empty() => format!(" {}", flag.default),
        _ => " value".to_owned(),
    };
    let names: Vec<String> = flag
        .name
        .split(',')
        .map(|name| match name.len() {
            1 => format!("-{name}{value}"),
            _ => format!("--{name}{value}"),
        })
        .collect();
    let default = match (flag.kind, flag.default) {
        (Kind::Bool, _) | (_, "") => String::new(),
        (Kind::Text, default) => format!(" (default: {})", go::quote(default)),
        (_, default) => format!(" (default: {default})"),
    };
    (names.join(", "), format!("{}{default}", flag.help))
}

/// Two columns, indented.
fn columns(rows: &[(String, String)]) -> String {
    let lines = rows
        .iter()
        .map(|(left, right)| format!("   {left}\t{right}\n"));
    go::tabwriter::Layout::spaces(1, 2).format(&lines.collect::<String>())
}

fn commands(commands: &[Command]) -> Vec<(String, String)> {
    commands
        .iter()
        .map(|command| (command.name.to_owned(), command.summary().to_owned()))
        .collect()
}

/// Prints the program's help.
pub(crate) fn app() {
    let mut names = commands(&ROOT.children);
    names.push((
        "help, h".to_owned(),
        "Lists the commands, or shows help for one".to_owned(),
    ));
    let mut flags: Vec<_> = ROOT.local_flags().iter().map(flag).collect();
    // `--version` stays last.
    flags.insert(flags.len() - 1, flag(&HELP));
    let (names, flags) = (columns(&names), columns(&flags));
    say!(
        "NAME:\n   etcdctl - Command-line client for etcd (API v2).\n\nUSAGE:\n   etcdctl [global options] command [command options] [arguments...]\n\nVERSION:\n   {VERSION}\n\nCOMMANDS:\n{names}\nGLOBAL OPTIONS:\n{}",
        flags.trim_end_matches('\n')
    );
}

/// Prints the help for a command group.
pub(crate) fn group(group: &Command) {
    let name = format!("etcdctl {}", group.name);
    let (names, flags) = (columns(&commands(&group.children)), columns(&[flag(&HELP)]));
    say!(
        "NAME:\n   {name} - {}\n\nUSAGE:\n   {name} command [command options] [arguments...]\n\nCOMMANDS:\n{names}\nOPTIONS:\n{flags}   ",
        group.summary()
    );
}

/// Prints a command's help; `above` is what comes before its name.
pub(crate) fn command(command: &Command, above: &str) {
    let name = format!("{above} {}", command.name);
    let args = match command.usage.split_once(' ') {
        Some((_, args)) => args,
        None if command.children.is_empty() => " ",
        None => "[arguments...]",
    };
    let flags = command.local_flags();
    let usage = match command.name {
        // Upstream swaps this command's summary and usage line.
        "backup" => "[deprecated] back up the data directory of a stopped member.".to_owned(),
        _ if flags.is_empty() => format!("{name} {args}"),
        _ => format!("{name} [command options] {args}"),
    };
    let description = match &command.description[..] {
        [] => String::new(),
        lines => format!("\n\nDESCRIPTION:\n   {}", lines.join("\n")),
    };
    let flags = match &flags[..] {
        [] => String::new(),
        flags => {
            let rows: Vec<_> = flags.iter().map(flag).collect();
            format!("\n\nOPTIONS:\n{}   ", columns(&rows))
        }
    };
    say!(
        "NAME:\n   {name} - {}\n\nUSAGE:\n   {usage}{description}{flags}",
        command.summary()
    );
}

/// Prints the help for `help` itself.
pub(crate) fn help(above: &str) {
    say!(
        "NAME:\n   {above} help - Lists the commands, or shows help for one\n\nUSAGE:\n   {above} help [command]"
    );
}
