//! Node lifecycle: detects missed heartbeats, turns conditions into taints and evicts Pods.
//! (`pkg/controller/nodelifecycle`, `tainteviction`, 1.32.)

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, condition, list, set, text};
use kube_api::placement::tolerates;
use kube_api::resources::{LEASES, NODES, PODS};
use kube_client::{ConditionStatus, Informer, Node, Pod, Queue, Recorder, Result, work};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Shared, views::time_at};

const NOT_READY: &str = "node.kubernetes.io/not-ready";
const UNREACHABLE: &str = "node.kubernetes.io/unreachable";
const UNSCHEDULABLE: &str = "node.kubernetes.io/unschedulable";

/// A node's last heartbeat and when it was seen.
struct Heartbeat {
    /// Its source and timestamp. Only a change counts, because clocks may differ.
    mark: String,
    at: Instant,
}

struct Controller {
    shared: Arc<Shared>,
    events: Recorder,
    nodes: Arc<Informer>,
    pods: Arc<Informer>,
    leases: Arc<Informer>,
    heartbeats: Mutex<HashMap<String, Heartbeat>>,
    /// By Pod UID, since when it has tolerated a taint that has no `timeAdded`.
    tolerating_since: Mutex<HashMap<String, i64>>,
    queue: Arc<Queue>,
    evictions: Arc<Queue>,
    grace: Duration,
}

/// Starts the controller. A node becomes Unknown after `grace_ms` without a heartbeat.
pub(crate) fn start(shared: &Arc<Shared>) {
    let grace_ms = shared.settings.node_grace_ms;
    let controller = Arc::new(Controller {
        shared: Arc::clone(shared),
        events: shared.events.for_component("node-controller"),
        nodes: shared.store(&NODES),
        pods: shared.store(&PODS),
        leases: shared.store(&LEASES),
        heartbeats: Mutex::new(HashMap::new()),
        tolerating_since: Mutex::default(),
        queue: Queue::new(),
        evictions: Queue::new(),
        grace: Duration::from_millis(grace_ms),
    });
    let it = Arc::clone(&controller);
    controller.nodes.on_change(move |old, new| match new {
        Some(node) => {
            if old.is_none() {
                it.record_event(node, "RegisteredNode", "Registered", "in");
            }
            let ready = |n: &Value| {
                condition(n, "Ready")
                    .map(|c| text(c, "lastHeartbeatTime").to_string())
                    .unwrap_or_default()
            };
            // Our own status update isn't a heartbeat.
            let own =
                condition(node, "Ready").is_some_and(|c| text(c, "reason") == "NodeStatusUnknown");
            if !own && old.is_none_or(|old| ready(old) != ready(node)) {
                it.record_heartbeat(object::name(node), format!("status {}", ready(node)));
            }
            it.queue.add(object::name(node));
            it.enqueue_pods(object::name(node));
        }
        None => {
            if let Some(node) = old {
                it.record_event(node, "RemovingNode", "Removing", "from");
                it.heartbeats.lock().remove(object::name(node));
                it.enqueue_pods(object::name(node));
            }
        }
    });
    let it = Arc::clone(&controller);
    controller.leases.on_change(move |_, new| {
        if let Some(lease) = new.filter(|l| object::namespace(l) == "kube-node-lease") {
            let mark = format!("lease {}", text(lease, "spec.renewTime"));
            if it.record_heartbeat(object::name(lease), mark) {
                it.queue.add(object::name(lease));
            }
        }
    });
    let it = Arc::clone(&controller);
    controller.pods.on_change(move |old, new| {
        if let Some(gone) = old.filter(|old| new.map(object::uid) != Some(object::uid(old))) {
            it.tolerating_since.lock().remove(object::uid(gone));
        }
        let Some(pod) = new else { return };
        let moved = old.is_none_or(|old| {
            Pod(old).node_name() != Pod(pod).node_name()
                || Pod(old).tolerations() != Pod(pod).tolerations()
        });
        if moved && Pod(pod).node_name().is_some() {
            it.evictions.add(object::key(pod));
        }
    });
    let it = Arc::clone(&controller);
    work("nodelifecycle", &controller.queue, 2, move |name| {
        let it = Arc::clone(&it);
        async move { it.sync(&name).await }
    });
    let it = Arc::clone(&controller);
    work("taint-eviction", &controller.evictions, 2, move |key| {
        let it = Arc::clone(&it);
        async move { it.evict(&key).await }
    });
}

impl Controller {
    /// Records that a node was added or removed.
    fn record_event(&self, node: &Value, reason: &str, verb: &str, preposition: &str) {
        let name = object::name(node);
        let message = format!("Node {name} event: {verb} Node {name} {preposition} Controller");
        self.events
            .normal(&self.nodes.resource.with_type_meta(node), reason, message);
    }

