//! Loads tar archives in OCI layout or in the older format of `docker save`. Members are read in
//! place, so their names never reach the file system.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::error::{Error, Result, at};
use crate::import::Blobs;
use crate::layer::{self, clean};
use crate::oci::{self, Descriptor, Hashing, Image, Manifest};
use crate::reference::Reference;
use crate::store::Store;

struct Archive {
    file: File,
    /// The offset and size of each regular file.
    members: BTreeMap<PathBuf, (u64, u64)>,
}

/// An index or manifest, and its name if it has one.
type Listed = (Descriptor, Option<String>);

impl Store {
    /// Imports the images of an archive, which may be gzipped or a pipe. `name` replaces the names
    /// in the archive, which must then hold exactly one image.
    pub fn load(&self, path: &Path, name: Option<&str>) -> Result<Vec<Image>> {
        name.map(Reference::parse).transpose()?;
        let file = File::open(path).map_err(at("open", path))?;
        let loaded = self.change(|| self.load_archive(&Archive::read(file, self)?, name));
        loaded.map_err(|error| error.context(&format!("failed to load {}", path.display())))
    }

    fn load_archive(&self, archive: &Archive, given: Option<&str>) -> Result<Vec<Image>> {
        let listed = archive.images(self)?;
        let (first, _) = listed
            .first()
            .ok_or_else(|| Error::other("the archive has no images"))?;
        if given.is_some() && listed.iter().any(|(top, _)| top.digest != first.digest) {
            return Err(Error::invalid_name(
                "--name needs an archive with only one image".into(),
            ));
        }
        let mut imported = Vec::new();
        for (top, name) in &listed {
            let unnamed =
                || Error::invalid_name("the image has no name; set one with --name".into());
            let reference = Reference::parse(given.or(name.as_deref()).ok_or_else(unnamed)?)?;
            if reference
                .digest
                .as_ref()
                .is_some_and(|digest| *digest != top.digest)
            {
                return Err(Error::other(format!(
                    "{reference} has the digest {}",
                    top.digest
                )));
            }
            imported.push((reference, &top.digest, self.import(archive, top)?));
        }
        let mut images: Vec<Image> = Vec::new();
        for (reference, origin, manifest) in imported {
            let image = self.tag(&reference, origin, &manifest)?;
            images.retain(|other| other.id != image.id);
            images.push(image);
        }
        Ok(images)
    }
}

impl Archive {
    fn read(input: File, store: &Store) -> Result<Self> {
        // The list of images may come last, so this needs a copy that can seek.
        let mut file = store.temporary()?.into_file();
        io::copy(
            &mut layer::decompress(input)?.take(layer::MAX_BYTES),
            &mut file,
        )?;
        file.rewind()?;
        let (mut members, mut links) = (BTreeMap::new(), Vec::new());
        let scanned = layer::for_each_entry(&mut file, &mut |entry| {
            let path = clean(&entry.path()?);
            match entry.link_name()? {
                // Docker stores a repeated layer as a link.
                Some(target) if entry.header().entry_type().is_symlink() => {
                    links.push((clean(&path.with_file_name(&*target)), path));
                }
                Some(target) => links.push((clean(&target), path)),
                None => drop(members.insert(path, (entry.raw_file_position(), entry.size()))),
            }
            Ok(())
        });
        scanned.map_err(|_| Error::other("not a tar archive, or a truncated one"))?;
        for (target, link) in links {
            members.extend(members.get(&target).map(|place| (link, *place)));
        }
        Ok(Self { file, members })
    }

    /// Only one member can be read at a time.
    fn member(&self, name: &str) -> Result<io::Take<&File>> {
        let place = self.members.get(&clean(Path::new(name)));
        let &(offset, size) = place.ok_or_else(|| Error::not_found(&format!("{name:?}")))?;
        (&self.file).seek(SeekFrom::Start(offset))?;
        Ok((&self.file).take(size))
    }

    fn images(&self, store: &Store) -> Result<Vec<Listed>> {
        let mut images = Vec::new();
        if let Ok(mut index) = self.member("index.json") {
            for item in oci::list(&oci::read_json(&mut index)?["manifests"]) {
                let annotation = |key: &str| item["annotations"][key].as_str();
                if annotation("io.containerd.manifest.subject").is_some() {
                    // A signature or an attestation.
                    continue;
                }
                // The standard annotation is often only a tag.
                let standard = annotation(oci::NAME).filter(|name| name.contains([':', '/']));
                let name = annotation("io.containerd.image.name").or(standard);
                images.push((Descriptor::parse(item)?, name.map(String::from)));
            }
            return Ok(images);
        }
        let mut list = self.member("manifest.json").map_err(|_| {
            Error::other("not an image archive: it has neither index.json nor manifest.json")
        })?;
        for item in oci::list(&oci::read_json(&mut list)?) {
            let layers = oci::list(&item["Layers"]).iter();
            let manifest = Manifest {
                config: self.copy(&item["Config"], oci::CONFIG, store)?,
                layers: layers
                    .map(|name| self.copy(name, oci::LAYER, store))
                    .collect::<Result<_>>()?,
            };
            let top = store.put_bytes(oci::MANIFEST, &manifest.to_bytes())?;
            match oci::list(&item["RepoTags"]) {
                [] => images.push((top, None)),
                tags => images.extend(
                    tags.iter()
                        .map(|tag| (top.clone(), Some(oci::text(tag).into()))),
                ),
            }
        }
        Ok(images)
    }

    /// Stores a member of Docker's format, which has no descriptors.
    fn copy(&self, name: &Value, media_type: &str, store: &Store) -> Result<Descriptor> {
        let member = || self.member(oci::text(name));
        let is_gzip = oci::read_document(&mut member()?.take(2))? == oci::GZIP_MAGIC;
        let blob = Descriptor {
            media_type: format!("{media_type}{}", if is_gzip { "+gzip" } else { "" }),
            size_bytes: member()?.limit(),
            digest: Hashing::new(&mut member()?).finish()?,
        };
        store.put(&blob, &mut member()?)?;
        Ok(blob)
    }
}

impl Blobs for Archive {
    fn open(&self, blob: &Descriptor) -> Result<Box<dyn Read + '_>> {
        Ok(Box::new(
            self.member(&format!("blobs/sha256/{}", blob.digest.hex()))?,
        ))
    }
}
