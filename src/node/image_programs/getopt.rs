//! Command lines as C's `getopt_long` parses them.

use crate::process::unsupported;

pub struct Options {
    program: &'static str,
    given: Vec<(&'static str, String)>,
    pub operands: Vec<String>,
}

impl Options {
    /// `spec` has a word per option, such as `q`, `O|output-document=` or `password?`. With `=` it
    /// takes a value, with `?` only an attached one. Options are looked up by their first name. A
    /// leading `+` ends the options at the first operand.
    pub fn parse(
        program: &'static str,
        spec: &'static str,
        args: &[String],
    ) -> Result<Self, String> {
        let mut options = Self {
            program,
            given: Vec::new(),
            operands: Vec::new(),
        };
        let mut args = args.iter().cloned();
        while let Some(arg) = args.next() {
            if arg == "--" {
                break;
            } else if let Some(long) = arg.strip_prefix("--") {
                let (name, attached) = long
                    .split_once('=')
                    .map_or((long, None), |(name, value)| (name, Some(value)));
                options.take(spec, &format!("--{name}"), attached, &mut args)?;
            } else if arg.len() > 1 && arg.starts_with('-') {
                let mut letters = arg[1..].chars();
                while let Some(letter) = letters.next() {
                    let attached = Some(letters.as_str()).filter(|rest| !rest.is_empty());
                    if options.take(spec, &format!("-{letter}"), attached, &mut args)? {
                        break;
                    }
                }
            } else {
                options.operands.push(arg);
                if spec.starts_with('+') {
                    break;
                }
            }
        }
        options.operands.extend(args);
        Ok(options)
    }

    /// Returns whether the option takes a value.
    fn take(
        &mut self,
        spec: &'static str,
        option: &str,
        attached: Option<&str>,
        rest: &mut dyn Iterator<Item = String>,
    ) -> Result<bool, String> {
        let program = self.program;
        let names = |word: &'static str| word.trim_matches(['+', '=', '?']).split('|');
        let word = spec
            .split(' ')
            .find(|word| names(word).any(|name| name == option.trim_start_matches('-')));
        let word =
            word.ok_or_else(|| unsupported(program, &format!("{program}: option {option}")))?;
        let value = match attached {
            None if word.ends_with('=') => rest
                .next()
                .ok_or_else(|| format!("{program}: option {option} requires an argument"))?,
            _ => attached.unwrap_or_default().into(),
        };
        self.given
            .push((names(word).next().unwrap_or_default(), value));
        Ok(word.ends_with(['=', '?']))
    }

    pub fn all(&self, name: &str) -> Vec<&str> {
        self.given
            .iter()
            .filter(|(given, _)| *given == name)
            .map(|(_, value)| value.as_str())
            .collect()
    }

    /// The last value.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.all(name).pop()
    }

    pub fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    pub fn number(&self, name: &str, default: u16) -> Result<u16, String> {
        self.get(name).map_or(Ok(default), |text| {
            text.parse()
                .map_err(|_| format!("{}: invalid number '{text}'", self.program))
        })
    }
}

/// Splits a line at white space. A word may be quoted, and then has the escapes `\n`, `\t`, `\\` and
/// that of its quote.
pub fn split_words(line: &str) -> Vec<String> {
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
