//! Taints, tolerations and node affinity: which nodes a Pod may run on.

use serde_json::{Value, json};

use crate::object::{self, at, list, text};
use crate::selector::LabelSelector;

/// Whether a toleration covers a taint.
pub fn tolerates(toleration: &Value, taint: &Value) -> bool {
    let effect = text(toleration, "effect");
    let key = text(toleration, "key");
    if !effect.is_empty() && effect != text(taint, "effect") {
        return false;
    }
    if !key.is_empty() && key != text(taint, "key") {
        return false;
    }
    match text(toleration, "operator") {
        "Exists" => true,
        "" | "Equal" => !key.is_empty() && text(toleration, "value") == text(taint, "value"),
        _ => false,
    }
}

/// The first taint that the Pod doesn't tolerate.
pub fn untolerated<'a>(pod: &Value, node: &'a Value, effects: &[&str]) -> Option<&'a Value> {
    let tolerations = list(pod, "spec.tolerations");
    list(node, "spec.taints").iter().find(|taint| {
        effects.contains(&text(taint, "effect")) && !tolerations.iter().any(|t| tolerates(t, taint))
    })
}

/// Whether a node matches a `NodeSelectorTerm`. An empty term matches no node.
pub fn term_matches(term: &Value, node: &Value) -> bool {
    let expressions = list(term, "matchExpressions");
    let fields = list(term, "matchFields");
    if expressions.is_empty() && fields.is_empty() {
        return false;
    }
    let labels = LabelSelector::from_object(&json!({"matchExpressions": expressions}));
    labels.matches(at(node, "metadata.labels"))
        && fields.iter().all(|field| {
            let hit = list(field, "values")
                .iter()
                .any(|v| v == object::name(node));
            if text(field, "operator") == "NotIn" {
                !hit
            } else {
                hit
            }
        })
}

/// Whether a node matches the Pod's node selector and required node affinity.
pub fn affinity_matches(pod: &Value, node: &Value) -> bool {
    let selector = at(pod, "spec.nodeSelector");
    let labels =
        json!({"matchLabels": if selector.is_object() { selector.clone() } else { json!({}) }});
    if !LabelSelector::from_object(&labels).matches(at(node, "metadata.labels")) {
        return false;
    }
    let required = at(
        pod,
        "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution",
    );
    selects(required, node)
}

/// Whether a node matches a `NodeSelector`. Null matches every node.
pub fn selects(selector: &Value, node: &Value) -> bool {
    selector.is_null()
        || list(selector, "nodeSelectorTerms")
            .iter()
            .any(|term| term_matches(term, node))
}

/// Whether a DaemonSet Pod should be created on a node, and whether an existing one may stay.
/// NoSchedule taints only affect the former.
pub fn fits_daemon(pod: &Value, node: &Value) -> (bool, bool) {
    let tolerates = |effects: &[&str]| untolerated(pod, node, effects).is_none();
    let matches = affinity_matches(pod, node);
    (
        matches && tolerates(&["NoSchedule", "NoExecute"]),
        matches && tolerates(&["NoExecute"]),
    )
}

/// Why a node is refused if [`affinity_matches`] is false.
pub const AFFINITY_MISMATCH: &str = "node(s) didn't match Pod's node affinity/selector";

/// Why a node is refused if [`ports_conflict`] is true for one of its Pods.
pub const PORT_CONFLICT: &str = "node(s) didn't have free ports for the requested pod ports";

/// Whether two Pods need the same port of their node.
pub fn ports_conflict(pod: &Value, other: &Value) -> bool {
    host_ports(pod).any(|(port, address)| {
        host_ports(other).any(|(other_port, other_address)| {
            port == other_port && address.zip(other_address).is_none_or(|(a, b)| a == b)
        })
    })
}

/// Each host port's number and protocol, and its address unless it listens on all.
fn host_ports(pod: &Value) -> impl Iterator<Item = ((i64, &str), Option<&str>)> {
    let field = if object::flag(pod, "spec.hostNetwork") {
        "containerPort"
    } else {
        "hostPort"
    };
    let ports = list(pod, "spec.containers")
        .iter()
        .flat_map(|container| list(container, "ports"));
    ports.filter_map(move |port| {
        let number = object::int(port, field).filter(|number| *number > 0)?;
        let address = Some(text(port, "hostIP")).filter(|ip| !matches!(*ip, "" | "0.0.0.0"));
        Some((
            (number, port["protocol"].as_str().unwrap_or("TCP")),
            address,
        ))
    })
}
