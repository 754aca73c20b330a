//! Reads untrusted JSON, with the syntax errors of Go's `encoding/json`.

use std::fmt::Write as _;

use serde_json::{Map, Value};

use crate::strconv::quote_char;

/// How deeply arrays and objects may nest. Go allows 10,000 levels, but `serde_json` couldn't read
/// that back: it stops at 128.
pub const MAX_DEPTH: usize = 100;

/// Called for each key, in order, with its path (`a.b[0].c`) and whether it is a duplicate.
pub type OnKey<'a> = &'a mut dyn FnMut(&str, bool);

/// Parses one value. The last of duplicate keys wins, and invalid UTF-8 is replaced.
///
/// # Errors
/// The text is not JSON, nests too deeply, or has more than `max_values` values.
pub fn parse(text: &[u8], max_values: usize, on_key: OnKey<'_>) -> Result<Value, String> {
    let mut parser = Parser {
        rest: text,
        values_left: max_values,
        path: String::new(),
        on_key,
    };
    let value = parser.value(0)?;
    match parser.skip_space() {
        None => Ok(value),
        Some(_) => Err(parser.unexpected("after top-level value")),
    }
}

/// How many arrays and objects enclose the innermost part of a value.
pub fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// What Go's errors call the type of a value.
pub fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

struct Parser<'a, 'b> {
    rest: &'a [u8],
    values_left: usize,
    path: String,
    on_key: OnKey<'b>,
}

impl<'a> Parser<'a, '_> {
    fn unexpected(&self, context: &str) -> String {
        match self.rest.first() {
            Some(&byte) => format!("invalid character {} {context}", quote_char(byte.into())),
            None => "unexpected end of JSON input".to_owned(),
        }
    }

    fn take_while(&mut self, wanted: fn(&u8) -> bool) -> &'a [u8] {
        let count = self.rest.iter().position(|byte| !wanted(byte));
        let (taken, rest) = self.rest.split_at(count.unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }

    /// Returns the byte after the space, without consuming it.
    fn skip_space(&mut self) -> Option<u8> {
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

    fn value(&mut self, depth: usize) -> Result<Value, String> {
        let left = self.values_left.checked_sub(1);
        self.values_left = left.ok_or("document contains too many values")?;
        match self.skip_space() {
            Some(b'{' | b'[') if depth == MAX_DEPTH => Err(self.unexpected("exceeded max depth")),
            Some(b't') => self.literal("true", true.into()),
            Some(b'f') => self.literal("false", false.into()),
            Some(b'n') => self.literal("null", Value::Null),
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ => match self.expect(b"{[\"", "looking for beginning of value")? {
                b'{' => self.object(depth + 1),
                b'[' => self.array(depth + 1),
                _ => self.string().map(Value::String),
            },
        }
    }

    fn object(&mut self, depth: usize) -> Result<Value, String> {
        let (mut fields, parent) = (Map::new(), self.path.len());
        self.skip_space();
        let mut more = self.accept(b"}").is_none();
        while more {
            self.token(b"\"", "looking for beginning of object key string")?;
            let key = self.string()?;
            self.token(b":", "after object key")?;
            self.path.extend([if parent > 0 { "." } else { "" }, &key]);
            (self.on_key)(&self.path, fields.contains_key(&key));
            fields.insert(key, self.value(depth)?);
            self.path.truncate(parent);
            more = self.token(b",}", "after object key:value pair")? == b',';
        }
        Ok(Value::Object(fields))
    }

    fn array(&mut self, depth: usize) -> Result<Value, String> {
        let (mut items, parent) = (Vec::new(), self.path.len());
        self.skip_space();
        let mut more = self.accept(b"]").is_none();
        while more {
            let _ = write!(self.path, "[{}]", items.len());
            items.push(self.value(depth)?);
            self.path.truncate(parent);
            more = self.token(b",]", "after array element")? == b',';
        }
        Ok(Value::Array(items))
    }

    fn literal(&mut self, word: &str, value: Value) -> Result<Value, String> {
        match word.chars().find(|c| self.accept(&[*c as u8]).is_none()) {
            Some(c) => Err(self.unexpected(&format!("in literal {word} (expecting '{c}')"))),
            None => Ok(value),
        }
    }

    fn digits(&mut self, context: &str) -> Result<(), String> {
        match self.take_while(u8::is_ascii_digit) {
            [] => Err(self.unexpected(context)),
            _ => Ok(()),
        }
    }

    fn number(&mut self) -> Result<Value, String> {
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
        let text = String::from_utf8_lossy(&start[..start.len() - self.rest.len()]);
        text.parse().map_err(|_| {
            format!("json: cannot unmarshal number {text} into Go value of type float64")
        })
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
