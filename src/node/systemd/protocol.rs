//! The protocol between `systemctl` and init.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use sandbox::Result;
use sandbox::guest::Context as _;
use serde::{Deserialize, Serialize};

use super::invocation::Invocation;
use super::manager::JobResult;
use super::service::Exit;

/// Init's control socket.
pub(super) const CONTROL_SOCKET: &str = "/run/kubedrill/init.sock";

/// A request from `systemctl`: one line of JSON per connection.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// `start`, `stop`, `restart`, `try-restart`, `reload`, `reload-or-restart`.
    Job {
        verb: String,
        units: Vec<String>,
        wait: bool,
    },
    Kill {
        units: Vec<String>,
        signal: i32,
    },
    ResetFailed {
        units: Vec<String>,
    },
    DaemonReload,
    /// An empty list means all loaded units.
    Show {
        units: Vec<String>,
    },
    /// What the next boot will do with these units.
    Report {
        units: Vec<String>,
    },
    /// List the command lines that the next boot will run.
    BootCommands,
    /// Power off or reboot.
    Shutdown {
        reboot: bool,
    },
}

impl Request {
    fn describe_denial(&self) -> String {
        let action = match self {
            Self::Job { verb, units, .. } => format!("{verb} {}", units.join(" ")),
            Self::DaemonReload => "reload daemon".to_owned(),
            _ => "execute operation".to_owned(),
        };
        format!("Failed to {action}: Access denied")
    }
}

/// The answer, one line of JSON.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Response {
    Jobs(Vec<(String, JobResult)>),
    /// `None`: there is no such unit.
    Units(Vec<(String, Option<UnitInfo>)>),
    Reports(Vec<UnitReport>),
    BootCommands(Vec<String>),
    /// Only root may do this.
    Denied,
    Ok,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct UnitReport {
    pub(crate) is_active: bool,
    /// Why the next boot won't start it.
    pub(crate) obstacle: Option<String>,
    pub(crate) now: Invocation,
    pub(crate) at_boot: Invocation,
    /// For a timer: the seconds between its runs, now and after a boot, or why it has no period.
    pub(crate) periods: Vec<Result<u64, String>>,
}

/// A unit's settings and current state.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct UnitInfo {
    pub(super) description: String,
    pub(super) documentation: Vec<String>,
    /// `simple`, `notify`…
    #[serde(rename = "type")]
    pub(super) kind: String,
    /// User= and Group=; empty means root.
    pub(super) user: String,
    pub(super) group: String,
    /// Restart=.
    pub(super) restart: String,
    pub(super) path: String,
    pub(super) drop_ins: Vec<String>,
    pub(super) active: String,
    pub(super) sub: String,
    /// Microseconds since 1970; 0 if it never was active.
    pub(super) since: i64,
    pub(super) main: Option<i32>,
    pub(super) result: String,
    pub(super) last_main: Option<Exit>,
    pub(super) start_command: String,
    /// Environment=. Each entry of `environment_files` is a path and whether it is optional.
    pub(super) environment: Vec<(String, String)>,
    pub(super) environment_files: Vec<(String, bool)>,
    /// The commands that have ended since the last start.
    pub(super) finished: Vec<(String, Exit)>,
    /// When it last became active, and for how long it then was, in microseconds.
    pub(super) active_since: i64,
    pub(super) active_us: Option<u64>,
    /// When its last start was skipped, and the condition that wasn't met.
    pub(super) skipped: Option<(i64, String)>,
    pub(super) restart_delay: Duration,
    pub(super) start_timeout: Option<Duration>,
    pub(super) stop_timeout: Option<Duration>,
    pub(super) kill_mode: String,
    /// For a socket: its addresses.
    pub(super) listen: Vec<String>,
    /// The active sockets and timers that start it.
    pub(super) triggered_by: Vec<String>,
    pub(super) restarts: u32,
    pub(super) status: String,
    pub(super) processes: Vec<i32>,
    pub(super) outdated: bool,
    /// LoadState.
    pub(super) load: String,
    /// For a timer or socket: the unit it starts. `next` and `last` are its trigger times in microseconds
    /// since 1970; 0 means never.
    pub(super) triggers: String,
    pub(super) next: i64,
    pub(super) last: i64,
    /// Milliseconds until it is restarted.
    pub(super) restart_in: Option<u64>,
}

/// Sends a request to init and waits for the response.
pub(super) fn send_request(request: &Request) -> Result<Response> {
    let what = "reach this node's init";
    let stream = UnixStream::connect(CONTROL_SOCKET).context(what)?;
    let mut line = serde_json::to_vec(request).context(what)?;
    line.push(b'\n');
    (&stream).write_all(&line).context(what)?;
    let mut answer = String::new();
    BufReader::new(&stream)
        .read_line(&mut answer)
        .context(what)?;
    match serde_json::from_str(&answer).context("parse the response from init")? {
        Response::Denied => Err(sandbox::Error::Unit(request.describe_denial())),
        response => Ok(response),
    }
}
