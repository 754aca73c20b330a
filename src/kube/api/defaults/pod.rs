//! Defaults of Pods and Pod templates.

use serde_json::{Value, json};

use super::{field, items, set_default};
use crate::object::{at, int, set, text};

pub(crate) fn pod(object: &mut Value) {
    set_default(object, "spec", json!({}));
    if let Some(spec) = object.get_mut("spec") {
        pod_spec(spec);
        host_ports(spec);
        requests(spec);
        if int(spec, "terminationGracePeriodSeconds").is_some_and(|seconds| seconds < 0) {
            set(spec, "terminationGracePeriodSeconds", json!(1));
        }
        set_default(spec, "enableServiceLinks", json!(true));
    }
}

pub(crate) fn pod_template(object: &mut Value) {
    template(object, "template");
}

pub(super) fn template(object: &mut Value, path: &str) {
    set_default(object, &format!("{path}.spec"), json!({}));
    if let Some(template) = field(object, path) {
        set_default(template, "metadata", json!({}));
        if let Some(spec) = template.get_mut("spec") {
            pod_spec(spec);
        }
    }
}

/// Defaults of a Pod's spec, in Pods and in templates.
fn pod_spec(spec: &mut Value) {
    if !spec.is_object() {
        return;
    }
    set_default(spec, "dnsPolicy", json!("ClusterFirst"));
    set_default(spec, "restartPolicy", json!("Always"));
    set_default(spec, "terminationGracePeriodSeconds", json!(30));
    set_default(spec, "securityContext", json!({}));
    set_default(spec, "schedulerName", json!("default-scheduler"));
    if !text(spec, "serviceAccountName").is_empty() {
        let account = at(spec, "serviceAccountName").clone();
        set_default(spec, "serviceAccount", account);
    } else if !text(spec, "serviceAccount").is_empty() {
        let account = at(spec, "serviceAccount").clone();
        set(spec, "serviceAccountName", account);
    }
    for group in ["containers", "initContainers", "ephemeralContainers"] {
        for container in items(spec, group) {
            container_defaults(container);
        }
    }
    for volume in items(spec, "volumes") {
        volume_defaults(volume);
    }
}

/// In a `hostNetwork` Pod (but not a template), host ports default to the container ports.
fn host_ports(spec: &mut Value) {
    if !crate::object::flag(spec, "hostNetwork") {
        return;
    }
    for group in ["containers", "initContainers"] {
        for port in items(spec, group).flat_map(|container| items(container, "ports")) {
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
        for container in items(spec, group) {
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

fn container_defaults(container: &mut Value) {
    set_default(
        container,
        "terminationMessagePath",
        json!("/dev/termination-log"),
    );
    set_default(container, "terminationMessagePolicy", json!("File"));
    set_default(container, "resources", json!({}));
    let image = text(container, "image");
    let tag = image.rsplit('/').next().unwrap_or("");
    let latest = !image.contains('@') && tag.split_once(':').is_none_or(|(_, tag)| tag == "latest");
    let policy = if latest { "Always" } else { "IfNotPresent" };
    set_default(container, "imagePullPolicy", json!(policy));
    for port in items(container, "ports") {
        set_default(port, "protocol", json!("TCP"));
    }
    for variable in items(container, "env") {
        if at(variable, "valueFrom.fieldRef").is_object() {
            set_default(variable, "valueFrom.fieldRef.apiVersion", json!("v1"));
        }
    }
    for name in ["livenessProbe", "readinessProbe", "startupProbe"] {
        let Some(probe) = container.get_mut(name).filter(|p| p.is_object()) else {
            continue;
        };
        set_default(probe, "timeoutSeconds", json!(1));
        set_default(probe, "periodSeconds", json!(10));
        set_default(probe, "successThreshold", json!(1));
        set_default(probe, "failureThreshold", json!(3));
        http_get(probe);
        if at(probe, "grpc").is_object() {
            set_default(probe, "grpc.service", json!(""));
        }
    }
    for hook in ["lifecycle.postStart", "lifecycle.preStop"] {
        if let Some(hook) = field(container, hook) {
            http_get(hook);
        }
    }
}

fn http_get(handler: &mut Value) {
    if at(handler, "httpGet").is_object() {
        set_default(handler, "httpGet.path", json!("/"));
        set_default(handler, "httpGet.scheme", json!("HTTP"));
    }
}

fn volume_defaults(volume: &mut Value) {
    if volume
        .as_object()
        .is_some_and(|map| map.keys().all(|key| key == "name"))
    {
        set(volume, "emptyDir", json!({}));
    }
    for kind in ["secret", "configMap", "projected", "downwardAPI"] {
        if at(volume, kind).is_object() {
            set_default(volume, &format!("{kind}.defaultMode"), json!(420));
        }
    }
    if at(volume, "hostPath").is_object() {
        set_default(volume, "hostPath.type", json!(""));
    }
    for source in items(volume, "projected.sources") {
        if at(source, "serviceAccountToken").is_object() {
            set_default(source, "serviceAccountToken.expirationSeconds", json!(3600));
        }
        for item in items(source, "downwardAPI.items") {
            if at(item, "fieldRef").is_object() {
                set_default(item, "fieldRef.apiVersion", json!("v1"));
            }
        }
    }
    for item in items(volume, "downwardAPI.items") {
        if at(item, "fieldRef").is_object() {
            set_default(item, "fieldRef.apiVersion", json!("v1"));
        }
    }
}
