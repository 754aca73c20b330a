//! An RSA key that is created ahead of time, so that a lab's start needn't wait for one. Each is used
//! only once.

use std::{fs, io, io::Write as _, path::Path, thread};

use pki::key::{self, Algorithm, KeyPair};
use tempfile::NamedTempFile;

use super::Result;
use crate::host::cache::private_cache;

const FILE: &str = "spare-ca.key";

/// The spare key, or else a new one.
pub(super) fn take() -> Result<KeyPair> {
    let spare = private_cache().and_then(|cache| take_from(&cache));
    spare.map_or_else(|| Algorithm::Rsa2048.generate(), Ok)
}

/// Creates the next lab's key in the background. Call this after a start, which it would slow down.
/// If it fails, the next lab creates its own.
pub(crate) fn replenish() {
    let _ = thread::Builder::new().spawn(|| private_cache().map(|cache| put_into(&cache)));
}

fn take_from(cache: &Path) -> Option<KeyPair> {
    // Only one of the labs that start at the same time can move it.
    let own = NamedTempFile::new_in(cache).ok()?;
    fs::rename(cache.join(FILE), own.path()).ok()?;
    key::read(&fs::read_to_string(own.path()).ok()?).ok()
}

fn put_into(cache: &Path) -> io::Result<()> {
    if cache.join(FILE).exists() {
        return Ok(());
    }
    let key = Algorithm::Rsa2048.generate().map_err(io::Error::other)?;
    let mut file = NamedTempFile::new_in(cache)?;
    file.write_all(key::pem(&key).as_bytes())?;
    file.persist(cache.join(FILE))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_used_once_and_leaves_no_file() {
        let cache = tempfile::tempdir().unwrap();
        let take = || take_from(cache.path()).and_then(|key| Algorithm::of(&key));
        put_into(cache.path()).unwrap();
        assert_eq!([take(), take()], [Some(Algorithm::Rsa2048), None]);
        fs::write(cache.path().join(FILE), "damaged").unwrap();
        assert_eq!(take(), None);
        assert_eq!(fs::read_dir(cache.path()).unwrap().count(), 0);
    }
}
