//! Errors, worded as containerd's where it has an equivalent.

use std::{fmt, io, path::Path};

/// The result of an operation on images.
pub type Result<T> = std::result::Result<T, Error>;

/// What callers need to tell apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorKind {
    /// The reference is malformed, missing or ambiguous.
    InvalidName,
    /// The tag, platform or blob doesn't exist. containerd reports the gRPC code `NotFound`.
    NotFound,
    /// Anything else.
    Other,
}

/// Displays as one line that is safe for a terminal.
#[derive(Debug)]
pub struct Error {
    /// The category, for callers to act on.
    pub kind: ErrorKind,
    message: String,
}

impl Error {
    pub(crate) fn other(message: impl Into<String>) -> Self {
        Self {
            kind: ErrorKind::Other,
            message: message.into(),
        }
    }

    pub(crate) fn invalid_name(message: String) -> Self {
        Self {
            kind: ErrorKind::InvalidName,
            message,
        }
    }

    pub(crate) fn not_found(what: &str) -> Self {
        Self {
            kind: ErrorKind::NotFound,
            message: format!("{what}: not found"),
        }
    }

    pub(crate) fn denied(reason: &str) -> Self {
        Self::other(format!("{DENIED}: {reason}: authorization failed"))
    }

    pub(crate) fn context(mut self, context: &str) -> Self {
        self.message = format!("{context}: {}", self.message);
        self
    }

    pub(crate) fn resolving(self, name: &str) -> Self {
        self.context(&format!("failed to resolve reference {name:?}"))
    }

    pub(crate) fn pulling(self, name: &str) -> Self {
        self.context(&format!("failed to pull and unpack image {name:?}"))
    }
}

pub(crate) const DENIED: &str =
    "pull access denied, repository does not exist or may require authorization";

/// For `map_err`: adds the operation and the path.
pub(crate) fn at<'a>(operation: &'a str, path: &'a Path) -> impl Fn(io::Error) -> Error + 'a {
    move |error| Error::other(go::os::path_error(operation, path, &error))
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::other(go::errno(&error))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const MAX_END_CHARS: usize = 1000;
        // Messages quote archives, registries and arguments. The cause is at the end.
        let letters: Vec<char> = self.message.chars().collect();
        let shown = match letters.len().checked_sub(MAX_END_CHARS) {
            Some(tail) if tail > MAX_END_CHARS => {
                [&letters[..MAX_END_CHARS], &['…'], &letters[tail..]].concat()
            }
            _ => letters,
        };
        shown.into_iter().try_for_each(|letter| match letter {
            '"' | '\'' | '\\' => write!(f, "{letter}"),
            _ => write!(f, "{}", letter.escape_debug()),
        })
    }
}

impl std::error::Error for Error {}
