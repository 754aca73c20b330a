//! `etcdutl`'s offline operations on data directories: hashing, migration and checking.

pub(crate) mod check;
pub(crate) mod hashkv;
pub(crate) mod migrate;

use std::path::{Path, PathBuf};
use std::time::Duration;

use bolt::{Db, Options};

use crate::staging::FileError;

/// How long to wait for the database lock before reporting it as in use.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// Why an offline operation failed.
#[derive(Debug, thiserror::Error)]
pub enum OfflineError {
    /// A running member is using the directory.
    #[error("{} is in use by a running etcd; stop it first", .0.display())]
    InUse(PathBuf),
    /// The database can't be read or written.
    #[error("{}: {reason}", .path.display())]
    Database {
        /// The file.
        path: PathBuf,
        /// The cause.
        reason: String,
    },
    /// The log or a raft snapshot can't be read or written.
    #[error(transparent)]
    Log(#[from] wal::Error),
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// Any other error.
    #[error("{0}")]
    Other(String),
}

impl OfflineError {
    /// Converts the errors of the database at `path`, with bbolt's messages.
    pub fn database(path: &Path) -> impl Fn(bolt::Error) -> Self {
        move |error| match error {
            bolt::Error::LockTimeout { .. } => Self::InUse(path.to_owned()),
            error => Self::Database {
                path: path.to_owned(),
                reason: error
                    .reference_text()
                    .map_or_else(|| error.to_string(), str::to_owned),
            },
        }
    }

    /// Converts the errors of a file operation, which has Go's name, such as `open`.
    pub fn file(operation: &'static str, path: &Path) -> impl Fn(std::io::Error) -> Self {
        move |source| FileError::new(operation, path, source).into()
    }
}

/// `DIR/member/snap`.
pub fn snap_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("member").join("snap")
}

/// `DIR/member/wal`.
pub fn wal_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("member").join("wal")
}

/// `DIR/member/snap/db`.
pub fn database_file(data_dir: &Path) -> PathBuf {
    snap_dir(data_dir).join("db")
}

/// Opens a database, failing if it is in use.
pub fn open(path: &Path, read_only: bool) -> Result<Db, OfflineError> {
    // Opening would otherwise create a missing file.
    std::fs::metadata(path).map_err(OfflineError::file("open", path))?;
    let options = Options {
        read_only,
        lock_timeout: Some(LOCK_TIMEOUT),
        ..Options::default()
    };
    Db::open(path, options).map_err(OfflineError::database(path))
}

/// Waits until no member uses a database; without a timeout, forever.
pub(crate) fn await_lock(path: &Path, lock_timeout: Option<Duration>) -> Result<(), OfflineError> {
    let options = Options {
        read_only: true,
        lock_timeout,
        ..Options::default()
    };
    match Db::open(path, options) {
        Err(bolt::Error::LockTimeout { .. }) => Err(OfflineError::InUse(path.to_owned())),
        // The command reports any other problem.
        _ => Ok(()),
    }
}
