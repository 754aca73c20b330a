//! Validation of kinds with a Pod template: Deployments, ReplicaSets, DaemonSets, StatefulSets,
//! ReplicationControllers, PodTemplates. (`pkg/apis/apps/validation`, 1.37.)

use serde_json::{Value, json};

use super::field::Field;
use super::format::{INVALID_PERCENT, percent};
use super::names::dns_label;
use super::{claim, internal, pod};
use kube_api::object::{at, list, remove, set, text};
use kube_api::selector::LabelSelector;

/// A Deployment.
pub(crate) fn deployment(deployment: &Field<'_>) {
    let spec = deployment.at("spec");
    spec.at("replicas").at_least(0);
    selector_and_template(&spec, "deployment", "ReplicaSet");
    strategy(&spec);
    spec.at("minReadySeconds").at_least(0);
    spec.at("revisionHistoryLimit").at_least(0);
    let deadline = spec.at("progressDeadlineSeconds");
    deadline.at_least(0);
    if deadline.is_set() && spec.int_at("progressDeadlineSeconds") <= spec.int_at("minReadySeconds")
    {
        deadline.invalid("must be greater than minReadySeconds");
    }
    immutable_selector(&spec.at("selector"));
}

/// A ReplicaSet.
pub(crate) fn replica_set(set: &Field<'_>) {
    let spec = set.at("spec");
    spec.at("replicas").at_least(0);
    spec.at("minReadySeconds").at_least(0);
    selector_and_template(&spec, "deployment", "ReplicaSet");
    immutable_selector(&spec.at("selector"));
}

/// A ReplicationController.
pub(crate) fn replication_controller(controller: &Field<'_>) {
    let spec = controller.at("spec");
    spec.at("minReadySeconds").at_least(0);
    let selector = spec.at("selector");
    selector.required("");
    spec.at("replicas").at_least(0);
    let template = spec.at("template");
    if !template.is_set() {
        return template.missing("");
    }
    let labels = template.at("metadata.labels");
    if !selector.is_empty() && !LabelSelector::from_map(selector.value).matches(labels.value) {
        selector_mismatch(&labels);
    }
    pod::template(&template);
    restart_always(&template, "ReplicationController");
}

/// A PodTemplate.
pub(crate) fn pod_template(object: &Field<'_>) {
    pod::template(&object.at("template"));
}

/// A DaemonSet.
pub(crate) fn daemon_set(set: &Field<'_>) {
    let spec = set.at("spec");
    immutable_selector(&spec.at("selector"));
    let (selector, labels) = (spec.at("selector"), spec.at("template.metadata.labels"));
    let before = selector.error_count();
    selector.selector();
    let sound = selector.error_count() == before;
    if sound && !LabelSelector::from_object(selector.value).matches(labels.value) {
        selector_mismatch(&labels);
    }
    if selector.is_set() && is_everything(&selector) {
        refuse_selector(&selector, "empty selector is invalid for daemonset");
    }
    pod::template(&spec.at("template"));
    restart_always(&spec.at("template"), "DaemonSet");
    spec.at("minReadySeconds").at_least(0);
    let strategy = spec.at("updateStrategy");
    match strategy.text_at("type") {
        "OnDelete" => {}
        "RollingUpdate" => daemon_update(&strategy.at("rollingUpdate")),
        _ => strategy.unsupported_text(
            &internal::json("DaemonSetUpdateStrategy", strategy.value),
            &["RollingUpdate", "OnDelete"],
        ),
    }
    spec.at("revisionHistoryLimit").at_least(0);
}

fn daemon_update(update: &Field<'_>) {
    let (unavailable, surge) = (update.at("maxUnavailable"), update.at("maxSurge"));
    int_or_percent(&unavailable);
    int_or_percent(&surge);
    at_most_100_percent(&unavailable);
    at_most_100_percent(&surge);
    match (is_zero(&unavailable), is_zero(&surge)) {
        (false, false) => surge.invalid("may not be set when maxUnavailable is non-zero"),
        (true, true) => unavailable.missing("cannot be 0 when maxSurge is 0"),
        _ => {}
    }
}

