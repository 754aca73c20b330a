//! The Pod worker. Each sync asks the runtime what exists, does what is missing, and reports the
//! status. The kubelet keeps no checkpoint: after a restart, the first sync finds the containers.

mod disk;
mod observe;
mod pull;
mod resize;
mod start;
mod stop;
mod sync;

use std::{sync::Arc, time::Duration};

use cri::v1;
use kube_api::object;
use kube_client::Pod;
use serde_json::Value;
use tokio::{
    sync::{Notify, mpsc, watch},
    task::JoinSet,
    time::Instant,
};

use crate::{
    action::Target,
    context::Context,
    eviction::Eviction,
    probe::Probes,
    state::{self, Applied, Container, PodState},
    volumes::{self, Volumes},
};

/// How often a Pod is synced when nothing happens: the real kubelet's `syncFrequency`.
const RESYNC: Duration = Duration::from_secs(60);
/// How often the size of its logs and its limits on disk space are checked.
const DISK_CHECK_PERIOD: Duration = Duration::from_secs(10);
/// The delay before retrying what has failed.
const RETRY: Duration = Duration::from_secs(1);
/// The same for resizing or stopping a container.
const SLOW_RETRY: Duration = Duration::from_secs(10);

/// A message to the sync loop.
pub(crate) enum Report {
    Status {
        uid: String,
        status: Value,
    },
    /// The Pod has been torn down as requested.
    Stopped {
        uid: String,
    },
    /// An attempt to create a mirror Pod has finished; `retry` asks for a retry.
    MirrorCreated {
        name: String,
        retry: bool,
    },
}

/// The sync loop's end of a worker.
pub(crate) struct Handle {
    pod: watch::Sender<Arc<Value>>,
    deferral: watch::Sender<Option<String>>,
    grace_seconds: watch::Sender<Option<u64>>,
    eviction: watch::Sender<Option<Eviction>>,
    wake: Arc<Notify>,
}

impl Handle {
    /// Starts a worker. With `grace_seconds`, it only tears the Pod down.
    pub(crate) fn spawn(
        context: Arc<Context>,
        pod: Arc<Value>,
        grace_seconds: Option<u64>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        let handle = Self {
            pod: watch::Sender::new(pod.clone()),
            deferral: watch::Sender::new(None),
            grace_seconds: watch::Sender::new(grace_seconds),
            eviction: watch::Sender::new(None),
            wake: Arc::default(),
        };
        let host_ip = context.config.address.to_string();
        let pod_ip = if Pod(&pod).uses_host_network() {
            &host_ip
        } else {
            Pod(&pod).ip()
        };
        let (mounted, volumes) = watch::channel(None);
        let worker = Worker {
            state: PodState {
                pod_ip: pod_ip.into(),
                host_ip,
                ..PodState::default()
            },
            status: pod["status"].clone(),
            pods: handle.pod.subscribe(),
            deferral: handle.deferral.subscribe(),
            has_resize_begun: false,
            grace_seconds: handle.grace_seconds.subscribe(),
            eviction: handle.eviction.subscribe(),
            wake: handle.wake.clone(),
            slots: Vec::new(),
            sandboxes: Vec::new(),
            containers: Vec::new(),
            sandbox_attempt: 0,
            sandbox_failures: 0,
            sandbox_retry_at: None,
            next_sync: Instant::now(),
            context,
            pod,
            reports,
            volumes,
        };
        tokio::spawn(Box::pin(worker.run(mounted)));
        handle
    }

    /// Passes on a new version of the Pod, and why it lacks the resources that it asks for. The echo
    /// of its own status doesn't wake the worker.
    pub(crate) fn update(&self, pod: Arc<Value>, deferral: Option<String>) {
        let is_deferral_new = self.deferral.send_replace(deferral) != *self.deferral.borrow();
        let is_deferred = self.deferral.borrow().is_some();
        self.pod.send_if_modified(|old| {
            let matters = is_deferral_new
                || is_deferred && old["metadata"]["generation"] != pod["metadata"]["generation"]
                || !object::list(&pod, "spec.readinessGates").is_empty()
                || ["spec", "metadata.labels", "metadata.annotations"]
                    .iter()
                    .any(|path| object::at(old, path) != object::at(&pod, path));
            *old = pod;
            matters
        });
    }

