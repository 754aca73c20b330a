//! The DaemonSet controller: runs one Pod on each eligible node. (`pkg/controller/daemon`, 1.37.)

use std::collections::BTreeMap;
use std::sync::Arc;

use kube_api::object::{self, at, int, list, set, text};
use kube_api::placement;
use kube_api::resources::{CONTROLLER_REVISIONS, DAEMON_SETS, NODES, PODS};
use kube_client::{Phase, Pod, Result};
use serde_json::{Value, json};

use super::history::{History, REVISION_LABEL};
use super::rollout::resolve;
use super::views::{DaemonSet, min_ready_s};
use super::workload::{self, Workload, count, set_counts};
use super::{Shared, template};

const NODE_TERMS: &str =
    "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms";

/// The longest wait before a failed Pod is replaced.
const MAX_BACKOFF_S: i64 = 15 * 60;

/// Remembers the back-off of each node, by its name.
type Context = Workload<BTreeMap<String, Option<BackOff>>>;

/// The last deletion of a failed Pod from a node.
#[derive(Clone, Copy, PartialEq)]
struct BackOff {
    generation: Option<i64>,
    deleted_at: i64,
    delay_s: i64,
}

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = workload::start(
        shared,
        "daemonset-controller",
        &DAEMON_SETS,
        &[&PODS, &CONTROLLER_REVISIONS],
        |daemon| Box::pin(sync(daemon)),
    );
    let sets = shared.store(&DAEMON_SETS);
    shared.store(&NODES).on_change(move |old, new| {
        // Heartbeats change nothing that matters here.
        let changed = |path| old.map(|node| at(node, path)) != new.map(|node| at(node, path));
        if changed("spec") || changed("metadata.labels") {
            for set in sets.all() {
                queue.add(object::key(&set));
            }
        }
    });
}

async fn sync(daemon: &mut Context) -> Result<()> {
    if object::is_deleting(&daemon.object) {
        return Ok(());
    }
    let nodes = daemon.shared.store(&NODES);
    nodes.synced().await;
    let nodes = nodes.all();
    let history = History::record(daemon, REVISION_LABEL).await?;
    let hash = object::label(&history.newest, REVISION_LABEL);
    let pods = daemon.claim(&PODS, &|_| true).await?;
    let view = DaemonSet(&daemon.object);
    let plan = plan(view, &slots(view, &nodes, &pods), hash, daemon.now);
    let outcome = execute(daemon, plan, hash).await;

    let pods = daemon.children(&PODS);
    daemon.wake_when_available(&pods);
    let view = DaemonSet(&daemon.object);
    let mut status = status(view, &slots(view, &nodes, &pods), hash, daemon.now);
    set_counts(&mut status, &[("collisionCount", history.collisions)]);
    daemon.write_status(status).await?;
    history.prune(daemon, &pods).await?;
    outcome
}

async fn execute(daemon: &mut Context, plan: Plan<'_>, hash: &str) -> Result<()> {
    for (node, pod) in plan.finished {
        let place = format!("{} on node {node}", object::key(pod));
        if Pod(pod).is_in(Phase::Succeeded) {
            let message = format!("Found succeeded daemon pod {place}, will try to delete it");
            daemon.note("SucceededDaemonPod", &message);
        } else if let Some(time) = back_off(
            &daemon.object,
            daemon.state.entry(node.to_owned()).or_default(),
            daemon.now,
        ) {
            daemon.wake_at(time);
            continue;
        } else {
            let message = format!("Found failed daemon pod {place}, will try to kill it");
            daemon.warn("FailedDaemonPod", &message);
        }
        daemon.delete_pod(pod).await?;
    }
    for pod in plan.delete {
        daemon.delete_pod(pod).await?;
    }
    for node in plan.create {
        daemon
            .create_pod(pod_for(&daemon.object, node, hash))
            .await?;
    }
    Ok(())
}

/// Until when a node's failed Pod must stay, or `None` to delete it now. The wait doubles each time,
/// so that a kubelet that rejects the Pod isn't flooded. `last` remembers the previous deletion.
fn back_off(daemon: &Value, last: &mut Option<BackOff>, now: i64) -> Option<i64> {
    let generation = int(daemon, "metadata.generation");
    let previous = last
        .filter(|last| last.generation == generation && now - last.deleted_at <= 2 * MAX_BACKOFF_S);
    let delay_s = match previous {
        Some(last) if now < last.deleted_at + last.delay_s => {
            return Some(last.deleted_at + last.delay_s);
        }
        Some(last) => MAX_BACKOFF_S.min(2 * last.delay_s),
        None => 1,
    };
    *last = Some(BackOff {
        generation,
        deleted_at: now,
        delay_s,
    });
    None
}

