//! Init's handling of `systemctl` requests.

use std::collections::HashSet;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::time::{Duration, Instant};

use nix::sys::socket::{getsockopt, sockopt};

use super::Init;
use super::manager::{JobResult, Refusal};
use super::protocol::{Request, Response, UnitInfo};
use super::service::{self, Phase};

const MAX_REQUEST_BYTES: u64 = 1 << 20;
/// With more clients that have sent nothing yet, the oldest is disconnected.
const MAX_SILENT_CLIENTS: usize = 128;
/// For a client that stalls in the middle of a request or a response. Init waits meanwhile.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

/// A `systemctl` that waits for its jobs.
pub(super) struct Waiter {
    stream: UnixStream,
    jobs: Vec<(String, String, JobResult)>,
}

impl Init {
    /// Accepts a client without waiting for its request, which can be seconds late on a busy host.
    pub(super) fn accept(&mut self, listener: &UnixListener) {
        self.clients.extend(listener.accept().map(|one| one.0));
        if self.clients.len() > MAX_SILENT_CLIENTS {
            self.clients.remove(0);
        }
    }

    /// Serves a client whose request has begun to arrive.
    pub(super) fn serve_client(&mut self, stream: UnixStream) {
        let _ = stream.set_read_timeout(Some(CLIENT_TIMEOUT));
        let _ = stream.set_write_timeout(Some(CLIENT_TIMEOUT));
        let mut line = String::new();
        if BufReader::new((&stream).take(MAX_REQUEST_BYTES))
            .read_line(&mut line)
            .is_err()
        {
            return;
        }
        let Ok(request) = serde_json::from_str::<Request>(&line) else {
            return;
        };
        let peer = getsockopt(&stream, sockopt::PeerCredentials);
        if !matches!(request, Request::Show { .. }) && !peer.is_ok_and(|peer| peer.uid() == 0) {
            return send(&stream, &Response::Denied);
        }
        let response = match request {
            Request::Job { verb, units, wait } => {
                let jobs = units.into_iter().map(|name| {
                    let outcome = self.job(&verb, &name);
                    (verb.clone(), name, outcome)
                });
                let waiter = Waiter {
                    stream,
                    jobs: jobs.collect(),
                };
                if wait {
                    return self.waiters.push(waiter);
                }
                return waiter.respond();
            }
            Request::Kill { units, signal } => {
                units
                    .iter()
                    .for_each(|name| self.manager.kill(name, signal));
                Response::Ok
            }
            Request::ResetFailed { units } => {
                self.reset_failed(&units);
                Response::Ok
            }
            Request::DaemonReload => {
                self.manager.reload_files();
                Response::Ok
            }
            Request::Show { units } => Response::Units(self.show(units)),
            Request::Report { units } => {
                Response::Reports(units.iter().map(|name| self.manager.report(name)).collect())
            }
            Request::BootCommands => Response::BootCommands(crate::report::boot_commands()),
            Request::Shutdown { reboot } => {
                self.begin_shutdown(reboot);
                Response::Ok
            }
        };
        send(&stream, &response);
    }

    fn job(&mut self, verb: &str, name: &str) -> JobResult {
        let runs = |init: &Self| {
            init.manager
                .services
                .get(name)
                .is_some_and(|service| service.phase.active_state() == "active")
        };
        match verb {
            "start" => self.manager.start(name),
            "stop" => self.manager.stop(name),
            "restart" => self.manager.restart(name),
            "try-restart" if runs(self) => self.manager.restart(name),
            "try-restart" => JobResult::Done,
            "reload" => self.manager.reload(name),
            "reload-or-restart" => match self.manager.reload(name) {
                JobResult::Done => JobResult::Done,
                _ => self.manager.restart(name),
            },
            other => JobResult::Refused(Refusal::Other(format!("Unknown job {other}."))),
        }
    }

    fn reset_failed(&mut self, units: &[String]) {
        for (name, service) in &mut self.manager.services {
            if units.is_empty() || units.contains(name) {
                service.started.clear();
                service.restarts = 0;
                if service.phase == Phase::Failed {
                    service.result = "success";
                    service.enter(Phase::Dead);
                }
            }
        }
    }

    fn show(&mut self, units: Vec<String>) -> Vec<(String, Option<UnitInfo>)> {
        let names = if units.is_empty() {
            self.manager.services.keys().cloned().collect()
        } else {
            units
        };
        let mut seen = HashSet::new();
        names
            .into_iter()
            .filter(|name| seen.insert(name.clone()))
            .map(|name| {
                let loaded = self.manager.load(&name).unwrap_or(false);
                let info = loaded.then(|| self.info(&name)).flatten();
                (name, info)
            })
            .collect()
    }

