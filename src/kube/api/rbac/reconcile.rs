//! Restores missing parts of roles and bindings.
//!
//! Source: component-helpers `auth/rbac/reconciliation` (1.37).

use crate::object::{self, at, list, map, set};
use serde_json::{Value, json};

use super::cover;

/// Returns `current` extended to cover `expected`; `None` if it already does, or if its annotation
/// disables reconciliation.
pub fn repaired(current: &Value, expected: &Value) -> Option<Value> {
    Some(extended(current, expected)).filter(|new| new != current && !is_protected(current))
}

/// Whether an object has opted out of reconciliation.
pub fn is_protected(object: &Value) -> bool {
    object::annotation(object, "rbac.authorization.kubernetes.io/autoupdate") == "false"
}

/// Returns `current` with whatever only `expected` has.
pub fn extended(current: &Value, expected: &Value) -> Value {
    let mut new = current.clone();
    for path in ["metadata.labels", "metadata.annotations"] {
        let mut all = map(expected, path).cloned().unwrap_or_default();
        all.extend(map(current, path).cloned().unwrap_or_default());
        if !all.is_empty() {
            set(&mut new, path, Value::Object(all));
        }
    }
    if at(expected, "roleRef").is_object() {
        // `roleRef` is immutable, so replace the whole binding.
        if at(current, "roleRef") != at(expected, "roleRef") {
            return expected.clone();
        }
        add_missing(&mut new, expected, "subjects");
    } else {
        let lost = cover::missing(list(current, "rules"), list(expected, "rules"));
        if !lost.is_empty() {
            let mut rules = list(current, "rules").to_vec();
            rules.extend(lost.iter().map(cover::Permission::to_rule));
            set(&mut new, "rules", json!(rules));
        }
        if at(expected, "aggregationRule").is_null() {
            object::remove(&mut new, "aggregationRule");
        } else {
            add_missing(&mut new, expected, "aggregationRule.clusterRoleSelectors");
        }
    }
    new
}

/// Adds the items of a list that only `expected` has.
fn add_missing(new: &mut Value, expected: &Value, path: &str) {
    let mut items = list(new, path).to_vec();
    let lost = list(expected, path).iter().filter(|i| !items.contains(i));
    let lost: Vec<Value> = lost.cloned().collect();
    if !lost.is_empty() {
        items.extend(lost);
        set(new, path, json!(items));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reconciling_a_role_restores_missing_rules_and_keeps_extra_ones() {
        let rule =
            |verbs: &[&str]| json!({"apiGroups": [""], "resources": ["pods"], "verbs": verbs});
        let expected = json!({"metadata": {"name": "r", "labels": {"a": "1"}},
            "rules": [rule(&["get", "list"])]});
        let role =
            |rules: Value| json!({"metadata": {"name": "r", "labels": {"a": "2"}}, "rules": rules});
        assert_eq!(repaired(&role(json!([rule(&["*"])])), &expected), None);
        assert_eq!(
            repaired(&role(json!([rule(&["get", "watch"])])), &expected),
            Some(role(json!([rule(&["get", "watch"]), rule(&["list"])])))
        );
        let mut left = role(json!([]));
        object::set_annotation(
            &mut left,
            "rbac.authorization.kubernetes.io/autoupdate",
            "false",
        );
        assert_eq!(repaired(&left, &expected), None);
    }

    #[test]
    fn reconciling_a_binding_restores_its_subjects() {
        let binding = |role: &str, subjects: &[&str]| json!({"metadata": {"name": "b"}, "roleRef": {"name": role}, "subjects": subjects});
        let expected = binding("r", &["a"]);
        assert_eq!(repaired(&binding("r", &["a", "b"]), &expected), None);
        assert_eq!(
            repaired(&binding("r", &["b"]), &expected),
            Some(binding("r", &["b", "a"]))
        );
        assert_eq!(repaired(&binding("x", &["b"]), &expected), Some(expected));
    }
}
