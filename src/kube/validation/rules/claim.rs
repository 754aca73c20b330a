//! Validation of PersistentVolumeClaims. (`pkg/apis/core/validation`, 1.37.)

use serde_json::Value;

use super::field::Field;
use super::persistent_volume::access_modes;
use super::{dns_label, dns_subdomain, internal, quantity};
use kube_api::object::{at, copy, remove, text};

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
    let size = spec.at("resources[storage]").with_value(size);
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
    let (source, reference) = (spec.at("dataSource"), spec.at("dataSourceRef"));
    if source.is_set() && !reference.at("namespace").is_empty() {
        spec.invalid_text(
            "{}",
            "may not be specified when dataSourceRef.namespace is specified",
        );
    } else if source.is_set()
        && reference.is_set()
        && ["apiGroup", "kind", "name"]
            .iter()
            .any(|field| source.value[field] != reference.value[field])
    {
        spec.invalid_text("{}", "must match dataSourceRef");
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
        copy(&after, &mut before, "volumeName");
    }
    let named = at(old, "metadata.annotations").get(CLASS);
    let annotation = claim.at("metadata.annotations").key(CLASS);
    let moved = !annotation.is_set()
        && before["storageClassName"].is_null()
        && named == after.get("storageClassName");
    if !moved {
        annotation
            .with_path(&format!("metadata.annotations.{CLASS}"))
            .immutable_typed("s");
    }
    if at(&before, "storageClassName").is_null()
        && named.is_none_or(|name| name == at(&after, "storageClassName"))
    {
        remove(&mut after, "storageClassName");
    }
    let bound = text(claim.value, "status.phase") == "Bound";
    if bound {
        copy(&before, &mut after, "volumeAttributesClassName");
        if at(&after, "resources.requests").is_object() {
            copy(&before, &mut after, "resources.requests.storage");
        }
    }
    let difference = internal::diff("PersistentVolumeClaimSpec", &before, &after);
    if !difference.is_empty() {
        claim.at("spec").forbidden(&format!("spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims\n{difference}"));
    }
    const SIZE: &str = "spec.resources.requests.storage";
    let (was, now) = (size(old, SIZE), size(claim.value, SIZE));
    let has = size(old, "status.capacity.storage").unwrap_or(kube_api::quantity::Quantity::ZERO);
    if now < was && now <= Some(has) {
        claim
            .at(SIZE)
            .forbidden("field can not be less than status.capacity");
    }
    claim
        .at("spec.volumeMode")
        .with_path("volumeMode")
        .immutable();
    let class = claim.at("spec.volumeAttributesClassName");
    if class.changed()
        && class.is_empty()
        && claim.at("status.currentVolumeAttributesClassName").is_set()
    {
        let value = if class.is_set() {
            "empty string"
        } else {
            "nil"
        };
        class.forbidden(&format!(
            "update to {value} is forbidden when status.currentVolumeAttributesClassName is not nil"
        ));
    }
}
