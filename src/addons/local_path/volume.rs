//! The PersistentVolume for a claim.

use go::template::Template;
use kube_api::object::{self, at, strings, text};
use serde_json::{Value, json};

use crate::config::{Paths, clean};

/// The annotation of a volume that names its provisioner.
pub(crate) const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
/// The annotation of a volume that names the node with its directory.
const NODE: &str = "local.path.provisioner/selected-node";

/// The name of the volume for a claim.
pub(crate) fn name_for(claim: &Value) -> String {
    format!("pvc-{}", object::uid(claim))
}

/// The volume to create. `node` is null unless the scheduler has selected one.
pub(crate) fn for_claim(
    claim: &Value,
    class: &Value,
    node: &Value,
    paths: &Paths,
) -> Result<Value, String> {
    if !paths.is_shared() {
        check_local(claim, node)?;
    }
    let parent = paths.choose(object::name(node), text(class, "parameters.nodePath"))?;
    let path = clean(&format!("{parent}/{}", directory(claim, class)?));
    let mut volume = json!({
        "metadata": {
            "name": name_for(claim),
            "annotations": {PROVISIONED_BY: class["provisioner"], NODE: object::name(node)},
        },
        "spec": {
            "accessModes": at(claim, "spec.accessModes"),
            "capacity": {"storage": at(claim, "spec.resources.requests.storage")},
            "claimRef": {
                "apiVersion": "v1", "kind": "PersistentVolumeClaim",
                "namespace": object::namespace(claim), "name": object::name(claim),
                "uid": object::uid(claim), "resourceVersion": object::resource_version(claim),
            },
            "persistentVolumeReclaimPolicy": class["reclaimPolicy"],
            "storageClassName": object::name(class),
            "volumeMode": "Filesystem",
        },
    });
    let types = [
        object::annotation(claim, "volumeType"),
        object::annotation(class, "defaultVolumeType"),
    ];
    let kind = types
        .into_iter()
        .find(|kind| !kind.is_empty())
        .unwrap_or("hostPath");
    match kind.to_lowercase().as_str() {
        "hostpath" => {
            volume["spec"]["hostPath"] = json!({"path": path, "type": "DirectoryOrCreate"})
        }
        "local" => volume["spec"]["local"] = json!({"path": path}),
        _ => {
            return Err(format!(
                "failed to create persistent volume source: {kind:?} is not a recognised volume type"
            ));
        }
    }
    if !paths.is_shared() {
        volume["spec"]["nodeAffinity"] = affinity(class, node);
    }
    Ok(volume)
}

/// Refuses what a directory on one node can't provide.
fn check_local(claim: &Value, node: &Value) -> Result<(), &'static str> {
    if !at(claim, "spec.selector").is_null() {
        Err("claim.Spec.Selector is not supported")
    } else if !strings(claim, "spec.accessModes").all(|mode| mode.starts_with("ReadWriteOnce")) {
        Err("NodePath only supports ReadWriteOnce and ReadWriteOncePod (1.22+) access modes")
    } else if node.is_null() {
        Err("configuration error, no node was specified")
    } else {
        Ok(())
    }
}

/// The volume's directory, relative to the configured one.
fn directory(claim: &Value, class: &Value) -> Result<String, String> {
    let (namespace, name) = (object::namespace(claim), object::name(claim));
    let Some(pattern) = at(class, "parameters.pathPattern").as_str() else {
        return Ok(format!("{}_{namespace}_{name}", name_for(claim)));
    };
    let failed = |why: String| format!("failed to create path from pattern {pattern}: {why}");
    let data = json!({"PVName": name_for(claim), "PVC": {
        "Name": name, "Namespace": namespace, "UID": object::uid(claim),
        "Labels": at(claim, "metadata.labels"), "Annotations": at(claim, "metadata.annotations"),
    }});
    let mut path = String::new();
    Template::parse(pattern)
        .and_then(|template| template.render(&data, false, &mut path))
        .map_err(|error| failed(error.to_string()))?;
    const UNSAFE: &str = "allowUnsafePathPattern";
    let setting = class["parameters"][UNSAFE]
        .as_str()
        .unwrap_or(object::annotation(class, UNSAFE));
    if go::strconv::parse_bool(setting.as_bytes()).unwrap_or(false) {
        Ok(path)
    } else if !path.starts_with(&format!("{namespace}/{name}/")) {
        let prefix = "{{ .PVC.Namespace }}/{{ .PVC.Name }}/";
        Err(failed(format!(
            "pathPattern must start with {prefix}: {path}"
        )))
    } else if path.split('/').any(|part| part == "..") {
        Err(format!("folder path contains invalid references: {path}"))
    } else {
        Ok(path)
    }
}

fn affinity(class: &Value, node: &Value) -> Value {
    let key = match text(class, "parameters.nodeAffinityKey") {
        "" => "kubernetes.io/hostname",
        key => key,
    };
    let value = at(node, "metadata.labels")[key]
        .as_str()
        .unwrap_or(object::name(node));
    let expression = json!({"key": key, "operator": "In", "values": [value]});
    json!({"required": {"nodeSelectorTerms": [{"matchExpressions": [expression]}]}})
}

/// The node that has a volume's directory; empty if any will do.
pub(crate) fn node(volume: &Value) -> &str {
    object::annotation(volume, NODE)
}

/// A volume's directory; empty if it is of another type.
pub(crate) fn path(volume: &Value) -> &str {
    let host_path = at(volume, "spec.hostPath.path").as_str();
    host_path.unwrap_or(text(volume, "spec.local.path"))
}
