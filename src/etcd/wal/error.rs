//! Errors in logs and snapshot files.

use std::{io, path::PathBuf};

/// Uses etcd's message wherever there is one (`server/wal/wal.go`, `walpb/record.go`,
/// `snap/snapshotter.go`), because operators search for it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file operation failed.
    #[error("{action} {}: {source}", path.display())]
    Io {
        /// The operation, such as `open`.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        #[source]
        source: io::Error,
    },
    /// The log already exists.
    #[error("file already exists")]
    Exists,
    /// No segment holds the wanted index, or a segment is missing from the sequence.
    #[error("wal: file not found")]
    FileNotFound,
    /// Segments belong to different members or clusters.
    #[error("wal: conflicting metadata found")]
    MetadataConflict,
    /// A segment's CRC doesn't continue from the previous segment.
    #[error("wal: crc mismatch")]
    CrcMismatch,
    /// A record fails its checksum.
    #[error("walpb: crc mismatch")]
    RecordCrcMismatch,
    /// The snapshot record at the requested index has a different term.
    #[error("wal: snapshot mismatch")]
    SnapshotMismatch,
    /// The log has no record of the wanted snapshot.
    #[error("wal: snapshot not found")]
    SnapshotNotFound,
    /// An entry's index leaves a gap.
    #[error("wal: slice bounds out of range")]
    SliceOutOfRange,
    /// A record has an unknown type.
    #[error("unexpected block type {0}")]
    UnexpectedType(i64),
    /// The tail of the last segment was torn by a crash; [`crate::repair`] fixes it.
    #[error("unexpected EOF")]
    UnexpectedEof,
    /// A record, entry or snapshot can't be decoded.
    #[error("{what} in {}: {source}", path.display())]
    Decode {
        /// What was being decoded.
        what: &'static str,
        /// Where it was read from.
        path: PathBuf,
        /// The decoder's error.
        #[source]
        source: prost::DecodeError,
    },
    /// Another process has the segment open for writing.
    #[error("fileutil: file already locked")]
    Locked,
    /// There is no usable snapshot file.
    #[error("snap: no available snapshot")]
    NoSnapshot,
    /// A snapshot file is empty.
    #[error("snap: empty snapshot")]
    EmptySnapshot,
    /// A snapshot file fails its checksum.
    #[error("snap: crc mismatch")]
    SnapshotCrcMismatch,
    /// A snapshot's db file is missing.
    #[error("snap: snapshot file doesn't exist")]
    NoDbSnapshot,
}

/// `Result` of this crate.
pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

impl Error {
    pub(crate) fn io(
        action: &'static str,
        path: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> Error {
        let path = path.into();
        move |source| Error::Io {
            action,
            path,
            source,
        }
    }
}
