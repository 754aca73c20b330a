//! The plugin PodTopologySpread.

use std::collections::{BTreeMap, HashMap};

use kube_api::object::{self, at, int, list, text};
use kube_api::selector::LabelSelector;
use serde_json::Value;

use super::{Context, Reason, tolerates_node};
use crate::cache::{Changes, NodeInfo, PodInfo};
use crate::topology::HOSTNAME;

struct Constraint<'a> {
    key: &'a str,
    max_skew: i64,
    min_domains: i64,
    honors_affinity: bool,
    honors_taints: bool,
    /// All must match. The API server has already merged `matchLabelKeys` into the selector.
    selectors: Vec<LabelSelector>,
}

impl Constraint<'_> {
    fn selects(&self, pod: &PodInfo) -> bool {
        (self.selectors.iter()).all(|selector| selector.matches(pod.labels()))
    }

    fn counts(&self, incoming: &PodInfo, other: &PodInfo) -> bool {
        other.namespace == incoming.namespace
            && !other.is_deleting
            && self.selects(other)
            && !self.selectors.iter().all(LabelSelector::is_everything)
    }

    fn includes(&self, context: Context<'_>, node: &NodeInfo) -> bool {
        (!self.honors_affinity || context.matches_node_affinity(node))
            && (!self.honors_taints || tolerates_node(context.pod, node))
    }

    /// The sorted IDs of the groups whose Pods count.
    fn groups(&self, context: Context<'_>) -> Vec<u64> {
        let groups = context.cache.groups();
        let counted = groups.filter(|group| self.counts(context.pod, &group.sample));
        let mut ids = Vec::from_iter(counted.map(|group| group.id));
        ids.sort_unstable();
        ids
    }
}

fn own_constraints(pod: &PodInfo) -> &[Value] {
    list(&pod.json, "spec.topologySpreadConstraints")
}

/// The Pod's constraints with this `whenUnsatisfiable`, or the profile's if it has none at all.
fn constraints<'a>(context: Context<'a>, action: &str) -> Vec<Constraint<'a>> {
    let own = own_constraints(context.pod);
    let all = match own {
        [] => &context.profile.args.default_constraints[..],
        _ => own,
    };
    let parse = |item: &'a Value| {
        let selectors = match own {
            [] => Some(default_selectors(context)).filter(|found| !found.is_empty())?,
            _ => vec![LabelSelector::from_object(&item["labelSelector"])],
        };
        Some(Constraint {
            key: text(item, "topologyKey"),
            max_skew: int(item, "maxSkew").unwrap_or(1),
            min_domains: int(item, "minDomains").unwrap_or(1),
            honors_affinity: item["nodeAffinityPolicy"] != "Ignore",
            honors_taints: item["nodeTaintsPolicy"] == "Honor",
            selectors,
        })
    };
    let chosen = all
        .iter()
        .filter(|item| item["whenUnsatisfiable"] == action);
    chosen.filter_map(parse).collect()
}

/// The selectors of the Pod's Services and of its controller.
fn default_selectors(context: Context<'_>) -> Vec<LabelSelector> {
    let Context { pod, stores, .. } = context;
    let services = stores.services.in_namespace(&pod.namespace);
    let mut selectors: Vec<_> = (services.iter())
        .map(|service| LabelSelector::from_map(at(service, "spec.selector")))
        .filter(|selector| selector.matches(pod.labels()))
        .collect();
    let Some(owner) = object::controller_of(&pod.json) else {
        return selectors;
    };
    let (store, parse): (_, fn(&Value) -> LabelSelector) =
        match (text(owner, "apiVersion"), text(owner, "kind")) {
            ("v1", "ReplicationController") => (&stores.controllers, LabelSelector::from_map),
            ("apps/v1", "ReplicaSet") => (&stores.replica_sets, LabelSelector::from_object),
            ("apps/v1", "StatefulSet") => (&stores.stateful_sets, LabelSelector::from_object),
            _ => return selectors,
        };
    let owner = store.get(&format!("{}/{}", pod.namespace, text(owner, "name")));
    selectors.extend(owner.map(|owner| parse(at(&owner, "spec.selector"))));
    selectors
}

fn has_all_keys(constraints: &[Constraint<'_>], node: &NodeInfo) -> bool {
    (constraints.iter()).all(|constraint| node.label(constraint.key).is_some())
}

/// The matching Pods of one constraint.
struct Counts<'a> {
    by_domain: HashMap<&'a str, i64>,
    /// The lowest count and the second lowest.
    lowest: [i64; 2],
}

