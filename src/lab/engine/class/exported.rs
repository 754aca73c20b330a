//! Makes the output of `kubectl get -o yaml` fit another cluster. This runs on the node, where the
//! submission's limits apply.

use std::fs;

use serde_json::{Value, json};

/// What the API server sets.
const METADATA: [&str; 7] = [
    "creationTimestamp",
    "generation",
    "managedFields",
    "ownerReferences",
    "resourceVersion",
    "selfLink",
    "uid",
];

/// The prefixes of the annotations in which kubectl and the controllers keep their state.
const ANNOTATIONS: [&str; 5] = [
    "deployment.kubernetes.io/",
    "kubectl.kubernetes.io/last-applied-configuration",
    "kubernetes.io/service-account.uid",
    "pv.kubernetes.io/",
    "volume.kubernetes.io/",
];

const JOB_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];

/// `import-manifest FILE EXPORTED`. If `FILE` has exported objects, rewrites it, and also writes
/// those alone to `EXPORTED`. Syntax errors are left for kubectl to report.
///
/// # Errors
/// A file can't be written.
pub fn import_manifest(words: &[String]) -> Result<u8, String> {
    let [file, exported_file] = words else {
        return Err("usage: import-manifest FILE EXPORTED".into());
    };
    let (all, exported) = import(&fs::read_to_string(file).unwrap_or_default());
    if !exported.is_empty() {
        for (path, items) in [(file, all), (exported_file, exported)] {
            let list = json!({"apiVersion": "v1", "kind": "List", "items": items});
            fs::write(path, list.to_string())
                .map_err(|error| format!("could not write {path}: {error}"))?;
        }
    }
    Ok(0)
}

/// The objects to apply, and the exported ones among them.
fn import(text: &str) -> (Vec<Value>, Vec<Value>) {
    let mut objects = Vec::new();
    for mut document in go::yaml::parse_documents(text).unwrap_or_default() {
        match document.get_mut("items") {
            Some(Value::Array(items)) => objects.append(items),
            _ => objects.push(document),
        }
    }
    // Without its owner, a generated object is all that the student has to show.
    if !objects.iter().all(is_generated) {
        objects.retain(|object| !is_generated(object));
    }
    objects.sort_by_key(|object| object["kind"] != "Namespace");
    let mut exported = Vec::new();
    for object in objects.iter_mut().filter(|object| is_exported(object)) {
        clean_spec(object);
        remove(object, "", |key| key == "status");
        remove(object, "/metadata", |key| METADATA.contains(&key));
        remove(object, "/metadata/annotations", |key| {
            ANNOTATIONS.iter().any(|prefix| key.starts_with(prefix))
        });
        exported.push(object.clone());
    }
    (objects, exported)
}

fn is_exported(object: &Value) -> bool {
    let metadata = &object["metadata"];
    metadata["uid"].is_string() || metadata["resourceVersion"].is_string()
}

/// Whether the new cluster creates an object of its own in place of this one.
fn is_generated(object: &Value) -> bool {
    let metadata = &object["metadata"];
    let mut owners = metadata["ownerReferences"].as_array().into_iter().flatten();
    is_exported(object)
        && (owners.any(|owner| owner["controller"] == true)
            || metadata["annotations"]["pv.kubernetes.io/provisioned-by"].is_string()
            || metadata["name"] == "kube-root-ca.crt")
}

/// Removes what the old cluster has allocated or generated.
fn clean_spec(object: &mut Value) {
    let (spec, annotations) = (&object["spec"], &object["metadata"]["annotations"]);
    let was_bound = annotations["pv.kubernetes.io/bound-by-controller"].is_string();
    match object["kind"].as_str().unwrap_or_default() {
        "Service" if spec["clusterIP"] != "None" => remove(object, "/spec", |key| {
            matches!(key, "clusterIP" | "clusterIPs" | "healthCheckNodePort")
        }),
        "Node" => remove(object, "/spec", |key| key.starts_with("podCIDR")),
        "PersistentVolumeClaim" if was_bound => remove(object, "/spec", |key| key == "volumeName"),
        "PersistentVolume" => remove(object, "/spec/claimRef", |key| METADATA.contains(&key)),
        "Secret" if object["type"] == "kubernetes.io/service-account-token" => {
            remove(object, "", |key| key == "data");
        }
        "Job" if spec["manualSelector"] != true => {
            remove(object, "/spec", |key| key == "selector");
            for labels in ["/metadata/labels", "/spec/template/metadata/labels"] {
                remove(object, labels, |key| JOB_LABELS.contains(&key));
            }
        }
        "Pod" => {
            remove(object, "/spec", |key| key == "ephemeralContainers");
            remove_token_volume(object);
        }
        _ => {}
    }
}

/// Removes the volume with the service account's token, whose name is random, and its mounts.
fn remove_token_volume(value: &mut Value) {
    match value {
        Value::Array(items) => {
            let is_token = |name: &str| name.starts_with("kube-api-access-");
            items.retain(|item| !item["name"].as_str().is_some_and(is_token));
            items.iter_mut().for_each(remove_token_volume);
        }
        Value::Object(fields) => fields.values_mut().for_each(remove_token_volume),
        _ => {}
    }
}

fn remove(object: &mut Value, pointer: &str, is_unwanted: impl Fn(&str) -> bool) {
    if let Some(Value::Object(fields)) = object.pointer_mut(pointer) {
        fields.retain(|key, _| !is_unwanted(key));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_student_chose_is_kept() {
        for text in [
            "kind: Service\nspec: {clusterIP: None, ports: [{nodePort: 30080}]}",
            "kind: PersistentVolumeClaim\nspec: {volumeName: a}",
            "kind: Job\nspec: {manualSelector: true, selector: {}}",
        ] {
            let (all, _) = import(&format!("{text}\nmetadata: {{uid: a}}\nstatus: {{}}"));
            let expected = go::yaml::parse_documents(&format!("{text}\nmetadata: {{}}"));
            assert_eq!(all, expected.expect("YAML"));
        }
    }

    #[test]
    fn other_manifests_are_left_alone() {
        for text in [
            "kind: Service\nspec: {clusterIP: 10.96.0.9}",
            "[",
            "items: [1]",
        ] {
            assert!(import(text).1.is_empty(), "{text}");
        }
    }
}
