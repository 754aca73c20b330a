//! Parses YAML into JSON values.

use super::messages::{go_message, missing_bracket};
use super::resolve::{Resolved, resolve, resolve_key, to_value};
use super::stray;
use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, ScanError, Span, Tag};
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::collections::HashMap;
use thiserror::Error;

/// Text that is not YAML, or YAML that has no JSON form.
///
/// `Display` gives kubectl's message: the line counts within the document, as go-yaml does, and is
/// left out where go-yaml leaves it out.
#[derive(Debug, Clone, PartialEq, Error)]
#[error("yaml: {}{message}", go_line.map(|l| format!("line {l}: ")).unwrap_or_default())]
pub struct YamlError {
    /// Line in the whole text, from 1.
    pub line: usize,
    /// Column in the line, from 1.
    pub column: usize,
    /// The line that go-yaml would name: relative to the document, and one
    /// less for errors of its grammar than for those of its scanner.
    go_line: Option<usize>,
    /// What is wrong.
    pub message: String,
    problem: Problem,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Problem {
    /// Text follows a `---`.
    Separator,
    /// The continuation of a quoted string is indented too little.
    Unindented,
    Other,
}

impl YamlError {
    /// Whether the error is in a `---` line, which kubectl finds before it parses any YAML.
    pub fn is_in_separator(&self) -> bool {
        self.problem == Problem::Separator
    }
}

/// One document of a text and the line on which it starts.
#[derive(Debug, Clone, PartialEq)]
pub struct Document {
    /// The 1-based line on which the document starts.
    pub line: usize,
    /// `null` for a document that holds nothing but comments.
    pub value: Value,
}

/// Parses a text of any number of YAML documents (or JSON values one after the
/// other), which a line of `---` separates. Documents without content are left
/// out.
///
/// # Errors
/// The first syntax error. Earlier documents are discarded.
pub fn parse_documents(text: &str) -> Result<Vec<Value>, YamlError> {
    Ok(parse_documents_with_lines(text)?
        .into_iter()
        .map(|d| d.value)
        .collect())
}

/// Like [`parse_documents`], with the line on which each document starts.
///
/// # Errors
/// As [`parse_documents`].
pub fn parse_documents_with_lines(text: &str) -> Result<Vec<Document>, YamlError> {
    documents(text).into_iter().collect()
}

/// The non-empty documents of a text, up to and including the first invalid one.
pub fn documents(text: &str) -> Vec<Result<Document, YamlError>> {
    if text.trim_start().starts_with('{')
        && let Some(found) = parse_json_stream(text)
    {
        return found.into_iter().map(Ok).collect();
    }
    let mut documents = Vec::new();
    for chunk in split(text) {
        let parsed = chunk.and_then(|(lines_before, chunk)| {
            let (value, _) = parse_chunk(chunk, lines_before, usize::MAX)?;
            let line = lines_before + 1;
            Ok(Document { line, value })
        });
        match parsed {
            Ok(document) if document.value.is_null() => {}
            Ok(document) => documents.push(Ok(document)),
            Err(error) => {
                documents.push(Err(error));
                break;
            }
        }
    }
    documents
}

/// Parses a text that holds one document; nothing gives `null`, and what
/// follows a `---` is ignored, as go-yaml does.
///
/// # Errors
/// As [`parse_documents`].
pub fn parse_one(text: &str) -> Result<Value, YamlError> {
    parse_strict(text, usize::MAX).map(|(value, _)| value)
}

/// Like [`parse_one`], and also returns go-yaml's message for each duplicate key.
///
/// # Errors
/// As [`parse_documents`], or there are more than `max_values` keys and values.
pub fn parse_strict(text: &str, max_values: usize) -> Parsed {
    parse_chunk(text, 0, max_values)
}

type Parsed = Result<(Value, Vec<String>), YamlError>;

/// Concatenated JSON values; `None` when it is not JSON after all (a flow mapping of YAML), so that
/// YAML's parser handles it.
fn parse_json_stream(text: &str) -> Option<Vec<Document>> {
    let mut documents = Vec::new();
    let mut stream = serde_json::Deserializer::from_str(text).into_iter::<Value>();
    loop {
        let at = stream.byte_offset();
        match stream.next() {
            None => return Some(documents),
            Some(Ok(value)) => {
                let line = text[..at].matches('\n').count() + 1;
                documents.push(Document { line, value });
            }
            Some(Err(_)) => return None,
        }
    }
}

/// Splits at lines that start with `---`, with the number of lines before each chunk. Only a comment
/// may follow on such a line.
fn split(text: &str) -> Vec<Result<(usize, &str), YamlError>> {
    let mut chunks = Vec::new();
    let (mut start, mut start_line, mut at) = (0, 0, 0);
    for (number, line) in text.split_inclusive('\n').enumerate() {
        let end = at + line.len();
        if let Some(rest) = line.strip_prefix("---").map(str::trim) {
            if !rest.is_empty() && !rest.starts_with('#') {
                chunks.push(Err(YamlError {
                    line: number + 1,
                    column: 1,
                    go_line: None,
                    message: format!("invalid Yaml document separator: {rest}"),
                    problem: Problem::Separator,
                }));
                return chunks;
            }
            chunks.push(Ok((start_line, &text[start..at])));
            (start, start_line) = (end, number + 1);
        }
        at = end;
    }
    chunks.push(Ok((start_line, &text[start..])));
    chunks
}

/// go-yaml lets a quoted string continue at the margin, but our parser requires indentation.
/// Leading spaces are insignificant there, so it is safe to add some.
fn parse_chunk(text: &str, lines_before: usize, max_values: usize) -> Parsed {
    let blanks = |line: &str| line.len() - line.trim_start_matches(' ').len();
    let mut text = Cow::Borrowed(text.trim_start_matches('\u{feff}'));
    let (mut indented, mut reread_bytes) = (0, 0);
    loop {
        match read_chunk(&text, lines_before, max_values) {
            Err(e) if e.problem == Problem::Unindented && e.line - lines_before > indented => {
                let deepest = text.lines().map(blanks).max().unwrap_or(0);
                let lines = text.split_inclusive('\n');
                let first = e.line - lines_before;
                if first > lines.clone().count() {
                    // Nothing closed it.
                    return Err(YamlError {
                        message: "found unexpected end of stream".to_owned(),
                        go_line: Some(first),
                        ..e
                    });
                }
                let mut quoted = true;
                let mut more = String::new();
                for (number, line) in (1..).zip(lines) {
                    if number >= first && quoted {
                        (0..=deepest - blanks(line)).for_each(|_| more.push(' '));
                        indented = number;
                        // Only as far as the string is known to extend.
                        quoted = !line.contains(['"', '\'']);
                    }
                    more.push_str(line);
                    if reread_bytes + more.len() > MAX_REREAD_BYTES {
                        return Err(e);
                    }
                }
                reread_bytes += more.len();
                text = Cow::Owned(more);
            }
            read => return refuse_stray(read, &text, lines_before),
        }
    }
}

/// Replaces the result with the error for a stray character, unless an earlier line has an error.
fn refuse_stray(read: Parsed, text: &str, lines_before: usize) -> Parsed {
    let Some((place, message)) = stray::first(text) else {
        return read;
    };
    let line = lines_before + place.line;
    match read {
        Err(earlier) if earlier.line < line => Err(earlier),
        _ => Err(YamlError {
            line,
            column: place.column + 1,
            go_line: (place.line > 1).then_some(place.line),
            message: message.to_owned(),
            problem: Problem::Other,
        }),
    }
}

fn read_chunk(text: &str, lines_before: usize, max_values: usize) -> Parsed {
    let mut reader = Reader {
        text,
        parser: Parser::new_from_str(text),
        anchors: HashMap::new(),
        lines_before,
        expanded: 0,
        values_left: max_values,
        duplicates: Vec::new(),
    };
    loop {
        let (event, span) = reader.next()?;
        match event {
            Event::StreamStart | Event::DocumentStart(..) => {}
            Event::StreamEnd | Event::DocumentEnd => return Ok(Default::default()),
            other => {
                let value = reader.node(other, span)?;
                // A first line without its colon starts a string that runs into the next key.
                if value.is_string()
                    && let Some(Err(e)) = reader.parser.next_event()
                    && matches!(e.kind(), ErrorKind::MappingValueNotAllowed)
                {
                    return Err(reader.scan_error(&e));
                }
                return Ok((value, reader.duplicates));
            }
        }
    }
}

/// Limit on alias expansion, against "billion laughs" attacks.
const MOST_EXPANDED: usize = 1_000_000;
/// Limit on the text that [`parse_chunk`] reads again after indenting it.
const MAX_REREAD_BYTES: usize = 8 << 20;

struct Reader<'t> {
    text: &'t str,
    parser: Parser<'t, granit_parser::StrInput<'t>>,
    anchors: HashMap<usize, Value>,
    lines_before: usize,
    expanded: usize,
    values_left: usize,
    duplicates: Vec<String>,
}

