//! What Wants=, Requires=, PartOf= and After= mean for starting, stopping and unloading units.

use super::super::service::{Phase, Service};
use super::{JobResult, Manager};

/// Other kinds, such as targets and mounts, count as always active.
fn can_run(name: &str) -> bool {
    [".service", ".socket", ".timer"]
        .iter()
        .any(|kind| name.ends_with(kind))
}

impl Service {
    /// Whether the job that starts it hasn't finished.
    fn is_starting(&self) -> bool {
        let is_running_job = !self.phase.is_settled() && self.phase != Phase::AutoRestart;
        is_running_job || !self.awaited.is_empty()
    }
}

impl Manager {
    /// Starts the units that `name` needs, and notes those that it must wait for. Returns why
    /// `name` can't start.
    pub(super) fn start_dependencies(&mut self, name: &str) -> Result<(), JobResult> {
        let unit = &self.services[name].unit;
        let (wants, requires) = (unit.wants.clone(), unit.requires.clone());
        let after = unit.after.clone();
        let mut awaited = Vec::new();
        self.starting.push(name.to_owned());
        let mut outcome = Ok(());
        for other in requires.iter().chain(&wants).filter(|it| can_run(it)) {
            if self.starting.contains(other) {
                continue;
            }
            match self.start(other) {
                JobResult::NotFound if requires.contains(other) => {
                    outcome = Err(JobResult::Missing(other.clone()));
                }
                refusal @ (JobResult::Refused(_) | JobResult::Missing(_))
                    if requires.contains(other) =>
                {
                    outcome = Err(refusal);
                }
                // A service always comes after its socket.
                _ if after.contains(other) || other.ends_with(".socket") => {
                    awaited.push(other.clone());
                }
                _ => {}
            }
        }
        self.starting.pop();
        if let Some(service) = self.services.get_mut(name)
            && outcome.is_ok()
            && service.phase.is_idle()
        {
            service.awaited = awaited;
        }
        outcome
    }

    /// Starts or gives up the units whose dependencies have finished starting.
    pub(crate) fn start_waiting(&mut self) {
        while let Some((name, has_failed)) = self.next_waiting() {
            let Some(service) = self.services.get_mut(&name) else {
                return;
            };
            service.awaited.clear();
            service.lacks_dependency = has_failed;
            if !has_failed {
                self.begin(&name);
                continue;
            }
            for text in [
                format!("<4>Dependency failed for {}.", service.unit.title()),
                format!("<5>{name}: Job {name}/start failed with result 'dependency'."),
            ] {
                self.journal.log_unit_event(&name, &text);
            }
        }
    }

    /// A unit that needn't wait any longer, and whether a unit that it requires has failed.
    fn next_waiting(&self) -> Option<(String, bool)> {
        self.services.iter().find_map(|(name, service)| {
            let awaited = service.awaited.iter();
            let mut others = awaited.filter_map(|other| self.services.get(other));
            if service.awaited.is_empty() || others.clone().any(Service::is_starting) {
                return None;
            }
            let has_failed = others.any(|other| {
                service.unit.requires.contains(&other.unit.name)
                    && (other.result != "success" || other.lacks_dependency)
            });
            Some((name.clone(), has_failed))
        })
    }

    /// The running units that stop and restart with `name`.
    pub(super) fn dependents(&self, name: &str) -> Vec<String> {
        let depends = |service: &&Service| {
            let mut needed = service.unit.requires.iter().chain(&service.unit.part_of);
            !service.phase.is_idle() && !service.stopping && needed.any(|other| other == name)
        };
        let services = self.services.values().filter(depends);
        services.map(|service| service.unit.name.clone()).collect()
    }

    /// Forgets the inactive units that nothing refers to, as systemd does. Their files are read
    /// again when they are next used.
    pub(crate) fn unload_unused(&mut self) {
        let is_used = |service: &Service| {
            let links = crate::enabling_links(&service.unit);
            service.phase != Phase::Dead
                || !service.awaited.is_empty()
                || links.iter().any(|(link, _)| link.is_symlink())
        };
        if self.services.values().all(|it| it.phase != Phase::Dead) {
            return;
        }
        let mut kept = Vec::new();
        for service in self.services.values().filter(|service| is_used(service)) {
            let unit = &service.unit;
            kept.extend([unit.name.clone(), service.triggers()]);
            kept.extend(unit.wants.iter().chain(&unit.requires).cloned());
        }
        self.services.retain(|name, _| kept.contains(name));
        self.leaders.retain(|name, _| kept.contains(name));
    }
}
