//! Validation of PersistentVolumes. (`pkg/apis/core/validation`, 1.37.)

use serde_json::Value;

use super::field::Field;
use super::names::no_backsteps;
use super::scheduling::node_selector;
use super::volume_source::{common_source, exactly_one, iscsi_interface};
use super::{dns_label, dns_subdomain, internal};
use kube_api::object::{at, remove};

/// The volume sources, in the order in which Kubernetes looks for them.
const SOURCES: &str = "hostPath gcePersistentDisk awsElasticBlockStore glusterfs flocker nfs rbd \
    quobyte cephfs iscsi cinder fc flexVolume azureFile vsphereVolume photonPersistentDisk \
    portworxVolume azureDisk scaleIO local storageos csi";

/// The sources that take mount options from an annotation.
const SOURCES_WITH_MOUNT_OPTIONS: &str = "gcePersistentDisk awsElasticBlockStore glusterfs nfs rbd quobyte iscsi \
    cinder cephfs azureFile vsphereVolume azureDisk photonPersistentDisk";

/// The valid access modes.
const MODES: [&str; 4] = [
    "ReadOnlyMany",
    "ReadWriteMany",
    "ReadWriteOnce",
    "ReadWriteOncePod",
];

/// A PersistentVolume.
pub(crate) fn volume(volume: &Field<'_>) {
    let spec = volume.at("spec");
    spec.at("accessModes").required("");
    access_modes(&spec);
    capacity(&spec);
    let policy = spec.at("persistentVolumeReclaimPolicy");
    policy.one_of(&["Delete", "Recycle", "Retain"]);
    let affinity = spec.at("nodeAffinity");
    if affinity.is_set() && !affinity.at("required").is_set() {
        let required = affinity.at("required");
        required.missing("must specify required node constraints");
    } else if affinity.is_set() {
        node_selector(&affinity.at("required"));
    }
    sources(&spec, volume.text_at("metadata.name"));
    let path = spec.text_at("hostPath.path");
    if !path.is_empty() && path.trim_matches('/').is_empty() && policy.text() == "Recycle" {
        policy.forbidden("may not be 'recycle' for a hostPath mount of '/'");
    }
    let class = spec.at("storageClassName");
    if !class.is_empty() {
        class.format(dns_subdomain);
    }
    spec.at("volumeMode").one_of(&["Block", "Filesystem"]);
    let attributes = spec.at("volumeAttributesClassName");
    if attributes.is_set() {
        if attributes.required("an empty string is disallowed") {
            attributes.format(dns_subdomain);
        }
        let csi = spec.at("csi");
        if !csi.is_set() {
            csi.missing("has to be specified when using volumeAttributesClassName");
        }
    }
    const OPTIONS: &str = "volume.beta.kubernetes.io/mount-options";
    let annotations = volume.at("metadata.annotations");
    if annotations.key(OPTIONS).is_set()
        && !SOURCES_WITH_MOUNT_OPTIONS
            .split(' ')
            .any(|kind| spec.at(kind).is_set())
    {
        annotations
            .at(OPTIONS)
            .forbidden("may not specify mount options for this volume type");
    }
    changes(&spec);
    if attributes.changed() && !attributes.is_set() {
        attributes.forbidden("update from non-nil value to nil is forbidden");
    }
}

/// Checks a volume's immutable fields.
fn changes(spec: &Field<'_>) {
    let Some(old) = spec.old else { return };
    let (mut before, mut after) = (old.clone(), spec.value.clone());
    // The expansion secret may be added later.
    const SECRET: &str = "csi.controllerExpandSecretRef";
    if at(&before, SECRET).is_null() {
        remove(&mut before, SECRET);
        remove(&mut after, SECRET);
    }
    let difference = internal::diff("PersistentVolumeSource", &before, &after);
    if !difference.is_empty() {
        let source = spec.with_path("spec.persistentvolumesource");
        source.forbidden(&format!(
            "spec.persistentvolumesource is immutable after creation\n{difference}"
        ));
    }
    spec.at("volumeMode").with_path("volumeMode").immutable();
    let affinity = spec.at("nodeAffinity");
    if !at(old, "nodeAffinity").is_null()
        && !equal_except_beta_labels(affinity.old_value(), affinity.value)
    {
        affinity.with_path("nodeAffinity").invalid_text(
            &internal::json("*VolumeNodeAffinity", affinity.value),
            "field is immutable, except for updating from beta label to GA",
        );
    }
}

