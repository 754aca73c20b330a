//! The scheduler: finds a node for each Pod that has none.

#![forbid(unsafe_code)]

use std::collections::HashMap;
use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use component::Clock;
use kube_api::flags::{Flags, Kind, Table};
use kube_api::object::{self, at, text};
use kube_api::resources;
use kube_client::{Client, Informer, Node, Pod, Queue, Recorder, Result, work};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::claims::VolumeConflict;
use crate::filter::Assigned;

mod claims;
mod filter;

const NAME: &str = "default-scheduler";

/// The flags of kube-scheduler that kubeadm's manifest uses.
const FLAGS: Table = Table {
    own: &[
        (
            "authentication-kubeconfig",
            Kind::Accepted("no endpoint requires authentication"),
        ),
        (
            "authorization-kubeconfig",
            Kind::Accepted("no endpoint requires authentication"),
        ),
        ("bind-address", Kind::Value),
        (
            "config",
            Kind::Refused("scheduler configuration files are not implemented"),
        ),
        (
            "feature-gates",
            Kind::Accepted("the gates are checked, but keep their defaults"),
        ),
        ("kubeconfig", Kind::Value),
        ("leader-elect", Kind::Switch),
        ("master", Kind::Refused("use --kubeconfig")),
        ("profiling", Kind::AcceptedSwitch("there is no profiler")),
        ("secure-port", Kind::Int),
    ],
    other_flags: include_str!("flags.txt"),
};

struct Scheduler {
    client: Client,
    clock: Clock,
    events: Recorder,
    pods: Arc<Informer>,
    nodes: Arc<Informer>,
    claims: Arc<Informer>,
    classes: Arc<Informer>,
    volumes: Arc<Informer>,
    /// Assumed Pods, which are bound but not yet confirmed by the watch, and their nodes.
    assumed: Mutex<HashMap<String, String>>,
    queue: Arc<Queue>,
}

/// Runs `kube-scheduler`.
pub fn run(args: Vec<OsString>) -> ExitCode {
    component::run("kube-scheduler", args, FLAGS, |flags| {
        Box::pin(schedule(flags, Clock::System))
    })
}

async fn schedule(flags: Flags, clock: Clock) -> std::result::Result<(), String> {
    let path = component::kubeconfig(&flags)?;
    let client = Client::from_kubeconfig(Path::new(path), "kube-scheduler")?;
    component::health::serve(&flags, 10259).await?;
    if flags.switch("leader-elect", true) {
        tokio::select! {
            () = kube_client::leader::lead(&client, clock, "kube-scheduler", component::leadership_lost) => {}
            () = component::terminated() => return Ok(()),
        }
    }

    start(client, clock);
    component::terminated().await;
    Ok(())
}

/// Starts the informers and the scheduling loop.
fn start(client: Client, clock: Clock) {
    let scheduler = &Arc::new(Scheduler {
        events: Recorder::start(client.clone(), clock, NAME),
        client,
        clock,
        pods: Informer::new(&resources::PODS, ""),
        nodes: Informer::new(&resources::NODES, ""),
        claims: Informer::new(&resources::PERSISTENT_VOLUME_CLAIMS, ""),
        classes: Informer::new(&resources::STORAGE_CLASSES, ""),
        volumes: Informer::new(&resources::PERSISTENT_VOLUMES, ""),
        assumed: Mutex::default(),
        queue: Queue::new(),
    });
    let it = Arc::clone(scheduler);
    scheduler
        .pods
        .on_change(move |old, new| it.pod_changed(old.map(Pod), new.map(Pod)));
    let it = Arc::clone(scheduler);
    scheduler.nodes.on_change(move |old, new| {
        let changed = |path| old.map(|node| at(node, path)) != new.map(|node| at(node, path));
        if changed("spec") || changed("metadata.labels") || changed("status.allocatable") {
            it.retry_all();
        }
    });
    let it = Arc::clone(scheduler);
    scheduler.claims.on_change(move |old, new| {
        if old.map(claims::is_bound) != new.map(claims::is_bound) {
            it.retry_all();
        }
    });
    for store in [&scheduler.classes, &scheduler.volumes] {
        let it = Arc::clone(scheduler);
        store.on_change(move |_, _| it.retry_all());
    }
    let it = Arc::clone(scheduler);
    // One at a time: each decision sees the ones before it.
    work("scheduler", &scheduler.queue, 1, move |key| {
        let it = Arc::clone(&it);
        async move { it.sync(&key).await }
    });
    for store in scheduler.informers() {
        tokio::spawn(Arc::clone(store).run(scheduler.client.clone()));
    }
}

