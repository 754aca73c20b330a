//! The objects of a manifest or a kustomization on a node.

use std::io;
use std::path::{Component, Path, PathBuf};

use kube_api::resources::Registry;
use kustomize::{Files, Restriction};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{
    node::{Entry, Node},
    probe::Result,
    verdict::Outcome,
};

/// A change to a file, to see whether it reaches the objects.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(extend("x-example" = r#"{ path = "/root/base/web.yaml", text = "80", becomes = "81" }"#))]
pub(super) struct Edit {
    /// The path of the file.
    pub path: String,
    /// The text to replace. Without it, `becomes` is added as a last line.
    #[serde(default)]
    text: String,
    /// The new text.
    becomes: String,
}

struct EditedFiles<'a> {
    node: &'a Node<'a>,
    edits: &'a [Edit],
}

impl EditedFiles<'_> {
    fn text(&self, path: &str, expected: &str) -> Result<String> {
        let mut text = self.node.required_text(path, expected)?;
        for edit in self.edits.iter().filter(|edit| edit.path == path) {
            text = match edit.text.as_str() {
                "" => format!("{text}\n{}\n", edit.becomes),
                old => text.replacen(old, &edit.becomes, 1),
            };
        }
        Ok(text)
    }
}

impl Files for EditedFiles<'_> {
    fn canonical(&self, path: &Path) -> io::Result<PathBuf> {
        // This also rules out a loop of links.
        self.node.sandbox.open_in_node(self.node.name, path)?;
        let mut resolved = PathBuf::new();
        for part in path.components() {
            if part == Component::ParentDir {
                resolved.pop();
            } else if let Some(target) = self.node.link_target(&resolved.join(part)) {
                resolved = self.canonical(&resolved.join(target))?;
            } else {
                resolved.push(part);
            }
        }
        Ok(resolved)
    }

    fn is_directory(&self, path: &Path) -> bool {
        matches!(
            self.node.entry(&path.to_string_lossy()),
            Ok(Entry::Other("a directory"))
        )
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let text = self.text(&self.canonical(path)?.to_string_lossy(), "");
        text.map(String::into_bytes)
            .map_err(|_| io::Error::other("not a readable text file"))
    }

    fn download(&self, url: &str) -> std::result::Result<Vec<u8>, String> {
        Err(format!("{url} is not on the node"))
    }
}

/// The objects at `path`.
pub(super) fn read(node: &Node<'_>, path: &str, edits: &[Edit]) -> Result<Vec<Value>> {
    let files = EditedFiles { node, edits };
    let failed = |reason: String| {
        Outcome::failed(
            node.location(path),
            format!("an error: {reason:.300}"),
            "valid manifests",
        )
    };
    let text = match files.is_directory(Path::new(path)) {
        true => kustomize::build(&files, path, Restriction::RootOnly, "")
            .manifests
            .map_err(failed)?,
        false => files.text(path, "manifests")?,
    };
    let documents = go::yaml::parse_documents(&text).map_err(|error| failed(error.to_string()))?;
    Ok(documents.iter().flat_map(super::items).cloned().collect())
}

/// Those of `objects` that have a built-in kind, or for `*` all.
pub(super) fn of_kind(objects: &[Value], kind: &str) -> Vec<Value> {
    let resource = Registry::builtin().by_name(kind);
    let is_wanted = |one: &&Value| {
        one.is_object() && resource.is_none_or(|own| one["kind"] == own.kind.as_str())
    };
    objects.iter().filter(is_wanted).cloned().collect()
}
