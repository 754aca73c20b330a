//! JSON as Go's `encoding/json` reads and writes it.

mod parse;
mod scanner;

pub use parse::{MAX_DEPTH, OnKey, depth, parse, type_name};
pub use scanner::{Scanner, Token};

use crate::fmt::exponent;
use serde_json::{Number, Value};
use std::fmt::Write as _;

/// `serde_json::from_slice`, compiled here so that unoptimised crates get an optimised parser.
/// Use [`parse`] where the errors must be Go's.
#[inline(never)]
pub fn from_slice(text: &[u8]) -> serde_json::Result<Value> {
    serde_json::from_slice(text)
}

/// One line of JSON, as `json.Marshal` writes it.
#[must_use]
pub fn compact(value: &Value) -> String {
    let mut out = String::new();
    json(value, None, 0, &mut out);
    out
}

/// Like [`compact`], for a struct, whose fields keep their order.
///
/// # Panics
/// If the value has a map whose keys aren't strings.
#[must_use]
pub fn marshal(value: &impl serde::Serialize) -> String {
    let mut json = serde_json::to_string(value).expect("maps have string keys");
    for special in ['<', '>', '&', '\u{2028}', '\u{2029}'] {
        if json.contains(special) {
            json = json.replace(special, &format!("\\u{:04x}", u32::from(special)));
        }
    }
    json
}

/// Indented JSON with a trailing newline, as kubectl's `-o json`.
#[must_use]
pub fn pretty(value: &Value) -> String {
    indented(value, "    ")
}

/// JSON with a trailing newline, indented by `indent` per level.
#[must_use]
pub fn indented(value: &Value, indent: &str) -> String {
    let mut out = String::new();
    json(value, Some(indent), 0, &mut out);
    out.push('\n');
    out
}

fn json(value: &Value, indent: Option<&str>, depth: usize, out: &mut String) {
    let line = |out: &mut String, depth: usize| {
        if let Some(indent) = indent {
            out.push('\n');
            (0..depth).for_each(|_| out.push_str(indent));
        }
    };
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(b) => out.push_str(if *b { "true" } else { "false" }),
        Value::Number(n) => out.push_str(&json_number(n)),
        Value::String(s) => json_string(s, out),
        Value::Array(items) if items.is_empty() => out.push_str("[]"),
        Value::Array(items) => {
            out.push('[');
            for (i, item) in items.iter().enumerate() {
                if i > 0 {
                    out.push(',');
                }
                line(out, depth + 1);
                json(item, indent, depth + 1, out);
            }
            line(out, depth);
            out.push(']');
        }
        Value::Object(map) if map.is_empty() => out.push_str("{}"),
        Value::Object(map) => {
            out.push('{');
            for (i, (key, item)) in map.iter().enumerate() {
                if i > 0 {
                    out.push(',');
                }
                line(out, depth + 1);
                json_string(key, out);
                out.push(':');
                if indent.is_some() {
                    out.push(' ');
                }
                json(item, indent, depth + 1, out);
            }
            line(out, depth);
            out.push('}');
        }
    }
}

/// A JSON string.
#[must_use]
pub fn string(text: &str) -> String {
    let mut out = String::new();
    json_string(text, &mut out);
    out
}

/// A string in quotes; `<`, `>` and `&` are escaped, as Go does for HTML's sake.
fn json_string(text: &str, out: &mut String) {
    out.push('"');
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            '\u{8}' => out.push_str("\\b"),
            '\u{c}' => out.push_str("\\f"),
            '<' | '>' | '&' | '\0'..='\u{1f}' | '\u{2028}' | '\u{2029}' => {
                // Writing to a String cannot fail.
                let _ = write!(out, "\\u{:04x}", u32::from(c));
            }
            other => out.push(other),
        }
    }
    out.push('"');
}

fn json_number(n: &Number) -> String {
    match n.as_f64() {
        Some(f) if n.is_f64() => {
            if f != 0.0 && (f.abs() < 1e-6 || f.abs() >= 1e21) {
                exponent(f, 1)
            } else {
                format!("{f}")
            }
        }
        _ => n.to_string(),
    }
}
