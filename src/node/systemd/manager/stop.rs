//! Stopping, restarting, reloading and timeouts.

use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::super::service::{Exit, Phase, members};
use super::super::unit::{KillMode, Restart, Type, Unit};
use super::{JobResult, Manager, Refusal};

impl Manager {
    /// Begins to stop a service. Its phase shows when it has stopped.
    pub(crate) fn stop(&mut self, name: &str) -> JobResult {
        match self.load(name) {
            Ok(true) => {}
            Ok(false) => return JobResult::NotFound,
            Err(error) => return JobResult::Refused(Refusal::Other(error.to_string())),
        }
        let Some(service) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        service.stopping = true;
        service.again = false;
        service.awaited.clear();
        for other in self.dependents(name) {
            self.stop(&other);
        }
        let Some(service) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        match service.phase {
            Phase::Dead | Phase::Failed => {}
            Phase::Stop(_) | Phase::StopSignal | Phase::StopKill | Phase::StopPost(_) => {}
            Phase::Listening => {
                let text = format!("Closed {}.", service.unit.title());
                service.listeners.clear();
                service.enter(Phase::Dead);
                self.journal.log_unit_event(name, &text);
            }
            Phase::AutoRestart => {
                service.deadline = None;
                service.enter(Phase::Dead);
            }
            Phase::Waiting => {
                let text = format!("Stopped {}.", service.unit.title());
                service.deadline = None;
                service.elapsed = None;
                service.enter(Phase::Dead);
                self.journal.log_unit_event(name, &text);
            }
            _ => {
                let text = format!("Stopping {}...", service.unit.title());
                let runs = service.main.is_some() || service.phase == Phase::Exited;
                service.deadline = service
                    .unit
                    .stop_timeout
                    .map(|limit| Instant::now() + limit);
                service.enter(Phase::Stop(0));
                self.journal.log_unit_event(name, &text);
                if runs {
                    self.step(name)
                } else {
                    self.signal_stop(name)
                }
            }
        }
        JobResult::Done
    }

    /// Stops a unit and those that depend on it, then starts them.
    pub(crate) fn restart(&mut self, name: &str) -> JobResult {
        if let Err(outcome) = self.check_startable(name) {
            return outcome;
        }
        let dependents = self.dependents(name);
        self.stop(name);
        let outcome = self.start(name);
        for other in dependents {
            self.start(&other);
        }
        outcome
    }

    /// Runs ExecReload.
    pub(crate) fn reload(&mut self, name: &str) -> JobResult {
        if !matches!(self.load(name), Ok(true)) {
            return JobResult::NotFound;
        }
        let Some(service) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        if service.unit.reload.is_empty() {
            return JobResult::Refused(Refusal::NoReloadCommand(name.to_owned()));
        }
        if matches!(service.phase, Phase::Reload(_)) {
            return JobResult::Done;
        }
        if service.phase != Phase::Running {
            return JobResult::Refused(Refusal::NotActive(name.to_owned()));
        }
        service.reload_result = "success";
        service.deadline = service
            .unit
            .start_timeout
            .map(|limit| Instant::now() + limit);
        let text = format!("Reloading {}...", service.unit.title());
        service.enter(Phase::Reload(0));
        self.journal.log_unit_event(name, &text);
        self.step(name);
        JobResult::Done
    }

    /// Finishes a reload. The service keeps running whether or not it succeeded.
    pub(super) fn finish_reload(&mut self, name: &str, result: &'static str) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        service.deadline = None;
        // Don't overwrite a timeout with the signal that enforced it.
        if service.reload_result == "success" {
            service.reload_result = result;
        }
        let what = match service.reload_result {
            "success" => "Reloaded",
            _ => "Reload failed for",
        };
        let text = format!("{what} {}.", service.unit.title());
        service.enter(Phase::Running);
        self.journal.log_unit_event(name, &text);
    }

    fn processes(&self, name: &str) -> Vec<i32> {
        members(self.leaders.get(name).map_or(&[], Vec::as_slice))
    }

    pub(crate) fn signal_stop(&mut self, name: &str) {
        let mut left = self.processes(name);
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        // Just after the fork, the main process isn't in its own session yet.
        left.extend(service.main.filter(|main| !left.contains(main)));
        let signal = service.unit.kill_signal;
        let main_only = service.unit.kill_mode != KillMode::ControlGroup && service.main.is_some();
        service.enter(Phase::StopSignal);
        let limit = service.unit.stop_timeout.unwrap_or(Duration::from_secs(90));
        service.deadline = Some(Instant::now() + limit);
        for pid in left
            .into_iter()
            .filter(|pid| !main_only || service.main == Some(*pid))
        {
            send(pid, signal);
            send(pid, libc::SIGCONT);
        }
        self.check_stopped(name);
    }

    /// If a stopping service has no processes left, marks it dead or failed, or restarts it.
    pub(crate) fn check_stopped(&mut self, name: &str) {
        let Some(service) = self.services.get(name) else {
            return;
        };
        if !matches!(service.phase, Phase::StopSignal | Phase::StopKill)
            || service.main.is_some()
            || service.control.is_some()
        {
            return;
        }
        let left = self.processes(name);
        if !left.is_empty() {
            if service.unit.kill_mode != KillMode::ControlGroup || service.phase == Phase::StopKill
            {
                left.into_iter().for_each(|pid| send(pid, libc::SIGKILL));
            }
            return;
        }
        if let Some(service) = self.services.get_mut(name) {
            let limit = service.unit.stop_timeout;
            service.deadline = limit.map(|limit| Instant::now() + limit);
            service.enter(Phase::StopPost(0));
        }
        self.step(name);
    }