/// The access modes of a volume or claim.
pub(super) fn access_modes(spec: &Field<'_>) {
    let modes = spec.items("accessModes");
    for mode in &modes {
        // The reference names the list, not the item.
        spec.at("accessModes")
            .with_value(mode.value)
            .required_one_of(&MODES);
    }
    let one_pod = |mode: &Field<'_>| mode.text() == "ReadWriteOncePod";
    if modes.iter().any(one_pod)
        && modes
            .iter()
            .any(|mode| !one_pod(mode) && MODES.contains(&mode.text()))
    {
        spec.at("accessModes")
            .forbidden("may not use ReadWriteOncePod with other access modes");
    }
}

fn capacity(spec: &Field<'_>) {
    let capacity = spec.at("capacity");
    capacity.required("");
    let sizes = spec.entries("capacity");
    if !sizes.iter().any(|(name, _)| *name == "storage") || sizes.len() > 1 {
        if capacity.is_set() {
            capacity.unsupported(&["storage"]);
        } else {
            capacity.unsupported_text("null", &["storage"]);
        }
    }
    for (_, size) in sizes {
        basic_quantity(&size);
        size.positive();
    }
}

fn sources(spec: &Field<'_>, name: &str) {
    let iscsi = spec.at("iscsi");
    iscsi_interface(
        &iscsi,
        name,
        &iscsi
            .at("targetportal")
            .with_value(&iscsi.value["targetPortal"]),
    );
    exactly_one(spec, SOURCES, &|kind, source| match kind {
        "local" => {
            source.at("path").required_as(no_backsteps);
            if !spec.at("nodeAffinity").is_set() {
                spec.at("nodeAffinity")
                    .missing("Local volume requires node affinity");
            }
        }
        "csi" => {
            driver_name(&source.at("driver"));
            source.require_fields(&["volumeHandle"]);
            for secret in [
                "controllerPublish",
                "controllerExpand",
                "nodePublish",
                "nodeExpand",
            ] {
                secret_reference(&source.at(&format!("{secret}SecretRef")));
            }
        }
        _ => common_source(kind, source, true),
    });
}

/// The `inlineVolumeSpec` of a VolumeAttachment.
pub(super) fn inline(spec: &Field<'_>) {
    let inline = |text: &str| format!("{text} in the context of inline volumes");
    let never = inline("may not be specified");
    let only = |field: &str, value: &str, text: &str| {
        if spec.text_at(field) != value {
            spec.forbid_fields(&[field], &inline(&format!("{text} {value}")));
        }
    };
    spec.forbid_fields(&["claimRef", "capacity"], &never);
    spec.at("csi").required(&inline("has to be specified"));
    spec.require_fields(&["accessModes"]);
    access_modes(spec);
    only("persistentVolumeReclaimPolicy", "Retain", "may only be");
    spec.forbid_fields(&["nodeAffinity"], &never);
    sources(spec, "");
    spec.forbid_fields(&["storageClassName"], &never);
    only(
        "volumeMode",
        "Filesystem",
        "may not specify volumeMode other than",
    );
}

/// A size must not be negative.
pub(super) fn basic_quantity(size: &Field<'_>) {
    if let Some(value @ ..0) = size.quantity().map(kube_api::quantity::Quantity::value) {
        size.invalid_as(&value.into(), "must be a valid resource quantity");
    }
}

/// The name of a CSI driver.
pub(super) fn driver_name(name: &Field<'_>) {
    if name.required("") {
        name.max_length(63);
        let lower = name.text().to_lowercase();
        name.format(|_| dns_subdomain(&lower));
    }
}

fn secret_reference(reference: &Field<'_>) {
    if !reference.is_set() {
        return;
    }
    if reference.at("name").required("") {
        reference.at("name").format(dns_subdomain);
    }
    if reference.at("namespace").required("") {
        reference.at("namespace").format(dns_label);
    }
}

fn equal_except_beta_labels(old: &Value, new: &Value) -> bool {
    let renamed = |old: &Value, new: &Value| {
        super::warnings::BETA_LABELS
            .iter()
            .any(|(beta, _, stable)| old == beta && new == stable)
    };
    match (old, new) {
        (Value::Array(old), Value::Array(new)) => {
            old.len() == new.len()
                && old
                    .iter()
                    .zip(new)
                    .all(|(old, new)| equal_except_beta_labels(old, new))
        }
        (Value::Object(fields), Value::Object(others)) => {
            fields.len() == others.len()
                && fields
                    .iter()
                    .all(|(key, old)| equal_except_beta_labels(old, &new[key]))
        }
        _ => old == new || renamed(old, new),
    }
}
