//! The output of a translation: what to serve, write and log.

use std::collections::{BTreeMap, BTreeSet};

use kube_api::object;
use serde_json::Value;

use crate::table::Table;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Verb {
    Create,
    /// A merge patch.
    Patch,
    UpdateStatus,
    Delete,
}

#[derive(Default)]
pub(crate) struct Plan {
    pub table: Table,
    /// The verb, kind and object of each request. Empty once the API is up to date.
    pub writes: Vec<(Verb, &'static str, Value)>,
    /// Why something is refused or won't work. Each is logged when it first appears.
    pub warnings: BTreeSet<String>,
    /// The Ingresses that are served. Each new version of one gets an Event.
    pub served: Vec<Value>,
    /// The Ingresses that ingress-nginx's webhook would have refused, by UID and reason. Each gets
    /// an Event when it first appears.
    pub conflicts: BTreeMap<(String, String), Value>,
}

impl Plan {
    pub(crate) fn warn(&mut self, kind: &str, item: &Value, message: &str) {
        self.warnings
            .insert(format!("{kind} {}: {message}", object::key(item)));
    }

    pub(crate) fn set_status(&mut self, kind: &'static str, item: &Value, status: Value) {
        if item["status"] != status {
            let mut item = item.clone();
            item["status"] = status;
            self.writes.push((Verb::UpdateStatus, kind, item));
        }
    }

    /// Makes sure that an object exists and has the desired fields. Other fields are left alone.
    pub(crate) fn ensure(&mut self, kind: &'static str, existing: Option<&Value>, desired: Value) {
        match existing {
            None => self.writes.push((Verb::Create, kind, desired)),
            Some(existing) if contains(existing, &desired) => {}
            Some(_) => self.writes.push((Verb::Patch, kind, desired)),
        }
    }
}

fn contains(actual: &Value, desired: &Value) -> bool {
    match desired {
        Value::Object(fields) => fields
            .iter()
            .all(|(name, value)| contains(&actual[name], value)),
        Value::Array(items) => {
            actual.as_array().map_or(0, Vec::len) == items.len()
                && items
                    .iter()
                    .enumerate()
                    .all(|(index, item)| contains(&actual[index], item))
        }
        _ => actual == desired,
    }
}
