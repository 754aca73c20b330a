//! What all handlers share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cri::v1::*;
use cri::{Result, Status};
use net::BoxFuture;
use parking_lot::{Condvar, Mutex, RwLock};
use prost::Message as _;
use sandbox::container::{Container as Task, CpuCounter, Launcher, PodNamespaces};
use tokio::sync::mpsc;

use crate::cni;
use crate::config::{CRI, Config};
use crate::log::Context as _;
use crate::records::{Container, Pod, Table, now_nanos};

/// A subscriber that falls this far behind is disconnected.
const EVENT_BACKLOG: usize = 1000;

pub(crate) struct Runtime {
    pub config: Config,
    pub pods: Table<Pod>,
    pub containers: Table<Container>,
    /// The processes of running containers, and the pause processes of sandboxes, by their IDs.
    pub tasks: Launcher,
    pub images: image::Store,
    /// Shared while an image's tree is in use without a record saying so; exclusive for pruning.
    pub trees: RwLock<()>,
    /// The CPU time of each container that has been measured.
    pub cpu_samples: Mutex<BTreeMap<String, CpuCounter>>,
    subscribers: Mutex<Vec<mpsc::Sender<Vec<u8>>>>,
    locked: Mutex<BTreeSet<String>>,
    unlocked: Condvar,
}

/// See [`Runtime::lock`].
pub(crate) struct Guard<'a>(&'a Runtime, String);

impl Drop for Guard<'_> {
    fn drop(&mut self) {
        self.0.locked.lock().remove(&self.1);
        self.0.unlocked.notify_all();
    }
}

impl Runtime {
    pub(crate) fn load(config: Config) -> Result<Runtime> {
        let tasks = config.state.join("io.containerd.runtime.v2.task/k8s.io");
        Ok(Runtime {
            pods: Table::load("sandbox", config.root.join(CRI).join("sandboxes"))?,
            containers: Table::load("container", config.root.join(CRI).join("containers"))?,
            tasks: Launcher::new(&tasks).failed_to("load tasks")?,
            images: image::Store::new(config.root.join("images")),
            config,
            trees: RwLock::default(),
            cpu_samples: Mutex::default(),
            subscribers: Mutex::default(),
            locked: Mutex::default(),
            unlocked: Condvar::new(),
        })
    }

