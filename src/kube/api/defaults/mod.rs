//! Defaults that the API server fills in. (`pkg/apis/*/v1/defaults.go`, 1.37.)
//!
//! Plain ones are lines in `defaults/types.txt`. The functions here run afterwards, for those that
//! depend on the kind or on other fields.

use serde_json::{Value, json};

use crate::object::{at, list, remove, set, set_default, text};

mod pod;
mod types;

pub(crate) use pod::pod;
pub(crate) use types::{normalize, zero_value};

pub(crate) fn node(object: &mut Value) {
    if let capacity @ Value::Object(_) = at(object, "status.capacity").clone() {
        set_default(object, "status.allocatable", capacity);
    }
    // The singular field wins if the two differ.
    let first = at(object, "spec.podCIDRs")[0].clone();
    match at(object, "spec.podCIDR").clone() {
        block if block == first => {}
        Value::Null => set(object, "spec.podCIDR", first),
        block => set(object, "spec.podCIDRs", json!([block])),
    }
}

pub(crate) fn service_account(object: &mut Value) {
    for secret in items_mut(object, "secrets").filter_map(Value::as_object_mut) {
        secret.retain(|field, _| field == "name");
    }
}

pub(crate) fn limit_range(object: &mut Value) {
    items_mut(object, "spec.limits").for_each(limits);
}

pub(crate) fn persistent_volume(object: &mut Value) {
    set_default(
        object,
        "spec.persistentVolumeReclaimPolicy",
        json!("Retain"),
    );
    set_default(object, "spec.volumeMode", json!("Filesystem"));
}

pub(crate) fn replication_controller(object: &mut Value) {
    let labels = at(object, "spec.template.metadata.labels").clone();
    if labels.is_object() {
        set_default(object, "spec.selector", labels.clone());
        set_default(object, "metadata.labels", labels);
    }
}

pub(crate) fn endpoint_slice(object: &mut Value) {
    for port in items_mut(object, "ports") {
        set_default(port, "name", json!(""));
    }
}

/// The items of the list at `path`, to be changed.
pub fn items_mut<'a>(object: &'a mut Value, path: &str) -> impl Iterator<Item = &'a mut Value> {
    field(object, path)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
}

pub(crate) fn field<'a>(object: &'a mut Value, path: &str) -> Option<&'a mut Value> {
    path.split('.')
        .try_fold(object, |value, step| value.get_mut(step))
}

pub(crate) fn namespace(object: &mut Value) {
    let name = crate::object::name(object).to_string();
    if !at(object, "metadata.labels").is_object() {
        set(object, "metadata.labels", json!({}));
    }
    if !name.is_empty() {
        object["metadata"]["labels"]["kubernetes.io/metadata.name"] = json!(name);
    }
}

pub(crate) fn secret(object: &mut Value) {
    // `stringData` is merged into `data`.
    if let Some(Value::Object(plain)) = remove(object, "stringData") {
        set_default(object, "data", json!({}));
        for (key, value) in plain {
            let bytes = value.as_str().unwrap_or("");
            object["data"][key] = json!(go::base64::encode(bytes));
        }
    }
}

/// Whether a Service is reachable from outside, through node ports or external IPs.
pub fn is_external(service: &Value) -> bool {
    match text(service, "spec.type") {
        "LoadBalancer" | "NodePort" => true,
        "ClusterIP" => !list(service, "spec.externalIPs").is_empty(),
        _ => false,
    }
}

pub(crate) fn service(object: &mut Value) {
    if text(object, "spec.sessionAffinity") == "None" {
        remove(object, "spec.sessionAffinityConfig");
    }
    if text(object, "spec.sessionAffinity") == "ClientIP" {
        set_default(
            object,
            "spec.sessionAffinityConfig.clientIP.timeoutSeconds",
            json!(10800),
        );
    }
    for port in items_mut(object, "spec.ports") {
        let number = at(port, "port").clone();
        let target = at(port, "targetPort");
        if target.is_null() || target == 0 || target == "" {
            set(port, "targetPort", number);
        }
    }
    let kind = text(object, "spec.type").to_string();
    if matches!(kind.as_str(), "ClusterIP" | "NodePort" | "LoadBalancer") {
        set_default(object, "spec.internalTrafficPolicy", json!("Cluster"));
    }
    if is_external(object) {
        set_default(object, "spec.externalTrafficPolicy", json!("Cluster"));
    }
    if kind == "LoadBalancer" {
        set_default(object, "spec.allocateLoadBalancerNodePorts", json!(true));
        for ingress in items_mut(object, "status.loadBalancer.ingress") {
            if !text(ingress, "ip").is_empty() {
                set_default(ingress, "ipMode", json!("VIP"));
            }
        }
    }
    let address = at(object, "spec.clusterIP").clone();
    if !address.is_null() && address != "" {
        set_default(object, "spec.clusterIPs", json!([address]));
    }
}

pub(crate) fn deployment(object: &mut Value) {
    if text(object, "spec.strategy.type") == "RollingUpdate" {
        set_default(object, "spec.strategy.rollingUpdate.maxSurge", json!("25%"));
        set_default(
            object,
            "spec.strategy.rollingUpdate.maxUnavailable",
            json!("25%"),
        );
    }
}

pub(crate) fn daemon_set(object: &mut Value) {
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
}

pub(crate) fn stateful_set(object: &mut Value) {
    if let Some(strategy) = field(object, "spec.updateStrategy") {
        if text(strategy, "type").is_empty() {
            set(strategy, "type", json!("RollingUpdate"));
            set_default(strategy, "rollingUpdate", json!({}));
        }
        if at(strategy, "rollingUpdate").is_object() {
            set_default(strategy, "rollingUpdate.partition", json!(0));
            if text(strategy, "type") == "RollingUpdate" {
                set_default(strategy, "rollingUpdate.maxUnavailable", json!(1));
            }
        }
    }
    claim_template_types(object);
}

/// Names the type of a StatefulSet's claim templates, for which protobuf has no place.
pub(crate) fn claim_template_types(object: &mut Value) {
    for claim in items_mut(object, "spec.volumeClaimTemplates") {
        set(claim, "apiVersion", json!("v1"));
        set(claim, "kind", json!("PersistentVolumeClaim"));
    }
}

pub(crate) fn job(object: &mut Value) {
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
    if let labels @ Value::Object(_) = at(object, "spec.template.metadata.labels").clone() {
        set_default(object, "metadata.labels", labels);
    }
}

pub(crate) fn binding(object: &mut Value) {
    for subject in items_mut(object, "subjects") {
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
    fn a_default_limit_is_also_the_default_request() {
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
