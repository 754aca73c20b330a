//! A node's files, read from outside the node.

use std::{
    fs::{self, File, Metadata},
    io::{self, Read},
    os::fd::AsRawFd,
    path::Path,
};

use sandbox::Sandbox;

use crate::verdict::Outcome;

/// One node, seen from outside.
pub(crate) struct Node<'a> {
    pub sandbox: &'a Sandbox,
    pub name: &'a str,
}

/// The error from opening a socket as a file.
const ENXIO: i32 = 6;

/// What exists at a path.
pub(crate) enum Entry {
    Missing,
    /// A regular file.
    File(File, Metadata),
    /// Something else: `a directory`, `a FIFO`…
    Other(&'static str),
}

impl Node<'_> {
    /// Formats a path for messages, as `node:path`.
    pub(crate) fn location(&self, path: &str) -> String {
        format!("{}:{path}", self.name)
    }

    /// Opens `path`. A link that leads out of the node counts as missing.
    ///
    /// # Errors
    /// The grader can't access it.
    pub(crate) fn entry(&self, path: &str) -> Result<Entry, Outcome> {
        let file = match self.sandbox.open_in_node(self.name, Path::new(path)) {
            Ok(file) => file,
            Err(error) if is_missing(&error) => {
                return Ok(Entry::Missing);
            }
            Err(error) if error.raw_os_error() == Some(ENXIO) => {
                return Ok(Entry::Other("a socket"));
            }
            Err(error) => return Err(self.unreadable(path, &error)),
        };
        let metadata = file
            .metadata()
            .map_err(|error| self.unreadable(path, &error))?;
        Ok(match kind(&metadata) {
            None => Entry::File(file, metadata),
            Some(other) => Entry::Other(other),
        })
    }

    /// The names in the directory at `path`, in order; none if there is no directory.
    ///
    /// # Errors
    /// The grader can't access it.
    pub(crate) fn list(&self, path: &str) -> Result<Vec<String>, Outcome> {
        let dir = match self.sandbox.open_in_node(self.name, Path::new(path)) {
            Ok(dir) => dir,
            Err(error) if is_missing(&error) => return Ok(Vec::new()),
            Err(error) => return Err(self.unreadable(path, &error)),
        };
        let entries = match fs::read_dir(format!("/proc/self/fd/{}", dir.as_raw_fd())) {
            Ok(entries) => entries,
            Err(error) if is_missing(&error) => return Ok(Vec::new()),
            Err(error) => return Err(self.unreadable(path, &error)),
        };
        let mut names: Vec<String> = entries
            .flatten()
            .filter_map(|entry| entry.file_name().into_string().ok())
            .collect();
        names.sort();
        Ok(names)
    }

    /// The UID of the owner of `path`, as seen on the node; `None` if it doesn't exist.
    ///
    /// # Errors
    /// The grader can't access it.
    pub(crate) fn owner(&self, path: &str) -> Result<Option<u32>, Outcome> {
        use std::os::unix::fs::MetadataExt;
        let metadata = match self.sandbox.open_in_node(self.name, Path::new(path)) {
            Ok(file) => file.metadata(),
            Err(error) if is_missing(&error) => return Ok(None),
            Err(error) => Err(error),
        };
        let metadata = metadata.map_err(|error| self.unreadable(path, &error))?;
        match self.sandbox.user_in_node(metadata.uid()) {
            Ok(Some(uid)) => Ok(Some(uid)),
            Ok(None) => Err(self.cannot_check(path, "its owner is not a user in the lab".into())),
            Err(error) => Err(Outcome::sandbox_error(self.location(path), &error)),
        }
    }

    /// Whether `path` is a symbolic link.
    pub(crate) fn is_link(&self, path: &str) -> bool {
        self.link_target(Path::new(path)).is_some()
    }

    /// Where `path` points, if it is a symbolic link.
    pub(crate) fn link_target(&self, path: &Path) -> Option<std::path::PathBuf> {
        let parent = self.sandbox.open_in_node(self.name, path.parent()?).ok()?;
        let handle = format!("/proc/self/fd/{}", parent.as_raw_fd());
        fs::read_link(Path::new(&handle).join(path.file_name()?)).ok()
    }

    /// Like [`Self::text`], but a missing or unsuitable file fails the check, which wants `expected`.
    pub(crate) fn required_text(&self, path: &str, expected: &str) -> Result<String, Outcome> {
        self.text(path).map_err(|outcome| match outcome {
            Ok(found) => Outcome::failed(self.location(path), found, expected),
            Err(cannot_check) => cannot_check,
        })
    }

    /// The text of a file of at most a mebibyte.
    ///
    /// # Errors
    /// `Err(Ok(found))` describes a missing or unsuitable file. `Err(Err(outcome))` means that the
    /// grader can't access it.
    pub(crate) fn text(&self, path: &str) -> Result<String, Result<String, Outcome>> {
        const MAX_BYTES: u64 = 1 << 20;
        match self.entry(path).map_err(Err)? {
            Entry::Missing => Err(Ok("no such file".into())),
            Entry::Other(what) => Err(Ok(format!("{what}, not a file"))),
            Entry::File(_, metadata) if metadata.len() > MAX_BYTES => {
                Err(Ok(format!("a file of {} bytes", metadata.len())))
            }
            Entry::File(file, _) => {
                let mut text = Vec::new();
                file.take(MAX_BYTES)
                    .read_to_end(&mut text)
                    .map_err(|error| Err(self.unreadable(path, &error)))?;
                String::from_utf8(text).map_err(|_| Ok("a binary file".into()))
            }
        }
    }

    pub(crate) fn unreadable(&self, path: &str, error: &io::Error) -> Outcome {
        Outcome::io_error(self.location(path), error)
    }

    pub(crate) fn cannot_check(&self, path: &str, reason: String) -> Outcome {
        Outcome::error(self.location(path), reason)
    }
}

pub(crate) fn is_missing(error: &io::Error) -> bool {
    // ELOOP and EXDEV: a link that leads nowhere inside of the node.
    matches!(
        error.kind(),
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
    ) || matches!(error.raw_os_error(), Some(40 | 18))
}

/// Describes the file type; `None` for a regular file.
fn kind(metadata: &Metadata) -> Option<&'static str> {
    use std::os::unix::fs::FileTypeExt;
    let kind = metadata.file_type();
    if kind.is_file() {
        None
    } else if kind.is_dir() {
        Some("a directory")
    } else if kind.is_fifo() {
        Some("a FIFO")
    } else if kind.is_socket() {
        Some("a socket")
    } else {
        Some("a device")
    }
}
