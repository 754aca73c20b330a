//! A service's state and processes.

use std::collections::VecDeque;
use std::fs;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::time::Instant;

use nix::sys::signal::Signal;
use nix::sys::wait::WaitStatus;
use sandbox::guest;
use serde::{Deserialize, Serialize};

use super::unit::{Command, Unit};

/// A service's phase, corresponding to systemd's sub-states.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    Dead,
    StartPre(usize),
    /// The main program is running but not yet ready. For `oneshot`, the index of the command.
    Start(usize),
    StartPost(usize),
    Running,
    Exited,
    Reload(usize),
    Stop(usize),
    StopSignal,
    StopKill,
    StopPost(usize),
    AutoRestart,
    Failed,
    /// A timer waiting for its next trigger.
    Waiting,
    /// An active socket.
    Listening,
}

impl Phase {
    /// systemd's ActiveState.
    pub(super) fn active_state(self) -> &'static str {
        match self {
            Phase::Dead => "inactive",
            Phase::Failed => "failed",
            Phase::Running | Phase::Exited | Phase::Waiting | Phase::Listening => "active",
            Phase::Reload(_) => "reloading",
            Phase::Stop(_) | Phase::StopSignal | Phase::StopKill | Phase::StopPost(_) => {
                "deactivating"
            }
            _ => "activating",
        }
    }

    /// systemd's SubState.
    pub(super) fn sub_state(self) -> &'static str {
        match self {
            Phase::Dead => "dead",
            Phase::Failed => "failed",
            Phase::Running => "running",
            Phase::Exited => "exited",
            Phase::Reload(_) => "reload",
            Phase::StartPre(_) => "start-pre",
            Phase::Start(_) => "start",
            Phase::StartPost(_) => "start-post",
            Phase::Stop(_) => "stop",
            Phase::StopSignal => "stop-sigterm",
            Phase::StopKill => "stop-sigkill",
            Phase::AutoRestart => "auto-restart",
            Phase::Waiting => "waiting",
            Phase::Listening => "listening",
            Phase::StopPost(_) => "stop-post",
        }
    }

    /// Whether the service is stopped, with no restart pending.
    pub(super) fn is_idle(self) -> bool {
        matches!(self, Phase::Dead | Phase::Failed)
    }

    /// Whether no start, stop or reload is in progress.
    pub(super) fn is_settled(self) -> bool {
        self.is_idle() || self.active_state() == "active"
    }
}

/// How a process exited, in systemd's terms.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Exit {
    pub(super) pid: i32,
    /// `exited`, `killed` or `dumped`.
    pub(super) code: String,
    pub(super) status: i32,
}

impl Exit {
    pub(super) fn from_status(status: WaitStatus) -> Option<Exit> {
        match status {
            WaitStatus::Exited(pid, status) => Some(Exit {
                pid: pid.as_raw(),
                code: "exited".to_owned(),
                status,
            }),
            WaitStatus::Signaled(pid, signal, dumped) => {
                let code = if dumped { "dumped" } else { "killed" }.to_owned();
                Some(Exit {
                    pid: pid.as_raw(),
                    code,
                    status: signal as i32,
                })
            }
            _ => None,
        }
    }

    /// Whether systemd counts this as a clean exit: status 0, or one of four signals.
    pub(super) fn is_clean(&self) -> bool {
        if self.code == "exited" {
            return self.status == 0;
        }
        [libc::SIGHUP, libc::SIGINT, libc::SIGTERM, libc::SIGPIPE].contains(&self.status)
    }

    /// The format of `systemctl status`, which gives signals by name only, and most statuses by number.
    pub(super) fn describe_short(&self) -> String {
        if self.code == "exited" {
            return match self.status {
                0 | 1 | 200 | 203 | 216 | 217 | 255 => self.describe(),
                status => format!("code=exited, status={status}"),
            };
        }
        let name = Signal::try_from(self.status).map_or("n/a", |signal| &signal.as_str()[3..]);
        format!("code={}, signal={name}", self.code)
    }

