//! One sync of a Pod: its sandbox, then its containers in order.

use std::time::Duration;

use cri::{method, v1};
use kube_api::{object, resources::RUNTIME_CLASSES};
use kube_client::{Pod, RestartPolicy};
use tokio::time::Instant;

use super::{RETRY, Worker};
use crate::{
    spec,
    state::{self, Container, Reason, Role},
};

impl Worker {
    pub(super) async fn sync(&mut self) -> cri::Result<()> {
        self.refresh_spec();
        self.observe().await?;
        self.enforce_deadline();
        let eviction = self.eviction.borrow().clone();
        if let Some(eviction) = eviction {
            self.state.is_disrupted = true;
            self.fail("Warning", Reason::Evicted, eviction.message);
        } else if let Some(message) = self.exceeded_disk_limit().await {
            self.fail("Warning", Reason::Evicted, message);
        }
        if self.state.is_finished(&self.pod) {
            return Ok(());
        }
        self.report();
        self.collect_garbage().await?;
        if self.volumes.borrow_and_update().is_none() {
            return Ok(());
        }
        if self.state.sandbox.is_none() && self.is_due(self.sandbox_retry_at) {
            self.replace_sandbox().await?;
        }
        if let Some(sandbox) = self.state.sandbox.clone() {
            self.apply_restart_all_rule(&sandbox).await?;
            self.sync_containers(&sandbox).await?;
            self.resize().await;
        }
        if !self.state.is_finished(&self.pod) && !self.is_stopping() {
            self.report();
        }
        Ok(())
    }

    /// Fails the Pod if it has run too long.
    fn enforce_deadline(&mut self) {
        let started = kube_api::time::parse(object::text(&self.status, "startTime"));
        if let Some(seconds) = self.pod["spec"]["activeDeadlineSeconds"].as_u64() {
            let age = started.map_or(Duration::ZERO, |time| {
                self.context.since(time.saturating_mul(1_000_000_000))
            });
            let left = Duration::from_secs(seconds).saturating_sub(age);
            if !left.is_zero() {
                self.sync_in(left.min(RETRY));
            } else {
                let message = "Pod was active on the node longer than the specified deadline";
                self.fail("Normal", Reason::DeadlineExceeded, message.into());
            }
        }
    }

    fn fail(&mut self, kind: &str, reason: Reason, message: String) {
        self.record(None, kind, &reason.to_string(), &message);
        self.state.failure = Some((reason, message));
    }

    async fn replace_sandbox(&mut self) -> cri::Result<()> {
        if !self.sandboxes.is_empty() {
            self.stop_containers(Pod(&self.pod).grace_seconds()).await?;
            self.stop_sandboxes().await?;
            if self.state.is_finished(&self.pod) {
                return Ok(());
            }
        }
        let Err((reason, message)) = self.create_sandbox().await else {
            self.sandbox_failures = 0;
            for slot in &mut self.slots {
                (slot.restart_delay, slot.retry_at) = Default::default();
            }
            return self.observe().await;
        };
        self.record(None, "Warning", &reason.to_string(), &message);
        self.log_error(&message);
        self.sandbox_failures += 1;
        let max_steps = match reason {
            Reason::NetworkNotReady => 2,
            _ => 10,
        };
        let delay = RETRY * self.sandbox_failures.min(max_steps);
        self.sandbox_retry_at = Some(Instant::now() + delay);
        self.sync_in(delay);
        Ok(())
    }

    async fn create_sandbox(&self) -> Result<(), state::Problem> {
        let context = &self.context;
        if let Some(error) = &context.health.borrow().network_error
            && !Pod(&self.pod).uses_host_network()
        {
            let message = format!("network is not ready: {error}");
            return Err((Reason::NetworkNotReady, message));
        }
        let failed = |why: String| {
            let message = format!("Failed to create pod sandbox: {why}");
            (Reason::FailedCreatePodSandBox, message)
        };
        let mut runtime_handler = String::new();
        if let Some(name) = self.pod["spec"]["runtimeClassName"].as_str() {
            let class = context.client.get(&RUNTIME_CLASSES, "", name).await;
            let class = class.map_err(|error| failed(error.to_string()))?;
            runtime_handler += object::text(&class, "handler");
        }
        if self.sandbox_attempt > 0 {
            let message = "Pod sandbox changed, it will be killed and re-created.";
            self.record(None, "Normal", "SandboxChanged", message);
        }
        let dns = spec::dns::config(&context.config, &self.pod, &|reason, message| {
            self.record(None, "Warning", reason, message);
        });
        let dns = dns.map_err(failed)?;
        let config = spec::sandbox::config(context, &self.pod, self.sandbox_attempt, dns);
        let request = v1::RunPodSandboxRequest {
            config: Some(config),
            runtime_handler,
        };
        let created = self.runtime().call(method::RUN_POD_SANDBOX, &request).await;
        created.map(drop).map_err(|e| failed(cri::describe(e)))
    }

