//! The errors of sessions.

use std::{
    io,
    path::{Path, PathBuf},
};

use lab_format::Name;

use crate::state;

/// Why a session can't be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An operation on a file failed.
    #[error("could not {what} {}: {source}", path.display())]
    Io {
        /// The operation, as a verb such as `open`.
        what: &'static str,
        /// What the operation was applied to.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A part of the session's directory could not be created.
    #[error(
        "could not create {}: {source}; labs need a writable directory of your own, so \
         set KUBEDRILL_HOME to one", path.display()
    )]
    Create {
        /// What was to be created.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The user has no permission to list the sessions.
    #[error(
        "labs are kept in {}, which this user can't read: set KUBEDRILL_HOME to another directory",
        home.display()
    )]
    Closed {
        /// kubedrill's home directory.
        home: PathBuf,
    },
    /// A file with saved state could not be loaded or saved.
    #[error(transparent)]
    State(#[from] state::Error),
    /// No session has this name.
    #[error("the lab `{0}` has not been started")]
    Missing(Name),
    /// Another process holds the session's lock.
    #[error(
        "the lab `{0}` is already running; `kubedrill shell --lab {0}` opens a shell in it, \
         `kubedrill check {0}` grades it, `kubedrill stop {0}` removes it"
    )]
    Busy(Name),
    /// This directory is not kubedrill's, so it is neither written to nor removed.
    #[error(
        "{} was not created by kubedrill, or a link leads there from outside its home, so it is \
         left alone: move it away, or set KUBEDRILL_HOME to another directory", .0.display()
    )]
    Foreign(PathBuf),
    /// An operation on the nodes failed.
    #[error(transparent)]
    Sandbox(#[from] sandbox::Error),
    /// The environment names no home directory.
    #[error("neither KUBEDRILL_HOME nor HOME is set; set one of them")]
    NoHome,
    /// `KUBEDRILL_HOME` could not be made absolute.
    #[error("could not resolve KUBEDRILL_HOME: {0}")]
    Home(io::Error),
    /// The system's random number generator failed.
    #[error("could not draw a random seed: {0}")]
    Random(String),
}

pub(super) fn create_error(path: &Path) -> impl FnOnce(io::Error) -> Error {
    let path = path.to_owned();
    move |source| Error::Create { path, source }
}

pub(super) fn io_error(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    let path = path.to_owned();
    move |source| Error::Io { what, path, source }
}
