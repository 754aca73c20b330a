//! Validation of the storage that both Pods and PersistentVolumes can refer to.

use super::field::Field;
use super::names::{dns_label, no_backsteps};

/// Requires exactly one of the space-separated `kinds` in `owner`, and checks it with `rules`.
pub(super) fn exactly_one(owner: &Field<'_>, kinds: &str, rules: &dyn Fn(&str, &Field<'_>)) {
    let mut present = kinds.split(' ').filter(|kind| !owner.value[kind].is_null());
    // Kubernetes misspells some of the paths.
    match present.next() {
        None => owner.missing("must specify a volume type"),
        Some(kind @ "gcePersistentDisk") => rules(
            kind,
            &owner.at("persistentDisk").with_value(&owner.value[kind]),
        ),
        Some(kind) => rules(kind, &owner.at(kind)),
    }
    for kind in present {
        let name = match kind {
            "cephfs" => "cephFS",
            "downwardAPI" => "downwarAPI",
            _ => kind,
        };
        owner
            .at(name)
            .forbidden("may not specify more than 1 volume type");
    }
}

/// Checks a source of that `kind`; `persistent` if it is in a PersistentVolume.
pub(super) fn common_source(kind: &str, source: &Field<'_>, persistent: bool) {
    let secret = |fields: &[&str]| {
        if source.at("secretRef").is_set() {
            source.at("secretRef").require_fields(fields);
        }
    };
    let reference: &[&str] = if persistent {
        &["name", "namespace"]
    } else {
        &["name"]
    };
    match kind {
        "awsElasticBlockStore" => disk(source, "volumeID"),
        "azureDisk" => azure_disk(source),
        "azureFile" => {
            source.require_fields(&["secretName", "shareName"]);
            if source.at("secretNamespace").is_set() {
                source.require_fields(&["secretNamespace"]);
            }
        }
        "cephfs" => source.require_fields(&["monitors"]),
        "cinder" => {
            source.require_fields(&["volumeID"]);
            secret(reference);
        }
        "fc" => fibre_channel(source),
        "flexVolume" => flex(source),
        "flocker" => flocker(source),
        "gcePersistentDisk" => disk(source, "pdName"),
        "glusterfs" => gluster(source),
        "hostPath" => host_path(source),
        "iscsi" => iscsi(source, persistent),
        "nfs" => {
            source.require_fields(&["server", "path"]);
            if !source.text_at("path").starts_with('/') {
                source.at("path").invalid("must be an absolute path");
            }
        }
        "photonPersistentDisk" => source.require_fields(&["pdID"]),
        "portworxVolume" => source.require_fields(&["volumeID"]),
        "quobyte" => quobyte(source),
        "rbd" => source.require_fields(&["monitors", "image"]),
        "scaleIO" => source.require_fields(&["gateway", "system", "volumeName"]),
        "storageos" => {
            source.at("volumeName").required_as(dns_label);
            source.at("volumeNamespace").optional(dns_label);
            secret(reference);
        }
        "vsphereVolume" => source.require_fields(&["volumePath"]),
        _ => {}
    }
}

fn disk(disk: &Field<'_>, id: &str) {
    disk.require_fields(&[id]);
    disk.at("partition").between(1, 255);
}

fn azure_disk(disk: &Field<'_>) {
    const MANAGED: &str = "/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}";
    const BLOB: &str =
        "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd";
    disk.require_fields(&["diskName", "diskURI"]);
    disk.at("cachingMode")
        .one_of(&["None", "ReadOnly", "ReadWrite"]);
    disk.at("kind").one_of(&["Dedicated", "Managed", "Shared"]);
    let (start, form) = if disk.text_at("kind") == "Managed" {
        ("/subscriptions/", MANAGED)
    } else {
        ("https://", BLOB)
    };
    if !disk.text_at("diskURI").starts_with(start) {
        disk.at("diskURI").unsupported(&[form]);
    }
}

