//! Filters and scores nodes for a Pod, without IO. Source of the messages:
//! `pkg/scheduler/framework/plugins` (1.37).

use std::collections::BTreeMap;

use kube_api::object::{at, int, list, text};
use kube_api::placement::{self, affinity_matches, term_matches, tolerates, untolerated};
use kube_api::pod_resources::{self, Amounts, requests};
use kube_api::quantity::Quantity;
use kube_api::selector::LabelSelector;
use kube_client::{Node, Pod};
use serde_json::{Value, json};

use crate::claims::VolumeConflict;

/// Checks whether the Pod can have its volumes on a node.
type VolumeFilter<'a> = &'a dyn Fn(Node<'_>) -> Result<(), VolumeConflict>;

/// A Pod that is bound to a node, or assumed to be.
pub struct Assigned<'a> {
    pub pod: Pod<'a>,
    pub node_name: String,
}

/// The filter that rules a node out.
enum Reason {
    Unschedulable,
    UntoleratedTaint,
    NodeAffinity,
    PortConflict,
    Resources {
        too_many_pods: bool,
        insufficient: Vec<String>,
        fits_empty_node: bool,
    },
    Volumes(VolumeConflict),
    PodAntiAffinity,
    PodAffinity,
}

impl Reason {
    /// Whether removing other Pods could make the node feasible.
    fn preemption_may_help(&self) -> bool {
        match self {
            Self::PortConflict | Self::PodAntiAffinity => true,
            Self::Resources {
                fits_empty_node, ..
            } => *fits_empty_node,
            Self::Volumes(conflict) => *conflict == VolumeConflict::InUse,
            Self::Unschedulable
            | Self::UntoleratedTaint
            | Self::NodeAffinity
            | Self::PodAffinity => false,
        }
    }

    /// Only resources can have more than one.
    fn messages(&self) -> Vec<String> {
        let message = match self {
            Self::Unschedulable => "node(s) were unschedulable",
            Self::UntoleratedTaint => "node(s) had untolerated taint(s)",
            Self::NodeAffinity => placement::AFFINITY_MISMATCH,
            Self::PortConflict => placement::PORT_CONFLICT,
            Self::Resources {
                too_many_pods,
                insufficient,
                ..
            } => {
                let pods = too_many_pods.then(|| "Too many pods".to_owned());
                let others = insufficient
                    .iter()
                    .map(|name| format!("Insufficient {name}"));
                return others.chain(pods).collect();
            }
            Self::Volumes(conflict) => conflict.message(),
            Self::PodAntiAffinity => "node(s) didn't match pod anti-affinity rules",
            Self::PodAffinity => "node(s) didn't match pod affinity rules",
        };
        vec![message.to_owned()]
    }
}

fn pods_on<'a>(node: Node<'a>, assigned: &'a [Assigned<'a>]) -> impl Iterator<Item = Pod<'a>> {
    let here = assigned
        .iter()
        .filter(move |other| other.node_name == node.name());
    here.map(|other| other.pod)
}

/// The total requests and the number of the node's Pods.
fn used(node: Node<'_>, assigned: &[Assigned<'_>]) -> (Amounts, i64) {
    let mut total = Amounts::new();
    let mut count = 0;
    for pod in pods_on(node, assigned) {
        count += 1;
        pod_resources::add(&mut total, &requests(pod.json()));
    }
    (total, count)
}

