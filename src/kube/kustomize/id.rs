//! What identifies a resource.

use std::fmt;

use kube_api::object::text;
use kube_api::resources::split_api_version;
use serde_json::Value;

/// The kinds that Kustomize knows to have no namespace, with their groups. Its list is that of
/// Kubernetes 1.21: it gives newer kinds a namespace, as it does custom ones.
const CLUSTER_SCOPED: [(&str, &str); 19] = [
    ("", "ComponentStatus"),
    ("", "Namespace"),
    ("", "Node"),
    ("", "PersistentVolume"),
    (ADMISSION, "MutatingWebhookConfiguration"),
    (ADMISSION, "ValidatingWebhookConfiguration"),
    ("apiextensions.k8s.io", "CustomResourceDefinition"),
    ("apiregistration.k8s.io", "APIService"),
    ("certificates.k8s.io", "CertificateSigningRequest"),
    ("networking.k8s.io", "IngressClass"),
    ("node.k8s.io", "RuntimeClass"),
    ("policy", "PodSecurityPolicy"),
    ("rbac.authorization.k8s.io", "ClusterRole"),
    ("rbac.authorization.k8s.io", "ClusterRoleBinding"),
    ("scheduling.k8s.io", "PriorityClass"),
    ("storage.k8s.io", "CSIDriver"),
    ("storage.k8s.io", "CSINode"),
    ("storage.k8s.io", "StorageClass"),
    ("storage.k8s.io", "VolumeAttachment"),
];
const ADMISSION: &str = "admissionregistration.k8s.io";

/// Group, version and kind. In a selector, an empty part matches anything.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Gvk {
    pub group: String,
    pub version: String,
    pub kind: String,
}

impl Gvk {
    /// Reads `Kind`, `Kind.version` or `Kind.version.group`.
    pub(crate) fn parse(name: &str) -> Gvk {
        let mut parts = name.splitn(3, '.');
        let [kind, version, group] = [(); 3].map(|()| parts.next().unwrap_or_default().to_owned());
        Gvk {
            group,
            version,
            kind,
        }
    }

    /// Reads the fields `group`, `version` and `kind`.
    pub(crate) fn from_fields(fields: &Value) -> Gvk {
        let [group, version, kind] =
            ["group", "version", "kind"].map(|key| text(fields, key).into());
        Gvk {
            group,
            version,
            kind,
        }
    }

    /// An object's type.
    pub(crate) fn of(object: &Value) -> Gvk {
        let (group, version) = split_api_version(text(object, "apiVersion"));
        Gvk {
            group: group.into(),
            version: version.into(),
            kind: text(object, "kind").into(),
        }
    }

    /// Whether this selector matches a type.
    pub(crate) fn selects(&self, other: &Gvk) -> bool {
        (self.kind.is_empty() || self.kind == other.kind)
            && (self.group.is_empty() || self.group == other.group)
            && (self.version.is_empty() || self.version == other.version)
    }

    /// Whether Kustomize is sure that the type has no namespace.
    pub(crate) fn is_cluster_scoped(&self) -> bool {
        matches!(self.version.as_str(), "v1" | "v1beta1")
            && CLUSTER_SCOPED.contains(&(self.group.as_str(), self.kind.as_str()))
    }
}

/// The text, or `placeholder` if it is empty.
pub(crate) fn or<'a>(text: &'a str, placeholder: &'a str) -> &'a str {
    if text.is_empty() { placeholder } else { text }
}

impl fmt::Display for Gvk {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, version) = (or(&self.kind, "[noKind]"), or(&self.version, "[noVer]"));
        write!(out, "{kind}.{version}.{}", or(&self.group, "[noGrp]"))
    }
}

/// What identifies a resource.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Id {
    pub gvk: Gvk,
    pub name: String,
    pub namespace: String,
}

impl Id {
    /// Reads the fields of a selector.
    pub(crate) fn from_fields(fields: &Value) -> Id {
        Id {
            gvk: Gvk::from_fields(fields),
            name: text(fields, "name").into(),
            namespace: text(fields, "namespace").into(),
        }
    }

    /// The namespace for comparisons.
    pub(crate) fn effective_namespace(&self) -> &str {
        match self.gvk.is_cluster_scoped() {
            true => "_non_namespaceable_",
            false => or(&self.namespace, "default"),
        }
    }

    /// Whether both mean the same object in a cluster.
    pub(crate) fn is(&self, other: &Id) -> bool {
        self.name == other.name
            && self.gvk == other.gvk
            && self.effective_namespace() == other.effective_namespace()
    }
}

impl fmt::Display for Id {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, namespace) = (or(&self.name, "[noName]"), or(&self.namespace, "[noNs]"));
        write!(out, "{}/{name}.{namespace}", self.gvk)
    }
}
