//! Objects that the grader sees in the place of stored ones, for `verify --mutate`.

use std::collections::BTreeMap;

use kube_api::object::{copy, uid};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What to show instead of an object, by its UID. `None` hides it. Empty for a real grade.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Substitutes(pub BTreeMap<String, Option<Value>>);

impl Substitutes {
    /// Replaces an object, or the items of a list. `None` if the object is hidden.
    pub(crate) fn apply(&self, mut object: Value) -> Option<Value> {
        if let Some(substitute) = self.0.get(uid(&object)) {
            let mut substitute = substitute.clone()?;
            copy(&object, &mut substitute, "metadata.resourceVersion");
            return Some(substitute);
        }
        if let Some(Value::Array(items)) = object.get_mut("items") {
            let stored = std::mem::take(items).into_iter();
            items.extend(stored.filter_map(|item| self.apply(item)));
        }
        Some(object)
    }
}
