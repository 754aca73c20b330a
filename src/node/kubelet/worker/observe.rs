//! Brings the worker's state in line with the runtime's, and removes what is no longer needed.

use cri::{
    method,
    v1::{self, ContainerState, PodSandboxState},
};
use kube_api::object;
use kube_client::Pod;
use serde_json::Value;

use super::Worker;
use crate::{
    logs::{self, Log},
    paths::Paths,
    probe::{ProbeResults, Probes},
    runtime::{self, call_with_id},
    state::Run,
};

fn inspect(id: &str) -> v1::InspectRequest {
    v1::InspectRequest {
        id: id.into(),
        verbose: false,
    }
}

fn name_and_attempt(container: &v1::Container) -> (&str, u32) {
    container
        .metadata
        .as_ref()
        .map_or(("", 0), |metadata| (&metadata.name, metadata.attempt))
}

impl Worker {
    pub(super) async fn observe(&mut self) -> cri::Result<()> {
        (self.sandboxes, self.containers) =
            runtime::list(self.runtime(), Some(object::uid(&self.pod))).await?;
        let ready = self
            .sandboxes
            .first()
            .filter(|one| one.state() == PodSandboxState::SandboxReady);
        let ready = ready.map(|sandbox| sandbox.id.clone());
        if let Some(id) = &ready
            && ready != self.state.sandbox
            && !Pod(&self.pod).uses_host_network()
        {
            let (runtime, request) = (self.runtime(), inspect(id));
            let response = runtime.call(method::POD_SANDBOX_STATUS, &request).await?;
            let network = response.status.and_then(|status| status.network);
            self.state.pod_ip = network.unwrap_or_default().ip;
        }
        self.state.sandbox = ready;
        if let Some(newest) = self.sandboxes.first().and_then(|one| one.metadata.as_ref()) {
            self.sandbox_attempt = crate::state::next_attempt(newest.attempt);
        }
        for index in 0..self.slots.len() {
            self.observe_container(index).await?;
            self.observe_probes(index);
        }
        Ok(())
    }

    async fn observe_container(&mut self, index: usize) -> cri::Result<()> {
        let container = &mut self.state.containers[index];
        for listed in self.containers.iter().rev() {
            let (name, attempt) = name_and_attempt(listed);
            if name != container.name() || listed.state() == ContainerState::ContainerCreated {
                continue;
            }
            let known = container.current.as_ref();
            let is_new = known.is_none_or(|run| run.attempt < attempt);
            if !is_new
                && known.is_some_and(|run| {
                    run.status.id != listed.id || run.status.state == listed.state
                })
            {
                continue;
            }
            let (runtime, request) = (&self.context.runtime, inspect(&listed.id));
            let response = runtime.call(method::CONTAINER_STATUS, &request).await?;
            let mut run = Run {
                status: response.status.unwrap_or_default(),
                attempt,
                sandbox: listed.pod_sandbox_id.clone(),
                is_removed: false,
            };
            if run.is_running() {
                container.waiting = None;
            } else {
                add_termination_message(&self.context.paths, &self.pod, &container.spec, &mut run);
            }
            let replaced = container.current.replace(run);
            if is_new {
                container.previous = replaced;
            }
        }
        if container.current.is_none() {
            container.current = Run::from_api(container.reported(&self.status));
        }
        if let Some(run) = &mut container.current
            && !run.is_removed
            && self
                .containers
                .iter()
                .all(|listed| listed.id != run.status.id)
        {
            run.mark_removed();
            // Removing a crashed container is the usual way to skip its back-off.
            (self.slots[index].restart_delay, self.slots[index].retry_at) = Default::default();
        }
        Ok(())
    }

    /// Starts or ends a container's probes, and takes over their results.
    pub(super) fn observe_probes(&mut self, index: usize) {
        let container = &self.state.containers[index];
        match container.running() {
            None => self.slots[index].probes = None,
            Some(_) if self.is_stopping() => self.slots[index]
                .probes
                .iter()
                .for_each(Probes::keep_only_readiness),
            Some(run) if self.slots[index].probes.is_none() => {
                let reported = container.reported(&self.status);
                let was = |field: &str| {
                    reported[field] == true
                        && object::text(reported, "containerID").ends_with(&run.status.id)
                };
                let known = ProbeResults {
                    started: was("started"),
                    ready: was("ready"),
                    failed: None,
                };
                let target = self.target(index, &run.status.id);
                self.slots[index].probes = Some(Probes::start(
                    target,
                    self.context.since(run.status.started_at),
                    known,
                    self.wake.clone(),
                ));
            }
            Some(_) => {}
        }
        let found = self.slots[index]
            .probes
            .as_ref()
            .map(Probes::results)
            .unwrap_or_default();
        let container = &mut self.state.containers[index];
        (container.started, container.ready) = (found.started, found.started && found.ready);
    }

    pub(super) fn log(&self, container: &v1::Container) -> Log {
        let (name, attempt) = name_and_attempt(container);
        Log::new(&self.context.paths, &self.pod, name, attempt, &container.id)
    }

    pub(super) fn has_log_to_rotate(&self) -> bool {
        self.containers.iter().any(|container| {
            container.state() == ContainerState::ContainerRunning
                && self.log(container).is_full_or_missing(&self.context)
        })
    }

    /// Rotates logs, and removes the containers that the status doesn't mention and the old
    /// sandboxes that are empty.
    pub(super) async fn collect_garbage(&self) -> cri::Result<()> {
        let runtime = self.runtime();
        let mut mentioned = Vec::new();
        for container in &self.state.containers {
            mentioned.extend(&container.current);
            mentioned.extend(
                container
                    .previous
                    .as_ref()
                    .filter(|_| container.waiting.is_none()),
            );
        }
        for container in &self.containers {
            let (id, log) = (&container.id, self.log(container));
            if mentioned.iter().all(|run| run.status.id != container.id) {
                call_with_id(runtime, method::REMOVE_CONTAINER, id).await?;
                log.remove();
            } else if container.state() == ContainerState::ContainerRunning
                && log.rotate(&self.context)
            {
                // The next sync tries again, as long as the file is missing.
                let _ = call_with_id(runtime, method::REOPEN_CONTAINER_LOG, id).await;
            }
        }
        for sandbox in self.sandboxes.iter().skip(1) {
            if self
                .containers
                .iter()
                .all(|container| container.pod_sandbox_id != sandbox.id)
            {
                call_with_id(runtime, method::REMOVE_POD_SANDBOX, &sandbox.id).await?;
            }
        }
        Ok(())
    }
}

fn add_termination_message(paths: &Paths, pod: &Value, spec: &Value, run: &mut Run) {
    let (name, status) = (object::text(spec, "name"), &mut run.status);
    let mut message = logs::tail(&paths.termination_log(pod, name, run.attempt), 4096);
    if message.is_empty()
        && status.exit_code != 0
        && spec["terminationMessagePolicy"] == "FallbackToLogsOnError"
    {
        message = Log::new(paths, pod, name, run.attempt, &status.id).tail();
    }
    if !message.is_empty() && !status.message.is_empty() {
        status.message += ": ";
    }
    status.message += &message;
}
