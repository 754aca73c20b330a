//! The state file of a running sandbox, by which other processes find it.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::process::Process;

/// A node and the host PID of its init.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct NodeEntry {
    pub(crate) name: String,
    /// `None` while it is down.
    pub(crate) init: Option<Process>,
}

/// The contents of the state file. The supervisor rewrites it on every change.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct State {
    /// On the host.
    pub(crate) supervisor: Process,
    /// The first process of the sandbox's namespaces.
    pub(crate) inside: Process,
    /// In the order of the specification.
    pub(crate) nodes: Vec<NodeEntry>,
}

pub(super) fn state_path(session_dir: &Path) -> PathBuf {
    session_dir.join("sandbox.json")
}

pub(super) fn control_path(session_dir: &Path) -> PathBuf {
    session_dir.join("sandbox.sock")
}

pub(super) fn lock_path(session_dir: &Path) -> PathBuf {
    session_dir.join("sandbox.lock")
}

impl State {
    /// The kubedrill binary that runs the sandbox, even if its file has been replaced or deleted.
    pub(crate) fn program(&self) -> PathBuf {
        PathBuf::from(format!("/proc/{}/exe", self.supervisor.pid))
    }

    /// Reads the state of a running sandbox; `None` if the file is missing or stale.
    pub(crate) fn read(session_dir: &Path) -> io::Result<Option<State>> {
        let text = match fs::read(state_path(session_dir)) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        // Writes are atomic, so a file that doesn't parse is left over from another version.
        let Ok(state) = serde_json::from_slice::<State>(&text) else {
            return Ok(None);
        };
        Ok((state.supervisor.is_alive() && state.inside.is_alive()).then_some(state))
    }

    /// Replaces the file atomically.
    pub(super) fn write(&self, session_dir: &Path) -> io::Result<()> {
        let path = state_path(session_dir);
        let temporary = path.with_extension("new");
        let _ = fs::remove_file(&temporary);
        let mut file = fs::OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&temporary)?;
        file.write_all(&serde_json::to_vec(self)?)?;
        fs::rename(&temporary, &path)
    }
}

/// Removes the state file and the control socket.
pub(super) fn clear(session_dir: &Path) {
    let _ = fs::remove_file(state_path(session_dir));
    let _ = fs::remove_file(state_path(session_dir).with_extension("new"));
    let _ = fs::remove_file(control_path(session_dir));
}

/// A socket path through `/proc/self/fd`, which fits `sockaddr_un` however deep the directory is.
pub(super) fn short_path(directory: &fs::File, name: &str) -> PathBuf {
    use std::os::fd::AsRawFd as _;
    PathBuf::from(format!("/proc/self/fd/{}/{name}", directory.as_raw_fd()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(supervisor: Process) -> State {
        State {
            supervisor,
            inside: Process::from_pid(std::process::id() as i32).expect("this process runs"),
            nodes: Vec::new(),
        }
    }

    #[test]
    fn a_stale_state_file_is_detected_by_the_start_time() {
        let dir = tempfile::tempdir().expect("a directory");
        assert!(
            State::read(dir.path())
                .expect("no file is no error")
                .is_none()
        );
        let own = Process::from_pid(std::process::id() as i32).expect("this process runs");
        state(own).write(dir.path()).expect("write");
        assert!(State::read(dir.path()).expect("read").is_some());
        state(Process {
            started: own.started + 1,
            ..own
        })
        .write(dir.path())
        .expect("write");
        assert!(State::read(dir.path()).expect("read").is_none());
        clear(dir.path());
        assert_eq!(fs::read_dir(dir.path()).expect("list").count(), 0);
    }
}
