//! The service manager: starts services and handles the exits of their processes.

mod boot;
mod dependencies;
mod output;
mod sockets;
mod stop;
mod timers;

use std::collections::BTreeMap;
use std::fs;
use std::time::Instant;

use sandbox::Result;

use super::journal::Journal;
use super::service::{Exit, Phase, Service, members};
use super::unit::{Condition, Type, Unit};

pub(super) use boot::{all_files, enabled_units};

/// The pipe from one process to the journal.
pub(super) struct Pipe {
    pub(super) file: fs::File,
    unit: String,
    identifier: String,
    pid: i32,
    pending: Vec<u8>,
}

/// The result of a job, such as a start or a stop.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) enum JobResult {
    Done,
    /// With systemd's result name, such as `exit-code`.
    Failed(String),
    NotFound,
    /// It requires this unit, which doesn't exist.
    Missing(String),
    Refused(Refusal),
}

/// Why a job wasn't queued. Each variant but `Other` holds the unit's name.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub(super) enum Refusal {
    #[error("{0} is not active, cannot reload.")]
    NotActive(String),
    #[error("Job type reload is not applicable for unit {0}.")]
    NoReloadCommand(String),
    #[error("Unit {0} has a bad unit file setting.")]
    BadSetting(String),
    #[error("Unit name {0} is missing the instance name.")]
    NoInstance(String),
    #[error("{0}")]
    Other(String),
}

/// All services of a node.
pub(super) struct Manager {
    pub(super) services: BTreeMap<String, Service>,
    pub(super) pipes: Vec<Pipe>,
    pub(super) journal: Journal,
    /// The session IDs of each service's commands, used to find and kill its processes.
    leaders: BTreeMap<String, Vec<i32>>,
    /// The units whose dependencies are being started, which ends cycles.
    starting: Vec<String>,
    /// When the node booted.
    booted: Instant,
}

fn log_problems(journal: &mut Journal, unit: &Unit) {
    for warning in &unit.warnings {
        journal.log_unit_event(&unit.name, &format!("<4>{warning}"));
    }
    if let Some(reason) = &unit.refused {
        journal.log_unit_event(&unit.name, &format!("<3>{}: {reason}", unit.name));
    }
}

impl Manager {
    pub(super) fn new() -> Manager {
        Manager {
            services: BTreeMap::new(),
            pipes: Vec::new(),
            journal: Journal::open(),
            leaders: BTreeMap::new(),
            starting: Vec::new(),
            booted: Instant::now(),
        }
    }

    /// Loads a unit if necessary. Returns false if it doesn't exist.
    pub(super) fn load(&mut self, name: &str) -> Result<bool> {
        if self.services.contains_key(name) {
            return Ok(true);
        }
        let Some(unit) = Unit::load(name)? else {
            return Ok(false);
        };
        log_problems(&mut self.journal, &unit);
        self.services.insert(name.to_owned(), Service::new(unit));
        Ok(true)
    }

    /// Reloads all unit files without affecting running services.
    pub(super) fn reload_files(&mut self) {
        self.services
            .retain(|name, service| match Unit::load(name) {
                Ok(Some(unit)) => {
                    log_problems(&mut self.journal, &unit);
                    service.unit = unit;
                    true
                }
                _ => service.phase != Phase::Dead && service.phase != Phase::Failed,
            });
    }

    /// Loads a unit, and returns why it can't be started.
    fn check_startable(&mut self, name: &str) -> std::result::Result<(), JobResult> {
        let problem = match self.load(name) {
            Ok(false) => return Err(JobResult::NotFound),
            Err(error) => Refusal::Other(error.to_string()),
            _ if name.contains("@.") => Refusal::NoInstance(name.to_owned()),
            _ if self.services[name].unit.masked => {
                Refusal::Other(format!("Unit {name} is masked."))
            }
            _ if self.services[name].unit.refused.is_some() => Refusal::BadSetting(name.to_owned()),
            Ok(true) => return Ok(()),
        };
        Err(JobResult::Refused(problem))
    }

