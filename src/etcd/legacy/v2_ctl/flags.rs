//! Parses flags like Go's `flag` package, after moving them before the arguments as `urfave/cli`
//! 1.22 does.

use std::collections::BTreeMap;

use go::pflag::{Flag, Kind, Value};

/// `--help, -h`, which everything has.
pub(crate) const HELP: Flag = Flag::new("help,h", Kind::Bool, "false", "show help");

/// Whether `name` is one of the flag's comma-separated names.
pub(crate) fn is_called(flag: &Flag, name: &str) -> bool {
    flag.name.split(',').any(|known| known == name)
}

/// The flags of a command line, by [`Flag::name`].
#[derive(Debug, Default)]
pub(crate) struct Values(BTreeMap<&'static str, Vec<String>>);

impl Values {
    /// The last value given; the default otherwise.
    pub(crate) fn text(&self, flag: &Flag) -> String {
        self.0
            .get(flag.name)
            .and_then(|values| values.last())
            .cloned()
            .unwrap_or_else(|| flag.default.to_owned())
    }

    /// Every value given.
    pub(crate) fn list(&self, flag: &Flag) -> Vec<String> {
        self.0.get(flag.name).cloned().unwrap_or_default()
    }

    pub(crate) fn is_set(&self, flag: &Flag) -> bool {
        self.text(flag) == "true"
    }
}

/// A mistake in the flags of a command line.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ParseError {
    /// An unknown flag or a bad value, with the message of Go's `flag`.
    #[error("{0}")]
    Usage(String),
    #[error("Cannot use two forms of the same flag: {0} {1}")]
    TwoForms(String, String),
}

/// Parses flags up to the first positional argument. Returns their values and the remaining words.
pub(crate) fn parse(flags: &[Flag], words: &[String]) -> Result<(Values, Vec<String>), ParseError> {
    let mut values = Values::default();
    let mut used: BTreeMap<&str, &str> = BTreeMap::new();
    let find = |name: &str| {
        flags
            .iter()
            .find(|flag| is_called(flag, name))
            .map(|flag| (flag, flag.kind))
    };
    let mut rest = words;
    while let Some((flag, setting)) =
        go::flag::next(&mut rest, find).map_err(|error| ParseError::Usage(error.to_string()))?
    {
        let value = match setting.value().map_err(ParseError::Usage)? {
            Value::Duration(_) | Value::List(_) => setting.text.to_owned(),
            other => other.to_string(),
        };
        let known = setting.name;
        if let Some(before) = used.insert(flag.name, known)
            && before != known
        {
            let (first, second) = (before.max(known), before.min(known));
            return Err(ParseError::TwoForms(first.into(), second.into()));
        }
        values.0.entry(flag.name).or_default().push(value);
    }
    Ok((values, rest.to_vec()))
}

/// Moves the flags among a command's words to the front. A word after a flag moves with
/// it, whether it is the flag's value or not, and nothing after `--` moves.
pub(crate) fn reorder(flags: &[Flag], words: &[String]) -> Vec<String> {
    let (mut moved, mut rest) = (Vec::new(), Vec::new());
    let mut may_be_value = false;
    for (at, word) in words.iter().enumerate() {
        if word == "--" {
            rest.extend_from_slice(&words[at..]);
            break;
        } else if may_be_value && !word.starts_with('-') {
            may_be_value = false;
            moved.push(word.clone());
        } else if is_flag(flags, word) {
            moved.push(word.clone());
            may_be_value = !word.contains('=');
        } else {
            rest.push(word.clone());
        }
    }
    moved.append(&mut rest);
    moved
}

fn is_flag(flags: &[Flag], word: &str) -> bool {
    go::flag::split(word).is_some_and(|(name, _)| flags.iter().any(|flag| is_called(flag, name)))
}
