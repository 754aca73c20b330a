//! Atomic file replacement, and reading files that may have been tampered with.

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

/// More than any file of saved state needs.
pub const MAX_STATE_BYTES: u64 = 16 << 20;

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

/// Replaces the file `path`, whose directory must exist. Readers see either the old or the new
/// contents, even if the program is killed.
///
/// # Errors
/// The new file can't be written. The old one is unchanged.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_and_rename(path, bytes, |_| Ok(()))
}

/// Like [`replace`], but also safe if the machine crashes. Syncing takes a few milliseconds.
///
/// # Errors
/// See [`replace`].
pub fn replace_durably(path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_and_rename(path, bytes, File::sync_data)
}

fn write_and_rename(
    path: &Path,
    bytes: &[u8],
    sync: impl Fn(&File) -> io::Result<()>,
) -> io::Result<()> {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    let temporary = path.with_file_name(name);
    // Never write through whatever was left or planted there.
    let _ = fs::remove_file(&temporary);
    let written = File::create_new(&temporary).and_then(|mut file| {
        file.write_all(bytes)?;
        sync(&file)
    });
    let replaced = written.and_then(|()| fs::rename(&temporary, path));
    if replaced.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    replaced
}
