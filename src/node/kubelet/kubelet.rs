//! The sync loop: reconciles the Pods from manifests and from the API with those running here.

mod admission;
mod mirror;
mod questions;

pub use questions::Question;

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use kube_api::object;
use kube_api::resources;
use kube_client::Client;
use serde_json::Value;
use tokio::sync::{mpsc, watch};

use crate::{
    config::Config,
    ledger::{Ledger, Record, Sandbox},
    manifest::CONFIG_MIRROR,
    node::Known,
    pods::Change,
    state::{self, ContainerState, PodFacts},
    status::Push,
    worker::{self, Order, Shared, Told},
};

/// How often to garbage-collect deleted Pods.
const CLEAR_EVERY: Duration = Duration::from_secs(20);

/// A Pod that runs here.
struct Running {
    pod: Value,
    is_static: bool,
    states: Vec<ContainerState>,
    status: Value,
    pod_ip: String,
    started_at: String,
    sandbox: Sandbox,
    orders: mpsc::UnboundedSender<Order>,
    stopping: bool,
    /// Whether the Pod has been deleted from the API.
    gone: bool,
    /// Whether the Pod reappeared in the API while stopping, as after an etcd restore.
    back: bool,
}

impl Running {
    /// The Pod's record for the ledger.
    fn record(&self) -> Record {
        Record {
            metadata: object::at(&self.pod, "metadata").clone(),
            is_static: self.is_static,
            sandbox: self.sandbox.clone(),
            pod_ip: self.pod_ip.clone(),
            started_at: self.started_at.clone(),
            states: self.states.clone(),
            gone_at: 0,
        }
    }
}

/// The loop's state.
pub struct Kubelet {
    config: Config,
    client: Client,
    shared: Shared,
    statuses: mpsc::UnboundedSender<Push>,
    node: watch::Receiver<Known>,
    ledger: Ledger,
    /// By UID; a static Pod's is its hash.
    running: HashMap<String, Running>,
    /// Static Pods waiting for another Pod of the same name to stop. They start in arrival order.
    pending: Vec<Value>,
    /// Mirror Pods that the API has, by namespace/name.
    mirrors: HashMap<String, Value>,
    /// Mirror Pods that are being created.
    making: HashSet<String>,
    /// The UIDs of the API's Pods that were not admitted.
    rejected: HashSet<String>,
    /// Whether the first Pod list has arrived from the API.
    listed: bool,
    /// Whether the manifests have been read at least once.
    read: bool,
    next_ip: u8,
}

/// The loop's input channels.
pub struct Sources {
    pub files: mpsc::UnboundedReceiver<Vec<Value>>,
    pub changes: mpsc::UnboundedReceiver<Change>,
    pub told: mpsc::UnboundedReceiver<Told>,
    pub questions: mpsc::UnboundedReceiver<Question>,
}

/// The current time in RFC 3339 format.
fn now() -> String {
    kube_api::time::rfc3339(jiff::Timestamp::now().as_second())
}

impl Kubelet {
    pub fn new(
        config: Config,
        client: Client,
        shared: Shared,
        statuses: mpsc::UnboundedSender<Push>,
        node: watch::Receiver<Known>,
        ledger: Ledger,
    ) -> Self {
        Self {
            config,
            client,
            shared,
            statuses,
            node,
            ledger,
            running: HashMap::new(),
            pending: Vec::new(),
            mirrors: HashMap::new(),
            making: HashSet::new(),
            rejected: HashSet::new(),
            listed: false,
            read: false,
            next_ip: 2,
        }
    }

    /// Runs forever.
    pub async fn run(mut self, mut sources: Sources) {
        let mut clear = tokio::time::interval(CLEAR_EVERY);
        loop {
            tokio::select! {
                Some(pods) = sources.files.recv() => self.set_static(pods),
                Some(change) = sources.changes.recv() => {
                    self.check_affinity(&change).await;
                    self.change(change);
                }
                Some(told) = sources.told.recv() => self.told(told),
                Some(question) = sources.questions.recv() => self.answer(question),
                Ok(()) = self.node.changed() => self.make_mirrors(),
                _ = clear.tick() => {
                    self.ledger.clear_gone(jiff::Timestamp::now().as_second());
                }
            }
        }
    }

    /// Replaces the set of static Pods.
    fn set_static(&mut self, pods: Vec<Value>) {
        let wanted: Vec<&str> = pods.iter().map(object::uid).collect();
        let unwanted: Vec<String> = self
            .running
            .iter()
            .filter(|(uid, one)| one.is_static && !wanted.contains(&uid.as_str()))
            .map(|(uid, _)| uid.clone())
            .collect();
        for uid in unwanted {
            self.stop(&uid, None);
        }
        self.pending
            .retain(|pod| wanted.contains(&object::uid(pod)));
        for pod in pods {
            let uid = object::uid(&pod);
            let runs = self.running.get(uid).is_some_and(|one| !one.stopping);
            let waits = self.pending.iter().any(|other| object::uid(other) == uid);
            if runs || waits {
                continue;
            }
            let name = object::key(&pod);
            let taken = self
                .running
                .values()
                .any(|one| object::key(&one.pod) == name);
            if taken {
                self.pending.push(pod);
            } else {
                self.start(pod, true);
            }
        }
        if !self.read {
            self.read = true;
            self.ledger.end_strays(true);
        }
        self.make_mirrors();
    }