impl<'t> Reader<'t> {
    fn next(&mut self) -> Result<(Event<'t>, Span), YamlError> {
        loop {
            match self.parser.next_event() {
                None => return Ok((Event::StreamEnd, Span::default())),
                Some(Err(e)) => return Err(self.scan_error(&e)),
                Some(Ok(found)) => match found.0 {
                    Event::StreamEnd
                    | Event::DocumentStart(..)
                    | Event::DocumentEnd
                    | Event::Alias(..)
                    | Event::Scalar(..)
                    | Event::SequenceStart(..)
                    | Event::SequenceEnd
                    | Event::MappingStart(..)
                    | Event::MappingEnd => return Ok(found),
                    // Comments, when another user of the parser asks for them.
                    _ => {}
                },
            }
        }
    }

    fn error(&self, span: Span, message: String) -> YamlError {
        YamlError {
            line: self.lines_before + span.start.line().max(1),
            column: span.start.col() + 1,
            go_line: None,
            message,
            problem: Problem::Other,
        }
    }

    fn scan_error(&self, e: &ScanError) -> YamlError {
        let mut line = e.marker().line().max(1);
        if matches!(
            e.kind(),
            ErrorKind::SimpleKeyExpected | ErrorKind::InvalidSimpleKey
        ) {
            // libyaml notices on the next line that no colon came.
            line += 1;
        }
        if matches!(e.kind(), ErrorKind::TabInPlainScalar) {
            // The marker is at the start of the value before the tab.
            let mut below = self.text.lines().skip(line);
            line += below
                .position(|line| line.trim_start_matches(' ').starts_with('\t'))
                .map_or(0, |at| at + 1);
        }
        let (message, from_scanner) = match missing_bracket(self.text, e) {
            Some(bracket) => (format!("did not find expected ',' or '{bracket}'"), false),
            None => go_message(e),
        };
        // go-yaml names no line when the error is on the first.
        let go_line =
            if matches!(e.kind(), ErrorKind::UnclosedQuotedScalar) && self.text.contains('\n') {
                self.text.split('\n').count()
            } else if from_scanner && line > 1 {
                line
            } else {
                line - 1
            };
        YamlError {
            line: self.lines_before + line,
            column: e.marker().col() + 1,
            go_line: (go_line > 0).then_some(go_line),
            message,
            problem: match e.kind() {
                ErrorKind::InvalidQuotedScalarIndent | ErrorKind::TabInIndentation => {
                    Problem::Unindented
                }
                _ => Problem::Other,
            },
        }
    }

