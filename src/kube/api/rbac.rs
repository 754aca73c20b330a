//! RBAC rules: what they match, cover and lack.

pub mod cover;
pub mod reconcile;

use serde_json::Value;

use crate::object::list;

/// Whether a rule's list contains the value or `*`.
pub fn has(rule: &Value, field: &str, value: &str) -> bool {
    list(rule, field)
        .iter()
        .filter_map(Value::as_str)
        .any(|item| item == "*" || item == value)
}

/// Whether a rule covers a non-resource path.
pub fn path_matches(rule: &Value, path: &str) -> bool {
    list(rule, "nonResourceURLs")
        .iter()
        .filter_map(Value::as_str)
        .any(|pattern| path_covers(pattern, path))
}

/// Whether a path equals `pattern`, which may end in a wildcard.
pub fn path_covers(pattern: &str, path: &str) -> bool {
    pattern == path || pattern.ends_with('*') && path.starts_with(pattern.trim_end_matches('*'))
}
