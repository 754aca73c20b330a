//! The plugin DefaultPreemption: finds Pods of lower priority whose removal lets a Pod fit.

use std::cmp::Reverse;
use std::iter::repeat_n;
use std::sync::Arc;

use kube_api::object::{self, at, int, text};
use kube_api::selector::LabelSelector;
use serde_json::Value;

use crate::cache::{NodeInfo, PodInfo};
use crate::filter::{Context, Filters, Reason, summary};

/// The reason in a victim's condition `DisruptionTarget`.
pub(crate) const REASON: &str = "PreemptionByScheduler";

/// A node on which the Pod would fit without the victims.
pub(crate) struct Candidate {
    pub node: String,
    /// The most important first.
    pub victims: Vec<Arc<PodInfo>>,
    /// How many victims a PodDisruptionBudget protects.
    violations: usize,
}

impl Candidate {
    /// The candidate with the lowest cost is chosen.
    fn cost(&self) -> impl Ord + use<> {
        let priorities = || self.victims.iter().map(|victim| victim.priority);
        // The offset makes each further victim raise the sum, even with a negative priority.
        let sum: i64 = priorities().map(|priority| priority + (1 << 31)).sum();
        let started = self.victims.first().map(|victim| start_time(victim));
        let count = self.victims.len();
        (
            self.violations,
            priorities().max(),
            sum,
            count,
            Reverse(started),
        )
    }
}

/// A Pod that hasn't started counts as the youngest.
fn start_time(pod: &PodInfo) -> i64 {
    kube_api::time::parse(text(&pod.json, "status.startTime")).unwrap_or(i64::MAX)
}

fn sort_by_importance(pods: &mut [&Arc<PodInfo>]) {
    pods.sort_by_cached_key(|pod| (Reverse(pod.priority), start_time(pod)));
}

/// Why the Pod may not preempt now, if so.
pub(crate) fn why_ineligible(
    context: Context<'_>,
    rejected: &[(&NodeInfo, Reason)],
) -> Option<&'static str> {
    let pod = context.pod;
    if text(&pod.json, "spec.preemptionPolicy") == "Never" {
        return Some("not eligible due to preemptionPolicy=Never.");
    }
    let (node, reason) = (rejected.iter()).find(|(node, _)| node.name == pod.nominated_node())?;
    let is_victim = |other: &Arc<PodInfo>| {
        let condition = object::condition(&other.json, "DisruptionTarget");
        other.priority < pod.priority
            && other.is_deleting
            && condition.is_some_and(|found| found["status"] == "True" && found["reason"] == REASON)
    };
    (reason.preemption_may_help() && node.pods.values().any(is_victim))
        .then_some("not eligible due to a terminating pod on the nominated node.")
}

/// The best candidate among the rejected nodes, or why there is none.
pub(crate) fn find(
    filters: &Filters<'_>,
    rejected: &[(&NodeInfo, Reason)],
) -> Result<Candidate, String> {
    let Context { cache, profile, .. } = filters.context;
    let hopeful = rejected.iter().filter(|(_, why)| why.preemption_may_help());
    let nodes = Vec::from_iter(hopeful.filter_map(|(node, _)| cache.nodes.get(&node.name)));
    let enough = nodes.len() * profile.args.min_candidates_percent / 100;
    let enough = enough.max(profile.args.min_candidates);
    let budgets = filters.context.stores.budgets.all();
    let (mut candidates, mut messages) = (Vec::new(), Vec::new());
    for node in &nodes {
        match select_victims(filters, node, &budgets) {
            Ok(candidate) => candidates.push(candidate),
            Err(why) => messages.extend(why),
        }
        if candidates.len() >= enough && candidates.iter().any(|found| found.violations == 0) {
            break;
        }
    }
    let best = candidates.into_iter().min_by_key(Candidate::cost);
    best.ok_or_else(|| {
        messages.extend(not_helpful(cache.nodes.len() - nodes.len()));
        summary(cache.nodes.len(), messages)
    })
}

/// The messages for nodes on which removing Pods would change nothing.
pub(crate) fn not_helpful(nodes: usize) -> impl Iterator<Item = String> {
    repeat_n("Preemption is not helpful for scheduling".to_owned(), nodes)
}

/// Removes all Pods of lower priority, then puts back as many as fit: first those that a budget
/// protects, and among them the more important ones.
fn select_victims<'a>(
    filters: &Filters<'a>,
    node: &'a NodeInfo,
    budgets: &[Arc<Value>],
) -> Result<Candidate, Vec<String>> {
    let priority = filters.context.pod.priority;
    let mut lower = Vec::from_iter(node.pods.values().filter(|pod| pod.priority < priority));
    if lower.is_empty() {
        return Err(vec!["No preemption victims found for incoming pod".into()]);
    }
    let fits_without = |pods: &[&'a Arc<PodInfo>]| {
        let changes = Vec::from_iter(pods.iter().map(|&pod| (&**pod, -1)));
        filters.check(node, &changes)
    };
    fits_without(&lower).map_err(|reason| reason.messages())?;
    sort_by_importance(&mut lower);
    let (protected, others) = split_by_budgets(&lower, budgets);
    let mut victims = lower;
    for pod in protected.iter().chain(&others) {
        let mut fewer = victims.clone();
        fewer.retain(|victim| victim.key != pod.key);
        if fits_without(&fewer).is_ok() {
            victims = fewer;
        }
    }
    let is_victim = |pod: &&&PodInfo| victims.iter().any(|victim| victim.key == pod.key);
    Ok(Candidate {
        node: node.name.clone(),
        violations: protected.iter().filter(is_victim).count(),
        victims: victims.into_iter().cloned().collect(),
    })
}

/// The Pods whose removal, in this order, would exceed a budget, and the others.
fn split_by_budgets<'a>(
    pods: &[&'a Arc<PodInfo>],
    budgets: &[Arc<Value>],
) -> (Vec<&'a PodInfo>, Vec<&'a PodInfo>) {
    let mut remaining = Vec::from_iter(budgets.iter().map(|budget| {
        let selector = LabelSelector::from_object(at(budget, "spec.selector"));
        let allowed = int(budget, "status.disruptionsAllowed").unwrap_or(0);
        (budget, selector, allowed)
    }));
    pods.iter().map(|&pod| &**pod).partition(|pod| {
        remaining.iter_mut().any(|(budget, selector, allowed)| {
            let applies = object::namespace(budget) == pod.namespace
                && pod.labels().is_object()
                && !selector.is_everything()
                && selector.matches(pod.labels())
                // The budget has already been charged for these.
                && at(budget, "status.disruptedPods")[object::name(&pod.json)].is_null();
            *allowed -= i64::from(applies);
            applies && *allowed < 0
        })
    })
}
