//! Shorthand for the objects in table tests.

use std::sync::Arc;

use kube_api::object::set;
use kube_api::time::rfc3339;
use serde_json::{Value, json};

pub(crate) const NOW: i64 = 10_000;

/// A map, from YAML in flow style without the outer braces.
pub(crate) fn yaml(fields: &str) -> Value {
    go::yaml::parse_one(&format!("{{{fields}}}")).unwrap()
}

/// An object named `w`, created at time 0.
pub(crate) fn with_spec(fields: &str) -> Value {
    json!({"metadata": {"name": "w", "uid": "w", "creationTimestamp": rfc3339(0)}, "spec": yaml(fields)})
}

/// Pods from a list such as `0, 1 old deleted`. The number is the ordinal, the completion index
/// and the node. Without further words, a Pod has the revision `new` and has long been ready.
pub(crate) fn pods(list: &str) -> Vec<Arc<Value>> {
    list.split_terminator(", ")
        .enumerate()
        .map(pod)
        .map(Arc::new)
        .collect()
}

fn pod((uid, text): (usize, &str)) -> Value {
    let words: Vec<_> = text.split(' ').collect();
    let has = |word: &str| words.contains(&word);
    let time = rfc3339(if has("recent") { NOW - 1 } else { 0 });
    let phases = ["Pending", "Succeeded", "Failed"];
    let phase = phases.into_iter().find(|phase| has(&phase.to_lowercase()));
    let ready = if phase.is_none() { "True" } else { "False" };
    let mut pod = json!({
        "metadata": {
            "name": format!("w-{}", words[0]),
            "uid": format!("u{uid}"),
            "labels": {"controller-revision-hash": if has("old") { "old" } else { "new" }},
            "annotations": {"batch.kubernetes.io/job-completion-index": words[0]},
        },
        "spec": {"nodeName": words[0]},
        "status": {
            "phase": phase.unwrap_or("Running"),
            "conditions": [{"type": "Ready", "status": ready, "lastTransitionTime": time}],
        },
    });
    if has("deleted") {
        set(&mut pod, "metadata.deletionTimestamp", json!(time));
    }
    if !has("released") {
        pod["metadata"]["finalizers"] = json!([crate::adoption::JOB_FINALIZER]);
    }
    pod
}
