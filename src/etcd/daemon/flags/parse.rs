//! Parses the command line like Go's `flag` package, and the `ETCD_…` environment as etcd does
//! (`pkg/flags/flag.go`).

use std::collections::{BTreeMap, BTreeSet};

use go::url::Url;
use go::{flag, pflag, strconv};

use super::{
    gates, minors,
    table::{Flag, Kind},
    url,
};

/// What a command line asked for.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Run with these values.
    Run(Values),
    /// `-h`, `--help`.
    Help,
}

/// The validated flag values, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Values {
    given: BTreeMap<&'static str, String>,
    /// Values under their names in 3.5 that follow from a later release's flags.
    implied: BTreeMap<&'static str, String>,
}

impl Values {
    /// Whether the flag was given, even with its default value.
    #[must_use]
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.given.contains_key(name)
    }

    /// The flag's value as typed, else its default.
    #[must_use]
    pub(crate) fn text(&self, name: &str) -> &str {
        match self.implied.get(name).or(self.given.get(name)) {
            Some(value) => value,
            None => minors::default(name),
        }
    }

    /// A boolean flag's value.
    #[must_use]
    pub(crate) fn bool(&self, name: &str) -> bool {
        strconv::parse_bool(self.text(name).as_bytes()).unwrap_or(false)
    }

    /// An unsigned flag's value. [`Values::set`] has already validated it.
    #[must_use]
    pub(crate) fn uint(&self, name: &str) -> u64 {
        strconv::parse_u64(self.text(name).as_bytes(), 0).unwrap_or(0)
    }

    /// A number that may be negative.
    #[must_use]
    pub(crate) fn int(&self, name: &str) -> i64 {
        strconv::parse_i64(self.text(name).as_bytes(), 0).unwrap_or(0)
    }

    /// A duration in nanoseconds.
    #[must_use]
    pub(crate) fn nanos(&self, name: &str) -> i64 {
        go::parse_duration(self.text(name)).unwrap_or(0)
    }

    /// A list of URLs, sorted; empty for an empty value and for `*`.
    #[must_use]
    pub(crate) fn urls(&self, name: &str) -> Vec<Url> {
        url::parse_list(self.text(name)).unwrap_or_default()
    }

    /// A list of words; empty for an empty value.
    #[must_use]
    pub(crate) fn words(&self, name: &str) -> Vec<String> {
        self.text(name)
            .split(',')
            .filter(|word| !word.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// The flags that were given a value other than their default.
    pub(crate) fn changed(&self) -> impl Iterator<Item = (&'static Flag, &str)> {
        self.given
            .iter()
            .filter_map(|(name, value)| minors::find(name).map(|flag| (flag, value.as_str())))
            .filter(|(flag, value)| !same(flag, value))
    }

    /// Gives a flag a value.
    ///
    /// # Errors
    /// Go's message for the invalid value, without the flag's name.
    pub(crate) fn set(&mut self, flag: &'static Flag, value: &str) -> Result<(), String> {
        check(flag, value)?;
        let value = match self.given.get(flag.name) {
            Some(earlier) if flag.name == gates::FLAG => format!("{earlier},{value}"),
            _ => value.to_owned(),
        };
        self.given.insert(flag.name, value);
        Ok(())
    }

    pub(super) fn imply(&mut self, name: &'static str, value: String) {
        self.implied.insert(name, value);
    }
}

/// How Go's `flag` package sees a flag. etcd's own types are text to it.
fn go_kind(flag: &Flag) -> pflag::Kind {
    match flag.kind {
        Kind::Bool | Kind::Ignored => pflag::Kind::Bool,
        Kind::Uint | Kind::Uint32 => pflag::Kind::Uint,
        Kind::Int => pflag::Kind::Int,
        Kind::Duration => pflag::Kind::Duration,
        Kind::Text | Kind::Urls | Kind::Words | Kind::OneOf(_) => pflag::Kind::Text,
    }
}

fn same(flag: &Flag, value: &str) -> bool {
    go_kind(flag).parse(value.as_bytes()) == go_kind(flag).parse(flag.default.as_bytes())
}

fn check(flag: &Flag, value: &str) -> Result<(), String> {
    match flag.kind {
        Kind::Text if flag.name == gates::FLAG => gates::parse(value).map(drop),
        Kind::Text | Kind::Words | Kind::Ignored => Ok(()),
        Kind::Bool | Kind::Uint | Kind::Int | Kind::Duration => {
            flag::parse_value(go_kind(flag), value).map(drop)
        }
        Kind::Uint32 => strconv::parse_uint(value.as_bytes(), 0, 32)
            .map(drop)
            .map_err(|error| error.to_string()),
        Kind::Urls if value == flag.default || (value.is_empty() && flag.default != "*") => Ok(()),
        Kind::Urls => url::parse_list(value).map(drop),
        Kind::OneOf(words) if words.split(',').any(|word| word == value) => Ok(()),
        Kind::OneOf(_) if flag.name == "v2-deprecation" => Err(format!("invalid value {value:?}")),
        Kind::OneOf(_) => Err("invalid value".to_owned()),
    }
}

/// Parses the arguments after the program name.
///
/// # Errors
/// What Go's `flag` package prints on standard error before the usage (exit status 2), or, as
/// [`ParseError::Stray`], the first positional argument.
pub(crate) fn command_line(mut words: &[String]) -> Result<Action, ParseError> {
    let mut values = Values::default();
    let find = |name: &str| minors::find(name).map(|flag| (flag, go_kind(flag)));
    loop {
        match flag::next(&mut words, find) {
            Ok(Some((flag, setting))) => values
                .set(flag, setting.text)
                .map_err(|reason| ParseError::Usage(setting.invalid(&reason)))?,
            Ok(None) if words.is_empty() => return Ok(Action::Run(values)),
            Ok(None) => return Err(ParseError::Stray(words[0].clone())),
            Err(flag::Error::Undefined("help" | "h")) => return Ok(Action::Help),
            Err(error) => return Err(ParseError::Usage(error.to_string())),
        }
    }
}

/// Why a command line can't be read.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ParseError {
    /// Printed on standard error before the usage; exit status 2.
    Usage(String),
    /// A positional argument; exit status 1.
    Stray(String),
}

