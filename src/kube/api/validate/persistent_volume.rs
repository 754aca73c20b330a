//! Validation of PersistentVolumes. (`pkg/apis/core/validation`, 1.37.)

use super::field::Field;
use super::names::no_backsteps;
use super::scheduling::node_selector;
use super::volume::host_path;
use super::{dns_label, dns_subdomain, internal};
use crate::object::{at, remove};

/// The volume sources in upstream order, with their required fields.
const SOURCES: [(&str, &[&str]); 22] = [
    ("hostPath", &[]),
    ("gcePersistentDisk", &["pdName"]),
    ("awsElasticBlockStore", &["volumeID"]),
    ("glusterfs", &["endpoints", "path"]),
    ("flocker", &[]),
    ("nfs", &["server", "path"]),
    ("rbd", &["monitors", "image"]),
    ("quobyte", &["registry", "volume"]),
    ("cephfs", &["monitors"]),
    ("iscsi", &["targetPortal", "iqn"]),
    ("cinder", &["volumeID"]),
    ("fc", &[]),
    ("flexVolume", &["driver"]),
    ("azureFile", &["secretName", "shareName"]),
    ("vsphereVolume", &["volumePath"]),
    ("photonPersistentDisk", &["pdID"]),
    ("portworxVolume", &["volumeID"]),
    ("azureDisk", &["diskName", "diskURI"]),
    ("scaleIO", &["gateway", "system", "volumeName"]),
    ("local", &["path"]),
    ("storageos", &["volumeName"]),
    ("csi", &[]),
];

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
    sources(&spec);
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
    changes(&spec);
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
        let source = spec.called("spec.persistentvolumesource");
        source.forbidden(&format!(
            "spec.persistentvolumesource is immutable after creation\n{difference}"
        ));
    }
    spec.at("volumeMode").called("volumeMode").immutable();
    let affinity = spec.at("nodeAffinity");
    if !at(old, "nodeAffinity").is_null() && affinity.changed() {
        affinity.called("nodeAffinity").invalid_text(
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
        spec.at("accessModes").of(mode.value).must_be(&MODES);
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
        let value = size.quantity().map_or(0, crate::quantity::Quantity::value);
        if value < 0 {
            size.invalid_as(&value.into(), "must be a valid resource quantity");
        }
        size.positive();
    }
}

fn sources(spec: &Field<'_>) {
    let mut found = false;
    for (name, needed) in SOURCES {
        let source = spec.at(name);
        if !source.is_set() {
            continue;
        }
        if found {
            source.forbidden("may not specify more than 1 volume type");
            continue;
        }
        found = true;
        for field in needed {
            source.at(field).required("");
        }
        details(spec, name, &source);
    }
    if !found {
        spec.missing("must specify a volume type");
    }
}

/// Source-specific rules beyond the required fields.
fn details(spec: &Field<'_>, name: &str, source: &Field<'_>) {
    let path = source.at("path");
    match name {
        "hostPath" => host_path(source),
        "local" => {
            path.format(no_backsteps);
            let affinity = spec.at("nodeAffinity");
            if !affinity.is_set() {
                affinity.missing("Local volume requires node affinity");
            }
        }
        "nfs" if !path.text().starts_with('/') => path.invalid("must be an absolute path"),
        "gcePersistentDisk" | "awsElasticBlockStore" => {
            source.at("partition").between(0, 255);
        }
        "iscsi" => source.at("lun").between(0, 255),
        "fc" => fibre_channel(source),
        "csi" => {
            driver_name(&source.at("driver"));
            source.at("volumeHandle").required("");
            for secret in [
                "controllerPublish",
                "controllerExpand",
                "nodePublish",
                "nodeExpand",
            ] {
                secret_reference(&source.at(&format!("{secret}SecretRef")));
            }
        }
        _ => {}
    }
}

fn fibre_channel(source: &Field<'_>) {
    let (targets, ids) = (source.at("targetWWNs"), source.at("wwids"));
    match (targets.is_empty(), ids.is_empty()) {
        (true, true) => targets.missing("must specify either targetWWNs or wwids, but not both"),
        (false, false) => {
            targets.invalid("targetWWNs and wwids can not be specified simultaneously");
        }
        _ => {}
    }
    let lun = source.at("lun");
    if !targets.is_empty() && !lun.is_set() {
        lun.missing("lun is required if targetWWNs is specified");
    }
    lun.between(0, 255);
}

/// The name of a CSI driver.
pub(super) fn driver_name(name: &Field<'_>) {
    if name.required("") {
        name.shorter(63);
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
