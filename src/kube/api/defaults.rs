//! Defaults that the API server fills in, kind by kind.
//!
//! Source: `pkg/apis/*/v1/defaults.go` of Kubernetes 1.32. Fields that depend on the
//! cluster (cluster IPs, node ports, service-account volumes) belong to admission.

use serde_json::{Value, json};

use crate::object::{at, list, set, text};

mod kinds;
mod pod;

pub(crate) use kinds::{driver, flow_schema, ingress_class, level, webhooks};
use pod::template;
pub(crate) use pod::{pod, pod_template};

pub(crate) fn node(object: &mut Value) {
    set_default(object, "status", json!({}));
}

pub(crate) fn limit_range(object: &mut Value) {
    items(object, "spec.limits").for_each(limits);
}

pub(crate) fn claim(object: &mut Value) {
    set_default(object, "spec.volumeMode", json!("Filesystem"));
    set_default(object, "status.phase", json!("Pending"));
    kinds::data_source(object);
}

pub(crate) fn persistent_volume(object: &mut Value) {
    const POLICY: &str = "spec.persistentVolumeReclaimPolicy";
    if text(object, POLICY).is_empty() {
        set(object, POLICY, json!("Retain"));
    }
    if at(object, "spec.hostPath").is_object() {
        set_default(object, "spec.hostPath.type", json!(""));
    }
    set_default(object, "spec.volumeMode", json!("Filesystem"));
    set_default(object, "status.phase", json!("Pending"));
}

pub(crate) fn replica_set(object: &mut Value) {
    set_default(object, "spec.replicas", json!(1));
    template(object, "spec.template");
    set_default(object, "status.replicas", json!(0));
}

pub(crate) fn replication_controller(object: &mut Value) {
    set_default(object, "spec.replicas", json!(1));
    if !at(object, "spec.template").is_null() {
        template(object, "spec.template");
    }
    let labels = at(object, "spec.template.metadata.labels").clone();
    if labels.is_object() {
        set_default(object, "spec.selector", labels.clone());
        set_default(object, "metadata.labels", labels);
    }
    set_default(object, "status.replicas", json!(0));
}

pub(crate) fn storage_class(object: &mut Value) {
    set_default(object, "reclaimPolicy", json!("Delete"));
    set_default(object, "volumeBindingMode", json!("Immediate"));
}

pub(crate) fn priority_class(object: &mut Value) {
    set_default(object, "preemptionPolicy", json!("PreemptLowerPriority"));
}

pub(crate) fn ingress(object: &mut Value) {
    set_default(object, "status.loadBalancer", json!({}));
}

pub(crate) fn endpoints(object: &mut Value) {
    for subset in items(object, "subsets") {
        for port in items(subset, "ports") {
            set_default(port, "protocol", json!("TCP"));
        }
    }
}

pub(crate) fn endpoint_slice(object: &mut Value) {
    for port in items(object, "ports") {
        set_default(port, "name", json!(""));
        set_default(port, "protocol", json!("TCP"));
    }
}

/// The items of the list at `path`, to be changed.
fn items<'a>(object: &'a mut Value, path: &str) -> impl Iterator<Item = &'a mut Value> {
    let mut here = Some(object);
    for step in path.split('.') {
        here = here.and_then(|value| value.get_mut(step));
    }
    here.and_then(Value::as_array_mut).into_iter().flatten()
}

/// Sets a field if it is missing or an empty string.
fn set_default(object: &mut Value, path: &str, value: Value) {
    if value.is_string() && at(object, path) == "" {
        set(object, path, value);
    } else {
        crate::object::set_default(object, path, value);
    }
}

fn field<'a>(object: &'a mut Value, path: &str) -> Option<&'a mut Value> {
    path.split('.')
        .try_fold(object, |value, step| value.get_mut(step))
}

