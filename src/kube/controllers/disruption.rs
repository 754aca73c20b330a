//! Computes how many disruptions each PodDisruptionBudget allows. (`pkg/controller/disruption`,
//! 1.32.)

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, at, int, map, set, text};
use kube_api::resources::{
    DEPLOYMENTS, POD_DISRUPTION_BUDGETS, PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, Resource,
    STATEFUL_SETS,
};
use kube_api::selector::LabelSelector;
use kube_client::{Pod, Queue, Result};
use serde_json::{Map, Value, json};

use super::Shared;
use super::rollout::resolve;
use super::workload::count;

/// Seconds for which an evicted Pod counts as disrupted while it hasn't been deleted.
const DELETION_TIMEOUT_S: i64 = 2 * 60;

/// What a budget counts: Pods, and how many their controllers want.
fn counted_kinds() -> [&'static Arc<Resource>; 5] {
    [
        &PODS,
        &REPLICA_SETS,
        &DEPLOYMENTS,
        &STATEFUL_SETS,
        &REPLICATION_CONTROLLERS,
    ]
}

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    shared
        .store(&POD_DISRUPTION_BUDGETS)
        .on_change(move |_, new| {
            if let Some(budget) = new {
                wake.add(object::key(budget));
            }
        });

    for kind in counted_kinds() {
        let (wake, budgets) = (Arc::clone(&queue), shared.store(&POD_DISRUPTION_BUDGETS));
        shared.store(kind).on_change(move |old, new| {
            let namespace = new.or(old).map_or("", object::namespace);
            for budget in budgets.in_namespace(namespace) {
                wake.add(object::key(&budget));
            }
        });
    }
    let again = Arc::clone(&queue);
    shared.work("disruption", &queue, 1, move |shared, key| {
        let again = Arc::clone(&again);
        async move {
            if sync(&shared, &key).await? {
                again.add_after(key, Duration::from_secs(DELETION_TIMEOUT_S.unsigned_abs()));
            }
            Ok(())
        }
    });
}

/// Returns whether an evicted Pod has yet to be deleted.
async fn sync(shared: &Shared, key: &str) -> Result<bool> {
    let (budgets, pods) = (shared.store(&POD_DISRUPTION_BUDGETS), shared.store(&PODS));
    for kind in counted_kinds() {
        shared.store(kind).synced().await;
    }
    let Some(budget) = budgets.get(key).filter(|b| !object::is_deleting(b)) else {
        return Ok(false);
    };
    let selector = LabelSelector::from_object(at(&budget, "spec.selector"));
    let selected: Vec<Arc<Value>> = pods
        .in_namespace(object::namespace(&budget))
        .into_iter()
        .filter(|pod| selector.matches(at(pod, "metadata.labels")) && !Pod(pod).is_finished())
        .collect();
    let wanted = wanted_replicas(shared, &selected);
    let status = compute_status(&budget, &selected, wanted, shared.clock.now());
    let awaited = map(&status, "disruptedPods").is_some_and(|pods| !pods.is_empty());
    if at(&budget, "status") != &status {
        if selected.is_empty() {
            let budget = budgets.resource.with_type_meta(&budget);
            shared
                .events
                .normal(&budget, "NoPods", "No matching pods found");
        }
        let mut new = (*budget).clone();
        set(&mut new, "status", status);
        let written = shared.client.update(&budgets.resource, &new, "status");
        budgets.observe(&written.await?);
    }
    Ok(awaited)
}

/// How many Pods the controllers of these Pods want together.
fn wanted_replicas(shared: &Shared, pods: &[Arc<Value>]) -> i64 {
    let mut seen = BTreeSet::new();
    let mut sum = 0;
    for pod in pods {
        let Some(mut owner) = object::controller_of(pod).cloned() else {
            continue;
        };
        let namespace = object::namespace(pod);
        let stored = |owner: &Value| {
            let mut kinds = counted_kinds().into_iter().skip(1);
            let kind = kinds.find(|kind| owner["kind"] == *kind.kind)?;
            let found = shared
                .store(kind)
                .get(&format!("{namespace}/{}", text(owner, "name")));
            found.filter(|object| object::uid(object) == text(owner, "uid"))
        };
        let Some(mut controller) = stored(&owner) else {
            continue;
        };
        // For a Deployment's ReplicaSets, use the Deployment's count.
        if let Some(above) = object::controller_of(&controller).cloned()
            && let Some(found) = stored(&above)
        {
            (owner, controller) = (above, found);
        }
        if seen.insert(text(&owner, "uid").to_string()) {
            sum += int(&controller, "spec.replicas").unwrap_or(1);
        }
    }
    sum
}