    /// `code=exited, status=1/FAILURE`
    pub(super) fn describe(&self) -> String {
        let name = if self.code == "exited" {
            match self.status {
                0 => "SUCCESS",
                1 => "FAILURE",
                2 => "INVALIDARGUMENT",
                3 => "NOTIMPLEMENTED",
                4 => "NOPERMISSION",
                5 => "NOTINSTALLED",
                6 => "NOTCONFIGURED",
                7 => "NOTRUNNING",
                200 => "CHDIR",
                203 => "EXEC",
                216 => "GROUP",
                217 => "USER",
                255 => "EXCEPTION",
                _ => "n/a",
            }
        } else {
            Signal::try_from(self.status).map_or("n/a", |signal| &signal.as_str()[3..])
        };
        if self.code == "exited" && self.status == 0 {
            return "code=exited, status=0/SUCCESS".to_owned();
        }
        format!("code={}, status={}/{name}", self.code, self.status)
    }
}

/// A unit and its runtime state.
pub(super) struct Service {
    pub(super) unit: Unit,
    pub(super) phase: Phase,
    /// Microseconds since 1970 at which the phase's ActiveState began.
    pub(super) since: i64,
    pub(super) main: Option<i32>,
    /// The PID of the control process, such as ExecStartPre.
    pub(super) control: Option<i32>,
    /// systemd's Result.
    pub(super) result: &'static str,
    /// systemd's ReloadResult.
    pub(super) reload_result: &'static str,
    pub(super) last_main: Option<Exit>,
    /// The commands that have ended since the last start, each as `ExecStart=COMMAND`.
    pub(super) finished: Vec<(String, Exit)>,
    /// When it last became active, and for how long it then was, in microseconds.
    pub(super) active_since: i64,
    pub(super) active_us: Option<u64>,
    /// The units that must finish starting before it starts.
    pub(super) awaited: Vec<String>,
    /// Whether its last start was given up because of one of those.
    pub(super) lacks_dependency: bool,
    /// When its last start was skipped, and the condition that wasn't met.
    pub(super) skipped: Option<(i64, String)>,
    /// For a socket: what it listens on.
    pub(super) listeners: Vec<OwnedFd>,
    pub(super) restarts: u32,
    pub(super) started: VecDeque<Instant>,
    /// When the current phase times out, or the restart or timer is due.
    pub(super) deadline: Option<Instant>,
    /// Whether it has become active since its last start.
    pub(super) was_up: bool,
    /// Whether to start again once it has stopped.
    pub(super) again: bool,
    /// Whether a stop was requested, which suppresses Restart=.
    pub(super) stopping: bool,
    pub(super) status: String,
    /// When it last started; `ended` is when it last stopped.
    pub(super) begun: Option<Instant>,
    pub(super) ended: Option<Instant>,
    /// For a timer: when it was started, last scheduled (`set`) and last fired (`elapsed`).
    pub(super) armed: Option<Instant>,
    pub(super) set: Option<Instant>,
    pub(super) elapsed: Option<Instant>,
    /// A timer's last and next trigger, in microseconds since 1970; 0 means never.
    pub(super) last_trigger: i64,
    pub(super) next_trigger: i64,
    /// How it was last started.
    pub(super) invocation: super::invocation::Invocation,
}

impl Service {
    pub(super) fn new(unit: Unit) -> Service {
        Service {
            unit,
            phase: Phase::Dead,
            since: 0,
            main: None,
            control: None,
            result: "success",
            reload_result: "success",
            last_main: None,
            finished: Vec::new(),
            active_since: 0,
            active_us: None,
            awaited: Vec::new(),
            lacks_dependency: false,
            skipped: None,
            listeners: Vec::new(),
            restarts: 0,
            started: VecDeque::new(),
            deadline: None,
            was_up: false,
            again: false,
            stopping: false,
            status: String::new(),
            begun: None,
            ended: None,
            armed: None,
            set: None,
            elapsed: None,
            last_trigger: 0,
            next_trigger: 0,
            invocation: super::invocation::Invocation::default(),
        }
    }

