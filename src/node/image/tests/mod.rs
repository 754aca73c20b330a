//! Builders for test images.

mod archives;
mod layers;
mod recipes;
mod registry;
mod store;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use serde_json::{Value, json};
use tar::EntryType;
use tempfile::TempDir;

use crate::oci::{self, Descriptor, Manifest};
use crate::{Image, Result, Store};

/// Appends an entry without validating its name.
fn append(
    tar: &mut tar::Builder<Vec<u8>>,
    kind: EntryType,
    name: &str,
    mode: u32,
    mut data: &[u8],
) {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    if kind.is_symlink() || kind.is_hard_link() {
        header
            .set_link_name_literal(std::mem::take(&mut data))
            .unwrap();
    }
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(data.len() as u64);
    header.set_cksum();
    tar.append(&header, data).unwrap();
}

/// A tar stream from words: `dir/`, `file`, `file=text`, `symlink>target`, `hardlink&target` and
/// `device!`, each with an optional `:MODE`.
fn layer(words: &str) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for word in words.split_whitespace() {
        let (word, mode) = word.split_once(':').unwrap_or((word, "755"));
        let (name, data) = word.split_once(['=', '>', '&', '!']).unwrap_or((word, ""));
        let kind = match word.as_bytes().get(name.len()) {
            Some(b'>') => EntryType::Symlink,
            Some(b'&') => EntryType::Link,
            Some(b'!') => EntryType::Char,
            _ if name.ends_with('/') => EntryType::Directory,
            _ => EntryType::Regular,
        };
        append(
            &mut tar,
            kind,
            name,
            u32::from_str_radix(mode, 8).unwrap(),
            data.as_bytes(),
        );
    }
    tar.into_inner().unwrap()
}

/// A directory's contents in the notation of [`layer`].
fn listing(dir: &Path) -> String {
    let mut words = Vec::new();
    for child in fs::read_dir(dir).unwrap().flatten() {
        let (path, name) = (child.path(), child.file_name().into_string().unwrap());
        let mode = format!(":{:o}", child.metadata().unwrap().mode() & 0o7777).replace(":755", "");
        if let Ok(target) = path.read_link() {
            words.push(format!("{name}>{}", target.display()));
        } else if path.is_dir() {
            words.push(format!("{name}/{mode}"));
            words.extend(
                listing(&path)
                    .split_whitespace()
                    .map(|word| format!("{name}/{word}")),
            );
        } else {
            let file = format!("{name}={}", fs::read_to_string(path).unwrap());
            words.push(format!("{}{mode}", file.trim_end_matches('=')));
        }
    }
    words.sort();
    words.join(" ")
}

/// An image's blobs: layers, configuration, manifest, and possibly an index.
#[derive(Clone, Default)]
struct Sample(Vec<(Descriptor, Vec<u8>)>);

impl Sample {
    /// Layers are separated by `|`.
    fn new(layers: &str) -> Self {
        Self::edited(layers, |_| {})
    }

    fn edited(layers: &str, edit: fn(&mut Value)) -> Self {
        let mut sample = Self::default();
        let layers: Vec<_> = layers
            .split('|')
            .map(|words| sample.add(oci::LAYER, layer(words)))
            .collect();
        let ids: Vec<_> = layers
            .iter()
            .map(|layer| layer.digest.to_string())
            .collect();
        let mut spec = json!({
            "os": "linux", "architecture": go::ARCH, "config": {"Cmd": ["run"]},
            "rootfs": {"type": "layers", "diff_ids": ids},
        });
        edit(&mut spec);
        let config = sample.add(oci::CONFIG, spec.to_string().into());
        sample.add(oci::MANIFEST, Manifest { config, layers }.to_bytes());
        sample
    }

    /// Adds an index that lists another platform first.
    fn with_index(mut self, architecture: &str) -> Self {
        let other = Self::edited("foreign", |spec| spec["architecture"] = "mips".into());
        let manifests = [(other.top(), "mips"), (self.top(), architecture)].map(|(top, name)| {
            let mut item = top.to_json();
            item["platform"] = json!({"os": "linux", "architecture": name});
            item
        });
        self.0.extend(other.0);
        self.add(
            oci::INDEX,
            json!({"schemaVersion": 2, "manifests": manifests})
                .to_string()
                .into(),
        );
        self
    }

    fn add(&mut self, media_type: &str, bytes: Vec<u8>) -> Descriptor {
        self.0
            .push((Descriptor::for_blob(media_type, &bytes), bytes));
        self.top()
    }

    fn top(&self) -> Descriptor {
        self.0.last().unwrap().0.clone()
    }

    fn archive(&self) -> Vec<u8> {
        let mut tar = tar::Builder::new(Vec::new());
        let mut file =
            |name: &str, bytes: &[u8]| append(&mut tar, EntryType::Regular, name, 0o644, bytes);
        for (blob, bytes) in &self.0 {
            file(&format!("blobs/sha256/{}", blob.digest.hex()), bytes);
        }
        file(
            "index.json",
            json!({"schemaVersion": 2, "manifests": [self.top().to_json()]})
                .to_string()
                .as_bytes(),
        );
        tar.into_inner().unwrap()
    }

    fn load(&self, store: &Store, name: &str) -> Result<Image> {
        load(store, &self.archive(), Some(name))
    }
}

fn load(store: &Store, archive: &[u8], name: Option<&str>) -> Result<Image> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, archive).unwrap();
    Ok(store.load(file.path(), name)?.remove(0))
}

fn new_store() -> (TempDir, Store) {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::new(dir.path().join("store"));
    (dir, store)
}

/// The number of blobs, unfinished files and trees.
fn counts(store: &Store) -> [usize; 3] {
    ["blobs/sha256", "ingest", "trees"]
        .map(|dir| fs::read_dir(store.dir.join(dir)).map_or(0, Iterator::count))
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T>, part: &str) {
    let error = result.expect_err(part).to_string();
    assert!(error.contains(part), "expected {part:?} in {error:?}");
}
