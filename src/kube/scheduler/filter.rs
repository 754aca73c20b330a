//! Filters and scores nodes for a Pod, without IO. Source of the messages:
//! `pkg/scheduler/framework/plugins` (1.37).

use std::collections::BTreeMap;
use std::sync::Arc;

use kube_api::object::{self, at, flag, int, list, text};
use kube_api::placement::{self, affinity_matches, term_matches, tolerates, untolerated};
use kube_api::pod_resources::{self, Amounts, requests};
use kube_api::quantity::Quantity;
use kube_api::selector::LabelSelector;
use serde_json::{Value, json};

/// Why the Pod can't have its volumes on a node.
type VolumeConflict<'a> = &'a dyn Fn(&Value) -> Option<&'static str>;

fn used(placed: &[(Arc<Value>, String)], node: &str) -> (Amounts, i64) {
    let mut total = Amounts::new();
    let mut count = 0;
    for (pod, _) in placed.iter().filter(|(_, on)| on == node) {
        count += 1;
        pod_resources::add(&mut total, &requests(pod));
    }
    (total, count)
}

fn allocatable(node: &Value, name: &str) -> Quantity {
    at(node, "status.allocatable")
        .get(name)
        .and_then(Value::as_str)
        .and_then(Quantity::parse)
        .unwrap_or(Quantity::ZERO)
}

/// Why the Pod does not fit, resource by resource.
fn lacking(pod: &Value, node: &Value, placed: &[(Arc<Value>, String)]) -> Vec<String> {
    let mut reasons = Vec::new();
    let (used, count) = used(placed, object::name(node));
    let most = allocatable(node, "pods").value();
    if most > 0 && count + 1 > most {
        reasons.push("Too many pods".to_string());
    }
    for (name, wanted) in requests(pod) {
        if wanted == Quantity::ZERO || wanted.value() == 0 {
            continue;
        }
        let after = used
            .get(&name)
            .copied()
            .unwrap_or(Quantity::ZERO)
            .plus(wanted);
        if after > allocatable(node, &name) {
            reasons.push(format!("Insufficient {name}"));
        }
    }
    reasons
}

/// Required anti-affinity and affinity between Pods.
fn pod_affinity(
    pod: &Value,
    node: &Value,
    nodes: &[Arc<Value>],
    placed: &[(Arc<Value>, String)],
) -> Option<&'static str> {
    let terms = |kind: &str| {
        list(
            pod,
            &format!("spec.affinity.{kind}.requiredDuringSchedulingIgnoredDuringExecution"),
        )
        .to_vec()
    };
    let topology = |node: &Value, key: &str| object::label(node, key).to_string();
    let hits = |term: &Value| {
        let selector = LabelSelector::from_object(at(term, "labelSelector"));
        let key = text(term, "topologyKey");
        let here = topology(node, key);
        let spaces = list(term, "namespaces");
        placed.iter().any(|(other, on)| {
            let space = object::namespace(other);
            let in_scope = if spaces.is_empty() {
                space == object::namespace(pod)
            } else {
                spaces.iter().any(|s| s == space)
            };
            in_scope
                && selector.matches(at(other, "metadata.labels"))
                && nodes
                    .iter()
                    .any(|n| object::name(n) == on && !here.is_empty() && topology(n, key) == here)
        })
    };
    for term in terms("podAntiAffinity") {
        if hits(&term) {
            return Some("node(s) didn't match pod anti-affinity rules");
        }
    }
    for term in terms("podAffinity") {
        let selector = LabelSelector::from_object(at(&term, "labelSelector"));
        // The first Pod of a group with affinity to itself may go anywhere.
        let first = selector.matches(at(pod, "metadata.labels"))
            && !placed
                .iter()
                .any(|(other, _)| selector.matches(at(other, "metadata.labels")));
        if !first && !hits(&term) {
            return Some("node(s) didn't match pod affinity rules");
        }
    }
    None
}

/// Why a Pod can't go to a node (several reasons only for resources), and whether preemption could
/// help.
fn refuse(
    pod: &Value,
    node: &Value,
    nodes: &[Arc<Value>],
    placed: &[(Arc<Value>, String)],
    volume_conflict: VolumeConflict<'_>,
) -> Option<(Vec<String>, bool)> {
    let one = |text: String| Some((vec![text], false));
    let unschedulable = json!({"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"});
    if flag(node, "spec.unschedulable")
        && !list(pod, "spec.tolerations")
            .iter()
            .any(|t| tolerates(t, &unschedulable))
    {
        return one("node(s) were unschedulable".to_string());
    }
    if untolerated(pod, node, &["NoSchedule", "NoExecute"]).is_some() {
        return one("node(s) had untolerated taint(s)".to_string());
    }
    if !affinity_matches(pod, node) {
        return one(placement::AFFINITY_MISMATCH.to_string());
    }
    let clash = placed
        .iter()
        .filter(|(_, on)| on == object::name(node))
        .any(|(other, _)| placement::ports_conflict(pod, other));
    if clash {
        return Some((vec![placement::PORT_CONFLICT.to_string()], true));
    }
    let lacking = lacking(pod, node, placed);
    if !lacking.is_empty() {
        let fits_alone =
            (requests(pod).iter()).all(|(name, amount)| *amount <= allocatable(node, name));
        return Some((lacking, fits_alone));
    }
    if let Some(why) = volume_conflict(node) {
        return Some((vec![why.to_string()], why == crate::claims::IN_USE));
    }
    pod_affinity(pod, node, nodes, placed).map(|why| (vec![why.to_string()], why.contains("anti")))
}