/// Whether the Pod is this scheduler's to place now.
fn needs_node(pod: Pod<'_>) -> bool {
    pod.node_name().is_none() && pod.scheduler_name() == NAME && pod.is_active() && !pod.is_gated()
}

/// Every unfinished Pod with the node it is on, or will be.
fn assigned<'a>(pods: &'a [Arc<Value>], assumed: &HashMap<String, String>) -> Vec<Assigned<'a>> {
    let pods = pods.iter().map(|pod| Pod(pod));
    pods.filter(|pod| !pod.is_finished())
        .filter_map(|pod| {
            let node_name = match pod.node_name() {
                Some(name) => name.to_owned(),
                None => assumed.get(&pod.key())?.clone(),
            };
            Some(Assigned { pod, node_name })
        })
        .collect()
}

impl Scheduler {
    fn informers(&self) -> [&Arc<Informer>; 5] {
        [
            &self.pods,
            &self.nodes,
            &self.claims,
            &self.classes,
            &self.volumes,
        ]
    }

    fn pod_changed(&self, old: Option<Pod<'_>>, new: Option<Pod<'_>>) {
        match new {
            Some(pod) if needs_node(pod) => {
                // Our own condition is no reason to try again.
                let same = old.is_some_and(|old| {
                    old.json()["spec"] == pod.json()["spec"] && old.labels() == pod.labels()
                });
                if !same {
                    self.queue.add(pod.key());
                }
            }
            Some(pod) => {
                if pod.node_name().is_some() {
                    self.assumed.lock().remove(&pod.key());
                }
                if !pod.is_active() && old.is_none_or(|old| old.phase() != pod.phase()) {
                    self.retry_all();
                }
            }
            None => {
                if let Some(pod) = old {
                    self.assumed.lock().remove(&pod.key());
                }
                self.retry_all();
            }
        }
    }

    fn retry_all(&self) {
        for pod in self.pods.all() {
            if needs_node(Pod(&pod)) {
                self.queue.add(object::key(&pod));
            }
        }
    }

    async fn sync(&self, key: &str) -> Result<()> {
        for store in self.informers() {
            store.synced().await;
        }
        let Some(pod) = self.pods.get(key).filter(|pod| needs_node(Pod(pod))) else {
            return Ok(());
        };
        if self.assumed.lock().contains_key(key) {
            return Ok(());
        }
        let pod = self.pods.resource.with_type_meta(&pod);
        let pod = Pod(&pod);
        let nodes = self.nodes.all();
        let nodes: Vec<_> = nodes.iter().map(|node| Node(node)).collect();
        let claims = claims::for_pod(
            pod,
            |key| self.claims.get(key),
            |name| self.classes.get(name),
        );
        let claims = match claims {
            Ok(claims) => claims,
            Err(why) => {
                let none = format!("0/{} nodes are available:", nodes.len());
                let preemption =
                    format!("{} Preemption is not helpful for scheduling", nodes.len());
                let why = format!("{none} {why}. preemption: {none} {preemption}.");
                return self.report_unschedulable(pod, &why).await;
            }
        };
        let volumes = self.volumes.all();
        let reservations = |node: Node<'_>| claims::reservations(&claims, &volumes, node);
        // In this order, because a Pod stops being assumed once the cache has its node.
        let assumed = self.assumed.lock().clone();
        let pods = self.pods.all();
        let assigned = assigned(&pods, &assumed);
        let is_taken = (assigned.iter()).any(|other| claims::is_taken_by(&claims, other.pod));
        let node = filter::choose(pod, &nodes, &assigned, &|node| match is_taken {
            true => Err(VolumeConflict::InUse),
            false => reservations(node).map(drop),
        });
        let node = match node {
            Ok(node) => node,
            Err(why) => return self.report_unschedulable(pod, &why).await,
        };
        // The volume controller completes these bindings.
        for volume in reservations(node).unwrap_or_default() {
            let written = self.client.update(&self.volumes.resource, &volume, "");
            self.volumes.observe(&written.await?);
        }
        self.bind(key, pod, node).await
    }

