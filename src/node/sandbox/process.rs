//! Identifying a process even though PIDs are reused.

use serde::{Deserialize, Serialize};

use crate::sys;

/// A PID plus its start time, which stays unique when the PID is reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Process {
    pub(crate) pid: i32,
    /// Clock ticks since boot.
    pub(crate) started: u64,
}

impl Process {
    /// The process that currently has this PID.
    pub(crate) fn from_pid(pid: i32) -> Option<Process> {
        Some(Process {
            pid,
            started: sys::start_time(pid)?,
        })
    }

    pub(crate) fn is_alive(self) -> bool {
        sys::start_time(self.pid) == Some(self.started)
    }
}
