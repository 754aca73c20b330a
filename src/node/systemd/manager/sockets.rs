//! Socket units, which start their services at the first connection.

use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};

use super::super::service::{Phase, Service};
use super::{JobResult, Manager, Refusal};

impl Manager {
    /// Activates a socket.
    pub(super) fn start_socket(&mut self, name: &str) -> JobResult {
        let target = self.services[name].triggers();
        if !matches!(self.load(&target), Ok(true)) {
            return JobResult::Refused(Refusal::Other(format!(
                "Socket service {target} not loaded, refusing."
            )));
        }
        let Some(socket) = self.services.get_mut(name) else {
            return JobResult::NotFound;
        };
        match socket.unit.socket.listen() {
            Ok(listeners) => {
                (socket.listeners, socket.result) = (listeners, "success");
                socket.stopping = false;
                socket.enter(Phase::Listening);
                let text = format!("Listening on {}.", socket.unit.title());
                self.journal.log_unit_event(name, &text);
                JobResult::Done
            }
            Err(error) => {
                let reason = posix::strerror(&error);
                let text = format!("<3>{name}: Failed to listen on sockets: {reason}");
                self.journal.log_unit_event(name, &text);
                self.fail_socket(name, "resources");
                JobResult::Failed("resources".to_owned())
            }
        }
    }

    fn fail_socket(&mut self, name: &str, result: &'static str) {
        if let Some(socket) = self.services.get_mut(name) {
            socket.listeners.clear();
            socket.result = result;
            socket.enter(Phase::Failed);
            let text = format!("<4>{name}: Failed with result '{result}'.");
            self.journal.log_unit_event(name, &text);
        }
    }

    /// Whether a socket's service is there to accept its connections, or is about to be.
    pub(crate) fn is_served(&self, socket: &Service) -> bool {
        let service = self.services.get(&socket.triggers());
        service.is_some_and(|service| !service.phase.is_idle() || !service.awaited.is_empty())
    }

    /// The sockets on which a connection must start a service, with the names of their units.
    pub(crate) fn unserved_sockets(&self) -> Vec<(&str, BorrowedFd<'_>)> {
        let mut found = Vec::new();
        for (name, socket) in &self.services {
            if !socket.listeners.is_empty() && !self.is_served(socket) {
                found.extend(socket.listeners.iter().map(|fd| (&name[..], fd.as_fd())));
            }
        }
        found
    }

    /// Starts the service of a socket at which a client waits.
    pub(crate) fn activate(&mut self, name: &str) {
        let Some(target) = self.services.get(name).map(Service::triggers) else {
            return;
        };
        self.start(&target);
        // The connection would otherwise wake init again and again.
        if (self.services.get(name)).is_some_and(|socket| !self.is_served(socket)) {
            self.fail_socket(name, "service-start-limit-hit");
        }
    }

    /// The sockets to pass to a service.
    pub(super) fn listeners_for(&self, name: &str) -> Vec<OwnedFd> {
        let sockets = self.services.values().filter(|it| it.triggers() == name);
        let listeners = sockets.flat_map(|socket| &socket.listeners);
        listeners.filter_map(|fd| fd.try_clone().ok()).collect()
    }
}