/// A StatefulSet.
pub(crate) fn stateful_set(set: &Field<'_>) {
    let spec = set.at("spec");
    let policy = spec.at("podManagementPolicy");
    if policy.required("") && !matches!(policy.text(), "OrderedReady" | "Parallel") {
        policy.invalid("must be 'OrderedReady' or 'Parallel'");
    }
    stateful_update(&spec.at("updateStrategy"));
    for event in ["whenDeleted", "whenScaled"] {
        spec.at("persistentVolumeClaimRetentionPolicy")
            .at(event)
            .one_of(&["Retain", "Delete"]);
    }
    if set.old.is_none() {
        for template in spec.items("volumeClaimTemplates") {
            claim::spec(&template.at("spec"));
        }
    }
    spec.at("replicas").at_least(0);
    spec.at("minReadySeconds").at_least(0);
    spec.at("ordinals.start").at_least(0);
    let service = spec.at("serviceName");
    if set.old.is_none() && !service.is_empty() {
        service.format(dns_label);
    }
    // Validate the template as the controller will use it, with claims as volumes and generated
    // names.
    let whole = with_claim_volumes(spec.value);
    selector_and_template(&spec.with_value(&whole), "statefulset", "StatefulSet");
    immutable_selector(&spec.at("selector"));
    spec.at("volumeClaimTemplates")
        .immutable_typed("[PersistentVolumeClaim");
    service.immutable_typed("s");
    policy.immutable();
}

fn stateful_update(strategy: &Field<'_>) {
    let rolling = strategy.at("rollingUpdate");
    match strategy.text_at("type") {
        "" => strategy.missing(""),
        "RollingUpdate" => {
            rolling.at("partition").at_least(0);
            let unavailable = rolling.at("maxUnavailable");
            if unavailable.is_set() {
                int_or_percent(&unavailable);
                if is_zero(&unavailable) {
                    unavailable.invalid("cannot be 0");
                }
                at_most_100_percent(&unavailable);
            }
        }
        "OnDelete" if rolling.is_set() => {
            rolling.invalid_text(
                &internal::json("RollingUpdateStatefulSetStrategy", rolling.value),
                "only allowed for updateStrategy 'RollingUpdate'",
            );
        }
        "OnDelete" => {}
        _ => strategy.invalid_text(
            &internal::json("StatefulSetUpdateStrategy", strategy.value),
            "must be 'RollingUpdate' or 'OnDelete'",
        ),
    }
}

fn with_claim_volumes(spec: &Value) -> Value {
    let mut whole = spec.clone();
    let claims = list(spec, "volumeClaimTemplates");
    let name = |volume: &Value| text(volume, "name").to_string();
    let mut volumes: Vec<Value> = claims
        .iter()
        .map(|claim| text(claim, "metadata.name"))
        .map(|name| json!({"name": name, "persistentVolumeClaim": {"claimName": name}}))
        .collect();
    volumes.sort_by_key(name);
    volumes.dedup();
    let names: Vec<String> = volumes.iter().map(name).collect();
    let others = list(spec, "template.spec.volumes").iter().cloned();
    volumes.extend(others.filter(|volume| !names.contains(&name(volume))));
    if at(&whole, "template.spec").is_object() {
        set(&mut whole, "template.spec.volumes", Value::Array(volumes));
        remove(&mut whole, "template.spec.hostname");
        remove(&mut whole, "template.spec.subdomain");
    }
    whole
}

