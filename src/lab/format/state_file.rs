//! Reading files that may have been tampered with.

use std::{
    fs::{self, File},
    io::{self, Read},
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

/// Options for opening a file without following a link to it, or waiting for a FIFO's other end.
pub fn open_options() -> fs::OpenOptions {
    let mut options = File::options();
    options.custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY);
    options
}

/// Reads a regular file.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`] for a link, a directory, a special file or more than `max_bytes`.
pub fn read(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let refuse = |why: &str| Err(io::Error::new(io::ErrorKind::InvalidData, why));
    // Merely opening a device can have effects.
    match fs::symlink_metadata(path)? {
        found if found.is_symlink() => return refuse("it is a symbolic link"),
        found if !found.is_file() => return refuse("it is not a regular file"),
        _ => {}
    }
    let mut bytes = Vec::new();
    let file = open_options().read(true).open(path)?;
    file.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return refuse(&format!("it is larger than {} KiB", max_bytes >> 10));
    }
    Ok(bytes)
}
