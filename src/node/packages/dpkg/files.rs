//! Creates and removes the files of packages.

use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::archive::{Contents, Entry};
use crate::database::{self, failure};

/// The copy of a path in `/usr`, on a node that needs one to survive a reboot.
fn copy_of(path: &Path) -> Option<PathBuf> {
    let copy = Path::new(sandbox::guest::USR_COPY);
    let below = path.strip_prefix("/usr").ok()?;
    copy.is_dir().then(|| copy.join(below))
}

/// Puts an entry at `path`. An existing directory is left as it is.
pub(crate) fn create(entry: &Entry, path: &Path) -> Result<(), String> {
    for path in [path.to_owned()].into_iter().chain(copy_of(path)) {
        let made = match &entry.contents {
            Contents::File(bytes) => {
                database::write(&path, entry.mode, bytes)?;
                Ok(())
            }
            Contents::Directory if path.is_dir() => Ok(()),
            Contents::Directory => fs::create_dir_all(&path)
                .and_then(|()| fs::set_permissions(&path, fs::Permissions::from_mode(entry.mode))),
            Contents::Link(target) => {
                let _ = fs::remove_file(&path);
                symlink(target, &path)
            }
        };
        made.map_err(|error| failure("create", &path, &error))?;
    }
    Ok(())
}

/// Removes a file or an empty directory. Returns whether it is gone.
pub(crate) fn remove(path: &Path) -> Result<bool, String> {
    if path.is_dir() && !path.is_symlink() {
        let is_gone = fs::remove_dir(path).is_ok();
        let _ = copy_of(path).map(fs::remove_dir);
        return Ok(is_gone);
    }
    let _ = copy_of(path).map(fs::remove_file);
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(failure("remove", path, &error))
        }
        _ => Ok(true),
    }
}

/// Removes a package's files in dpkg's `info`, except those with the extensions in `kept`.
pub(crate) fn remove_info(package: &str, kept: &[&str]) -> Result<(), String> {
    for path in database::files_in(database::INFO) {
        let is_kept = kept
            .iter()
            .any(|end| path.extension() == Some(end.as_ref()));
        if path.file_stem() == Some(package.as_ref()) && !is_kept {
            remove(&path)?;
        }
    }
    Ok(())
}