    /// Starts a unit after those it needs, unless it is already active or activating.
    pub(super) fn start(&mut self, name: &str) -> JobResult {
        let prepared = self.check_startable(name);
        if let Err(outcome) = prepared.and_then(|()| self.start_dependencies(name)) {
            return outcome;
        }
        let Some(service) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        service.lacks_dependency = false;
        match service.phase.active_state() {
            "deactivating" => service.again = true,
            // `start_waiting` continues.
            _ if !service.awaited.is_empty() => {}
            _ if service.phase.is_idle() || service.phase == Phase::AutoRestart => {
                return self.begin(name);
            }
            _ => {}
        }
        JobResult::Done
    }

    /// Starts an inactive unit, if its conditions hold.
    fn begin(&mut self, name: &str) -> JobResult {
        let Some(service) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        let unmet = Condition::first_unmet(&service.unit.conditions);
        service.skipped = unmet.map(|unmet| (jiff::Timestamp::now().as_microsecond(), unmet));
        if let Some((_, unmet)) = &service.skipped {
            let title = service.unit.title();
            let text =
                format!("{title} was skipped because of an unmet condition check ({unmet}).");
            self.journal.log_unit_event(name, &text);
            service.deadline = None;
            service.enter(Phase::Dead);
            return JobResult::Done;
        }
        match name.rsplit('.').next() {
            Some("timer") => self.start_timer(name),
            Some("socket") => self.start_socket(name),
            Some("target") => {
                service.enter(Phase::Exited);
                JobResult::Done
            }
            _ => self.start_service(name),
        }
    }

    fn start_service(&mut self, name: &str) -> JobResult {
        let Some(service) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        if let Some((interval, burst)) = service.unit.start_limit {
            let now = Instant::now();
            service
                .started
                .retain(|then| now.duration_since(*then) < interval);
            if service.started.len() >= burst as usize {
                service.result = "start-limit-hit";
                service.enter(Phase::Failed);
                self.journal.log_unit_event(
                    name,
                    &format!("<4>{name}: Start request repeated too quickly."),
                );
                self.journal.log_unit_event(
                    name,
                    &format!("<4>{name}: Failed with result 'start-limit-hit'."),
                );
                return JobResult::Failed("start-limit-hit".to_owned());
            }
            service.started.push_back(now);
        }
        service.result = "success";
        service.reload_result = "success";
        service.stopping = false;
        service.again = false;
        service.restarts = 0;
        service.status.clear();
        service.last_main = None;
        service.finished.clear();
        let unit = &service.unit;
        let is_immediate =
            unit.kind == Type::Simple && unit.start_pre.is_empty() && unit.start_post.is_empty();
        if !is_immediate {
            let text = format!("Starting {}...", unit.title());
            self.journal.log_unit_event(name, &text);
        }
        service.deadline = service
            .unit
            .start_timeout
            .map(|limit| Instant::now() + limit);
        service.enter(Phase::StartPre(0));
        self.leaders.remove(name);
        self.step(name);
        JobResult::Done
    }

    /// Spawns the current phase's next command, or advances to the next phase if there is none.
    fn step(&mut self, name: &str) {
        let sockets = self.listeners_for(name);
        loop {
            let Some(service) = self.services.get_mut(name) else {
                return;
            };
            let Some((command, what)) = service.current_command() else {
                return;
            };
            let Some(command) = command.cloned() else {
                match service.phase {
                    Phase::StartPre(_) => service.enter(Phase::Start(0)),
                    // The last command of a oneshot has ended.
                    Phase::Start(_) => service.enter(Phase::StartPost(0)),
                    Phase::StartPost(_) => return self.complete_start(name),
                    Phase::Reload(_) => return self.finish_reload(name, "success"),
                    Phase::StopPost(_) => return self.stopped(name),
                    _ => return self.signal_stop(name),
                }
                continue;
            };
            let identifier = service.identifier(&command);
            let sockets = if what == "ExecStart" {
                &sockets[..]
            } else {
                &[]
            };
            let (pid, output) = match service.spawn(&command, sockets) {
                Ok(spawned) => spawned,
                Err(error) => {
                    self.journal
                        .log_unit_event(name, &format!("{name}: {error}"));
                    let phase = service.phase;
                    return match phase {
                        Phase::Reload(_) => self.finish_reload(name, "resources"),
                        Phase::StopPost(_) => self.stopped(name),
                        _ => self.fail(name, "resources"),
                    };
                }
            };
            self.leaders.entry(name.to_owned()).or_default().push(pid);
            let file = fs::File::from(output);
            output::set_nonblocking(&file);
            self.pipes.push(Pipe {
                file,
                unit: name.to_owned(),
                identifier,
                pid,
                pending: Vec::new(),
            });
            if what != "ExecStart" {
                service.control = Some(pid);
                return;
            }
            service.main = Some(pid);
            if !matches!(service.unit.kind, Type::Simple | Type::Exec) {
                // Until READY=1, or until the program has ended.
                return;
            }
            service.enter(Phase::StartPost(0));
        }
    }

