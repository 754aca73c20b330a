//! Registers the Node, reports its status and renews its Lease.

use std::{sync::Arc, time::Duration};

use component::log;
use kube_api::resources::{LEASES, NODES};
use kube_api::{object, pod_resources::Amounts};
use kube_client::{ConditionStatus, Node, Result};
use serde_json::{Value, json};
use tokio::{sync::watch, time::Instant};

use crate::eviction::{Conditions, Pressure};
use crate::{context::Context, events::Recorder, runtime::Health};

const SOURCE: &str = "kubelet_node_status.go";
/// Failures aren't logged for this long: the API server is probably still starting.
const QUIET_FOR: Duration = Duration::from_secs(2);
const LOG_PERIOD: Duration = Duration::from_secs(7);

/// What the Node's conditions say.
struct Report {
    health: Health,
    pressure: Vec<Pressure>,
}

/// The Pod CIDR that a lab has planned for this node, so that static routes can exist before the
/// cluster does. Without the file, the controller manager assigns one.
const POD_CIDR_FILE: &str = "/var/lib/kubedrill/pod-cidr";

/// Registers the node, sends heartbeats, and publishes its UID. As with the real
/// kubelet, a deleted Node isn't registered again until the kubelet restarts.
pub(crate) async fn run(
    context: Arc<Context>,
    mut pressure: watch::Receiver<Conditions>,
    uid: watch::Sender<String>,
) {
    let config = &context.config;
    let mut health = context.health.clone();
    let (mut previous, mut reported) = (None, None);
    let (mut pause, mut failures) = (Duration::from_millis(20), 0);
    let mut next_log = Instant::now() + QUIET_FOR;
    // Otherwise a restart would hide the pressure for a moment.
    drop(pressure.wait_for(Option::is_some).await);
    if config.registration.is_enabled {
        log::info_s(
            SOURCE,
            "Attempting to register node",
            &[("node", &config.node)],
        );
    }
    loop {
        let must_register = previous.is_none() && config.registration.is_enabled;
        let report = Report {
            health: health.borrow_and_update().clone(),
            pressure: pressure.borrow_and_update().clone().unwrap_or_default(),
        };
        match heartbeat(&context, &report, &uid, must_register, &mut reported).await {
            Ok(node) => {
                record_events(&context.recorder, previous.as_ref(), &node, &report);
                previous = Some(node);
                (pause, failures) = (Duration::from_millis(20), 0);
                tokio::select! {
                    () = context.clock.tick(config.registration.heartbeat) => {}
                    Ok(()) = health.changed() => {}
                    Ok(()) = pressure.changed() => {}
                }
                continue;
            }
            Err(error) if next_log <= Instant::now() => {
                log_failure(&config.node, &error.to_string(), must_register);
                next_log = Instant::now() + LOG_PERIOD;
            }
            Err(_) => {}
        }
        failures += 1;
        tokio::time::sleep(pause).await;
        let longest = Duration::from_secs(if failures > 60 { 10 } else { 1 });
        pause = (pause * 5 / 4).min(longest);
    }
}

fn log_failure(node: &str, error: &str, must_register: bool) {
    if must_register {
        let fields = [("err", error), ("node", node)];
        log::error_s(SOURCE, "Unable to register node with API server", &fields);
    } else {
        let error = format!("error getting node {node:?}: {error}");
        log::error_s(
            SOURCE,
            "Error updating node status, will retry",
            &[("err", &error)],
        );
    }
}