    fn start(&mut self, pod: Value, is_static: bool) {
        if !self.admit(&pod, is_static) {
            return;
        }
        let uid = object::uid(&pod).to_owned();
        let left = self.ledger.adopt(&uid).unwrap_or_default();
        let host_network = object::flag(&pod, "spec.hostNetwork");
        let pod_ip = match host_network {
            true => self.config.address.to_string(),
            false if left.pod_ip.is_empty() => self.new_ip(),
            false => left.pod_ip,
        };
        let (orders, receiver) = mpsc::unbounded_channel();
        let adopted = left.states;
        let worker = worker::run(
            uid.clone(),
            pod.clone(),
            adopted.clone(),
            self.shared.clone(),
            receiver,
        );
        tokio::spawn(worker);
        let known_start = [
            left.started_at.as_str(),
            object::text(&pod, "status.startTime"),
        ];
        let started_at = known_start.into_iter().find(|time| !time.is_empty());
        let sandbox = match left.sandbox.id.as_str() {
            "" => new_sandbox(&uid, u32::from(!adopted.is_empty())),
            _ => left.sandbox,
        };
        let running = Running {
            // Unchanged conditions keep their transition times.
            status: object::at(&pod, "status").clone(),
            started_at: started_at.map_or_else(now, str::to_owned),
            pod,
            is_static,
            states: adopted,
            pod_ip,
            sandbox,
            orders,
            stopping: false,
            gone: false,
            back: false,
        };
        self.running.insert(uid, running);
    }

    /// Allocates a free address in this node's Pod CIDR.
    fn new_ip(&mut self) -> String {
        let given = self.node.borrow().pod_cidr.clone();
        let network = match given.ends_with(".0/24") {
            true => given,
            false => crate::pod_network(self.config.address),
        };
        let prefix = network.trim_end_matches("0/24").to_owned();
        for _ in 0..253 {
            let ip = format!("{prefix}{}", self.next_ip);
            self.next_ip = match self.next_ip {
                254.. => 2,
                ip => ip + 1,
            };
            if !self.running.values().any(|one| one.pod_ip == ip) {
                return ip;
            }
        }
        // Not reached within a node's limit of 110 Pods.
        format!("{prefix}254")
    }

    fn stop(&mut self, uid: &str, grace: Option<u64>) {
        if let Some(one) = self.running.get_mut(uid)
            && !one.stopping
        {
            one.stopping = true;
            let _ = one.orders.send(Order::Stop { grace });
        }
    }

    fn told(&mut self, told: Told) {
        match told {
            Told::States { key, states } => self.note(&key, states),
            Told::Stopped { key } => self.stopped(&key),
            Told::MirrorMade { name, again } => {
                self.making.remove(&name);
                if again {
                    self.make_mirrors();
                }
            }
        }
    }

    fn note(&mut self, key: &str, states: Vec<ContainerState>) {
        let Some(one) = self.running.get_mut(key) else {
            return;
        };
        one.states = states;
        let facts = PodFacts {
            host_ip: self.config.address.to_string(),
            pod_ip: one.pod_ip.clone(),
            started_at: one.started_at.clone(),
            now: now(),
        };
        let record = one.record();
        let status = state::status(&one.pod, &one.states, &facts, &one.status);
        let changed = status != one.status;
        one.status = status;
        if changed {
            self.push(key);
        }
        self.ledger.note(key, record);
    }

    /// Queues a Pod's status for the API.
    fn push(&self, key: &str) {
        let Some(one) = self.running.get(key) else {
            return;
        };
        let uid = if one.is_static {
            match self.mirror_of(one) {
                Some(mirror) => object::uid(mirror),
                None => return,
            }
        } else {
            key
        };
        let push = Push {
            path: path(&one.pod),
            uid: uid.to_owned(),
            status: one.status.clone(),
        };
        let _ = self.statuses.send(push);
    }

    /// Fails a deleted Pod that has no terminal phase yet. A Job keeps its finalizer until then.
    fn report_terminal(&self, pod: &Value, mut status: Value) {
        let is_terminal = matches!(object::text(&status, "phase"), "Succeeded" | "Failed");
        if !is_terminal && !object::list(pod, "metadata.finalizers").is_empty() {
            status["phase"] = "Failed".into();
            let (path, uid) = (path(pod), object::uid(pod).to_owned());
            let _ = self.statuses.send(Push { path, uid, status });
        }
    }

