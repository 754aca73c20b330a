//! Validation of PersistentVolumeClaims. (`pkg/apis/core/validation`, 1.37.)

use serde_json::Value;

use super::field::Field;
use super::persistent_volume::access_modes;
use super::{dns_label, dns_subdomain, internal, quantity};
use crate::object::{at, remove, set, text};

/// The annotation that named the class before the field `storageClassName`.
const CLASS: &str = "volume.beta.kubernetes.io/storage-class";

/// A PersistentVolumeClaim.
pub(crate) fn claim(claim: &Field<'_>) {
    spec(&claim.at("spec"));
    if let Some(old) = claim.old {
        changes(claim, old);
    }
}

/// The spec of a claim, also in templates.
pub(super) fn spec(spec: &Field<'_>) {
    spec.at("accessModes")
        .required("at least 1 access mode is required");
    spec.at("selector").selector();
    access_modes(spec);
    let size = spec.at("resources.requests.storage").value;
    let size = spec.at("resources[storage]").of(size);
    if size.is_set() {
        size.positive();
    } else {
        size.missing("");
    }
    for field in ["storageClassName", "volumeAttributesClassName"] {
        if !spec.at(field).is_empty() {
            spec.at(field).format(dns_subdomain);
        }
    }
    spec.at("volumeMode").one_of(&["Block", "Filesystem"]);
    for source in [spec.at("dataSource"), spec.at("dataSourceRef")] {
        if source.is_set() {
            data_source(&source);
        }
    }
}

fn data_source(source: &Field<'_>) {
    source.at("name").required("");
    source.at("kind").required("");
    let (group, kind) = (source.at("apiGroup"), source.text_at("kind"));
    if !group.is_empty() {
        group.format(dns_subdomain);
    } else if kind != "PersistentVolumeClaim" {
        source.invalid_as(
            &kind.into(),
            "must be 'PersistentVolumeClaim' when referencing the default apiGroup",
        );
    }
    if !source.at("namespace").is_empty() {
        source.at("namespace").format(dns_label);
    }
}

/// A claim's volume and class can be set once, and a bound claim can be expanded.
fn changes(claim: &Field<'_>, old: &Value) {
    let size = |claim: &Value, path: &str| quantity(at(claim, path));
    let (mut before, mut after) = (at(old, "spec").clone(), at(claim.value, "spec").clone());
    if text(&before, "volumeName").is_empty() {
        remove(&mut before, "volumeName");
        remove(&mut after, "volumeName");
    }
    let named = at(old, "metadata.annotations").get(CLASS);
    if at(&before, "storageClassName").is_null()
        && named.is_none_or(|name| name == at(&after, "storageClassName"))
    {
        remove(&mut after, "storageClassName");
    }
    let bound = text(claim.value, "status.phase") == "Bound";
    if bound {
        remove(&mut before, "volumeAttributesClassName");
        remove(&mut after, "volumeAttributesClassName");
        let size = at(&before, "resources.requests.storage").clone();
        set(&mut after, "resources.requests.storage", size);
    }
    let difference = internal::diff("PersistentVolumeClaimSpec", &before, &after);
    if !difference.is_empty() {
        claim.at("spec").forbidden(&format!("spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims\n{difference}"));
    }
    const SIZE: &str = "spec.resources.requests.storage";
    let (was, now) = (size(old, SIZE), size(claim.value, SIZE));
    let has = size(old, "status.capacity.storage").unwrap_or(crate::quantity::Quantity::ZERO);
    if now < was && now <= Some(has) {
        claim
            .at(SIZE)
            .forbidden("field can not be less than status.capacity");
    }
    claim.at("spec.volumeMode").called("volumeMode").immutable();
}
