//! Reads untrusted JSON, with the syntax errors of Go's `encoding/json`.

use std::fmt::Write as _;

use serde_json::{Map, Value};

use super::scanner::{Scanner, Token};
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
        scanner: Scanner {
            rest: text,
            describe,
        },
        values_left: max_values,
        path: String::new(),
        on_key,
    };
    let value = parser.value(0)?;
    match parser.scanner.skip_space() {
        None => Ok(value),
        Some(_) => Err(parser.scanner.unexpected("after top-level value")),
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
    scanner: Scanner<'a>,
    values_left: usize,
    path: String,
    on_key: OnKey<'b>,
}

fn describe(rest: &[u8], context: &str) -> String {
    match rest.first() {
        Some(&byte) => format!("invalid character {} {context}", quote_char(byte.into())),
        None => "unexpected end of JSON input".to_owned(),
    }
}

impl Parser<'_, '_> {
    fn value(&mut self, depth: usize) -> Result<Value, String> {
        let left = self.values_left.checked_sub(1);
        self.values_left = left.ok_or("document contains too many values")?;
        if depth == MAX_DEPTH && matches!(self.scanner.skip_space(), Some(b'{' | b'[')) {
            return Err(self.scanner.unexpected("exceeded max depth"));
        }
        match self.scanner.value()? {
            Token::Null => Ok(Value::Null),
            Token::Bool(value) => Ok(value.into()),
            Token::String(text) => Ok(text.into()),
            Token::Number(text) => {
                let text = String::from_utf8_lossy(text);
                text.parse().map_err(|_| {
                    format!("json: cannot unmarshal number {text} into Go value of type float64")
                })
            }
            Token::Array => self.array(depth + 1),
            Token::Object => self.object(depth + 1),
        }
    }

    fn object(&mut self, depth: usize) -> Result<Value, String> {
        let (mut fields, parent) = (Map::new(), self.path.len());
        while self.scanner.has_field(fields.is_empty())? {
            let key = self.scanner.key()?;
            self.scanner.colon()?;
            self.path.extend([if parent > 0 { "." } else { "" }, &key]);
            (self.on_key)(&self.path, fields.contains_key(&key));
            fields.insert(key, self.value(depth)?);
            self.path.truncate(parent);
        }
        Ok(Value::Object(fields))
    }

    fn array(&mut self, depth: usize) -> Result<Value, String> {
        let (mut items, parent) = (Vec::new(), self.path.len());
        while self.scanner.has_item(items.is_empty())? {
            let _ = write!(self.path, "[{}]", items.len());
            items.push(self.value(depth)?);
            self.path.truncate(parent);
        }
        Ok(Value::Array(items))
    }
}