    fn stopped(&mut self, key: &str) {
        self.ledger.forget(key);
        let Some(one) = self.running.remove(key) else {
            return;
        };
        if !one.is_static {
            if one.back {
                self.start(one.pod, false);
            } else if !one.gone {
                // All containers have stopped, so complete the deletion.
                self.report_terminal(&one.pod, one.status);
                self.delete(&one.pod, key);
            }
            return;
        }
        let name = object::key(&one.pod);
        let next = self
            .pending
            .iter()
            .position(|pod| object::key(pod) == name)
            .map(|at| self.pending.remove(at));
        match next {
            Some(successor) if self.admit(&successor, true) => self.start(successor, true),
            _ => {
                if let Some(mirror) = self.mirrors.get(&name) {
                    self.delete(mirror, object::uid(mirror));
                }
            }
        }
        self.make_mirrors();
    }

    fn change(&mut self, change: Change) {
        match change {
            Change::Listed(pods) => {
                self.mirrors.clear();
                self.rejected.clear();
                let listed: HashSet<&str> = pods.iter().map(object::uid).collect();
                let gone: Vec<String> = self
                    .running
                    .iter()
                    .filter(|(uid, one)| !one.is_static && !listed.contains(uid.as_str()))
                    .map(|(uid, _)| uid.clone())
                    .collect();
                for uid in gone {
                    self.vanished(&uid);
                }
                for pod in pods {
                    let uid = object::uid(&pod).to_owned();
                    let known = object::at(&pod, "status").clone();
                    self.apply(pod);
                    // The API may have lost earlier status updates.
                    if self
                        .running
                        .get(&uid)
                        .is_some_and(|one| !one.states.is_empty() && one.status != known)
                    {
                        self.push(&uid);
                    }
                }
                if !self.listed {
                    self.listed = true;
                    self.ledger.end_strays(false);
                }
                self.make_mirrors();
            }
            Change::Applied(pod) => self.apply(pod),
            Change::Deleted(pod) => {
                if object::annotation(&pod, CONFIG_MIRROR).is_empty() {
                    self.vanished(object::uid(&pod));
                } else {
                    self.mirrors.remove(&object::key(&pod));
                    self.make_mirrors();
                }
            }
        }
    }

    /// Stops a Pod that no longer exists in the API.
    fn vanished(&mut self, uid: &str) {
        self.rejected.remove(uid);
        if let Some(one) = self.running.get_mut(uid) {
            one.gone = true;
            one.back = false;
        }
        self.stop(uid, None);
    }

    fn apply(&mut self, pod: Value) {
        if !object::annotation(&pod, CONFIG_MIRROR).is_empty() {
            self.apply_mirror(pod);
            return;
        }
        let uid = object::uid(&pod).to_owned();
        let deleting = object::deleting(&pod);
        let Some(one) = self.running.get_mut(&uid) else {
            let phase = object::text(&pod, "status.phase");
            if deleting {
                // After our own deletion, the final status is already on its way.
                if phase == "Pending" || pod["metadata"]["deletionGracePeriodSeconds"] != 0 {
                    self.report_terminal(&pod, pod["status"].clone());
                }
                self.delete(&pod, &uid);
            } else if phase != "Succeeded" && phase != "Failed" {
                self.start(pod, false);
            }
            return;
        };
        let edited = one.pod["spec"] != pod["spec"];
        one.pod = pod;
        if one.stopping {
            one.back = !deleting;
            one.gone = false;
            return;
        }
        if deleting {
            let grace = object::int(&one.pod, "metadata.deletionGracePeriodSeconds");
            self.stop(&uid, grace.and_then(|grace| u64::try_from(grace).ok()));
            return;
        }
        if edited {
            let _ = one.orders.send(Order::Update(Box::new(one.pod.clone())));
        }
        // Detect a status that was overwritten by a controller or an etcd restore.
        let theirs = |what: &str| object::condition_true(&one.pod, what);
        let ours = serde_json::json!({ "status": one.status });
        let differs = object::text(&one.pod, "status.phase") != object::text(&ours, "status.phase")
            || theirs("Ready") != object::condition_true(&ours, "Ready");
        // Until the worker's first report, we know no more than the API.
        let stale = object::text(&one.pod, "status.phase") != "Pending";
        if differs && stale && !one.states.is_empty() {
            self.push(&uid);
        }
    }
}

fn new_sandbox(uid: &str, attempt: u32) -> Sandbox {
    Sandbox {
        id: worker::new_id(uid, "sandbox"),
        attempt,
        created_at: now(),
    }
}

fn path(pod: &Value) -> String {
    resources::PODS.path(object::namespace(pod), object::name(pod))
}