    fn node(&mut self, event: Event<'t>, span: Span) -> Result<Value, YamlError> {
        let too_many = || self.error(span, "document contains too many values".to_owned());
        self.values_left = self.values_left.checked_sub(1).ok_or_else(too_many)?;
        match event {
            Event::Scalar(text, style, anchor, tag) => {
                let value = self.scalar(&text, style, tag.as_deref(), span)?;
                self.record_anchor(anchor, &value, span)?;
                Ok(value)
            }
            Event::SequenceStart(_, anchor, _) => {
                let mut items = Vec::new();
                loop {
                    let (event, span) = self.next()?;
                    if matches!(event, Event::SequenceEnd) {
                        break;
                    }
                    items.push(self.node(event, span)?);
                }
                let value = Value::Array(items);
                self.record_anchor(anchor, &value, span)?;
                Ok(value)
            }
            Event::MappingStart(_, anchor, _) => {
                let value = self.mapping()?;
                self.record_anchor(anchor, &value, span)?;
                Ok(value)
            }
            Event::Alias(id) => {
                let Some(value) = self.anchors.get(&id).cloned() else {
                    return Err(self.error(span, "anchor value contains itself".to_owned()));
                };
                self.count_copy(&value, span)?;
                Ok(value)
            }
            _ => Ok(Value::Null),
        }
    }

