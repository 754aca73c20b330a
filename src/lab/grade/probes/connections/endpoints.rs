//! The clients and servers to try: the real Pods, and bystanders that stand for everyone else.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::Ipv4Addr,
};

use ipnet::Ipv4Net;
use kube_api::object::{at, flag, is_deleting, list, map, name, namespace, strings, text};
use serde_json::{Value, json};

use super::{
    party::{Labels, Party, Port},
    policy,
};

/// Stands for the internet (RFC 5737).
const OUTSIDE: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 10);
/// The labs' Service addresses. They are translated before any policy sees them.
const SERVICES: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::new(10, 96, 0, 0), 12);
/// The name of a namespace that doesn't exist yet. No real one can have it.
const NEW_NAMESPACE: &str = "(new)";

/// What the cluster consists of.
#[derive(Default)]
pub(crate) struct Objects {
    pub policies: Vec<Value>,
    pub namespaces: Vec<Value>,
    pub pods: Vec<Value>,
    pub nodes: Vec<Value>,
    /// The addresses of the lab's machines.
    pub machines: BTreeMap<String, Ipv4Addr>,
}

/// A Pod, real or not, or an address outside the Pod network.
pub(crate) struct Endpoint<'a> {
    /// `None` unless it is a Pod.
    pub namespace: Option<&'a Value>,
    /// The name of a real Pod or a machine; otherwise empty.
    pub name: &'a str,
    /// The machine that it is or runs on, if any.
    pub node: &'a str,
    pub labels: Value,
    pub address: Ipv4Addr,
    /// The containers' ports with their names.
    pub ports: Vec<(&'a str, Port)>,
}

impl<'a> Endpoint<'a> {
    fn at(address: Ipv4Addr) -> Self {
        Self {
            namespace: None,
            name: "",
            node: "",
            labels: Value::Null,
            address,
            ports: Vec::new(),
        }
    }

    fn pod(pod: &'a Value, namespace: &'a Value, spare: Ipv4Addr) -> Self {
        let init = list(pod, "spec.initContainers").iter();
        let sidecars = init.filter(|container| container["restartPolicy"] == "Always");
        let containers = list(pod, "spec.containers").iter().chain(sidecars);
        let ports = containers.flat_map(|container| list(container, "ports"));
        let ports = ports.filter_map(|port| {
            let number = policy::number(port, "containerPort")?;
            let protocol = policy::protocol(port);
            Some((text(port, "name"), Port { protocol, number }))
        });
        Self {
            namespace: Some(namespace),
            name: name(pod),
            node: text(pod, "spec.nodeName"),
            labels: at(pod, "metadata.labels").clone(),
            address: text(pod, "status.podIP").parse().unwrap_or(spare),
            ports: ports.collect(),
        }
    }

    pub(crate) fn has_labels(&self, labels: &Labels) -> bool {
        labels.iter().all(|(key, value)| self.labels[key] == *value)
    }

    pub(crate) fn is_real_pod(&self) -> bool {
        self.namespace.is_some() && !self.name.is_empty()
    }

    /// Whether it is a real Pod in this namespace with at least these labels.
    pub(crate) fn is_instance(&self, namespace: &Value, labels: &Labels) -> bool {
        self.is_real_pod()
            && self.namespace.map(name) == Some(name(namespace))
            && self.has_labels(labels)
    }
}

impl fmt::Display for Endpoint<'_> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let home = match (self.namespace.map(name), self.name) {
            (None, "") => return write!(to, "the address {}", self.address),
            (None, machine) => return write!(to, "the machine {machine}"),
            (Some(NEW_NAMESPACE), _) => "a new namespace",
            (Some(home), "") => home,
            (Some(home), pod) => return write!(to, "the Pod {home}/{pod}"),
        };
        let labels = self.labels.as_object().into_iter().flatten();
        let labels: Vec<_> = labels
            .map(|(key, value)| format!("{key}={}", value.as_str().unwrap_or_default()))
            .collect();
        match labels.join(",").as_str() {
            "" => write!(to, "a new Pod without labels in {home}"),
            labels => write!(to, "a new Pod with {labels} in {home}"),
        }
    }
}

