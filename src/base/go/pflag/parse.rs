//! Splits a command line into flags and arguments.

use super::FlagSet;
use crate::strconv::quote_char;

type Words<'a> = dyn Iterator<Item = &'a [u8]> + 'a;

impl FlagSet {
    /// Parses the words that follow the command's name.
    ///
    /// # Errors
    /// The first unknown flag, or missing or invalid value. What came before it stays set.
    pub fn parse(&mut self, words: &[impl AsRef<[u8]>]) -> Result<(), String> {
        self.parse_words(&mut words.iter().map(AsRef::as_ref))
    }

    fn parse_words(&mut self, words: &mut Words<'_>) -> Result<(), String> {
        while let Some(word) = words.next() {
            match word {
                _ if self.dash.is_some() => self.args.push(word.to_vec()),
                b"--" => self.dash = Some(self.args.len()),
                [b'-', b'-', long @ ..] => self.parse_long(long, words)?,
                [b'-', _, ..] => self.parse_shorthands(&word[1..], words)?,
                _ => self.args.push(word.to_vec()),
            }
        }
        Ok(())
    }

    fn parse_long(&mut self, long: &[u8], words: &mut Words<'_>) -> Result<(), String> {
        if let [b'-' | b'=', ..] = long {
            return Err(format!(
                "bad flag syntax: --{}",
                String::from_utf8_lossy(long)
            ));
        }
        let mut parts = long.splitn(2, |&byte| byte == b'=');
        let name = String::from_utf8_lossy(parts.next().unwrap_or_default());
        let flag = self
            .by_name(&name)
            .ok_or_else(|| format!("unknown flag: --{name}"))?;
        let value = match parts.next().or(flag.implied.map(str::as_bytes)) {
            Some(value) => value,
            None => words
                .next()
                .ok_or_else(|| format!("flag needs an argument: --{name}"))?,
        };
        self.set(flag.name, value)
    }

    /// Parses a word such as `-hw=json`: letters, until one takes the rest as its value.
    fn parse_shorthands(
        &mut self,
        mut letters: &[u8],
        words: &mut Words<'_>,
    ) -> Result<(), String> {
        while let Some((&byte, tail)) = letters.split_first() {
            let letter = char::from(byte);
            let fail = |what| {
                format!(
                    "{what}: {} in -{}",
                    quote_char(letter),
                    String::from_utf8_lossy(letters)
                )
            };
            let flag = self
                .by_shorthand(letter)
                .ok_or_else(|| fail("unknown shorthand flag"))?;
            let value = match (tail, flag.implied) {
                ([b'=', _, ..], _) => &tail[1..],
                (_, Some(implied)) => {
                    self.set(flag.name, implied.as_bytes())?;
                    letters = tail;
                    continue;
                }
                ([], None) => words.next().ok_or_else(|| fail("flag needs an argument"))?,
                (_, None) => tail,
            };
            return self.set(flag.name, value);
        }
        Ok(())
    }
}

/// The last value of the flag `name` on another program's command line, whose other flags are
/// unknown. The flag must be one that takes a value, or be written with `=`.
pub fn lookup<'a>(words: &[&'a str], name: &str) -> Option<&'a str> {
    crate::flag_syntax::lookup_with_prefix(words, "--", name)
}
