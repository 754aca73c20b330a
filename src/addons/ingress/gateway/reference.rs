//! References between objects, and the ReferenceGrants that permit them.

use kube_api::object::{self, list, text};
use serde_json::Value;

use super::conditions::{Checked, refuse};
use crate::cluster::Cluster;

pub(crate) const GROUP: &str = "gateway.networking.k8s.io";

/// Whether a reference is to this group and kind, which are also its defaults.
pub(crate) fn refers_to(reference: &Value, group: &str, kind: &str) -> bool {
    reference["group"].as_str().unwrap_or(group) == group
        && reference["kind"].as_str().unwrap_or(kind) == kind
}

fn namespace<'a>(from: &'a Value, reference: &'a Value) -> &'a str {
    reference["namespace"]
        .as_str()
        .unwrap_or(object::namespace(from))
}

/// The `namespace/name` that a reference in `from` points to.
pub(crate) fn key(from: &Value, reference: &Value) -> String {
    format!("{}/{}", namespace(from, reference), text(reference, "name"))
}

/// Like [`key`] for a kind in the core group, if the reference is permitted.
pub(crate) fn permitted_key(
    cluster: &Cluster,
    from_kind: &str,
    from: &Value,
    to_kind: &str,
    reference: &Value,
) -> Checked<String> {
    let (source, target) = (object::namespace(from), namespace(from, reference));
    let is_source =
        |entry: &Value| refers_to(entry, GROUP, from_kind) && entry["namespace"] == source;
    let is_target = |entry: &Value| {
        refers_to(entry, "", to_kind)
            && entry
                .get("name")
                .is_none_or(|name| *name == reference["name"])
    };
    let permits = |grant| {
        object::namespace(grant) == target
            && list(grant, "spec.from").iter().any(is_source)
            && list(grant, "spec.to").iter().any(is_target)
    };
    let key = key(from, reference);
    if source == target || cluster.all("ReferenceGrant").any(permits) {
        return Ok(key);
    }
    refuse(
        "RefNotPermitted",
        &format!("No ReferenceGrant permits the reference to {to_kind} {key:?}"),
    )
}
