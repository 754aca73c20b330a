//! Validation of Pod volumes.

use serde_json::Value;

use super::claim;
use super::container::pull_policy;
use super::env::{field_ref, resource_ref};
use super::field::{Field, Rules};
use super::names::{descending_path, dns_label, dns_subdomain, no_backsteps, volume_path};

/// The kinds of volumes in the order of the reference, each with its rules.
const KINDS: [(&str, Rules); 30] = [
    ("emptyDir", empty_dir),
    ("hostPath", host_path),
    ("gitRepo", |git| {
        git.at("repository").required("");
        git.at("directory").format(descending_path);
    }),
    ("gcePersistentDisk", |disk| all(disk, &["pdName"])),
    ("awsElasticBlockStore", |disk| all(disk, &["volumeID"])),
    ("secret", |secret| files(secret, "secretName")),
    ("nfs", |nfs| {
        all(nfs, &["server", "path"]);
        if !nfs.text_at("path").starts_with('/') {
            nfs.at("path").invalid("must be an absolute path");
        }
    }),
    ("iscsi", |disk| all(disk, &["targetPortal", "iqn"])),
    ("glusterfs", |files| all(files, &["endpoints", "path"])),
    ("flocker", |_| {}),
    ("persistentVolumeClaim", |claim| all(claim, &["claimName"])),
    ("rbd", |disk| all(disk, &["monitors", "image"])),
    ("cinder", |disk| all(disk, &["volumeID"])),
    ("cephfs", |files| all(files, &["monitors"])),
    ("quobyte", |files| all(files, &["registry", "volume"])),
    ("downwardAPI", |files| {
        mode(&files.at("defaultMode"));
        for file in files.items("items") {
            downward(&file, files);
        }
    }),
    ("fc", |_| {}),
    ("flexVolume", |volume| all(volume, &["driver"])),
    ("configMap", |map| files(map, "name")),
    ("azureFile", |files| {
        all(files, &["secretName", "shareName"])
    }),
    ("vsphereVolume", |disk| all(disk, &["volumePath"])),
    ("photonPersistentDisk", |disk| all(disk, &["pdID"])),
    ("portworxVolume", |disk| all(disk, &["volumeID"])),
    ("azureDisk", |disk| all(disk, &["diskName", "diskURI"])),
    ("storageos", |_| {}),
    ("projected", projected),
    ("scaleIO", |disk| {
        all(disk, &["gateway", "system", "volumeName"]);
    }),
    ("csi", csi),
    ("ephemeral", ephemeral),
    ("image", image),
];

fn all(source: &Field<'_>, fields: &[&str]) {
    for field in fields {
        source.at(field).required("");
    }
}

/// Checks the volumes at `volumes` and returns the sound ones: only those can be
/// mounted. `pod` is the Pod's name, empty in a template.
pub(super) fn volumes<'a>(spec: &Field<'a>, pod: &str) -> Vec<&'a Value> {
    let mut sound: Vec<&Value> = Vec::new();
    for volume in spec.items("volumes") {
        let before = volume.errors();
        source(&volume);
        let name = volume.at("name");
        if name.required("") {
            name.format(dns_label);
        }
        if sound.iter().any(|other| other["name"] == *name.value) {
            name.duplicate();
        }
        if volume.at("ephemeral").is_set() && !pod.is_empty() && !name.is_empty() {
            let claim = format!("{pod}-{}", name.text());
            for problem in dns_subdomain(&claim) {
                name.invalid(&format!("PVC name \"{claim}\": {problem}"));
            }
        }
        if volume.errors() == before {
            sound.push(volume.value);
        }
    }
    sound
}

fn source(volume: &Field<'_>) {
    let mut found = false;
    for (kind, rules) in KINDS {
        let source = volume.at(kind);
        if !source.is_set() {
            continue;
        }
        if found {
            source.forbidden("may not specify more than 1 volume type");
        } else {
            rules(&source);
        }
        found = true;
    }
    if !found {
        volume.missing("must specify a volume type");
    }
}

fn empty_dir(dir: &Field<'_>) {
    let limit = dir.at("sizeLimit");
    if limit.quantity().is_some_and(|size| size.is_negative()) {
        limit.forbidden("SizeLimit field must be a valid resource quantity");
    }
}

