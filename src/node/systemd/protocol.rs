//! The protocol between `systemctl` and init.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;

use sandbox::Result;
use sandbox::guest::Context as _;
use serde::{Deserialize, Serialize};

use super::manager::Outcome;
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
    /// Power off or reboot.
    Shutdown {
        reboot: bool,
    },
}

/// The answer, one line of JSON.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Response {
    Jobs(Vec<(String, Outcome)>),
    /// `None`: there is no such unit.
    Units(Vec<(String, Option<UnitInfo>)>),
    Ok,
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
    pub(super) last_control: Option<(String, Exit)>,
    pub(super) restarts: u32,
    pub(super) status: String,
    pub(super) processes: Vec<i32>,
    pub(super) outdated: bool,
    pub(super) refused: Option<String>,
    /// For a timer: the unit it starts. `next` and `last` are its trigger times in microseconds
    /// since 1970; 0 means never.
    pub(super) triggers: String,
    pub(super) next: i64,
    pub(super) last: i64,
    /// Milliseconds until it is restarted.
    pub(super) restart_in: Option<u64>,
}

/// Sends a request to init and waits for the response.
pub(super) fn send_request(request: &Request) -> Result<Response> {
    let what = match nix::unistd::geteuid().is_root() {
        true => "reach this node's init",
        false => "reach this node's init without sudo",
    };
    let stream = UnixStream::connect(CONTROL_SOCKET).context(what)?;
    let mut line = serde_json::to_vec(request).context(what)?;
    line.push(b'\n');
    (&stream).write_all(&line).context(what)?;
    let mut answer = String::new();
    BufReader::new(&stream)
        .read_line(&mut answer)
        .context(what)?;
    serde_json::from_str(&answer).context("parse the response from init")
}
