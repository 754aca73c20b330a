//! Follows a node through a shutdown that was started on the node itself.

use std::os::fd::AsFd as _;
use std::path::Path;
use std::time::{Duration, Instant};

use super::supervisor::Request;
use super::{NodeState, Sandbox};
use crate::error::{Error, Result};
use crate::node::open_path;
use crate::paths::SHUTDOWN_MARKER;
use crate::process::Process;
use crate::sys;

/// Longer than any shutdown takes. A node's root can forge the marker.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(30);

/// One run of a node, from its boot to its shutdown.
#[derive(Debug, Clone)]
pub struct Boot {
    /// The node's name.
    pub node: String,
    init: Process,
    supervisor: Process,
}

impl Boot {
    /// Whether the node has begun to shut down. It may be up again already.
    pub fn is_shutting_down(&self) -> bool {
        let has_marker = || {
            let root = open_path(Path::new(&format!("/proc/{}/root", self.init.pid))).ok()?;
            Some(sys::open_in_root(root.as_fd(), Path::new(SHUTDOWN_MARKER), libc::O_PATH).is_ok())
        };
        // Init loses its root directory and its mounts early in its exit, so look twice.
        has_marker() != Some(false) || has_marker() != Some(false) || !self.init.is_alive()
    }
}

impl Sandbox {
    /// The current run of a node; `None` if the node is down.
    pub fn boot(&self, node: &str) -> Result<Option<Boot>> {
        let state = self.state()?;
        let init = self.entry(&state, node)?.init;
        Ok(init.map(|init| Boot {
            node: node.to_owned(),
            init,
            supervisor: state.supervisor,
        }))
    }

    /// Waits until a run that [is over](Boot::is_shutting_down) has ended. Returns whether the node has
    /// booted again or stays off.
    pub fn await_shutdown(&self, boot: &Boot) -> Result<NodeState> {
        let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
        while boot.init.is_alive() {
            if Instant::now() > deadline {
                return Err(Error::Child(format!(
                    "the node {} did not shut down",
                    boot.node
                )));
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        self.send_request(&Request::Settle)?;
        let state = self.node_state(&boot.node);
        // After a reset, another sandbox runs in the same directory.
        if !boot.supervisor.is_alive() {
            return Err(Error::NotRunning(self.session_dir.clone()));
        }
        state
    }
}
