//! The three patch types: JSON patch, merge patch and strategic merge patch. (Server-side apply is
//! in [`crate::apply`].)

use serde_json::{Map, Value};

use crate::schema::Struct;

mod strategic;

/// Why a patch couldn't be applied, with Kubernetes' message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatchError {
    /// The patch itself is malformed (400).
    #[error("{0}")]
    Malformed(String),
    /// The patch doesn't apply to the object (422).
    #[error("{0}")]
    Unprocessable(String),
    /// The merge failed. Kubernetes has no specific status for this (500).
    #[error("{0}")]
    Unmergeable(String),
}

/// Applies an RFC 6902 patch.
pub fn json_patch(object: &Value, patch: &Value) -> Result<Value, PatchError> {
    let operations: json_patch::Patch = serde_json::from_value(patch.clone())
        .map_err(|error| PatchError::Malformed(format!("error decoding patch: {error}")))?;
    let mut result = object.clone();
    json_patch::patch(&mut result, &operations).map_err(|error| {
        PatchError::Unprocessable(format!(
            "the server rejected our request due to an error in our request: {error}"
        ))
    })?;
    Ok(result)
}

/// Applies RFC 6902 operations as the API server does; `None` if one of them fails. What they copy
/// and move may not exceed `max_copied_bytes`.
pub fn json_patch_limited(
    mut object: Value,
    operations: &[Value],
    mut max_copied_bytes: usize,
) -> Option<Value> {
    for operation in operations {
        let (mut op, mut path) = (
            operation["op"].as_str()?,
            operation["path"].as_str()?.to_owned(),
        );
        let (parent, last) = path.rsplit_once('/').unwrap_or_default();
        // Beyond the RFC: a missing field is like null, and negative indexes count from the end.
        match (object.pointer(parent)?, last.parse::<isize>()) {
            (Value::Object(_), _) if object.pointer(&path).is_none() => match op {
                "replace" => op = "add",
                "test" if operation["value"].is_null() => continue,
                _ => {}
            },
            (Value::Array(items), Ok(index @ ..0)) => {
                let end = items.len() + usize::from(matches!(op, "add" | "copy" | "move"));
                path = format!("{parent}/{}", end.checked_add_signed(index)?);
            }
            _ => {}
        }
        let mut placed = &operation["value"];
        if matches!(op, "copy" | "move") {
            placed = object.pointer(operation["from"].as_str()?)?;
            max_copied_bytes = max_copied_bytes.checked_sub(estimated_size(placed))?;
        }
        if path.matches('/').count() + go::json::depth(placed) > go::json::MAX_DEPTH {
            return None;
        }
        let step = serde_json::json!([{"op": op, "path": path, "from": operation["from"], "value": operation["value"]}]);
        let step: json_patch::Patch = serde_json::from_value(step).ok()?;
        json_patch::patch(&mut object, &step).ok()?;
    }
    Some(object)
}

/// The size of a value's text, with a surcharge for what its structure takes in memory.
fn estimated_size(value: &Value) -> usize {
    16 + match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(estimated_size).sum(),
        Value::Object(fields) => fields
            .iter()
            .map(|(key, part)| key.len() + estimated_size(part))
            .sum(),
        _ => 0,
    }
}

/// Applies an RFC 7386 merge patch.
pub fn merge_patch(object: &Value, patch: &Value) -> Value {
    let mut result = object.clone();
    merge(&mut result, patch);
    result
}

fn merge(target: &mut Value, patch: &Value) {
    let Value::Object(fields) = patch else {
        *target = patch.clone();
        return;
    };
    if !target.is_object() {
        *target = Value::Object(Map::new());
    }
    let Value::Object(map) = target else { return };
    for (key, value) in fields {
        if value.is_null() {
            map.remove(key);
        } else {
            merge(map.entry(key.clone()).or_insert(Value::Null), value);
        }
    }
}

/// Applies a strategic merge patch to an object of the structure `root`.
pub fn strategic_merge(object: &Value, patch: &Value, root: &Struct) -> Result<Value, PatchError> {
    let (Value::Object(object), Value::Object(patch)) = (object, patch) else {
        return Err(PatchError::Malformed(
            "error decoding patch: the patch must be an object".to_string(),
        ));
    };
    strategic::merge(object.clone(), patch, Some(root)).map(Value::Object)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn deployment() -> std::sync::Arc<Struct> {
        crate::resources::Registry::builtin()
            .by_name("deploy")
            .and_then(|resource| resource.shape())
            .expect("deployments have a schema")
    }

    #[test]
    fn containers_merge_by_name() {
        let object = json!({"spec": {"template": {"spec": {"containers": [
            {"name": "a", "image": "1", "env": [{"name": "X", "value": "1"}]}, {"name": "b", "image": "2"}]}}}});
        let patch = json!({"spec": {"template": {"spec": {
            "$setElementOrder/containers": [{"name": "c"}, {"name": "a"}],
            "containers": [{"name": "c", "image": "3"}, {"name": "a", "image": "9"}, {"name": "b", "$patch": "delete"}]}}}});
        let merged = strategic_merge(&object, &patch, &deployment()).expect("merges");
        assert_eq!(
            merged["spec"]["template"]["spec"]["containers"],
            json!([{"name": "c", "image": "3"},
                {"name": "a", "image": "9", "env": [{"name": "X", "value": "1"}]}])
        );
    }

    #[test]
    fn strategy_keeps_only_retained_keys() {
        let object = json!({"spec": {"strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1}}}});
        let patch = json!({"spec": {"strategy": {"$retainKeys": ["type"], "type": "Recreate"}}});
        assert_eq!(
            strategic_merge(&object, &patch, &deployment()).expect("merges"),
            json!({"spec": {"strategy": {"type": "Recreate"}}})
        );
    }

    #[test]
    fn finalizers_are_a_set() {
        let object = json!({"metadata": {"finalizers": ["a", "b"]}});
        let patch = json!({"metadata": {"$deleteFromPrimitiveList/finalizers": ["a"]}});
        assert_eq!(
            strategic_merge(&object, &patch, &deployment()).expect("merges"),
            json!({"metadata": {"finalizers": ["b"]}})
        );
    }

    #[test]
    fn the_server_allows_replacing_a_missing_field() {
        let replace = |path: &str| json!([{"op": "replace", "path": path, "value": 1}]);
        let object = json!({"spec": {}});
        assert!(json_patch(&object, &replace("/spec/a")).is_err());
        let served = |path| json_patch_limited(object.clone(), &[replace(path)[0].take()], 0);
        assert_eq!(served("/spec/a"), Some(json!({"spec": {"a": 1}})));
        assert_eq!(served("/status/a"), None);
    }

    #[test]
    fn merge_patch_removes_nulls() {
        assert_eq!(
            merge_patch(
                &json!({"a": {"b": 1, "c": 2}}),
                &json!({"a": {"b": null}, "d": [1]})
            ),
            json!({"a": {"c": 2}, "d": [1]})
        );
    }
}