/// Requires a non-empty selector and a matching template. `kind` and `runner` are the owner's names
/// in selector and Pod errors, respectively.
fn selector_and_template(spec: &Field<'_>, kind: &str, runner: &str) {
    let (selector, template) = (spec.at("selector"), spec.at("template"));
    let before = selector.error_count();
    selector.selector();
    let sound = selector.error_count() == before;
    if !selector.is_set() {
        selector.missing("");
    } else if is_everything(&selector) {
        refuse_selector(&selector, &format!("empty selector is invalid for {kind}"));
    }
    if !sound {
        let why = if kind == "statefulset" {
            ""
        } else {
            "invalid label selector"
        };
        return refuse_selector(&selector, why);
    }
    let labels = template.at("metadata.labels");
    let selects_all = selector.is_set() && is_everything(&selector);
    if !selects_all && !LabelSelector::from_object(selector.value).matches(labels.value) {
        selector_mismatch(&labels);
    }
    pod::template(&template);
    restart_always(&template, runner);
}

fn refuse_selector(selector: &Field<'_>, why: &str) {
    selector.invalid_text(&internal::json("*LabelSelector", selector.value), why);
}

/// The selector is immutable.
pub(super) fn immutable_selector(selector: &Field<'_>) {
    if selector.changed() {
        refuse_selector(selector, "field is immutable");
    }
}

fn is_everything(selector: &Field<'_>) -> bool {
    selector.at("matchLabels").is_empty() && selector.at("matchExpressions").is_empty()
}

fn selector_mismatch(labels: &Field<'_>) {
    labels.invalid_as(labels.value, "`selector` does not match template `labels`");
}

/// Long-running workloads require `restartPolicy: Always`.
fn restart_always(template: &Field<'_>, runner: &str) {
    let policy = template.at("spec.restartPolicy");
    if policy.text() != "Always" {
        policy.unsupported(&["Always"]);
    }
    let deadline = template.at("spec.activeDeadlineSeconds");
    if deadline.is_set() {
        deadline.forbidden(&format!(
            "activeDeadlineSeconds in {runner} is not Supported"
        ));
    }
}

fn strategy(spec: &Field<'_>) {
    let strategy = spec.at("strategy");
    let rolling = strategy.at("rollingUpdate");
    match strategy.text_at("type") {
        "Recreate" if rolling.is_set() => {
            rolling.forbidden("may not be specified when strategy `type` is 'Recreate'");
        }
        "Recreate" => {}
        "RollingUpdate" => {
            let (unavailable, surge) = (rolling.at("maxUnavailable"), rolling.at("maxSurge"));
            int_or_percent(&unavailable);
            int_or_percent(&surge);
            if is_zero(&unavailable) && is_zero(&surge) {
                unavailable.invalid("may not be 0 when `maxSurge` is 0");
            }
            at_most_100_percent(&unavailable);
        }
        _ => strategy.unsupported_text(
            &internal::json("DeploymentStrategy", strategy.value),
            &["Recreate", "RollingUpdate"],
        ),
    }
}

/// A number or percentage of Pods.
fn int_or_percent(field: &Field<'_>) {
    field.at_least(0);
    if field.value.is_string() && percent(field.text()).is_none() {
        field.invalid(INVALID_PERCENT);
    }
}

fn at_most_100_percent(field: &Field<'_>) {
    if percent(field.text()).is_some_and(|share| share > 100) {
        field.invalid("must not be greater than 100%");
    }
}

fn is_zero(field: &Field<'_>) -> bool {
    match field.value {
        Value::String(text) => {
            let number = percent(text).map(|share| share as i64);
            number.or_else(|| text.parse().ok()).unwrap_or(0) == 0
        }
        value => value.as_i64().unwrap_or(0) == 0,
    }
}

/// A ControllerRevision.
pub(crate) fn revision(revision: &Field<'_>) {
    revision.at("revision").at_least(0);
    let data = revision.at("data");
    match data.value {
        _ if revision.old.is_some() => data.immutable(),
        Value::Null => data.missing("data is mandatory"),
        Value::Object(_) => {}
        _ => data.missing("data must be a valid JSON object"),
    }
}
