//! Rules out the nodes that a Pod can't run on. Source of the messages:
//! `pkg/scheduler/framework/plugins` (1.37).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kube_api::object::{at, list, strings};
use kube_api::placement::{self, affinity_matches, selects, tolerates, untolerated};
use serde_json::json;

use self::volumes::Volumes;
use crate::cache::{Cache, Changes, NodeInfo, PodInfo};
use crate::claims::VolumeConflict;
use crate::config::{Plugin, Point, Profile};
use crate::stores::Stores;

pub(crate) mod affinity;
pub(crate) mod resources;
pub(crate) mod spread;
mod volumes;

const REQUIRED_NODES: &str =
    "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution";

/// A Pod to place, and everything that the decision depends on.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub pod: &'a PodInfo,
    pub profile: &'a Profile,
    pub cache: &'a Cache,
    pub stores: &'a Stores,
    has_node_affinity: bool,
}

impl<'a> Context<'a> {
    pub(crate) fn new(
        pod: &'a PodInfo,
        profile: &'a Profile,
        cache: &'a Cache,
        stores: &'a Stores,
    ) -> Self {
        let has = |path| !at(&pod.json, path).is_null();
        Self {
            pod,
            profile,
            cache,
            stores,
            has_node_affinity: has("spec.nodeSelector") || has(REQUIRED_NODES),
        }
    }

    pub(crate) fn matches_node_affinity(self, node: &NodeInfo) -> bool {
        !self.has_node_affinity || affinity_matches(&self.pod.json, &node.json)
    }
}

pub(crate) fn tolerates_node(pod: &PodInfo, node: &NodeInfo) -> bool {
    !node.has_taints || untolerated(&pod.json, &node.json, &["NoSchedule", "NoExecute"]).is_none()
}

/// Why a node is ruled out.
pub(crate) enum Reason {
    /// The Pod's affinity lists other nodes by name.
    NotListed,
    Unschedulable,
    UntoleratedTaint,
    AddedAffinity,
    NodeAffinity,
    PortConflict,
    Resources {
        too_many_pods: bool,
        insufficient: Vec<String>,
        fits_empty_node: bool,
    },
    Volumes(VolumeConflict),
    VolumeZone,
    SpreadLabel,
    Spread,
    PodAffinity,
    PodAntiAffinity,
    ExistingAntiAffinity,
}

impl Reason {
    /// Whether removing other Pods could make the node feasible.
    pub(crate) fn preemption_may_help(&self) -> bool {
        matches!(
            self,
            Self::PortConflict
                | Self::Resources {
                    fits_empty_node: true,
                    ..
                }
                | Self::Volumes(VolumeConflict::InUse)
                | Self::Spread
                | Self::PodAntiAffinity
                | Self::ExistingAntiAffinity
        )
    }

    /// Whether placing other Pods could make the node feasible.
    pub(crate) fn other_pods_may_help(&self) -> bool {
        matches!(self, Self::Spread | Self::PodAffinity)
    }

    /// Only resources can have more than one.
    pub(crate) fn messages(&self) -> Vec<String> {
        let message = match self {
            Self::NotListed => "node(s) didn't satisfy plugin(s) [NodeAffinity]",
            Self::Unschedulable => "node(s) were unschedulable",
            Self::UntoleratedTaint => "node(s) had untolerated taint(s)",
            Self::AddedAffinity => "node(s) didn't match scheduler-enforced node affinity",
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
            Self::VolumeZone => "node(s) had no available volume zone",
            Self::SpreadLabel => {
                "node(s) didn't match pod topology spread constraints (missing required label)"
            }
            Self::Spread => "node(s) didn't match pod topology spread constraints",
            Self::PodAffinity => "node(s) didn't match pod affinity rules",
            Self::PodAntiAffinity => "node(s) didn't match pod anti-affinity rules",
            Self::ExistingAntiAffinity => {
                "node(s) didn't satisfy existing pods anti-affinity rules"
            }
        };
        vec![message.to_owned()]
    }
}

/// `0/3 nodes are available: 1 first message, 2 second message.`
pub(crate) fn summary(nodes: usize, messages: impl IntoIterator<Item = String>) -> String {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for message in messages {
        *counts.entry(message).or_default() += 1;
    }
    let mut parts = Vec::from_iter(counts.iter().map(|(why, count)| format!("{count} {why}")));
    parts.sort();
    format!("0/{nodes} nodes are available: {}.", parts.join(", "))
}

/// A profile's filters, prepared for one Pod.
pub(crate) struct Filters<'a> {
    pub context: Context<'a>,
    pub volumes: Volumes,
    listed_nodes: Option<BTreeSet<&'a str>>,
    has_ports: bool,
    spread: spread::Filter<'a>,
    affinity: affinity::Filter<'a>,
    /// By node, the Pods of at least the same priority for which room is being made.
    nominated: HashMap<&'a str, Vec<(&'a PodInfo, i64)>>,
}