/// Checks a `hostPath` volume.
pub(super) fn host_path(host: &Field<'_>) {
    if host.at("path").required("") {
        host.at("path").format(no_backsteps);
        host.at("type").one_of(&[
            "",
            "BlockDevice",
            "CharDevice",
            "Directory",
            "DirectoryOrCreate",
            "File",
            "FileOrCreate",
            "Socket",
        ]);
    }
}

/// Permissions of files in a volume.
fn mode(mode: &Field<'_>) {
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

fn key_to_path(item: &Field<'_>) {
    item.at("key").required("");
    item.at("path").required("");
    item.at("path").format(volume_path);
    mode(&item.at("mode"));
}

/// Checks a downward API file. Errors are reported at `parent`, as in Kubernetes.
fn downward(file: &Field<'_>, parent: &Field<'_>) {
    const FIELDS: [&str; 5] = [
        "metadata.annotations",
        "metadata.labels",
        "metadata.name",
        "metadata.namespace",
        "metadata.uid",
    ];
    let file = parent.of(file.value);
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

/// Checks a projected volume, whose paths must be unique.
fn projected(volume: &Field<'_>) {
    mode(&volume.at("defaultMode"));
    let mut paths: Vec<&str> = Vec::new();
    for source in volume.items("sources") {
        let mut kinds = 0;
        for kind in ["secret", "configMap"] {
            let files = source.at(kind);
            if files.is_set() {
                kinds += 1;
                files.at("name").required("");
                for item in files.items("items") {
                    key_to_path(&item);
                    unique(
                        volume,
                        &mut paths,
                        item.text_at("path"),
                        files.at("name").value,
                    );
                }
            }
        }
        let fields = source.at("downwardAPI");
        if fields.is_set() {
            kinds += 1;
            for file in fields.items("items") {
                downward(&file, &fields);
                unique(
                    volume,
                    &mut paths,
                    file.text_at("path"),
                    file.at("path").value,
                );
            }
        }
        let token = source.at("serviceAccountToken");
        if token.is_set() {
            kinds += 1;
            service_account_token(&token, volume);
        }
        kinds += usize::from(source.at("clusterTrustBundle").is_set());
        if kinds > 1 {
            source.forbidden("may not specify more than 1 volume type per source");
        }
    }
}

fn unique<'a>(volume: &Field<'_>, paths: &mut Vec<&'a str>, path: &'a str, owner: &Value) {
    if paths.contains(&path) {
        volume.invalid_as(owner, "conflicting duplicate paths");
    } else if !path.is_empty() {
        paths.push(path);
    }
}

fn service_account_token(token: &Field<'_>, volume: &Field<'_>) {
    let seconds = token.at("expirationSeconds");
    match seconds.value.as_i64() {
        None => seconds.missing(""),
        Some(..600) => seconds.invalid("may not specify a duration less than 10 minutes"),
        Some(0x1_0000_0001..) => {
            seconds.invalid("may not specify a duration larger than 2^32 seconds");
        }
        Some(_) => {}
    }
    // The reference names the path of the volume, not of the token.
    let path = volume.at("path").of(token.at("path").value);
    if path.required("") {
        path.format(volume_path);
    }
}

fn csi(volume: &Field<'_>) {
    let driver = volume.at("driver");
    if driver.required("") {
        driver.shorter(63);
        driver.format(|name| dns_subdomain(&name.to_ascii_lowercase()));
    }
    let secret = volume.at("nodePublishSecretRef");
    if secret.is_set() && secret.at("name").required("") {
        let name = volume.at("name").of(secret.at("name").value);
        name.format(dns_subdomain);
    }
}

/// Checks a generic ephemeral volume.
fn ephemeral(volume: &Field<'_>) {
    let template = volume.at("volumeClaimTemplate");
    if !template.is_set() {
        return template.missing("");
    }
    template.at("metadata.labels").labels();
    claim::spec(&template.at("spec"));
}

fn image(image: &Field<'_>) {
    image.at("reference").required("");
    if image.at("pullPolicy").is_set() {
        pull_policy(&image.at("pullPolicy"));
    }
}
