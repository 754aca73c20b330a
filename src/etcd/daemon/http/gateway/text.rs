//! A JSON parser that records source positions. Syntax errors match those of Go's `encoding/json`,
//! which etcd's gateway runs first.

use go::json::{Scanner, Token};

/// Maximum nesting depth, to protect the stack.
const MAX_DEPTH: usize = 300;
/// Maximum number of values. A parsed value can be 25 times as large as its text.
pub(super) const MAX_VALUES: usize = 1 << 18;
pub(super) const TOO_MANY_VALUES: &str = "exceeded max number of values";

/// A value and its position in the source.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Node<'a> {
    pub(super) kind: Kind<'a>,
    /// Offset of its first byte.
    pub(super) start: usize,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Kind<'a> {
    Null,
    Bool(bool),
    /// The source text.
    Number(&'a str),
    /// The quoted source text and the decoded value.
    String(&'a str, String),
    List(Vec<Node<'a>>),
    /// Members in source order, possibly with duplicate names.
    Object(Vec<(Node<'a>, Node<'a>)>),
}

impl Node<'_> {
    /// The token at which the value begins, as Go's protobuf names it.
    pub(super) fn token(&self) -> &str {
        match &self.kind {
            Kind::Null => "null",
            Kind::Bool(true) => "true",
            Kind::Bool(false) => "false",
            Kind::Number(raw) | Kind::String(raw, _) => raw,
            Kind::List(_) => "[",
            Kind::Object(_) => "{",
        }
    }
}

/// Line and column of an offset, both from 1; columns count characters.
pub(super) fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..offset];
    let line = before.matches('\n').count() + 1;
    let begin = before.rfind('\n').map_or(0, |at| at + 1);
    (line, before[begin..].chars().count() + 1)
}

/// Locates the first value, skipping whitespace; `None` if there is only whitespace.
///
/// # Errors
/// Go's message for the syntax error.
pub(super) fn first_value(text: &str) -> Result<Option<(usize, usize)>, String> {
    let mut reader = Reader::new(text);
    if reader.scanner.skip_space().is_none() {
        return Ok(None);
    }
    let start = reader.value(MAX_DEPTH)?.start;
    Ok(Some((start, reader.offset())))
}

/// Reads a text that holds one value.
///
/// # Errors
/// Go's message for the syntax error.
pub(super) fn read(text: &str) -> Result<Node<'_>, String> {
    Reader::new(text).value(MAX_DEPTH)
}

fn describe(rest: &[u8], context: &str) -> String {
    let first = rest
        .utf8_chunks()
        .next()
        .and_then(|chunk| chunk.valid().chars().next());
    match first.map(go::strconv::quote_char) {
        Some(found) => format!("invalid character {found} {context}"),
        None => "unexpected EOF".to_owned(),
    }
}

struct Reader<'a> {
    text: &'a str,
    scanner: Scanner<'a>,
    values: usize,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        let rest = text.as_bytes();
        Self {
            text,
            scanner: Scanner { rest, describe },
            values: 0,
        }
    }

    fn offset(&self) -> usize {
        self.text.len() - self.scanner.rest.len()
    }

    /// The offset of the next token.
    fn start(&mut self) -> usize {
        self.scanner.skip_space();
        self.offset()
    }

    fn value(&mut self, depth: usize) -> Result<Node<'a>, String> {
        if depth == 0 {
            return Err("exceeded max depth".to_owned());
        }
        self.values += 1;
        if self.values > MAX_VALUES {
            return Err(TOO_MANY_VALUES.to_owned());
        }
        let start = self.start();
        let token = self.scanner.value()?;
        let raw = &self.text[start..self.offset()];
        let kind = match token {
            Token::Null => Kind::Null,
            Token::Bool(value) => Kind::Bool(value),
            Token::Number(_) => Kind::Number(raw),
            Token::String(text) => Kind::String(raw, text),
            Token::Array => self.list(depth)?,
            Token::Object => self.object(depth)?,
        };
        Ok(Node { kind, start })
    }

    fn list(&mut self, depth: usize) -> Result<Kind<'a>, String> {
        let mut items = Vec::new();
        while self.scanner.has_item(items.is_empty())? {
            items.push(self.value(depth - 1)?);
        }
        Ok(Kind::List(items))
    }

    fn object(&mut self, depth: usize) -> Result<Kind<'a>, String> {
        let mut fields = Vec::new();
        while self.scanner.has_field(fields.is_empty())? {
            let start = self.start();
            let key = self.scanner.key()?;
            let kind = Kind::String(&self.text[start..self.offset()], key);
            self.scanner.colon()?;
            fields.push((Node { kind, start }, self.value(depth - 1)?));
        }
        Ok(Kind::Object(fields))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syntax_errors_match_go() {
        for (text, wanted) in [
            (
                "nonsense",
                "invalid character 'o' in literal null (expecting 'u')",
            ),
            (
                "{key:1}",
                "invalid character 'k' looking for beginning of object key string",
            ),
            (
                "{'key':1}",
                "invalid character '\\'' looking for beginning of object key string",
            ),
            (
                "{\"a\":1,}",
                "invalid character '}' looking for beginning of object key string",
            ),
            ("{\"a\" 1}", "invalid character '1' after object key"),
            (
                "{\"a\":1 2}",
                "invalid character '2' after object key:value pair",
            ),
            ("[1 2]", "invalid character '2' after array element"),
            ("[01]", "invalid character '1' after array element"),
            ("-x", "invalid character 'x' in numeric literal"),
            (
                "1.x",
                "invalid character 'x' after decimal point in numeric literal",
            ),
            (
                "1ex",
                "invalid character 'x' in exponent of numeric literal",
            ),
            ("\"\\x\"", "invalid character 'x' in string escape code"),
            (
                "\"\\u12g\"",
                "invalid character 'g' in \\u hexadecimal character escape",
            ),
            ("\"a\nb\"", "invalid character '\\n' in string literal"),
            ("?", "invalid character '?' looking for beginning of value"),
            ("{", "unexpected EOF"),
            ("{\"a\"", "unexpected EOF"),
            ("{\"a\":", "unexpected EOF"),
            ("\"a", "unexpected EOF"),
        ] {
            assert_eq!(read(text).expect_err(text), wanted, "{text}");
        }
        let deep = "[".repeat(MAX_DEPTH + 1);
        assert_eq!(read(&deep).expect_err("deep"), "exceeded max depth");
    }

    #[test]
    fn values_record_their_positions() {
        let text = "{\"a\": [1,\n \"ü\\n\", true]}";
        let Kind::Object(fields) = read(text).expect("JSON").kind else {
            panic!("an object")
        };
        let Kind::List(items) = &fields[0].1.kind else {
            panic!("a list")
        };
        assert_eq!(line_and_column(text, items[1].start), (2, 2));
        assert_eq!(items[1].kind, Kind::String("\"ü\\n\"", "ü\n".into()));
        assert_eq!(items[2].token(), "true");
        assert_eq!(first_value(" 5 6"), Ok(Some((1, 2))));
        assert_eq!(first_value(" \n"), Ok(None));
    }
}