    async fn bind(&self, key: &str, pod: Pod<'_>, node: Node<'_>) -> Result<()> {
        let (pod, node) = (pod.json(), node.name());
        let (namespace, name) = (object::namespace(pod), object::name(pod));
        let binding = json!({"kind": "Binding", "apiVersion": "v1",
            "metadata": {"name": name, "namespace": namespace, "uid": object::uid(pod)},
            "target": {"kind": "Node", "name": node}});
        self.assumed
            .lock()
            .insert(key.to_string(), node.to_string());
        let done = self
            .client
            .post(&self.pods.resource, namespace, name, "binding", &binding)
            .await;
        match done {
            Ok(_) => {
                let message = format!("Successfully assigned {namespace}/{name} to {node}");
                self.events
                    .with_action("Binding")
                    .normal(pod, "Scheduled", message);
                Ok(())
            }
            Err(error) => {
                self.assumed.lock().remove(key);
                if error.is_stale() {
                    return Ok(());
                }
                self.events.with_action("Scheduling").warning(
                    pod,
                    "FailedScheduling",
                    format!("binding rejected: {error}"),
                );
                Err(error)
            }
        }
    }

    async fn report_unschedulable(&self, pod: Pod<'_>, why: &str) -> Result<()> {
        let pod = pod.json();
        self.events
            .with_action("Scheduling")
            .warning(pod, "FailedScheduling", why);
        let before = object::condition(pod, "PodScheduled");
        let same =
            before.is_some_and(|c| text(c, "message") == why && text(c, "status") == "False");
        if same {
            return Ok(());
        }
        let since = before.filter(|c| text(c, "status") == "False").map_or_else(
            || self.clock.rfc3339(),
            |c| text(c, "lastTransitionTime").to_string(),
        );
        let mut new = pod.clone();
        object::set_condition(
            &mut new,
            json!({"type": "PodScheduled", "status": "False",
            "reason": "Unschedulable", "message": why, "lastTransitionTime": since}),
        );
        match self.client.update(&resources::PODS, &new, "status").await {
            Err(error) if error.is_not_found() => Ok(()),
            Err(error) if error.is_conflict() => {
                self.queue
                    .add_after(object::key(pod), Duration::from_millis(50));
                Ok(())
            }
            other => other.map(drop),
        }
    }
}

#[cfg(test)]
mod tests {
    use kube_api::resources::{NODES, PODS};
    use kube_testkit::FakeApi;

    use super::*;

    const POD: &str = "spec: {schedulerName: default-scheduler}";

    #[tokio::test(start_paused = true)]
    async fn a_failed_binding_is_retried_with_back_off() {
        let api = FakeApi::default();
        api.create(&NODES, "node", "");
        api.create(&PODS, "pod", POD);
        api.fail_requests(Some("/binding"));
        start(api.client(), api.clock());
        api.run_until(1.0).await;
        let attempts_ms = [0, 10, 30, 70, 150, 310, 630];
        assert_eq!(
            api.failed_requests(),
            attempts_ms.map(Duration::from_millis)
        );

        api.fail_requests(None);
        let node_name = || api.list(&PODS)[0]["spec"]["nodeName"].clone();
        api.run_until(1.26).await;
        assert_eq!(node_name(), Value::Null);
        api.run_until(1.28).await;
        assert_eq!(node_name(), "node");
    }

    #[tokio::test(start_paused = true)]
    async fn an_unschedulable_pod_is_bound_as_soon_as_a_node_appears() {
        let api = FakeApi::default();
        start(api.client(), api.clock());
        api.run_until(5.0).await;
        api.create(&PODS, "pod", POD);
        api.run_until(3600.0).await;
        let condition = &api.list(&PODS)[0]["status"]["conditions"][0];
        assert_eq!(condition["reason"], "Unschedulable");
        assert_eq!(condition["lastTransitionTime"], "2027-01-15T08:00:05Z");
        api.create(&NODES, "node", "");
        api.run_until(3600.001).await;
        assert_eq!(api.list(&PODS)[0]["spec"]["nodeName"], "node");
    }
}