/// The constraints with `DoNotSchedule`.
pub(crate) struct Filter<'a> {
    context: Context<'a>,
    constraints: Vec<Constraint<'a>>,
    counts: Vec<Counts<'a>>,
}

impl<'a> Filter<'a> {
    pub(crate) fn new(context: Context<'a>) -> Self {
        let constraints = constraints(context, "DoNotSchedule");
        let count = |constraint: &Constraint<'a>| {
            let groups = constraint.groups(context);
            let mut by_domain = HashMap::new();
            for node in context.cache.nodes.values() {
                if has_all_keys(&constraints, node) && constraint.includes(context, node) {
                    let domain = node.label(constraint.key).unwrap_or("");
                    *by_domain.entry(domain).or_insert(0) += node.count(&groups);
                }
            }
            let lowest = by_domain.values().fold([i64::MAX; 2], |[a, b], &count| {
                [a.min(count), b.min(a.max(count))]
            });
            Counts { by_domain, lowest }
        };
        Self {
            context,
            counts: constraints.iter().map(count).collect(),
            constraints,
        }
    }

    pub(crate) fn check(&self, node: &NodeInfo, changes: &Changes<'_>) -> Result<(), Reason> {
        let pod = self.context.pod;
        for (constraint, counts) in self.constraints.iter().zip(&self.counts) {
            let domain = node.label(constraint.key).ok_or(Reason::SpreadLabel)?;
            let mut count = counts.by_domain.get(domain).copied().unwrap_or(0);
            let [mut lowest, second] = counts.lowest;
            if !changes.is_empty()
                && has_all_keys(&self.constraints, node)
                && constraint.includes(self.context, node)
            {
                let elsewhere = if count == lowest { second } else { lowest };
                let counted = (changes.iter()).filter(|(other, _)| constraint.counts(pod, other));
                count += counted.map(|(_, sign)| sign).sum::<i64>();
                lowest = elsewhere.min(count);
            }
            if (counts.by_domain.len() as i64) < constraint.min_domains.max(1) {
                lowest = 0;
            }
            if count + i64::from(constraint.selects(pod)) - lowest > constraint.max_skew {
                return Err(Reason::Spread);
            }
        }
        Ok(())
    }
}

/// Scores from 0 to 100, by the constraints with `ScheduleAnyway`.
pub(crate) fn scores(context: Context<'_>, nodes: &[&NodeInfo]) -> Vec<i64> {
    let constraints = constraints(context, "ScheduleAnyway");
    // The system's defaults also apply to nodes that have no zone.
    let is_lenient =
        context.profile.args.has_system_constraints && own_constraints(context.pod).is_empty();
    let is_scored = |node: &NodeInfo| is_lenient || has_all_keys(&constraints, node);
    let mut penalties = Vec::from_iter(nodes.iter().map(|node| is_scored(node).then_some(0.0)));
    for constraint in &constraints {
        let groups = constraint.groups(context);
        let count_on = |node: &NodeInfo| match node.count(&groups) {
            count @ 1.. if is_scored(node) && constraint.includes(context, node) => count,
            _ => 0,
        };
        let scored = nodes.iter().filter(|node| is_scored(node));
        // Nodes without the label share a domain.
        let domain = |node| NodeInfo::label(node, constraint.key).unwrap_or("");
        let mut by_domain = BTreeMap::new();
        let domains = if constraint.key == HOSTNAME {
            scored.count()
        } else {
            by_domain.extend(scored.map(|node| (domain(node), 0)));
            for node in context.cache.nodes.values() {
                if let count @ 1.. = count_on(node)
                    && let Some(sum) = by_domain.get_mut(domain(node))
                {
                    *sum += count;
                }
            }
            by_domain.len()
        };
        let weight = (domains as f64 + 2.0).ln();
        for (node, penalty) in nodes.iter().zip(&mut penalties) {
            if let (Some(penalty), Some(label)) = (penalty, node.label(constraint.key)) {
                let count = by_domain.get(label).copied();
                let count = count.unwrap_or_else(|| count_on(node));
                *penalty += count as f64 * weight + (constraint.max_skew - 1) as f64;
            }
        }
    }
    let round = |penalty: Option<f64>| Some(penalty?.round() as i64);
    let penalties = Vec::from_iter(penalties.into_iter().map(round));
    let low = penalties.iter().flatten().copied().min().unwrap_or(0);
    let high = penalties.iter().flatten().copied().max().unwrap_or(0);
    let scale = |penalty| match penalty {
        None => 0,
        Some(_) if high == 0 => 100,
        Some(penalty) => 100 * (high + low - penalty) / high,
    };
    penalties.into_iter().map(scale).collect()
}
