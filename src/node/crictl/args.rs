//! Parses crictl's flags: `--name value`, `--name=value`, `-n value`, `-aq`.

use std::collections::BTreeMap;

use go::flag;
use go::pflag::Kind;
use regex_lite::Regex;

/// The lines that `help.txt` has for `key`.
pub(crate) fn help_text(key: &str) -> Option<String> {
    let rows = include_str!("help.txt").lines();
    let own = rows.filter_map(|row| row.strip_prefix(key)?.strip_prefix(" |"));
    let lines = Vec::from_iter(own.map(|line| line.strip_prefix(' ').unwrap_or(line)));
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// A flag of a command.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Flag {
    name: &'static str,
    short: char,
    kind: Kind,
}

impl Flag {
    /// A boolean flag. `short` is a space if there is no short form.
    pub(crate) const fn switch(name: &'static str, short: char) -> Self {
        Self {
            name,
            short,
            kind: Kind::Bool,
        }
    }

    /// A flag with a value.
    pub(crate) const fn value(name: &'static str, short: char) -> Self {
        Self {
            name,
            short,
            kind: Kind::Text,
        }
    }

    /// A flag whose value is an integer.
    pub(crate) const fn int(name: &'static str, short: char) -> Self {
        Self {
            name,
            short,
            kind: Kind::Int,
        }
    }

    /// The flag's line in the help text of `command`.
    pub(crate) fn line(&self, command: &str) -> String {
        let (name, is_switch) = (format!("--{}", self.name), self.kind == Kind::Bool);
        let value = if is_switch { "" } else { " value" };
        let names = match self.short {
            ' ' => format!("{name}{value}"),
            short => format!("{name}{value}, -{short}{value}"),
        };
        let about = help_text(&format!("{command} {name}")).or_else(|| help_text(&name));
        format!("   {names:27}  {}\n", about.unwrap_or_default())
    }
}

/// A command's parsed arguments.
#[derive(Debug, Default)]
pub(crate) struct Args {
    flags: BTreeMap<&'static str, Vec<String>>,
    /// The positional arguments.
    pub rest: Vec<String>,
}

impl Args {
    /// Parses `words`. Flags end at the first positional argument.
    ///
    /// # Errors
    /// A flag is unknown, or its value is missing or invalid.
    pub(crate) fn parse(mut words: Vec<String>, known: &[Flag]) -> Result<Self, String> {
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
                    args.flags
                        .entry(name)
                        .or_default()
                        .push(setting.value()?.to_string());
                }
                Ok(None) => args.rest.extend_from_slice(std::mem::take(&mut rest)),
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
    pub(crate) fn count<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.value(name)
            .filter(|text| !text.starts_with('-'))?
            .parse()
            .ok()
    }

    /// Whether a switch is on.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.value(name).is_some_and(|value| value != "false")
    }

    /// The value of a flag.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.flags.get(name)?.last().map(String::as_str)
    }

    /// The value of a flag; empty if it is not set.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.value(name).unwrap_or_default()
    }

    /// The values of a flag that can be repeated, or hold a comma-separated list.
    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        self.flags
            .get(name)
            .into_iter()
            .flatten()
            .flat_map(|list| list.split(','))
            .collect()
    }

    /// The `key=value` pairs in a list flag. `noun` names one of them in the error.
    pub(crate) fn pairs(&self, name: &str, noun: &str) -> Result<BTreeMap<String, String>, String> {
        let parse = |pair: &str| match pair.split('=').collect::<Vec<_>>()[..] {
            [key, value] => Ok((key.to_owned(), value.to_owned())),
            _ => Err(format!("incorrectly specified {noun}: {pair}")),
        };
        self.list(name).into_iter().map(parse).collect()
    }

    /// The selector in `--label`.
    pub(crate) fn labels(&self) -> Result<BTreeMap<String, String>, String> {
        self.pairs("label", "label")
    }

    /// The regular expression in a flag. Without the flag, everything matches.
    pub(crate) fn pattern(&self, name: &str) -> Result<Regex, String> {
        let text = self.text(name);
        kube_api::pattern::compile(text)
            .map_err(|error| format!("invalid regular expression {text:?}: {error}"))
    }

    /// How many of the newest items `--last` or `--latest` ask for; `None` means all.
    pub(crate) fn limit(&self) -> Option<usize> {
        self.count("last")
            .filter(|count| *count > 0)
            .or(self.has("latest").then_some(1))
    }

    /// The first positional argument, which is required.
    pub(crate) fn id(&self) -> Result<&String, String> {
        self.rest
            .first()
            .filter(|id| !id.is_empty())
            .ok_or_else(|| "ID cannot be empty".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn booleans_are_parsed_like_go() {
        assert!(!parse("--all=0").unwrap().has("all"));
        assert_eq!(
            parse("-a=x").unwrap_err(),
            r#"invalid boolean value "x" for -a: parse error"#
        );
    }

    const FLAGS: &[Flag] = &[
        Flag::switch("all", 'a'),
        Flag::switch("quiet", 'q'),
        Flag::value("name", ' '),
        Flag::value("output", 'o'),
    ];

    fn parse(words: &str) -> Result<Args, String> {
        let words = words.split_whitespace().map(str::to_owned).collect();
        Args::parse(words, FLAGS)
    }

    #[test]
    fn flags_are_read_in_every_form() {
        let args = parse("-aq --name etcd -o=json abc").unwrap();
        assert!(args.has("all") && args.has("quiet"));
        assert_eq!(args.value("name"), Some("etcd"));
        assert_eq!(args.value("output"), Some("json"));
        assert_eq!(args.rest, ["abc"]);
    }

    #[test]
    fn a_command_may_have_flags_of_its_own() {
        let args = parse("-a id sh -c x").unwrap();
        assert_eq!(args.rest, ["id", "sh", "-c", "x"]);
        let error = parse("-x").unwrap_err();
        assert_eq!(error, "flag provided but not defined: -x");
    }
}
