//! The sync loop: gives each Pod from the manifests and from the API a worker.

mod admission;
mod mirror;
mod resize;

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use component::log;
use kube_api::{object, resources};
use kube_client::{Change, Phase, Pod};
use serde_json::Value;
use tokio::sync::{mpsc, watch};

use crate::{
    context::Context,
    eviction::{self, Conditions, Eviction},
    manifest::{CONFIG_MIRROR, CONFIG_SOURCE, is_static},
    pods::Pods,
    status::StatusUpdate,
    worker::{Handle, Report},
};

/// A Pod that has a worker, or had one and is still in the API.
struct Entry {
    /// With the resources that are allocated to it.
    pod: Arc<Value>,
    resize: Option<resize::Pending>,
    /// The worker's latest report; null before the first.
    status: Value,
    worker: Handle,
    /// Whether the worker has torn the Pod down.
    is_stopped: bool,
    /// Whether its source no longer has it.
    is_gone: bool,
}

impl Entry {
    fn status(&self) -> &Value {
        if self.status.is_null() {
            &self.pod["status"]
        } else {
            &self.status
        }
    }
}

/// The loop's state.
pub(crate) struct Kubelet {
    context: Arc<Context>,
    reports: mpsc::UnboundedSender<Report>,
    statuses: mpsc::UnboundedSender<StatusUpdate>,
    /// Empty until the node is registered.
    node_uid: watch::Receiver<String>,
    pressure: watch::Receiver<Conditions>,
    published: Pods,
    /// By UID; a static Pod's is its hash.
    pods: HashMap<String, Entry>,
    /// Static Pods waiting for another Pod of the same name to stop. They start in arrival order.
    pending: Vec<Value>,
    /// An earlier kubelet's Pods, until their source has said whether it still has them.
    leftovers: Vec<Value>,
    /// Mirror Pods that the API has, by namespace/name.
    mirrors: HashMap<String, Value>,
    /// Mirror Pods that are being created.
    creating_mirrors: HashSet<String>,
    /// The UIDs of the API's Pods that were not admitted.
    rejected: HashSet<String>,
    /// Whether the first Pod list has arrived from the API.
    listed: bool,
}

/// Starts the tasks that feed the loop, and runs it forever.
pub(crate) async fn run(context: Arc<Context>, published: Pods, leftovers: Vec<Value>) {
    let (reports, mut reported) = mpsc::unbounded_channel();
    let mut manifests = watch_manifests(&context);
    let (changes, mut changed) = mpsc::unbounded_channel();
    let (exits, mut exited) = mpsc::unbounded_channel();
    let (statuses, updates) = mpsc::unbounded_channel();
    let (registered, node_uid) = watch::channel(String::new());
    let (measured, pressure) = watch::channel(None);
    let (orders, mut evictions) = mpsc::unbounded_channel();
    let Context {
        config,
        client,
        runtime,
        ..
    } = &*context;
    tokio::spawn(crate::runtime::watch_events(runtime.clone(), exits));
    tokio::spawn(crate::pods::watch_pods(
        client.clone(),
        config.node.clone(),
        changes,
    ));
    tokio::spawn(crate::status::run(client.clone(), updates));
    tokio::spawn(eviction::run(
        context.clone(),
        published.clone(),
        measured,
        orders,
    ));
    tokio::spawn(crate::node::run(
        context.clone(),
        pressure.clone(),
        registered,
    ));
    log::info_s("kubelet.go", "Starting kubelet main sync loop", &[]);
    let mut kubelet = Kubelet {
        context,
        reports,
        statuses,
        node_uid,
        pressure,
        published,
        leftovers,
        pods: HashMap::new(),
        pending: Vec::new(),
        mirrors: HashMap::new(),
        creating_mirrors: HashSet::new(),
        rejected: HashSet::new(),
        listed: false,
    };
    kubelet.set_static(manifests.recv().await.unwrap_or_default());
    loop {
        tokio::select! {
            Some(pods) = manifests.recv() => kubelet.set_static(pods),
            Some(change) = changed.recv() => {
                kubelet.check_affinity(&change).await;
                kubelet.handle_change(change);
            }
            Some(report) = reported.recv() => kubelet.handle_report(report),
            Some(uid) = exited.recv() => kubelet.wake(uid.as_deref()),
            Some(eviction) = evictions.recv() => kubelet.evict(eviction),
            Ok(()) = kubelet.node_uid.changed() => kubelet.sync_mirrors(),
        }
        kubelet.retry_resizes();
    }
}

/// Yields the static Pods whenever they may have changed; nothing if there is no directory for them.
fn watch_manifests(context: &Context) -> mpsc::UnboundedReceiver<Vec<Value>> {
    let (config, (files, manifests)) = (&context.config, mpsc::unbounded_channel());
    if !config.manifests.as_os_str().is_empty() {
        let path = config.manifests.to_string_lossy();
        log::info_s("kubelet.go", "Adding static pod path", &[("path", &path)]);
        tokio::spawn(crate::files::watch(
            config.manifests.clone(),
            config.node.clone(),
            config.file_check,
            context.clock,
            files,
        ));
    }
    log::info_s("kubelet.go", "Adding apiserver pod source", &[]);
    manifests
}

