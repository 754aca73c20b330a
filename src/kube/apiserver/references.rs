//! The objects that a Pod refers to.

use kube_api::object::{at, list, text};
use serde_json::Value;

/// The fields of a Pod's spec that hold containers, in the order in which Kubernetes visits them.
pub(crate) const CONTAINER_FIELDS: [&str; 3] =
    ["initContainers", "containers", "ephemeralContainers"];

/// All containers of a Pod or Pod template.
pub(crate) fn containers(pod: &Value) -> Vec<&Value> {
    CONTAINER_FIELDS
        .iter()
        .flat_map(|field| list(&pod["spec"], field))
        .collect()
}

/// The names of the Secrets that a Pod uses.
pub(crate) fn secrets(pod: &Value) -> Vec<&str> {
    let mut names = referenced_names(pod, "secret");
    names.extend(
        list(pod, "spec.imagePullSecrets")
            .iter()
            .map(|secret| text(secret, "name")),
    );
    let volumes = list(pod, "spec.volumes")
        .iter()
        .filter_map(Value::as_object);
    for source in volumes.flat_map(|volume| volume.values()) {
        names.extend(
            ["secretName", "secretRef.name", "nodePublishSecretRef.name"]
                .iter()
                .filter_map(|path| at(source, path).as_str()),
        );
    }
    names
}

/// The names of the ConfigMaps that a Pod uses.
pub(crate) fn config_maps(pod: &Value) -> Vec<&str> {
    referenced_names(pod, "configMap")
}

/// The references that have the same shape for `secret` and `configMap`.
fn referenced_names<'a>(pod: &'a Value, kind: &str) -> Vec<&'a str> {
    let mut references = Vec::new();
    for container in containers(pod) {
        references.extend(
            list(container, "envFrom")
                .iter()
                .map(|from| &from[format!("{kind}Ref")]),
        );
        references.extend(
            list(container, "env")
                .iter()
                .map(|env| &env["valueFrom"][format!("{kind}KeyRef")]),
        );
    }
    for volume in list(pod, "spec.volumes") {
        references.push(&volume[kind]);
        references.extend(
            list(volume, "projected.sources")
                .iter()
                .map(|source| &source[kind]),
        );
    }
    references
        .iter()
        .filter_map(|reference| reference["name"].as_str())
        .collect()
}

/// Whether this is the API's copy of a static Pod, which may not refer to other objects.
pub(crate) fn is_mirror(pod: &Value) -> bool {
    at(pod, "metadata.annotations")["kubernetes.io/config.mirror"].is_string()
}
