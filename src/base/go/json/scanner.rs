//! Splits JSON into tokens, and names the context of a syntax error as Go's `encoding/json` does.

/// A scalar, or the opening bracket of an array or object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Token<'a> {
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// The source text.
    Number(&'a [u8]),
    /// Decoded, with invalid UTF-8 and unpaired surrogates replaced.
    String(String),
    /// `[`. The elements are still to be read.
    Array,
    /// `{`. The members are still to be read.
    Object,
}

/// Reads tokens for a recursive parser, which keeps track of the nesting.
pub struct Scanner<'a> {
    /// The unread input.
    pub rest: &'a [u8],
    /// Words a syntax error, given the input from there on and a context such as `after object key`.
    pub describe: fn(&[u8], &str) -> String,
}

impl<'a> Scanner<'a> {
    /// Reads the first token of a value.
    pub fn value(&mut self) -> Result<Token<'a>, String> {
        match self.skip_space() {
            Some(b't') => self.literal("true", Token::Bool(true)),
            Some(b'f') => self.literal("false", Token::Bool(false)),
            Some(b'n') => self.literal("null", Token::Null),
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ => match self.expect(b"{[\"", "looking for beginning of value")? {
                b'{' => Ok(Token::Object),
                b'[' => Ok(Token::Array),
                _ => self.string().map(Token::String),
            },
        }
    }

    /// Moves to an array's next item; false once it has read the closing bracket.
    pub fn has_item(&mut self, is_first: bool) -> Result<bool, String> {
        self.has_more(is_first, b']', "after array element")
    }

    /// Moves to an object's next key; false once it has read the closing brace.
    pub fn has_field(&mut self, is_first: bool) -> Result<bool, String> {
        self.has_more(is_first, b'}', "after object key:value pair")
    }

    fn has_more(&mut self, is_first: bool, end: u8, context: &str) -> Result<bool, String> {
        self.skip_space();
        match is_first {
            true => Ok(self.accept(&[end]).is_none()),
            false => Ok(self.expect(&[b',', end], context)? == b','),
        }
    }

    /// Reads an object's key.
    pub fn key(&mut self) -> Result<String, String> {
        self.token(b"\"", "looking for beginning of object key string")?;
        self.string()
    }

    /// Reads the colon after a key.
    pub fn colon(&mut self) -> Result<(), String> {
        self.token(b":", "after object key").map(drop)
    }

    /// The error for the next byte.
    pub fn unexpected(&self, context: &str) -> String {
        (self.describe)(self.rest, context)
    }

    fn take_while(&mut self, wanted: fn(&u8) -> bool) -> &'a [u8] {
        let count = self.rest.iter().position(|byte| !wanted(byte));
        let (taken, rest) = self.rest.split_at(count.unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }

    /// Returns the byte after the space, without consuming it.
    pub fn skip_space(&mut self) -> Option<u8> {
        self.take_while(|byte| matches!(byte, b' ' | b'\t' | b'\r' | b'\n'));
        self.rest.first().copied()
    }

    fn accept(&mut self, any_of: &[u8]) -> Option<u8> {
        let (byte, rest) = self.rest.split_first()?;
        any_of.contains(byte).then(|| {
            self.rest = rest;
            *byte
        })
    }

    fn expect(&mut self, any_of: &[u8], context: &str) -> Result<u8, String> {
        self.accept(any_of).ok_or_else(|| self.unexpected(context))
    }

    fn token(&mut self, any_of: &[u8], context: &str) -> Result<u8, String> {
        self.skip_space();
        self.expect(any_of, context)
    }

    fn literal(&mut self, word: &str, token: Token<'a>) -> Result<Token<'a>, String> {
        match word.chars().find(|c| self.accept(&[*c as u8]).is_none()) {
            Some(c) => Err(self.unexpected(&format!("in literal {word} (expecting '{c}')"))),
            None => Ok(token),
        }
    }

    fn digits(&mut self, context: &str) -> Result<(), String> {
        match self.take_while(u8::is_ascii_digit) {
            [] => Err(self.unexpected(context)),
            _ => Ok(()),
        }
    }

    fn number(&mut self) -> Result<Token<'a>, String> {
        let start = self.rest;
        self.accept(b"-");
        if self.accept(b"0").is_none() {
            self.digits("in numeric literal")?;
        }
        if self.accept(b".").is_some() {
            self.digits("after decimal point in numeric literal")?;
        }
        if self.accept(b"eE").is_some() {
            self.accept(b"+-");
            self.digits("in exponent of numeric literal")?;
        }
        Ok(Token::Number(&start[..start.len() - self.rest.len()]))
    }

    /// The rest of a string after its opening quote.
    fn string(&mut self) -> Result<String, String> {
        let mut text = String::new();
        loop {
            let plain = self.take_while(|byte| !matches!(byte, b'"' | b'\\' | ..0x20));
            text += &String::from_utf8_lossy(plain);
            if self.rest.first() != Some(&b'\\') {
                return self.expect(b"\"", "in string literal").map(|_| text);
            }
            // Adjacent escapes may be surrogate pairs.
            let mut units = Vec::new();
            while self.accept(b"\\").is_some() {
                units.push(self.escape()?);
            }
            text += &String::from_utf16_lossy(&units);
        }
    }

    fn escape(&mut self) -> Result<u16, String> {
        let byte = match self.expect(b"\"\\/bfnrtu", "in string escape code")? {
            b'b' => 0x08,
            b'f' => 0x0c,
            b'n' => b'\n',
            b'r' => b'\r',
            b't' => b'\t',
            b'u' => {
                return (0..4).try_fold(0, |unit, _| {
                    let context = "in \\u hexadecimal character escape";
                    let digit = char::from(self.expect(b"0123456789abcdefABCDEF", context)?);
                    Ok(unit << 4 | digit.to_digit(16).unwrap_or(0) as u16)
                });
            }
            other => other,
        };
        Ok(byte.into())
    }
}
