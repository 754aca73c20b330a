//! Which nodes a Pod may run on.

use std::collections::BTreeSet;

use kube_api::object::{condition, int, list, map, name, text, uid};
use kube_api::placement::{fits_daemon, tolerates};
use kube_api::time;
use serde_json::{Value, json};

use super::Related;

const NODE_TERMS: &str =
    "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms";

pub(super) fn nodes<'a>(object: &Value, pod: &Value, related: &'a Related) -> Vec<&'a str> {
    let allows = |node: &&Value| {
        let (may_start, may_stay) = fits_daemon(pod, node);
        match (text(object, "kind"), text(pod, "spec.nodeName")) {
            ("PersistentVolume", _) => kube_api::volumes::is_usable_on(object, node),
            // Every scheduled Pod has a node's name, but in a template it bypasses the scheduler.
            ("Pod" | "", _) | (_, "") => may_start,
            (_, named) => named == name(node) && may_stay,
        }
    };
    related
        .all("nodes")
        .iter()
        .filter(allows)
        .map(name)
        .collect()
}

pub(super) fn node_labels(pod: &Value) -> Vec<String> {
    let pair = |key: &str, value: &Value| Some(format!("{key}={}", value.as_str()?));
    let required = |one: &Value| match list(one, "values") {
        [value] if one["operator"] == "In" => pair(text(one, "key"), value),
        _ => None,
    };
    let of_term =
        |term| BTreeSet::from_iter(list(term, "matchExpressions").iter().filter_map(required));
    // A node needs to match only one of the terms.
    let terms = list(pod, NODE_TERMS).iter().map(of_term);
    let mut labels = terms.reduce(|all, one| &all & &one).unwrap_or_default();
    let selected = map(pod, "spec.nodeSelector").into_iter().flatten();
    labels.extend(selected.filter_map(|(key, value)| pair(key, value)));
    labels.into_iter().collect()
}

/// `None` if the Pod has no node. A binding leaves no trace of its author, except that the scheduler
/// records an event, which lasts for an hour.
pub(super) fn placed_by(pod: &Value, related: &Related) -> Option<&'static str> {
    pod["spec"].get("nodeName")?;
    let is_record = |event: &Value| {
        event["reason"] == "Scheduled" && text(event, "involvedObject.uid") == uid(pod)
    };
    let placed =
        condition(pod, "PodScheduled").and_then(|one| time::parse(text(one, "lastTransitionTime")));
    let leases = related.all("leases").iter();
    let now = leases
        .filter_map(|one| time::parse(text(one, "spec.renewTime")))
        .max();
    Some(match placed.zip(now) {
        _ if related.all("events").iter().any(is_record) => "scheduler",
        Some((placed, now)) if now - placed < 55 * 60 => "user",
        _ => "unknown",
    })
}

/// Reads `KEY=VALUE:EFFECT` or `KEY:EFFECT`.
pub(super) fn parse_taint(taint: &str) -> Option<Value> {
    let (pair, effect) = taint.split_once(':')?;
    let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
    matches!(effect, "NoSchedule" | "PreferNoSchedule" | "NoExecute")
        .then(|| json!({"key": key, "value": value, "effect": effect}))
}

/// As in the eviction controller, the first toleration that matches decides.
pub(super) fn toleration(pod: &Value, taint: &str) -> Option<String> {
    let taint = parse_taint(taint)?;
    let first = list(pod, "spec.tolerations")
        .iter()
        .find(|one| tolerates(one, &taint));
    Some(match first.map(|one| int(one, "tolerationSeconds")) {
        None => "none".into(),
        Some(None) => "unlimited".into(),
        Some(Some(seconds)) => seconds.to_string(),
    })
}
