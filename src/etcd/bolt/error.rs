//! Errors, with the file and page where they occurred.

use std::io;
use std::sync::Arc;

/// This crate's result type.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A storage engine error. The message says what happened, where, and what was expected;
/// [`Error::reference_text`] returns bbolt's wording.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Opening, reading, writing or syncing failed.
    #[error("{file}: could not {action}: {source}")]
    Io {
        /// The file.
        file: Arc<str>,
        /// What was being done, as a verb phrase.
        action: String,
        /// Why it failed.
        source: io::Error,
    },
    /// A page is malformed.
    #[error("{file}: page {page} is damaged: expected {expected}, found {found}")]
    Corrupt {
        /// The file.
        file: Arc<str>,
        /// The page where the damage was detected.
        page: u64,
        /// What the format requires.
        expected: String,
        /// What is there instead.
        found: String,
    },
    /// Neither meta page can be used (bbolt: `invalid database`).
    #[error("{file}: invalid database: {detail}")]
    Invalid {
        /// The file.
        file: Arc<str>,
        /// What is wrong with each meta page.
        detail: String,
    },
    /// The file has an unsupported format version (bbolt: `version mismatch`).
    #[error("{file}: version mismatch: expected format version 2, found {found}")]
    VersionMismatch {
        /// The file.
        file: Arc<str>,
        /// The version in the meta page.
        found: u32,
    },
    /// Both meta pages fail their checksum (bbolt: `checksum error`).
    #[error("{file}: checksum error: both meta pages fail their checksum ({detail})")]
    Checksum {
        /// The file.
        file: Arc<str>,
        /// The stored and computed checksums.
        detail: String,
    },
    /// Another process holds the lock on the file (bbolt: `timeout`).
    #[error("{file}: timeout: another process has the database open and locked")]
    LockTimeout {
        /// The file.
        file: Arc<str>,
    },
    /// A write was attempted on a read-only database.
    #[error("{file}: database is in read-only mode")]
    ReadOnly {
        /// The file.
        file: Arc<str>,
    },
    /// The database was closed.
    #[error("{file}: database not open")]
    Closed {
        /// The file.
        file: Arc<str>,
    },
    /// An earlier commit failed and left the disk in an unknown state. The file must be reopened.
    #[error(
        "{file}: writes are disabled because an earlier commit could not be synced; reopen the database"
    )]
    Poisoned {
        /// The file.
        file: Arc<str>,
    },
    /// The bucket doesn't exist.
    #[error("bucket not found: {name}")]
    BucketNotFound {
        /// The bucket's name, printable.
        name: String,
    },
    /// The bucket already exists.
    #[error("bucket already exists: {name}")]
    BucketExists {
        /// The bucket's name, printable.
        name: String,
    },
    /// The bucket name is empty.
    #[error("bucket name required")]
    BucketNameRequired,
    /// The key is empty.
    #[error("key required")]
    KeyRequired,
    /// The key is longer than [`crate::MAX_KEY_BYTES`].
    #[error("key too large: {len} bytes, at most 32768 are allowed")]
    KeyTooLarge {
        /// Length of the key in bytes.
        len: usize,
    },
    /// The value is longer than [`crate::MAX_VALUE_BYTES`].
    #[error("value too large: {len} bytes, at most 2147483646 are allowed")]
    ValueTooLarge {
        /// Length of the value in bytes.
        len: usize,
    },
    /// A bucket was used as a key, or a key as a bucket.
    #[error("incompatible value: {name} {found}")]
    IncompatibleValue {
        /// The key, printable.
        name: String,
        /// What it is: `is a bucket` or `is not a bucket`.
        found: &'static str,
    },
    /// An option or argument is invalid.
    #[error("{what}")]
    Argument {
        /// The error message.
        what: String,
    },
}

impl Error {
    /// bbolt 1.3's message for the same error (`errors.go`), for programs that must match etcd's
    /// output. `None` if bbolt would panic or return a system error.
    pub fn reference_text(&self) -> Option<&'static str> {
        Some(match self {
            Error::Invalid { .. } => "invalid database",
            Error::VersionMismatch { .. } => "version mismatch",
            Error::Checksum { .. } => "checksum error",
            Error::LockTimeout { .. } => "timeout",
            Error::ReadOnly { .. } => "database is in read-only mode",
            Error::Closed { .. } => "database not open",
            Error::BucketNotFound { .. } => "bucket not found",
            Error::BucketExists { .. } => "bucket already exists",
            Error::BucketNameRequired => "bucket name required",
            Error::KeyRequired => "key required",
            Error::KeyTooLarge { .. } => "key too large",
            Error::ValueTooLarge { .. } => "value too large",
            Error::IncompatibleValue { .. } => "incompatible value",
            _ => return None,
        })
    }

    /// The damaged page, if this is a corruption error.
    pub fn page(&self) -> Option<u64> {
        match self {
            Error::Corrupt { page, .. } => Some(*page),
            _ => None,
        }
    }
}

/// Formats a key for display: text unchanged, anything else in hex.
pub(crate) fn printable(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.chars().any(char::is_control) => text.to_owned(),
        _ => data_encoding::HEXLOWER.encode(bytes),
    }
}
