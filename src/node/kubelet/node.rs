//! Registers the Node, reports its status and renews its Lease.

use std::{sync::Arc, time::Duration};

use kube_api::object;
use kube_api::resources::{LEASES, NODES};
use kube_client::{ConditionStatus, Node, Result};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::{context::Context, events::Recorder, runtime::Health};

/// How often the lease is renewed, and the status with it.
const HEARTBEAT: Duration = Duration::from_secs(10);

/// The Pod CIDR that a lab has planned for this node, so that static routes can exist before the
/// cluster does. Without the file, the controller manager assigns one.
const POD_CIDR_FILE: &str = "/var/lib/kubedrill/pod-cidr";

/// Registers the node, sends heartbeats, and publishes its UID. As with the real
/// kubelet, a deleted Node isn't registered again until the kubelet restarts.
pub async fn run(context: Arc<Context>, uid: watch::Sender<String>) {
    let config = &context.config;
    let mut changes = context.health.clone();
    let mut previous = None;
    let mut pause = Duration::from_millis(20);
    let mut failures = 0;
    loop {
        let registered = previous.is_some();
        let health = changes.borrow_and_update().clone();
        let outcome = heartbeat(&context, &health, &uid, registered).await;
        match outcome {
            Ok(node) => {
                let is_ready = health.problem().is_none();
                record_events(&context.recorder, previous.as_ref(), &node, is_ready);
                previous = Some(node);
                (pause, failures) = (Duration::from_millis(20), 0);
                let _ = tokio::time::timeout(HEARTBEAT, changes.changed()).await;
                continue;
            }
            // Don't log the first quick retries: the API server is probably still starting.
            Err(_) if failures < 30 => {}
            Err(error) => {
                let node = config.node.as_str();
                let error = error.to_string();
                if registered {
                    let text = format!("error getting node {node:?}: {error}");
                    go::klog::error_s("Error updating node status, will retry", &[("err", &text)]);
                } else {
                    go::klog::error_s(
                        "Unable to register node with API server",
                        &[("err", &error), ("node", node)],
                    );
                }
            }
        }
        failures += 1;
        tokio::time::sleep(pause).await;
        let longest = match failures > 60 {
            // Often enough for a student to notice, without flooding the journal.
            true => Duration::from_secs(10),
            false => Duration::from_secs(1),
        };
        pause = (pause * 5 / 4).min(longest);
    }
}

/// Records the kubelet's start and the changes since the previous heartbeat.
fn record_events(recorder: &Recorder, previous: Option<&Value>, node: &Value, is_ready: bool) {
    let record = |reason: &str, message: &str| recorder.record(node, "", "Normal", reason, message);
    let status_is = |reason: &str| {
        record(
            reason,
            &format!("Node {} status is now: {reason}", object::name(node)),
        );
    };
    if previous.is_none() {
        record("Starting", "Starting kubelet.");
        record(
            "NodeAllocatableEnforced",
            "Updated Node Allocatable limit across pods",
        );
    }
    let was_ready = Node(node).readiness() == Some(ConditionStatus::True);
    if was_ready && !is_ready {
        status_is("NodeNotReady");
    }
    if is_ready && (previous.is_none() || !was_ready) {
        status_is("NodeHasSufficientMemory");
        status_is("NodeHasNoDiskPressure");
        status_is("NodeHasSufficientPID");
        status_is("NodeReady");
    }
    let is_cordoned = |node: &Value| Node(node).is_unschedulable();
    match (previous.is_some_and(is_cordoned), is_cordoned(node)) {
        (false, true) => status_is("NodeNotSchedulable"),
        (true, false) => status_is("NodeSchedulable"),
        _ => {}
    }
}

/// Returns the Node as it was before the heartbeat.
async fn heartbeat(
    context: &Context,
    health: &Health,
    uid: &watch::Sender<String>,
    registered: bool,
) -> Result<Value> {
    let (client, name) = (&context.client, &context.config.node);
    let node = match client.get(&NODES, "", name).await {
        Err(error) if error.is_not_found() && !registered => {
            go::klog::info_s("Attempting to register node", &[("node", name)]);
            let new = registration(context, health);
            let node = client.create(&NODES, "", new).await?;
            go::klog::info_s("Successfully registered node", &[("node", name)]);
            node
        }
        found => found?,
    };
    if *uid.borrow() != object::uid(&node) {
        uid.send_replace(object::uid(&node).to_owned());
    }
    let status = json!({ "status": status(context, health, &node["status"]) });
    client.patch(&NODES, "", name, "status", &status).await?;
    renew_lease(context, object::uid(&node)).await?;
    Ok(node)
}

async fn renew_lease(context: &Context, uid: &str) -> Result<()> {
    let Context { client, config, .. } = context;
    let leases = &LEASES.path("kube-node-lease", "");
    let path = format!("{leases}/{}", config.node);
    let now = kube_api::time::rfc3339_micro(context.clock.now_us());
    let spec = json!({
        "holderIdentity": config.node, "leaseDurationSeconds": 40, "renewTime": now,
    });
    let patch = json!({ "spec": spec });
    match client.patch_path(&path, &patch).await {
        Err(error) if error.is_not_found() => {
            let lease = json!({
                "apiVersion": "coordination.k8s.io/v1",
                "kind": "Lease",
                "metadata": {
                    "name": config.node,
                    "namespace": "kube-node-lease",
                    "ownerReferences": [{
                        "apiVersion": "v1", "kind": "Node", "name": config.node, "uid": uid,
                    }],
                },
                "spec": spec,
            });
            client.post_path(leases, &lease).await.map(drop)
        }
        other => other.map(drop),
    }
}