    fn info(&self, name: &str) -> Option<UnitInfo> {
        let service = self.manager.services.get(name)?;
        let unit = &service.unit;
        let leaders: Vec<i32> = self.manager.session_ids(name);
        let restart_in = (service.phase == Phase::AutoRestart)
            .then_some(service.deadline)
            .flatten()
            .map(|then| then.saturating_duration_since(Instant::now()).as_millis() as u64);
        Some(UnitInfo {
            description: unit.description.clone(),
            documentation: unit.documentation.clone(),
            kind: unit.kind.as_str().to_owned(),
            user: unit.user.clone().unwrap_or_default(),
            group: unit.group.clone().unwrap_or_default(),
            restart: unit.restart.as_str().to_owned(),
            path: unit.path.display().to_string(),
            drop_ins: unit
                .drop_ins
                .iter()
                .map(|path| path.display().to_string())
                .collect(),
            active: service.phase.active_state().to_owned(),
            sub: match service.phase {
                Phase::Listening if self.manager.is_served(service) => "running".to_owned(),
                phase => phase.sub_state().to_owned(),
            },
            since: service.since,
            main: service.main,
            result: service.result.to_owned(),
            last_main: service.last_main.clone(),
            start_command: unit
                .start
                .first()
                .map(|command| command.words.join(" "))
                .unwrap_or_default(),
            environment: unit.environment.clone(),
            environment_files: unit
                .environment_files
                .iter()
                .map(|(path, optional)| (path.display().to_string(), *optional))
                .collect(),
            finished: service.finished.clone(),
            active_since: service.active_since,
            active_us: service.active_us,
            skipped: service.skipped.clone(),
            restart_delay: unit.restart_delay,
            start_timeout: unit.start_timeout,
            stop_timeout: unit.stop_timeout,
            kill_mode: unit.kill_mode.as_str().to_owned(),
            listen: unit.socket.addresses.clone(),
            triggered_by: self.triggered_by(name),
            restarts: service.restarts,
            status: service.status.clone(),
            processes: service::members(&leaders),
            outdated: unit.is_outdated(),
            load: unit.load_state().to_owned(),
            triggers: service.triggers(),
            next: match (service.phase, service.deadline) {
                (Phase::Waiting, Some(_)) => service.next_trigger,
                _ => 0,
            },
            last: service.last_trigger,
            restart_in,
        })
    }

    fn triggered_by(&self, name: &str) -> Vec<String> {
        let others = self.manager.services.values();
        let triggers = others.filter(|other| !other.phase.is_idle() && other.triggers() == name);
        triggers.map(|other| other.unit.name.clone()).collect()
    }

    /// Responds to the clients whose jobs have all finished.
    pub(super) fn respond_to_waiters(&mut self) {
        let services = &self.manager.services;
        let over = |name: &String| {
            services.get(name).is_none_or(|service| {
                service.phase.is_settled() || service.phase == Phase::AutoRestart
            }) && services
                .get(name)
                .is_none_or(|service| !service.again && service.awaited.is_empty())
        };
        let mut index = 0;
        while index < self.waiters.len() {
            let waiter = &self.waiters[index];
            let done = waiter
                .jobs
                .iter()
                .all(|(_, name, outcome)| *outcome != JobResult::Done || over(name));
            if !done {
                index += 1;
                continue;
            }
            let mut waiter = self.waiters.swap_remove(index);
            for (verb, name, outcome) in &mut waiter.jobs {
                let Some(service) = self.manager.services.get(name) else {
                    continue;
                };
                let failed = matches!(service.phase, Phase::Failed | Phase::AutoRestart);
                if *outcome != JobResult::Done {
                    continue;
                }
                if service.lacks_dependency && verb != "stop" {
                    *outcome = JobResult::Failed("dependency".to_owned());
                } else if failed && verb != "stop" {
                    *outcome = JobResult::Failed(service.result.to_owned());
                } else if verb.starts_with("reload") && service.reload_result != "success" {
                    *outcome = JobResult::Failed("reload".to_owned());
                }
            }
            waiter.respond();
        }
    }
}

impl Waiter {
    fn respond(self) {
        let jobs = self
            .jobs
            .into_iter()
            .map(|(_, name, outcome)| (name, outcome))
            .collect();
        send(&self.stream, &Response::Jobs(jobs));
    }
}

fn send(mut stream: &UnixStream, response: &Response) {
    if let Ok(mut line) = serde_json::to_vec(response) {
        line.push(b'\n');
        // The client may have disconnected.
        let _ = stream.write_all(&line);
    }
}
