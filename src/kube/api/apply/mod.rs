//! Field ownership (`metadata.managedFields`) and server-side apply.
//!
//! Source: structured-merge-diff v6 and apimachinery `util/managedfields` (0.37).

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::object;
use crate::resources::{self, Registry, Resource};
use crate::schema::Type;

mod layout;
mod owners;
mod set;

use layout::{Diff, Layout};
use owners::Owner;
use set::FieldSet;

/// The annotation in which a client-side `kubectl apply` keeps the applied object, as JSON.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Fields that never have an owner.
const UNOWNED_FIELDS: [&str; 12] = [
    "apiVersion",
    "kind",
    "metadata.creationTimestamp",
    "metadata.deletionGracePeriodSeconds",
    "metadata.deletionTimestamp",
    "metadata.generation",
    "metadata.managedFields",
    "metadata.name",
    "metadata.namespace",
    "metadata.resourceVersion",
    "metadata.selfLink",
    "metadata.uid",
];

/// The fields that an apply would take from others, such as `.spec.replicas`, by their owners,
/// such as `"kubectl-edit" using apps/v1`.
pub type Conflicts = BTreeMap<String, Vec<String>>;

/// Checks an applied configuration against the kind's schema.
///
/// # Errors
/// It has unknown fields, wrong types, or list items with the same key.
pub fn check(resource: &Resource, applied: &Value) -> Result<(), String> {
    let mut errors = Vec::new();
    let root = resource.shape().map_or(Type::Any, Type::Struct);
    layout::check(&root, None, applied, "", &mut errors);
    match errors.as_slice() {
        [] => Ok(()),
        [only] => Err(only.clone()),
        all => Err(format!("errors:\n  {}", all.join("\n  "))),
    }
}

/// Merges the apply configuration of a MutatingAdmissionPolicy into an object.
///
/// # Errors
/// It doesn't fit the kind's schema, or sets a list, map or struct that is replaced as a whole.
pub fn merge(resource: &Resource, live: &Value, applied: &Value) -> Result<Value, String> {
    check(resource, applied)
        .map_err(|why| format!("failed to convert patch object to typed object: {why}"))?;
    let (shape, mut atomic) = (resource.shape(), Vec::new());
    let layout = Layout::root(resource, shape.as_deref());
    layout.find_atomic(applied, "", &mut atomic);
    if !atomic.is_empty() {
        return Err(format!(
            "invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: {}",
            atomic.join(", ")
        ));
    }
    Ok(layout.merge(live, applied))
}

/// Who writes an object, and through which endpoint. Its methods take and return objects in the
/// version of `resource`; `old` is null for a new object.
pub struct Writer<'a> {
    /// The served kinds, for owners that use another version.
    pub registry: &'a Registry,
    /// The kind and version of the request.
    pub resource: &'a Resource,
    /// The field manager.
    pub manager: &'a str,
    /// Empty for the object itself.
    pub subresource: &'a str,
    /// The current time in RFC 3339.
    pub time: &'a str,
}

