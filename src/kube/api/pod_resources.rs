//! A Pod's effective resource requests and limits.
//!
//! Reference: `component-helpers/resource/helpers.go` of Kubernetes 1.37.

use crate::object::{condition, entries, list, map, text};
use crate::quantity::Quantity;
use serde_json::Value;
use std::collections::BTreeMap;

/// Amounts by resource (`cpu`, `memory`).
pub type Amounts = BTreeMap<String, Quantity>;

/// The requests of a Pod, its overhead included.
#[must_use]
pub fn requests(pod: &Value) -> Amounts {
    pod_requests(pod, container_total(&pod["spec"], "requests"))
}

/// A Pod's limits. Its overhead is only added to resources that have a limit.
#[must_use]
pub fn limits(pod: &Value) -> Amounts {
    pod_limits(pod, container_total(&pod["spec"], "limits"))
}

/// Like [`requests`], but during a resize, the most of what the Pod asks for, was granted and runs
/// with. `defaults` stand in for the requests that a container lacks.
#[must_use]
pub fn requests_in_use(pod: &Value, defaults: &Amounts) -> Amounts {
    pod_requests(pod, total_in_use(pod, "requests", defaults))
}

/// Like [`limits`], but during a resize, the larger of the old and the new ones.
#[must_use]
pub fn limits_in_use(pod: &Value) -> Amounts {
    pod_limits(pod, total_in_use(pod, "limits", &Amounts::new()))
}

fn total_in_use(pod: &Value, kind: &str, defaults: &Amounts) -> Amounts {
    let is_infeasible =
        condition(pod, "PodResizePending").is_some_and(|pending| pending["reason"] == "Infeasible");
    let statuses =
        ["status.containerStatuses", "status.initContainerStatuses"].map(|path| list(pod, path));
    let path = format!("resources.{kind}");
    // Each container counts with the first of these fields that its status has, or else its spec.
    let total_from = |fields: &[&str]| {
        total_by(&pod["spec"], &|container| {
            let mut statuses = statuses.into_iter().flatten();
            let status = statuses.find(|status| status["name"] == container["name"]);
            let known = |field: &&&str| status.is_some_and(|status| map(status, field).is_some());
            let mut amounts = defaults.clone();
            match status.zip(fields.iter().find(known)) {
                Some((status, field)) => amounts.extend(read(status, field)),
                None if is_infeasible => {}
                None => amounts.extend(read(container, &path)),
            }
            amounts
        })
    };
    let mut total = total_from(&[]);
    if statuses.iter().any(|statuses| !statuses.is_empty()) {
        if kind == "requests" {
            max_each(&mut total, total_from(&["allocatedResources"]));
            max_each(&mut total, total_from(&[&path, "allocatedResources"]));
        } else {
            max_each(&mut total, total_from(&[&path]));
        }
    }
    total
}

fn pod_requests(pod: &Value, mut total: Amounts) -> Amounts {
    pod_total(&mut total, pod, "requests");
    add(&mut total, &read(pod, "spec.overhead"));
    total
}

fn pod_limits(pod: &Value, mut total: Amounts) -> Amounts {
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
pub fn container_total(spec: &Value, kind: &str) -> Amounts {
    let path = format!("resources.{kind}");
    total_by(spec, &|container| read(container, &path))
}

fn total_by(spec: &Value, of: &dyn Fn(&Value) -> Amounts) -> Amounts {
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

    #[test]
    fn a_resize_holds_the_most_until_it_is_done() {
        // Of two containers: what they ask for, were granted and run with.
        for (cpus, reason, expected) in [
            ([[1, 1, 1], [1, 1, 1]], "", ["2", "2"]),
            ([[3, 1, 1], [1, 1, 1]], "Deferred", ["4", "4"]),
            ([[3, 1, 1], [1, 1, 1]], "Infeasible", ["2", "2"]),
            ([[1, 3, 1], [1, 1, 1]], "", ["4", "2"]),
            ([[1, 1, 3], [1, 1, 1]], "", ["4", "4"]),
            ([[1, 3, 3], [3, 1, 1]], "Deferred", ["4", "4"]),
        ] {
            let both = |cpu: i32| json!({"requests": {"cpu": cpu}, "limits": {"cpu": cpu}});
            let containers = [0, 1].map(|at| json!({"name": at, "resources": both(cpus[at][0])}));
            let statuses = [0, 1].map(|at| {
                json!({"name": at, "allocatedResources": {"cpu": cpus[at][1]}, "resources": both(cpus[at][2])})
            });
            let pod = json!({"spec": {"containers": containers}, "status": {"containerStatuses": statuses,
                "conditions": [{"type": "PodResizePending", "reason": reason}]}});
            let found = [requests_in_use(&pod, &Amounts::new()), limits_in_use(&pod)];
            assert_eq!(
                found.map(|amounts| amounts["cpu"].to_string()),
                expected,
                "{pod}"
            );
        }
    }
}
