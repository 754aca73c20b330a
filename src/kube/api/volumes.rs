//! Which PersistentVolumes suit a claim and a node (`k8s.io/component-helpers/storage`, 1.37).

use std::cmp::Ordering;
use std::sync::Arc;

use serde_json::{Value, json};

use crate::object::{self, at, list, set, text};
use crate::placement::selects;
use crate::quantity::Quantity;
use crate::selector::LabelSelector;

/// Whether the claim gets a volume only once a Pod that uses it is scheduled.
pub fn waits_for_pod(claim: &Value, class: Option<&Value>) -> bool {
    text(claim, "spec.volumeName").is_empty()
        && class.is_some_and(|class| class["volumeBindingMode"] == "WaitForFirstConsumer")
}

/// Whether the node matches the volume's node affinity.
pub fn is_usable_on(volume: &Value, node: &Value) -> bool {
    selects(at(volume, "spec.nodeAffinity.required"), node)
}

/// Whether the volume names a claim.
pub fn is_reserved(volume: &Value) -> bool {
    at(volume, "spec.claimRef").is_object()
}

/// The volume, with the claim as its owner.
pub fn reserve(volume: &Value, claim: &Value) -> Value {
    let mut owned = volume.clone();
    set(
        &mut owned,
        "spec.claimRef",
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
            "namespace": object::namespace(claim), "name": object::name(claim),
            "uid": object::uid(claim), "resourceVersion": object::resource_version(claim)}),
    );
    if !is_reserved(volume) {
        object::set_annotation(&mut owned, "pv.kubernetes.io/bound-by-controller", "yes");
    }
    owned
}

/// The smallest matching volume, preferring one that is reserved for the claim.
pub fn best(claim: &Value, volumes: &[Arc<Value>]) -> Option<Arc<Value>> {
    let rank = |volume: &Value| (!is_reserved(volume), size(at(volume, "spec.capacity")));
    volumes
        .iter()
        .filter(|volume| fits(claim, volume))
        .min_by(|a, b| rank(a).partial_cmp(&rank(b)).unwrap_or(Ordering::Equal))
        .cloned()
}

fn size(of: &Value) -> Option<Quantity> {
    of.get("storage")?.as_str().and_then(Quantity::parse)
}

/// Whether the volume has no owner, or is reserved for this claim.
pub fn is_free_for(claim: &Value, volume: &Value) -> bool {
    let owner = at(volume, "spec.claimRef");
    !owner.is_object()
        || text(owner, "namespace") == object::namespace(claim)
            && text(owner, "name") == object::name(claim)
            && ["", object::uid(claim)].contains(&text(owner, "uid"))
}

/// The first of the claim's requirements that the volume doesn't meet.
pub fn mismatch(claim: &Value, volume: &Value) -> Option<&'static str> {
    let mode = |object| match text(object, "spec.volumeMode") {
        "" => "Filesystem",
        mode => mode,
    };
    let offers = |access| list(volume, "spec.accessModes").contains(access);
    if size(at(volume, "spec.capacity")) < size(at(claim, "spec.resources.requests")) {
        Some("requested PV is too small")
    } else if text(claim, "spec.storageClassName") != text(volume, "spec.storageClassName") {
        Some("storageClassName does not match")
    } else if mode(claim) != mode(volume) {
        Some("incompatible volumeMode")
    } else if !list(claim, "spec.accessModes").iter().all(offers) {
        Some("incompatible accessMode")
    } else {
        None
    }
}

fn fits(claim: &Value, volume: &Value) -> bool {
    let selector = at(claim, "spec.selector");
    let is_wanted = match text(claim, "spec.volumeName") {
        "" if selector.is_null() => true,
        "" => LabelSelector::from_object(selector).matches(at(volume, "metadata.labels")),
        named => named == object::name(volume),
    };
    is_wanted
        && is_free_for(claim, volume)
        && !object::deleting(volume)
        && mismatch(claim, volume).is_none()
}
