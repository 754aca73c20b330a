//! Reads `table.txt`: each flag's type and default, and what this server does with other values.

use std::sync::LazyLock;

use etcd_version::Minor;

/// The type of a flag's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Any text.
    Text,
    /// `true` or `false`; the value is optional.
    Bool,
    /// A number from 0 to 2^64-1.
    Uint,
    /// A number from 0 to 2^32-1.
    Uint32,
    /// A number that may be negative.
    Int,
    /// A Go duration.
    Duration,
    /// Comma-separated URLs; `*` too where the default is `*`.
    Urls,
    /// Comma-separated words.
    Words,
    /// One of these comma-separated words.
    OneOf(&'static str),
    /// Accepted and ignored since etcd 2, with a warning.
    Ignored,
}

/// What happens when a flag is set to something other than its default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    /// The server does what the flag says.
    Full,
    /// Every valid value means the same here; the text says why.
    NoDifference(&'static str),
    /// The server starts and warns that the flag has no effect; the text says why.
    Warned(&'static str),
    /// The server refuses to start; the text says why.
    Refused(&'static str),
}

/// One flag.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Flag {
    /// Without dashes.
    pub name: &'static str,
    /// How its value is read.
    pub kind: Kind,
    /// As it would be typed.
    pub default: &'static str,
    /// What a value other than the default does.
    pub support: Support,
    /// Whether its row applies to the selected release.
    pub is_current: bool,
}

/// The flags of all releases. A flag whose definition has changed appears twice.
pub(crate) static FLAGS: LazyLock<Vec<Flag>> = LazyLock::new(|| {
    let rows = include_str!("table.txt").lines();
    rows.filter(|row| !row.is_empty() && !row.starts_with('#'))
        .map(parse)
        .collect()
});

fn parse(row: &'static str) -> Flag {
    let (is_current, row) = Minor::current().split_row(row);
    let (head, support) = row.split_once(" | ").unwrap_or((row, ""));
    let mut columns = head.splitn(3, ' ');
    let [name, kind, default] = std::array::from_fn(|_| columns.next().unwrap_or_default());
    let kind = match kind {
        "string" => Kind::Text,
        "bool" => Kind::Bool,
        "uint" => Kind::Uint,
        "uint32" => Kind::Uint32,
        "int" => Kind::Int,
        "duration" => Kind::Duration,
        "urls" => Kind::Urls,
        "strings" => Kind::Words,
        "ignored" => Kind::Ignored,
        values => Kind::OneOf(values),
    };
    let support = match support.split_once(": ") {
        None if support.is_empty() => Support::Full,
        Some(("same", reason)) => Support::NoDifference(reason),
        Some(("warn", reason)) => Support::Warned(reason),
        Some(("refuse", reason)) => Support::Refused(reason),
        _ => panic!("malformed row in table.txt: {row}"),
    };
    Flag {
        name,
        kind,
        default,
        support,
        is_current,
    }
}
