//! A shim's socket. Each connection carries a request of one byte, and the shim answers with
//! [`sys::send_fds`] or the text of an error.

use std::fs;
use std::io::Write as _;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

use super::{Container, Limits};
use crate::error::{Context as _, Result};
use crate::node::{open_path, path_of};
use crate::{enter, sys};

/// Asks for the writing end of standard input.
pub(super) const STDIN: u8 = 0;
/// Asks for a copy of standard output on this connection.
pub(super) const STDOUT: u8 = 1;
/// The same for standard error.
pub(super) const STDERR: u8 = 2;
pub(super) const REOPEN_LOG: u8 = 3;
/// Applies the limits in `spec.json` again.
pub(super) const RELOAD_LIMITS: u8 = 4;

/// Always addressed through an open directory, because a socket's path is limited to 107 bytes.
const SOCKET: &str = ".socket";

pub(super) fn listen(dir: &Path) -> Result<UnixListener> {
    let dir = open_path(dir)?;
    let path = path_of(&dir).join(SOCKET);
    let _ = fs::remove_file(&path);
    let listener = UnixListener::bind(&path).context("create the shim's socket")?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))
        .context("protect the shim's socket")?;
    Ok(listener)
}

pub(super) fn connect(dir: &Path) -> Result<UnixStream> {
    let dir = open_path(dir)?;
    UnixStream::connect(path_of(&dir).join(SOCKET)).context("connect to the container's shim")
}

/// The standard streams of a running container, all non-blocking. The shim disconnects a reader
/// that stalls the container for five seconds.
pub struct Attachment {
    /// A pipe or a terminal. `None` unless it was requested and the container has one.
    pub stdin: Option<OwnedFd>,
    /// Output from now on.
    pub stdout: UnixStream,
    /// Empty if the container has a terminal.
    pub stderr: UnixStream,
}

impl Container {
    fn send_request(&self, request: u8) -> Result<(UnixStream, Option<OwnedFd>)> {
        let mut shim = connect(&self.files.dir)?;
        let mut fds = shim
            .set_read_timeout(Some(Duration::from_secs(30)))
            .and_then(|()| shim.write_all(&[request]))
            .and_then(|()| sys::receive_fds(&shim))
            .and_then(|fds| shim.set_nonblocking(true).map(|()| fds))
            .context("call the container's shim")?;
        Ok((shim, fds.pop()))
    }

    /// Connects to the main process's streams. Blocks until the shim has answered.
    pub fn attach(&self, with_stdin: bool) -> Result<Attachment> {
        Ok(Attachment {
            stdout: self.send_request(STDOUT)?.0,
            stderr: self.send_request(STDERR)?.0,
            stdin: if with_stdin {
                self.send_request(STDIN)?.1
            } else {
                None
            },
        })
    }

    /// Resizes the main process's terminal, if it has one.
    pub fn resize(&self, columns: u16, rows: u16) -> Result<()> {
        if self.spec()?.tty
            && let (_, Some(master)) = self.send_request(STDIN)?
        {
            enter::resize(master.as_fd(), columns, rows);
        }
        Ok(())
    }

    /// Opens the log's path again, after the file has been rotated.
    pub fn reopen_log(&self) -> Result<()> {
        self.send_request(REOPEN_LOG).map(drop)
    }

    /// Changes the limits of a running container.
    pub fn set_limits(&self, limits: Limits) -> Result<()> {
        let mut spec = self.spec()?;
        spec.limits = limits;
        self.files.write("spec.json", &spec)?;
        self.send_request(RELOAD_LIMITS).map(drop)
    }
}
