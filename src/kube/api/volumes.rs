//! Which PersistentVolumes suit a claim and a node (`k8s.io/component-helpers/storage`, 1.37).

use std::cmp::{Ordering, Reverse};
use std::sync::Arc;

use serde_json::{Value, json};

use crate::object::{self, at, list, set, text};
use crate::placement::selects;
use crate::quantity::Quantity;
use crate::selector::LabelSelector;

/// The name of the claim behind one of a Pod's volumes. An ephemeral volume has its own.
pub fn claim_name(pod: &Value, volume: &Value) -> Option<String> {
    if volume["ephemeral"].is_object() {
        return Some(format!("{}-{}", object::name(pod), text(volume, "name")));
    }
    let name = at(volume, "persistentVolumeClaim.claimName").as_str();
    name.map(str::to_owned)
}

/// The names of all claims that a Pod uses.
pub fn claim_names(pod: &Value) -> impl Iterator<Item = String> {
    let volumes = list(pod, "spec.volumes").iter();
    volumes.filter_map(|volume| claim_name(pod, volume))
}

/// Checks that the claim of an ephemeral volume was created for this Pod.
///
/// # Errors
/// The claim only happens to have that name.
pub fn check_owner(pod: &Value, claim: &Value) -> Result<(), String> {
    if object::controller_of(claim).is_some_and(|owner| text(owner, "uid") == object::uid(pod)) {
        return Ok(());
    }
    let (claim, pod) = (object::key(claim), object::key(pod));
    Err(format!(
        "PVC {claim} was not created for pod {pod} (pod is not owner)"
    ))
}

/// The newest of the StorageClasses that are marked as the default; of equally old ones, the first.
pub fn default_class<'a>(classes: impl Iterator<Item = &'a Value>) -> Option<&'a Value> {
    let is_default = |class: &&Value| {
        ["storageclass", "storageclass.beta"].iter().any(|prefix| {
            object::annotation(class, &format!("{prefix}.kubernetes.io/is-default-class")) == "true"
        })
    };
    let defaults = classes.filter(is_default);
    defaults.min_by_key(|class| Reverse(text(class, "metadata.creationTimestamp")))
}

/// Whether the claim gets a volume only once a Pod that uses it is scheduled.
pub fn waits_for_pod(claim: &Value, class: Option<&Value>) -> bool {
    text(claim, "spec.volumeName").is_empty()
        && class.is_some_and(|class| class["volumeBindingMode"] == "WaitForFirstConsumer")
}

/// Whether the node matches the volume's node affinity.
pub fn is_usable_on(volume: &Value, node: &Value) -> bool {
    selects(at(volume, "spec.nodeAffinity.required"), node)
}

/// Access modes as kubectl abbreviates them: `RWO,ROX`.
pub fn access_modes(modes: &[Value]) -> String {
    let known = [
        ("ReadWriteOnce", "RWO"),
        ("ReadOnlyMany", "ROX"),
        ("ReadWriteMany", "RWX"),
        ("ReadWriteOncePod", "RWOP"),
    ];
    let present = known
        .iter()
        .filter(|(long, _)| modes.iter().any(|mode| mode == long));
    Vec::from_iter(present.map(|(_, short)| *short)).join(",")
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

/// For a claim that names no volume: the smallest that matches, preferring one reserved for it.
pub fn best_match(claim: &Value, volumes: &[Arc<Value>]) -> Option<Arc<Value>> {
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

/// The first of the claim's requirements that the volume doesn't meet. A reserved volume may be of
/// any class.
pub fn mismatch(claim: &Value, volume: &Value) -> Option<&'static str> {
    let mode = |object| match text(object, "spec.volumeMode") {
        "" => "Filesystem",
        mode => mode,
    };
    let offers = |access| list(volume, "spec.accessModes").contains(access);
    if size(at(volume, "spec.capacity")) < size(at(claim, "spec.resources.requests")) {
        Some("requested PV is too small")
    } else if !is_reserved(volume)
        && text(claim, "spec.storageClassName") != text(volume, "spec.storageClassName")
    {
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
    let is_wanted = is_reserved(volume)
        || selector.is_null()
        || LabelSelector::from_object(selector).matches(at(volume, "metadata.labels"));
    is_wanted
        && is_free_for(claim, volume)
        && !object::is_deleting(volume)
        && mismatch(claim, volume).is_none()
}
