//! Blobs and names on disk, in OCI image layout.
//!
//! Everything is written in `ingest/` and then renamed, and an image is named only once all its
//! blobs are there. Every operation holds a shared lock on the directory; garbage is collected
//! under the exclusive lock, whenever that happens to be free after a change.
//!
//! A directory is changed only if it carries the store's marker. Even then, files that the store
//! wouldn't have named that way are left alone.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::{Flock, FlockArg};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::error::{Error, Result, at};
use crate::files::{self, create_readable, lock};
use crate::oci::{self, Descriptor, Digest, HashingReader, Image, Manifest};
use crate::reference::Reference;

const BLOBS: &str = "blobs/sha256";
const MARKER: &str = "kubedrill-store";
/// How the names of the store's files in `ingest/` begin.
pub(crate) const TEMPORARY_PREFIX: &str = "kubedrill-";

/// A directory of images. It is created by the first change.
#[derive(Debug, Clone)]
pub struct Store {
    pub(crate) dir: PathBuf,
    lock_timeout: Duration,
}

/// A full name, with either a tag or a digest, and its manifest.
pub(crate) struct Entry {
    pub name: String,
    pub manifest: Descriptor,
}

impl Store {
    /// The store in `dir`. Nothing is read or created yet.
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self {
            dir: dir.into(),
            lock_timeout: Duration::MAX,
        }
    }

    /// Gives up on a lock after this time. Any node can hold those of the user's store.
    pub fn with_lock_timeout(self, lock_timeout: Duration) -> Self {
        Self {
            lock_timeout,
            ..self
        }
    }

    /// All images. Like containerd, skips those whose manifest or configuration is unreadable;
    /// pulling them again repairs them.
    pub fn list(&self) -> Result<Vec<Image>> {
        let _lease = self.lease()?;
        let mut images: Vec<Image> = Vec::new();
        let mut positions = BTreeMap::new();
        for entry in self.entries()? {
            let position = positions.entry(entry.manifest.digest.to_string());
            let position = position.or_insert_with(|| {
                let image = self.image(&entry.manifest).ok()?;
                let known = images.iter().position(|known| known.id == image.id);
                Some(known.unwrap_or_else(|| {
                    images.push(image);
                    images.len() - 1
                }))
            });
            let Some(index) = *position else { continue };
            match entry.name.contains('@') {
                true => images[index].repo_digests.push(entry.name),
                false => images[index].repo_tags.push(entry.name),
            }
        }
        Ok(images)
    }

    /// Fails as [`Self::list`] would if the index is lost or damaged, but reads no image.
    pub fn check_index(&self) -> Result<()> {
        self.entries().map(drop)
    }

    /// The image with this name, or else with this ID or prefix of an ID. An ambiguous prefix is an
    /// error; a malformed name finds nothing.
    pub fn find(&self, name_or_id: &str) -> Result<Option<Image>> {
        let mut images = self.list()?;
        if let Ok(name) = Reference::parse(name_or_id).map(|reference| reference.to_string())
            && let Some(image) = images.iter().find(|image| has_name(image, &name))
        {
            return Ok(Some(image.clone()));
        }
        let hex = name_or_id.trim_start_matches("sha256:");
        images.retain(|image| !hex.is_empty() && image.id["sha256:".len()..].starts_with(hex));
        if images.len() > 1 {
            return Err(Error::invalid_name(format!(
                "{name_or_id}: ambiguous digest string"
            )));
        }
        Ok(images.pop())
    }

    /// Removes an image with all its names, and returns it; `None` if there was none. Its tree
    /// stays until [`Store::prune_trees`], because containers may be using it.
    pub fn remove(&self, name_or_id: &str) -> Result<Option<Image>> {
        let Some(image) = self.find(name_or_id)? else {
            return Ok(None);
        };
        self.write_locked(|| {
            self.edit(&|entries| entries.retain(|entry| !has_name(&image, &entry.name)))
        })?;
        Ok(Some(image))
    }

    /// Keeps garbage from being collected; `None` if the store doesn't exist yet.
    pub(crate) fn lease(&self) -> Result<Option<Flock<File>>> {
        self.dir
            .exists()
            .then(|| lock(&self.dir, FlockArg::LockSharedNonblock, self.lock_timeout))
            .transpose()
    }

    /// Runs anything that writes, and cleans up after it.
    pub(crate) fn write_locked<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<T> {
        self.initialize()?;
        let result = self.lease().and_then(|_lease| work());
        // If the store is busy, a later change does it.
        let _ = self.collect_garbage();
        result
    }

    /// Creates the marker and the directories, unless another program's files are in their way.
    fn initialize(&self) -> Result<()> {
        create_readable(&self.dir)?;
        let foreign = |name: &str| {
            let path = self.dir.join(name);
            Error::other(format!(
                "{} was not created by kubedrill; move it away",
                path.display()
            ))
        };
        let exists = |name: &&str| self.dir.join(name).symlink_metadata().is_ok();
        // Looked for before the marker, since another process may be creating both.
        let taken = ["blobs", "ingest", "trees", "index.json", "oci-layout"]
            .into_iter()
            .find(exists);
        if !exists(&MARKER) {
            if let Some(name) = taken {
                return Err(foreign(name));
            }
            let marker = self.dir.join(MARKER);
            if let Err(error) = File::create_new(&marker)
                && !exists(&MARKER)
            {
                return Err(at("create", &marker)(error));
            }
        }
        let dirs = ["blobs", BLOBS, "ingest", "trees"];
        if let Some(link) = dirs.iter().find(|name| self.dir.join(name).is_symlink()) {
            return Err(foreign(link));
        }
        (dirs[..3].iter()).try_for_each(|name| create_readable(&self.dir.join(name)))
    }

    fn collect_garbage(&self) -> Result<()> {
        let _alone = lock(&self.dir, FlockArg::LockExclusiveNonblock, Duration::ZERO)?;
        for leftover in fs::read_dir(self.ingest())?.flatten() {
            if leftover
                .file_name()
                .to_string_lossy()
                .starts_with(TEMPORARY_PREFIX)
            {
                crate::layer::remove(&leftover.path())?;
            }
        }
        let mut used = BTreeSet::new();
        let mut manifests = BTreeSet::new();
        for entry in self.entries()? {
            if manifests.insert(self.blob(&entry.manifest.digest)) {
                let manifest = self.manifest(&entry.manifest)?;
                used.extend(manifest.blobs().map(|blob| self.blob(&blob.digest)));
            }
        }
        used.append(&mut manifests);
        for blob in fs::read_dir(self.dir.join(BLOBS))?.flatten() {
            let is_ours =
                Digest::from_file_name(&blob.file_name()).is_some() && blob.file_type()?.is_file();
            if is_ours && !used.contains(&blob.path()) {
                fs::remove_file(blob.path())?;
            }
        }
        Ok(())
    }

    pub(crate) fn ingest(&self) -> PathBuf {
        self.dir.join("ingest")
    }

    pub(crate) fn blob(&self, digest: &Digest) -> PathBuf {
        self.dir.join(BLOBS).join(digest.hex())
    }

    pub(crate) fn open_blob(&self, blob: &Descriptor) -> Result<File> {
        let path = self.blob(&blob.digest);
        files::open(&path).map_err(at("open", &path))
    }

    /// Whether the blob is there and intact. Blobs aren't synced, so a power cut can damage them.
    pub(crate) fn has(&self, blob: &Descriptor) -> bool {
        self.open_blob(blob).is_ok_and(|mut file| {
            file.metadata()
                .is_ok_and(|found| found.len() == blob.size_bytes)
                && HashingReader::new(&mut file)
                    .finish()
                    .is_ok_and(|digest| digest == blob.digest)
        })
    }

    /// Stores a blob if its size and digest are as described.
    pub(crate) fn put(&self, blob: &Descriptor, reader: &mut dyn Read) -> Result<()> {
        let mut file = self.temporary()?;
        files::check_free_space(file.as_file(), blob.size_bytes)?;
        let mut limited = reader.take(blob.size_bytes.saturating_add(1));
        let mut hashing = HashingReader::new(&mut limited);
        let copied = io::copy(&mut hashing, file.as_file_mut());
        let size = copied.map_err(|error| Error::from(error).context("failed to copy"))?;
        let digest = hashing.finish()?;
        let mismatch = if size != blob.size_bytes {
            format!("size {size}, expected {}", blob.size_bytes)
        } else if digest != blob.digest {
            format!("digest {digest}, expected {}", blob.digest)
        } else {
            return publish(file, &self.blob(&digest));
        };
        let kinds = ["manifest", "index", "config"];
        let kind = kinds
            .into_iter()
            .find(|kind| blob.media_type.contains(kind));
        Err(Error::other(format!(
            "failed commit on ref \"{}-{}\": unexpected commit {mismatch}: failed precondition",
            kind.unwrap_or("layer"),
            blob.digest
        )))
    }

    pub(crate) fn put_bytes(&self, media_type: &str, mut bytes: &[u8]) -> Result<Descriptor> {
        let blob = Descriptor::for_blob(media_type, bytes);
        if !self.has(&blob) {
            self.put(&blob, &mut bytes)?;
        }
        Ok(blob)
    }

    pub(crate) fn temporary(&self) -> Result<NamedTempFile> {
        Ok(NamedTempFile::with_prefix_in(
            TEMPORARY_PREFIX,
            self.ingest(),
        )?)
    }

    pub(crate) fn document(&self, blob: &Descriptor) -> Result<Value> {
        oci::read_json(&mut self.open_blob(blob)?)
    }

    pub(crate) fn manifest(&self, blob: &Descriptor) -> Result<Manifest> {
        Manifest::parse(&self.document(blob)?)
    }

    pub(crate) fn image(&self, manifest: &Descriptor) -> Result<Image> {
        let manifest = self.manifest(manifest)?;
        Ok(Image::new(&manifest, self.document(&manifest.config)?))
    }

    pub(crate) fn entries(&self) -> Result<Vec<Entry>> {
        let path = self.dir.join("index.json");
        // It is written after the first index. If a lost index counted as empty, all blobs would be garbage.
        let had_index = self.dir.join("oci-layout").exists();
        let mut file = match files::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && !had_index => {
                return Ok(Vec::new());
            }
            other => other.map_err(at("open", &path))?,
        };
        let entry = |item: &Value| {
            let name = oci::text(&item["annotations"][oci::NAME]);
            if !name.bytes().all(|byte| byte.is_ascii_graphic()) {
                return Err(Error::other(format!("invalid name {name:?}")));
            }
            Ok(Entry {
                name: name.into(),
                manifest: Descriptor::parse(item)?,
            })
        };
        oci::read_json(&mut file)
            .and_then(|index| oci::list(&index["manifests"]).iter().map(entry).collect())
            .map_err(|error| error.context(&format!("{} is damaged", path.display())))
    }

    /// Points a name at a manifest. `origin` is the digest that the name resolved to.
    pub(crate) fn tag(
        &self,
        name: &Reference,
        origin: &Digest,
        manifest: &Descriptor,
    ) -> Result<Image> {
        let image = self.image(manifest)?;
        self.edit(&|entries| add_name(entries, name, origin, manifest))?;
        Ok(self.find(&image.id)?.unwrap_or(image))
    }

    pub(crate) fn edit(&self, change: &dyn Fn(&mut Vec<Entry>)) -> Result<()> {
        // The index is replaced, so it can't carry the lock itself.
        let _writer = lock(
            &self.dir.join(BLOBS),
            FlockArg::LockExclusiveNonblock,
            self.lock_timeout,
        )?;
        let mut entries = self.entries()?;
        change(&mut entries);
        let mut manifests = Vec::new();
        for entry in entries {
            let mut item = entry.manifest.to_json();
            item["annotations"][oci::NAME] = entry.name.into();
            manifests.push(item);
        }
        self.replace(
            "index.json",
            &json!({"schemaVersion": 2, "manifests": manifests}),
        )?;
        self.replace("oci-layout", &json!({"imageLayoutVersion": "1.0.0"}))
    }

    fn replace(&self, name: &str, document: &Value) -> Result<()> {
        let (path, bytes) = (self.dir.join(name), document.to_string().into_bytes());
        if bytes.len() as u64 > oci::MAX_DOCUMENT_BYTES {
            return Err(Error::other("the image store's index is full"));
        }
        let old = files::open(&path).ok();
        if old.is_some_and(|mut old| oci::read_document(&mut old).is_ok_and(|old| old == bytes)) {
            return Ok(());
        }
        let mut file = self.temporary()?;
        file.write_all(&bytes)?;
        file.as_file().sync_all()?;
        publish(file, &path)
    }
}

/// See [`Store::tag`].
pub(crate) fn add_name(
    entries: &mut Vec<Entry>,
    name: &Reference,
    origin: &Digest,
    manifest: &Descriptor,
) {
    for name in [name.to_string(), format!("{}@{origin}", name.repository())] {
        match entries.iter_mut().find(|entry| entry.name == name) {
            Some(entry) => entry.manifest = manifest.clone(),
            None => entries.push(Entry {
                name,
                manifest: manifest.clone(),
            }),
        }
    }
}

fn has_name(image: &Image, name: &String) -> bool {
    image.repo_tags.contains(name) || image.repo_digests.contains(name)
}

fn publish(file: NamedTempFile, path: &Path) -> Result<()> {
    // A node's root, who reads the user's store, may be another user on the host.
    file.as_file()
        .set_permissions(fs::Permissions::from_mode(0o644))?;
    file.persist(path)
        .map_err(|failure| at("rename", path)(failure.error))?;
    Ok(())
}
