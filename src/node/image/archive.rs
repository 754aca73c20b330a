//! Loads tar archives in OCI layout or in the older format of `docker save`. Members are read in
//! place, so their names never reach the file system.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::error::{Error, Result, at};
use crate::files::check_free_space;
use crate::import::{Blobs, Import};
use crate::layer::{self, clean_path};
use crate::oci::{self, Descriptor, HashingReader, Image, Manifest};
use crate::reference::Reference;
use crate::store::{Store, add_name};

/// Far more than `docker save` writes. Their names are kept in memory.
const MAX_MEMBERS: usize = 20_000;
const MAX_NAMES: usize = 256;
/// The least that a file is charged.
const BLOCK_BYTES: u64 = 4096;

struct Archive {
    file: File,
    /// The offset and size of each regular file.
    members: BTreeMap<PathBuf, (u64, u64)>,
    /// The members that [`Archive::copy`] has stored, by their offset.
    copied: RefCell<BTreeMap<u64, Descriptor>>,
}

/// Writes what is read through it to a file.
struct TeeReader<'a>(&'a mut dyn Read, &'a File);

impl Read for TeeReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.write_all(&buffer[..count])?;
        Ok(count)
    }
}

/// A limit on the unpacked size of several archives together.
#[derive(Debug, Clone, Copy)]
pub struct SizeBudget {
    max_bytes: u64,
    used_bytes: u64,
}

impl SizeBudget {
    /// A budget of which nothing is used yet.
    pub fn new(max_bytes: u64) -> Self {
        Self {
            max_bytes,
            used_bytes: 0,
        }
    }

    fn left_bytes(self) -> u64 {
        self.max_bytes.saturating_sub(self.used_bytes)
    }

    fn spend(&mut self, bytes: u64) -> Result<()> {
        self.used_bytes = self.used_bytes.saturating_add(bytes);
        match self.used_bytes > self.max_bytes {
            true => Err(Error::other(format!(
                "the images unpack to more than {} MiB",
                self.max_bytes >> 20
            ))),
            false => Ok(()),
        }
    }
}

/// An index or manifest, and its name if it has one.
type NamedEntry = (Descriptor, Option<String>);

impl Store {
    /// Imports the images of an archive, which may be gzipped or a pipe. `name` replaces the names
    /// in the archive, which must then hold exactly one image.
    pub fn load(&self, path: &Path, name: Option<&str>) -> Result<Vec<Image>> {
        self.load_file(path, name, None)
    }

    /// Like [`Self::load`], but the decompressed archive and the files of its images count against
    /// `budget`.
    pub fn load_within(
        &self,
        path: &Path,
        name: Option<&str>,
        budget: &mut SizeBudget,
    ) -> Result<Vec<Image>> {
        self.load_file(path, name, Some(budget))
    }

    fn load_file(
        &self,
        path: &Path,
        name: Option<&str>,
        mut budget: Option<&mut SizeBudget>,
    ) -> Result<Vec<Image>> {
        name.map(Reference::parse).transpose()?;
        let file = File::open(path).map_err(at("open", path))?;
        let loaded = self.write_locked(|| {
            let archive = Archive::read(file, self, budget.as_deref_mut())?;
            self.load_archive(&archive, name, budget)
        });
        loaded.map_err(|error| error.context(&format!("failed to load {}", path.display())))
    }

    /// Charges for the files that unpacking a layer would write.
    fn measure(&self, blob: &Descriptor, budget: &mut SizeBudget) -> Result<()> {
        let limit = budget.left_bytes().saturating_add(1);
        let mut stream = layer::decompress(self.open_blob(blob)?)?.take(limit);
        // A sparse file is larger than its part of the stream.
        let mut files_bytes = 0_u64;
        let scanned = layer::for_each_entry(&mut stream, &mut |entry| {
            files_bytes = files_bytes.saturating_add(entry.size().max(BLOCK_BYTES));
            match files_bytes < limit {
                true => Ok(()),
                false => Err(io::ErrorKind::FileTooLarge.into()),
            }
        });
        budget.spend(files_bytes.max(limit - stream.limit()))?;
        Ok(scanned?)
    }

    fn load_archive(
        &self,
        archive: &Archive,
        given: Option<&str>,
        mut budget: Option<&mut SizeBudget>,
    ) -> Result<Vec<Image>> {
        let listed = archive.images(self)?;
        let (first, _) = listed
            .first()
            .ok_or_else(|| Error::other("the archive has no images"))?;
        if given.is_some() && listed.iter().any(|(top, _)| top.digest != first.digest) {
            return Err(Error::invalid_name(
                "--name needs an archive with only one image".into(),
            ));
        }
        let (mut import, mut imported) = (Import::new(self, archive), Vec::new());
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
            imported.push((reference, &top.digest, import.image(top)?));
        }
        let (mut ids, mut measured) = (Vec::new(), BTreeSet::new());
        for (_, _, blob) in &imported {
            let manifest = self.manifest(blob)?;
            let id = manifest.config.digest.to_string();
            if let Some(budget) = &mut budget
                && measured.insert(blob.digest.to_string())
            {
                for layer in &manifest.layers {
                    self.measure(layer, budget)?;
                }
            }
            ids.push(id);
        }
        self.edit(&|entries| {
            for (reference, origin, manifest) in &imported {
                add_name(entries, reference, origin, manifest);
            }
        })?;
        let mut images = self.list()?;
        images.retain(|image| ids.contains(&image.id));
        Ok(images)
    }
}

