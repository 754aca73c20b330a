//! Atomic file replacement.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::Path,
};

/// Replaces the file `path`, whose directory must exist. Readers see either the old or the new
/// contents, even if the program is killed.
///
/// # Errors
/// The new file can't be written. The old one is unchanged.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    put(path, bytes, |_| Ok(()))
}

/// Like [`replace`], but also safe if the machine crashes. Syncing takes a few milliseconds.
///
/// # Errors
/// See [`replace`].
pub fn replace_for_good(path: &Path, bytes: &[u8]) -> io::Result<()> {
    put(path, bytes, File::sync_data)
}

fn put(path: &Path, bytes: &[u8], sync: impl Fn(&File) -> io::Result<()>) -> io::Result<()> {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    let temporary = path.with_file_name(name);
    let written = File::create(&temporary).and_then(|mut file| {
        file.write_all(bytes)?;
        sync(&file)
    });
    let replaced = written.and_then(|()| fs::rename(&temporary, path));
    if replaced.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    replaced
}
