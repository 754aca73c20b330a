//! What Pods request and nodes offer.

use std::collections::BTreeMap;

use kube_api::object::{self, list};
use kube_api::pod_resources;
use serde_json::{Value, json};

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

    pub fn iter(&self) -> impl Iterator<Item = (&String, &i128)> {
        self.0.iter()
    }

    pub fn add(&mut self, other: &Self, sign: i128) {
        for (name, amount) in &other.0 {
            *self.0.entry(name.clone()).or_default() += sign * amount;
        }
    }
}