impl Writer<'_> {
    /// Records in `new` that the writer owns what it changed. Clients may replace the record, or
    /// clear it with one empty entry; an object without a record stays untracked until an apply.
    pub fn update(&self, old: &Value, new: &mut Value) {
        let replaceable = self.subresource.is_empty();
        let cleared = replaceable && *object::at(new, owners::PATH) == json!([{}]);
        let mut owners = owners::read(if replaceable { new } else { old });
        if owners.is_empty() && !cleared {
            owners = owners::read(old);
        }
        if old.is_null() {
            self.record_update(
                self.manager,
                &mut owners,
                &self.resource.empty_object(),
                new,
            );
        } else if !owners.is_empty() {
            self.record_update(self.manager, &mut owners, old, new);
        }
        owners::write(new, owners);
    }

    /// Merges a [checked](check) configuration into `old`, and removes what the writer no longer
    /// applies and nobody else owns. The result still has to be decoded.
    ///
    /// # Errors
    /// Without `force`, it would change fields of other owners.
    pub fn apply(&self, old: &Value, applied: &Value, force: bool) -> Result<Value, Conflicts> {
        let (shape, blank) = (self.resource.shape(), self.resource.empty_object());
        let layout = Layout::root(self.resource, shape.as_deref());
        let old = if old.is_null() { &blank } else { old };
        let mut owners = owners::read(old);
        if owners.is_empty() {
            self.record_update("before-first-apply", &mut owners, &blank, old);
        }
        let mut own = self.owner(self.manager, true, layout.fields(applied));
        let previous = owners.extract_if(.., |owner| owner.is_same_as(&own)).last();
        let mut new = layout.merge(old, applied);
        if let Some(previous) = &previous {
            // The object's identity stays, whoever owns its labels.
            let mut owned = FieldSet::from_value(&json!({"f:metadata": {}}));
            for owner in owners.iter().chain([&own]) {
                owned.add(&owner.fields);
            }
            layout.prune(&mut new, &previous.fields, Some(&owned));
        }
        if new == *old {
            own.time = previous.map(|owner| owner.time).unwrap_or_default();
        }
        let difference = compare(self.resource, old, &new);
        let mut conflicts = Conflicts::new();
        let migrated = self.applied_by_client(layout, old);
        for (owner, mut taken) in self.take_ownership(&mut owners, difference, old, &new) {
            taken.take(&migrated);
            if !taken.is_empty() && !force {
                taken.paths("", conflicts.entry(owner).or_default());
            }
        }
        if !conflicts.is_empty() {
            return Err(conflicts);
        }
        if self.manager == "kubectl" && !object::annotation(&new, LAST_APPLIED).is_empty() {
            object::set_annotation(&mut new, LAST_APPLIED, &last_applied(applied.clone()));
        }
        owners.push(own);
        owners::write(&mut new, owners);
        Ok(new)
    }

    fn owner(&self, manager: &str, applies: bool, mut fields: FieldSet) -> Owner {
        self.remove_ignored(&mut fields);
        Owner {
            manager: if manager.is_empty() {
                "unknown"
            } else {
                manager
            }
            .to_owned(),
            applies,
            api_version: self.resource.api_version(),
            subresource: self.subresource.to_owned(),
            time: if self.subresource == "scale" {
                ""
            } else {
                self.time
            }
            .to_owned(),
            fields,
        }
    }

    /// Removes the fields that can't be written through this endpoint.
    fn remove_ignored(&self, fields: &mut FieldSet) {
        let is_request = self.resource.is(&resources::CERTIFICATE_SIGNING_REQUESTS);
        let reset: &[&str] = match self.subresource {
            "status" if self.resource.is(&resources::DEPLOYMENTS) => &["spec", "metadata.labels"],
            "status" if is_request => &["spec", "status.conditions"],
            "status" if !self.resource.is_builtin() => &["spec", "metadata"],
            "status" => &["spec"],
            "approval" => &["spec", "status.certificate"],
            _ if self.resource.has_subresource("status") => &["status"],
            _ => &[],
        };
        for path in UNOWNED_FIELDS.iter().chain(reset) {
            fields.remove(path);
        }
    }

    fn record_update(&self, manager: &str, owners: &mut Vec<Owner>, old: &Value, new: &Value) {
        let difference = compare(self.resource, old, new);
        let mut own = self.owner(manager, false, difference.changed.clone());
        self.take_ownership(owners, difference, old, new);
        if !own.fields.is_empty() {
            if let Some(previous) = owners.extract_if(.., |owner| owner.is_same_as(&own)).last() {
                own.fields.add(&previous.fields);
            }
            owners.push(own);
        }
    }

    /// Takes changed and removed fields away from their owners, and returns the changed ones.
    /// Each owner's fields are those of the version that it wrote.
    fn take_ownership(
        &self,
        owners: &mut Vec<Owner>,
        difference: Diff,
        old: &Value,
        new: &Value,
    ) -> Vec<(String, FieldSet)> {
        let mut by_version = BTreeMap::from([(self.resource.api_version(), difference)]);
        let mut taken = Vec::new();
        owners.retain_mut(|owner| {
            let Some(version) = self
                .registry
                .by_kind(&owner.api_version, &self.resource.kind)
            else {
                return false;
            };
            let convert =
                |object: &Value| version.to_served(&self.resource.to_stored(object.clone()));
            let difference = by_version
                .entry(owner.api_version.clone())
                .or_insert_with(|| compare(version, &convert(old), &convert(new)));
            self.remove_ignored(&mut difference.changed);
            self.remove_ignored(&mut difference.removed);
            owner.fields.take(&difference.removed);
            taken.push((owner.describe(), owner.fields.take(&difference.changed)));
            true
        });
        taken
    }

    /// What kubectl may take without a conflict: the fields that still have the values of its last
    /// client-side apply.
    fn applied_by_client(&self, layout: Layout<'_>, old: &Value) -> FieldSet {
        let last = serde_json::from_str::<Value>(object::annotation(old, LAST_APPLIED));
        let last = last.unwrap_or_default();
        if self.manager != "kubectl" || last["apiVersion"] != self.resource.api_version() {
            return FieldSet::default();
        }
        let mut fields = layout.fields(&last);
        fields.take(&layout.compare(Some(old), Some(&last)).changed);
        fields
    }
}

fn compare(resource: &Resource, old: &Value, new: &Value) -> Diff {
    let shape = resource.shape();
    let layout = Layout::root(resource, shape.as_deref());
    layout.compare(Some(old), Some(new))
}

/// The annotation that lets kubectl go back to client-side apply.
fn last_applied(mut applied: Value) -> String {
    if let Some(Value::Object(annotations)) = applied.pointer_mut("/metadata/annotations") {
        annotations.remove(LAST_APPLIED);
    }
    go::json::compact(&applied) + "\n"
}
