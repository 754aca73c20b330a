//! Workloads: Deployments, ReplicaSets, StatefulSets, DaemonSets and ReplicationControllers.

use super::page::{Page, all_pairs, count, or_none, pairs, value_or};
use super::{claim, list_controlled, pod};
use crate::cx::Cx;
use crate::error::Outcome;
use crate::verbs::rollout::same_template;
use kube_api::object::{list, name, namespace, text};
use kube_api::resources;
use kube_api::selector::selector_text;
use serde_json::Value;

pub(super) async fn deployment(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    let (spec, status) = (&object["spec"], &object["status"]);
    page.name(object);
    page.created(object);
    page.meta(object);
    page.field("Selector", selector_text(&spec["selector"]));
    page.field(
        "Replicas",
        format_args!(
            "{} desired | {} updated | {} total | {} available | {} unavailable",
            count(spec, "replicas"),
            count(status, "updatedReplicas"),
            count(status, "replicas"),
            count(status, "availableReplicas"),
            count(status, "unavailableReplicas")
        ),
    );
    page.field("StrategyType", text(spec, "strategy.type"));
    page.field("MinReadySeconds", count(spec, "minReadySeconds"));
    let rolling = &spec["strategy"]["rollingUpdate"];
    if rolling.is_object() {
        let unavailable = value_or(&rolling["maxUnavailable"], "<nil>");
        let surge = value_or(&rolling["maxSurge"], "<nil>");
        page.field(
            "RollingUpdateStrategy",
            format_args!("{unavailable} max unavailable, {surge} max surge"),
        );
    }
    pod::template(page, &spec["template"]);
    conditions(page, status);
    let path = resources::REPLICA_SETS.path(namespace(object), "");
    let selector = selector_text(&spec["selector"]);
    // Like upstream kubectl, omit the ReplicaSets if they can't be listed.
    let mut sets = list_controlled(cx, object, &path, &selector)
        .await
        .unwrap_or_default();
    if !sets.is_empty() {
        sets.sort_by_key(|set| {
            (
                text(set, "metadata.creationTimestamp").to_owned(),
                name(set).to_owned(),
            )
        });
        let newest = sets
            .iter()
            .position(|set| same_template(&set["spec"]["template"], &object["spec"]["template"]));
        let newest = newest.map(|at| sets.remove(at));
        page.field("OldReplicaSets", replica_sets(&sets));
        page.field("NewReplicaSet", replica_sets(newest.as_slice()));
    }
    Ok(())
}

fn replica_sets(sets: &[Value]) -> String {
    let sets = sets.iter().map(|set| {
        let (made, wanted) = (count(set, "status.replicas"), count(set, "spec.replicas"));
        format!("{} ({made}/{wanted} replicas created)", name(set))
    });
    or_none(sets.collect::<Vec<_>>().join(", "))
}

pub(super) async fn replica_set(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    let selector = selector_text(&object["spec"]["selector"]);
    page.name(object);
    page.field("Selector", &selector);
    page.meta(object);
    pod::controlled_by(page, object);
    replicas(page, object);
    let pods = match pods(cx, object, &selector).await {
        Ok(pods) => pods,
        Err(e) => format!("error in fetching pods: {e}"),
    };
    page.field("Pods Status", pods);
    pod::template(page, &object["spec"]["template"]);
    conditions(page, &object["status"]);
    Ok(())
}

pub(super) async fn replication_controller(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    let selector = pairs(&object["spec"]["selector"]).join(",");
    page.name(object);
    page.field("Selector", &selector);
    page.meta(object);
    replicas(page, object);
    page.field("Pods Status", pods(cx, object, &selector).await?);
    pod::template(page, &object["spec"]["template"]);
    conditions(page, &object["status"]);
    Ok(())
}

pub(super) async fn stateful_set(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    let spec = &object["spec"];
    let selector = selector_text(&spec["selector"]);
    page.name(object);
    page.created(object);
    page.field("Selector", &selector);
    page.meta(object);
    page.optional_field("Service Name", &spec["serviceName"]);
    page.optional_field("Pod Management Policy", &spec["podManagementPolicy"]);
    let (wanted, made) = (count(spec, "replicas"), count(object, "status.replicas"));
    page.field("Replicas", format_args!("{wanted} desired | {made} total"));
    page.field("Update Strategy", text(spec, "updateStrategy.type"));
    let rolling = &spec["updateStrategy"]["rollingUpdate"];
    if !rolling["partition"].is_null() {
        page.optional_field("  Partition", &rolling["partition"]);
        page.optional_field("  MaxUnavailable", &rolling["maxUnavailable"]);
    }
    let kept = &spec["persistentVolumeClaimRetentionPolicy"];
    if kept.is_object() {
        page.line("Persistent Volume Claim Retention Policy:");
        page.field("  WhenDeleted", text(kept, "whenDeleted"));
        page.field("  WhenScaled", text(kept, "whenScaled"));
    }
    page.field("Pods Status", pods(cx, object, &selector).await?);
    pod::template(page, &spec["template"]);
    claim::claim_templates(page, list(spec, "volumeClaimTemplates"));
    Ok(())
}

pub(super) async fn daemon_set(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    let (spec, status) = (&object["spec"], &object["status"]);
    let selector = selector_text(&spec["selector"]);
    page.name(object);
    page.field("Selector", &selector);
    page.field(
        "Node-Selector",
        all_pairs(&spec["template"]["spec"]["nodeSelector"]),
    );
    page.meta(object);
    for (title, field) in [
        (
            "Desired Number of Nodes Scheduled",
            "desiredNumberScheduled",
        ),
        (
            "Current Number of Nodes Scheduled",
            "currentNumberScheduled",
        ),
        (
            "Number of Nodes Scheduled with Up-to-date Pods",
            "updatedNumberScheduled",
        ),
        (
            "Number of Nodes Scheduled with Available Pods",
            "numberAvailable",
        ),
        ("Number of Nodes Misscheduled", "numberMisscheduled"),
    ] {
        page.line(format_args!("{title}: {}", count(status, field)));
    }
    page.field("Pods Status", pods(cx, object, &selector).await?);
    pod::template(page, &spec["template"]);
    Ok(())
}

fn replicas(page: &mut Page, object: &Value) {
    let (made, wanted) = (
        count(object, "status.replicas"),
        count(object, "spec.replicas"),
    );
    page.field(
        "Replicas",
        format_args!("{made} current / {wanted} desired"),
    );
}

/// Summarises the status of the Pods that the object controls.
async fn pods(cx: &Cx, object: &Value, selector: &str) -> Outcome<String> {
    let path = resources::PODS.path(namespace(object), "");
    let pods = list_controlled(cx, object, &path, selector).await?;
    let count = |phase: &str| {
        pods.iter()
            .filter(|p| text(p, "status.phase") == phase)
            .count()
    };
    Ok(format!(
        "{} Running / {} Waiting / {} Succeeded / {} Failed",
        count("Running"),
        count("Pending"),
        count("Succeeded"),
        count("Failed")
    ))
}

fn conditions(page: &mut Page, status: &Value) {
    let conditions = list(status, "conditions");
    if !conditions.is_empty() {
        page.line("Conditions:");
        page.table_header("  Type\tStatus\tReason");
    }
    for condition in conditions {
        let (kind, status) = (text(condition, "type"), text(condition, "status"));
        let reason = text(condition, "reason");
        page.line(format_args!("  {kind} \t{status}\t{reason}"));
    }
}
