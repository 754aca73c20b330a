//! YAML as Kustomize reads resources, and the text of scalars.

use serde_json::Value;

use crate::Result;

/// Booleans in YAML 1.1, which kubectl reads, but strings in resources, which are YAML 1.2.
const OLD_BOOLEANS: [&str; 6] = ["y", "n", "yes", "no", "on", "off"];

/// The documents of a text. The parser knows only YAML 1.1, so each of [`OLD_BOOLEANS`] gets an
/// unused character appended, which is removed from the result.
pub(crate) fn documents(text: &str) -> Result<Vec<Value>> {
    let mark = ('\u{e000}'..='\u{e0ff}').find(|mark| !text.contains(*mark));
    let mark = mark.ok_or("the text has too many private-use characters")?;
    let is_end = |c: char| c.is_whitespace() || matches!(c, ',' | ':' | '[' | ']' | '{' | '}');
    let mut marked = String::with_capacity(text.len());
    for piece in text.split_inclusive(is_end) {
        let word = piece.trim_end_matches(is_end);
        marked.push_str(word);
        if OLD_BOOLEANS
            .iter()
            .any(|old| old.eq_ignore_ascii_case(word))
        {
            marked.push(mark);
        }
        marked.push_str(&piece[word.len()..]);
    }
    let parsed = go::yaml::parse_documents(&marked);
    let parsed = parsed.map_err(|error| error.to_string().replace(mark, ""))?;
    Ok(Vec::from_iter(
        parsed.into_iter().map(|value| unmark(value, mark)),
    ))
}

fn unmark(value: Value, mark: char) -> Value {
    match value {
        Value::String(text) => text.replace(mark, "").into(),
        Value::Array(items) => items.into_iter().map(|item| unmark(item, mark)).collect(),
        Value::Object(fields) => fields
            .into_iter()
            .map(|(key, part)| (key.replace(mark, ""), unmark(part, mark)))
            .collect(),
        other => other,
    }
}

/// Whether the value is neither a list nor a map.
pub(crate) fn is_scalar(value: &Value) -> bool {
    !value.is_object() && !value.is_array()
}

/// A scalar as it is written; empty for anything else.
pub(crate) fn scalar_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        _ => String::new(),
    }
}

/// What the text means without quotes.
pub(crate) fn unquoted(text: &str) -> Value {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '+' | '_');
    let parsed = text.chars().all(is_plain).then(|| documents(text).ok());
    match parsed.flatten().unwrap_or_default().pop() {
        Some(value @ (Value::Bool(_) | Value::Number(_))) => value,
        _ => text.into(),
    }
}

/// The error for a value that should be of the same sort as `expected`: map, list or scalar.
pub(crate) fn wrong_kind(expected: &Value, got: &Value) -> String {
    format!(
        "wrong node kind: expected {} but got {}: node contents:\n{}",
        node_kind(expected),
        node_kind(got),
        go::yaml::to_string(got)
    )
}

/// Kustomize's name for a sort of value.
pub(crate) fn node_kind(value: &Value) -> &'static str {
    match value {
        Value::Object(_) => "MappingNode",
        Value::Array(_) => "SequenceNode",
        _ => "ScalarNode",
    }
}

/// Roughly the memory that a value needs, in bytes.
pub(crate) fn size(value: &Value) -> usize {
    16 + match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(size).sum(),
        Value::Object(map) => map.iter().map(|(key, part)| key.len() + size(part)).sum(),
        _ => 0,
    }
}

/// Stops objects that patches or replacements copy into themselves.
pub(crate) fn check_size(object: &Value) -> Result {
    const MAX_BYTES: usize = 16 << 20;
    match go::json::depth(object) > go::json::MAX_DEPTH || size(object) > MAX_BYTES {
        true => Err("an object has become too large or too deeply nested".into()),
        false => Ok(()),
    }
}

/// Splits at each `delimiter` that has no backslash before it.
pub(crate) fn split_path(path: &str, delimiter: char) -> Result<Vec<String>> {
    let mut parts: Vec<String> = Vec::new();
    for part in path
        .strip_prefix(delimiter)
        .unwrap_or(path)
        .split(delimiter)
    {
        match parts.last_mut().filter(|last| last.ends_with('\\')) {
            Some(last) => {
                last.pop();
                last.push(delimiter);
                last.push_str(part);
            }
            None => parts.push(part.into()),
        }
    }
    match parts.len() > go::json::MAX_DEPTH {
        true => Err(format!("the path {} is too long", go::quote(path))),
        false => Ok(parts),
    }
}
