//! Decides what happens to one Pod, without IO.

use std::sync::Arc;

use serde_json::Value;

use crate::cache::NodeInfo;
use crate::claims::{Claim, Reservation};
use crate::config::{Plugin, Point};
use crate::filter::{Context, Filters, Reason, summary};
use crate::preemption::{self, Candidate};
use crate::score;

/// Smaller clusters are always searched completely.
const MIN_NODES_TO_FIND: usize = 100;

/// The node for a Pod.
pub(crate) struct Placement {
    pub node: Arc<Value>,
    pub claims: Vec<Claim>,
    pub reservations: Vec<Reservation>,
}

/// A Pod fits on no node.
pub(crate) struct Failure {
    pub message: String,
    pub nomination: Nomination,
    /// Whether placing other Pods could help.
    pub waits_for_pods: bool,
}

/// What becomes of the Pod's `nominatedNodeName`.
pub(crate) enum Nomination {
    Keep,
    Clear,
    Preempt(Candidate),
}

/// `next_node` is where the search starts. It moves on, so that all nodes of a large cluster get
/// their turn.
pub(crate) fn decide(context: Context<'_>, next_node: &mut usize) -> Result<Placement, Failure> {
    let nodes = &context.cache.nodes;
    let total = nodes.len();
    if total == 0 {
        return Err(Failure {
            message: "no nodes available to schedule pods".to_owned(),
            nomination: Nomination::Clear,
            waits_for_pods: false,
        });
    }
    let filters = Filters::new(context).map_err(|why| {
        let message = format!("0/{total} nodes are available: {why}.");
        fail(context, message, &[], || {
            Err(summary(total, preemption::not_helpful(total)))
        })
    })?;
    let nominated = nodes.get(context.pod.nominated_node());
    let mut feasible = Vec::from_iter(nominated.filter(|node| filters.check(node, &[]).is_ok()));
    let mut rejected = Vec::new();
    if feasible.is_empty() {
        let enough = nodes_to_find(total, context.profile.nodes_to_score_percent);
        for node in nodes.values().cycle().skip(*next_node % total).take(total) {
            match filters.check(node, &[]) {
                Ok(()) => feasible.push(node),
                Err(reason) => rejected.push((node, reason)),
            }
            if feasible.len() == enough {
                break;
            }
        }
        *next_node = (*next_node + feasible.len() + rejected.len()) % total;
    }
    if let Some(node) = score::best(context, &feasible) {
        let mut volumes = filters.volumes;
        if !context.profile.has(Point::PreBind, Plugin::VolumeBinding) {
            volumes.claims.clear();
        }
        return Ok(Placement {
            node: Arc::clone(&node.json),
            reservations: volumes.reservations(node).unwrap_or_default(),
            claims: volumes.claims,
        });
    }
    let message = summary(total, rejected.iter().flat_map(|(_, why)| why.messages()));
    Err(fail(context, message, &rejected, || {
        preemption::find(&filters, &rejected)
    }))
}

/// How many feasible nodes are enough. With 0 percent, the share shrinks as the cluster grows.
fn nodes_to_find(total: usize, percent: usize) -> usize {
    let percent = match percent {
        0 => 50_usize.saturating_sub(total / 125).max(5),
        _ => percent,
    };
    (total * percent / 100).max(MIN_NODES_TO_FIND)
}

fn fail(
    context: Context<'_>,
    mut message: String,
    rejected: &[(&NodeInfo, Reason)],
    find_victims: impl FnOnce() -> Result<Candidate, String>,
) -> Failure {
    let mut nomination = Nomination::Clear;
    if (context.profile).has(Point::PostFilter, Plugin::DefaultPreemption) {
        message += " preemption: ";
        if let Some(why) = preemption::why_ineligible(context, rejected) {
            message += why;
            nomination = Nomination::Keep;
        } else {
            match find_victims() {
                Ok(found) => {
                    message += &format!(
                        "found a potential placement for pod on node {}, preempting {} victims",
                        found.node,
                        found.victims.len()
                    );
                    nomination = Nomination::Preempt(found);
                }
                Err(why) => message += &why,
            }
        }
    }
    Failure {
        message,
        nomination,
        waits_for_pods: rejected.iter().any(|(_, why)| why.other_pods_may_help()),
    }
}