    fn record_anchor(&mut self, anchor: usize, value: &Value, span: Span) -> Result<(), YamlError> {
        if anchor > 0 {
            self.count_copy(value, span)?;
            self.anchors.insert(anchor, value.clone());
        }
        Ok(())
    }

    fn count_copy(&mut self, value: &Value, span: Span) -> Result<(), YamlError> {
        self.expanded += size(value);
        if self.expanded > MOST_EXPANDED || crate::json::depth(value) > crate::json::MAX_DEPTH {
            return Err(self.error(span, "document contains excessive aliasing".to_owned()));
        }
        Ok(())
    }

    fn mapping(&mut self) -> Result<Value, YamlError> {
        let mut map = Map::new();
        let mut merged: Vec<Value> = Vec::new();
        loop {
            let (event, span) = self.next()?;
            if matches!(event, Event::MappingEnd) {
                break;
            }
            let key = self.key(event, span)?;
            let (event, value_span) = self.next()?;
            let value = self.node(event, value_span)?;
            match key {
                None => merged.push(value),
                // The last duplicate wins, as in kubectl's non-strict parsing.
                Some(key) => {
                    if map.contains_key(&key) {
                        let (line, key) = (value_span.start.line(), crate::quote(&key));
                        self.duplicates
                            .push(format!("line {line}: key {key} already set in map"));
                    }
                    map.insert(key, value);
                }
            }
        }
        for source in merged {
            merge(&mut map, source);
        }
        Ok(Value::Object(map))
    }

    /// A key as JSON text; `None` for `<<`.
    fn key(&mut self, event: Event<'t>, span: Span) -> Result<Option<String>, YamlError> {
        if let Event::Scalar(text, ScalarStyle::Plain, _, None) = &event
            && resolve_key(text) == Resolved::Merge
        {
            return Ok(None);
        }
        match self.node(event, span)? {
            Value::String(s) => Ok(Some(s)),
            Value::Bool(b) => Ok(Some(b.to_string())),
            Value::Number(n) => Ok(Some(n.to_string())),
            Value::Null => Ok(Some("null".to_owned())),
            Value::Array(_) | Value::Object(_) => {
                Err(self.error(span, "invalid map key".to_owned()))
            }
        }
    }

    fn scalar(
        &self,
        text: &str,
        style: ScalarStyle,
        tag: Option<&Tag>,
        span: Span,
    ) -> Result<Value, YamlError> {
        if let Some(tag) = tag {
            let suffix = tag.suffix_in_namespace("tag:yaml.org,2002:");
            match suffix.as_deref() {
                Some("str") => return Ok(Value::String(text.to_owned())),
                Some("int" | "float" | "bool" | "null") => {}
                Some("binary") => {
                    let bytes = crate::base64::decode(text.trim());
                    let bytes = bytes.map_err(|_| {
                        self.error(
                            span,
                            "!!binary value contains invalid base64 data".to_owned(),
                        )
                    })?;
                    return Ok(Value::from(String::from_utf8_lossy(&bytes).as_ref()));
                }
                _ => return Ok(Value::String(text.to_owned())),
            }
        } else if style != ScalarStyle::Plain {
            return Ok(Value::String(text.to_owned()));
        }
        to_value(resolve(text), text)
            .ok_or_else(|| self.error(span, format!("json: unsupported value: {text}")))
    }
}

/// Adds the entries of a merged mapping (or list of mappings) that are not
/// there yet.
fn merge(map: &mut Map<String, Value>, source: Value) {
    match source {
        Value::Object(entries) => {
            for (key, value) in entries {
                map.entry(key).or_insert(value);
            }
        }
        Value::Array(items) => items.into_iter().for_each(|item| merge(map, item)),
        _ => {}
    }
}

/// Roughly the memory that a value takes, in units of one number.
fn size(value: &Value) -> usize {
    let text = |text: &String| text.len() / size_of::<Value>();
    match value {
        Value::Array(items) => 1 + items.iter().map(size).sum::<usize>(),
        Value::Object(map) => 20 + map.iter().map(|(k, v)| text(k) + size(v)).sum::<usize>(),
        Value::String(string) => 1 + text(string),
        _ => 1,
    }
}
