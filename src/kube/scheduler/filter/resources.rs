//! The plugins NodeResourcesFit and NodeResourcesBalancedAllocation.

use super::Reason;
use crate::cache::{Changes, NodeInfo, PodInfo};
use crate::config::{Fit, Strategy};

impl Fit {
    fn ignores(&self, name: &str) -> bool {
        name.split_once('/').is_some_and(|(group, _)| {
            !group.ends_with("kubernetes.io")
                && (self.ignored.iter().any(|ignored| ignored == name)
                    || self.ignored_groups.iter().any(|ignored| ignored == group))
        })
    }

    pub(crate) fn filter(
        &self,
        pod: &PodInfo,
        node: &NodeInfo,
        changes: &Changes<'_>,
    ) -> Result<(), Reason> {
        let added: i64 = changes.iter().map(|(_, sign)| sign).sum();
        let count = node.pods.len() as i128 + i128::from(added);
        let too_many_pods = count >= node.allocatable.get("pods");
        let (mut insufficient, mut fits_empty_node) = (Vec::new(), true);
        for (name, wanted) in pod.requests.iter() {
            let mut taken = node.requested.get(name);
            for (other, sign) in changes {
                taken += other.requests.get(name) * i128::from(*sign);
            }
            let allocatable = node.allocatable.get(name);
            if wanted > 0 && taken + wanted > allocatable && !self.ignores(name) {
                insufficient.push(name.to_owned());
                fits_empty_node &= wanted <= allocatable;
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

    pub(crate) fn score(&self, pod: &PodInfo, node: &NodeInfo) -> i64 {
        let is_ratio = matches!(self.strategy, Strategy::RequestedToCapacityRatio(_));
        let (mut total, mut weights) = (0, 0);
        for (name, weight) in &self.weights {
            let Some(capacity) = scored_capacity(name, pod, node) else {
                continue;
            };
            let used = node.scored_requested.get(name) + pod.scored_requests.get(name);
            let used = used.clamp(0, capacity);
            let score = match &self.strategy {
                Strategy::LeastAllocated => (capacity - used) * 100 / capacity,
                Strategy::MostAllocated => used * 100 / capacity,
                Strategy::RequestedToCapacityRatio(shape) => {
                    interpolate(shape, used * 100 / capacity)
                }
            };
            if score > 0 || !is_ratio {
                total += score * weight;
                weights += weight;
            }
        }
        let rounding = if is_ratio { weights / 2 } else { 0 };
        ((total + rounding) / weights.max(1)) as i64
    }
}

/// `None` if the node lacks the resource, or it is a special one that the Pod doesn't request.
fn scored_capacity(name: &str, pod: &PodInfo, node: &NodeInfo) -> Option<i128> {
    let counts =
        matches!(name, "cpu" | "memory" | "ephemeral-storage") || pod.requests.get(name) > 0;
    Some(node.allocatable.get(name)).filter(|capacity| counts && *capacity > 0)
}

fn interpolate(shape: &[(i128, i128)], x: i128) -> i128 {
    match shape.iter().position(|point| x <= point.0) {
        Some(0) => shape[0].1,
        Some(next) => {
            let ((x0, y0), (x1, y1)) = (shape[next - 1], shape[next]);
            y0 + (y1 - y0) * (x - x0) / (x1 - x0)
        }
        None => shape.last().map_or(0, |point| point.1),
    }
}

/// Above 75 if the Pod makes the utilisation of the node's resources more even.
pub(crate) fn balance_score(names: &[String], pod: &PodInfo, node: &NodeInfo) -> i64 {
    let balance = |pods: i128| {
        let fractions = Vec::from_iter(names.iter().filter_map(|name| {
            let used = node.requested.get(name) + pods * pod.requests.get(name);
            Some((used as f64 / scored_capacity(name, pod, node)? as f64).clamp(0.0, 1.0))
        }));
        let deviation = match fractions[..] {
            [] | [_] => 0.0,
            [a, b] => (a - b).abs() / 2.0,
            _ => {
                let count = fractions.len() as f64;
                let mean = fractions.iter().sum::<f64>() / count;
                (fractions.iter().map(|f| (f - mean).powi(2)).sum::<f64>() / count).sqrt()
            }
        };
        ((1.0 - deviation) * 100.0) as i64
    };
    50 + (50 + balance(1) - balance(0)) / 2
}
