//! The `nft` command, for inspecting and removing rules. It can't add any.

use std::io;

use nix::errno::Errno;

use super::{
    install::generation,
    print::{self, FAMILIES, Selection},
    uapi::*,
};
use crate::netfilter::{IPV4, Messages, Record, Socket, head};

const USAGE: &str = "Usage: nft [-a|--handle] [-t|--terse] COMMAND

kubedrill's nft has these commands:
  list ruleset|tables|chains|sets|maps [FAMILY]
  list table [FAMILY] TABLE
  list chain|set|map [FAMILY] TABLE NAME
  flush ruleset [FAMILY]
  flush|delete table [FAMILY] TABLE
  flush|delete chain|set|map [FAMILY] TABLE NAME";

/// The `nft` program.
pub fn run(args: &[String]) -> posix::Outcome {
    print!("{}", output(&args.join(" "))?);
    Ok(0)
}

/// Runs a command line, given without the program's name.
pub fn output(line: &str) -> Result<String, String> {
    let (options, words): (Vec<_>, Vec<_>) = line
        .split_whitespace()
        .partition(|word| word.starts_with('-'));
    let mut selection = Selection::default();
    for option in options {
        match option {
            "-a" | "--handle" => selection.handles = true,
            "-t" | "--terse" => selection.terse = true,
            "-v" | "--version" => return Ok("nftables v1.0.6 (kubedrill)\n".into()),
            "-h" | "--help" => return Ok(format!("{USAGE}\n")),
            _ => return Err(format!("nft: option {option} is not supported\n{USAGE}")),
        }
    }
    if words.is_empty() {
        return Err("nft: no command specified".into());
    }
    let command = Command::parse(&words)
        .ok_or_else(|| format!("nft: `{}` is not supported\n{USAGE}", words.join(" ")))?;
    let socket = Socket::open()
        .map_err(|error| format!("Unable to initialize Netlink socket: {}", describe(&error)))?;
    // A listing takes many requests, and kube-proxy may change the rules in between.
    loop {
        let before = generation(&socket);
        let result = command.run(&socket, &selection);
        if command.verb != "list" || generation(&socket) == before {
            return result;
        }
    }
}

fn describe(error: &io::Error) -> &'static str {
    Errno::from_raw(error.raw_os_error().unwrap_or(0)).desc()
}

struct Command<'a> {
    words: &'a [&'a str],
    verb: &'a str,
    kind: &'a str,
    /// Zero for all.
    family: u8,
    /// The names of the table and of an object in it, as far as the command has them.
    names: &'a [&'a str],
}

impl<'a> Command<'a> {
    fn parse(words: &'a [&'a str]) -> Option<Self> {
        let (&[verb, kind], rest) = words.split_first_chunk()?;
        let (family, names) = match FAMILIES
            .iter()
            .find(|family| rest.first() == Some(&family.0))
        {
            Some(family) => (family.1, &rest[1..]),
            None if rest.is_empty() => (0, rest),
            None => (IPV4, rest),
        };
        let name_count = match (verb, kind) {
            ("list", "tables" | "chains" | "sets" | "maps") | ("list" | "flush", "ruleset") => 0,
            ("list" | "flush" | "delete", "table") => 1,
            ("list" | "flush" | "delete", "chain" | "set" | "map") => 2,
            _ => return None,
        };
        let fits = names.len() == name_count && names.iter().all(|name| name.len() < 256);
        fits.then_some(Command {
            words,
            verb,
            kind,
            family,
            names,
        })
    }

    fn run(&self, socket: &Socket, options: &Selection<'_>) -> Result<String, String> {
        let tables = socket.dump(message::GET_TABLE, self.family, &|_| {});
        let mut tables = tables.map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => "Operation not permitted (you must be root)".into(),
            _ => format!(
                "netlink: Error: cache initialization failed: {}",
                describe(&error)
            ),
        })?;
        let end = self.words.len();
        if let Some(name) = self.names.first() {
            tables.retain(|table| table.at(TABLE).text() == *name);
            if tables.is_empty() {
                let index = end - self.names.len();
                return Err(self.error(&Errno::ENOENT.into(), index));
            }
        }
        let result = match self.verb {
            "list" => tables
                .iter()
                .map(|table| self.list(socket, table, options))
                .collect(),
            _ => self.remove(socket).map(|()| String::new()),
        };
        result.map_err(|error| self.error(&error, end - 1))
    }

    fn list(&self, socket: &Socket, table: &Record, options: &Selection<'_>) -> io::Result<String> {
        let kind = match self.kind {
            "tables" => return Ok(print::heading(table) + "\n"),
            "ruleset" | "table" => "",
            kind => kind.trim_end_matches('s'),
        };
        let name = self.names.get(1).unwrap_or(&"");
        print::table(
            socket,
            table,
            &Selection {
                kind,
                name,
                ..*options
            },
        )
    }

    fn remove(&self, socket: &Socket) -> io::Result<()> {
        let (kind, name_attribute) = match (self.verb, self.kind) {
            (_, "ruleset") | ("delete", "table") => (message::DELETE_TABLE, 0),
            ("flush", "table" | "chain") => (message::DELETE_RULE, rule::CHAIN),
            ("flush", _) => (message::DELETE_ELEMENTS, elements::SET),
            (_, "chain") => (message::DELETE_CHAIN, chain::NAME),
            _ => (message::DELETE_SET, set::NAME),
        };
        let mut request = Messages::default();
        request.message(kind, 0, &head(self.family), &|out| {
            for (name, attribute) in self.names.iter().zip([TABLE, name_attribute]) {
                out.text(attribute, name);
            }
        });
        socket.transaction(&request.0)
    }

    /// Formats an error, with one of the command's words underlined.
    fn error(&self, error: &io::Error, culprit: usize) -> String {
        let context = if self.verb == "list" {
            ""
        } else {
            "Could not process rule: "
        };
        let width = self.words[..=culprit].join(" ").len();
        let carets = "^".repeat(self.words[culprit].len());
        format!(
            "Error: {context}{}\n{}\n{carets:>width$}",
            describe(error),
            self.words.join(" ")
        )
    }
}