impl Kubelet {
    fn evict(&self, eviction: Eviction) {
        if let Some(entry) = self.pods.get(&eviction.uid) {
            entry.worker.evict(eviction);
        }
    }

    /// Wakes one worker, or all.
    fn wake(&self, uid: Option<&str>) {
        for (own, entry) in &self.pods {
            if uid.is_none_or(|uid| uid == own) {
                entry.worker.wake();
            }
        }
    }

    /// Replaces the set of static Pods.
    fn set_static(&mut self, pods: Vec<Value>) {
        self.retain(true, &pods);
        self.pending.retain(|pod| contains(&pods, pod));
        // Of several manifests with one name, the first gets to run.
        self.stop_leftovers(true, &|left| {
            let first = pods
                .iter()
                .find(|pod| object::key(pod) == object::key(left));
            first.is_some_and(|pod| object::uid(pod) == object::uid(left))
        });
        self.leftovers.retain(|left| !contains(&pods, left));
        for pod in pods {
            let runs = self
                .pods
                .get(object::uid(&pod))
                .is_some_and(|entry| !entry.is_gone);
            if !runs && !contains(&self.pending, &pod) {
                self.pending.push(pod);
            }
        }
        self.start_pending();
    }

    fn has_name(&self, name: &str) -> bool {
        self.pods
            .values()
            .any(|entry| object::key(&entry.pod) == name)
    }

    fn start_pending(&mut self) {
        for pod in std::mem::take(&mut self.pending) {
            if self.has_name(&object::key(&pod)) {
                self.pending.push(pod);
            } else {
                self.start(Arc::new(pod));
            }
        }
        self.sync_mirrors();
    }

    /// Stops the static Pods, or the others, that aren't in `wanted`.
    fn retain(&mut self, static_pods: bool, wanted: &[Value]) {
        let pods = self.pods.values().map(|entry| entry.pod.clone());
        for pod in pods
            .filter(|pod| is_static(pod) == static_pods && !contains(wanted, pod))
            .collect::<Vec<_>>()
        {
            self.remove(&pod);
        }
    }

    fn stop_leftovers(&mut self, static_pods: bool, is_wanted: &dyn Fn(&Value) -> bool) {
        for pod in std::mem::take(&mut self.leftovers) {
            if is_static(&pod) != static_pods {
                self.leftovers.push(pod);
            } else if !is_wanted(&pod) && !self.pods.contains_key(object::uid(&pod)) {
                self.spawn(Arc::new(pod), true);
            }
        }
    }

    fn start(&mut self, pod: Arc<Value>) {
        log_change("ADD", &pod);
        let allocated = resize::as_allocated(&pod).map_or_else(|| pod.clone(), Arc::new);
        if object::is_deleting(&pod)
            || Pod(&pod).is_finished()
            || self.admit(&allocated, is_static(&pod))
        {
            let resize = (!Arc::ptr_eq(&allocated, &pod)).then(|| resize::Pending {
                pod: pod.clone(),
                is_reported: false,
            });
            self.spawn(allocated, false);
            if let Some(entry) = self.pods.get_mut(object::uid(&pod)) {
                entry.resize = resize;
            }
            self.publish(object::uid(&pod));
        }
    }

    fn spawn(&mut self, pod: Arc<Value>, is_gone: bool) {
        let grace_seconds = (is_gone || object::is_deleting(&pod)).then(|| grace_seconds(&pod));
        let worker = Handle::spawn(
            self.context.clone(),
            pod.clone(),
            grace_seconds,
            self.reports.clone(),
        );
        self.pods.insert(
            object::uid(&pod).into(),
            Entry {
                pod,
                resize: None,
                status: Value::Null,
                worker,
                is_stopped: false,
                is_gone,
            },
        );
    }

    fn handle_report(&mut self, report: Report) {
        match report {
            Report::Status { uid, status } => {
                if let Some(entry) = self.pods.get_mut(&uid) {
                    entry.status = status;
                }
                self.publish(&uid);
                self.queue_status(&uid);
            }
            Report::Stopped { uid } => {
                if let Some(entry) = self.pods.get_mut(&uid) {
                    entry.is_stopped = true;
                }
                self.finish_termination(&uid);
            }
            Report::MirrorCreated { name, retry } => {
                self.creating_mirrors.remove(&name);
                if retry {
                    self.sync_mirrors();
                }
            }
        }
    }

    /// Shows a Pod to the kubelet's server.
    fn publish(&self, uid: &str) {
        if let Some(entry) = self.pods.get(uid).filter(|entry| !entry.is_gone) {
            let mut pod = (*entry.pod).clone();
            pod["status"] = entry.status().clone();
            self.published.insert(pod);
        }
    }