/// Adds the tolerations that keep DaemonSet Pods on unhealthy nodes.
fn add_tolerations(spec: &mut Value) {
    let mut all = list(spec, "tolerations").to_vec();
    let mut wanted = vec![
        ("not-ready", "NoExecute"),
        ("unreachable", "NoExecute"),
        ("disk-pressure", "NoSchedule"),
        ("memory-pressure", "NoSchedule"),
        ("pid-pressure", "NoSchedule"),
        ("unschedulable", "NoSchedule"),
    ];
    if object::flag(spec, "hostNetwork") {
        wanted.push(("network-unavailable", "NoSchedule"));
    }
    for (key, effect) in wanted {
        let toleration = json!({"key": format!("node.kubernetes.io/{key}"), "operator": "Exists", "effect": effect});
        if !all.contains(&toleration) {
            all.push(toleration);
        }
    }
    set(spec, "tolerations", json!(all));
}

fn pod_for(daemon: &Value, node: &str, hash: &str) -> Value {
    let mut pod = template::pod(DaemonSet(daemon).template(), daemon, &DAEMON_SETS);
    pod["metadata"]["labels"][REVISION_LABEL] = json!(hash);
    let generation = object::annotation(daemon, "deprecated.daemonset.template.generation");
    if !generation.is_empty() {
        pod["metadata"]["labels"]["pod-template-generation"] = json!(generation);
    }
    add_tolerations(&mut pod["spec"]);
    // The Pod is tied to its node; the scheduler binds it.
    let field = json!({"key": "metadata.name", "operator": "In", "values": [node]});
    set(&mut pod, NODE_TERMS, json!([{"matchFields": [field]}]));
    pod
}

/// The node that a daemon's Pod is meant for.
fn target_node(pod: &Value) -> Option<&str> {
    let target = &at(pod, NODE_TERMS)[0]["matchFields"][0]["values"][0];
    Pod(pod).node_name().or(target.as_str())
}

/// A DaemonSet's place on one node.
#[derive(Default)]
struct Slot<'a> {
    /// Whether the node should get a Pod.
    wanted: bool,
    /// Whether a Pod that is already there may stay.
    tolerated: bool,
    /// Oldest first.
    pods: Vec<&'a Value>,
}

/// By node name.
type Slots<'a> = BTreeMap<&'a str, Slot<'a>>;

fn slots<'a>(daemon: DaemonSet<'_>, nodes: &'a [Arc<Value>], pods: &'a [Arc<Value>]) -> Slots<'a> {
    let mut sample = daemon.template().clone();
    add_tolerations(&mut sample["spec"]);
    let pinned = text(&sample, "spec.nodeName");
    let mut slots = Slots::new();
    for node in nodes {
        if pinned.is_empty() || pinned == object::name(node) {
            let slot = slots.entry(object::name(node)).or_default();
            (slot.wanted, slot.tolerated) = placement::fits_daemon(&sample, node);
        }
    }
    for pod in pods {
        if let Some(node) =
            target_node(pod).filter(|_| !(Pod(pod).is_finished() && object::is_deleting(pod)))
        {
            let here = &mut slots.entry(node).or_default().pods;
            here.push(pod);
            here.sort_by_key(|pod| text(pod, "metadata.creationTimestamp"));
        }
    }
    slots
}

#[derive(Default)]
struct Plan<'a> {
    /// The nodes that get a Pod.
    create: Vec<&'a str>,
    delete: Vec<&'a Value>,
    /// Pods that have ended and must make way for new ones, with their nodes.
    finished: Vec<(&'a str, &'a Value)>,
}

fn plan<'a>(daemon: DaemonSet<'_>, slots: &Slots<'a>, hash: &str, now: i64) -> Plan<'a> {
    let limits = at(daemon.0, "spec.updateStrategy.rollingUpdate");
    let rolling = daemon.is_rolling();
    let desired = count(slots.values().filter(|slot| slot.wanted));
    let limit = |name: &str| resolve(&limits[name], desired, true);
    let (surge, unavailable) = (limit("maxSurge"), limit("maxUnavailable"));
    let surging = rolling && surge > 0;
    let mut budget = if surging { surge } else { unavailable.max(1) };
    let seconds = min_ready_s(daemon.0);
    let is_up = |pod: &Value| Pod(pod).is_available(seconds, now);

    let (mut plan, mut outdated) = (Plan::default(), Vec::new());
    for (&node, slot) in slots {
        if slot.wanted && slot.pods.is_empty() {
            plan.create.push(node);
        }
        let (mut old, mut new) = (None, None);
        for &pod in slot.pods.iter().filter(|pod| !object::is_deleting(pod)) {
            let has_room = surging || old.or(new).is_none();
            let is_new = object::label(pod, REVISION_LABEL) == hash;
            let kept = if is_new { &mut new } else { &mut old };
            if slot.tolerated && Pod(pod).is_finished() {
                plan.finished.push((node, pod));
            } else if slot.tolerated && has_room && kept.is_none() {
                *kept = Some(pod);
            } else {
                plan.delete.push(pod);
            }
        }
        match (old, new) {
            (Some(old), Some(new)) if is_up(new) || !is_up(old) => plan.delete.push(old),
            (Some(_), Some(_)) => budget -= 1,
            (Some(old), None) if rolling => outdated.push((node, old)),
            _ => {}
        }
        budget -= i64::from(!surging && slot.wanted && !old.or(new).is_some_and(is_up));
    }
    for (node, pod) in outdated {
        // Replacing a Pod that is down anyway costs nothing.
        if is_up(pod) {
            budget -= 1;
            if budget < 0 {
                continue;
            }
        }
        if surging && slots[node].wanted {
            plan.create.push(node);
        } else {
            plan.delete.push(pod);
        }
    }
    plan
}

