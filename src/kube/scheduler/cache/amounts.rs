//! What Pods request and nodes offer.

use std::collections::BTreeMap;
use std::sync::LazyLock;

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
        static DEFAULTS: LazyLock<pod_resources::Amounts> = LazyLock::new(|| {
            pod_resources::read(&json!({"all": {"cpu": "100m", "memory": "200Mi"}}), "all")
        });
        Self::new(pod_resources::requests_in_use(pod, &DEFAULTS))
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
