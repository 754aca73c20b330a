//! Pod volumes and PersistentVolume sources.

use super::claim;
use super::page::{Page, amount, count, pairs, shorten, value_or};
use kube_api::object::{at, flag, list, text};
use serde_json::Value;

/// The volumes of a Pod or, further in, of a Pod template.
pub(super) fn pod_volumes(page: &mut Page, space: &str, volumes: &[Value]) {
    if volumes.is_empty() {
        page.field(&format!("{space}Volumes"), "<none>");
        return;
    }
    page.line(format_args!("{space}Volumes:"));
    let before = if space.is_empty() { "  " } else { "   " };
    for volume in volumes {
        page.line(format_args!("{before}{}:", text(volume, "name")));
        source(page, volume, POD_SOURCES, "LocalObjectReference");
    }
}

/// The source of a PersistentVolume.
pub(super) fn persistent(page: &mut Page, spec: &Value) {
    source(page, spec, PERSISTENT_SOURCES, "SecretReference");
}

/// A kind of source: its field, what it is, and its lines: title, field, and what a
/// missing value reads as.
type Source = (
    &'static str,
    &'static str,
    &'static [(&'static str, &'static str, &'static str)],
);

fn source(page: &mut Page, holder: &Value, own: &[Source], reference: &str) {
    let mut known = own.iter().chain(SHARED_SOURCES);
    let Some((field, kind, lines)) = known.find(|(field, ..)| holder[*field].is_object()) else {
        page.line("  <unknown>");
        return;
    };
    let of = &holder[*field];
    page.field("    Type", kind);
    for (title, path, missing) in *lines {
        let shown = match (at(of, path), *path) {
            (Value::Object(secret), "secretRef") => {
                // A pointer, as Go prints it.
                let part = |name: &str| secret.get(name).and_then(Value::as_str);
                let namespace = match reference {
                    "SecretReference" => {
                        format!("Namespace:{},", part("namespace").unwrap_or_default())
                    }
                    _ => String::new(),
                };
                let name = part("name").unwrap_or_default();
                format!("&{reference}{{Name:{name},{namespace}}}")
            }
            (Value::Array(names), "targetWWNs") => {
                let names: Vec<&str> = names.iter().filter_map(Value::as_str).collect();
                names.join(", ")
            }
            (limit, "sizeLimit") if amount(limit) == "0" => (*missing).to_owned(),
            (value, _) => value_or(value, missing),
        };
        if *title == "ISCSIInterface" {
            // Upstream kubectl forgot the colon.
            page.line(format_args!("    {title}\t{shown}"));
        } else {
            page.field(&format!("    {title}"), shown);
        }
    }
    match *field {
        "csi" => attributes(page, &of["volumeAttributes"]),
        "downwardAPI" => items(page, list(of, "items")),
        "ephemeral" => claim::claim_template(page, &of["volumeClaimTemplate"]),
        "projected" => parts(page, list(of, "sources")),
        _ => {}
    }
}

fn attributes(page: &mut Page, attributes: &Value) {
    let rows = pairs(attributes).into_iter();
    let rows: Vec<String> = rows
        .map(|row| format!("    {}", shorten(&row, 140)))
        .collect();
    page.rows("    VolumeAttributes", &rows);
}

fn items(page: &mut Page, items: &[Value]) {
    page.line("    Items:");
    for item in items {
        for field in ["fieldRef.fieldPath", "resourceFieldRef.resource"] {
            if !text(item, field).is_empty() {
                let (from, to) = (text(item, field), text(item, "path"));
                page.line(format_args!("      {from} -> {to}"));
            }
        }
    }
}

fn parts(page: &mut Page, sources: &[Value]) {
    for source in sources {
        for (title, field) in [
            ("    SecretName", "secret"),
            ("    ConfigMapName", "configMap"),
        ] {
            let of = &source[field];
            if of.is_object() {
                page.field(title, text(of, "name"));
                page.field("    Optional", flag(of, "optional"));
            }
        }
        if source["downwardAPI"].is_object() {
            page.field("    DownwardAPI", "true");
        }
        if source["serviceAccountToken"].is_object() {
            let seconds = count(source, "serviceAccountToken.expirationSeconds");
            page.field("    TokenExpirationSeconds", seconds);
        }
    }
}