    /// Blocks until nobody else holds `key`. Every change to a sandbox or one of its containers
    /// holds the sandbox's ID, and reads the record only after that. Readers need no lock.
    pub(crate) fn lock(&self, key: &str) -> Guard<'_> {
        let mut locked = self.locked.lock();
        while !locked.insert(key.to_owned()) {
            self.unlocked.wait(&mut locked);
        }
        Guard(self, key.to_owned())
    }

    pub(crate) fn lock_pod(&self, id: &str) -> Result<(Guard<'_>, Pod)> {
        let id = &self.pods.get(id)?.id;
        Ok((self.lock(id), Pod::clone(&*self.pods.get(id)?)))
    }

    pub(crate) fn lock_container(&self, id: &str) -> Result<(Guard<'_>, Container)> {
        let found = self.containers.get(id)?;
        Ok((
            self.lock(&found.pod_id),
            Container::clone(&*self.containers.get(found.id())?),
        ))
    }

    pub(crate) fn containers_of(&self, pod_id: &str) -> Vec<Arc<Container>> {
        let mut containers = self.containers.list();
        containers.retain(|container| container.pod_id == pod_id);
        containers
    }

    /// The task of a container that must be running.
    pub(crate) fn running_task(&self, id: &str) -> Result<Task> {
        let container = self.containers.get(id)?;
        if !container.is_running() {
            let state = container.status.state().as_str_name();
            return Err(Status::unknown(format!("container is in {state} state")));
        }
        self.tasks.open(container.id()).failed_to("load task")
    }

    /// The main process of a container or a sandbox, while it runs.
    pub(crate) fn pid(&self, id: &str) -> Option<i32> {
        self.tasks.open(id).ok()?.pid()
    }

    pub(crate) fn namespaces(&self, pod: &Pod) -> PodNamespaces {
        let modes = pod.modes();
        PodNamespaces {
            dir: self.config.state.join(CRI).join("sandboxes").join(&pod.id),
            network: (modes.network() != NamespaceMode::Node).then(|| pod.netns().into()),
            host_ipc: modes.ipc() == NamespaceMode::Node,
        }
    }

    /// False after a stop, a reboot, or the death of its pause process.
    pub(crate) fn is_ready(&self, pod: &Pod) -> bool {
        pod.is_up
            && self.namespaces(pod).dir.exists()
            && (pod.modes().pid() != NamespaceMode::Pod || self.pid(&pod.id).is_some())
    }

    pub(crate) fn require_ready(&self, pod: &Pod) -> Result<()> {
        if self.is_ready(pod) {
            return Ok(());
        }
        Err(Status::unknown(format!(
            "sandbox container {:?} is not running",
            pod.id
        )))
    }

    pub(crate) fn pod_state(&self, pod: &Pod) -> i32 {
        if self.is_ready(pod) {
            PodSandboxState::SandboxReady.into()
        } else {
            PodSandboxState::SandboxNotready.into()
        }
    }

    pub(crate) fn pod_status(&self, pod: &Pod) -> PodSandboxStatus {
        let mut ips = cni::addresses(&pod.network_result).into_iter();
        PodSandboxStatus {
            id: pod.id.clone(),
            metadata: pod.config.metadata.clone(),
            state: self.pod_state(pod),
            created_at: pod.created_at,
            network: Some(PodSandboxNetworkStatus {
                ip: ips.next().unwrap_or_default(),
                additional_ips: ips.map(|ip| PodIp { ip }).collect(),
            }),
            linux: Some(LinuxPodSandboxStatus {
                namespaces: Some(Namespace {
                    options: Some(pod.modes()),
                }),
            }),
            labels: pod.config.labels.clone(),
            annotations: pod.config.annotations.clone(),
            runtime_handler: pod.handler.clone(),
        }
    }

    pub(crate) fn container_statuses(&self, pod_id: &str) -> Vec<ContainerStatus> {
        self.containers_of(pod_id)
            .iter()
            .map(|container| container.status.clone())
            .collect()
    }

    /// All events from now on, encoded.
    pub(crate) fn subscribe(&self) -> mpsc::Receiver<Vec<u8>> {
        let (sender, events) = mpsc::channel(EVENT_BACKLOG);
        self.subscribers.lock().push(sender);
        events
    }

    /// Announces a change to the container or sandbox `id`.
    pub(crate) fn publish(&self, id: &str, pod_id: &str, kind: ContainerEventType) {
        if self.subscribers.lock().is_empty() {
            return;
        }
        let event = ContainerEventResponse {
            container_id: id.to_owned(),
            container_event_type: kind.into(),
            created_at: now_nanos(),
            pod_sandbox_status: self.pods.get(pod_id).ok().map(|pod| self.pod_status(&pod)),
            containers_statuses: self.container_statuses(pod_id),
        };
        self.subscribers
            .lock()
            .retain(|subscriber| subscriber.try_send(event.encode_to_vec()).is_ok());
    }
}

/// Compiles tokio's task machinery once instead of once for each future.
pub(crate) fn spawn(task: BoxFuture<'static, ()>) {
    tokio::spawn(task);
}

/// Runs `work` on the blocking pool. It finishes even if the caller gives up.
pub(crate) async fn blocking<T: Send + 'static>(
    work: Box<dyn FnOnce() -> Result<T> + Send>,
) -> Result<T> {
    let (sender, result) = tokio::sync::oneshot::channel();
    let job: Box<dyn FnOnce() + Send> = Box::new(|| drop(sender.send(work())));
    tokio::task::spawn_blocking(job);
    result.await.failed_to("finish the request")?
}
