//! A program's options, parsed by a table, and words in a line.

use posix::getopt::Parser;

use crate::process::unsupported;

pub(crate) struct Options {
    program: &'static str,
    given: Vec<(&'static str, String)>,
    pub operands: Vec<String>,
}

impl Options {
    /// `spec` has a word per option, such as `q`, `O|output-document=` or `password?`. With `=` it
    /// takes a value, with `?` only an attached one. Options are looked up by their first name. A
    /// leading `+` ends the options at the first operand.
    pub(crate) fn parse(
        program: &'static str,
        spec: &'static str,
        args: &[String],
    ) -> Result<Self, String> {
        let mut parser = match spec.starts_with('+') {
            true => Parser::until_operand(args),
            false => Parser::new(args),
        };
        let names = |word: &'static str| word.trim_matches(['+', '=', '?']).split('|');
        let mut given = Vec::new();
        while let Some(option) = parser.next_option() {
            let word = spec
                .split(' ')
                .find(|word| names(word).any(|name| name == option.trim_start_matches('-')))
                .ok_or_else(|| unsupported(program, &format!("{program}: option {option}")))?;
            let missing = || format!("{program}: option {option} requires an argument");
            let value = match word.chars().last() {
                Some('=') => parser.value().ok_or_else(missing)?,
                Some('?') => parser.attached().unwrap_or_default(),
                _ => "",
            };
            given.push((names(word).next().unwrap_or_default(), value.to_owned()));
        }
        Ok(Self {
            program,
            given,
            operands: parser.operands,
        })
    }

    pub(crate) fn all(&self, name: &str) -> Vec<&str> {
        self.given
            .iter()
            .filter(|(given, _)| *given == name)
            .map(|(_, value)| value.as_str())
            .collect()
    }

    /// The last value.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).pop()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    pub(crate) fn number(&self, name: &str, default: u16) -> Result<u16, String> {
        self.get(name).map_or(Ok(default), |text| {
            text.parse()
                .map_err(|_| format!("{}: invalid number '{text}'", self.program))
        })
    }
}

/// Splits a line at white space. A word may be quoted, and then has the escapes `\n`, `\t`, `\\` and
/// that of its quote.
pub(crate) fn split_words(line: &str) -> Vec<String> {
    let (mut words, mut rest) = (Vec::new(), line.chars());
    while let Some(first) = rest.find(|c| !c.is_whitespace()) {
        let mut word = String::new();
        if matches!(first, '"' | '\'') {
            while let Some(c) = rest.next().filter(|c| *c != first) {
                word.push(match (c == '\\').then(|| rest.next()).flatten() {
                    Some('n') => '\n',
                    Some('t') => '\t',
                    escaped => escaped.unwrap_or(c),
                });
            }
        } else {
            word.push(first);
            word.extend(rest.by_ref().take_while(|c| !c.is_whitespace()));
        }
        words.push(word);
    }
    words
}
