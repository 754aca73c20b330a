//! The controllers of ReplicaSets and ReplicationControllers, which differ only in their selectors:
//! they maintain the desired number of Pods. (`pkg/controller/replicaset`, 1.32.)

use std::sync::Arc;

use futures_util::future::join_all;
use kube_api::object::{self, at, text};
use kube_api::resources::{PODS, REPLICA_SETS, REPLICATION_CONTROLLERS};
use kube_api::selector::LabelSelector;
use kube_client::{Error, Phase, Pod, Result};
use serde_json::{Value, json};

use super::views::{ReplicaSet, min_ready_s};
use super::workload::{self, BURST, Workload, count, set_counts};
use super::{Shared, template};

/// Starts the controller of ReplicaSets.
pub(crate) fn start(shared: &Arc<Shared>) {
    workload::start(
        shared,
        "replicaset-controller",
        &REPLICA_SETS,
        &[&PODS],
        |set| Box::pin(sync(set)),
    );
}

/// Starts the controller of ReplicationControllers.
pub(crate) fn start_replication(shared: &Arc<Shared>) {
    let (name, kind) = ("replication-controller", &REPLICATION_CONTROLLERS);
    workload::start(shared, name, kind, &[&PODS], |set| Box::pin(sync(set)));
}

async fn sync(set: &mut Workload) -> Result<()> {
    let pods = set.claim(&PODS, &|pod| Pod(pod).is_active()).await?;
    let outcome = scale(set, &pods).await;
    set.wake_when_available(&pods);
    let status = status(&set.object, &pods, outcome.as_ref().err(), set.now);
    set.write_status(status).await?;
    outcome
}

async fn scale(set: &Workload, pods: &[Arc<Value>]) -> Result<()> {
    if object::is_deleting(&set.object) {
        return Ok(());
    }
    let wanted = usize::try_from(ReplicaSet(&set.object).replicas()).unwrap_or(0);
    let Some(surplus) = pods.len().checked_sub(wanted) else {
        return create(set, (wanted - pods.len()).min(BURST)).await;
    };
    let mut ranked = Vec::from_iter(pods);
    ranked.sort_by_cached_key(|pod| deletion_rank(pod));
    for pod in ranked.into_iter().take(surplus.min(BURST)) {
        set.delete_pod(pod).await?;
    }
    Ok(())
}

/// Creates Pods in batches that double, so that a template or a quota that refuses them all
/// costs one request.
async fn create(set: &Workload, count: usize) -> Result<()> {
    let pod = template::pod(ReplicaSet(&set.object).template(), &set.object, set.kind());
    let mut created = 0;
    while created < count {
        let size = (created + 1).min(count - created);
        let outcomes = join_all((0..size).map(|_| set.create_pod(pod.clone()))).await;
        match outcomes.into_iter().find_map(Result::err) {
            Some(error) if error.is_terminating() => break,
            Some(error) => return Err(error),
            None => created += size,
        }
    }
    Ok(())
}

fn status(set: &Value, pods: &[Arc<Value>], failure: Option<&Error>, now: i64) -> Value {
    let labels = LabelSelector::from_object(
        &json!({"matchLabels": at(set, "spec.template.metadata.labels")}),
    );
    let seconds = min_ready_s(set);
    let labelled = pods.iter().filter(|pod| labels.matches(Pod(pod).labels()));
    let ready = pods.iter().filter(|pod| Pod(pod).is_ready());
    let up = pods
        .iter()
        .filter(|pod| Pod(pod).is_available(seconds, now));
    let mut status =
        json!({"replicas": pods.len(), "observedGeneration": at(set, "metadata.generation")});
    set_counts(
        &mut status,
        &[
            ("fullyLabeledReplicas", count(labelled)),
            ("readyReplicas", count(ready)),
            ("availableReplicas", count(up)),
        ],
    );
    if let Some(error) = failure {
        // Keep the first message. Each error names another Pod, and writing it would trigger
        // the next sync without a back-off.
        let before = object::condition(set, "ReplicaFailure").cloned();
        let condition = before.unwrap_or_else(|| {
            json!({"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate",
                "message": error.to_string(), "lastTransitionTime": kube_api::time::rfc3339(now)})
        });
        status["conditions"] = json!([condition]);
    }
    status
}

/// The deletion order: unscheduled, pending, unready, younger.
pub(crate) fn deletion_rank(pod: &Value) -> (bool, u8, bool, i64) {
    let phase = match Pod(pod).phase() {
        Some(Phase::Pending) => 0,
        Some(Phase::Unknown) => 1,
        _ => 2,
    };
    let created = kube_api::time::parse(text(pod, "metadata.creationTimestamp")).unwrap_or(0);
    (
        Pod(pod).node_name().is_some(),
        phase,
        Pod(pod).is_ready(),
        -created,
    )
}
