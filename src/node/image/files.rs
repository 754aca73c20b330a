//! Access to a store's files, any of which may be damaged, or belong to another program.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use nix::fcntl::{Flock, FlockArg, OFlag};

use crate::error::{Error, Result, at};

/// Opens a regular file. Follows no link, and doesn't block on a FIFO.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    let flags = OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK;
    let file = File::options()
        .read(true)
        .custom_flags(flags.bits())
        .open(path)?;
    match file.metadata()?.is_file() {
        true => Ok(file),
        false => Err(io::Error::other("not a regular file")),
    }
}

/// Locks a file or directory. A `mode` that doesn't block is retried until `timeout`.
pub(crate) fn lock(path: &Path, mode: FlockArg, timeout: Duration) -> Result<Flock<File>> {
    let flags = OFlag::O_NONBLOCK.bits();
    let opened = File::options().read(true).custom_flags(flags).open(path);
    let (mut file, start) = (opened.map_err(at("open", path))?, Instant::now());
    loop {
        match Flock::lock(file, mode) {
            Ok(lock) => return Ok(lock),
            Err((same, nix::Error::EWOULDBLOCK)) if start.elapsed() < timeout => file = same,
            Err((_, nix::Error::EWOULDBLOCK)) => {
                return Err(Error::other(format!(
                    "{} is locked by another process, perhaps a running lab",
                    path.display()
                )));
            }
            Err((_, errno)) => return Err(at("lock", path)(errno.into())),
        }
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Creates a missing directory so that nodes can read it, whatever the umask.
pub(crate) fn create_readable(dir: &Path) -> Result<()> {
    if !dir.exists() {
        fs::create_dir_all(dir).map_err(at("mkdir", dir))?;
        crate::layer::chmod(dir, 0o755)?;
    }
    Ok(())
}

/// Fails if a file of this size wouldn't fit, instead of first filling the disk.
pub(crate) fn check_free_space(file: &File, size_bytes: u64) -> io::Result<()> {
    let found = nix::sys::statvfs::fstatvfs(file)?;
    // Some file systems report no sizes.
    if found.blocks() > 0 && size_bytes / found.fragment_size().max(1) > found.blocks_available() {
        return Err(nix::Error::ENOSPC.into());
    }
    Ok(())
}
