//! The directory with what all of a user's labs share, whatever their home directory.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use nix::{
    libc::{O_DIRECTORY, O_NOFOLLOW},
    sys::statvfs::{FsFlags, fstatvfs},
    unistd::Uid,
};

/// Where to try to keep the cache, in this order.
const CACHE_PARENTS: [&str; 2] = ["/var/tmp", "/tmp"];

/// The places to try.
pub(crate) fn caches() -> impl Iterator<Item = PathBuf> {
    let name = format!("kubedrill.{}", Uid::effective());
    let parents = CACHE_PARENTS.into_iter();
    parents.map(move |parent| Path::new(parent).join(&name))
}

/// The cache's directory, which only this user can enter; `None` if there can be none.
pub(crate) fn private_cache() -> Option<PathBuf> {
    caches().find(|cache| open_private(cache).is_ok())
}

/// Opens a directory that only this user can enter, creating it if necessary.
pub(crate) fn open_private(path: &Path) -> io::Result<File> {
    match fs::DirBuilder::new().mode(0o700).create(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let mut options = File::options();
    let dir = options
        .read(true)
        .custom_flags(O_DIRECTORY | O_NOFOLLOW)
        .open(path)?;
    let found = dir.metadata()?;
    if found.uid() != Uid::effective().as_raw() || found.mode() & 0o077 != 0 {
        return Err(io::Error::other("other users have access to it"));
    }
    if fstatvfs(&dir)?.flags().contains(FsFlags::ST_NOEXEC) {
        return Err(io::Error::other("its file system is mounted `noexec`"));
    }
    Ok(dir)
}
