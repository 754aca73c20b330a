//! What a cluster does by itself.

use kube_api::{
    defaults::items_mut,
    object::{annotation, controller_of, entries, label, list, name, namespace, remove, text},
};
use posix::glob;
use serde_json::Value;

use crate::{Area, FieldChange, Item};

/// The API server's own keys.
const KEYS: [&str; 4] = [
    "compact_rev_key",
    "/registry/masterleases/*",
    "/registry/peerserverleases/*",
    "/registry/ranges/*",
];

/// The ConfigMaps that the control plane maintains, by namespace and name.
const CONFIG_MAPS: [(&str, &str); 3] = [
    ("kube-public", "cluster-info"),
    ("kube-system", "extension-apiserver-authentication"),
    (
        "kube-system",
        "kube-apiserver-legacy-service-account-token-tracking",
    ),
];

/// The kernel settings that kube-proxy makes.
const SETTINGS: [&str; 2] = [
    "net.ipv4.conf.all.route_localnet",
    "net.netfilter.nf_conntrack_max",
];

/// The labels and annotations that controllers and kubectl maintain.
const METADATA: [&str; 13] = [
    "kubectl.kubernetes.io/last-applied-configuration",
    "kubectl.kubernetes.io/restartedAt",
    "deployment.kubernetes.io/*",
    "deprecated.daemonset.template.generation",
    "controller-uid",
    "batch.kubernetes.io/controller-uid",
    "pv.kubernetes.io/*",
    "volume*.kubernetes.io/*",
    "node.alpha.kubernetes.io/ttl",
    "*projectcalico.org/*",
    "flannel.alpha.coreos.com/*",
    "metallb.io/ip-allocated-from-pool",
    "beta.kubernetes.io/*",
];

/// Whether the cluster creates, changes and deletes this item.
pub(crate) fn is_managed(item: &Item, value: &Value) -> bool {
    if item.area == Area::Kernel {
        return SETTINGS.contains(&item.name.as_str());
    }
    if item.object().is_none() {
        return item.area == Area::Key && KEYS.iter().any(|key| glob::matches(key, &item.name));
    }
    let is_builtin = |namespace_name| (namespace(value), name(value)) == namespace_name;
    match text(value, "kind") {
        "Event" | "Lease" | "IPAddress" | "CSINode" | "ControllerRevision" => true,
        "Endpoints" | "EndpointSlice" if is_builtin(("default", "kubernetes")) => true,
        "Endpoints" => !label(value, "endpoints.kubernetes.io/managed-by").is_empty(),
        "Pod" if !annotation(value, "kubernetes.io/config.mirror").is_empty() => true,
        "Pod" if namespace(value) == "local-path-storage" => true,
        "Pod" | "ReplicaSet" | "Job" | "EndpointSlice" | "CertificateRequest" => {
            controller_of(value).is_some()
        }
        "APIService" => !label(value, "kube-aggregator.kubernetes.io/automanaged").is_empty(),
        "CertificateSigningRequest" => text(value, "spec.signerName").contains("kubelet"),
        "ConfigMap" => name(value) == "kube-root-ca.crt" || CONFIG_MAPS.into_iter().any(is_builtin),
        _ => false,
    }
}

/// Whether the cluster creates this object, although people may change or delete it.
pub(crate) fn is_generated(object: &Value) -> bool {
    match text(object, "kind") {
        "Namespace" => matches!(
            name(object),
            "default" | "kube-system" | "kube-public" | "kube-node-lease"
        ),
        "Role" | "ClusterRole" | "RoleBinding" | "ClusterRoleBinding" => {
            label(object, "kubernetes.io/bootstrapping") == "rbac-defaults"
        }
        "PriorityClass" => name(object).starts_with("system-"),
        "Service" | "ServiceCIDR" if name(object) == "kubernetes" => {
            matches!(namespace(object), "" | "default")
        }
        // As a kubelet registers it.
        "Node" => {
            let taints = list(object, "spec.taints")
                .iter()
                .map(|taint| text(taint, "key"));
            let labels = entries(object, "metadata.labels").map(|(key, _)| key.as_str());
            taints
                .chain(labels)
                .all(|key| key.contains("kubernetes.io/") && !key.starts_with("node-role."))
        }
        "ServiceAccount" => name(object) == "default" || is_controllers_account(object),
        "PersistentVolume" => !annotation(object, "pv.kubernetes.io/provisioned-by").is_empty(),
        "Secret" => !annotation(object, "cert-manager.io/certificate-name").is_empty(),
        "Service" | "Deployment" => {
            controller_of(object).is_some_and(|owner| owner["kind"] == "Gateway")
        }
        _ => false,
    }
}

fn is_controllers_account(account: &Value) -> bool {
    const ROLES: [&str; 7] = [
        "controller",
        "collector",
        "publisher",
        "cleaner",
        "signer",
        "binder",
        "autoscaler",
    ];
    namespace(account) == "kube-system" && ROLES.iter().any(|role| name(account).ends_with(role))
}

/// Whether the cluster has filled in a field that was empty.
pub(crate) fn is_assigned(field: &FieldChange) -> bool {
    let is_one =
        |key: &String| matches!(&**key, "volumeName" | "claimRef" | "podCIDR" | "podCIDRs");
    field.before.is_none()
        && matches!(&field.path[..], [spec, key, ..] if spec == "spec" && is_one(key))
}

/// Removes the fields that the cluster maintains, or chooses anew when an object is recreated.
pub(crate) fn remove_fields(object: &mut Value) {
    remove(object, "status");
    if let Some(Value::Object(metadata)) = object.get_mut("metadata") {
        metadata.retain(|key, _| matches!(&**key, "name" | "namespace" | "labels" | "annotations"));
    }
    for pointer in [
        "/metadata/labels",
        "/metadata/annotations",
        "/spec/template/metadata/labels",
        "/spec/template/metadata/annotations",
        "/spec/selector/matchLabels",
    ] {
        if let Some(Value::Object(entries)) = object.pointer_mut(pointer) {
            entries.retain(|key, _| !METADATA.iter().any(|own| glob::matches(own, key)));
        }
    }
    let paths: &[&str] = match text(object, "kind") {
        "Service" if text(object, "spec.clusterIP") != "None" => {
            &["spec.clusterIP", "spec.clusterIPs"]
        }
        "PersistentVolume" => &["spec.claimRef.uid", "spec.claimRef.resourceVersion"],
        "ClusterRole" if object["aggregationRule"].is_object() => &["rules"],
        "Node" => {
            remove_entries(object, "/spec/taints", "key", "node.kubernetes.io/");
            items_mut(object, "spec.taints").for_each(|taint| drop(remove(taint, "timeAdded")));
            &[]
        }
        "Pod" => {
            const TOKEN: &str = "kube-api-access-";
            remove_entries(object, "/spec/volumes", "name", TOKEN);
            remove_entries(object, "/spec/tolerations", "key", "node.kubernetes.io/");
            for list in ["spec.containers", "spec.initContainers"] {
                items_mut(object, list)
                    .for_each(|one| remove_entries(one, "/volumeMounts", "name", TOKEN));
            }
            &["spec.nodeName"]
        }
        // The API server copies this from `serviceAccountName`.
        _ => &["spec.template.spec.serviceAccount"],
    };
    for path in paths {
        remove(object, path);
    }
}

fn remove_entries(object: &mut Value, pointer: &str, key: &str, prefix: &str) {
    if let Some(Value::Array(entries)) = object.pointer_mut(pointer) {
        entries.retain(|entry| !text(entry, key).starts_with(prefix));
    }
}