fn status(daemon: DaemonSet<'_>, slots: &Slots<'_>, hash: &str, now: i64) -> Value {
    let seconds = min_ready_s(daemon.0);
    let wanted = || slots.values().filter(|slot| slot.wanted);
    let pods = || wanted().filter_map(|slot| slot.pods.first());
    let up = count(pods().filter(|pod| Pod(pod).is_available(seconds, now)));
    let updated = pods().filter(|pod| object::label(pod, REVISION_LABEL) == hash);
    let misplaced = slots
        .values()
        .filter(|slot| !slot.wanted && !slot.pods.is_empty());
    let mut status = json!({
        "currentNumberScheduled": count(pods()),
        "desiredNumberScheduled": count(wanted()),
        "numberMisscheduled": count(misplaced),
        "numberReady": count(pods().filter(|pod| Pod(pod).is_ready())),
        "observedGeneration": at(daemon.0, "metadata.generation"),
    });
    set_counts(
        &mut status,
        &[
            ("numberAvailable", up),
            ("numberUnavailable", count(wanted()) - up),
            ("updatedNumberScheduled", count(updated)),
        ],
    );
    status
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::samples::{NOW, pods, with_spec};

    #[test]
    fn rollouts_stay_within_their_limits() {
        const SURGE: &str = "updateStrategy: {rollingUpdate: {maxSurge: 1}}";
        let nodes = ["0", "1", "2"].map(|name| Arc::new(json!({"metadata": {"name": name}})));
        #[rustfmt::skip]
        let table = [
            ("", "1, 1, 7", "+0 +2 -1 -7"),
            ("", "0 failed, 1, 2 succeeded, 7 failed", "-7 !0 !2"),
            ("", "0 old, 1 old, 2 old", "-0"),
            ("", "0 old deleted, 1 old, 2 old", ""),
            ("", "1 old, 2 old", "+0"),
            ("", "0 pending, 1 old, 2 old pending", "-2"),
            ("minReadySeconds: 60", "0 recent, 1 old, 2 old", ""),
            ("updateStrategy: {rollingUpdate: {maxUnavailable: 50%}}", "0 old, 1 old, 2 old", "-0 -1"),
            ("updateStrategy: {type: OnDelete}", "0 old, 1 old pending", "+2"),
            (SURGE, "0 old, 1 old, 2 old", "+0"),
            (SURGE, "0 old, 0 pending, 1 old, 2 old", ""),
            (SURGE, "0 old, 0, 1 old, 2 old", "+1 -0"),
            ("template: {spec: {nodeName: '1'}}", "", "+1"),
            ("template: {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
              {nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: Exists}]}]}}}}}", "0", "-0"),
        ];
        for (spec, state, expected) in table {
            let (daemon, pods) = (with_spec(spec), pods(state));
            let plan = plan(
                DaemonSet(&daemon),
                &slots(DaemonSet(&daemon), &nodes, &pods),
                "new",
                NOW,
            );
            let mut steps: Vec<_> = plan.create.iter().map(|node| format!("+{node}")).collect();
            steps.extend(
                plan.delete
                    .iter()
                    .map(|pod| object::name(pod)[1..].to_owned()),
            );
            steps.extend(plan.finished.iter().map(|(node, _)| format!("!{node}")));
            assert_eq!(steps.join(" "), expected, "{spec}: {state}");
        }
    }

    #[test]
    fn failed_pods_are_replaced_with_back_off() {
        let daemon = |generation: i64| json!({"metadata": {"generation": generation}});
        let mut last = None;
        let deletions = (0..3000).filter(|now| back_off(&daemon(1), &mut last, *now).is_none());
        assert_eq!(
            Vec::from_iter(deletions),
            [0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 1023, 1923, 2823]
        );
        assert_eq!(back_off(&daemon(1), &mut last, 3000), Some(3723));
        // A change to the DaemonSet starts over, and so does a long time without failures.
        for (generation, now) in [(2, 3000), (1, 5000)] {
            let mut last = last;
            assert_eq!(back_off(&daemon(generation), &mut last, now), None);
            assert_eq!(back_off(&daemon(generation), &mut last, now), Some(now + 1));
        }
    }
}
