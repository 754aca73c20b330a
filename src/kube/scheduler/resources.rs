//! The plugins NodeResourcesFit and NodeResourcesBalancedAllocation.

use std::collections::BTreeMap;

use kube_api::object::{self, list};
use kube_api::pod_resources;
use serde_json::{Value, json};

use crate::cache::{Changes, NodeInfo, PodInfo};
use crate::filter::Reason;

/// Millicores of CPU, and whole units of other resources. Sums of these can't overflow.
#[derive(Default, PartialEq)]
pub struct Amounts(BTreeMap<String, i128>);

impl Amounts {
    pub fn new(quantities: pod_resources::Amounts) -> Self {
        let amounts = quantities.into_iter().map(|(name, quantity)| {
            let amount = match name.as_str() {
                "cpu" => quantity.milli(),
                _ => quantity.value(),
            };
            (name, i128::from(amount))
        });
        Self(amounts.collect())
    }

    /// A Pod's requests with a default for each missing one, so that such Pods spread too.
    pub fn for_scoring(pod: &Value) -> Self {
        let spec = &pod["spec"];
        let mut copy = json!({"resources": spec["resources"], "overhead": spec["overhead"]});
        for group in ["containers", "initContainers"] {
            let containers = list(spec, group).iter().map(|container| {
                let mut requests = container["resources"]["requests"].clone();
                object::set_default(&mut requests, "cpu", json!("100m"));
                object::set_default(&mut requests, "memory", json!("200Mi"));
                let policy = &container["restartPolicy"];
                json!({"restartPolicy": policy, "resources": {"requests": requests}})
            });
            copy[group] = containers.collect();
        }
        Self::new(pod_resources::requests(&json!({"spec": copy})))
    }

    pub fn get(&self, name: &str) -> i128 {
        self.0.get(name).copied().unwrap_or(0)
    }

    pub fn add(&mut self, other: &Self, sign: i128) {
        for (name, amount) in &other.0 {
            *self.0.entry(name.clone()).or_default() += sign * amount;
        }
    }
}

/// How a resource's utilisation is scored.
pub enum Strategy {
    LeastAllocated,
    MostAllocated,
    /// Points of utilisation and score, both from 0 to 100, with straight lines between them.
    RequestedToCapacityRatio(Vec<(i128, i128)>),
}

/// The arguments of NodeResourcesFit.
pub struct Fit {
    pub strategy: Strategy,
    pub weights: Vec<(String, i128)>,
    pub ignored: Vec<String>,
    pub ignored_groups: Vec<String>,
}

impl Fit {
    fn ignores(&self, name: &str) -> bool {
        name.split_once('/').is_some_and(|(group, _)| {
            !group.ends_with("kubernetes.io")
                && (self.ignored.iter().any(|ignored| ignored == name)
                    || self.ignored_groups.iter().any(|ignored| ignored == group))
        })
    }

    pub fn filter(
        &self,
        pod: &PodInfo,
        node: &NodeInfo,
        changes: &Changes<'_>,
    ) -> Result<(), Reason> {
        let added: i64 = changes.iter().map(|(_, sign)| sign).sum();
        let count = node.pods.len() as i128 + i128::from(added);
        let too_many_pods = count >= node.allocatable.get("pods");
        let (mut insufficient, mut fits_empty_node) = (Vec::new(), true);
        for (name, &wanted) in &pod.requests.0 {
            let mut taken = node.requested.get(name);
            for (other, sign) in changes {
                taken += other.requests.get(name) * i128::from(*sign);
            }
            let allocatable = node.allocatable.get(name);
            if wanted > 0 && taken + wanted > allocatable && !self.ignores(name) {
                insufficient.push(name.clone());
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

    pub fn score(&self, pod: &PodInfo, node: &NodeInfo) -> i64 {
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
pub fn balance_score(names: &[String], pod: &PodInfo, node: &NodeInfo) -> i64 {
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
