//! Stops containers, and tears a Pod down.

use std::time::Duration;

use cri::{method, v1};
use futures_util::future::join_all;
use kube_api::object;
use kube_client::Pod;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use super::{RETRY, Report, Worker};
use crate::{
    action::Target,
    manifest,
    runtime::{self, call_with_id},
    state::{Reason, Role},
};

/// What a container gets between SIGTERM and SIGKILL, however little of its grace period is left.
const MIN_GRACE_SECONDS: u64 = 2;
/// How long a static Pod's containers outlast it, so that `crictl logs` shows why it failed. The
/// real kubelet collects garbage once a minute.
const STATIC_POD_RETENTION: Duration = Duration::from_secs(60);

/// Runs a container's `preStop` hook and stops it. `message` is for the event.
pub(crate) async fn kill(target: &Target, message: &str, grace_seconds: u64) -> cri::Result<()> {
    let began = Instant::now();
    pre_stop(target, message, grace_seconds).await;
    stop_container(target, began, grace_seconds).await
}

async fn pre_stop(target: &Target, message: &str, grace_seconds: u64) {
    target.record("Normal", "Killing", message);
    if grace_seconds > 0 {
        let own = target.clone();
        let mut hook = JoinSet::new();
        hook.spawn(async move { own.hook("preStop", "PreStopHook").await });
        let _ = timeout(Duration::from_secs(grace_seconds), hook.join_next()).await;
        // A command that is still running ends with its container, and then reports its failure.
        if target.spec["lifecycle"]["preStop"]["exec"].is_object() {
            hook.detach_all();
        }
    }
}

async fn stop_container(target: &Target, began: Instant, grace_seconds: u64) -> cri::Result<()> {
    let timeout = grace_seconds
        .saturating_sub(began.elapsed().as_secs())
        .max(MIN_GRACE_SECONDS) as i64;
    let request = v1::StopContainerRequest {
        container_id: target.id.clone(),
        timeout,
    };
    let runtime = &target.context.runtime;
    runtime.call(method::STOP_CONTAINER, &request).await?;
    Ok(())
}

/// Runs all hooks at once. Sidecars get their signal after the others have exited, last first.
async fn stop_in_order(
    others: Vec<(Target, String)>,
    sidecars: Vec<(Target, String)>,
    grace_seconds: u64,
) -> cri::Result<()> {
    let began = Instant::now();
    let (outcomes, _) = tokio::join!(
        join_all(
            others
                .iter()
                .map(|(target, message)| kill(target, message, grace_seconds))
        ),
        join_all(
            sidecars
                .iter()
                .map(|(target, message)| pre_stop(target, message, grace_seconds))
        ),
    );
    for (target, _) in sidecars.iter().rev() {
        stop_container(target, began, grace_seconds).await?;
    }
    outcomes.into_iter().collect()
}

impl Worker {
    pub(super) fn stop_containers(
        &self,
        grace_seconds: u64,
    ) -> net::BoxFuture<'static, cri::Result<()>> {
        let (mut sidecars, mut others) = (Vec::new(), Vec::new());
        for (index, container) in self.state.containers.iter().enumerate() {
            if let Some(run) = container.running() {
                let group = if container.role == Role::Sidecar {
                    &mut sidecars
                } else {
                    &mut others
                };
                group.push((
                    self.target(index, &run.status.id),
                    format!("Stopping container {}", container.name()),
                ));
            }
        }
        Box::pin(stop_in_order(others, sidecars, grace_seconds))
    }

    /// Also stops those that aren't ready, which may still hold an address.
    pub(super) async fn stop_sandboxes(&mut self) -> cri::Result<()> {
        for sandbox in &self.sandboxes {
            call_with_id(self.runtime(), method::STOP_POD_SANDBOX, &sandbox.id).await?;
        }
        self.observe().await
    }

    /// Stops the whole Pod for good, and reports its final status.
    pub(super) async fn terminate(&mut self) -> cri::Result<()> {
        let mut requested = self.grace_seconds.clone();
        loop {
            self.refresh_spec();
            self.observe().await?;
            // Sidecars may take long, so show that the others have exited.
            let mut containers = self.state.containers.iter();
            if !self.is_stopping() && containers.any(|one| one.running().is_some()) {
                self.report();
            }
            let own = match self.state.failure {
                Some((Reason::Evicted, _)) => {
                    (self.eviction.borrow().as_ref()).map_or(0, |one| one.grace_seconds)
                }
                _ => Pod(&self.pod).grace_seconds(),
            };
            let grace_seconds = requested.borrow_and_update().unwrap_or(own);
            let stopping = self.stop_containers(grace_seconds);
            tokio::select! {
                stopped = stopping => break stopped?,
                () = self.report_readiness() => {}
                Ok(()) = requested.changed() => {}
            }
        }
        self.stop_sandboxes().await?;
        for container in &mut self.state.containers {
            container.waiting = None;
        }
        // A static Pod may come back with the same UID and the same mirror.
        self.state.is_terminated = !(manifest::is_static(&self.pod) && self.is_stopping());
        self.report();
        Ok(())
    }

    /// Reports what the readiness probes of a terminating Pod find. Never returns.
    async fn report_readiness(&mut self) {
        loop {
            self.wake.notified().await;
            for index in 0..self.slots.len() {
                let was_ready = self.state.containers[index].ready;
                self.observe_probes(index);
                if self.state.containers[index].ready != was_ready {
                    self.report();
                }
            }
        }
    }

    /// Removes a terminated Pod from the runtime, and tells the sync loop.
    pub(super) async fn remove(&self) {
        let report = || {
            drop(self.reports.send(Report::Stopped {
                uid: object::uid(&self.pod).into(),
            }))
        };
        let is_static = manifest::is_static(&self.pod);
        if is_static {
            report();
            sleep(STATIC_POD_RETENTION).await;
        }
        while let Err(error) = self.remove_sandboxes().await {
            self.log_error(&cri::describe(error));
            sleep(RETRY).await;
        }
        if !is_static {
            report();
        }
    }

    async fn remove_sandboxes(&self) -> cri::Result<()> {
        let client = self.runtime();
        let (sandboxes, containers) = runtime::list(client, Some(object::uid(&self.pod))).await?;
        // If the Pod has come back, all of this belongs to its new worker.
        if manifest::is_static(&self.pod)
            && sandboxes
                .iter()
                .any(|new| self.sandboxes.iter().all(|old| old.id != new.id))
        {
            return Ok(());
        }
        for container in containers.iter().chain(&self.containers) {
            self.log(container).remove();
        }
        let _ = std::fs::remove_dir_all(self.context.paths.log_dir(&self.pod));
        for sandbox in sandboxes {
            call_with_id(client, method::REMOVE_POD_SANDBOX, &sandbox.id).await?;
        }
        Ok(())
    }
}
