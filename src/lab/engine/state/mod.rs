//! Saved state: JSON files that are private, versioned and durable.
//!
//! Each file is an object with the field `format_version`. Files from before that field existed count
//! as version 1. A file that can't be read is never overwritten.

pub(crate) mod exam;
pub mod private;
pub mod session;

use std::{
    fmt,
    fs::{self, File, Permissions},
    io::{self, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use lab_format::state_file;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// Raise it when an earlier kubedrill would misread a file, or lose a part of it by saving it again.
/// Since version 2, the nodes' text files are saved as strings.
const FORMAT_VERSION: u64 = 2;

/// Enough for the largest file, the manifest of a shard with 100,000 students.
const MAX_BYTES: u64 = 512 << 20;

/// Why a file could not be loaded or saved.
#[derive(Debug, thiserror::Error)]
#[error("{} {problem}", path.display())]
pub struct Error {
    /// The file that was to be loaded or saved.
    pub path: PathBuf,
    /// What is wrong with the file.
    pub problem: Problem,
}

/// What is wrong with a file. The text follows the file's name.
#[derive(Debug, thiserror::Error)]
pub enum Problem {
    /// The file doesn't exist.
    #[error("is missing")]
    Missing,
    /// The contents are invalid, for this reason.
    #[error("is damaged ({0})")]
    Damaged(String),
    /// The file has this format version, which is newer than this program's.
    #[error(
        "needs a newer version of kubedrill (it has format {0}, and this version reads format \
         {FORMAT_VERSION})"
    )]
    Newer(u64),
    /// The contents may be intact.
    #[error("could not be read: {0}")]
    Unreadable(io::Error),
    /// Saving failed.
    #[error("could not be written: {0}")]
    Unwritable(io::Error),
}

impl Problem {
    pub(crate) fn at(self, path: &Path) -> Error {
        let (path, problem) = (path.to_owned(), self);
        Error { path, problem }
    }
}

impl Error {
    /// Whether the file doesn't exist, as opposed to being damaged or unreadable.
    pub fn is_missing(&self) -> bool {
        matches!(self.problem, Problem::Missing)
    }

    /// Whether the contents are gone, so that neither another try nor another version can read them.
    pub fn is_lost(&self) -> bool {
        matches!(self.problem, Problem::Missing | Problem::Damaged(_))
    }
}

/// A damaged file that was renamed to make room for a new one. Show it to the user.
#[derive(Debug)]
pub struct MovedAside {
    cause: Error,
    to: PathBuf,
}

impl fmt::Display for MovedAside {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, and was moved to {}", self.cause, self.to.display())
    }
}

/// Reads a file, without following a link or waiting for a FIFO.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, Error> {
    let problem = |error: io::Error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Problem::Missing,
        io::ErrorKind::InvalidData => Problem::Damaged(error.to_string()),
        _ => Problem::Unreadable(error),
    };
    state_file::read(path, MAX_BYTES).map_err(|error| problem(error).at(path))
}

/// Loads a file of saved state.
///
/// # Errors
/// It is missing, damaged, from a newer version or unreadable.
pub fn load<T: DeserializeOwned>(path: &Path) -> Result<T, Error> {
    #[derive(Deserialize)]
    struct Header {
        format_version: u64,
    }
    let bytes = read(path)?;
    if let Ok(Header { format_version }) = serde_json::from_slice(&bytes)
        && format_version > FORMAT_VERSION
    {
        return Err(Problem::Newer(format_version).at(path));
    }
    serde_json::from_slice(&bytes).map_err(|error| Problem::Damaged(error.to_string()).at(path))
}

/// Turns a missing file into `None`.
pub(crate) fn optional<T>(loaded: Result<T, Error>) -> Result<Option<T>, Error> {
    match loaded {
        Err(error) if error.is_missing() => Ok(None),
        loaded => loaded.map(Some),
    }
}

/// Saves a struct in a file that is new, or that the caller has loaded. Otherwise use [`replace`].
pub(crate) fn save(path: &Path, value: &impl Serialize) -> Result<(), Error> {
    write(path, &encode(path, value)?, private::FILE_MODE)
}

/// The contents of a file for `value`. `path` is for the error.
fn encode(path: &Path, value: &impl Serialize) -> Result<Vec<u8>, Error> {
    #[derive(Serialize)]
    struct Versioned<T> {
        format_version: u64,
        #[serde(flatten)]
        value: T,
    }
    let bytes = serde_json::to_vec_pretty(&Versioned {
        format_version: FORMAT_VERSION,
        value,
    });
    bytes.map_err(|error| Problem::Unwritable(error.into()).at(path))
}