/// Records the kubelet's start and the changes since the previous heartbeat.
fn record_events(recorder: &Recorder, previous: Option<&Value>, node: &Value, report: &Report) {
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
    let problem = report.health.problem();
    if let Some(message) = problem.as_ref().filter(|_| was_ready) {
        status_is("NodeNotReady");
        let condition = json!({"type": "Ready", "status": "False", "reason": "KubeletNotReady", "message": message});
        let name = object::name(node);
        let text = format!("\"Node became not ready\" node={name:?} condition={condition}");
        log::info("setters.go", &text);
    }
    let became_ready = problem.is_none() && (previous.is_none() || !was_ready);
    for pressure in Pressure::ALL {
        let holds = report.pressure.contains(&pressure);
        if became_ready || holds != object::is_condition_true(node, pressure.name()) {
            status_is(&format!("Node{}", pressure.wording(holds).0));
        }
    }
    if became_ready {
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
    report: &Report,
    uid: &watch::Sender<String>,
    must_register: bool,
    reported: &mut Option<Instant>,
) -> Result<Value> {
    let (client, name) = (&context.client, &context.config.node);
    let node = match must_register && uid.borrow().is_empty() {
        true => register(context, report).await?,
        false => client.get(&NODES, "", name).await?,
    };
    if *uid.borrow() != object::uid(&node) {
        uid.send_replace(object::uid(&node).to_owned());
    }
    let status = status(context, report, &node["status"]);
    let period = context.config.registration.report_period;
    if reported.is_none_or(|time| time.elapsed() >= period) || differs(&status, &node["status"]) {
        let (now, patch) = (Instant::now(), json!({ "status": status }));
        client.patch(&NODES, "", name, "status", &patch).await?;
        *reported = Some(now);
    }
    renew_lease(context, object::uid(&node)).await?;
    Ok(node)
}

/// Whether posting `status` would change more than the time of the last heartbeat.
fn differs(status: &Value, old: &Value) -> bool {
    let mut merged = kube_api::patch::merge_patch(old, status);
    let mut old = old.clone();
    for status in [&mut merged, &mut old] {
        for condition in status["conditions"].as_array_mut().into_iter().flatten() {
            object::remove(condition, "lastHeartbeatTime");
        }
    }
    merged != old
}

async fn register(context: &Context, report: &Report) -> Result<Value> {
    let (client, name) = (&context.client, context.config.node.as_str());
    let node = match client
        .create(&NODES, "", registration(context, report))
        .await
    {
        Err(error) if error.is_conflict() => {
            log::info_s(SOURCE, "Node was previously registered", &[("node", name)]);
            client.get(&NODES, "", name).await?
        }
        created => created?,
    };
    log::info_s(SOURCE, "Successfully registered node", &[("node", name)]);
    Ok(node)
}

async fn renew_lease(context: &Context, uid: &str) -> Result<()> {
    let Context { client, config, .. } = context;
    let leases = &LEASES.path("kube-node-lease", "");
    let path = format!("{leases}/{}", config.node);
    let now = kube_api::time::rfc3339_micro(context.clock.now_us());
    let spec = json!({
        "holderIdentity": config.node,
        "leaseDurationSeconds": config.registration.lease_seconds, "renewTime": now,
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

fn registration(context: &Context, report: &Report) -> Value {
    let (config, own) = (&context.config, &context.config.registration);
    let mut labels = json!({
        "beta.kubernetes.io/arch": go::ARCH,
        "beta.kubernetes.io/os": "linux",
        "kubernetes.io/arch": go::ARCH,
        "kubernetes.io/hostname": config.node,
        "kubernetes.io/os": "linux",
    });
    for (key, value) in &own.labels {
        labels[key] = json!(value);
    }
    let mut node = json!({
        "metadata": {"labels": labels, "name": config.node},
        "spec": {},
        "status": status(context, report, &Value::Null),
    });
    if own.leaves_attaching_to_controller {
        let key = "volumes.kubernetes.io/controller-managed-attach-detach";
        object::set_annotation(&mut node, key, "true");
    }
    let cidr = read(POD_CIDR_FILE);
    if !cidr.is_empty() {
        node["spec"] = json!({ "podCIDR": cidr, "podCIDRs": [cidr] });
    }
    object::set_nonempty(&mut node, "spec.taints", own.taints.clone());
    object::set_nonempty(&mut node, "spec.providerID", own.provider_id.clone());
    node
}

/// The node's status. Unchanged conditions keep their transition times.
fn status(context: &Context, report: &Report, old: &Value) -> Value {
    let (config, health, now) = (&context.config, &report.health, context.clock.rfc3339());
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
    let [memory, disk, pids] = Pressure::ALL.map(|pressure| {
        let holds = report.pressure.contains(&pressure);
        let (reason, message) = pressure.wording(holds);
        condition(pressure.name(), holds, &format!("Kubelet{reason}"), message)
    });
    json!({
        "addresses": [
            { "address": config.address.to_string(), "type": "InternalIP" },
            { "address": config.node, "type": "Hostname" },
        ],
        "allocatable": allocatable(&context.resources.allocatable, old),
        "capacity": amounts(&context.resources.capacity),
        "conditions": [memory, disk, pids, ready],
        "daemonEndpoints": { "kubeletEndpoint": { "Port": config.listeners.port } },
        "nodeInfo": {
            "architecture": go::ARCH,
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

fn amounts(amounts: &Amounts) -> Value {
    Value::from_iter(
        amounts
            .iter()
            .map(|(name, amount)| (name.clone(), amount.to_string())),
    )
}

/// A merge patch for the allocatable resources. Extended resources, which an administrator adds to
/// the capacity, are allocatable for as long as they are there.
fn allocatable(own: &Amounts, old: &Value) -> Value {
    let mut all = amounts(own);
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
