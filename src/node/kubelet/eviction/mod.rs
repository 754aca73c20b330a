//! The eviction manager: reports pressure on the node, and evicts Pods until it ends.
//!
//! Source: `pkg/kubelet/eviction` of Kubernetes 1.37.

mod observe;

use std::{cmp::Reverse, sync::Arc, time::Duration};

use component::log;
use kube_api::{object, placement, pod_resources, quantity::Quantity};
use kube_client::Pod;
use sandbox::disk::Amount;
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep};

use crate::config::resources::{self, MEMORY, STORAGE, units};
pub(crate) use crate::config::thresholds::Pressure;
use crate::config::thresholds::{History, Signal, Threshold};
use crate::{context::Context, downward::quantity, manifest, pods::Pods, state};
use observe::{Observer, Usage};

const PERIOD: Duration = Duration::from_secs(10);
/// How long an evicted Pod may take to stop before the next one is chosen.
const CLEANUP_SECONDS: u32 = 30;
/// The priority of `system-cluster-critical`.
const CRITICAL_PRIORITY: i64 = 2_000_000_000;
const SOURCE: &str = "eviction_manager.go";

/// The Node's conditions that hold; `None` before the first measurement.
pub(crate) type Conditions = Option<Vec<Pressure>>;

/// The order to evict a Pod.
#[derive(Clone)]
pub(crate) struct Eviction {
    pub uid: String,
    pub message: String,
    pub grace_seconds: u64,
}

fn priority(pod: &Value) -> i64 {
    object::int(pod, "spec.priority").unwrap_or(0)
}

fn is_critical(pod: &Value) -> bool {
    manifest::is_static(pod) || priority(pod) >= CRITICAL_PRIORITY
}

/// Why a new Pod may not start under these conditions.
pub(crate) fn refusal(pod: &Value, conditions: &[Pressure]) -> Option<String> {
    let taint = json!({"key": "node.kubernetes.io/memory-pressure", "effect": "NoSchedule"});
    let tolerates_memory = pod_resources::qos_class(pod) != "BestEffort"
        || (Pod(pod).tolerations().iter()).any(|one| placement::tolerates(one, &taint));
    if conditions.is_empty()
        || is_critical(pod)
        || conditions == [Pressure::Memory] && tolerates_memory
    {
        return None;
    }
    let names = Vec::from_iter(conditions.iter().map(|pressure| pressure.name()));
    Some(format!("The node had condition: [{}]. ", names.join(" ")))
}

/// Measures the node, publishes its conditions and orders evictions, forever.
pub(crate) async fn run(
    context: Arc<Context>,
    pods: Pods,
    conditions: watch::Sender<Conditions>,
    evictions: mpsc::UnboundedSender<Eviction>,
) {
    log::info_s(SOURCE, "Eviction manager: starting control loop", &[]);
    let (mut observer, mut history) = (Observer::default(), History::default());
    loop {
        let observations = observer.observe(&context).await;
        let met = history.update(&context.config.eviction, &observations, Instant::now());
        let now = Some(history.conditions());
        if *conditions.borrow() != now {
            conditions.send_replace(now);
        }
        let victim = match met {
            Some(met) => choose(&context, &pods, &met, observations[&met.signal]).await,
            None => None,
        };
        let Some((name, eviction)) = victim else {
            context.clock.tick(PERIOD).await;
            continue;
        };
        let uid = eviction.uid.clone();
        let _ = evictions.send(eviction);
        for _ in 0..CLEANUP_SECONDS {
            sleep(Duration::from_secs(1)).await;
            if !active(&pods).iter().any(|pod| object::uid(pod) == uid) {
                let message = "Eviction manager: pod is evicted successfully";
                log::info_s(SOURCE, message, &[("pod", &name)]);
                break;
            }
        }
    }
}

fn active(pods: &Pods) -> Vec<Value> {
    let mut pods = pods.list();
    pods.retain(|pod| !state::is_terminal(&pod["status"]));
    pods
}

