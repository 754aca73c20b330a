//! The plugin InterPodAffinity.

use std::collections::{BTreeMap, HashMap};

use kube_client::Informer;

use super::{Context, Reason};
use crate::cache::{Cache, Changes, Group, NodeInfo, PodInfo, Term};

/// Sums by topology key and value.
#[derive(Default)]
struct Domains<'a>(BTreeMap<&'a str, HashMap<&'a str, i64>>);

impl<'a> Domains<'a> {
    /// Adds `weight` for each Pod of the group to the domain that it is in.
    fn add(&mut self, cache: &'a Cache, group: &'a Group, key: &'a str, weight: i64) {
        for (node, count) in cache.nodes_of(group) {
            if let Some(value) = node.label(key) {
                *self.0.entry(key).or_default().entry(value).or_default() += count * weight;
            }
        }
    }

    fn get(&self, key: &str, node: &NodeInfo) -> Option<i64> {
        self.0.get(key)?.get(node.label(key)?).copied()
    }

    /// The sum of all domains that the node is in.
    fn sum(&self, node: &NodeInfo) -> i64 {
        self.0.keys().filter_map(|key| self.get(key, node)).sum()
    }
}

/// Where the Pods are that attract or repel the incoming Pod.
pub(crate) struct Filter<'a> {
    pod: &'a PodInfo,
    namespaces: &'a Informer,
    /// Pods that match all of its required terms.
    wanted: Domains<'a>,
    /// The sum of `wanted`.
    wanted_total: i64,
    /// Pods that match its anti-affinity.
    avoided: Domains<'a>,
    /// Pods whose anti-affinity it matches.
    avoiding: Domains<'a>,
}

impl<'a> Filter<'a> {
    pub(crate) fn new(context: Context<'a>) -> Self {
        let Context { pod, cache, .. } = context;
        let namespaces = &*context.stores.namespaces;
        let [mut wanted, mut avoided, mut avoiding] = [(); 3].map(|()| Domains::default());
        for group in cache.groups_with_terms() {
            for term in &group.sample.terms.forbidden {
                if term.matches(pod, namespaces) {
                    avoiding.add(cache, group, &term.topology_key, 1);
                }
            }
        }
        for term in &pod.terms.forbidden {
            for group in cache.groups() {
                if term.matches(&group.sample, namespaces) {
                    avoided.add(cache, group, &term.topology_key, 1);
                }
            }
        }
        for term in &pod.terms.required {
            for group in cache.groups() {
                if pod.terms.all_required_match(&group.sample, namespaces) {
                    wanted.add(cache, group, &term.topology_key, 1);
                }
            }
        }
        Self {
            pod,
            namespaces,
            wanted_total: wanted.0.values().flat_map(HashMap::values).sum(),
            wanted,
            avoided,
            avoiding,
        }
    }

    pub(crate) fn check(&self, node: &NodeInfo, changes: &Changes<'_>) -> Result<(), Reason> {
        if !self.pod.terms.required.is_empty() && !self.has_affinity(node, changes) {
            return Err(Reason::PodAffinity);
        }
        let conflicts = |owner: &PodInfo, other: &PodInfo| {
            let applies = |term: &&Term| {
                node.label(&term.topology_key).is_some() && term.matches(other, self.namespaces)
            };
            owner.terms.forbidden.iter().filter(applies).count() as i64
        };
        let (mut avoided, mut avoiding) = (self.avoided.sum(node), self.avoiding.sum(node));
        for (other, sign) in changes {
            avoided += sign * conflicts(self.pod, other);
            avoiding += sign * conflicts(other, self.pod);
        }
        match (avoided, avoiding) {
            (1.., _) => Err(Reason::PodAntiAffinity),
            (_, 1..) => Err(Reason::ExistingAntiAffinity),
            _ => Ok(()),
        }
    }

    fn has_affinity(&self, node: &NodeInfo, changes: &Changes<'_>) -> bool {
        let terms = &self.pod.terms;
        let keys = || terms.required.iter().map(|term| term.topology_key.as_str());
        if keys().any(|key| node.label(key).is_none()) {
            return false;
        }
        let matches = |pod: &PodInfo| terms.all_required_match(pod, self.namespaces);
        let changed = changes.iter().filter(|(other, _)| matches(other));
        let added: i64 = changed.map(|(_, sign)| sign).sum();
        // Each Pod has been counted once for each term.
        let count = |key: &str| {
            let terms = keys().filter(|other| *other == key).count() as i64;
            self.wanted.get(key, node).unwrap_or(0) + added * terms
        };
        // The first Pod of a group with affinity to itself may go anywhere.
        let is_first = self.wanted_total + added * terms.required.len() as i64 <= 0;
        keys().all(|key| count(key) > 0) || is_first && matches(self.pod)
    }
}

/// Scores from 0 to 100, by the preferences of the incoming Pod and those of the others.
pub(crate) fn scores(context: Context<'_>, nodes: &[&NodeInfo]) -> Vec<i64> {
    let Context { pod, cache, .. } = context;
    let (args, namespaces) = (&context.profile.args, &*context.stores.namespaces);
    if args.ignores_existing_preferences && pod.terms.preferred.is_empty() {
        return Vec::new();
    }
    let mut domains = Domains::default();
    for term in &pod.terms.preferred {
        for group in cache.groups() {
            if term.matches(&group.sample, namespaces) {
                domains.add(cache, group, &term.topology_key, term.weight);
            }
        }
    }
    for group in cache.groups_with_terms() {
        let terms = &group.sample.terms;
        let required = (terms.required.iter()).map(|term| (term, args.hard_pod_affinity_weight));
        let preferred = terms.preferred.iter().map(|term| (term, term.weight));
        for (term, weight) in required.chain(preferred) {
            if term.matches(pod, namespaces) {
                domains.add(cache, group, &term.topology_key, weight);
            }
        }
    }
    let sums = Vec::from_iter(nodes.iter().map(|node| domains.sum(node)));
    let low = sums.iter().copied().min().unwrap_or(0);
    let range = sums.iter().copied().max().unwrap_or(0) - low;
    let scale = |sum: &i64| 100 * (sum - low) / range.max(1);
    sums.iter().map(scale).collect()
}
