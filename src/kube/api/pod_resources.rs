//! A Pod's effective resource requests and limits.
//!
//! Reference: `component-helpers/resource/helpers.go` of Kubernetes 1.37.

use crate::object::{entries, list, map, text};
use crate::quantity::Quantity;
use serde_json::Value;
use std::collections::BTreeMap;

/// Amounts by resource (`cpu`, `memory`).
pub type Amounts = BTreeMap<String, Quantity>;

/// The requests of a Pod, its overhead included.
#[must_use]
pub fn requests(pod: &Value) -> Amounts {
    let mut total = container_total(&pod["spec"], "requests");
    pod_total(&mut total, pod, "requests");
    add(&mut total, &read(pod, "spec.overhead"));
    total
}

/// A Pod's limits. Its overhead is only added to resources that have a limit.
#[must_use]
pub fn limits(pod: &Value) -> Amounts {
    let mut total = container_total(&pod["spec"], "limits");
    pod_total(&mut total, pod, "limits");
    let mut overhead = read(pod, "spec.overhead");
    overhead.retain(|name, _| total.get(name).is_some_and(|limit| *limit > Quantity::ZERO));
    add(&mut total, &overhead);
    total
}

/// Adds `more` to `total`.
pub fn add(total: &mut Amounts, more: &Amounts) {
    for (name, amount) in more {
        let sum = total.entry(name.clone()).or_insert(Quantity::ZERO);
        *sum = sum.plus(*amount);
    }
}

/// The resource list at `path`; empty if it is missing.
pub fn read(object: &Value, path: &str) -> Amounts {
    entries(object, path)
        .filter_map(|(name, value)| {
            // A static Pod's manifest can have plain numbers.
            let amount = value
                .as_str()
                .map_or_else(|| Quantity::parse(&value.to_string()), Quantity::parse);
            Some((name.clone(), amount?))
        })
        .collect()
}

/// The larger of the containers' sum and the peak of any init container plus the sidecars started
/// before it.
pub(crate) fn container_total(spec: &Value, kind: &str) -> Amounts {
    let of = |container: &Value| read(container, &format!("resources.{kind}"));
    let mut total = Amounts::new();
    for container in list(spec, "containers") {
        add(&mut total, &of(container));
    }
    let (mut sidecars, mut most) = (Amounts::new(), Amounts::new());
    for container in list(spec, "initContainers") {
        let mut needed = of(container);
        if text(container, "restartPolicy") == "Always" {
            add(&mut total, &needed);
            add(&mut sidecars, &needed);
            needed.clone_from(&sidecars);
        } else {
            add(&mut needed, &sidecars);
        }
        max_each(&mut most, needed);
    }
    max_each(&mut total, most);
    total
}

/// Raises each amount to its counterpart in `at_least`.
pub fn max_each(total: &mut Amounts, at_least: Amounts) {
    for (name, amount) in at_least {
        let have = total.entry(name).or_insert(amount);
        if amount > *have {
            *have = amount;
        }
    }
}

/// Pod-level resources override the containers' sum.
fn pod_total(total: &mut Amounts, pod: &Value, kind: &str) {
    let mut own = read(pod, &format!("spec.resources.{kind}"));
    own.retain(|name, _| {
        matches!(name.as_str(), "cpu" | "memory") || name.starts_with("hugepages-")
    });
    total.extend(own);
}

/// The quality-of-service class that a Pod's resources give it.
#[must_use]
pub fn qos_class(pod: &Value) -> &'static str {
    let spec = &pod["spec"];
    let owners: Vec<&Value> = if map(spec, "resources").is_some_and(|own| !own.is_empty()) {
        vec![spec]
    } else {
        list(spec, "containers")
            .iter()
            .chain(list(spec, "initContainers"))
            .collect()
    };
    let mut classes = owners.into_iter().flat_map(|owner| {
        ["cpu", "memory"].map(|name| {
            let amount = |kind: &str| {
                Quantity::parse(text(&owner["resources"][kind], name)).map_or(0, Quantity::milli)
            };
            match (amount("requests"), amount("limits")) {
                (0, 0) => "BestEffort",
                (request, limit) if request == limit => "Guaranteed",
                _ => "Burstable",
            }
        })
    });
    let first = classes.next().unwrap_or("BestEffort");
    if classes.all(|class| class == first) {
        first
    } else {
        "Burstable"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn sidecar_requests_add_to_those_of_other_containers() {
        let container = |cpu: &str, policy: &str| json!({"restartPolicy": policy, "resources": {"requests": {"cpu": cpu}, "limits": {"cpu": cpu}}});
        let pod = |own: Value, init: Value| {
            json!({"spec": {
                "resources": own,
                "overhead": {"cpu": "1m", "memory": "1Mi"},
                "initContainers": init,
                "containers": [container("100m", ""), container("200m", "")],
            }})
        };
        for (own, init, asked) in [
            (json!({}), json!([]), "301m"),
            (json!({}), json!([container("500m", "")]), "501m"),
            (json!({}), json!([container("10m", "Always")]), "311m"),
            (
                json!({}),
                json!([container("10m", "Always"), container("500m", "")]),
                "511m",
            ),
            (json!({"requests": {"cpu": "2"}}), json!([]), "2001m"),
        ] {
            let pod = pod(own, init);
            assert_eq!(requests(&pod)["cpu"].to_string(), asked, "{pod}");
            assert_eq!(requests(&pod)["memory"].to_string(), "1Mi");
            assert!(!limits(&pod).contains_key("memory"));
        }
    }
}
