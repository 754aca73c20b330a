//! Defaults of Pods and Pod templates.

use serde_json::{Value, json};

use super::{items_mut, set_default};
use crate::object::{at, int, set, text};

pub(crate) fn pod(object: &mut Value) {
    let first = at(object, "status.podIPs")[0]["ip"].clone();
    match at(object, "status.podIP").clone() {
        ip if ip == first => {}
        Value::Null => set(object, "status.podIP", first),
        ip => set(object, "status.podIPs", json!([{"ip": ip}])),
    }
    if let Some(spec) = object.get_mut("spec") {
        host_ports(spec);
        requests(spec);
        if int(spec, "terminationGracePeriodSeconds").is_some_and(|seconds| seconds < 0) {
            set(spec, "terminationGracePeriodSeconds", json!(1));
        }
        set_default(spec, "enableServiceLinks", json!(true));
    }
}

/// In a `hostNetwork` Pod (but not a template), host ports default to the container ports.
fn host_ports(spec: &mut Value) {
    if !crate::object::flag(spec, "hostNetwork") {
        return;
    }
    for group in ["containers", "initContainers"] {
        for port in items_mut(spec, group).flat_map(|container| items_mut(container, "ports")) {
            if int(port, "hostPort").unwrap_or(0) == 0 {
                let number = at(port, "containerPort").clone();
                set(port, "hostPort", number);
            }
        }
    }
}

/// In a Pod (but not a template), missing requests default to the limits.
fn requests(spec: &mut Value) {
    for group in ["containers", "initContainers"] {
        for container in items_mut(spec, group) {
            let Some(limits) = at(container, "resources.limits").as_object().cloned() else {
                continue;
            };
            set_default(container, "resources.requests", json!({}));
            for (name, limit) in limits {
                if at(container, "resources.requests").get(&name).is_none() {
                    container["resources"]["requests"][name] = limit;
                }
            }
        }
    }
}

/// The defaults of a type that depend on its other fields.
pub(super) fn dependent_defaults(name: &str, value: &mut Value) {
    match name {
        "PodSpec" => {
            let fields = ["serviceAccountName", "serviceAccount"];
            if let Some(account) = fields.iter().find_map(|field| value.get(field)).cloned() {
                for field in fields {
                    set(value, field, account.clone());
                }
            }
        }
        "Container" | "EphemeralContainer" => pull_policy(value, "image", "imagePullPolicy"),
        "ImageVolumeSource" => pull_policy(value, "reference", "pullPolicy"),
        "Volume" if value.as_object().is_some_and(|map| map.len() == 1) => {
            set(value, "emptyDir", json!({}))
        }
        _ => {}
    }
}

fn pull_policy(owner: &mut Value, image_field: &str, policy_field: &str) {
    let image = text(owner, image_field);
    let name = image
        .split('@')
        .next()
        .and_then(|name| name.rsplit('/').next());
    let tag = name.and_then(|name| name.split_once(':'));
    let latest = tag.map_or(!image.contains('@'), |(_, tag)| tag == "latest");
    let policy = if latest && crate::image::is_well_formed(image) {
        "Always"
    } else {
        "IfNotPresent"
    };
    set_default(owner, policy_field, json!(policy));
}
