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

/// Applies an RFC 6902 patch as the API server does: `replace` also adds a missing field if its
/// parent exists.
pub fn json_patch_served(object: &Value, patch: &Value) -> Result<Value, PatchError> {
    let mut result = object.clone();
    let operations = patch.as_array().map_or(&[][..], Vec::as_slice);
    for operation in operations {
        let mut operation = operation.clone();
        let path = operation["path"].as_str().unwrap_or("");
        let around = path.rsplit_once('/').and_then(|(p, _)| result.pointer(p));
        let adds = around.is_some_and(Value::is_object) && result.pointer(path).is_none();
        if adds && operation["op"] == "replace" {
            operation["op"] = Value::from("add");
        }
        result = json_patch(&result, &Value::Array(vec![operation]))?;
    }
    if operations.is_empty() {
        // The patch may be malformed.
        return json_patch(object, patch);
    }
    Ok(result)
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
    fn the_server_replaces_what_is_not_there() {
        let replace = |path: &str| json!([{"op": "replace", "path": path, "value": 1}]);
        let object = json!({"spec": {}});
        assert!(json_patch(&object, &replace("/spec/a")).is_err());
        assert_eq!(
            json_patch_served(&object, &replace("/spec/a")),
            Ok(json!({"spec": {"a": 1}}))
        );
        assert!(json_patch_served(&object, &replace("/status/a")).is_err());
        assert!(json_patch_served(&object, &json!({})).is_err());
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