/// How many Pods are expected, and how many of them must be healthy.
fn required_pods(budget: &Value, pods: i64, wanted: i64) -> (i64, i64) {
    let (least, most) = (
        at(budget, "spec.minAvailable"),
        at(budget, "spec.maxUnavailable"),
    );
    if !most.is_null() {
        return (wanted, (wanted - resolve(most, wanted, true)).max(0));
    }
    // An absolute number doesn't depend on the controllers' scale.
    if least.is_number() {
        return (pods, resolve(least, pods, true));
    }
    (wanted, resolve(least, wanted, true))
}

fn compute_status(budget: &Value, pods: &[Arc<Value>], wanted: i64, now: i64) -> Value {
    let mut evicted = Map::new();
    for (name, since) in map(budget, "status.disruptedPods").into_iter().flatten() {
        let since_seconds = since.as_str().and_then(kube_api::time::parse).unwrap_or(0);
        let stays = pods
            .iter()
            .any(|pod| object::name(pod) == name && !object::is_deleting(pod));
        if stays && now - since_seconds < DELETION_TIMEOUT_S {
            evicted.insert(name.clone(), since.clone());
        }
    }
    let healthy = pods.iter().filter(|pod| {
        !object::is_deleting(pod) && !evicted.contains_key(object::name(pod)) && Pod(pod).is_ready()
    });
    let healthy = count(healthy);
    let (expected, desired) = required_pods(budget, count(pods), wanted);
    let allowed = if expected > 0 {
        (healthy - desired).max(0)
    } else {
        0
    };
    let generation = int(budget, "metadata.generation").unwrap_or(0);
    let (state, reason) = if allowed > 0 {
        ("True", "SufficientPods")
    } else {
        ("False", "InsufficientPods")
    };
    let before = object::condition(budget, "DisruptionAllowed");
    let since = before.filter(|c| text(c, "status") == state).map_or_else(
        || kube_api::time::rfc3339(now),
        |c| text(c, "lastTransitionTime").to_string(),
    );
    let mut status = json!({
        "conditions": [{"type": "DisruptionAllowed", "status": state, "reason": reason, "message": "",
            "observedGeneration": generation, "lastTransitionTime": since}],
        "currentHealthy": healthy, "desiredHealthy": desired, "disruptionsAllowed": allowed,
        "expectedPods": expected, "observedGeneration": generation,
    });
    if !evicted.is_empty() {
        status["disruptedPods"] = Value::Object(evicted);
    }
    status
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pods(ready: usize, not_ready: usize) -> Vec<Arc<Value>> {
        let pod = |i: usize, ready: bool| {
            let state = if ready { "True" } else { "False" };
            Arc::new(json!({"metadata": {"name": format!("p{i}")},
                "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": state}]}}))
        };
        (0..ready + not_ready).map(|i| pod(i, i < ready)).collect()
    }

    #[test]
    fn healthy_pods_beyond_the_minimum_may_be_disrupted() {
        for (spec, ready, not_ready, wanted, expected) in [
            (json!({"minAvailable": 1}), 5, 0, 5, (4, 1, 5)),
            (json!({"minAvailable": 0}), 2, 0, 2, (2, 0, 2)),
            (json!({"minAvailable": 2}), 2, 0, 2, (0, 2, 2)),
            (json!({"minAvailable": "50%"}), 3, 0, 3, (1, 2, 3)),
            (json!({"maxUnavailable": 1}), 3, 0, 3, (1, 2, 3)),
            (json!({"maxUnavailable": 1}), 2, 1, 3, (0, 2, 3)),
            (json!({"maxUnavailable": "100%"}), 3, 0, 3, (3, 0, 3)),
            // A Deployment that was just scaled up: its new Pods count already.
            (json!({"maxUnavailable": 1}), 3, 0, 6, (0, 5, 6)),
            (json!({"maxUnavailable": 1}), 0, 0, 0, (0, 0, 0)),
        ] {
            let budget = json!({"metadata": {"generation": 1}, "spec": spec});
            let status = compute_status(&budget, &pods(ready, not_ready), wanted, 1_800_000_000);
            let got = (
                int(&status, "disruptionsAllowed").unwrap(),
                int(&status, "desiredHealthy").unwrap(),
                int(&status, "expectedPods").unwrap(),
            );
            assert_eq!(got, expected, "{spec}");
        }
    }

    #[test]
    fn an_evicted_pod_counts_as_gone_for_two_minutes() {
        let budget = json!({"spec": {"minAvailable": 1},
            "status": {"disruptedPods": {"p0": kube_api::time::rfc3339(1_800_000_000)}}});
        let allowed = |at: i64| {
            int(
                &compute_status(&budget, &pods(2, 0), 2, at),
                "disruptionsAllowed",
            )
            .unwrap()
        };
        assert_eq!(allowed(1_800_000_001), 0);
        assert_eq!(allowed(1_800_000_000 + DELETION_TIMEOUT_S), 1);
    }
}
