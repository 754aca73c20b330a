//! Formats objects as the API server does in errors: with the field names and order of its internal
//! types, including unset fields.

use std::collections::HashMap;
use std::sync::OnceLock;

use serde_json::Value;

use super::unified_diff;
use kube_api::object::at;

/// One type per line: its name, then its fields as `Name=json:type` (`=json` is omitted if it is
/// just the name with a lower-case first letter). A type is `s` (string), `i` (number), `b`
/// (boolean), `q` (quantity), `t` (time) or a type name. Prefixes: `*` nullable, `[` list, `{` map,
/// `?` omitted if unset, `+` inlined.
const TYPES: &str = include_str!("internal.txt");

struct Member {
    name: &'static str,
    json: String,
    kind: &'static str,
}

fn members(kind: &str) -> &'static [Member] {
    static KNOWN: OnceLock<HashMap<&str, Vec<Member>>> = OnceLock::new();
    let known = KNOWN.get_or_init(|| {
        let lines = TYPES.lines().filter_map(|line| line.split_once(' '));
        lines
            .map(|(name, fields)| (name, fields.split(' ').filter_map(member).collect()))
            .collect()
    });
    known.get(kind).map_or(&[], Vec::as_slice)
}

fn member(text: &'static str) -> Option<Member> {
    let (names, kind) = text.split_once(':')?;
    let (name, json) = match names.split_once('=') {
        Some((name, json)) => (name, json.to_string()),
        None => {
            let (first, rest) = names.split_at(1);
            (names, format!("{}{rest}", first.to_ascii_lowercase()))
        }
    };
    Some(Member { name, json, kind })
}

/// One line of JSON of a value of that type.
pub(super) fn json(kind: &str, value: &Value) -> String {
    let mut out = String::new();
    write(kind, value, None, &mut out);
    out
}

/// How two values of a type differ, as lines with `+` and `-`; empty if they mean the same.
pub(super) fn diff(kind: &str, old: &Value, new: &Value) -> String {
    if old == new {
        return String::new();
    }
    let pretty = |value| {
        let mut out = String::new();
        write(kind, value, Some(0), &mut out);
        out
    };
    unified_diff::diff(&pretty(old), &pretty(new))
}

fn write(kind: &str, value: &Value, depth: Option<usize>, out: &mut String) {
    let (sign, rest) = kind.split_at(1);
    let deeper = depth.map(|depth| depth + 1);
    match sign {
        "*" | "[" | "{" if value.is_null() => out.push_str("null"),
        "*" | "?" => write(rest, value, depth, out),
        "[" => {
            let items = value.as_array().into_iter().flatten();
            let items = items.map(|item| (String::new(), rest, item));
            enclose(['[', ']'], items, depth, deeper, out);
        }
        "{" => {
            let items = value.as_object().into_iter().flatten();
            let items = items.map(|(key, item)| (key.clone(), rest, item));
            enclose(['{', '}'], items, depth, deeper, out);
        }
        _ if rest.is_empty() => out.push_str(&plain(kind, value)),
        _ => {
            let mut fields = Vec::new();
            collect(kind, value, &mut fields);
            enclose(['{', '}'], fields.into_iter(), depth, deeper, out);
        }
    }
}

fn plain(kind: &str, value: &Value) -> String {
    match (kind, value) {
        ("s", Value::Null) => "\"\"".to_string(),
        ("i", Value::Null) => "0".to_string(),
        ("b", Value::Null) => "false".to_string(),
        ("q", Value::Null) => "\"0\"".to_string(),
        (_, value) => go::json::compact(value),
    }
}

/// The fields of a structure: name, type, value.
fn collect<'a>(kind: &str, value: &'a Value, out: &mut Vec<(String, &'static str, &'a Value)>) {
    for member in members(kind) {
        let value = at(value, &member.json);
        if let Some(inner) = member.kind.strip_prefix('+') {
            collect(inner, value, out);
            continue;
        }
        let unset = member.kind.strip_prefix('?').is_some_and(|kind| {
            value.is_null() || (kind.len() == 1 && plain(kind, value) == plain(kind, &Value::Null))
        });
        if !unset {
            out.push((member.name.to_string(), member.kind, value));
        }
    }
}

fn enclose<'a>(
    [open, close]: [char; 2],
    items: impl Iterator<Item = (String, &'a str, &'a Value)>,
    depth: Option<usize>,
    deeper: Option<usize>,
    out: &mut String,
) {
    let line = |depth: Option<usize>, out: &mut String| {
        if let Some(depth) = depth {
            out.push('\n');
            out.push_str(&" ".repeat(depth));
        }
    };
    out.push(open);
    let mut empty = true;
    for (name, kind, value) in items {
        if !empty {
            out.push(',');
        }
        empty = false;
        line(deeper, out);
        if open == '{' {
            out.push_str(&go::json::compact(&Value::from(name)));
            out.push_str(if depth.is_some() { ": " } else { ":" });
        }
        write(kind, value, deeper, out);
    }
    if !empty {
        line(depth, out);
    }
    out.push(close);
}