pub(crate) fn namespace(object: &mut Value) {
    set_default(object, "spec.finalizers", json!(["kubernetes"]));
    set_default(object, "status.phase", json!("Active"));
    let name = crate::object::name(object).to_string();
    if !at(object, "metadata.labels").is_object() {
        set(object, "metadata.labels", json!({}));
    }
    if !name.is_empty() {
        object["metadata"]["labels"]["kubernetes.io/metadata.name"] = json!(name);
    }
}

pub(crate) fn secret(object: &mut Value) {
    set_default(object, "type", json!("Opaque"));
    // `stringData` is merged into `data`.
    if let Some(Value::Object(plain)) = crate::object::remove(object, "stringData") {
        use base64::Engine as _;
        set_default(object, "data", json!({}));
        for (key, value) in plain {
            let bytes = value.as_str().unwrap_or("");
            object["data"][key] = json!(base64::engine::general_purpose::STANDARD.encode(bytes));
        }
    }
}

/// Whether a Service is reachable from outside, through node ports or external IPs.
pub fn is_reachable(service: &Value) -> bool {
    match text(service, "spec.type") {
        "LoadBalancer" | "NodePort" => true,
        "ClusterIP" => !list(service, "spec.externalIPs").is_empty(),
        _ => false,
    }
}

pub(crate) fn service(object: &mut Value) {
    set_default(object, "spec.sessionAffinity", json!("None"));
    set_default(object, "spec.type", json!("ClusterIP"));
    if text(object, "spec.sessionAffinity") == "None" {
        crate::object::remove(object, "spec.sessionAffinityConfig");
    }
    if text(object, "spec.sessionAffinity") == "ClientIP" {
        set_default(
            object,
            "spec.sessionAffinityConfig.clientIP.timeoutSeconds",
            json!(10800),
        );
    }
    for port in items(object, "spec.ports") {
        set_default(port, "protocol", json!("TCP"));
        let number = at(port, "port").clone();
        let target = at(port, "targetPort");
        if target.is_null() || target == 0 || target == "" {
            set(port, "targetPort", number);
        }
    }
    let kind = text(object, "spec.type").to_string();
    if kind != "ExternalName" {
        set_default(object, "spec.internalTrafficPolicy", json!("Cluster"));
    }
    if is_reachable(object) {
        set_default(object, "spec.externalTrafficPolicy", json!("Cluster"));
    }
    if kind == "LoadBalancer" {
        set_default(object, "spec.allocateLoadBalancerNodePorts", json!(true));
    }
    let address = at(object, "spec.clusterIP").clone();
    if !address.is_null() && address != "" {
        set_default(object, "spec.clusterIPs", json!([address]));
    }
    set_default(object, "status.loadBalancer", json!({}));
}

pub(crate) fn deployment(object: &mut Value) {
    set_default(object, "spec.replicas", json!(1));
    set_default(object, "spec.revisionHistoryLimit", json!(10));
    set_default(object, "spec.progressDeadlineSeconds", json!(600));
    set_default(object, "spec.strategy.type", json!("RollingUpdate"));
    if text(object, "spec.strategy.type") == "RollingUpdate" {
        set_default(object, "spec.strategy.rollingUpdate.maxSurge", json!("25%"));
        set_default(
            object,
            "spec.strategy.rollingUpdate.maxUnavailable",
            json!("25%"),
        );
    }
    template(object, "spec.template");
    set_default(object, "status", json!({}));
}

pub(crate) fn daemon_set(object: &mut Value) {
    set_default(object, "spec.revisionHistoryLimit", json!(10));
    set_default(object, "spec.updateStrategy.type", json!("RollingUpdate"));
    if text(object, "spec.updateStrategy.type") == "RollingUpdate" {
        set_default(
            object,
            "spec.updateStrategy.rollingUpdate.maxSurge",
            json!(0),
        );
        set_default(
            object,
            "spec.updateStrategy.rollingUpdate.maxUnavailable",
            json!(1),
        );
    }
    template(object, "spec.template");
    for field in [
        "currentNumberScheduled",
        "desiredNumberScheduled",
        "numberMisscheduled",
        "numberReady",
    ] {
        set_default(object, &format!("status.{field}"), json!(0));
    }
}