/// The next Pod to evict, with its name.
async fn choose(
    context: &Context,
    pods: &Pods,
    threshold: &Threshold,
    observed: Amount,
) -> Option<(String, Eviction)> {
    let (signal, resource) = (threshold.signal, threshold.signal.resource());
    let fields = [("resourceName", resource)];
    log::info_s(SOURCE, "Eviction manager: attempting to reclaim", &fields);
    let name = &context.config.node;
    let node = json!({"kind": "Node", "metadata": {"name": name, "uid": name}});
    let message = format!("Attempting to reclaim {resource}");
    (context.recorder).record(&node, "", "Warning", "EvictionThresholdMet", &message);
    log::info_s(
        SOURCE,
        "Eviction manager: must evict pod(s) to reclaim",
        &fields,
    );
    let stats = observe::pod_stats(context).await;
    let measure = |pod: Value| {
        let stats = stats.get(object::uid(&pod));
        let usage = stats.map(|stats| observe::usage(context, &pod, stats, signal));
        (pod, usage)
    };
    let mut ranked = Vec::from_iter(active(pods).into_iter().map(measure));
    rank(&mut ranked, signal);
    let names = Value::from_iter(ranked.iter().map(|(pod, _)| object::key(pod)));
    let text = format!("\"Eviction manager: pods ranked for eviction\" pods={names}");
    log::info(SOURCE, &text);
    for (pod, usage) in ranked {
        let name = object::key(&pod);
        if is_critical(&pod) {
            let message = "Eviction manager: cannot evict a critical pod";
            log::error_s(SOURCE, message, &[("pod", &name)]);
            continue;
        }
        let longest = u64::try_from(context.config.eviction.max_pod_grace_seconds);
        let eviction = Eviction {
            uid: object::uid(&pod).into(),
            message: explain(&pod, &usage.unwrap_or_default(), threshold, observed),
            grace_seconds: match threshold.grace.is_zero() {
                true => 0,
                false => Pod(&pod).grace_seconds().min(longest.unwrap_or(u64::MAX)),
            },
        };
        return Some((name, eviction));
    }
    let message = "Eviction manager: unable to evict any pods from the node";
    log::info_s(SOURCE, message, &[]);
    None
}

/// Puts those first that use more than they request, then by priority, then by the excess. A Pod
/// without figures comes before all others.
fn rank(pods: &mut [(Value, Option<Usage>)], signal: Signal) {
    pods.sort_by_cached_key(|(pod, usage)| {
        let requested = units(&pod_resources::requests(pod), signal.resource());
        let excess = (usage.as_ref()).map(|usage| i128::from(usage.total) - i128::from(requested));
        let is_within = excess.map(|excess| signal != Signal::Pids && excess <= 0);
        (is_within, priority(pod), Reverse(excess))
    });
}

/// The message of an evicted Pod.
fn explain(pod: &Value, usage: &Usage, threshold: &Threshold, observed: Amount) -> String {
    let resource = threshold.signal.resource();
    let (limit, available) = (
        threshold.limit(observed),
        resources::bytes(observed.available()),
    );
    let mut message = format!(
        "The node was low on resource: {resource}. Threshold quantity: {limit}, available: {available}. "
    );
    for (_, spec) in state::specs(pod) {
        let request = quantity(&spec["resources"]["requests"][resource]).unwrap_or(Quantity::ZERO);
        let found = usage
            .containers
            .iter()
            .find(|(name, _)| spec["name"] == *name);
        if let Some((name, used)) = found.map(|(name, used)| (name, resources::bytes(*used)))
            && matches!(resource, MEMORY | STORAGE)
            && used > request
        {
            message += &format!(
                "Container {name} was using {used}, request is {request}, has larger consumption of {resource}. "
            );
        }
    }
    message
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(name: &str, priority: i64, request: u64) -> Value {
        let resources = (request > 0).then(|| json!({"requests": {"memory": request.to_string()}}));
        json!({"metadata": {"name": name},
            "spec": {"priority": priority, "containers": [{"resources": resources}]}})
    }

    #[test]
    fn pods_above_their_requests_go_first_and_then_the_unimportant() {
        let usage = |total| {
            Some(Usage {
                total,
                ..Usage::default()
            })
        };
        let mut pods = [
            (pod("within", -5, 900), usage(900)),
            (pod("important", 9, 0), usage(800)),
            (pod("slightly", 0, 500), usage(600)),
            (pod("far", 0, 0), usage(200)),
            (pod("unknown", 99, 0), None),
        ];
        rank(&mut pods, Signal::Memory);
        let names = pods.each_ref().map(|(pod, _)| object::name(pod));
        assert_eq!(names, ["unknown", "far", "slightly", "important", "within"]);
    }

    #[test]
    fn memory_pressure_only_keeps_out_pods_without_requests() {
        let pods = [pod("", 0, 0), pod("", 0, 1), pod("", CRITICAL_PRIORITY, 0)];
        let refused = |conditions| {
            pods.each_ref()
                .map(|pod| refusal(pod, conditions).is_some())
        };
        assert_eq!(refused(&[]), [false, false, false]);
        assert_eq!(refused(&[Pressure::Memory]), [true, false, false]);
        assert_eq!(refused(&[Pressure::Disk]), [true, true, false]);
    }
}
