//! What Pods request and nodes offer.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use kube_api::pod_resources;
use serde_json::{Value, json};

/// Millicores of CPU, and whole units of other resources. Sums of these can't overflow.
#[derive(Default, PartialEq)]
pub(crate) struct Amounts {
    // A decision reads the first three for every node.
    cpu: i128,
    memory: i128,
    pods: i128,
    others: BTreeMap<String, i128>,
}

impl Amounts {
    pub(crate) fn new(quantities: pod_resources::Amounts) -> Self {
        let mut amounts = Self::default();
        for (name, quantity) in quantities {
            let amount = match name.as_str() {
                "cpu" => quantity.milli(),
                _ => quantity.value(),
            };
            *amounts.get_mut(&name) = amount.into();
        }
        amounts
    }

    /// A Pod's requests with a default for each missing one, so that such Pods spread too.
    pub(crate) fn for_scoring(pod: &Value) -> Self {
        static DEFAULTS: LazyLock<pod_resources::Amounts> = LazyLock::new(|| {
            pod_resources::read(&json!({"all": {"cpu": "100m", "memory": "200Mi"}}), "all")
        });
        Self::new(pod_resources::requests_in_use(pod, &DEFAULTS))
    }

    #[inline]
    pub(crate) fn get(&self, name: &str) -> i128 {
        match name {
            "cpu" => self.cpu,
            "memory" => self.memory,
            "pods" => self.pods,
            _ => self.others.get(name).copied().unwrap_or(0),
        }
    }

    fn get_mut(&mut self, name: &str) -> &mut i128 {
        match name {
            "cpu" => &mut self.cpu,
            "memory" => &mut self.memory,
            "pods" => &mut self.pods,
            _ => self.others.entry(name.to_owned()).or_default(),
        }
    }

    /// The amounts by name. Some may be zero.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, i128)> {
        let common = [
            ("cpu", self.cpu),
            ("memory", self.memory),
            ("pods", self.pods),
        ];
        let others = self.others.iter();
        (common.into_iter()).chain(others.map(|(name, amount)| (name.as_str(), *amount)))
    }

    pub(crate) fn add(&mut self, other: &Self, sign: i128) {
        for (name, amount) in other.iter() {
            *self.get_mut(name) += sign * amount;
        }
    }
}