    pub(super) fn stopped(&mut self, name: &str) {
        let Some(service) = self.services.get_mut(name) else {
            return;
        };
        service.deadline = None;
        let failed = service.result != "success";
        let end = service.last_main.clone();
        let restart =
            !service.stopping && wants_restart(&service.unit, service.result, end.as_ref());
        let (again, stopping) = (service.again, service.stopping);
        if failed {
            let text = format!("<4>{name}: Failed with result '{}'.", service.result);
            self.journal.log_unit_event(name, &text);
        }
        let text = service.unit.title();
        if stopping {
            if !failed {
                self.journal
                    .log_unit_event(name, &format!("{name}: Deactivated successfully."));
            }
            self.journal
                .log_unit_event(name, &format!("Stopped {text}."));
        } else if failed
            && !service.was_up
            && (service.unit.kind != Type::Simple || service.result == "resources")
        {
            self.journal
                .log_unit_event(name, &format!("<3>Failed to start {text}."));
        }
        if again {
            // Clear the flag even if the start fails, so that a waiting `systemctl` returns.
            service.again = false;
            service.enter(Phase::Dead);
            self.start(name);
        } else if restart {
            service.deadline = Some(Instant::now() + service.unit.restart_delay);
            service.enter(Phase::AutoRestart);
        } else {
            service.enter(if failed { Phase::Failed } else { Phase::Dead });
        }
    }

    /// The earliest timeout, restart or timer.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.services
            .values()
            .filter_map(|service| service.deadline)
            .min()
    }

    /// Handles expired deadlines.
    pub(crate) fn tick(&mut self) {
        let now = Instant::now();
        let due: Vec<String> = self
            .services
            .iter()
            .filter(|(_, service)| service.deadline.is_some_and(|deadline| deadline <= now))
            .map(|(name, _)| name.clone())
            .collect();
        for name in due {
            let Some(service) = self.services.get_mut(&name) else {
                continue;
            };
            service.deadline = None;
            match service.phase {
                Phase::AutoRestart => {
                    let restarts = service.restarts.saturating_add(1);
                    let text =
                        format!("{name}: Scheduled restart job, restart counter is at {restarts}.");
                    self.journal.log_unit_event(&name, &text);
                    self.restart_automatically(&name);
                    if let Some(service) = self.services.get_mut(&name) {
                        service.restarts = restarts;
                    }
                }
                Phase::Waiting => self.elapse(&name),
                Phase::StopPost(_) => self.kill(&name, libc::SIGKILL),
                Phase::StopSignal | Phase::Stop(_) => {
                    service.result = "timeout";
                    service.enter(Phase::StopKill);
                    let text = format!("{name}: State 'stop-sigterm' timed out. Killing.");
                    self.journal.log_unit_event(&name, &text);
                    self.processes(&name)
                        .into_iter()
                        .for_each(|pid| send(pid, libc::SIGKILL));
                    self.check_stopped(&name);
                }
                Phase::StartPre(_) | Phase::Start(_) | Phase::StartPost(_) => {
                    let text = format!(
                        "{name}: {} operation timed out. Terminating.",
                        service.phase.sub_state()
                    );
                    self.journal.log_unit_event(&name, &text);
                    self.fail(&name, "timeout");
                }
                Phase::Reload(_) => {
                    service.reload_result = "timeout";
                    let text =
                        format!("{name}: Reload operation timed out. Killing reload process.");
                    if let Some(control) = service.control {
                        send(control, libc::SIGKILL);
                    }
                    self.journal.log_unit_event(&name, &text);
                }
                _ => {}
            }
        }
    }

    /// Ends the pause before a restart. The unit may have been masked or broken meanwhile.
    fn restart_automatically(&mut self, name: &str) {
        self.start(name);
        if let Some(service) = self.services.get_mut(name)
            && service.phase == Phase::AutoRestart
            && service.deadline.is_none()
        {
            service.enter(Phase::Failed);
        }
    }

    /// Polls stopping services, because we get no SIGCHLD for processes that aren't our children.
    pub(crate) fn recheck(&mut self) {
        let names: Vec<String> = self
            .services
            .iter()
            .filter(|(_, service)| matches!(service.phase, Phase::StopSignal | Phase::StopKill))
            .map(|(name, _)| name.clone())
            .collect();
        names.iter().for_each(|name| self.check_stopped(name));
    }

    /// Sends a signal to a service's processes.
    pub(crate) fn kill(&self, name: &str, signal: i32) {
        self.processes(name)
            .into_iter()
            .for_each(|pid| send(pid, signal));
    }

    /// Asks all services to stop.
    pub(crate) fn stop_all(&mut self) {
        let names: Vec<String> = self.services.keys().cloned().collect();
        for name in names {
            self.stop(&name);
        }
    }

    /// Whether every service has stopped.
    pub(crate) fn all_stopped(&self) -> bool {
        self.services
            .values()
            .all(|service| service.phase.is_idle() || service.unit.name.ends_with(".target"))
    }
}

fn send(pid: i32, signal: i32) {
    if let Ok(signal) = Signal::try_from(signal) {
        let _ = kill(Pid::from_raw(pid), signal);
    }
}

/// Restart= of systemd.service(5), table 1.
fn wants_restart(unit: &Unit, result: &str, end: Option<&Exit>) -> bool {
    let exited_badly = result == "exit-code";
    let killed = result == "signal";
    let timeout = matches!(result, "timeout" | "watchdog" | "protocol" | "resources");
    let aborted = killed && end.is_some_and(|end| end.code != "exited");
    match unit.restart {
        Restart::No => false,
        Restart::Always => unit.kind != Type::Oneshot || result != "success",
        Restart::OnSuccess => result == "success",
        Restart::OnFailure => exited_badly || killed || timeout,
        Restart::OnAbnormal => killed || timeout,
        Restart::OnAbort => aborted,
    }
}
