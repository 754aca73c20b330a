//! Applies untrusted layers to a directory.
//!
//! Every path is resolved here as if the tree were `/`, so the kernel never follows a link from a
//! layer. That is race-free because the tree is private until it is complete. Device nodes and
//! extended attributes are dropped: overlayfs would interpret them.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{PermissionsExt as _, lchown, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use tar::{EntryType, Header};

/// Limits per image, against decompression bombs.
pub(crate) const MAX_BYTES: u64 = 16 << 30;
const MAX_ENTRIES: usize = 1_000_000;
/// The limit for an entry's long names and PAX records, which the tar reader keeps in memory.
const MAX_HEADER_BYTES: u64 = 1 << 20;
/// As in Linux.
const MAX_LINKS: usize = 40;
const MAX_PATH_BYTES: usize = 4096;
/// Keeps recursive walks within the stack and the limit on open files.
const MAX_DEPTH: usize = 128;

pub(crate) type Entry<'a, 'b> = tar::Entry<'a, LimitedReader<'b>>;

/// A reader with an allowance in bytes that can be changed from outside.
pub struct LimitedReader<'a>(pub &'a mut dyn Read, pub &'a Cell<u64>);

impl Read for LimitedReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        let left = self.1.get().checked_sub(count as u64);
        self.1
            .set(left.ok_or_else(|| io::Error::other("tar header too long"))?);
        Ok(count)
    }
}

/// Reads a tar stream within the limits above.
pub(crate) fn for_each_entry(
    reader: &mut dyn Read,
    visit: &mut dyn FnMut(&mut Entry<'_, '_>) -> io::Result<()>,
) -> io::Result<()> {
    let budget = Cell::new(MAX_HEADER_BYTES);
    let mut archive = tar::Archive::new(LimitedReader(reader, &budget));
    for (count, entry) in archive.entries()?.enumerate() {
        let mut entry = entry?;
        if count > MAX_ENTRIES || entry.size() > MAX_BYTES {
            return Err(too_large());
        }
        if entry
            .path_bytes()
            .len()
            .max(entry.link_name_bytes().unwrap_or_default().len())
            > MAX_PATH_BYTES
        {
            return Err(nix::Error::ENAMETOOLONG.into());
        }
        budget.set(MAX_BYTES);
        visit(&mut entry)?;
        io::copy(&mut entry, &mut io::sink())?;
        budget.set(MAX_HEADER_BYTES);
    }
    Ok(())
}

pub(crate) fn too_large() -> io::Error {
    io::Error::other("the image exceeds the limit of 16 GiB or a million files")
}

/// Decompresses gzip and zstd, and passes anything else through.
pub(crate) fn decompress(file: File) -> io::Result<Box<dyn Read>> {
    let mut reader = BufReader::new(file);
    let start = reader.fill_buf()?;
    Ok(if start.starts_with(crate::oci::GZIP_MAGIC) {
        Box::new(flate2::bufread::MultiGzDecoder::new(reader))
    } else if start.starts_with(crate::zstd::MAGIC) {
        Box::new(crate::zstd::Decoder(reader, Default::default()))
    } else {
        Box::new(reader)
    })
}

/// A relative path without `.` and `..`. Going above the top stays at the top.
pub(crate) fn clean_path(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => cleaned.push(name),
            Component::ParentDir => drop(cleaned.pop()),
            _ => {}
        }
    }
    cleaned
}

/// Removes whatever is at `path`, including read-only directories. Follows no links.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(())
        }
        Ok(found) if found.is_dir() => {
            chmod(path, 0o700)?;
            fs::read_dir(path)?.try_for_each(|child| remove(&child?.path()))?;
            fs::remove_dir(path)
        }
        _ => fs::remove_file(path),
    }
}

pub(crate) fn chmod(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
}

