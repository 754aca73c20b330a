//! Parses crictl's flags: `--name value`, `--name=value`, `-n value`, `-aq`.

use std::collections::BTreeMap;

use go::flag;
use go::pflag::Kind;

/// A flag of a command.
#[derive(Debug, Clone, Copy)]
pub struct Flag {
    name: &'static str,
    short: char,
    kind: Kind,
}

impl Flag {
    /// A boolean flag. `short` is a space if there is no short form.
    pub const fn switch(name: &'static str, short: char) -> Self {
        Self {
            name,
            short,
            kind: Kind::Bool,
        }
    }

    /// A flag with a value.
    pub const fn value(name: &'static str, short: char) -> Self {
        Self {
            name,
            short,
            kind: Kind::Text,
        }
    }

    /// A flag whose value is an integer.
    pub const fn int(name: &'static str, short: char) -> Self {
        Self {
            name,
            short,
            kind: Kind::Int,
        }
    }

    /// The flag's line in the help text.
    pub fn line(&self) -> String {
        let value = if self.kind == Kind::Bool {
            ""
        } else {
            " value"
        };
        match self.short {
            ' ' => format!("   --{}{value}\n", self.name),
            short => format!("   --{}{value}, -{short}{value}\n", self.name),
        }
    }
}

/// A command's parsed arguments.
#[derive(Debug, Default)]
pub struct Args {
    flags: BTreeMap<&'static str, String>,
    /// The positional arguments.
    pub rest: Vec<String>,
}

impl Args {
    /// Parses `words`. With `stop`, flags end at the first positional argument.
    ///
    /// # Errors
    /// A flag is unknown, or its value is missing or invalid.
    pub fn parse(mut words: Vec<String>, known: &[Flag], stop: bool) -> Result<Self, String> {
        let find = |name: &str| {
            let flag = known
                .iter()
                .find(|flag| flag.name == name || name.chars().eq([flag.short]))?;
            Some((flag.name, flag.kind))
        };
        let mut args = Self::default();
        while let Some(first) = words.first() {
            let mut rest = &words[..];
            let mut expanded = Vec::new();
            match flag::next(&mut rest, find) {
                Ok(Some((name, setting))) => {
                    args.flags.insert(name, setting.value()?.to_string());
                }
                Ok(None) if stop || first == "--" => {
                    args.rest.extend_from_slice(std::mem::take(&mut rest))
                }
                Ok(None) => args.rest.extend(rest.split_off_first().cloned()),
                // urfave/cli retries `-aq` as `-a -q`.
                Err(flag::Error::Undefined(_))
                    if first
                        .chars()
                        .skip(1)
                        .all(|c| find(&c.to_string()).is_some()) =>
                {
                    expanded.extend(first.chars().skip(1).map(|c| format!("-{c}")));
                }
                Err(error) => return Err(error.to_string()),
            }
            words = [&expanded, rest].concat();
        }
        Ok(args)
    }

    /// The value of an integer flag; `None` if it is not set or negative.
    pub fn count<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.value(name)
            .filter(|text| !text.starts_with('-'))?
            .parse()
            .ok()
    }

    /// Whether a switch is on.
    pub fn has(&self, name: &str) -> bool {
        self.flags.get(name).is_some_and(|value| value != "false")
    }

    /// The value of a flag.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.flags.get(name).map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn booleans_are_parsed_like_go() {
        assert!(!parse("--all=0", false).unwrap().has("all"));
        assert_eq!(
            parse("-a=x", false).unwrap_err(),
            r#"invalid boolean value "x" for -a: parse error"#
        );
    }

    const FLAGS: &[Flag] = &[
        Flag::switch("all", 'a'),
        Flag::switch("quiet", 'q'),
        Flag::value("name", ' '),
        Flag::value("output", 'o'),
    ];

    fn parse(words: &str, stop: bool) -> Result<Args, String> {
        let words = words.split_whitespace().map(str::to_owned).collect();
        Args::parse(words, FLAGS, stop)
    }

    #[test]
    fn flags_are_read_in_every_form() {
        let args = parse("-aq --name etcd -o=json abc", false).unwrap();
        assert!(args.has("all") && args.has("quiet"));
        assert_eq!(args.value("name"), Some("etcd"));
        assert_eq!(args.value("output"), Some("json"));
        assert_eq!(args.rest, ["abc"]);
    }

    #[test]
    fn a_command_may_have_flags_of_its_own() {
        let args = parse("-a id sh -c x", true).unwrap();
        assert_eq!(args.rest, ["id", "sh", "-c", "x"]);
        let error = parse("-x", false).unwrap_err();
        assert_eq!(error, "flag provided but not defined: -x");
    }
}
