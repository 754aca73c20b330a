//! Whether a workload's rollouts finish.

use kube_api::object::{at, flag, int, name, namespace, set, text};
use kube_api::resources::{PODS, Registry};
use serde_json::Value;

use super::{Related, pod_of};
use crate::{
    probe::{ProbeContext, Result, SETTLE_TIMEOUT},
    probes::object,
    verdict::Outcome,
};

pub(super) fn unavailable(deployment: &Value) -> i64 {
    let replicas = int(deployment, "spec.replicas").unwrap_or(1);
    let bound = |field: &str, rounding: i64| {
        let value = &at(deployment, "spec.strategy.rollingUpdate")[field];
        let percent = value
            .as_str()
            .and_then(|text| text.strip_suffix('%')?.parse().ok());
        let share = replicas.saturating_mul(percent.unwrap_or(25));
        value
            .as_i64()
            .unwrap_or(share.saturating_add(rounding) / 100)
    };
    match (bound("maxUnavailable", 0), bound("maxSurge", 99)) {
        _ if text(deployment, "spec.strategy.type") == "Recreate" => replicas,
        // If neither bound leaves room, the controller takes one Pod down.
        (0, 0) => replicas.min(1),
        (down, _) => replicas.min(down),
    }
}

pub(super) fn next(workload: &Value, related: &Related) -> String {
    let strategy = at(workload, "spec.updateStrategy");
    match (&related.refusal, int(strategy, "rollingUpdate.partition")) {
        _ if flag(workload, "spec.paused") => "paused".into(),
        _ if strategy["type"] == "OnDelete" => "manual (OnDelete)".into(),
        (_, Some(first @ 1..)) => format!("partitioned at {first}"),
        (Some(reason), _) => format!("blocked, because a new Pod is refused: {reason}"),
        _ => "automatic".into(),
    }
}

/// Why admission would refuse the first Pod of a Deployment's next rollout.
pub(crate) async fn refusal(
    context: &ProbeContext<'_>,
    location: &str,
    workload: &Value,
) -> Result<Option<String>> {
    if workload["kind"] != "Deployment" {
        return Ok(None);
    }
    let mut pod = pod_of(workload);
    set(&mut pod, "metadata.generateName", name(workload).into());
    let path = format!("{}?dryRun=All", PODS.path(namespace(workload), ""));
    // Pods of the last rollout count towards a quota until they are gone.
    let create = async || match context.api.review(&path, &pod).await {
        Err(reason) if reason.contains("exceeded quota") && unavailable(workload) > 0 => Ok(()),
        other => other.map(drop),
    };
    let Err(reason) = context.retry_budget.retry(SETTLE_TIMEOUT, create).await else {
        return Ok(None);
    };
    match reason.split_once("is forbidden: ") {
        Some((_, why)) => Ok(Some(why.to_owned())),
        None => Err(Outcome::error(location, reason)),
    }
}

/// Fails if `reference` is a Deployment or a DaemonSet whose Pods don't all have its current template.
pub(crate) async fn require_finished(
    context: &ProbeContext<'_>,
    namespace: &str,
    reference: &str,
) -> Result<()> {
    let word = reference.split('/').next().unwrap_or_default();
    let counts = match Registry::builtin().by_name(word).map(|one| &*one.kind) {
        Some("Deployment") => ["status.updatedReplicas", "status.replicas"],
        Some("DaemonSet") => [
            "status.updatedNumberScheduled",
            "status.currentNumberScheduled",
        ],
        _ => return Ok(()),
    };
    let look = async || {
        let workload = object::get(context, namespace, reference).await?;
        let [updated, all] = counts.map(|path| int(&workload, path).unwrap_or(0));
        if updated >= all {
            return Ok(());
        }
        let found = format!("only {updated} of its {all} Pods are up to date");
        Err(Outcome::failed(
            object::location(namespace, reference),
            found,
            "a finished rollout",
        ))
    };
    context.retry_budget.retry(SETTLE_TIMEOUT, look).await
}
