//! Copies an image into a store from any source of blobs, none of which is trusted.

use std::collections::BTreeSet;
use std::io::Read;

use serde_json::Value;

use crate::error::{Error, Result};
use crate::layer::MAX_BYTES;
use crate::oci::{self, Descriptor, Manifest};
use crate::store::Store;

const MAX_INDEX_DEPTH: usize = 4;
/// The limit for all documents of an archive together. Parsed, they can be 16 times as large.
const MAX_DOCUMENTS_BYTES: u64 = 16 << 20;

/// A registry, an archive or another store.
pub(crate) trait Blobs {
    fn open(&self, blob: &Descriptor) -> Result<Box<dyn Read + '_>>;
}

impl Blobs for Store {
    fn open(&self, blob: &Descriptor) -> Result<Box<dyn Read + '_>> {
        Ok(Box::new(self.open_blob(blob)?))
    }
}

/// Copies images from one source. It remembers what it has done, because a small archive can refer
/// to a large blob any number of times.
pub(crate) struct Import<'a> {
    store: &'a Store,
    source: &'a dyn Blobs,
    /// The digests and sizes of the blobs that are known to be intact.
    fetched: BTreeSet<(String, u64)>,
    documents_bytes: u64,
}

impl Store {
    /// See [`Import::image`].
    pub(crate) fn import(&self, source: &dyn Blobs, top: &Descriptor) -> Result<Descriptor> {
        Import::new(self, source).image(top)
    }
}

impl<'a> Import<'a> {
    pub(crate) fn new(store: &'a Store, source: &'a dyn Blobs) -> Self {
        Self {
            store,
            source,
            fetched: BTreeSet::new(),
            documents_bytes: 0,
        }
    }

    /// Copies what this platform needs of an index or manifest, and returns the manifest.
    pub(crate) fn image(&mut self, top: &Descriptor) -> Result<Descriptor> {
        let mut current = top.clone();
        for _ in 0..MAX_INDEX_DEPTH {
            let document = self.fetch_document(&current)?;
            let Some(choices) = document["manifests"].as_array() else {
                self.import_manifest(&Manifest::parse(&document)?)?;
                return Ok(current);
            };
            let native = choices.iter().find(|choice| is_native(&choice["platform"]));
            let choice = native.or(choices.iter().find(|choice| choice["platform"].is_null()));
            current = Descriptor::parse(choice.ok_or_else(wrong_platform)?)?;
        }
        Err(Error::other("image indexes are nested too deeply"))
    }

    fn import_manifest(&mut self, manifest: &Manifest) -> Result<()> {
        let kind = &manifest.config.media_type;
        if kind != oci::CONFIG && kind != "application/vnd.docker.container.image.v1+json" {
            return Err(Error::other(format!(
                "not a container image: its configuration is {kind:?}"
            )));
        }
        let sizes = manifest.layers.iter().map(|layer| layer.size_bytes);
        if sizes.fold(0, u64::saturating_add) > MAX_BYTES {
            return Err(Error::other(format!(
                "the image is larger than {} GiB",
                MAX_BYTES >> 30
            )));
        }
        let spec = self.fetch_document(&manifest.config)?;
        if !is_native(&spec) {
            return Err(wrong_platform());
        }
        if spec["config"]["Labels"].get(oci::RECIPE_LABEL).is_some() {
            // The label would get the image the host's programs.
            return Err(Error::other(format!(
                "the label {} is reserved",
                oci::RECIPE_LABEL
            )));
        }
        if oci::list(&spec["rootfs"]["diff_ids"]).len() != manifest.layers.len() {
            return Err(Error::other("mismatched image rootfs and manifest layers"));
        }
        for Descriptor { media_type, .. } in &manifest.layers {
            if !matches!(
                media_type.rsplit(['.', '+']).next(),
                Some("tar" | "gzip" | "zstd")
            ) {
                return Err(Error::other(format!(
                    "kubedrill supports only gzip, zstd and uncompressed layers, not {media_type:?}"
                )));
            }
        }
        manifest
            .layers
            .iter()
            .try_for_each(|layer| self.fetch(layer))
    }

    fn fetch(&mut self, blob: &Descriptor) -> Result<()> {
        let is_new = self
            .fetched
            .insert((blob.digest.to_string(), blob.size_bytes));
        if !is_new || self.store.has(blob) {
            return Ok(());
        }
        self.store.put(blob, &mut self.source.open(blob)?)
    }

    fn fetch_document(&mut self, blob: &Descriptor) -> Result<Value> {
        if blob.size_bytes > oci::MAX_DOCUMENT_BYTES {
            return Err(Error::other(format!(
                "rejecting {} byte manifest",
                blob.size_bytes
            )));
        }
        self.documents_bytes += blob.size_bytes;
        if self.documents_bytes > MAX_DOCUMENTS_BYTES {
            return Err(Error::other(format!(
                "the manifests and configurations are larger than {} MiB",
                MAX_DOCUMENTS_BYTES >> 20
            )));
        }
        self.fetch(blob)?;
        self.store.document(blob)
    }
}

fn is_native(platform: &Value) -> bool {
    platform["os"] == "linux"
        && platform["architecture"] == go::ARCH
        && matches!(oci::text(&platform["variant"]), "" | "v1" | "v8")
}

fn wrong_platform() -> Error {
    Error::not_found("no match for platform in manifest")
}
