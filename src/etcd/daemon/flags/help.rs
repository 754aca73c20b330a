//! `etcd --help`, in etcd's layout, from the flag table and `descriptions.txt`.

use etcd_version::Minor;

use super::{
    gates, minors,
    table::{Flag, Support},
};

/// What `etcd --help` and a wrong flag print on standard error.
pub(crate) const USAGE: &str = "Usage:

  etcd [flags]
    Run a member.

  etcd --version
    Print the version.

  etcd -h | --help
    List all flags.

  etcd --config-file
    Take all settings from a YAML file, and none from flags or the environment.

  etcd gateway
    Forward TCP connections to a cluster.

  etcd grpc-proxy
    Forward gRPC calls to a cluster.
";

/// A heading or a flag in `descriptions.txt`.
struct Row {
    /// Whether the selected minor release shows it.
    shown: bool,
    /// The heading, or the flag with its dashes.
    name: &'static str,
    default: &'static str,
    description: &'static str,
}

impl Row {
    fn parse(text: &'static str) -> Self {
        let (shown, text) = Minor::current().split_row(text);
        let (head, description) = text.split_once(" | ").unwrap_or((text, ""));
        let with_default = head.split_once(' ').filter(|_| head.starts_with("--"));
        let (name, default) = with_default.unwrap_or((head, ""));
        Self {
            shown,
            name,
            default,
            description,
        }
    }
}

/// What `etcd --help` prints on standard output.
#[must_use]
pub(crate) fn help() -> String {
    let rows: Vec<Row> = include_str!("descriptions.txt")
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(Row::parse)
        .collect();
    let described = |name: &str| {
        let mut rows = rows.iter().filter(|row| !row.description.is_empty());
        rows.find(|row| row.name.strip_prefix("--") == Some(name))
    };
    let mut text = String::new();
    for row in rows.iter().filter(|row| row.shown) {
        let Some(name) = row.name.strip_prefix("--") else {
            text += &format!("\n{}\n", row.name);
            continue;
        };
        let description = described(name).map_or("", |row| row.description);
        // A flag's new name follows the old one, unless it has a row of its own.
        let renamed = minors::new_name(name).filter(|name| described(name).is_none());
        for flag in [name].into_iter().chain(renamed).filter_map(minors::find) {
            text += &entry(flag, row.default, description);
        }
    }
    text + "\nThe unsafe flags can lose data or split the cluster.\n"
}

fn entry(flag: &Flag, default: &str, description: &str) -> String {
    let default = match default {
        "" => format!(" '{}'", flag.default),
        "-" => String::new(),
        shown => format!(" {shown}"),
    };
    let mut text = format!("  --{}{default}\n    {description}\n", flag.name);
    if flag.name == gates::FLAG {
        text += &gates::help();
    }
    if let Some(successor) = minors::successor(flag.name) {
        text += &format!("    Removed in 3.7; use {successor}.\n");
    }
    match flag.support {
        Support::Refused(why) => text + &format!("    Not supported: {why}.\n"),
        Support::Warned(why) => text + &format!("    Has no effect: {why}.\n"),
        Support::Full | Support::NoDifference(_) => text,
    }
}