pub(crate) fn stateful_set(object: &mut Value) {
    set_default(object, "spec.replicas", json!(1));
    set_default(object, "spec.revisionHistoryLimit", json!(10));
    set_default(object, "spec.podManagementPolicy", json!("OrderedReady"));
    set_default(object, "spec.updateStrategy.type", json!("RollingUpdate"));
    if text(object, "spec.updateStrategy.type") == "RollingUpdate" {
        set_default(
            object,
            "spec.updateStrategy.rollingUpdate.partition",
            json!(0),
        );
    }
    set_default(
        object,
        "spec.persistentVolumeClaimRetentionPolicy",
        json!({"whenDeleted": "Retain", "whenScaled": "Retain"}),
    );
    template(object, "spec.template");
    for claim in items(object, "spec.volumeClaimTemplates") {
        set_default(claim, "apiVersion", json!("v1"));
        set_default(claim, "kind", json!("PersistentVolumeClaim"));
        set_default(claim, "spec.volumeMode", json!("Filesystem"));
        set_default(claim, "status.phase", json!("Pending"));
    }
    set_default(object, "status.replicas", json!(0));
    set_default(object, "status.availableReplicas", json!(0));
}

pub(crate) fn job(object: &mut Value) {
    set_default(object, "spec", json!({}));
    let Some(spec) = field(object, "spec") else {
        return;
    };
    if at(spec, "completions").is_null() && at(spec, "parallelism").is_null() {
        set(spec, "completions", json!(1));
        set(spec, "parallelism", json!(1));
    }
    set_default(spec, "parallelism", json!(1));
    let retries = if at(spec, "backoffLimitPerIndex").is_null() {
        6
    } else {
        i32::MAX
    };
    set_default(spec, "backoffLimit", json!(retries));
    set_default(spec, "completionMode", json!("NonIndexed"));
    set_default(spec, "suspend", json!(false));
    set_default(spec, "manualSelector", json!(false));
    let replace = if at(spec, "podFailurePolicy").is_null() {
        "TerminatingOrFailed"
    } else {
        "Failed"
    };
    set_default(spec, "podReplacementPolicy", json!(replace));
    for rule in items(spec, "podFailurePolicy.rules") {
        for condition in items(rule, "onPodConditions") {
            set_default(condition, "status", json!("True"));
        }
    }
    template(spec, "template");
    set_default(object, "status", json!({}));
}

/// Generates a new Job's selector and Pod labels, unless `manualSelector` is set. Requires the
/// Job's name and UID.
pub fn job_selector(job: &mut Value) {
    if crate::object::flag(job, "spec.manualSelector") {
        return;
    }
    let (name, uid) = (
        at(job, "metadata.name").clone(),
        at(job, "metadata.uid").clone(),
    );
    let mut add = |map: &str, label: &str, value: &Value| {
        set_default(job, map, json!({}));
        if let Some(map) = field(job, map).and_then(Value::as_object_mut) {
            map.entry(label).or_insert_with(|| value.clone());
        }
    };
    const LABELS: &str = "spec.template.metadata.labels";
    for prefix in ["", "batch.kubernetes.io/"] {
        add(LABELS, &format!("{prefix}job-name"), &name);
        add(LABELS, &format!("{prefix}controller-uid"), &uid);
    }
    add(
        "spec.selector.matchLabels",
        "batch.kubernetes.io/controller-uid",
        &uid,
    );
    let labels = at(job, LABELS).clone();
    set_default(job, "metadata.labels", labels);
}

pub(crate) fn cron_job(object: &mut Value) {
    set_default(object, "spec.concurrencyPolicy", json!("Allow"));
    set_default(object, "spec.suspend", json!(false));
    set_default(object, "spec.successfulJobsHistoryLimit", json!(3));
    set_default(object, "spec.failedJobsHistoryLimit", json!(1));
    template(object, "spec.jobTemplate.spec.template");
    set_default(object, "status", json!({}));
}