fn flex(source: &Field<'_>) {
    source.require_fields(&["driver"]);
    for (key, option) in source.entries("options") {
        let domain = format!(".{}", key.split('/').next().unwrap_or(key).to_lowercase());
        if domain.ends_with(".kubernetes.io") || domain.ends_with(".k8s.io") {
            option.invalid_as(
                &key.into(),
                "kubernetes.io and k8s.io namespaces are reserved",
            );
        }
    }
}

fn flocker(source: &Field<'_>) {
    let name = source.at("datasetName");
    source.required("one of datasetName and datasetUUID is required");
    if name.is_set() && source.at("datasetUUID").is_set() {
        source.invalid_as(
            &"resource".into(),
            "datasetName and datasetUUID can not be specified simultaneously",
        );
    }
    if name.text().contains('/') {
        name.invalid("must not contain '/'");
    }
}

fn gluster(source: &Field<'_>) {
    source.require_fields(&["endpoints", "path"]);
    let namespace = source.at("endpointsNamespace");
    if namespace.value == "" {
        namespace.invalid("if the endpointnamespace is set, it must be a valid namespace name");
    } else {
        namespace.optional(dns_label);
    }
}

fn quobyte(source: &Field<'_>) {
    const FORM: &str = "must be a host:port pair or multiple pairs separated by commas";
    let registry = source.at("registry");
    let has_port = |pair: &str| pair.matches(':').count() == 1 || pair.contains("]:");
    if registry.is_empty() {
        registry.missing(FORM);
    } else if source.text_at("tenant").len() > 64 {
        source
            .at("tenant")
            .missing("must be a UUID and may not exceed a length of 64 characters");
    } else if !registry.text().split(',').all(has_port) {
        registry.invalid(FORM);
    }
    source.require_fields(&["volume"]);
}

fn iscsi(source: &Field<'_>, persistent: bool) {
    source.require_fields(&["targetPortal"]);
    if source.at("iqn").required("") {
        iscsi_name(&source.at("iqn"), persistent);
    }
    source.at("lun").between(0, 255);
    let secret = source.at("secretRef");
    if !secret.is_set()
        && (source.at("chapAuthDiscovery").is_set() || source.at("chapAuthSession").is_set())
    {
        secret.missing("");
    }
    if secret.is_set() && persistent {
        secret.require_fields(&["name"]);
    }
    if let Some(name) = source.value.get("initiatorName") {
        iscsi_name(&source.at("initiatorname").with_value(name), persistent);
    }
}

/// Reports at `blamed` if an iSCSI `source` can't form an interface name with its volume's name.
pub(super) fn iscsi_interface(source: &Field<'_>, volume: &str, blamed: &Field<'_>) {
    const MESSAGE: &str = "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is specified.";
    if source.at("initiatorName").is_set()
        && volume.len() + source.text_at("targetPortal").len() >= 64
    {
        blamed.invalid(MESSAGE);
    }
}

fn iscsi_name(name: &Field<'_>, persistent: bool) {
    let id = |rest: &str, length: usize| {
        rest.len() == length + 1 && rest.bytes().skip(1).all(|b| b.is_ascii_alphanumeric())
    };
    let good = match name.text().split_at_checked(3) {
        Some(("iqn", rest)) => rest.split_once(':').is_some_and(|(authority, target)| {
            let date = authority
                .bytes()
                .take(9)
                .map(|b| if b.is_ascii_digit() { b'0' } else { b });
            date.eq(*b".0000-00.")
                && authority.len() > 9
                && authority
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
                && !target.is_empty()
                && !target.contains(|c: char| c.is_whitespace() || ",;*&$|".contains(c))
        }),
        Some(("eui", rest)) => id(rest, 16),
        Some(("naa", rest)) => id(rest, 32),
        _ if persistent => false,
        _ => return name.invalid("must be valid format starting with iqn, eui, or naa"),
    };
    if !good {
        name.invalid("must be valid format");
    }
}

/// Checks a `hostPath` volume.
fn host_path(host: &Field<'_>) {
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
    if targets.is_set() {
        lun.between(0, 255);
    }
}
