//! What the programs that run inside a node need from the sandbox: its init, `sudo`, `ssh` and the
//! like. None of it creates or enters a namespace.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::Path;
use std::process::Command;
use std::sync::Once;

use nix::sched::CloneFlags;

use crate::enter::{self, Request, Target};
use crate::error::Result;
use crate::node::READY_FD;
use crate::spec::Exec;
use crate::sys;

pub use crate::enter::{
    DEFAULT_PATH, Plan, RawMode, User, execute, execute_as_current_user, execute_with_sockets,
    run_on_terminal, wait_status, window_size,
};
pub use crate::error::Context;
pub use crate::node::{Access, EXIT_REBOOT, cover_in_proc, keep_uncovered_proc};
pub use crate::paths::{INSTALLED_PROGRAM, PROGRAM, SHUTDOWN_MARKER, SSH_KEY, USR_COPY};
pub use crate::sys::{ignore_signals, read_proc, receive_fds, reset_signals, send_fds, start_time};

/// A process's resident memory, which `/proc/PID/stat` only approximates. `None` if it has exited.
pub fn resident_kib(pid: impl std::fmt::Display) -> Option<u64> {
    let status = read_proc(pid, "status")?;
    let text = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    text.split_whitespace().next()?.parse().ok()
}

/// Tells the sandbox that the node has booted. Only its init may call this.
pub fn report_ready() {
    static REPORTED: Once = Once::new();
    REPORTED.call_once(|| {
        if let Ok(fd) = sys::inherited(READY_FD) {
            let _ = File::from(fd).write_all(b"r");
        }
    });
}

/// The first socket that systemd has passed to this service, once; `None` if it has passed none.
pub fn activation_socket() -> Option<OwnedFd> {
    static TAKEN: Once = Once::new();
    let mut socket = None;
    if std::env::var_os("LISTEN_FDS").is_some_and(|count| count != "0") {
        TAKEN.call_once(|| socket = sys::inherited(3).ok());
    }
    socket
}

/// Returns the child's PID in the parent and `None` in the child. Fails in a process with threads,
/// whose locks could stay held in the child.
pub fn fork() -> io::Result<Option<i32>> {
    if sys::thread_count() > 1 {
        return Err(io::Error::other("the process has threads"));
    }
    sys::fork_into(CloneFlags::empty())
}

/// A command that runs `exec` on this node. Its terminal's sizes arrive on `window`, as two 16-bit
/// numbers (rows, columns) in native order.
pub fn command(exec: Exec, window: Option<OwnedFd>) -> Result<Command> {
    let request = Request {
        target: Target::Here,
        exec,
        window: window.as_ref().map(OwnedFd::as_raw_fd),
    };
    let mut command = enter::command(Path::new(PROGRAM), &request)?;
    if let Some(window) = window {
        sys::pass_to_child(&mut command, window);
    }
    Ok(command)
}