pub(crate) fn binding(object: &mut Value) {
    if text(object, "roleRef.apiGroup").is_empty() {
        set(
            object,
            "roleRef.apiGroup",
            json!("rbac.authorization.k8s.io"),
        );
    }
    for subject in items(object, "subjects") {
        if matches!(text(subject, "kind"), "User" | "Group") {
            set_default(subject, "apiGroup", json!("rbac.authorization.k8s.io"));
        }
    }
}

pub(crate) fn network_policy(object: &mut Value) {
    if list(object, "spec.policyTypes").is_empty() {
        let mut types = vec![json!("Ingress")];
        if !list(object, "spec.egress").is_empty() {
            types.push(json!("Egress"));
        }
        set(object, "spec.policyTypes", Value::Array(types));
    }
    for group in ["spec.ingress", "spec.egress"] {
        for rule in items(object, group) {
            for port in items(rule, "ports") {
                set_default(port, "protocol", json!("TCP"));
            }
        }
    }
}

/// LimitRange defaults: the default limit falls back to the maximum, and the default request to the
/// default limit, then the minimum.
fn limits(limit: &mut Value) {
    if text(limit, "type") != "Container" {
        return;
    }
    for (from, to) in [
        ("max", "default"),
        ("default", "defaultRequest"),
        ("min", "defaultRequest"),
    ] {
        for (name, value) in at(limit, from).as_object().cloned().into_iter().flatten() {
            set_default(limit, to, json!({}));
            if limit[to].get(&name).is_none() {
                limit[to][name] = value;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_the_request_too() {
        let mut object = json!({"spec": {"limits": [
            {"type": "Container", "default": {"cpu": "1"}, "max": {"memory": "1Gi"}, "min": {"cpu": "10m"}},
            {"type": "Pod", "max": {"cpu": "2"}}]}});
        let resource = &crate::resources::LIMIT_RANGES;
        resource.apply_defaults(&mut object);
        let limit = &object["spec"]["limits"][0];
        assert_eq!(limit["default"], json!({"cpu": "1", "memory": "1Gi"}));
        assert_eq!(
            limit["defaultRequest"],
            json!({"cpu": "1", "memory": "1Gi"})
        );
        assert_eq!(object["spec"]["limits"][1].get("default"), None);
    }

    #[test]
    fn only_pods_request_their_limits() {
        let spec = json!({"containers": [{"name": "a", "resources": {"limits": {"cpu": "1"}}}]});
        let mut pod = json!({"spec": spec});
        crate::resources::PODS.apply_defaults(&mut pod);
        let resources = &pod["spec"]["containers"][0]["resources"];
        assert_eq!(resources["requests"], json!({"cpu": "1"}));
        // Else its limit could not be lowered later.
        let mut set = json!({"spec": {"template": {"spec": spec}}});
        crate::resources::REPLICA_SETS.apply_defaults(&mut set);
        let resources = &set["spec"]["template"]["spec"]["containers"][0]["resources"];
        assert_eq!(resources, &json!({"limits": {"cpu": "1"}}));
    }

    #[test]
    fn a_deployment_gets_its_defaults() {
        let mut object = json!({"spec": {"selector": {}, "template": {"spec": {"containers": [
            {"name": "a", "image": "nginx"}, {"name": "b", "image": "reg:5000/x:1.2"}]}}}});
        let resource = &crate::resources::DEPLOYMENTS;
        resource.apply_defaults(&mut object);
        let spec = at(&object, "spec.template.spec");
        assert_eq!(text(&spec["containers"][0], "imagePullPolicy"), "Always");
        assert_eq!(
            text(&spec["containers"][1], "imagePullPolicy"),
            "IfNotPresent"
        );
        assert_eq!(text(spec, "restartPolicy"), "Always");
        assert_eq!(at(&object, "spec.strategy.rollingUpdate.maxSurge"), "25%");
    }
}