    /// Records a heartbeat. Returns true if the node had been overdue.
    fn record_heartbeat(&self, name: &str, mark: String) -> bool {
        let (mut heartbeats, at) = (self.heartbeats.lock(), Instant::now());
        if heartbeats.get(name).is_some_and(|last| last.mark == mark) {
            return false;
        }
        let last = heartbeats.insert(name.to_owned(), Heartbeat { mark, at });
        last.is_some_and(|last| last.at.elapsed() >= self.grace)
    }

    fn enqueue_pods(&self, node: &str) {
        for pod in self.pods.all() {
            if Pod(&pod).node_name() == Some(node) {
                self.evictions.add(object::key(&pod));
            }
        }
    }

    async fn sync(&self, name: &str) -> Result<()> {
        self.leases.synced().await;
        let Some(node) = self.nodes.get(name) else {
            return Ok(());
        };
        let (mark, at) = (String::new(), Instant::now());
        let first = Heartbeat { mark, at };
        let last = self
            .heartbeats
            .lock()
            .entry(name.into())
            .or_insert(first)
            .at;
        let (node, silent) = (Node(&node), last.elapsed());
        if silent >= self.grace {
            if node.readiness() != Some(ConditionStatus::Unknown) {
                return self.mark_unknown(node.json()).await;
            }
        } else {
            self.queue
                .add_after(name, self.grace - silent + Duration::from_millis(10));
        }
        self.sync_taints(node).await?;
        self.mark_pods_not_ready(node).await
    }

    /// Sets an unresponsive node's conditions to Unknown.
    async fn mark_unknown(&self, node: &Value) -> Result<()> {
        let time = self.shared.clock.rfc3339();
        let mut new = node.clone();
        let mut conditions = list(node, "status.conditions").to_vec();
        for kind in ["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"] {
            let before = conditions.iter().find(|c| text(c, "type") == kind).cloned();
            if before.as_ref().is_some_and(|c| c["status"] == "Unknown") {
                continue;
            }
            let (reason, message) = match before {
                Some(_) => ("NodeStatusUnknown", "Kubelet stopped posting node status."),
                None => (
                    "NodeStatusNeverUpdated",
                    "Kubelet never posted node status.",
                ),
            };
            let mut condition = before.unwrap_or_else(|| json!({"type": kind}));
            set(&mut condition, "status", json!("Unknown"));
            set(&mut condition, "reason", json!(reason));
            set(&mut condition, "message", json!(message));
            set(&mut condition, "lastTransitionTime", json!(time));
            conditions.retain(|c| text(c, "type") != kind);
            conditions.push(condition);
        }
        set(&mut new, "status.conditions", json!(conditions));
        self.shared.client.update(&NODES, &new, "status").await?;
        Ok(())
    }

    /// Syncs a node's taints with its conditions and spec.
    async fn sync_taints(&self, node: Node<'_>) -> Result<()> {
        let both = |key| vec![(key, "NoSchedule"), (key, "NoExecute")];
        let mut wanted = match node.readiness() {
            Some(ConditionStatus::True) => Vec::new(),
            Some(ConditionStatus::Unknown) => both(UNREACHABLE),
            Some(ConditionStatus::False) => both(NOT_READY),
            None => vec![(NOT_READY, "NoSchedule")],
        };
        for (kind, key) in [
            ("MemoryPressure", "node.kubernetes.io/memory-pressure"),
            ("DiskPressure", "node.kubernetes.io/disk-pressure"),
            ("PIDPressure", "node.kubernetes.io/pid-pressure"),
            (
                "NetworkUnavailable",
                "node.kubernetes.io/network-unavailable",
            ),
        ] {
            if object::is_condition_true(node.json(), kind) {
                wanted.push((key, "NoSchedule"));
            }
        }
        if node.is_unschedulable() {
            wanted.push((UNSCHEDULABLE, "NoSchedule"));
        }
        let ours = |taint: &Value| {
            let key = text(taint, "key");
            [NOT_READY, UNREACHABLE, UNSCHEDULABLE].contains(&key)
                || key.ends_with("-pressure") && key.starts_with("node.kubernetes.io/")
                || key == "node.kubernetes.io/network-unavailable"
        };
        let current = node.taints();
        let mut taints: Vec<Value> = current
            .iter()
            .filter(|t| !ours(t) || wanted.contains(&(text(t, "key"), text(t, "effect"))))
            .cloned()
            .collect();
        for (key, effect) in wanted {
            if !taints
                .iter()
                .any(|t| text(t, "key") == key && text(t, "effect") == effect)
            {
                taints.push(
                    json!({"key": key, "effect": effect, "timeAdded": self.shared.clock.rfc3339()}),
                );
            }
        }
        if taints.as_slice() == current {
            return Ok(());
        }
        let taints = Some(taints).filter(|taints| !taints.is_empty());
        let patch = json!({"metadata": {"resourceVersion": object::resource_version(node.json())}, "spec": {"taints": taints}});
        let client = &self.shared.client;
        let written = client.patch(&NODES, "", node.name(), "", &patch).await?;
        self.nodes.observe(&written);
        Ok(())
    }

