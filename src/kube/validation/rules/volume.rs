//! Validation of Pod volumes.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::claim;
use super::container::pull_policy;
use super::env::{field_ref, resource_ref};
use super::field::Field;
use super::names::{descending_path, dns_label, dns_subdomain, volume_path};
use super::volume_source::{common_source, exactly_one, iscsi_interface};

/// The kinds of volumes, in the order in which Kubernetes looks for them.
const KINDS: &str = "emptyDir hostPath gitRepo gcePersistentDisk awsElasticBlockStore secret nfs \
    iscsi glusterfs flocker persistentVolumeClaim rbd cinder cephfs quobyte downwardAPI fc \
    flexVolume configMap azureFile vsphereVolume photonPersistentDisk portworxVolume azureDisk \
    storageos projected scaleIO csi ephemeral image";

/// Checks the volumes at `volumes` and returns the sound ones: only those can be
/// mounted. `pod` is the Pod's name, empty in a template.
pub(super) fn volumes<'a>(spec: &Field<'a>, pod: &str) -> HashMap<&'a str, &'a Value> {
    let mut sound = HashMap::new();
    let generated: HashSet<String> = spec
        .items("volumes")
        .iter()
        .filter(|volume| !pod.is_empty() && volume.at("ephemeral").is_set())
        .map(|volume| format!("{pod}-{}", volume.text_at("name")))
        .collect();
    for volume in spec.items("volumes") {
        let before = volume.error_count();
        exactly_one(&volume, KINDS, &source);
        let name = volume.at("name");
        iscsi_interface(&volume.at("iscsi"), name.text(), &name);
        if volume.at("ephemeral").is_set() && !pod.is_empty() && !name.is_empty() {
            let claim = format!("{pod}-{}", name.text());
            for problem in dns_subdomain(&claim) {
                name.invalid(&format!("PVC name \"{claim}\": {problem}"));
            }
        }
        name.required_as(dns_label);
        if sound.contains_key(name.text()) {
            name.duplicate();
        }
        if volume.error_count() == before {
            sound.insert(name.text(), volume.value);
        }
        let claim = volume.at("persistentVolumeClaim.claimName");
        if generated.contains(claim.text()) {
            claim.invalid("must not reference a PVC that gets created for an ephemeral volume");
        }
    }
    sound
}

fn source(kind: &str, source: &Field<'_>) {
    match kind {
        "configMap" => files(source, "name"),
        "csi" => csi(source),
        "downwardAPI" => {
            mode(&source.at("defaultMode"));
            for file in source.items("items") {
                downward(&file, source);
            }
        }
        "emptyDir" => empty_dir(source),
        "ephemeral" => ephemeral(source),
        "gitRepo" => {
            source.require_fields(&["repository"]);
            source.at("directory").format(descending_path);
        }
        "image" => image(source),
        "persistentVolumeClaim" => source.require_fields(&["claimName"]),
        "projected" => super::projection::projected(source),
        "secret" => files(source, "secretName"),
        _ => common_source(kind, source, false),
    }
}

fn empty_dir(dir: &Field<'_>) {
    let limit = dir.at("sizeLimit");
    if limit.quantity().is_some_and(|size| size.is_negative()) {
        limit.forbidden("SizeLimit field must be a valid resource quantity");
    }
}

/// Permissions of files in a volume.
pub(super) fn mode(mode: &Field<'_>) {
    let bits = mode.value.as_i64().unwrap_or(0);
    if !(0..=0o777).contains(&bits) {
        mode.invalid("must be a number between 0 and 0777 (octal), both inclusive");
    }
}

/// A Secret or ConfigMap as files.
fn files(source: &Field<'_>, name: &str) {
    source.at(name).required("");
    mode(&source.at("defaultMode"));
    for item in source.items("items") {
        key_to_path(&item);
    }
}

pub(super) fn key_to_path(item: &Field<'_>) {
    item.at("key").required("");
    item.at("path").required("");
    item.at("path").format(volume_path);
    mode(&item.at("mode"));
}

/// Checks a downward API file. Errors are reported at `parent`, as in Kubernetes.
pub(super) fn downward(file: &Field<'_>, parent: &Field<'_>) {
    const FIELDS: [&str; 5] = [
        "metadata.annotations",
        "metadata.labels",
        "metadata.name",
        "metadata.namespace",
        "metadata.uid",
    ];
    let file = parent.with_value(file.value);
    file.at("path").required("");
    file.at("path").format(volume_path);
    let (field, resource) = (file.at("fieldRef"), file.at("resourceFieldRef"));
    if field.is_set() {
        field_ref(&field, &FIELDS);
        if resource.is_set() {
            file.invalid_as(
                &Value::from("resource"),
                "fieldRef and resourceFieldRef can not be specified simultaneously",
            );
        }
    } else if resource.is_set() {
        resource_ref(&resource, true);
    } else {
        file.missing("one of fieldRef and resourceFieldRef is required");
    }
    mode(&file.at("mode"));
}

fn csi(volume: &Field<'_>) {
    super::persistent_volume::driver_name(&volume.at("driver"));
    let secret = volume.at("nodePublishSecretRef");
    if secret.is_set() && secret.at("name").required("") {
        let name = volume.at("name").with_value(secret.at("name").value);
        name.format(dns_subdomain);
    }
}

/// Checks a generic ephemeral volume.
fn ephemeral(volume: &Field<'_>) {
    let template = volume.at("volumeClaimTemplate");
    if !template.is_set() {
        return template.missing("");
    }
    let meta = template.at("metadata");
    super::metadata::annotations(&meta.at("annotations"));
    meta.at("labels").labels();
    for tag in kube_api::tags::for_definition("meta.v1.ObjectMeta") {
        if !matches!(tag.name, "labels" | "annotations") && meta.at(tag.name).is_set() {
            meta.at(&tag.name.replace("uid", "uID"))
                .forbidden("cannot be set");
        }
    }
    claim::spec(&template.at("spec"));
}

fn image(image: &Field<'_>) {
    image.at("reference").required("");
    if image.at("pullPolicy").is_set() {
        pull_policy(&image.at("pullPolicy"));
    }
}
