//! `until`: what setup steps and faults can wait for.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{defaults, kube_names, table::Table};

/// A condition of an object.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Until {
    /// The object, such as `deploy/web`.
    pub object: String,
    /// The object's namespace.
    #[serde(default = "defaults::namespace")]
    pub namespace: String,
    /// The condition, such as `Available` or `Ready`.
    pub condition: String,
}

impl Until {
    /// Validates the key `until` of `parent`.
    pub(crate) fn validate(&self, parent: &Table<'_>) {
        let table = parent.child("until");
        kube_names::require_object(&table, "object", &self.object);
        kube_names::require_condition(&table, &self.condition);
    }
}
