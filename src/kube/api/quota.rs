//! What objects count against a ResourceQuota, for its admission plugin and its controller.
//!
//! Source: `pkg/quota/v1/evaluator/core` (1.37).

use serde_json::Value;

use crate::object::{at, int, list, map, strings, text};
use crate::pod_resources::{self, Amounts, read};
use crate::quantity::Quantity;
use crate::resources::{PERSISTENT_VOLUME_CLAIMS, PODS, Resource, SERVICES};

const BY_CLASS: &str = ".storageclass.storage.k8s.io/";

/// Whether quotas can limit objects of this kind.
pub fn is_countable(kind: &Resource) -> bool {
    kind.namespaced && kind.is_stored() && !kind.expires
}

/// Whether a resource name, such as `example.com/gpu`, is defined outside Kubernetes.
pub fn is_extended(name: &str) -> bool {
    name.contains('/') && !name.contains("kubernetes.io/")
}

/// A claim's StorageClass; empty if it has none.
pub fn storage_class(claim: &Value) -> &str {
    at(claim, "metadata.annotations")["volume.beta.kubernetes.io/storage-class"]
        .as_str()
        .unwrap_or(text(claim, "spec.storageClassName"))
}

/// The keys of the quota's map at `path` that objects of this kind count against, sorted.
pub fn counted_names(quota: &Value, path: &str, kind: &Resource) -> Vec<String> {
    let qualified = kind.qualified();
    let all = map(quota, path)
        .into_iter()
        .flat_map(|limits| limits.keys());
    all.filter(|name| counted_resource(name) == Some(&qualified))
        .cloned()
        .collect()
}

/// The resource whose objects count against a limit, as `plural.group`.
fn counted_resource(name: &str) -> Option<&str> {
    let compute = |name: &str| matches!(name, "cpu" | "memory" | "ephemeral-storage");
    let request = name.strip_prefix("requests.").unwrap_or(name);
    match name {
        "configmaps"
        | "persistentvolumeclaims"
        | "pods"
        | "replicationcontrollers"
        | "resourcequotas"
        | "secrets"
        | "services" => Some(name),
        "services.loadbalancers" | "services.nodeports" => Some("services"),
        _ if name == "requests.storage" || name.contains(BY_CLASS) => {
            Some("persistentvolumeclaims")
        }
        _ if compute(request) || name.strip_prefix("limits.").is_some_and(compute) => Some("pods"),
        _ if request.starts_with("hugepages-") || request != name && is_extended(request) => {
            Some("pods")
        }
        _ => name.strip_prefix("count/"),
    }
}

/// What an object consumes, `now` seconds after the epoch. Only the keys in [`counted_names`] matter.
pub fn usage(kind: &Resource, object: &Value, now: i64) -> Amounts {
    let one = Quantity::from_units(1);
    let mut usage = Amounts::from([(format!("count/{}", kind.qualified()), one)]);
    if kind.is(&PODS) && is_finished(object, now) {
        return usage;
    }
    usage.insert(kind.qualified(), one);
    if kind.is(&PODS) {
        for (name, amount) in pod_resources::requests_in_use(object, &Amounts::new()) {
            usage.insert(format!("requests.{name}"), amount);
            usage.entry(name).or_insert(amount);
        }
        usage.extend(
            pod_resources::limits_in_use(object)
                .into_iter()
                .map(|(name, amount)| (format!("limits.{name}"), amount)),
        );
    } else if kind.is(&SERVICES) && matches!(text(object, "spec.type"), "NodePort" | "LoadBalancer")
    {
        let all = at(object, "spec.allocateLoadBalancerNodePorts") != false;
        let ports = list(object, "spec.ports")
            .iter()
            .map(|port| i64::from(all || int(port, "nodePort") > Some(0)));
        usage.insert(
            "services.nodeports".into(),
            Quantity::from_units(ports.sum()),
        );
        if text(object, "spec.type") == "LoadBalancer" {
            usage.insert("services.loadbalancers".into(), one);
        }
    } else if kind.is(&PERSISTENT_VOLUME_CLAIMS) {
        let mut sizes = read(object, "spec.resources.requests");
        pod_resources::max_each(&mut sizes, read(object, "status.allocatedResources"));
        let size = sizes.remove("storage").unwrap_or(Quantity::ZERO);
        let class = storage_class(object);
        usage.insert("requests.storage".into(), size);
        usage.insert(format!("{class}{BY_CLASS}requests.storage"), size);
        usage.insert(format!("{class}{BY_CLASS}persistentvolumeclaims"), one);
    }
    usage
}

/// Whether a Pod has finished, or is stuck terminating.
fn is_finished(pod: &Value, now: i64) -> bool {
    let grace = int(pod, "metadata.deletionGracePeriodSeconds").unwrap_or(0);
    matches!(text(pod, "status.phase"), "Failed" | "Succeeded")
        || crate::time::parse(text(pod, "metadata.deletionTimestamp"))
            .is_some_and(|end| now > end.saturating_add(grace))
}

/// Whether an object is in all of a quota's scopes.
pub fn in_scope(quota: &Value, kind: &Resource, object: &Value) -> bool {
    let holds = |scope: &str, term: &Value| {
        let selects = |path: &str| {
            let class = text(object, path);
            match text(term, "operator") {
                "In" => strings(term, "values").any(|value| value == class),
                "NotIn" => strings(term, "values").all(|value| value != class),
                "DoesNotExist" => class.is_empty(),
                _ => !class.is_empty(),
            }
        };
        match scope {
            "VolumeAttributesClass" => {
                kind.is(&PERSISTENT_VOLUME_CLAIMS) && selects("spec.volumeAttributesClassName")
            }
            _ if !kind.is(&PODS) => false,
            "Terminating" => int(object, "spec.activeDeadlineSeconds").is_some(),
            "NotTerminating" => int(object, "spec.activeDeadlineSeconds").is_none(),
            "BestEffort" => text(object, "status.qosClass") == "BestEffort",
            "NotBestEffort" => text(object, "status.qosClass") != "BestEffort",
            "PriorityClass" => selects("spec.priorityClassName"),
            "CrossNamespacePodAffinity" => crosses_namespaces(object),
            _ => false,
        }
    };
    strings(quota, "spec.scopes").all(|scope| holds(scope, &Value::Null))
        && list(quota, "spec.scopeSelector.matchExpressions")
            .iter()
            .all(|term| holds(text(term, "scopeName"), term))
}

fn crosses_namespaces(pod: &Value) -> bool {
    ["spec.affinity.podAffinity", "spec.affinity.podAntiAffinity"]
        .iter()
        .any(|path| {
            let required = list(
                at(pod, path),
                "requiredDuringSchedulingIgnoredDuringExecution",
            );
            let preferred = list(
                at(pod, path),
                "preferredDuringSchedulingIgnoredDuringExecution",
            );
            required
                .iter()
                .chain(preferred.iter().map(|term| &term["podAffinityTerm"]))
                .any(|term| {
                    !list(term, "namespaces").is_empty() || term["namespaceSelector"].is_object()
                })
        })
}

/// Amounts as they appear in an object.
pub fn to_value(amounts: &Amounts) -> Value {
    amounts
        .iter()
        .map(|(name, amount)| (name, amount.to_string()))
        .collect()
}