    /// Enters a phase; notes the time when the ActiveState changes.
    pub(super) fn enter(&mut self, phase: Phase) {
        if phase.active_state() != self.phase.active_state() {
            self.since = jiff::Timestamp::now().as_microsecond();
            let is_up = |phase: Phase| matches!(phase.active_state(), "active" | "reloading");
            match (is_up(self.phase), is_up(phase)) {
                (false, true) => (self.active_since, self.active_us) = (self.since, None),
                (true, false) => self.active_us = Some(self.since.abs_diff(self.active_since)),
                _ => {}
            }
        }
        match (self.phase.is_idle(), phase.is_idle()) {
            (true, false) => self.begun = Some(Instant::now()),
            (_, true) => self.ended = Some(Instant::now()),
            (false, false) => {}
        }
        match phase {
            Phase::StartPre(_) | Phase::Start(_) => self.was_up = false,
            Phase::Running | Phase::Exited => self.was_up = true,
            _ => {}
        }
        self.phase = phase;
    }

    /// The current or last ExecStart.
    pub(super) fn main_command(&self) -> Option<&Command> {
        match self.phase {
            Phase::Start(index) => self.unit.start.get(index),
            _ => self.unit.start.first(),
        }
    }

    /// The phase's command, if any is left, and its setting. `None` if the phase runs none.
    pub(super) fn current_command(&self) -> Option<(Option<&Command>, &'static str)> {
        let unit = &self.unit;
        Some(match self.phase {
            Phase::StartPre(n) => (unit.start_pre.get(n), "ExecStartPre"),
            Phase::Start(n) => (unit.start.get(n), "ExecStart"),
            Phase::StartPost(n) => (unit.start_post.get(n), "ExecStartPost"),
            Phase::Reload(n) => (unit.reload.get(n), "ExecReload"),
            Phase::Stop(n) => (unit.stop.get(n), "ExecStop"),
            Phase::StopPost(n) => (unit.stop_post.get(n), "ExecStopPost"),
            _ => return None,
        })
    }

    /// Notes the end of a command, in place of an earlier one of the same.
    pub(super) fn note_end(&mut self, setting: &str, words: &[String], end: &Exit) {
        let line = format!("{setting}={}", words.join(" "));
        self.finished.retain(|(other, _)| *other != line);
        self.finished.push((line, end.clone()));
    }

    /// Whether the main command has the `-` prefix, which ignores failure.
    pub(super) fn may_fail(&self) -> bool {
        let command = self.main_command();
        command.is_some_and(|command| command.ignore_failure)
    }

    /// The syslog identifier for its output.
    pub(super) fn identifier(&self, command: &Command) -> String {
        self.unit.identifier.clone().unwrap_or_else(|| {
            let program = Path::new(command.words.first().map_or("", String::as_str));
            program
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()
        })
    }
}

/// The processes in the sessions `leaders`. Each command of a service starts its own session, so
/// sessions take the place of cgroups.
pub(super) fn members(leaders: &[i32]) -> Vec<i32> {
    let Ok(entries) = fs::read_dir("/proc") else {
        return Vec::new();
    };
    entries
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok())
        .filter(|pid| {
            let Some(stat) = guest::read_proc(pid, "stat") else {
                return false;
            };
            let Some(at) = stat.rfind(')') else {
                return false;
            };
            // state, parent, group, session
            let session = stat[at + 1..]
                .split_whitespace()
                .nth(3)
                .and_then(|n| n.parse().ok());
            session.is_some_and(|session: i32| leaders.contains(&session))
        })
        .collect()
}