/// Something to log about an environment variable.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum EnvNote {
    /// A variable was used: its name and value.
    Used(String, String),
    /// `ETCD_VERSION`, which would otherwise be taken for the flag: its value.
    Version(String),
    /// A variable that starts with `ETCD_` and matches no flag: name and value.
    Unknown(String),
    /// A variable whose flag is also on the command line; the server must not start.
    Shadowed(String),
}

/// The environment variable of a flag.
#[must_use]
pub(crate) fn env_name(flag: &str) -> String {
    format!("ETCD_{}", flag.to_uppercase().replace('-', "_"))
}

/// Takes flags that the command line does not give from `ETCD_…` variables.
///
/// # Errors
/// A variable has an invalid value. The message is etcd's.
pub(crate) fn environment(
    values: &mut Values,
    env: &BTreeMap<String, String>,
) -> Result<Vec<EnvNote>, String> {
    let mut notes = Vec::new();
    let mut used = BTreeSet::from([env_name("version")]);
    if let Some(version) = env.get("ETCD_VERSION").filter(|value| !value.is_empty()) {
        notes.push(EnvNote::Version(version.clone()));
    }
    let set: BTreeSet<String> = values.given.keys().map(|name| env_name(name)).collect();
    let mut failed = None;
    for flag in minors::FLAGS.iter() {
        let key = env_name(flag.name);
        let Some(value) = env.get(&key).filter(|value| !value.is_empty()) else {
            continue;
        };
        if set.contains(&key) || !used.insert(key.clone()) {
            continue;
        }
        match values.set(flag, value) {
            Ok(()) => notes.push(EnvNote::Used(key, value.clone())),
            Err(error) => failed = Some(format!("invalid value {value:?} for {key}: {error}")),
        }
    }
    for (key, value) in env {
        if used.contains(key) {
            continue;
        }
        if set.contains(key) {
            notes.push(EnvNote::Shadowed(key.clone()));
        } else if key.starts_with("ETCD_") {
            notes.push(EnvNote::Unknown(format!("{key}={value}")));
        }
    }
    failed.map_or(Ok(notes), Err)
}