impl Archive {
    fn read(input: File, store: &Store, budget: Option<&mut SizeBudget>) -> Result<Self> {
        // The list of images may come last, so this needs a copy that can seek. It is made while
        // scanning, so that nothing is written after the first mistake.
        let file = store.temporary()?.into_file();
        let limit = budget.as_ref().map_or(layer::MAX_BYTES, |budget| {
            budget.left_bytes().saturating_add(1)
        });
        let mut input = layer::decompress(input)?.take(limit);
        let (mut members, mut links, mut refusal) = (BTreeMap::new(), Vec::new(), None);
        let mut count = 0;
        let scanned = layer::for_each_entry(&mut TeeReader(&mut input, &file), &mut |entry| {
            count += 1;
            if let Err(error) = check_header(entry, count, &file) {
                refusal = Some(error);
                return Err(io::ErrorKind::InvalidData.into());
            }
            let path = clean_path(&entry.path()?);
            match entry.link_name()? {
                // Docker stores a repeated layer as a link.
                Some(target) if entry.header().entry_type().is_symlink() => {
                    links.push((clean_path(&path.with_file_name(&*target)), path));
                }
                Some(target) => links.push((clean_path(&target), path)),
                None => drop(members.insert(path, (entry.raw_file_position(), entry.size()))),
            }
            Ok(())
        });
        if let Some(budget) = budget {
            budget.spend(limit - input.limit())?;
        }
        scanned.map_err(|error| match refusal {
            Some(refusal) => refusal,
            None if error.raw_os_error().is_some() => error.into(),
            None => Error::other("not a tar archive, or a truncated one"),
        })?;
        // Read the padding, so that the writer of a pipe doesn't fail.
        io::copy(&mut input.take(1 << 20), &mut io::sink())?;
        for (target, link) in links {
            members.extend(members.get(&target).map(|place| (link, *place)));
        }
        Ok(Self {
            file,
            members,
            copied: RefCell::default(),
        })
    }

    /// Only one member can be read at a time.
    fn member(&self, name: &str) -> Result<io::Take<&File>> {
        let place = self.members.get(&clean_path(Path::new(name)));
        let &(offset, size) = place.ok_or_else(|| Error::not_found(&format!("{name:?}")))?;
        (&self.file).seek(SeekFrom::Start(offset))?;
        Ok((&self.file).take(size))
    }

    fn images(&self, store: &Store) -> Result<Vec<NamedEntry>> {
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
                check_names(&images)?;
            }
            return Ok(images);
        }
        let mut list = self.member("manifest.json").map_err(|_| {
            Error::other("not an image archive: it has neither index.json nor manifest.json")
        })?;
        for item in oci::list(&oci::read_json(&mut list)?) {
            let layers = oci::layers(&item["Layers"])?.iter();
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
            check_names(&images)?;
        }
        Ok(images)
    }

    /// Stores a member of Docker's format, which has no descriptors.
    fn copy(&self, name: &Value, media_type: &str, store: &Store) -> Result<Descriptor> {
        let member = || self.member(oci::text(name));
        let is_gzip = oci::read_document(&mut member()?.take(2))? == oci::GZIP_MAGIC;
        let media_type = format!("{media_type}{}", if is_gzip { "+gzip" } else { "" });
        let (size_bytes, offset) = (member()?.limit(), (&self.file).stream_position()?);
        if let Some(blob) = self.copied.borrow().get(&offset) {
            return Ok(Descriptor {
                media_type,
                ..blob.clone()
            });
        }
        let blob = Descriptor {
            media_type,
            size_bytes,
            digest: HashingReader::new(&mut member()?).finish()?,
        };
        store.put(&blob, &mut member()?)?;
        self.copied.borrow_mut().insert(offset, blob.clone());
        Ok(blob)
    }
}

/// Checks the header of member number `count`, before its contents are written to `copy`.
fn check_header(entry: &layer::Entry<'_, '_>, count: usize, copy: &File) -> Result<()> {
    if count > MAX_MEMBERS {
        return Err(Error::other(format!(
            "the archive has more than {MAX_MEMBERS} files"
        )));
    }
    // Its holes would count against no limit.
    if entry.header().entry_type().is_gnu_sparse() {
        return Err(Error::other("sparse files are not supported"));
    }
    if entry.raw_file_position().saturating_add(entry.size()) > layer::MAX_BYTES {
        return Err(layer::too_large().into());
    }
    Ok(check_free_space(copy, entry.size())?)
}

fn check_names(images: &[NamedEntry]) -> Result<()> {
    if images.len() > MAX_NAMES {
        return Err(Error::other(format!(
            "the archive has more than {MAX_NAMES} images and tags"
        )));
    }
    Ok(())
}

impl Blobs for Archive {
    fn open(&self, blob: &Descriptor) -> Result<Box<dyn Read + '_>> {
        Ok(Box::new(
            self.member(&format!("blobs/sha256/{}", blob.digest.hex()))?,
        ))
    }
}
