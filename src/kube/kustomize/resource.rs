//! Objects, with the names that they had earlier in the build.

use std::collections::VecDeque;

use kube_api::object::{at, entries, remove, set, text};
use serde_json::{Map, Value};

use crate::Result;
use crate::id::{Gvk, Id};
use crate::loader::Loader;
use crate::origin::Origin;
use crate::yaml::{self, scalar_text};

/// The start of the error for a text that isn't YAML.
const MALFORMED: &str = "MalformedYAMLError: ";

/// An object of the build.
#[derive(Clone, Default)]
pub(crate) struct Resource {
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
    pub(crate) fn id(&self) -> Id {
        Id {
            gvk: Gvk::of(&self.object),
            name: scalar_text(&self.object["metadata"]["name"]),
            namespace: scalar_text(&self.object["metadata"]["namespace"]),
        }
    }

    /// Its identity in its file.
    pub(crate) fn original_id(&self) -> Id {
        self.previous.first().cloned().unwrap_or_else(|| self.id())
    }

    /// Whether the current identity, or an earlier one, passes a test.
    pub(crate) fn has_id(&self, test: impl Fn(&Id) -> bool) -> bool {
        self.previous.iter().any(&test) || test(&self.id())
    }

    /// Call this before changing the name, namespace or kind.
    pub(crate) fn remember_id(&mut self) {
        let mut id = self.id();
        id.namespace = id.effective_namespace().into();
        self.previous.push(id);
    }

    /// Its `labels` or `annotations`, with all values as strings.
    pub(crate) fn metadata(&self, field: &str) -> Map<String, Value> {
        let entries = entries(&self.object["metadata"], field);
        Map::from_iter(entries.map(|(key, value)| (key.clone(), scalar_text(value).into())))
    }

    /// Replaces its `labels` or `annotations`, and leaves no empty map.
    pub(crate) fn set_metadata(&mut self, field: &str, entries: Map<String, Value>) {
        let path = format!("metadata.{field}");
        match entries.is_empty() {
            true => drop(remove(&mut self.object, &path)),
            false => set(&mut self.object, &path, entries.into()),
        }
    }

    /// Whether it only serves the build, and isn't part of the output.
    pub(crate) fn is_local(&self) -> bool {
        let value =
            at(&self.object, "metadata.annotations").get("config.kubernetes.io/local-config");
        value.is_some_and(|value| scalar_text(value) != "false")
    }
}

/// Whether Kustomize reserves the annotation, and removes it from its output.
pub(crate) fn is_build_annotation(key: &str) -> bool {
    key.starts_with("internal.config.kubernetes.io/")
        || matches!(
            key.strip_prefix("config.kubernetes.io/"),
            Some("path" | "index" | "origin")
        )
}

/// Fails if two of the resources are the same object.
pub(crate) fn check_unique(resources: &[Resource]) -> Result {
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
pub(crate) fn validate(object: &Value) -> Result {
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
pub(crate) fn parse(content: &str) -> Result<Vec<Resource>> {
    let documents = yaml::documents(content).map_err(|why| format!("{MALFORMED}{why}"))?;
    from_documents(documents)
}

fn from_documents(documents: Vec<Value>) -> Result<Vec<Resource>> {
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

/// Why a file's resources can't be used.
pub(crate) struct FileError {
    pub message: String,
    /// Whether the file could be read, but isn't YAML.
    pub is_malformed: bool,
}

impl From<String> for FileError {
    fn from(message: String) -> Self {
        Self {
            message,
            is_malformed: false,
        }
    }
}

/// The resources in a file.
pub(crate) fn read(loader: &Loader<'_>, name: &str) -> Result<Vec<Resource>, FileError> {
    let documents = yaml::documents(&loader.text(name)?).map_err(|why| FileError {
        message: format!("{MALFORMED}{why} in File: {name}"),
        is_malformed: true,
    })?;
    Ok(from_documents(documents)?)
}