fn is_directory(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// A root file system under construction.
pub(crate) struct Tree {
    root: PathBuf,
    /// Every directory below the root. Modes are set last, so that they stay writable until then.
    modes: BTreeMap<PathBuf, u32>,
    /// What the current layer wrote, with all parents. Its own whiteouts don't hide these.
    fresh: BTreeSet<PathBuf>,
    entries: usize,
    size_bytes: u64,
}

impl Tree {
    /// Creates `root`, whose parent must be private.
    pub(crate) fn create(root: &Path) -> io::Result<Self> {
        fs::create_dir(root)?;
        chmod(root, 0o755)?;
        Ok(Self {
            root: root.into(),
            modes: BTreeMap::new(),
            fresh: BTreeSet::new(),
            entries: 0,
            size_bytes: 0,
        })
    }

    /// Applies an uncompressed layer.
    pub(crate) fn apply(&mut self, layer: &mut dyn Read) -> io::Result<()> {
        self.fresh.clear();
        for_each_entry(layer, &mut |entry| {
            let name = clean_path(&entry.path()?);
            let added = self.add(&name, entry);
            added.map_err(|error| io::Error::other(format!("{name:?}: {}", go::errno(&error))))
        })
    }

    pub(crate) fn finish(self) -> io::Result<()> {
        self.modes
            .iter()
            .rev()
            .try_for_each(|(path, mode)| chmod(path, *mode))
    }

    /// The real location of a clean path. Follows links in all components but the last.
    fn locate(&self, path: &Path) -> io::Result<PathBuf> {
        let mut pending: Vec<OsString> = path.iter().rev().map(OsString::from).collect();
        let (mut here, mut links) = (PathBuf::new(), 0);
        while let Some(name) = pending.pop() {
            match name.as_bytes() {
                b"/" => here.clear(),
                b"." => {}
                b".." => drop(here.pop()),
                _ if pending.is_empty() => here.push(name),
                _ => match fs::read_link(self.root.join(&here).join(&name)) {
                    Ok(_) if links == MAX_LINKS => return Err(nix::Error::ELOOP.into()),
                    Ok(target) => {
                        links += 1;
                        pending.extend(target.iter().rev().map(OsString::from));
                    }
                    Err(error) => match error.kind() {
                        ErrorKind::InvalidInput
                        | ErrorKind::NotFound
                        | ErrorKind::NotADirectory => here.push(name),
                        _ => return Err(error),
                    },
                },
            }
        }
        if here.iter().count() > MAX_DEPTH {
            return Err(nix::Error::ENAMETOOLONG.into());
        }
        Ok(self.root.join(here))
    }

    fn add(&mut self, name: &Path, entry: &mut Entry<'_, '_>) -> io::Result<()> {
        self.entries += 1;
        self.size_bytes += entry.size();
        if self.entries > MAX_ENTRIES || self.size_bytes > MAX_BYTES {
            return Err(too_large());
        }
        let path = self.locate(name)?;
        let (Some(base), Some(parent)) = (name.file_name(), path.parent()) else {
            // The root itself.
            return Ok(());
        };
        match base.as_bytes().strip_prefix(b".wh.") {
            Some(b".wh..opq") => self.hide_children(parent),
            Some(b"" | b"." | b"..") => Err(io::Error::other("invalid whiteout name")),
            Some(hidden) => self.hide(&parent.join(OsStr::from_bytes(hidden))),
            None if entry.header().entry_type().is_pax_global_extensions() => Ok(()),
            None => {
                self.make_directory(parent)?;
                self.write(&path, entry)?;
                for ancestor in path.ancestors() {
                    if !self.fresh.insert(ancestor.into()) {
                        break;
                    }
                }
                Ok(())
            }
        }
    }

    fn make_directory(&mut self, path: &Path) -> io::Result<()> {
        if let Some(parent) = path.parent().filter(|_| !is_directory(path)) {
            self.make_directory(parent)?;
            fs::create_dir(path)?;
            self.entries += 1;
            self.modes.insert(path.into(), 0o755);
        }
        Ok(())
    }

    fn hide(&mut self, path: &Path) -> io::Result<()> {
        if self.fresh.contains(path) {
            self.hide_children(path)
        } else {
            self.delete(path)
        }
    }

    fn hide_children(&mut self, path: &Path) -> io::Result<()> {
        if !is_directory(path) {
            return Ok(());
        }
        fs::read_dir(path)?.try_for_each(|child| self.hide(&child?.path()))
    }

    fn delete(&mut self, path: &Path) -> io::Result<()> {
        if is_directory(path) {
            // A link may take its place, and `finish` must not follow that.
            self.modes
                .retain(|directory, _| !directory.starts_with(path));
        }
        remove(path)
    }

    fn write(&mut self, path: &Path, entry: &mut Entry<'_, '_>) -> io::Result<()> {
        let header = entry.header().clone();
        let (kind, mode) = (header.entry_type(), header.mode()? & 0o7777);
        let target = entry.link_name()?.map(PathBuf::from).unwrap_or_default();
        if !(kind.is_dir() && is_directory(path)) {
            self.delete(path)?;
        }
        match kind {
            EntryType::Directory => {
                self.make_directory(path)?;
                self.modes.insert(path.into(), mode);
                return chown(path, &header).map(drop);
            }
            EntryType::Symlink => {
                return symlink(target, path).and_then(|()| chown(path, &header).map(drop));
            }
            EntryType::Link => return fs::hard_link(self.locate(&clean_path(&target))?, path),
            EntryType::Char | EntryType::Block => return Ok(()),
            EntryType::Fifo => nix::unistd::mkfifo(path, nix::sys::stat::Mode::empty())?,
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let mut file = File::create_new(path)?;
                if io::copy(entry, &mut file)? != entry.size() {
                    return Err(io::Error::other("unexpected EOF"));
                }
                let seconds = header.mtime().unwrap_or(0).min(u32::MAX.into());
                file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))?;
            }
            _ => {
                return Err(io::Error::other(format!(
                    "unhandled tar header type {}",
                    kind.as_byte()
                )));
            }
        }
        // With the wrong owner, a set-ID program would run as the wrong user.
        chmod(
            path,
            if chown(path, &header)? {
                mode
            } else {
                mode & 0o1777
            },
        )
    }
}

/// Returns `false` if the owner isn't mapped in this user namespace, or we aren't root.
fn chown(path: &Path, header: &Header) -> io::Result<bool> {
    let id = |field: io::Result<u64>| u32::try_from(field.unwrap_or(0)).ok();
    let (uid, gid) = (id(header.uid()), id(header.gid()));
    match lchown(path, uid, gid) {
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidInput | ErrorKind::PermissionDenied
            ) =>
        {
            Ok(false)
        }
        other => other.map(|()| uid.and(gid).is_some()),
    }
}
