//! Objects, with the names that they had earlier in the build.

use std::collections::VecDeque;
use std::fmt;

use kube_api::object::{at, entries, remove, set, text};
use kube_api::resources::split_api_version;
use serde_json::{Map, Value};

use crate::Result;
use crate::origin::Origin;
use crate::yaml::{self, scalar_text};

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

/// The start of the error for a text that isn't YAML.
pub const MALFORMED: &str = "MalformedYAMLError: ";

/// Group, version and kind. In a selector, an empty part matches anything.
#[derive(Clone, Default, PartialEq)]
pub struct Gvk {
    pub group: String,
    pub version: String,
    pub kind: String,
}

impl Gvk {
    /// Reads `Kind`, `Kind.version` or `Kind.version.group`.
    pub fn parse(name: &str) -> Gvk {
        let mut parts = name.splitn(3, '.');
        let [kind, version, group] = [(); 3].map(|()| parts.next().unwrap_or_default().to_owned());
        Gvk {
            group,
            version,
            kind,
        }
    }

    /// Reads the fields `group`, `version` and `kind`.
    pub fn from_fields(fields: &Value) -> Gvk {
        let [group, version, kind] =
            ["group", "version", "kind"].map(|key| text(fields, key).into());
        Gvk {
            group,
            version,
            kind,
        }
    }

    /// An object's type.
    pub fn of(object: &Value) -> Gvk {
        let (group, version) = split_api_version(text(object, "apiVersion"));
        Gvk {
            group: group.into(),
            version: version.into(),
            kind: text(object, "kind").into(),
        }
    }

    /// Whether this selector matches a type.
    pub fn selects(&self, other: &Gvk) -> bool {
        (self.kind.is_empty() || self.kind == other.kind)
            && (self.group.is_empty() || self.group == other.group)
            && (self.version.is_empty() || self.version == other.version)
    }

    /// Whether Kustomize is sure that the type has no namespace.
    pub fn is_cluster_scoped(&self) -> bool {
        matches!(self.version.as_str(), "v1" | "v1beta1")
            && CLUSTER_SCOPED.contains(&(self.group.as_str(), self.kind.as_str()))
    }
}

