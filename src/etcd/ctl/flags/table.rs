//! Reads a program's commands and flags from a text table.
//!
//! ```text
//! NAME ARGUMENTS | SUMMARY
//!   > A line of the long description.
//!   @ATTRIBUTE [VALUE]
//!   --FLAG TYPE[=DEFAULT] [-LETTER] [required] [persistent] | DESCRIPTION
//!   SUBCOMMAND ARGUMENTS | SUMMARY
//! ```
//!
//! A row belongs to the command under which it is indented. It may be restricted to some releases
//! ([`Minor::split_row`]). Types have pflag's names, and subcommands inherit persistent flags. The
//! tables are compiled into the program, so a malformed row panics.

use std::{iter::Peekable, str::Lines, sync::OnceLock};

use etcd_version::Minor;
use go::pflag::{Flag, Kind};

/// A command. It either runs or has subcommands.
#[derive(Default)]
pub struct Command {
    /// Its own word on the command line.
    pub name: &'static str,
    /// The name, followed by the arguments.
    pub usage: &'static str,
    summary: &'static str,
    /// The lines of the long description.
    pub description: Vec<&'static str>,
    flag_rows: Vec<&'static str>,
    /// Each flag, and whether it is persistent. A run needs the flags of few commands, so they are
    /// parsed on demand.
    flags: OnceLock<Vec<(Flag, bool)>>,
    /// The subcommands, in the order of the table.
    pub children: Vec<Command>,
    /// `@one-argument`: it takes exactly one of these words, or any one if there are none.
    pub(super) one_argument: Option<Vec<&'static str>>,
    /// `@deprecated`: the notice that is printed before it runs.
    pub(super) deprecated: Option<&'static str>,
    /// `@hidden`: it works, but isn't listed.
    hidden: bool,
    /// `@no-flags-in-usage`: the usage line ends without `[flags]`.
    no_flags_in_usage: bool,
}

impl Command {
    /// Returns the table's root command as it is in `minor`.
    pub fn parse(table: &'static str, minor: Minor) -> Self {
        let mut top = Self::default();
        top.read_rows(&mut table.lines().peekable(), 0, minor);
        top.children.remove(0)
    }

    /// What follows the name in the usage line, such as ` <key> [flags]`.
    pub(super) fn arguments(&self) -> String {
        let flags = if self.no_flags_in_usage {
            ""
        } else {
            " [flags]"
        };
        format!("{}{flags}", &self.usage[self.name.len()..])
    }

    /// Reads rows until one is indented by less than `indent`.
    fn read_rows(&mut self, lines: &mut Peekable<Lines<'static>>, indent: usize, minor: Minor) {
        let belongs =
            |line: &&str| line.is_empty() || line.len() - line.trim_ascii_start().len() >= indent;
        while let Some(line) = lines.next_if(belongs) {
            let (exists, row) = minor.split_row(line.trim_ascii_start());
            match row.as_bytes() {
                [] | [b'#', ..] => {}
                [b'-' | b'>' | b'@', ..] if !exists => {}
                [b'-', ..] => self.flag_rows.push(row),
                [b'>', ..] => self.description.push(row.get(2..).unwrap_or_default()),
                [b'@', ..] => self.set_attribute(row),
                _ => {
                    let (usage, summary) = split(row, " | ");
                    let mut child = Self {
                        name: split(usage, " ").0,
                        usage,
                        summary,
                        ..Self::default()
                    };
                    child.read_rows(lines, indent + 2, minor);
                    self.children.extend(exists.then_some(child));
                }
            }
        }
    }

    fn set_attribute(&mut self, row: &'static str) {
        match split(row, " ") {
            ("@one-argument", words) => {
                self.one_argument = Some(words.split_whitespace().collect())
            }
            ("@deprecated", notice) => self.deprecated = Some(notice),
            ("@hidden", "") => self.hidden = true,
            ("@no-flags-in-usage", "") => self.no_flags_in_usage = true,
            _ => panic!("unknown attribute: {row}"),
        }
    }

    fn select_flags(&self, persistent: bool) -> Vec<Flag> {
        let parse = || self.flag_rows.iter().copied().map(parse_flag).collect();
        let flags = self.flags.get_or_init(parse).iter();
        flags
            .filter_map(|&(flag, is_persistent)| (is_persistent == persistent).then_some(flag))
            .collect()
    }
}

/// Splits at the first separator. Without one, the second part is empty.
fn split<'a>(text: &'a str, separator: &str) -> (&'a str, &'a str) {
    text.split_once(separator).unwrap_or((text, ""))
}

fn parse_flag(row: &'static str) -> (Flag, bool) {
    let (head, help) = split(row, " | ");
    let mut words = head[2..].split(' ');
    let name = words.next().unwrap_or_default();
    let (kind, default) = split(words.next().unwrap_or_default(), "=");
    let (kind, zero) = match kind {
        "bool" => (Kind::Bool, "false"),
        "int" => (Kind::Int, "0"),
        "uint" => (Kind::Uint, "0"),
        "duration" => (Kind::Duration, ""),
        "string" => (Kind::Text, ""),
        "strings" => (Kind::List, ""),
        "stringArray" => (Kind::Array, ""),
        _ => panic!("unknown type: {head}"),
    };
    let default = if default.is_empty() { zero } else { default };
    let (mut flag, mut persistent) = (Flag::new(name, kind, default, help), false);
    for word in words {
        match word.as_bytes() {
            [b'-', letter] => flag.short = Some(char::from(*letter)),
            b"required" => flag.required = true,
            b"persistent" => persistent = true,
            _ => panic!("unknown option: {head}"),
        }
    }
    (flag, persistent)
}

impl cobra::Command for Command {
    const MATCHES_PREFIXES: bool = true;

    fn name(&self) -> &'static str {
        self.name
    }

    fn summary(&self) -> &'static str {
        self.summary
    }

    fn local_flags(&self) -> Vec<Flag> {
        self.select_flags(false)
    }

    fn persistent_flags(&self) -> Vec<Flag> {
        self.select_flags(true)
    }

    fn subcommands(&self) -> Vec<&Self> {
        self.children.iter().collect()
    }

    fn is_hidden(&self) -> bool {
        self.hidden
    }
}