fn registration(context: &Context, health: &Health) -> Value {
    let config = &context.config;
    let labels = json!({
        "beta.kubernetes.io/arch": "amd64",
        "beta.kubernetes.io/os": "linux",
        "kubernetes.io/arch": "amd64",
        "kubernetes.io/hostname": config.node,
        "kubernetes.io/os": "linux",
    });
    let mut node = json!({
        "metadata": {
            "annotations": {
                "volumes.kubernetes.io/controller-managed-attach-detach": "true",
            },
            "labels": labels,
            "name": config.node,
        },
        "spec": {},
        "status": status(context, health, &Value::Null),
    });
    let cidr = read(POD_CIDR_FILE);
    if !cidr.is_empty() {
        node["spec"] = json!({ "podCIDR": cidr, "podCIDRs": [cidr] });
    }
    if !config.taints.is_empty() {
        node["spec"]["taints"] = json!(config.taints);
    }
    node
}

/// The node's status. Unchanged conditions keep their transition times.
fn status(context: &Context, health: &Health, old: &Value) -> Value {
    let (config, now) = (&context.config, context.clock.rfc3339());
    let condition = |kind: &str, holds: bool, reason: &str, message: &str| {
        let status = if holds { "True" } else { "False" };
        let before = object::list(old, "conditions")
            .iter()
            .find(|one| object::text(one, "type") == kind && object::text(one, "status") == status);
        let since = before.map_or(now.as_str(), |one| object::text(one, "lastTransitionTime"));
        json!({
            "lastHeartbeatTime": now, "lastTransitionTime": since, "message": message,
            "reason": reason, "status": status, "type": kind,
        })
    };
    let ready = match health.problem() {
        Some(problem) => condition("Ready", false, "KubeletNotReady", &problem),
        None => condition(
            "Ready",
            true,
            "KubeletReady",
            "kubelet is posting ready status",
        ),
    };
    let resources = capacity();
    json!({
        "addresses": [
            { "address": config.address.to_string(), "type": "InternalIP" },
            { "address": config.node, "type": "Hostname" },
        ],
        "allocatable": allocatable(&resources, old),
        "capacity": resources,
        "conditions": [
            condition("MemoryPressure", false, "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
            condition("DiskPressure", false, "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
            condition("PIDPressure", false, "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
            ready,
        ],
        "daemonEndpoints": { "kubeletEndpoint": { "Port": config.port } },
        "nodeInfo": {
            "architecture": "amd64",
            "bootID": read("/proc/sys/kernel/random/boot_id"),
            "containerRuntimeVersion": if health.is_down { "containerd://Unknown" } else { &health.version },
            "kernelVersion": read("/proc/sys/kernel/osrelease"),
            "kubeProxyVersion": "",
            "kubeletVersion": component::version().to_string(),
            "machineID": read("/etc/machine-id"),
            "operatingSystem": "linux",
            "osImage": os_image(),
            "systemUUID": read("/etc/machine-id"),
        },
    })
}

/// A merge patch for the allocatable resources. Extended resources, which an administrator adds to
/// the capacity, are allocatable for as long as they are there.
fn allocatable(own: &Value, old: &Value) -> Value {
    let mut all = own.clone();
    for (name, _) in object::entries(old, "allocatable").chain(object::entries(old, "capacity")) {
        if name.contains('/') && old["allocatable"][name] != old["capacity"][name] {
            all[name] = old["capacity"][name].clone();
        }
    }
    all
}

fn read(path: &str) -> String {
    std::fs::read_to_string(path)
        .unwrap_or_default()
        .trim()
        .to_owned()
}

fn os_image() -> String {
    let text = std::fs::read_to_string("/etc/os-release").unwrap_or_default();
    text.lines()
        .find_map(|line| line.strip_prefix("PRETTY_NAME="))
        .map_or_else(
            || "Linux".to_owned(),
            |name| name.trim_matches('"').to_owned(),
        )
}

/// The node's memory.
pub fn meminfo_kib() -> u64 {
    let text = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    text.lines()
        .find_map(|line| line.strip_prefix("MemTotal:"))
        .and_then(|rest| rest.split_whitespace().next()?.parse().ok())
        .unwrap_or(0)
}

/// The node's resources, all of which are allocatable.
pub fn capacity() -> Value {
    let cpus = std::thread::available_parallelism().map_or(1, usize::from);
    let memory = format!("{}Ki", meminfo_kib());
    json!({
        "cpu": cpus.to_string(),
        "ephemeral-storage": "20145724Ki",
        "hugepages-1Gi": "0",
        "hugepages-2Mi": "0",
        "memory": memory,
        "pods": "110",
    })
}
