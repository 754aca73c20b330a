//! A lab's state at one moment. Values are kept as they were stored, and decoded only if they differ.

use std::collections::{BTreeMap, BTreeSet};

use kube_api::{
    object::{namespace, text},
    resources::{HORIZONTAL_POD_AUTOSCALERS, Registry, Resource},
    storage,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Area, Item, Pattern, Source, automatic, normalize};

/// The sources that were asked for, each at most once.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot(pub Vec<Section>);

/// The items of a source, by name.
pub type Entries = BTreeMap<String, Stored>;

/// What was found in a source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// What was read.
    pub source: Source,
    /// The error says why it could not be read.
    pub entries: Result<Entries, String>,
}

/// The state of one item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stored {
    /// The value of a key, in base64.
    Bytes(String),
    /// A regular file, or a link to one.
    File(File),
    /// Anything else, as JSON.
    Fields(Value),
}

/// A file on a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    /// The permission bits.
    pub mode: u32,
    /// The owner's ID on the node; `None` if the node has no such user.
    pub owner: Option<u32>,
    /// Its text, or a checksum if it is binary or large.
    pub contents: String,
}

impl Stored {
    /// The value of a key.
    pub fn bytes(value: &[u8]) -> Self {
        Self::Bytes(go::base64::encode(value))
    }

    /// The item's fields. The error says why an object can't be read.
    pub(crate) fn decode(&self, item: &Item) -> Result<Value, String> {
        Ok(match self {
            Self::Fields(fields) => fields.clone(),
            Self::File(file) => json!({
                "": normalize::text(&item.name, &file.contents),
                crate::field::FILE_MODE: format!("{:04o}", file.mode),
                crate::field::FILE_OWNER: file.owner,
            }),
            Self::Bytes(encoded) => {
                let bytes = go::base64::decode(encoded).unwrap_or_default();
                match item.object() {
                    Some(_) => storage::decode(&bytes)
                        .ok_or("its value in etcd is encrypted or damaged")?,
                    None => bytes.escape_ascii().to_string().into(),
                }
            }
        })
    }
}

impl Snapshot {
    /// Takes over the sources that could be read in a later snapshot.
    pub fn update(&mut self, later: Self) {
        self.0
            .retain(|section| later.entries(&section.source).is_err());
        self.0.extend(
            later
                .0
                .into_iter()
                .filter(|section| section.entries.is_ok()),
        );
    }

    /// The items of a source.
    ///
    /// # Errors
    /// Why they could not be read.
    pub fn entries(&self, source: &Source) -> Result<&Entries, &str> {
        let section = self.0.iter().find(|section| section.source == *source);
        let entries = &section.ok_or("it was not recorded")?.entries;
        entries.as_ref().map_err(String::as_str)
    }

    /// All items of an area that could be read, on all nodes.
    pub fn items(&self, area: Area) -> impl Iterator<Item = (Item, &Stored)> {
        let sections = self
            .0
            .iter()
            .filter(move |section| section.source.area == area);
        sections.flat_map(|Section { source, entries }| {
            entries
                .iter()
                .flatten()
                .map(|(name, stored)| (source.item(name), stored))
        })
    }

    /// Whether `pattern` matches an item whose changes would be noticed.
    pub fn tracks(&self, pattern: &Pattern) -> bool {
        let mut entries = self.entries(&pattern.source).into_iter().flatten();
        entries.any(|(name, stored)| {
            let item = pattern.source.item(name);
            pattern.matches(&item)
                && !stored
                    .decode(&item)
                    .is_ok_and(|value| automatic::is_managed(&item, &value))
        })
    }

    /// The object at an etcd key, with its status; `None` if there is none.
    ///
    /// # Errors
    /// Why it could not be read.
    pub fn object(&self, key: &str) -> Result<Option<Value>, String> {
        let source = Source::keyspace();
        let stored = self.entries(&source)?.get(key);
        stored.map(|one| one.decode(&source.item(key))).transpose()
    }

    /// All objects of a kind, with their statuses.
    ///
    /// # Errors
    /// Why one of them could not be read.
    pub fn objects(&self, resource: &Resource) -> Result<Vec<Value>, String> {
        let (source, prefix) = (Source::keyspace(), resource.key_prefix(""));
        let all = self.entries(&source)?.range(prefix.clone()..);
        all.take_while(|(key, _)| key.starts_with(&prefix))
            .map(|(key, stored)| stored.decode(&source.item(key)))
            .collect()
    }
}

/// The keys of the workloads whose replicas an autoscaler sets.
pub(crate) fn autoscaled(snapshot: &Snapshot) -> BTreeSet<String> {
    let target = |autoscaler: &Value| {
        let target = &autoscaler["spec"]["scaleTargetRef"];
        let resource = Registry::builtin().by_kind("apps/v1", text(target, "kind"))?;
        Some(resource.key(namespace(autoscaler), text(target, "name")))
    };
    let all = snapshot.objects(&HORIZONTAL_POD_AUTOSCALERS);
    all.unwrap_or_default().iter().filter_map(target).collect()
}
