//! JSON with fields in Go struct order instead of alphabetical order. Upstream kubectl prints the
//! objects that it generates this way.

use crate::resources;
use crate::schema::{Struct, Type};
use crate::tags::field_position;
use serde_json::Value;
use std::fmt::Write as _;
use std::sync::Arc;

/// Indented JSON with a trailing newline. Unknown kinds are sorted by field name.
#[must_use]
pub fn json_pretty(object: &Value) -> String {
    let of = |field: &str| crate::object::text(object, field);
    let shape = resources::Registry::builtin()
        .by_kind(of("apiVersion"), of("kind").trim_end_matches("List"))
        .and_then(|resource| resource.shape());
    let mut out = String::new();
    match shape {
        Some(shape) if of("kind").ends_with("List") => {
            let items = Type::List(Type::Struct(shape).into());
            let fields = ["kind", "apiVersion", "metadata", "items"]
                .into_iter()
                .filter_map(|key| object.as_object()?.get_key_value(key));
            write_entries(
                fields,
                |key| (key == "items").then_some(&items),
                0,
                &mut out,
            );
        }
        Some(shape) => write_struct(object, &shape, 0, &mut out),
        None => return go::json::pretty(object),
    }
    out.push('\n');
    out
}

/// Starts a line indented by `depth` levels.
fn start_line(depth: usize, out: &mut String) {
    out.push('\n');
    (0..depth).for_each(|_| out.push_str("    "));
}

fn write_struct(value: &Value, shape: &Arc<Struct>, depth: usize, out: &mut String) {
    let Some(map) = value.as_object().filter(|map| !map.is_empty()) else {
        out.push_str(&go::json::compact(value));
        return;
    };
    let mut keys: Vec<&String> = map.keys().collect();
    keys.sort_by_cached_key(
        |key| match (shape.fields.contains_key("metadata"), key.as_str()) {
            (true, "kind") => Some((0, 0)),
            (true, "apiVersion") => Some((0, 1)),
            _ => Some(field_position(&shape.name, key).unwrap_or((u64::MAX, 0))),
        },
    );
    write_entries(
        keys.into_iter().map(|key| (key, &map[key])),
        |key| shape.fields.get(key),
        depth,
        out,
    );
}

fn write_entries<'v>(
    all: impl Iterator<Item = (&'v String, &'v Value)>,
    kind: impl Fn(&str) -> Option<&'v Type>,
    depth: usize,
    out: &mut String,
) {
    out.push('{');
    for (at, (key, value)) in all.enumerate() {
        if at > 0 {
            out.push(',');
        }
        start_line(depth + 1, out);
        // Writing to a String cannot fail.
        let _ = write!(out, "{}: ", go::json::compact(&Value::from(key.as_str())));
        write_value(value, kind(key), depth + 1, out);
    }
    start_line(depth, out);
    out.push('}');
}

fn write_value(value: &Value, kind: Option<&Type>, depth: usize, out: &mut String) {
    match (value, kind) {
        (Value::Array(items), kind) if !items.is_empty() => {
            let item = match kind {
                Some(Type::List(item)) => Some(&**item),
                _ => None,
            };
            out.push('[');
            for (at, value) in items.iter().enumerate() {
                if at > 0 {
                    out.push(',');
                }
                start_line(depth + 1, out);
                write_value(value, item, depth + 1, out);
            }
            start_line(depth, out);
            out.push(']');
        }
        (Value::Object(_), Some(Type::Struct(shape))) => write_struct(value, shape, depth, out),
        (Value::Object(map), kind) if !map.is_empty() => {
            let item = match kind {
                Some(Type::Map(item)) => Some(&**item),
                _ => None,
            };
            write_entries(map.iter(), |_| item, depth, out);
        }
        _ => out.push_str(&go::json::compact(value)),
    }
}

#[cfg(test)]
mod tests {
    use super::json_pretty;
    use serde_json::json;

    #[test]
    fn fields_are_in_go_struct_order() {
        let object = json!({
            "apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": {"name": "x", "labels": {"b": "1", "a": "2"}, "creationTimestamp": null},
            "spec": {"template": {"spec": {"containers": [{"image": "i", "name": "c", "resources": {}}]}}, "replicas": 1},
        });
        let text = json_pretty(&object);
        let words: Vec<&str> = text
            .lines()
            .filter_map(|line| line.trim().strip_prefix('"')?.split('"').next())
            .collect();
        let want = "kind apiVersion metadata name creationTimestamp labels a b spec replicas template spec containers name image resources";
        assert_eq!(words.join(" "), want);
        let value: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(value, object);
    }
}
