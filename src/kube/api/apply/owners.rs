//! The entries of `metadata.managedFields`.

use serde_json::{Value, json};

use super::set::FieldSet;
use crate::object::{self, text};

pub(super) const PATH: &str = "metadata.managedFields";

/// With more updaters than this, the oldest are merged.
const MAX_UPDATERS: usize = 10;

pub(super) struct Owner {
    pub manager: String,
    /// Whether the operation is `Apply` rather than `Update`.
    pub applies: bool,
    pub api_version: String,
    pub subresource: String,
    /// Empty if unknown.
    pub time: String,
    pub fields: FieldSet,
}

impl Owner {
    /// An applier stays the same owner when it switches versions.
    pub(crate) fn is_same_as(&self, other: &Owner) -> bool {
        self.manager == other.manager
            && self.applies == other.applies
            && self.subresource == other.subresource
            && (self.applies || self.api_version == other.api_version)
    }

    /// How conflicts name it, e.g. `"kubectl-edit" using apps/v1`.
    pub(crate) fn describe(&self) -> String {
        let mut name = go::quote(&self.manager);
        if !self.subresource.is_empty() {
            name += &format!(" with subresource {}", go::quote(&self.subresource));
        }
        if !self.applies {
            name += &format!(" using {}", self.api_version);
        }
        name
    }
}

/// The owners of an object; none if any entry is malformed.
pub(super) fn read(object: &Value) -> Vec<Owner> {
    let owner = |entry: &Value| {
        let valid = matches!(text(entry, "operation"), "Apply" | "Update")
            && !text(entry, "apiVersion").is_empty()
            && entry["fieldsType"] == "FieldsV1";
        valid.then(|| Owner {
            manager: text(entry, "manager").to_owned(),
            applies: entry["operation"] == "Apply",
            api_version: text(entry, "apiVersion").to_owned(),
            subresource: text(entry, "subresource").to_owned(),
            time: text(entry, "time").to_owned(),
            fields: FieldSet::from_value(&entry["fieldsV1"]),
        })
    };
    let owners: Option<_> = object::list(object, PATH).iter().map(owner).collect();
    owners.unwrap_or_default()
}

/// Records the owners that own something: appliers first, then by age.
pub(super) fn write(object: &mut Value, mut owners: Vec<Owner>) {
    owners.retain(|owner| !owner.fields.is_empty());
    merge_oldest(&mut owners);
    let entry = |owner: Owner| {
        let operation = if owner.applies { "Apply" } else { "Update" };
        let mut entry = json!({"operation": operation, "fieldsType": "FieldsV1"});
        entry["fieldsV1"] = owner.fields.into_value();
        for (name, text) in [
            ("manager", owner.manager),
            ("apiVersion", owner.api_version),
            ("subresource", owner.subresource),
            ("time", owner.time),
        ] {
            if !text.is_empty() {
                entry[name] = text.into();
            }
        }
        entry
    };
    if owners.is_empty() {
        object::remove(object, PATH);
    } else {
        object::set(object, PATH, owners.into_iter().map(entry).collect());
    }
}

/// Sorts the owners, and merges surplus updaters into one entry per version.
fn merge_oldest(owners: &mut Vec<Owner>) {
    fn key(o: &Owner) -> (bool, [&str; 4]) {
        (
            !o.applies,
            [&o.time, &o.manager, &o.api_version, &o.subresource],
        )
    }
    owners.sort_by(|a, b| key(a).cmp(&key(b)));
    let appliers = owners.partition_point(|owner| owner.applies);
    let updaters = owners.split_off(appliers);
    let mut surplus = updaters.len().saturating_sub(MAX_UPDATERS);
    for owner in updaters {
        let mut older = owners[appliers..].iter_mut();
        match older.find(|older| older.api_version == owner.api_version) {
            Some(oldest) if surplus > 0 => {
                "ancient-changes".clone_into(&mut oldest.manager);
                oldest.subresource.clear();
                oldest.fields.add(&owner.fields);
                oldest.time = owner.time;
                surplus -= 1;
            }
            _ => owners.push(owner),
        }
    }
}
