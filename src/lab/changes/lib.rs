//! Snapshots of a lab's state, and the differences between them. The crate `grade` reads the
//! snapshots; everything here is pure.
//!
//! A [`ChangeSet`] compares meaning, and leaves out what a cluster does by itself. It uses neither
//! revisions nor UIDs, so it works across a restore, and a recreated object can be unchanged.

#![forbid(unsafe_code)]

mod automatic;
pub mod field;
mod item;
pub mod normalize;
mod snapshot;
#[cfg(test)]
mod tests;
pub mod value;

use std::{collections::BTreeSet, fmt};

pub use field::FieldChange;
pub use item::{Area, Item, ObjectName, Pattern, Source};
use serde_json::Value;
pub use snapshot::{Entries, File, Section, Snapshot, Stored};

/// The difference between two snapshots.
#[derive(Debug, Default)]
pub struct ChangeSet {
    /// Sorted by item.
    pub changes: Vec<Change>,
    /// What could not be read in one of the snapshots, and why. It may have changed too.
    pub unknown: Vec<(Item, String)>,
}

/// What happened to one object, key, member, file, unit, package or kernel setting.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// What has changed.
    pub item: Item,
    /// How it has changed.
    pub kind: ChangeKind,
}

/// How an item has changed.
#[derive(Debug, Clone, PartialEq)]
pub enum ChangeKind {
    /// It is new.
    Created,
    /// It is gone, or waits only for its finalizers.
    Deleted,
    /// These fields differ. Never empty.
    Modified(Vec<FieldChange>),
}

impl ChangeSet {
    /// Compares all sources of `after` with the same ones in `before`.
    pub fn between(before: &Snapshot, after: &Snapshot) -> Self {
        let mut set = Self::default();
        for section in &after.0 {
            set.add(before, after, &section.source, &|_| true);
        }
        set.changes.sort_by(|one, other| one.item.cmp(&other.item));
        set
    }

    /// Compares only the items that `pattern` matches.
    pub fn matching(before: &Snapshot, after: &Snapshot, pattern: &Pattern) -> Self {
        let mut set = Self::default();
        set.add(before, after, &pattern.source, &|item| {
            pattern.matches(item)
        });
        set
    }

    /// How `item` has changed; `None` if it hasn't.
    pub fn of(&self, item: &Item) -> Option<&ChangeKind> {
        let at = self
            .changes
            .binary_search_by(|change| change.item.cmp(item));
        Some(&self.changes[at.ok()?].kind)
    }

    fn add(
        &mut self,
        before: &Snapshot,
        after: &Snapshot,
        source: &Source,
        is_wanted: &dyn Fn(&Item) -> bool,
    ) {
        let (old, new) = match (before.entries(source), after.entries(source)) {
            (Ok(old), Ok(new)) => (old, new),
            (_, Err(reason)) | (Err(reason), _) => {
                return self
                    .unknown
                    .push((source.item(&source.root), reason.into()));
            }
        };
        let autoscaled = snapshot::autoscaled(before);
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let (item, old, new) = (source.item(name), old.get(name), new.get(name));
            if old == new || !is_wanted(&item) {
                continue;
            }
            let decode = |stored: Option<&Stored>| stored.map(|one| one.decode(&item)).transpose();
            match (decode(old), decode(new)) {
                (Ok(old), Ok(new)) => {
                    let kind = compare(&item, old, new, autoscaled.contains(name));
                    self.changes.extend(kind.map(|kind| Change { item, kind }));
                }
                (_, Err(reason)) | (Err(reason), _) => self.unknown.push((item, reason)),
            }
        }
    }
}

fn compare(
    item: &Item,
    old: Option<Value>,
    new: Option<Value>,
    is_autoscaled: bool,
) -> Option<ChangeKind> {
    let exists = |value: &Value| !kube_api::object::is_deleting(value);
    let (old, new) = (old.filter(exists), new.filter(exists));
    if old
        .iter()
        .chain(&new)
        .all(|one| automatic::is_managed(item, one))
    {
        return None;
    }
    let (old, new) = match (old, new) {
        (Some(old), Some(new)) => (old, new),
        (None, Some(new)) => {
            return (!automatic::is_generated(&new)).then_some(ChangeKind::Created);
        }
        (_, None) => return Some(ChangeKind::Deleted),
    };
    let mut fields = match item.object() {
        Some(_) => compare_objects(old, new),
        None => field::compare(&old, &new),
    };
    fields.retain(|field| !(is_autoscaled && field.path == ["spec", "replicas"]));
    (!fields.is_empty()).then_some(ChangeKind::Modified(fields))
}

/// The fields in which two versions of a Kubernetes object differ, except those that the cluster
/// fills in.
pub fn compare_objects(old: Value, new: Value) -> Vec<FieldChange> {
    let mut fields = field::compare(&normalize::object(old), &normalize::object(new));
    fields.retain(|field| !automatic::is_assigned(field));
    fields
}

impl fmt::Display for Change {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}: {}", self.item, self.describe())
    }
}

impl Change {
    /// What happened, with the first few fields. The values of Secrets are left out.
    pub fn describe(&self) -> String {
        const MAX_FIELDS: usize = 3;
        let fields = match &self.kind {
            ChangeKind::Created => return "it is new".into(),
            ChangeKind::Deleted => return "it was deleted".into(),
            ChangeKind::Modified(fields) => fields,
        };
        let is_secret = self
            .item
            .object()
            .is_some_and(|name| name.resource == "secrets");
        let mut phrases = Vec::from_iter(fields.iter().map(|field| field.describe(!is_secret)));
        phrases.dedup();
        if phrases.len() > MAX_FIELDS {
            let rest = phrases.split_off(MAX_FIELDS).len();
            phrases.push(format!("and {rest} more"));
        }
        phrases.join("; ")
    }
}
