//! Parses flags like Go's `flag` package, after moving them before the arguments as `urfave/cli`
//! 1.22 does.

use std::collections::BTreeMap;

pub use go::pflag::Kind;
use go::pflag::Value;

/// A flag with all its names.
#[derive(Clone, Copy, Debug)]
pub struct Flag {
    /// `name`, or `name, n`.
    pub names: &'static str,
    pub kind: Kind,
    /// As help shows it; empty for no default.
    pub default: &'static str,
    /// What help calls the value.
    pub value: &'static str,
    pub help: &'static str,
}

impl Flag {
    fn all(&self) -> impl Iterator<Item = &'static str> {
        self.names.split(',').map(str::trim)
    }

    /// The name that values are kept by.
    pub fn name(&self) -> &'static str {
        self.all().next().unwrap_or_default()
    }

    fn is_called(&self, name: &str) -> bool {
        self.all().any(|known| known == name)
    }
}

/// `--help, -h`, which everything has.
pub const HELP: Flag = Flag {
    names: "help, h",
    kind: Kind::Bool,
    default: "",
    value: "",
    help: "show help",
};

/// The flags of a command line, by their first name.
#[derive(Debug, Default)]
pub struct Values(BTreeMap<&'static str, Vec<String>>);

impl Values {
    /// The last value given; the default otherwise.
    pub fn text(&self, flag: &Flag) -> String {
        self.0
            .get(flag.name())
            .and_then(|values| values.last())
            .cloned()
            .unwrap_or_else(|| flag.default.trim_matches('"').to_owned())
    }

    /// Every value given.
    pub fn list(&self, flag: &Flag) -> Vec<String> {
        self.0.get(flag.name()).cloned().unwrap_or_default()
    }

    pub fn is_set(&self, flag: &Flag) -> bool {
        self.text(flag) == "true"
    }
}

/// Parses flags up to the first positional argument. Returns their values and the remaining words.
pub fn parse(flags: &[Flag], words: &[String]) -> Result<(Values, Vec<String>), String> {
    let mut values = Values::default();
    let mut used: BTreeMap<&str, &str> = BTreeMap::new();
    let find = |name: &str| {
        flags
            .iter()
            .find(|flag| flag.is_called(name))
            .map(|flag| (flag, flag.kind))
    };
    let mut rest = words;
    while let Some((flag, setting)) =
        go::flag::next(&mut rest, find).map_err(|error| error.to_string())?
    {
        let value = match setting.value()? {
            Value::Duration(nanos) => nanos.to_string(),
            Value::List(_) => setting.text.to_owned(),
            other => other.to_string(),
        };
        let known = setting.name;
        if let Some(before) = used.insert(flag.name(), known)
            && before != known
        {
            return Err(format!(
                "Cannot use two forms of the same flag: {} {}",
                before.max(known),
                before.min(known)
            ));
        }
        values.0.entry(flag.name()).or_default().push(value);
    }
    Ok((values, rest.to_vec()))
}

/// Moves the flags among a command's words to the front. A word after a flag moves with
/// it, whether it is the flag's value or not, and nothing after `--` moves.
pub fn reorder(flags: &[Flag], words: &[String]) -> Vec<String> {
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
    go::flag::split(word).is_some_and(|(name, _)| flags.iter().any(|flag| flag.is_called(name)))
}