    /// Queues a Pod's status for the API.
    fn queue_status(&self, uid: &str) {
        let Some(entry) = self.pods.get(uid).filter(|entry| !entry.is_gone) else {
            return;
        };
        // A Pod that an etcd restore has brought back must not be reported as ended.
        let is_back = entry.worker.is_stopping() && !object::is_deleting(&entry.pod);
        let subject = if is_static(&entry.pod) {
            self.mirror_for(entry)
        } else {
            Some(&*entry.pod)
        };
        if let Some(subject) = subject
            && !is_back
            && (entry.is_stopped || !entry.status.is_null())
        {
            let _ = self.statuses.send(StatusUpdate {
                path: path(subject),
                uid: object::uid(subject).into(),
                status: entry.status().clone(),
                is_final: entry.is_stopped,
            });
        }
    }

    /// If a Pod has been torn down: completes its deletion, forgets it, or starts it again.
    fn finish_termination(&mut self, uid: &str) {
        let Some(entry) = self.pods.get(uid).filter(|entry| entry.is_stopped) else {
            return;
        };
        let pod = entry.pod.clone();
        if entry.is_gone {
            self.pods.remove(uid);
            self.start_pending();
            let name = object::key(&pod);
            if let Some(mirror) = self.mirrors.get(&name)
                && !self.has_name(&name)
            {
                self.delete(mirror, object::uid(mirror));
            }
        } else if !object::is_deleting(&pod) {
            self.pods.remove(uid);
            self.start(pod);
        } else if grace_seconds(&pod) > 0 || !Pod(&pod).is_finished() {
            self.queue_status(uid);
        }
    }

    fn handle_change(&mut self, change: Change) {
        match change {
            Change::Listed(mut pods) => {
                self.mirrors.clear();
                self.rejected.clear();
                self.retain(false, &pods);
                self.stop_leftovers(false, &|left| contains(&pods, left));
                // Older Pods are admitted first, because they may be running already.
                pods.sort_by_cached_key(|pod| {
                    object::text(pod, "metadata.creationTimestamp").to_owned()
                });
                for pod in pods {
                    let uid = object::uid(&pod).to_owned();
                    self.apply(pod);
                    // The API may have lost earlier status updates.
                    self.queue_status(&uid);
                }
                self.listed = true;
                self.sync_mirrors();
            }
            Change::Applied(pod) => self.apply(pod),
            Change::Deleted(pod) if object::annotation(&pod, CONFIG_MIRROR).is_empty() => {
                self.remove(&pod)
            }
            Change::Deleted(mirror) => {
                self.mirrors.remove(&object::key(&mirror));
                self.sync_mirrors();
            }
        }
    }

    /// Stops a Pod that its source no longer has.
    fn remove(&mut self, pod: &Value) {
        let uid = object::uid(pod);
        log_change("REMOVE", pod);
        self.rejected.remove(uid);
        self.published.remove(uid);
        if let Some(entry) = self.pods.get_mut(uid) {
            entry.is_gone = true;
            entry.worker.stop(grace_seconds(pod));
        }
        self.finish_termination(uid);
    }

    fn apply(&mut self, mut pod: Value) {
        if !object::annotation(&pod, CONFIG_MIRROR).is_empty() {
            return self.apply_mirror(pod);
        }
        object::set_annotation(&mut pod, CONFIG_SOURCE, "api");
        object::remove(&mut pod, "metadata.managedFields");
        let pod = Arc::new(pod);
        let uid = object::uid(&pod);
        self.update(&pod);
        let Some(entry) = self.pods.get_mut(uid) else {
            return self.start(pod);
        };
        entry.is_gone = false;
        if object::is_deleting(&pod) {
            entry.worker.stop(grace_seconds(&pod));
        }
        // Detect a status that was overwritten by a controller or an etcd restore.
        let ours = serde_json::json!({"status": entry.status()});
        let (ours, theirs) = (Pod(&ours), Pod(&pod));
        let differs = ours.phase() != theirs.phase() || ours.is_ready() != theirs.is_ready();
        if differs && !theirs.is_in(Phase::Pending) {
            self.queue_status(uid);
        }
        self.publish(uid);
        self.finish_termination(uid);
    }
}

/// Logs that a Pod has come or gone.
fn log_change(verb: &str, pod: &Value) {
    if log::is_enabled(2) {
        let source = if is_static(pod) { "file" } else { "api" };
        let name = object::key(pod);
        let text = format!("\"SyncLoop {verb}\" source={source:?} pods=[{name:?}]");
        log::info("kubelet.go", &text);
    }
}

fn contains(pods: &[Value], pod: &Value) -> bool {
    pods.iter()
        .any(|other| object::uid(other) == object::uid(pod))
}

fn grace_seconds(pod: &Value) -> u64 {
    pod["metadata"]["deletionGracePeriodSeconds"]
        .as_u64()
        .unwrap_or(Pod(pod).grace_seconds())
}

fn path(pod: &Value) -> String {
    resources::PODS.path(object::namespace(pod), object::name(pod))
}