/// Real Pods, then imagined ones, then addresses. The Pods are in the order of `namespaces`.
pub(crate) fn all<'a>(
    objects: &'a Objects,
    namespaces: &[&'a Value],
    parties: &[&Party],
) -> Vec<Endpoint<'a>> {
    let cidrs = objects.nodes.iter().map(|node| text(node, "spec.podCIDR"));
    let spare = cidrs.rev().find_map(|cidr| cidr.parse::<Ipv4Net>().ok());
    let spare = spare.and_then(|cidr| cidr.hosts().next_back());
    let spare = spare.unwrap_or(Ipv4Addr::new(10, 244, 255, 254));
    let mut all = Vec::new();
    for home in namespaces {
        let pods = objects.pods.iter().filter(|pod| {
            namespace(pod) == name(home)
                && !flag(pod, "spec.hostNetwork")
                && !is_deleting(pod)
                && !matches!(text(pod, "status.phase"), "Succeeded" | "Failed")
        });
        all.extend(pods.map(|pod| Endpoint::pod(pod, home, spare)));
    }
    let real = all.len();
    let mentioned: Vec<_> = objects
        .policies
        .iter()
        .flat_map(|policy| mentioned_labels(policy, "podSelector"))
        .collect();
    for home in namespaces {
        let listed = parties.iter().filter_map(|party| Some(party.pods()?.1));
        // A student may give Pods labels of their own, and select those. The Pods speak for them.
        let is_unused = |labels: &&Labels| !all[..real].iter().any(|p| p.is_instance(home, labels));
        let unused: Vec<_> = mentioned.iter().filter(is_unused).collect();
        let mut seen = BTreeSet::new();
        for labels in [&Labels::new()].into_iter().chain(listed).chain(unused) {
            let labels = Value::Object(labels.clone());
            if seen.insert(labels.to_string()) {
                all.push(Endpoint {
                    namespace: Some(home),
                    labels,
                    ..Endpoint::at(spare)
                });
            }
        }
    }
    all.extend(objects.machines.iter().map(|(name, address)| Endpoint {
        name,
        node: name,
        ..Endpoint::at(*address)
    }));
    let mut taken: BTreeSet<_> = all.iter().map(|endpoint| endpoint.address).collect();
    let others = [OUTSIDE].into_iter().chain(edges(objects, parties));
    let others = others.filter(|address| !SERVICES.contains(address) && taken.insert(*address));
    all.extend(others.map(Endpoint::at));
    all
}

/// Namespaces that could be created: one without labels of its own, and one for each set of labels
/// that a policy mentions and no real namespace has.
pub(crate) fn new_namespaces(objects: &Objects) -> Vec<Value> {
    let is_used = |labels: &Labels| {
        let has = |one: &Value| {
            labels
                .iter()
                .all(|(key, value)| one["metadata"]["labels"][key] == *value)
        };
        objects.namespaces.iter().any(has)
    };
    let mentioned = objects
        .policies
        .iter()
        .flat_map(|policy| mentioned_labels(policy, "namespaceSelector"));
    let unused = mentioned.filter(|labels| !is_used(labels));
    let new = |mut labels: Labels| {
        labels
            .entry("kubernetes.io/metadata.name")
            .or_insert(NEW_NAMESPACE.into());
        json!({"metadata": {"name": NEW_NAMESPACE, "labels": labels}})
    };
    [Labels::new()].into_iter().chain(unused).map(new).collect()
}

/// Sets of labels that make a difference to the selectors of `policy` that are named `selector`.
fn mentioned_labels(policy: &Value, selector: &str) -> Vec<Labels> {
    let mut found = Vec::new();
    for peer in policy::peers(policy).chain([&policy["spec"]]) {
        let mut base = map(&peer[selector], "matchLabels")
            .cloned()
            .unwrap_or_default();
        let mut variants = Vec::new();
        for expression in list(&peer[selector], "matchExpressions") {
            let key = text(expression, "key");
            let values: Vec<_> = strings(expression, "values").chain(["any"]).collect();
            if matches!(text(expression, "operator"), "In" | "Exists") {
                base.insert(key.into(), values[0].into());
            }
            variants.extend(values.into_iter().map(|value| (key, value)));
        }
        for (key, value) in variants {
            let mut labels = base.clone();
            labels.insert(key.into(), value.into());
            found.push(labels);
        }
        found.push(base);
    }
    found
}

/// The addresses on both sides of each boundary that a policy or the lab draws.
fn edges(objects: &Objects, parties: &[&Party]) -> Vec<Ipv4Addr> {
    let peers = objects.policies.iter().flat_map(policy::peers);
    let blocks =
        peers.flat_map(|peer| strings(peer, "ipBlock.except").chain([text(peer, "ipBlock.cidr")]));
    let listed = parties.iter().filter_map(|party| match party {
        Party::Addresses(cidr) => Some(*cidr),
        Party::Pods { .. } => None,
    });
    let cidrs = listed.chain(blocks.filter_map(|cidr| cidr.parse::<Ipv4Net>().ok()));
    let edges = cidrs.flat_map(|cidr| {
        let (first, last) = (cidr.network().to_bits(), cidr.broadcast().to_bits());
        [first, last, first.saturating_sub(1), last.saturating_add(1)]
    });
    edges.map(Ipv4Addr::from).collect()
}