    /// Tears the Pod down. A later call can only shorten the grace period.
    pub(crate) fn stop(&self, grace_seconds: u64) {
        if self
            .grace_seconds
            .borrow()
            .is_none_or(|old| grace_seconds < old)
        {
            self.grace_seconds.send_replace(Some(grace_seconds));
        }
    }

    /// Makes the Pod fail. It stays in the API.
    pub(crate) fn evict(&self, eviction: Eviction) {
        self.eviction.send_replace(Some(eviction));
        self.wake();
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.grace_seconds.borrow().is_some()
    }

    /// Makes the worker look at the runtime.
    pub(crate) fn wake(&self) {
        self.wake.notify_one();
    }
}

/// The worker's bookkeeping for one container.
#[derive(Default)]
struct Slot {
    probes: Option<Probes>,
    /// Holds the task that is stopping it, if any.
    stopping: JoinSet<()>,
    /// How long after its exit it may restart.
    restart_delay: Duration,
    pull: pull::State,
    /// No start is attempted before this.
    retry_at: Option<Instant>,
    /// How many attempts in a row have failed before it was created.
    failures: u32,
}

struct Worker {
    context: Arc<Context>,
    reports: mpsc::UnboundedSender<Report>,
    pods: watch::Receiver<Arc<Value>>,
    /// Why the node has no room for the Pod's new resources.
    deferral: watch::Receiver<Option<String>>,
    /// Whether the end of a resize is still to be recorded.
    has_resize_begun: bool,
    /// Set once the Pod is to be torn down.
    grace_seconds: watch::Receiver<Option<u64>>,
    /// Set once the Pod must go because the node is under pressure.
    eviction: watch::Receiver<Option<Eviction>>,
    wake: Arc<Notify>,
    /// `None` until all are ready.
    volumes: watch::Receiver<Option<Volumes>>,
    pod: Arc<Value>,
    state: PodState,
    /// Parallel to `state.containers`.
    slots: Vec<Slot>,
    /// As last reported.
    status: Value,
    /// What the runtime has of this Pod, newest first.
    sandboxes: Vec<v1::PodSandbox>,
    containers: Vec<v1::Container>,
    /// The number of the next sandbox.
    sandbox_attempt: u32,
    sandbox_failures: u32,
    sandbox_retry_at: Option<Instant>,
    next_sync: Instant,
}

impl Worker {
    async fn run(mut self, mounted: watch::Sender<Option<Volumes>>) {
        let mut volume_manager = JoinSet::new();
        if !state::is_terminal(&self.status) && !self.is_stopping() {
            volume_manager.spawn(volumes::manage(
                self.context.clone(),
                self.pods.clone(),
                mounted,
            ));
            self.keep_running().await;
        }
        while let Err(error) = self.terminate().await {
            self.log_error(&cri::describe(error));
            tokio::time::sleep(RETRY).await;
        }
        volume_manager.shutdown().await;
        let (context, pod) = (self.context.clone(), self.pod.clone());
        let _ = tokio::task::spawn_blocking(move || volumes::tear_down(&context.paths, &pod)).await;
        // A Pod that has finished keeps its containers and logs until it is deleted.
        if self.grace_seconds.wait_for(Option::is_some).await.is_ok() {
            self.remove().await;
        }
    }

    /// Syncs until the Pod has finished or is to be torn down.
    async fn keep_running(&mut self) {
        while !self.is_stopping() {
            self.next_sync = Instant::now() + RESYNC;
            if let Err(error) = self.sync().await {
                // The runtime's return wakes all workers anyway.
                if error.code() != cri::Code::Unavailable {
                    self.sync_in(RETRY);
                }
                self.log_error(&cri::describe(error));
            }
            if self.state.is_finished(&self.pod) {
                return;
            }
            self.wait_for_work().await;
        }
    }

    async fn wait_for_work(&mut self) {
        loop {
            tokio::select! {
                () = self.wake.notified() => return,
                Ok(()) = self.pods.changed() => return,
                Ok(()) = self.volumes.changed() => return,
                Ok(()) = self.grace_seconds.changed() => return,
                () = tokio::time::sleep_until(self.next_sync) => return,
                () = self.context.clock.tick(DISK_CHECK_PERIOD) => {}
            }
            if self.has_log_to_rotate() || self.exceeded_disk_limit().await.is_some() {
                return;
            }
        }
    }

