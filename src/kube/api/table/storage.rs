//! Table cells of volumes, claims and the kinds of `storage.k8s.io`.

use serde_json::{Value, json};

use super::{age, or_none};
use crate::object::{at, flag, list, map, strings, text};
use crate::volumes::access_modes;

pub(crate) fn volume(object: &Value, now: i64) -> Vec<Value> {
    let claim = match map(object, "spec.claimRef") {
        Some(_) => format!(
            "{}/{}",
            text(object, "spec.claimRef.namespace"),
            text(object, "spec.claimRef.name")
        ),
        None => String::new(),
    };
    let phase = if crate::object::is_deleting(object) {
        "Terminating"
    } else {
        text(object, "status.phase")
    };
    vec![
        json!(text(object, "spec.capacity.storage")),
        json!(access_modes(list(object, "spec.accessModes"))),
        json!(text(object, "spec.persistentVolumeReclaimPolicy")),
        json!(phase),
        json!(claim),
        json!(text(object, "spec.storageClassName")),
        unset(text(object, "spec.volumeAttributesClassName")),
        json!(text(object, "status.reason")),
        age(object, now),
        unset(text(object, "spec.volumeMode")),
    ]
}

fn unset(text: &str) -> Value {
    json!(if text.is_empty() { "<unset>" } else { text })
}

pub(crate) fn claim(object: &Value, now: i64) -> Vec<Value> {
    let phase = if crate::object::is_deleting(object) {
        "Terminating"
    } else {
        text(object, "status.phase")
    };
    let bound = !text(object, "spec.volumeName").is_empty();
    let (capacity, modes) = if bound {
        (
            at(object, "status.capacity.storage")
                .as_str()
                .unwrap_or("0")
                .to_string(),
            access_modes(list(object, "status.accessModes")),
        )
    } else {
        (String::new(), String::new())
    };
    vec![
        json!(phase),
        json!(text(object, "spec.volumeName")),
        json!(capacity),
        json!(modes),
        json!(text(object, "spec.storageClassName")),
        unset(text(object, "spec.volumeAttributesClassName")),
        age(object, now),
        unset(text(object, "spec.volumeMode")),
    ]
}

pub(crate) fn class(object: &Value, now: i64) -> Vec<Value> {
    vec![
        at(object, "provisioner").clone(),
        at(object, "reclaimPolicy").clone(),
        at(object, "volumeBindingMode").clone(),
        json!(flag(object, "allowVolumeExpansion")),
        age(object, now),
    ]
}

pub(crate) fn driver(object: &Value, now: i64) -> Vec<Value> {
    let audiences = list(object, "spec.tokenRequests")
        .iter()
        .map(|request| text(request, "audience"));
    let modes = strings(object, "spec.volumeLifecycleModes");
    vec![
        json!(flag(object, "spec.attachRequired")),
        json!(flag(object, "spec.podInfoOnMount")),
        json!(flag(object, "spec.storageCapacity")),
        unset(&Vec::from_iter(audiences).join(",")),
        json!(flag(object, "spec.requiresRepublish")),
        or_none(&Vec::from_iter(modes).join(",")),
        age(object, now),
    ]
}

pub(crate) fn node(object: &Value, now: i64) -> Vec<Value> {
    vec![json!(list(object, "spec.drivers").len()), age(object, now)]
}

pub(crate) fn attachment(object: &Value, now: i64) -> Vec<Value> {
    vec![
        json!(text(object, "spec.attacher")),
        json!(text(object, "spec.source.persistentVolumeName")),
        json!(text(object, "spec.nodeName")),
        json!(flag(object, "status.attached")),
        age(object, now),
    ]
}