fn filter_resources(pod: Pod<'_>, node: Node<'_>, assigned: &[Assigned<'_>]) -> Result<(), Reason> {
    let (used, count) = used(node, assigned);
    let most = node.allocatable("pods").value();
    let too_many_pods = most > 0 && count >= most;
    let (mut insufficient, mut fits_empty_node) = (Vec::new(), true);
    for (name, wanted) in requests(pod.json()) {
        let allocatable = node.allocatable(&name);
        let taken = used.get(&name).copied().unwrap_or(Quantity::ZERO);
        fits_empty_node &= wanted <= allocatable;
        if wanted.value() != 0 && taken.plus(wanted) > allocatable {
            insufficient.push(name);
        }
    }
    if !too_many_pods && insufficient.is_empty() {
        return Ok(());
    }
    Err(Reason::Resources {
        too_many_pods,
        insufficient,
        fits_empty_node,
    })
}

/// Required anti-affinity and affinity between Pods.
fn filter_pod_affinity(
    pod: Pod<'_>,
    node: Node<'_>,
    nodes: &[Node<'_>],
    assigned: &[Assigned<'_>],
) -> Result<(), Reason> {
    let terms = |kind: &str| {
        let path = format!("spec.affinity.{kind}.requiredDuringSchedulingIgnoredDuringExecution");
        list(pod.json(), &path)
    };
    let is_satisfied = |term: &Value| {
        let selector = LabelSelector::from_object(at(term, "labelSelector"));
        let key = text(term, "topologyKey");
        let here = node.label(key);
        let namespaces = list(term, "namespaces");
        assigned.iter().any(|other| {
            let in_scope = match namespaces {
                [] => other.pod.namespace() == pod.namespace(),
                listed => listed.iter().any(|name| name == other.pod.namespace()),
            };
            in_scope
                && selector.matches(other.pod.labels())
                && !here.is_empty()
                && nodes
                    .iter()
                    .any(|n| n.name() == other.node_name && n.label(key) == here)
        })
    };
    if terms("podAntiAffinity").iter().any(is_satisfied) {
        return Err(Reason::PodAntiAffinity);
    }
    for term in terms("podAffinity") {
        let selector = LabelSelector::from_object(at(term, "labelSelector"));
        let matches = |pod: Pod<'_>| selector.matches(pod.labels());
        // The first Pod of a group with affinity to itself may go anywhere.
        let first = matches(pod) && !assigned.iter().any(|other| matches(other.pod));
        if !first && !is_satisfied(term) {
            return Err(Reason::PodAffinity);
        }
    }
    Ok(())
}

/// Runs the filters in Kubernetes' order, up to the first that fails.
fn filter(
    pod: Pod<'_>,
    node: Node<'_>,
    nodes: &[Node<'_>],
    assigned: &[Assigned<'_>],
    filter_volumes: VolumeFilter<'_>,
) -> Result<(), Reason> {
    let cordon = json!({"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"});
    if node.is_unschedulable() && !pod.tolerations().iter().any(|t| tolerates(t, &cordon)) {
        return Err(Reason::Unschedulable);
    }
    if untolerated(pod.json(), node.json(), &["NoSchedule", "NoExecute"]).is_some() {
        return Err(Reason::UntoleratedTaint);
    }
    if !affinity_matches(pod.json(), node.json()) {
        return Err(Reason::NodeAffinity);
    }
    if pods_on(node, assigned).any(|other| placement::ports_conflict(pod.json(), other.json())) {
        return Err(Reason::PortConflict);
    }
    filter_resources(pod, node, assigned)?;
    filter_volumes(node).map_err(Reason::Volumes)?;
    filter_pod_affinity(pod, node, nodes, assigned)
}

/// The best node, or the message of the `FailedScheduling` event.
pub fn choose<'a>(
    pod: Pod<'_>,
    nodes: &[Node<'a>],
    assigned: &[Assigned<'_>],
    filter_volumes: VolumeFilter<'_>,
) -> Result<Node<'a>, String> {
    if nodes.is_empty() {
        return Err("no nodes available to schedule pods".to_string());
    }
    let mut reasons: BTreeMap<String, usize> = BTreeMap::new();
    let mut preemptible = 0;
    let mut best: Option<(i64, Node<'a>)> = None;
    for &node in nodes {
        match filter(pod, node, nodes, assigned, filter_volumes) {
            Ok(()) => {
                let score = score(pod, node, assigned);
                if best.is_none_or(|(have, _)| score > have) {
                    best = Some((score, node));
                }
            }
            Err(reason) => {
                preemptible += usize::from(reason.preemption_may_help());
                for message in reason.messages() {
                    *reasons.entry(message).or_default() += 1;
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
    if preemptible > 0 {
        preemption.push(format!(
            "{preemptible} No preemption victims found for incoming pod"
        ));
    }
    if preemptible < total {
        preemption.push(format!(
            "{} Preemption is not helpful for scheduling",
            total - preemptible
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
fn score(pod: Pod<'_>, node: Node<'_>, assigned: &[Assigned<'_>]) -> i64 {
    let (used, count) = used(node, assigned);
    let mut free = 0;
    for resource in ["cpu", "memory"] {
        let capacity = node.allocatable(resource).milli();
        if capacity > 0 {
            let taken = used.get(resource).map_or(0, |q| q.milli());
            free += (capacity - taken.clamp(0, capacity)) / (capacity / 100).max(1) / 2;
        }
    }
    let owner = pod.controller_uid();
    let siblings = pods_on(node, assigned)
        .filter(|other| owner.is_some() && other.controller_uid() == owner)
        .count();
    let tainted = i64::from(untolerated(pod.json(), node.json(), &["PreferNoSchedule"]).is_some());
    let siblings = i64::try_from(siblings).unwrap_or(0);
    free - siblings * 50 - count.min(100) / 4 - tainted * 300 + affinity_score(pod, node)
}

fn affinity_score(pod: Pod<'_>, node: Node<'_>) -> i64 {
    list(
        pod.json(),
        "spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution",
    )
    .iter()
    .filter(|p| term_matches(at(p, "preference"), node.json()))
    .filter_map(|p| int(p, "weight"))
    .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, taint: Option<&str>) -> Value {
        let taints = taint.map(|key| json!([{"key": key, "effect": "NoSchedule"}]));
        json!({"metadata": {"name": name, "labels": {"disk": name}}, "spec": {"taints": taints},
            "status": {"allocatable": {"cpu": "1", "memory": "1Gi", "pods": "110"}}})
    }

    #[test]
    fn failure_messages_match_upstream() {
        let nodes = [
            node("a", Some("node-role.kubernetes.io/control-plane")),
            node("b", None),
        ];
        let nodes = nodes.each_ref().map(Node);
        let choose = |pod: &Value| choose(Pod(pod), &nodes, &[], &|_| Ok(())).map(Node::name);
        let pod = json!({"spec": {"nodeSelector": {"disk": "ssd"}}});
        assert_eq!(
            choose(&pod),
            Err("0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, 1 node(s) had untolerated taint(s). preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.".to_string())
        );
        let big = json!({"spec": {"containers": [{"resources": {"requests": {"cpu": "4"}}}]}});
        assert_eq!(
            choose(&big),
            Err("0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint(s). preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.".to_string())
        );
        assert_eq!(choose(&json!({})), Ok("b"));
    }

    #[test]
    fn preemption_may_help_only_if_another_pod_is_in_the_way() {
        let cpu =
            |amount: &str| json!({"containers": [{"resources": {"requests": {"cpu": amount}}}]});
        let affinity = |kind: &str, app: &str| {
            let term =
                json!({"topologyKey": "disk", "labelSelector": {"matchLabels": {"app": app}}});
            json!({"affinity": {kind: {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}})
        };
        let node = node("a", None);
        let other = json!({"metadata": {"labels": {"app": "web"}}, "spec": cpu("600m")});
        let assigned = [Assigned {
            pod: Pod(&other),
            node_name: "a".into(),
        }];
        for (spec, volumes, expected) in [
            (cpu("400m"), Ok(()), None),
            (cpu("401m"), Ok(()), Some(true)),
            (cpu("2"), Ok(()), Some(false)),
            (affinity("podAntiAffinity", "web"), Ok(()), Some(true)),
            (affinity("podAffinity", "web"), Ok(()), None),
            (affinity("podAffinity", "db"), Ok(()), Some(false)),
            (json!({}), Err(VolumeConflict::InUse), Some(true)),
            (json!({}), Err(VolumeConflict::NoVolume), Some(false)),
        ] {
            let (pod, node) = (json!({"spec": spec}), Node(&node));
            let reason = filter(Pod(&pod), node, &[node], &assigned, &|_| volumes).err();
            let helps = reason.map(|reason| reason.preemption_may_help());
            assert_eq!(helps, expected, "{pod} {volumes:?}");
        }
    }
}
