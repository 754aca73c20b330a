//! TaintNodesByCondition: a new Node is tainted until the node controller has seen it ready.

use kube_api::object::list;
use serde_json::{Value, json};

use super::{Verdict, append_unique};

pub(crate) async fn mutate(node: &mut Value) -> Verdict {
    let (key, effect) = ("node.kubernetes.io/not-ready", "NoSchedule");
    if !list(node, "spec.taints")
        .iter()
        .any(|taint| taint["key"] == key && taint["effect"] == effect)
    {
        append_unique(node, "spec.taints", json!({"key": key, "effect": effect}));
    }
    Ok(())
}
