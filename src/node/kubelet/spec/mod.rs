//! Translates a Pod's spec into the runtime's configuration of its sandbox and containers.
//!
//! Source: `pkg/kubelet/kuberuntime` of Kubernetes 1.37.

pub(crate) mod container;
pub(crate) mod dns;
pub(crate) mod env;
pub(crate) mod sandbox;
mod security;

use std::collections::BTreeMap;

use kube_api::object;
use serde_json::Value;

/// The labels that all of a Pod's sandboxes and containers have.
fn pod_labels(pod: &Value) -> BTreeMap<String, String> {
    string_map(&[
        ("io.kubernetes.pod.name", object::name(pod)),
        ("io.kubernetes.pod.namespace", object::namespace(pod)),
        (crate::runtime::POD_UID, object::uid(pod)),
    ])
}

fn string_map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs
        .iter()
        .map(|&(key, value)| (key.into(), value.into()))
        .collect()
}

fn strings(value: &Value, path: &str) -> Vec<String> {
    object::strings(value, path).map(str::to_owned).collect()
}
