//! File helpers for locking, preallocation and syncing.

use std::path::Path;

use vfs::{File, Lock, Open, fs};

use crate::{Error, error::Result};

/// A member's files are private to their owner.
pub(crate) const FILE_MODE: u32 = 0o600;

/// Opens a segment for reading and writing and locks it, with the same kind of
/// lock that etcd takes (open file description locks).
pub(crate) fn open_locked(path: &Path, create: bool) -> Result<Box<dyn File>> {
    let how = if create {
        Open::Create(FILE_MODE)
    } else {
        Open::Write
    };
    let file = fs().open(path, how).map_err(Error::io("open", path))?;
    let locked = file
        .try_lock(Lock::Description)
        .map_err(Error::io("lock", path))?;
    locked.then_some(file).ok_or(Error::Locked)
}

/// Extends the file to `bytes`, reserving the blocks if the file system supports it.
pub(crate) fn preallocate(file: &dyn File, path: &Path, bytes: u64) -> Result<()> {
    file.allocate(bytes).map_err(Error::io("preallocate", path))
}

/// Overwrites everything from `offset` on with zeros, keeping the length.
pub(crate) fn zero_to_end(file: &dyn File, path: &Path, offset: u64) -> Result<()> {
    let length = file.size_bytes().map_err(Error::io("look at", path))?;
    file.set_len(offset).map_err(Error::io("truncate", path))?;
    preallocate(file, path, length)
}

/// Syncs a directory's entries.
pub(crate) fn sync_dir(dir: &Path) -> Result<()> {
    fs().sync_dir(dir)
        .map_err(Error::io("sync the directory", dir))
}

/// The names in a directory, in any order.
pub(crate) fn list(dir: &Path) -> Result<Vec<String>> {
    fs().list(dir).map_err(Error::io("read the directory", dir))
}

/// Copies a segment.
pub(crate) fn copy(from: &Path, to: &Path) -> std::io::Result<u64> {
    let mut from = vfs::Cursor::new(fs().open(from, Open::Read)?);
    let mut to = vfs::Cursor::new(fs().open(to, Open::Truncate(FILE_MODE))?);
    std::io::copy(&mut from, &mut to)
}

/// Writes all bytes at an offset.
pub(crate) fn write_at(file: &dyn File, path: &Path, bytes: &[u8], offset: u64) -> Result<()> {
    file.write_all_at(bytes, offset)
        .map_err(Error::io("write", path))
}
