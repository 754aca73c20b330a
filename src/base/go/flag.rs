//! Command-line flags as Go's standard `flag` package parses them, with its error messages.
//!
//! One dash and two mean the same, and the first word that is not a flag ends the flags.

use crate::flag_syntax::lookup_with_prefix;
pub use crate::flag_syntax::split;
use crate::pflag::{Kind, Value};
use crate::{quote, strconv};

/// A word that looks like a flag but can't be parsed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error<'a> {
    /// The word has too many dashes, or no name.
    #[error("bad flag syntax: {0}")]
    Syntax(&'a str),
    /// The program has no flag with this name.
    #[error("flag provided but not defined: -{0}")]
    Undefined(&'a str),
    /// The flag with this name takes a value, but is the last word.
    #[error("flag needs an argument: -{0}")]
    MissingValue(&'a str),
}

/// One use of a flag on a command line.
pub struct Setting<'a> {
    /// The name as it was typed, without dashes.
    pub name: &'a str,
    /// The value; `true` for a boolean flag without one.
    pub text: &'a str,
    kind: Kind,
}

impl Setting<'_> {
    /// The parsed value, or the complete error message.
    pub fn value(&self) -> Result<Value, String> {
        parse_value(self.kind, self.text).map_err(|reason| self.invalid(&reason))
    }

    /// The error message for a value that is rejected for `reason`.
    pub fn invalid(&self, reason: &str) -> String {
        let (name, text) = (self.name, quote(self.text));
        match self.kind {
            Kind::Bool => format!("invalid boolean value {text} for -{name}: {reason}"),
            _ => format!("invalid value {text} for flag -{name}: {reason}"),
        }
    }
}

/// Takes the next flag from the front of `words`. `find` returns the caller's definition of a
/// flag and its kind. After the last flag the result is `None`, and `words` holds the arguments.
pub fn next<'a, F>(
    words: &mut &'a [String],
    find: impl Fn(&str) -> Option<(F, Kind)>,
) -> Result<Option<(F, Setting<'a>)>, Error<'a>> {
    let Some(word) = words.first() else {
        return Ok(None);
    };
    let Some((name, inline)) = split(word) else {
        return Ok(None);
    };
    *words = &words[1..];
    if word == "--" {
        return Ok(None);
    }
    if name.is_empty() || name.starts_with('-') {
        return Err(Error::Syntax(word));
    }
    let (flag, kind) = find(name).ok_or(Error::Undefined(name))?;
    let text = match inline {
        Some(text) => text,
        None if kind == Kind::Bool => "true",
        None => words.split_off_first().ok_or(Error::MissingValue(name))?,
    };
    Ok(Some((flag, Setting { name, text, kind })))
}

/// Parses a value. The error is `parse error` or `value out of range`.
pub fn parse_value(kind: Kind, text: &str) -> Result<Value, String> {
    let bytes = text.as_bytes();
    let number = match kind {
        Kind::Int => strconv::parse_i64(bytes, 0).map(Value::Int),
        Kind::Uint => strconv::parse_u64(bytes, 0).map(Value::Uint),
        _ => return kind.parse(bytes).map_err(|_| "parse error".to_owned()),
    };
    number.map_err(|error| match error.is_out_of_range() {
        true => "value out of range".to_owned(),
        false => "parse error".to_owned(),
    })
}

/// The last value of the flag `name` on another program's command line, whose other flags are
/// unknown. The flag must be one that takes a value, or be written with `=`.
pub fn lookup<'a>(words: &[&'a str], name: &str) -> Option<&'a str> {
    lookup_with_prefix(words, "-", name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<String, String> {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let find = |name: &str| {
            [("on", Kind::Bool), ("n", Kind::Int)]
                .into_iter()
                .find(|flag| flag.0 == name)
        };
        let (mut rest, mut shown) = (&words[..], String::new());
        while let Some((name, setting)) = next(&mut rest, find).map_err(|e| e.to_string())? {
            shown += &format!("{name}={} ", setting.value()?);
        }
        Ok(shown + &rest.join(" "))
    }

    #[test]
    fn flags_end_at_the_first_argument() {
        assert_eq!(
            parse("-on --n 010 -on=0 a -n").unwrap(),
            "on=true n=8 on=false a -n"
        );
        assert_eq!(parse("-n -1 -- -on").unwrap(), "n=-1 -on");
    }

    #[test]
    fn errors_match_go() {
        for (line, message) in [
            ("--x", "flag provided but not defined: -x"),
            ("-=x", "bad flag syntax: -=x"),
            ("--n", "flag needs an argument: -n"),
            ("-on=x", r#"invalid boolean value "x" for -on: parse error"#),
            (
                "-n=9223372036854775808",
                r#"invalid value "9223372036854775808" for flag -n: value out of range"#,
            ),
        ] {
            assert_eq!(parse(line).unwrap_err(), message);
        }
    }
}
