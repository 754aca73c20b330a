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
    required.is_null()
        || list(required, "nodeSelectorTerms")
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