    /// Completes a successful start.
    fn complete_start(&mut self, name: &str) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        service.deadline = None;
        let text = service.unit.title();
        if service.main.is_some() {
            service.enter(Phase::Running);
            self.journal
                .log_unit_event(name, &format!("Started {text}."));
        } else if service.unit.kind == Type::Oneshot {
            let stays = service.unit.remain_after_exit;
            service.enter(if stays { Phase::Exited } else { Phase::Dead });
            if !stays {
                let text = format!("{name}: Deactivated successfully.");
                self.journal.log_unit_event(name, &text);
            }
            self.journal
                .log_unit_event(name, &format!("Finished {text}."));
        } else {
            // It ended while ExecStartPost ran.
            self.handle_main_exit(name);
        }
    }

    /// A message of sd_notify(3) from a process.
    pub(super) fn handle_notification(&mut self, pid: i32, message: &str) {
        let owner = self.services.iter().find_map(|(name, service)| {
            let own = service.main == Some(pid)
                || members(self.leaders.get(name).map_or(&[], Vec::as_slice)).contains(&pid);
            own.then(|| name.clone())
        });
        let Some(name) = owner else { return };
        let Some(service) = self.services.get_mut(&name) else {
            return;
        };
        for line in message.lines() {
            if let Some(text) = line.strip_prefix("STATUS=") {
                service.status = text.to_owned();
            }
            if let Some(main) = line
                .strip_prefix("MAINPID=")
                .and_then(|text| text.parse().ok())
            {
                service.main = Some(main);
            }
        }
        if message.lines().any(|line| line == "READY=1") && matches!(service.phase, Phase::Start(_))
        {
            service.enter(Phase::StartPost(0));
            self.step(&name);
        }
    }

    /// Handles the exit of a process, if it is a service's main or control process.
    pub(super) fn handle_exit(&mut self, end: &Exit) {
        let owner = self.services.iter().find_map(|(name, service)| {
            (service.main == Some(end.pid) || service.control == Some(end.pid))
                .then(|| name.clone())
        });
        let Some(name) = owner else { return };
        self.drain(&name);
        let Some(service) = self.services.get_mut(&name) else {
            return;
        };
        if service.control == Some(end.pid) {
            service.control = None;
            return self.handle_control_exit(&name, end);
        }
        service.main = None;
        service.last_main = Some(end.clone());
        let words = service.main_command().map(|command| command.words.clone());
        service.note_end("ExecStart", &words.unwrap_or_default(), end);
        if !end.is_clean() && !service.may_fail() {
            let text = format!("<5>{name}: Main process exited, {}", end.describe());
            self.journal.log_unit_event(&name, &text);
        }
        self.handle_main_exit(&name);
    }

    fn handle_control_exit(&mut self, name: &str, end: &Exit) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        let Some((command, what)) = service.current_command() else {
            // Killed while the service was stopping.
            return self.check_stopped(name);
        };
        let ignored = command.is_some_and(|command| command.ignore_failure);
        let words = command.map(|command| command.words.clone());
        service.note_end(what, &words.unwrap_or_default(), end);
        let bad = !end.is_clean() && !ignored;
        if bad {
            let text = format!("<5>{name}: Control process exited, {}", end.describe());
            self.journal.log_unit_event(name, &text);
        }
        match service.phase {
            Phase::StartPre(_) | Phase::StartPost(_) if bad => {
                let result = if end.code == "exited" {
                    "exit-code"
                } else {
                    "signal"
                };
                return self.fail(name, result);
            }
            Phase::Reload(_) if bad => {
                let exited = end.code == "exited";
                return self.finish_reload(name, if exited { "exit-code" } else { "signal" });
            }
            Phase::StartPre(n) => service.phase = Phase::StartPre(n + 1),
            Phase::StartPost(n) => service.phase = Phase::StartPost(n + 1),
            Phase::Reload(n) => service.phase = Phase::Reload(n + 1),
            Phase::Stop(n) => service.phase = Phase::Stop(n + 1),
            Phase::StopPost(n) => service.phase = Phase::StopPost(n + 1),
            _ => {}
        }
        self.step(name);
    }

    /// The main program is gone; what that means depends on the phase.
    fn handle_main_exit(&mut self, name: &str) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        let end = service.last_main.clone();
        let clean = end
            .as_ref()
            .is_none_or(|end| end.is_clean() || service.may_fail());
        let result = match &end {
            _ if clean => "success",
            Some(end) if end.code == "exited" => "exit-code",
            _ => "signal",
        };
        match service.phase {
            Phase::Start(n) if service.unit.kind == Type::Oneshot && clean => {
                service.phase = Phase::Start(n + 1);
                self.step(name);
            }
            Phase::Start(_) if service.unit.kind == Type::Forking && clean => {
                self.adopt_daemon(name);
            }
            // It exited before sending READY=1.
            Phase::Start(_) => self.fail(name, if clean { "protocol" } else { result }),
            // Handled once ExecStartPost exits.
            Phase::StartPost(_) if service.control.is_some() => {}
            Phase::Stop(_) => {}
            Phase::StopSignal | Phase::StopKill => self.check_stopped(name),
            _ if clean && service.unit.remain_after_exit => service.enter(Phase::Exited),
            _ => {
                service.result = result;
                if result == "success" {
                    let text = format!("{name}: Deactivated successfully.");
                    self.journal.log_unit_event(name, &text);
                }
                self.signal_stop(name);
            }
        }
    }

    /// Finds the main process of a `Type=forking` service after its parent has exited.
    fn adopt_daemon(&mut self, name: &str) {
        let left = members(&self.session_ids(name));
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        let told = service.unit.pid_file.as_ref().map(|path| {
            let text = fs::read_to_string(path).unwrap_or_default();
            (path.display().to_string(), text.trim().parse::<i32>().ok())
        });
        let main = match told {
            Some((_, Some(pid))) => Some(pid),
            Some((path, None)) => {
                let text = format!("{name}: Can't open PID file {path} after start");
                self.journal.log_unit_event(name, &text);
                return self.fail(name, "protocol");
            }
            None => left.first().copied(),
        };
        let Some(main) = main else {
            // No daemon remains, so the service is finished.
            return self.signal_stop(name);
        };
        // A daemon starts its own session. Track it in order to find its children.
        if let Ok(session) = nix::unistd::getsid(Some(nix::unistd::Pid::from_raw(main))) {
            let leaders = self.leaders.entry(name.to_owned()).or_default();
            leaders.extend([session.as_raw(), main]);
        }
        service.main = Some(main);
        service.enter(Phase::StartPost(0));
        self.step(name);
    }

    /// Records a failed start and stops the service's remaining processes.
    fn fail(&mut self, name: &str, result: &'static str) {
        if let Some(service) = self.services.get_mut(name) {
            service.result = result;
        }
        self.signal_stop(name);
    }

    /// The session IDs of a service's commands.
    pub(super) fn session_ids(&self, name: &str) -> Vec<i32> {
        self.leaders.get(name).cloned().unwrap_or_default()
    }
}
