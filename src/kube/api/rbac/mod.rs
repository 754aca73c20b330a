//! RBAC rules: what they match, cover and lack.

pub mod cover;
pub mod reconcile;

use serde_json::Value;

use crate::object::strings;

/// Whether a rule's list contains the value or `*`.
pub fn has(rule: &Value, field: &str, value: &str) -> bool {
    strings(rule, field).any(|item| item == "*" || item == value)
}

/// Whether a rule covers a non-resource path.
pub fn path_matches(rule: &Value, path: &str) -> bool {
    strings(rule, "nonResourceURLs").any(|pattern| path_covers(pattern, path))
}

/// Whether a path equals `pattern`, which may end in a wildcard.
pub fn path_covers(pattern: &str, path: &str) -> bool {
    pattern == path || pattern.ends_with('*') && path.starts_with(pattern.trim_end_matches('*'))
}