/// Writes a file so that it has its old or its new contents, even after a power cut.
pub fn write(path: &Path, bytes: &[u8], mode: u32) -> Result<(), Error> {
    write_with(Durability::Synced, path, bytes, mode)
}

/// Whether a write waits for the disk. Other processes never see half a file either way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Durability {
    Synced,
    Cached,
}

fn write_with(durability: Durability, path: &Path, bytes: &[u8], mode: u32) -> Result<(), Error> {
    let write = || {
        let dir = path.with_file_name(".");
        let mut new = tempfile::NamedTempFile::new_in(&dir)?;
        if mode != private::FILE_MODE {
            fs::set_permissions(&new, Permissions::from_mode(mode))?;
        }
        new.as_file_mut().write_all(bytes)?;
        if durability == Durability::Cached {
            new.persist(path)?;
            return Ok(());
        }
        new.as_file().sync_all()?;
        new.persist(path)?;
        match File::open(dir)?.sync_all() {
            // Some network file systems can't sync a directory.
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
            synced => synced,
        }
    };
    write().map_err(|error| Problem::Unwritable(error).at(path))
}

/// Loads a file that is about to be replaced or deleted. A damaged one is renamed to
/// `NAME.damaged-N` and reported, and then counts as missing.
pub(crate) fn load_or_move_aside<T: DeserializeOwned>(
    path: &Path,
    on_moved: &mut dyn FnMut(MovedAside),
) -> Result<Option<T>, Error> {
    let cause = match optional(load(path)) {
        Err(cause) if cause.is_lost() => cause,
        loaded => return loaded,
    };
    let mut names = (1_u64..).map(|number| with_suffix(path, &format!(".damaged-{number}")));
    let to = names.find(|name| name.symlink_metadata().is_err());
    let to = to.unwrap_or_default();
    match fs::rename(path, &to) {
        Ok(()) => on_moved(MovedAside { cause, to }),
        // Another process was faster.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(Problem::Unwritable(error).at(&to)),
    }
    Ok(None)
}

/// Like [`save`], but moves a damaged file aside first, and fails on any other that it can't read.
pub(crate) fn replace<T: Serialize + DeserializeOwned>(
    path: &Path,
    value: &T,
    on_moved: &mut dyn FnMut(MovedAside),
) -> Result<(), Error> {
    load_or_move_aside::<T>(path, on_moved)?;
    save(path, value)
}

/// What follows a file's name in the name of its backup.
pub(crate) const BACKUP_SUFFIX: &str = ".backup";

/// Like [`replace`], with a second copy. It is for a learner's results, which can't be computed again.
pub(crate) fn replace_with_backup<T: Serialize + DeserializeOwned>(
    path: &Path,
    value: &T,
    on_moved: &mut dyn FnMut(MovedAside),
) -> Result<(), Error> {
    replace(path, value, on_moved)?;
    replace(&with_suffix(path, BACKUP_SUFFIX), value, on_moved)
}

/// Loads a file, or its backup if the file is missing or damaged.
pub(crate) fn load_with_backup<T: DeserializeOwned>(path: &Path) -> Result<T, Error> {
    load(path).or_else(|error| match error.is_lost() {
        true => optional(load(&with_suffix(path, BACKUP_SUFFIX)))?.ok_or(error),
        false => Err(error),
    })
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Score {
        points: u32,
    }

    #[test]
    fn only_a_file_that_can_be_read_is_overwritten() {
        // The contents, what loading says, and where they are after a replacement.
        for (contents, loaded, kept_in) in [
            (r#"{"points":1}"#, "Ok", None),
            (r#"{"format_version":1,"points":1}"#, "Ok", None),
            (
                r#"{"format_version":99,"marks":[]}"#,
                "Newer(99)",
                Some("a"),
            ),
            (r#"{"format_version":1}"#, "Damaged", Some("a.damaged-2")),
            (r#"{"points":1"#, "Damaged", Some("a.damaged-2")),
            ("", "Damaged", Some("a.damaged-2")),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("a");
            assert!(load::<Score>(&path).unwrap_err().is_missing());
            fs::write(dir.path().join("a.damaged-1"), "earlier").unwrap();
            fs::write(&path, contents).unwrap();
            let found = format!("{:?}", load::<Score>(&path));
            assert!(found.contains(loaded), "{contents}: {found}");

            let (new, mut is_reported) = (Score { points: 2 }, false);
            let replaced = replace(&path, &new, &mut |_| is_reported = true);
            assert_eq!(is_reported, loaded == "Damaged");
            assert_eq!(replaced.is_err(), kept_in == Some("a"));
            assert_eq!(load(&path).ok(), replaced.ok().map(|()| new));
            if let Some(name) = kept_in {
                assert_eq!(fs::read_to_string(dir.path().join(name)).unwrap(), contents);
            }
        }
    }
}