impl<'a> Filters<'a> {
    /// Fails with the reason why the Pod can't run on any node.
    pub(crate) fn new(context: Context<'a>) -> Result<Self, String> {
        let Context { pod, profile, .. } = context;
        let listed_nodes =
            listed_nodes(pod).filter(|_| profile.has(Point::PreFilter, Plugin::NodeAffinity));
        if listed_nodes.as_ref().is_some_and(BTreeSet::is_empty) {
            return Err("pod affinity terms conflict".to_owned());
        }
        let mut nominated: HashMap<_, Vec<_>> = HashMap::new();
        for other in context.cache.nominated.values() {
            if other.priority >= pod.priority && other.key != pod.key {
                let here = nominated.entry(other.nominated_node()).or_default();
                here.push((&**other, 1));
            }
        }
        Ok(Self {
            context,
            volumes: Volumes::new(context)?,
            listed_nodes,
            has_ports: placement::ports_conflict(&pod.json, &pod.json),
            spread: spread::Filter::new(context),
            affinity: affinity::Filter::new(context),
            nominated,
        })
    }

    /// Whether the Pod fits after these changes, both with the nominated Pods and without them.
    pub(crate) fn check(&self, node: &NodeInfo, changes: &Changes<'a>) -> Result<(), Reason> {
        if let Some(names) = &self.listed_nodes
            && !names.contains(node.name.as_str())
        {
            return Err(Reason::NotListed);
        }
        let run_all = |changes: &Changes<'_>| {
            let mut plugins = self.context.profile.plugins(Point::Filter);
            plugins.try_for_each(|(plugin, _)| self.run(plugin, node, changes))
        };
        if let Some(nominated) = self.nominated.get(node.name.as_str()) {
            run_all(&[changes, &nominated[..]].concat())?;
        }
        run_all(changes)
    }

    fn run(&self, plugin: Plugin, node: &NodeInfo, changes: &Changes<'_>) -> Result<(), Reason> {
        let (pod, args) = (self.context.pod, &self.context.profile.args);
        match plugin {
            Plugin::NodeUnschedulable if node.is_unschedulable && !tolerates_cordon(pod) => {
                Err(Reason::Unschedulable)
            }
            Plugin::TaintToleration if !tolerates_node(pod, node) => Err(Reason::UntoleratedTaint),
            Plugin::NodeAffinity if !selects(&args.added_required, &node.json) => {
                Err(Reason::AddedAffinity)
            }
            Plugin::NodeAffinity if !self.context.matches_node_affinity(node) => {
                Err(Reason::NodeAffinity)
            }
            Plugin::NodePorts if self.has_ports && has_port_conflict(pod, node, changes) => {
                Err(Reason::PortConflict)
            }
            Plugin::NodeResourcesFit => args.fit.filter(pod, node, changes),
            Plugin::VolumeRestrictions => self.volumes.check_users(changes),
            Plugin::VolumeBinding => self.volumes.reservations(node).map(drop),
            Plugin::VolumeZone => self.volumes.check_zone(node),
            Plugin::PodTopologySpread => self.spread.check(node, changes),
            Plugin::InterPodAffinity => self.affinity.check(node, changes),
            _ => Ok(()),
        }
    }
}

/// The nodes that the Pod's affinity names, if each of its terms names some.
fn listed_nodes(pod: &PodInfo) -> Option<BTreeSet<&str>> {
    let terms = list(at(&pod.json, REQUIRED_NODES), "nodeSelectorTerms");
    let mut all = BTreeSet::new();
    for term in terms {
        let fields = list(term, "matchFields").iter();
        let names = (fields.filter(|field| field["operator"] == "In"))
            .map(|field| BTreeSet::from_iter(strings(field, "values")));
        all.extend(names.reduce(|a, b| &a & &b)?);
    }
    (!terms.is_empty()).then_some(all)
}

fn tolerates_cordon(pod: &PodInfo) -> bool {
    let cordon = json!({"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"});
    (pod.view().tolerations().iter()).any(|toleration| tolerates(toleration, &cordon))
}

fn has_port_conflict(pod: &PodInfo, node: &NodeInfo, changes: &Changes<'_>) -> bool {
    let present = node.pods.values().map(|other| (&**other, 1));
    let conflicts = (present.chain(changes.iter().copied()))
        .filter(|(other, _)| placement::ports_conflict(&pod.json, &other.json));
    conflicts.map(|(_, sign)| sign).sum::<i64>() > 0
}
