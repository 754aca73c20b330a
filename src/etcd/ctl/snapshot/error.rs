//! Snapshot errors, with etcd's messages where it has them.

use std::io;
use std::path::{Path, PathBuf};

use go::os;
use go::quote;

use crate::staging::FileError;

/// Why a snapshot operation failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SnapshotError {
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// The snapshot's temporary file can't be created.
    #[error("could not open {} ({})", .path.display(), os::path_error("open", .path, .source))]
    Part {
        /// The temporary file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The finished file can't be renamed into place.
    #[error("could not rename {} to {} (rename {} {}: {})", .from.display(), .to.display(), .from.display(), .to.display(), go::errno(.source))]
    Rename {
        /// The temporary file.
        from: PathBuf,
        /// Where it should go.
        to: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// More than one endpoint was named.
    #[error("snapshot must be requested to one selected node, not multiple [{}]", .0.join(" "))]
    Endpoints(Vec<String>),
    /// The request to the member failed.
    #[error("{0}")]
    Call(String),
    /// The received snapshot has no trailing hash.
    #[error("sha256 checksum not found [bytes: {0}]")]
    NoHash(u64),
    /// The file has no trailing hash, and `--skip-hash-check` isn't set.
    #[error("snapshot missing hash but --skip-hash-check=false")]
    MissingHash,
    /// The trailing hash doesn't match the contents.
    #[error("expected sha256 {}, got {}", bytes(.expected), bytes(.got))]
    WrongHash {
        /// The stored hash.
        expected: Vec<u8>,
        /// The computed hash.
        got: Vec<u8>,
    },
    /// The data directory isn't empty.
    #[error("data-dir {} not empty or could not be read", quote(.0.as_os_str().as_encoded_bytes()))]
    DataDir(PathBuf),
    /// The WAL directory already exists.
    #[error("wal-dir {} exists", quote(.0.as_os_str().as_encoded_bytes()))]
    WalDir(PathBuf),
    /// An invalid member URL.
    #[error("{0}")]
    Url(String),
    /// The member's name isn't in `--initial-cluster`.
    #[error("couldn't find local name {} in the initial cluster configuration", quote(.0.as_bytes()))]
    Name(String),
    /// Two members have the same URL.
    #[error("initial cluster {0} has duplicate url")]
    DuplicateUrl(String),
    /// Two members have the same ID.
    #[error("{0}")]
    Cluster(String),
    /// The advertised peer URLs don't match `--initial-cluster`.
    #[error("{0}")]
    Advertised(String),
    /// The file is empty, so etcd would try to initialise it.
    #[error("write {}: bad file descriptor", .0.display())]
    Empty(PathBuf),
    /// The database is damaged.
    #[error("snapshot file integrity check failed. {} errors found.\n{}", .0.len(), .0.join("\n"))]
    Damaged(Vec<String>),
    /// The database can't be read or written.
    #[error("{0}")]
    Database(String),
    /// The log or the snapshot file can't be written.
    #[error("{0}")]
    Log(String),
}

impl SnapshotError {
    /// Wraps a storage error, using bbolt's message if there is one.
    pub(crate) fn database(error: bolt::Error) -> Self {
        Self::Database(match error.reference_text() {
            Some(text) => text.to_owned(),
            None => error.to_string(),
        })
    }

    /// A failed file operation.
    pub(crate) fn file(operation: &'static str, path: &Path, source: io::Error) -> Self {
        FileError::new(operation, path, source).into()
    }
}

/// A slice of bytes as Go's `%v` prints it: `[1 2 3]`.
fn bytes(bytes: &[u8]) -> String {
    let numbers: Vec<String> = bytes.iter().map(u8::to_string).collect();
    format!("[{}]", numbers.join(" "))
}