/// The best node, or the message of the `FailedScheduling` event.
pub fn choose<'a>(
    pod: &Value,
    nodes: &'a [Arc<Value>],
    placed: &[(Arc<Value>, String)],
    volume_conflict: VolumeConflict<'_>,
) -> Result<&'a Value, String> {
    if nodes.is_empty() {
        return Err("no nodes available to schedule pods".to_string());
    }
    let mut reasons: BTreeMap<String, usize> = BTreeMap::new();
    let mut preemptable = 0;
    let mut best: Option<(i64, &Value)> = None;
    for node in nodes {
        match refuse(pod, node, nodes, placed, volume_conflict) {
            None => {
                let score = score(pod, node, placed);
                if best.is_none_or(|(have, _)| score > have) {
                    best = Some((score, node));
                }
            }
            Some((why, room)) => {
                preemptable += usize::from(room);
                for reason in why {
                    *reasons.entry(reason).or_default() += 1;
                }
            }
        }
    }
    if let Some((_, node)) = best {
        return Ok(node);
    }
    let total = nodes.len();
    let mut parts: Vec<String> = reasons
        .iter()
        .map(|(why, count)| format!("{count} {why}"))
        .collect();
    parts.sort();
    let mut preemption = Vec::new();
    if preemptable > 0 {
        preemption.push(format!(
            "{preemptable} No preemption victims found for incoming pod"
        ));
    }
    if preemptable < total {
        preemption.push(format!(
            "{} Preemption is not helpful for scheduling",
            total - preemptable
        ));
    }
    preemption.sort();
    Err(format!(
        "0/{total} nodes are available: {}. preemption: 0/{total} nodes are available: {}.",
        parts.join(", "),
        preemption.join(", ")
    ))
}

/// Scores a node. Free resources, fewer Pods of the same owner and fewer Pods overall score higher.
fn score(pod: &Value, node: &Value, placed: &[(Arc<Value>, String)]) -> i64 {
    let name = object::name(node);
    let (used, count) = used(placed, name);
    let mut free = 0;
    for resource in ["cpu", "memory"] {
        let capacity = allocatable(node, resource).milli();
        if capacity > 0 {
            let taken = used.get(resource).map_or(0, |q| q.milli());
            free += (capacity - taken.clamp(0, capacity)) / (capacity / 100).max(1) / 2;
        }
    }
    let owner = object::controller_of(pod).map_or("", |o| text(o, "uid"));
    let siblings = placed
        .iter()
        .filter(|(other, on)| {
            on == name
                && !owner.is_empty()
                && object::controller_of(other).is_some_and(|o| text(o, "uid") == owner)
        })
        .count();
    let tainted = i64::from(untolerated(pod, node, &["PreferNoSchedule"]).is_some());
    let siblings = i64::try_from(siblings).unwrap_or(0);
    free - siblings * 50 - count.min(100) / 4 - tainted * 300 + preferred(pod, node)
}

fn preferred(pod: &Value, node: &Value) -> i64 {
    list(
        pod,
        "spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution",
    )
    .iter()
    .filter(|p| term_matches(at(p, "preference"), node))
    .filter_map(|p| int(p, "weight"))
    .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, taint: Option<&str>) -> Arc<Value> {
        let taints = taint.map(|key| json!([{"key": key, "effect": "NoSchedule"}]));
        Arc::new(
            json!({"metadata": {"name": name, "labels": {"disk": name}}, "spec": {"taints": taints},
            "status": {"allocatable": {"cpu": "1", "memory": "1Gi", "pods": "110"}}}),
        )
    }

    #[test]
    fn the_reasons_read_as_the_scheduler_writes_them() {
        let nodes = [
            node("a", Some("node-role.kubernetes.io/control-plane")),
            node("b", None),
        ];
        let pod = json!({"spec": {"nodeSelector": {"disk": "ssd"}}});
        assert_eq!(
            choose(&pod, &nodes, &[], &|_| None),
            Err("0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, 1 node(s) had untolerated taint(s). preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.".to_string())
        );
        let big = json!({"spec": {"containers": [{"resources": {"requests": {"cpu": "4"}}}]}});
        assert_eq!(
            choose(&big, &nodes, &[], &|_| None),
            Err("0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint(s). preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.".to_string())
        );
        assert_eq!(choose(&json!({}), &nodes, &[], &|_| None), Ok(&*nodes[1]));
    }
}
