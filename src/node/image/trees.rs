//! Unpacked images, in `trees/ID`. Their owners are valid for one user namespace only.

use std::fs;
use std::io::Read as _;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::FlockArg;
use tempfile::TempDir;

use crate::error::{Error, Result, at};
use crate::files::lock;
use crate::layer::{self, Tree};
use crate::oci::{self, Descriptor, Digest, HashingReader, Image};
use crate::store::{Store, TEMPORARY_PREFIX};

impl Store {
    /// The image's root file system, which the first call unpacks. Don't modify it. Files whose
    /// owner the caller can't set belong to the caller.
    pub fn unpack(&self, image: &Image) -> Result<PathBuf> {
        let id = Digest::parse(&image.id)?;
        let path = self.trees().join(id.hex());
        if !path.exists() {
            self.write_locked(|| self.build_tree(&id, &path))?;
        }
        Ok(path)
    }

    /// Deletes the trees of removed images, except for those with these image IDs.
    pub fn prune_trees(&self, in_use: &[String]) -> Result<()> {
        // Listed before the images, so that a tree that appears meanwhile is left alone.
        let trees: Vec<_> = fs::read_dir(self.trees())
            .into_iter()
            .flatten()
            .flatten()
            .collect();
        let images = self.list()?;
        for tree in trees {
            let Some(id) = Digest::from_file_name(&tree.file_name()).map(|id| id.to_string())
            else {
                continue;
            };
            if !in_use.contains(&id) && images.iter().all(|image| image.id != id) {
                // Renamed first, so that a half-deleted tree is never used.
                self.write_locked(|| {
                    match fs::rename(tree.path(), self.scratch()?.path().join("tree")) {
                        Err(error) if tree.path().exists() => {
                            Err(at("rename", &tree.path())(error))
                        }
                        _ => Ok(()),
                    }
                })?;
            }
        }
        Ok(())
    }

    /// The bytes and inodes that the store occupies, as far as it can be read.
    pub fn usage(&self) -> (u64, u64) {
        let (mut pending, mut bytes, mut inodes) = (vec![self.dir.clone()], 0, 0);
        while let Some(dir) = pending.pop() {
            for child in fs::read_dir(dir).into_iter().flatten().flatten() {
                let Ok(found) = child.metadata() else {
                    continue;
                };
                let names = if found.is_dir() {
                    1
                } else {
                    found.nlink().max(1)
                };
                bytes += found.blocks() * 512 / names;
                inodes += 1;
                pending.extend(found.is_dir().then(|| child.path()));
            }
        }
        (bytes, inodes)
    }

    fn trees(&self) -> PathBuf {
        self.dir.join("trees")
    }

    /// Private like `trees/`, because images contain set-ID programs.
    fn scratch(&self) -> Result<TempDir> {
        let dir = TempDir::with_prefix_in(TEMPORARY_PREFIX, self.ingest())?;
        layer::chmod(dir.path(), 0o700)?;
        Ok(dir)
    }

    fn build_tree(&self, id: &Digest, path: &Path) -> Result<()> {
        let manifest = (self.entries()?.iter())
            .filter_map(|entry| self.manifest(&entry.manifest).ok())
            .find(|manifest| manifest.config.digest == *id)
            .ok_or_else(|| Error::not_found(&format!("image \"{id}\"")))?;
        let _builder = lock(&self.blob(id), FlockArg::LockExclusive, Duration::ZERO)?;
        if path.exists() {
            return Ok(());
        }
        let (spec, scratch) = (self.document(&manifest.config)?, self.scratch()?);
        let root = scratch.path().join("tree");
        let mut tree = Tree::create(&root)?;
        let mut left_bytes = layer::MAX_BYTES;
        for (index, blob) in manifest.layers.iter().enumerate() {
            let expected = Digest::parse(oci::text(&spec["rootfs"]["diff_ids"][index]))?;
            let applied = self.apply(blob, &mut tree, &mut left_bytes);
            let actual = applied
                .map_err(|error| error.context(&format!("failed to extract layer {expected}")))?;
            // Otherwise one image could supply the files for another image's ID.
            if actual != expected {
                return Err(Error::other(format!(
                    "wrong diff id calculated on extraction \"{expected}\""
                )));
            }
        }
        tree.finish()?;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(self.trees())?;
        match fs::rename(root, path) {
            // A concurrent pull can replace the blob that carries the lock.
            Err(error) if !path.exists() => Err(at("rename", path)(error)),
            _ => Ok(()),
        }
    }

    /// Returns the digest of the uncompressed layer, whose size it deducts from `left_bytes`.
    fn apply(&self, blob: &Descriptor, tree: &mut Tree, left_bytes: &mut u64) -> Result<Digest> {
        let mut stream = layer::decompress(self.open_blob(blob)?)?.take(*left_bytes);
        let mut hashing = HashingReader::new(&mut stream);
        tree.apply(&mut hashing)?;
        let digest = hashing.finish()?;
        *left_bytes = stream.limit();
        if *left_bytes == 0 {
            return Err(layer::too_large().into());
        }
        Ok(digest)
    }
}
