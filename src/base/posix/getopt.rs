//! Splits a command line as `getopt_long` does. The caller knows which options exist and which take
//! a value, and words the errors, because each program has its own messages.

/// Yields the options as `-x` or `--name`, with bundles such as `-xeu` taken apart.
#[derive(Default)]
pub struct Parser<'a> {
    /// The operands so far; all of them once the options have ended.
    pub operands: Vec<String>,
    unread: &'a [String],
    /// The argument that the last option came from.
    word: &'a str,
    /// The letters after the last short option.
    bundle: &'a str,
    /// What follows the `=` of the last long option.
    assigned: Option<&'a str>,
    stops_at_operand: bool,
}

impl<'a> Parser<'a> {
    /// Options and operands may alternate, up to `--`.
    pub fn new(args: &'a [String]) -> Self {
        Self {
            unread: args,
            ..Self::default()
        }
    }

    /// The options end at the first operand, as for a program that runs a command.
    pub fn until_operand(args: &'a [String]) -> Self {
        Self {
            stops_at_operand: true,
            ..Self::new(args)
        }
    }

    /// The next option; `None` when they have ended.
    pub fn next_option(&mut self) -> Option<String> {
        self.assigned = None;
        while self.bundle.is_empty() {
            self.word = self.unread.split_off_first()?;
            if self.word == "--" {
                return self.end();
            } else if self.word.starts_with("--") {
                let parts = self.word.split_once('=');
                self.assigned = parts.map(|(_, value)| value);
                return Some(parts.map_or(self.word, |(name, _)| name).into());
            } else if self.word.len() > 1 && self.word.starts_with('-') {
                self.bundle = &self.word[1..];
            } else {
                self.operands.push(self.word.into());
                if self.stops_at_operand {
                    return self.end();
                }
            }
        }
        let mut letters = self.bundle.chars();
        let letter = letters.next()?;
        self.bundle = letters.as_str();
        Some(format!("-{letter}"))
    }

    fn end(&mut self) -> Option<String> {
        self.operands
            .extend_from_slice(std::mem::take(&mut self.unread));
        None
    }

    /// The whole argument that contains the last option.
    pub fn word(&self) -> &'a str {
        self.word
    }

    /// Takes the value in the option's own argument, as in `-n5` and `--lines=5`.
    pub fn attached(&mut self) -> Option<&'a str> {
        let bundle = Some(std::mem::take(&mut self.bundle));
        self.assigned
            .take()
            .or(bundle.filter(|rest| !rest.is_empty()))
    }

    /// Takes the option's value: the attached one, or else the next argument.
    pub fn value(&mut self) -> Option<&'a str> {
        self.attached().or_else(|| self.value_if(|_| true))
    }

    /// Takes an optional value: one after `=`, or else what follows the option, if that `fits`.
    pub fn value_if(&mut self, fits: impl Fn(&str) -> bool) -> Option<&'a str> {
        if self.assigned.is_some() || !self.bundle.is_empty() {
            return (self.assigned.is_some() || fits(self.bundle)).then(|| self.attached())?;
        }
        self.unread.first().filter(|next| fits(next))?;
        self.unread.split_off_first().map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `u` needs a value, `p` takes an attached one, and `b` takes a number.
    fn show(mut parser: Parser<'_>) -> String {
        let mut text = String::new();
        while let Some(option) = parser.next_option() {
            let value = match option.as_str() {
                "-u" | "--unit" => parser.value().or(Some("missing")),
                "-p" => parser.attached(),
                "-b" | "--boot" => parser.value_if(|text| text.parse::<i32>().is_ok()),
                _ => None,
            };
            text += &value.map_or(format!("{option} "), |value| format!("{option}({value}) "));
        }
        format!("{text}| {}", parser.operands.join(" "))
    }

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn options_are_split_as_by_getopt_long() {
        for (line, expected) in [
            ("-xeu etcd a", "-x -e -u(etcd) | a"),
            ("a -uetcd - b", "-u(etcd) | a - b"),
            (
                "--unit=a=b --unit -x --unit=",
                "--unit(a=b) --unit(-x) --unit() | ",
            ),
            ("--all=yes -u a", "--all -u(a) | "),
            ("-x -- -e --", "-x | -e --"),
            ("-psecret -p a", "-p(secret) -p | a"),
            (
                "-b -1 -b2 -be -b a --boot=x",
                "-b(-1) -b(2) -b -e -b --boot(x) | a",
            ),
            ("-äu", "-ä -u(missing) | "),
        ] {
            assert_eq!(show(Parser::new(&words(line))), expected, "{line}");
        }
    }

    #[test]
    fn a_command_keeps_its_own_options() {
        let line = words("-u root ls -l -- a");
        assert_eq!(show(Parser::until_operand(&line)), "-u(root) | ls -l -- a");
    }
}