/// Sources that only Pods have, or that have other fields there.
const POD_SOURCES: &[Source] = &[
    (
        "emptyDir",
        "EmptyDir (a temporary directory that shares a pod's lifetime)",
        &[
            ("Medium", "medium", ""),
            ("SizeLimit", "sizeLimit", "<unset>"),
        ],
    ),
    (
        "secret",
        "Secret (a volume populated by a Secret)",
        &[
            ("SecretName", "secretName", ""),
            ("Optional", "optional", "false"),
        ],
    ),
    (
        "configMap",
        "ConfigMap (a volume populated by a ConfigMap)",
        &[("Name", "name", ""), ("Optional", "optional", "false")],
    ),
    (
        "persistentVolumeClaim",
        "PersistentVolumeClaim (a reference to a PersistentVolumeClaim in the same namespace)",
        &[
            ("ClaimName", "claimName", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "projected",
        "Projected (a volume that contains injected data from multiple sources)",
        &[],
    ),
    (
        "downwardAPI",
        "DownwardAPI (a volume populated by information about the pod)",
        &[],
    ),
    (
        "ephemeral",
        "EphemeralVolume (an inline specification for a volume that gets created and deleted with the pod)",
        &[],
    ),
    (
        "image",
        "Image (a container image or OCI artifact)",
        &[
            ("Reference", "reference", ""),
            ("PullPolicy", "pullPolicy", ""),
        ],
    ),
    (
        "gitRepo",
        "GitRepo (a volume that is pulled from git when the pod is created)",
        &[
            ("Repository", "repository", ""),
            ("Revision", "revision", ""),
        ],
    ),
    (
        "csi",
        "CSI (a Container Storage Interface (CSI) volume source)",
        &[
            ("Driver", "driver", ""),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "glusterfs",
        "Glusterfs (a Glusterfs mount on the host that shares a pod's lifetime)",
        &[
            ("EndpointsName", "endpoints", ""),
            ("Path", "path", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "scaleIO",
        "ScaleIO (a persistent volume backed by a block device in ScaleIO)",
        &[
            ("Gateway", "gateway", ""),
            ("System", "system", ""),
            ("Protection Domain", "protectionDomain", ""),
            ("Storage Pool", "storagePool", ""),
            ("Storage Mode", "storageMode", ""),
            ("VolumeName", "volumeName", ""),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "azureFile",
        "AzureFile (an Azure File Service mount on the host and bind mount to the pod)",
        &[
            ("SecretName", "secretName", ""),
            ("ShareName", "shareName", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
];

/// Sources that only PersistentVolumes have, or that have other fields there.
const PERSISTENT_SOURCES: &[Source] = &[
    (
        "local",
        "LocalVolume (a persistent volume backed by local storage on a node)",
        &[("Path", "path", "")],
    ),
    (
        "csi",
        "CSI (a Container Storage Interface (CSI) volume source)",
        &[
            ("Driver", "driver", ""),
            ("FSType", "fsType", ""),
            ("VolumeHandle", "volumeHandle", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "glusterfs",
        "Glusterfs (a Glusterfs mount on the host that shares a pod's lifetime)",
        &[
            ("EndpointsName", "endpoints", ""),
            ("EndpointsNamespace", "endpointsNamespace", "<unset>"),
            ("Path", "path", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "scaleIO",
        "ScaleIO (a persistent volume backed by a block device in ScaleIO)",
        &[
            ("Gateway", "gateway", ""),
            ("System", "system", ""),
            ("Protection Domain", "protectionDomain", ""),
            ("Storage Pool", "storagePool", ""),
            ("Storage Mode", "storageMode", ""),
            ("VolumeName", "volumeName", ""),
            ("SecretName", "secretRef.name", ""),
            ("SecretNamespace", "secretRef.namespace", ""),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "azureFile",
        "AzureFile (an Azure File Service mount on the host and bind mount to the pod)",
        &[
            ("SecretName", "secretName", ""),
            ("SecretNamespace", "secretNamespace", ""),
            ("ShareName", "shareName", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
];

/// Sources that Pods and PersistentVolumes have alike.
const SHARED_SOURCES: &[Source] = &[
    (
        "hostPath",
        "HostPath (bare host directory volume)",
        &[("Path", "path", ""), ("HostPathType", "type", "<none>")],
    ),
    (
        "nfs",
        "NFS (an NFS mount that lasts the lifetime of a pod)",
        &[
            ("Server", "server", ""),
            ("Path", "path", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "iscsi",
        "ISCSI (an ISCSI Disk resource that is attached to a kubelet's host machine and then exposed to the pod)",
        &[
            ("TargetPortal", "targetPortal", ""),
            ("IQN", "iqn", ""),
            ("Lun", "lun", "0"),
            ("ISCSIInterface", "iscsiInterface", ""),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
            ("Portals", "portals", "[]"),
            ("DiscoveryCHAPAuth", "chapAuthDiscovery", "false"),
            ("SessionCHAPAuth", "chapAuthSession", "false"),
            ("SecretRef", "secretRef", "nil"),
            ("InitiatorName", "initiatorName", "<none>"),
        ],
    ),
    (
        "gcePersistentDisk",
        "GCEPersistentDisk (a Persistent Disk resource in Google Compute Engine)",
        &[
            ("PDName", "pdName", ""),
            ("FSType", "fsType", ""),
            ("Partition", "partition", "0"),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "awsElasticBlockStore",
        "AWSElasticBlockStore (a Persistent Disk resource in AWS)",
        &[
            ("VolumeID", "volumeID", ""),
            ("FSType", "fsType", ""),
            ("Partition", "partition", "0"),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "rbd",
        "RBD (a Rados Block Device mount on the host that shares a pod's lifetime)",
        &[
            ("CephMonitors", "monitors", "[]"),
            ("RBDImage", "image", ""),
            ("FSType", "fsType", ""),
            ("RBDPool", "pool", ""),
            ("RadosUser", "user", ""),
            ("Keyring", "keyring", ""),
            ("SecretRef", "secretRef", "nil"),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "quobyte",
        "Quobyte (a Quobyte mount on the host that shares a pod's lifetime)",
        &[
            ("Registry", "registry", ""),
            ("Volume", "volume", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "azureDisk",
        "AzureDisk (an Azure Data Disk mount on the host and bind mount to the pod)",
        &[
            ("DiskName", "diskName", ""),
            ("DiskURI", "diskURI", ""),
            ("Kind", "kind", "Shared"),
            ("FSType", "fsType", "ext4"),
            ("CachingMode", "cachingMode", "ReadWrite"),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "vsphereVolume",
        "vSphereVolume (a Persistent Disk resource in vSphere)",
        &[
            ("VolumePath", "volumePath", ""),
            ("FSType", "fsType", ""),
            ("StoragePolicyName", "storagePolicyName", ""),
        ],
    ),
    (
        "cinder",
        "Cinder (a Persistent Disk resource in OpenStack)",
        &[
            ("VolumeID", "volumeID", ""),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
            ("SecretRef", "secretRef", "nil"),
        ],
    ),
    (
        "photonPersistentDisk",
        "PhotonPersistentDisk (a Persistent Disk resource in photon platform)",
        &[("PdID", "pdID", ""), ("FSType", "fsType", "")],
    ),
    (
        "portworxVolume",
        "PortworxVolume (a Portworx Volume resource)",
        &[("VolumeID", "volumeID", "")],
    ),
    (
        "cephfs",
        "CephFS (a CephFS mount on the host that shares a pod's lifetime)",
        &[
            ("Monitors", "monitors", "[]"),
            ("Path", "path", ""),
            ("User", "user", ""),
            ("SecretFile", "secretFile", ""),
            ("SecretRef", "secretRef", "nil"),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "storageos",
        "StorageOS (a StorageOS Persistent Disk resource)",
        &[
            ("VolumeName", "volumeName", ""),
            ("VolumeNamespace", "volumeNamespace", ""),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "fc",
        "FC (a Fibre Channel disk)",
        &[
            ("TargetWWNs", "targetWWNs", ""),
            ("LUN", "lun", "<none>"),
            ("FSType", "fsType", ""),
            ("ReadOnly", "readOnly", "false"),
        ],
    ),
    (
        "flexVolume",
        "FlexVolume (a generic volume resource that is provisioned/attached using an exec based plugin)",
        &[
            ("Driver", "driver", ""),
            ("FSType", "fsType", ""),
            ("SecretRef", "secretRef", "nil"),
            ("ReadOnly", "readOnly", "false"),
            ("Options", "options", "map[]"),
        ],
    ),
    (
        "flocker",
        "Flocker (a Flocker volume mounted by the Flocker agent)",
        &[
            ("DatasetName", "datasetName", ""),
            ("DatasetUUID", "datasetUUID", ""),
        ],
    ),
];