    /// Starts the Pod over in the same sandbox if a container's `restartPolicyRules` say so.
    async fn apply_restart_all_rule(&mut self, sandbox: &str) -> cri::Result<()> {
        let matches_rule = |one: &Container| {
            one.ran_in(sandbox) && one.rule_action() == Some("RestartAllContainers")
        };
        if !self.state.containers.iter().any(matches_rule) {
            return Ok(());
        }
        self.stop_containers(0).await?;
        self.observe().await?;
        for container in self
            .state
            .containers
            .iter_mut()
            .filter(|one| one.role != Role::Ephemeral)
        {
            if let Some(run) = &mut container.current {
                run.sandbox.clear();
                container.must_restart = true;
            }
        }
        Ok(())
    }

    /// Init containers run once in each sandbox, and hold up all but ephemeral containers.
    async fn sync_containers(&mut self, sandbox: &str) -> cri::Result<()> {
        let is_initialized = self
            .state
            .with_role(Role::Regular)
            .any(|one| one.ran_in(sandbox));
        let mut is_blocked = false;
        for index in 0..self.slots.len() {
            let container = &self.state.containers[index];
            let role = container.role;
            let is_wanted = match role {
                Role::Ephemeral => container.current.is_none(),
                _ if is_blocked => false,
                Role::Init => {
                    !(is_initialized
                        || container.ran_in(sandbox) && container.is_finished(&self.pod))
                }
                _ => !container.is_finished(&self.pod),
            };
            if container.running().is_some() {
                self.supervise(index);
            } else if is_wanted && !self.is_stopping() {
                self.start(index, sandbox).await?;
            }
            let container = &self.state.containers[index];
            is_blocked |= !is_initialized
                && match role {
                    Role::Init => !container.ran_in(sandbox) || container.exit_code() != Some(0),
                    _ => role == Role::Sidecar && !container.started,
                };
        }
        Ok(())
    }

    /// Stops a running container if its image was changed, a resize demands it, or a probe has failed.
    fn supervise(&mut self, index: usize) {
        let container = &self.state.containers[index];
        let Some(run) = container.running() else {
            return;
        };
        let failed = self.slots[index]
            .probes
            .as_ref()
            .and_then(|probes| probes.results().failed);
        let mut grace_seconds = Pod(&self.pod).grace_seconds();
        let (why, restarts) = if run.status.annotations.get(spec::container::HASH)
            != Some(&spec::container::hash(&container.spec))
        {
            ("definition changed".to_owned(), true)
        } else if container.needs_restart_to_resize(&self.pod) {
            ("resize requires restart".to_owned(), true)
        } else if let Some(kind) = failed {
            let probe = kind.spec(&container.spec);
            grace_seconds = probe["terminationGracePeriodSeconds"]
                .as_u64()
                .unwrap_or(grace_seconds);
            (
                format!("failed {} probe", kind.name()),
                container.restart_policy(&self.pod) != RestartPolicy::Never,
            )
        } else {
            return;
        };
        let name = container.name();
        let is_last = (self.state.with_role(Role::Regular))
            .all(|other| other.name() == name || other.is_finished(&self.pod));
        let message = match container.role {
            Role::Init | Role::Sidecar => format!("Init container {name} {why}"),
            _ if restarts => format!("Container {name} {why}, will be restarted"),
            _ if is_last => format!("Stopping container {name}"),
            _ => format!("Container {name} {why}"),
        };
        let target = self.target(index, &run.status.id);
        self.state.containers[index].must_restart = restarts;
        let stopping = &mut self.slots[index].stopping;
        // If an earlier attempt has ended, it failed.
        stopping.try_join_next();
        if stopping.is_empty() {
            stopping.spawn(async move {
                drop(super::stop::kill(&target, &message, grace_seconds).await)
            });
        }
        self.sync_in(super::SLOW_RETRY);
    }
}
