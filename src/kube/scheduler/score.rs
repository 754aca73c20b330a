//! Ranks the nodes that a Pod can run on.

use std::cmp::Reverse;

use kube_api::object::{int, list, text};
use kube_api::placement::{term_matches, tolerates};
use serde_json::Value;

use crate::cache::{NodeInfo, PodInfo};
use crate::config::{Plugin, Point};
use crate::filter::{Context, affinity, resources, spread};

/// The node with the highest weighted sum of scores. Kubernetes breaks ties at random; here the
/// node with fewer Pods wins, and then the first by name, so that labs can be repeated.
pub(crate) fn best<'a>(context: Context<'_>, nodes: &[&'a NodeInfo]) -> Option<&'a NodeInfo> {
    if let [] | [_] = nodes {
        return nodes.first().copied();
    }
    let mut totals = vec![0; nodes.len()];
    for (plugin, weight) in context.profile.plugins(Point::Score) {
        for (total, score) in totals.iter_mut().zip(scores(plugin, context, nodes)) {
            *total += weight * score;
        }
    }
    let ranked = nodes.iter().copied().zip(totals);
    let best = ranked.min_by_key(|&(node, total)| (Reverse(total), node.pods.len(), &node.name));
    best.map(|(node, _)| node)
}

/// A plugin's score for each node, from 0 to 100; none if it has no opinion.
fn scores(plugin: Plugin, context: Context<'_>, nodes: &[&NodeInfo]) -> Vec<i64> {
    let (pod, args) = (context.pod, &context.profile.args);
    let each = |score: &dyn Fn(&NodeInfo) -> i64| Vec::from_iter(nodes.iter().map(|n| score(n)));
    match plugin {
        Plugin::TaintToleration => {
            let counts = normalize(each(&|node| untolerated_preferences(pod, node)));
            counts.iter().map(|count| 100 - count).collect()
        }
        Plugin::NodeAffinity => {
            let path = "spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution";
            let terms = list(&pod.json, path).iter().chain(&args.added_preferred);
            normalize(each(&|node| {
                (terms.clone())
                    .filter(|term| term_matches(&term["preference"], &node.json))
                    .filter_map(|term| int(term, "weight"))
                    .sum()
            }))
        }
        Plugin::NodeResourcesFit => each(&|node| args.fit.score(pod, node)),
        Plugin::NodeResourcesBalancedAllocation => {
            each(&|node| resources::balance_score(&args.balanced, pod, node))
        }
        Plugin::PodTopologySpread => spread::scores(context, nodes),
        Plugin::InterPodAffinity => affinity::scores(context, nodes),
        Plugin::ImageLocality => image_scores(context, nodes),
        _ => Vec::new(),
    }
}

/// Scales the highest value to 100.
fn normalize(values: Vec<i64>) -> Vec<i64> {
    let highest = values.iter().copied().fold(1, i64::max);
    values.iter().map(|value| 100 * value / highest).collect()
}

fn untolerated_preferences(pod: &PodInfo, node: &NodeInfo) -> i64 {
    if !node.has_taints {
        return 0;
    }
    let counts = |taint: &&Value| {
        taint["effect"] == "PreferNoSchedule"
            && !pod.view().tolerations().iter().any(|t| tolerates(t, taint))
    };
    node.view().taints().iter().filter(counts).count() as i64
}

/// Prefers nodes that have the Pod's images. An image counts for less if few nodes have it.
fn image_scores(context: Context<'_>, nodes: &[&NodeInfo]) -> Vec<i64> {
    const MIB: f64 = 1024.0 * 1024.0;
    let (pod, all) = (&context.pod.json, &context.cache.nodes);
    let containers = [
        list(pod, "spec.initContainers"),
        list(pod, "spec.containers"),
    ];
    let images = (containers.into_iter().flatten()).map(|container| text(container, "image"));
    let shares = Vec::from_iter(images.map(|image| {
        let name = match image.rfind(':') > image.rfind('/') {
            true => image.to_owned(),
            false => format!("{image}:latest"),
        };
        let holders = all.values().filter(|node| node.images.contains_key(&name));
        let share = holders.count() as f64 / all.len() as f64;
        (name, share)
    }));
    let (low, high) = (23.0 * MIB, 1000.0 * MIB * shares.len().max(1) as f64);
    let score = |node: &&NodeInfo| {
        let sizes = (shares.iter())
            .filter_map(|(name, share)| Some(*node.images.get(name)? as f64 * share));
        (100.0 * (sizes.sum::<f64>().clamp(low, high) - low) / (high - low)) as i64
    };
    nodes.iter().map(score).collect()
}