/// The text, or `placeholder` if it is empty.
pub fn or<'a>(text: &'a str, placeholder: &'a str) -> &'a str {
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
pub struct Id {
    pub gvk: Gvk,
    pub name: String,
    pub namespace: String,
}

impl Id {
    /// Reads the fields of a selector.
    pub fn from_fields(fields: &Value) -> Id {
        Id {
            gvk: Gvk::from_fields(fields),
            name: text(fields, "name").into(),
            namespace: text(fields, "namespace").into(),
        }
    }

    /// The namespace for comparisons.
    pub fn effective_namespace(&self) -> &str {
        match self.gvk.is_cluster_scoped() {
            true => "_non_namespaceable_",
            false => or(&self.namespace, "default"),
        }
    }

    /// Whether both mean the same object in a cluster.
    pub fn is(&self, other: &Id) -> bool {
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

/// An object of the build.
#[derive(Clone, Default)]
pub struct Resource {
    /// A map, or null once a patch has deleted it.
    pub object: Value,
    /// Oldest first.
    pub previous: Vec<Id>,
    pub prefixes: Vec<String>,
    pub suffixes: Vec<String>,
    /// Whether its name gets the hash of its content.
    pub needs_hash: bool,
    /// The names of the `vars` that read from it.
    pub vars: Vec<String>,
    pub origin: Origin,
    pub transformers: Vec<Origin>,
}

impl Resource {
    /// Its current identity.
    pub fn id(&self) -> Id {
        Id {
            gvk: Gvk::of(&self.object),
            name: scalar_text(&self.object["metadata"]["name"]),
            namespace: scalar_text(&self.object["metadata"]["namespace"]),
        }
    }

    /// Its identity in its file.
    pub fn original_id(&self) -> Id {
        self.previous.first().cloned().unwrap_or_else(|| self.id())
    }

    /// Whether the current identity, or an earlier one, passes a test.
    pub fn has_id(&self, test: impl Fn(&Id) -> bool) -> bool {
        self.previous.iter().any(&test) || test(&self.id())
    }

    /// Call this before changing the name, namespace or kind.
    pub fn remember_id(&mut self) {
        let mut id = self.id();
        id.namespace = id.effective_namespace().into();
        self.previous.push(id);
    }

    /// Its `labels` or `annotations`, with all values as strings.
    pub fn metadata(&self, field: &str) -> Map<String, Value> {
        let entries = entries(&self.object["metadata"], field);
        Map::from_iter(entries.map(|(key, value)| (key.clone(), scalar_text(value).into())))
    }

    /// Replaces its `labels` or `annotations`, and leaves no empty map.
    pub fn set_metadata(&mut self, field: &str, entries: Map<String, Value>) {
        let path = format!("metadata.{field}");
        match entries.is_empty() {
            true => drop(remove(&mut self.object, &path)),
            false => set(&mut self.object, &path, entries.into()),
        }
    }

    /// Whether it only serves the build, and isn't part of the output.
    pub fn is_local(&self) -> bool {
        let value =
            at(&self.object, "metadata.annotations").get("config.kubernetes.io/local-config");
        value.is_some_and(|value| scalar_text(value) != "false")
    }
}

/// Whether Kustomize reserves the annotation, and removes it from its output.
pub fn is_build_annotation(key: &str) -> bool {
    key.starts_with("internal.config.kubernetes.io/")
        || matches!(
            key.strip_prefix("config.kubernetes.io/"),
            Some("path" | "index" | "origin")
        )
}

/// Fails if two of the resources are the same object.
pub fn check_unique(resources: &[Resource]) -> Result {
    let mut seen = std::collections::BTreeSet::new();
    for id in resources.iter().map(Resource::id) {
        let namespace = id.effective_namespace().to_owned();
        if !seen.insert((id.name.clone(), namespace, id.gvk.to_string())) {
            return Err(format!(
                "may not add resource with an already registered id: {id}"
            ));
        }
    }
    Ok(())
}

/// Checks that an object has a kind and a name.
pub fn validate(object: &Value) -> Result {
    let [version, kind, name, namespace] =
        ["apiVersion", "kind", "metadata.name", "metadata.namespace"]
            .map(|path| scalar_text(at(object, path)));
    let [labels, annotations] = ["labels", "annotations"].map(|field| {
        let pairs = entries(&object["metadata"], field);
        Vec::from_iter(pairs.map(|(key, value)| format!("{key}:{}", scalar_text(value)))).join(" ")
    });
    let parts = [&version, &kind, &name, &namespace, &labels, &annotations];
    let missing = if parts.iter().all(|part| part.is_empty()) {
        return Err("missing Resource metadata".into());
    } else if kind.is_empty() {
        "kind"
    } else if name.is_empty() && !kind.ends_with("List") {
        "metadata.name"
    } else {
        return Ok(());
    };
    Err(format!(
        "missing {missing} in object {{{{{version} {kind}}} {{{{{name} {namespace}}} map[{labels}] map[{annotations}]}}}}"
    ))
}

/// The resources of a text, with lists replaced by their items.
pub fn parse(content: &str) -> Result<Vec<Resource>> {
    let documents = yaml::documents(content).map_err(|why| format!("{MALFORMED}{why}"))?;
    let (mut left, mut resources) = (VecDeque::from(documents), Vec::new());
    while let Some(mut object) = left.pop_front() {
        let is_empty = object.as_object().is_some_and(Map::is_empty);
        if is_empty || object.is_null() || object.as_array().is_some_and(Vec::is_empty) {
            continue;
        }
        validate(&object)?;
        let is_list = text(&object, "kind").ends_with("List");
        match object.get_mut("items").filter(|_| is_list).map(Value::take) {
            Some(Value::Array(items)) => left.extend(items),
            Some(Value::Null) => {}
            Some(other) => {
                let (kind, found) = (text(&object, "kind"), go::fmt::type_of(&other));
                return Err(format!("expected array in {kind}/items, but found {found}"));
            }
            None => resources.push(Resource {
                object,
                ..Resource::default()
            }),
        }
    }
    Ok(resources)
}