    fn runtime(&self) -> &cri::Client {
        &self.context.runtime
    }

    fn is_stopping(&self) -> bool {
        self.grace_seconds.borrow().is_some()
    }

    /// Runs something that may take long, but gives up when the Pod is to be torn down.
    async fn unless_stopped<T>(
        &self,
        work: impl Future<Output = Result<T, String>>,
    ) -> Result<T, String> {
        let mut grace_seconds = self.grace_seconds.clone();
        tokio::select! {
            outcome = work => outcome,
            Ok(_) = grace_seconds.wait_for(Option::is_some) => Err("context canceled".into()),
        }
    }

    fn sync_in(&mut self, delay: Duration) {
        self.next_sync = self.next_sync.min(Instant::now() + delay);
    }

    /// Whether `time` has come. If not, schedules a sync for then.
    fn is_due(&mut self, time: Option<Instant>) -> bool {
        let pending = time.filter(|time| *time > Instant::now());
        self.next_sync = pending.unwrap_or(self.next_sync).min(self.next_sync);
        pending.is_none()
    }

    /// Takes over the latest version of the Pod, which may have new images, resources or ephemeral
    /// containers.
    fn refresh_spec(&mut self) {
        let new = self.pods.borrow_and_update().clone();
        let old = std::mem::replace(&mut self.pod, new);
        self.state.resize_deferral = self.deferral.borrow().clone();
        self.has_resize_begun |= old["spec"]["resources"] != self.pod["spec"]["resources"];
        for (role, spec) in state::specs(&self.pod) {
            let mut known = self.state.containers.iter();
            let Some(index) = known.position(|one| one.spec["name"] == spec["name"]) else {
                let mut container = Container {
                    role,
                    spec: spec.clone(),
                    applied: Applied::new(&old, spec),
                    ..Container::default()
                };
                // An earlier kubelet may have started it.
                if let Some(resources) = container.reported(&self.status).get("resources") {
                    container.applied.resources = resources.clone();
                }
                self.state.containers.push(container);
                self.slots.push(Slot::default());
                continue;
            };
            let (container, slot) = (&mut self.state.containers[index], &mut self.slots[index]);
            if container.spec["image"] != spec["image"] {
                (slot.restart_delay, slot.pull, slot.retry_at, slot.failures) = Default::default();
            }
            let [before, now] = [(&old, &container.spec), (&self.pod, spec)]
                .map(|(pod, spec)| Applied::new(pod, spec));
            if !before.differences(&now).is_empty() {
                (slot.restart_delay, slot.retry_at) = Default::default();
                self.has_resize_begun = true;
            }
            container.spec.clone_from(spec);
        }
    }

    /// Sends the status if it has changed. A terminal status is never changed.
    fn report(&mut self) {
        if self.state.is_between_runs() {
            return;
        }
        let now = self.context.clock.rfc3339();
        let status = self.state.status(&self.pod, &self.status, &now);
        if status != self.status && !state::is_terminal(&self.status) {
            self.status = status.clone();
            let _ = self.reports.send(Report::Status {
                uid: object::uid(&self.pod).into(),
                status,
            });
        }
    }

    /// Records an event about a container or, with `None`, about the Pod.
    fn record(&self, index: Option<usize>, kind: &str, reason: &str, message: &str) {
        let container = index.map_or("", |index| self.state.containers[index].name());
        self.context
            .recorder
            .record(&self.pod, container, kind, reason, message);
    }

    /// The line that people look for with `journalctl -u kubelet`.
    fn log_error(&self, error: &str) {
        component::log::error_s(
            "pod_workers.go",
            "Error syncing pod, skipping",
            &[
                ("err", error),
                ("pod", &object::key(&self.pod)),
                ("podUID", object::uid(&self.pod)),
            ],
        );
    }

    fn target(&self, index: usize, id: &str) -> Target {
        Target {
            context: self.context.clone(),
            pod: self.pod.clone(),
            spec: self.state.containers[index].spec.clone(),
            id: id.into(),
            address: self.state.pod_ip.clone(),
        }
    }
}