    /// Pods of a node that is not ready are not ready either.
    async fn mark_pods_not_ready(&self, node: Node<'_>) -> Result<()> {
        if matches!(node.readiness(), None | Some(ConditionStatus::True)) {
            return Ok(());
        }
        let (name, typed) = (node.name(), NODES.with_type_meta(node.json()));
        self.events.normal(
            &typed,
            "NodeNotReady",
            format!("Node {name} status is now: NodeNotReady"),
        );
        for pod in self.pods.all() {
            if Pod(&pod).node_name() != Some(name) || !Pod(&pod).is_ready() {
                continue;
            }
            let mut new = (*pod).clone();
            let mut ready = condition(&pod, "Ready").cloned().unwrap_or_default();
            ready["status"] = json!("False");
            ready["lastTransitionTime"] = json!(self.shared.clock.rfc3339());
            object::set_condition(&mut new, ready);
            match self.shared.client.update(&PODS, &new, "status").await {
                Ok(_) => {
                    let pod = self.pods.resource.with_type_meta(&pod);
                    self.events
                        .warning(&pod, "NodeNotReady", "Node is not ready");
                }
                Err(error) if error.is_not_found() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Evicts a Pod that doesn't, or no longer does, tolerate its node's NoExecute taints.
    async fn evict(&self, key: &str) -> Result<()> {
        let Some(pod) = self.pods.get(key) else {
            return Ok(());
        };
        if object::is_deleting(&pod) {
            return Ok(());
        }
        let node_name = text(&pod, "spec.nodeName");
        let Some(node) = self.nodes.get(node_name) else {
            return self.evict_orphan(&pod, node_name).await;
        };
        let (uid, now) = (object::uid(&pod), self.shared.clock.now());
        let noticed = self.tolerating_since.lock().remove(uid).unwrap_or(now);
        let mut wait: Option<i64> = None;
        let taints = Node(&node).taints().iter();
        for taint in taints.filter(|taint| taint["effect"] == "NoExecute") {
            let tolerations = Pod(&pod).tolerations().iter();
            let matching = Vec::from_iter(tolerations.filter(|t| tolerates(t, taint)));
            if matching.is_empty() {
                return self.evict_now(&pod).await;
            }
            if matching.iter().any(|t| t["tolerationSeconds"].is_null()) {
                continue;
            }
            let seconds = matching
                .iter()
                .filter_map(|t| kube_api::time::seconds_at(t, "tolerationSeconds"))
                .min()
                .unwrap_or(0);
            let since = time_at(taint, "timeAdded").unwrap_or_else(|| {
                self.tolerating_since.lock().insert(uid.into(), noticed);
                noticed
            });
            let left = since + seconds - now;
            wait = Some(wait.map_or(left, |w| w.min(left)));
        }
        match wait {
            Some(left) if left <= 0 => self.evict_now(&pod).await,
            Some(left) => {
                self.evictions
                    .add_after(key, Duration::from_secs(left.unsigned_abs()));
                Ok(())
            }
            None => Ok(()),
        }
    }

    async fn evict_now(&self, pod: &Value) -> Result<()> {
        let fields = [
            ("controller", "taint-eviction-controller"),
            ("pod", &object::key(pod)),
        ];
        component::log::info_s("taint_eviction.go", "Deleting pod", &fields);
        let typed = self.pods.resource.with_type_meta(pod);
        let events = self
            .shared
            .events
            .for_component("taint-eviction-controller");
        events.normal(
            &typed,
            "TaintManagerEviction",
            format!("Marking for deletion Pod {}", object::key(pod)),
        );
        self.shared.delete(&PODS, pod, "").await
    }

    /// A Pod of a node that does not exist (any more) is removed at once.
    async fn evict_orphan(&self, pod: &Value, node: &str) -> Result<()> {
        self.nodes.synced().await;
        match self.shared.client.get(&self.nodes.resource, "", node).await {
            Ok(_) => return Ok(()),
            Err(error) if error.is_not_found() => {}
            Err(error) => return Err(error),
        }
        let now = self.shared.clock.now();
        let created = time_at(pod, "metadata.creationTimestamp").unwrap_or(now);
        // A mirror Pod may be there before its node is.
        if now - created < 40 {
            self.evictions
                .add_after(object::key(pod), Duration::from_secs(40));
            return Ok(());
        }
        self.evict_now(pod).await
    }
}
