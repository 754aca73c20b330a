//! The LimitRanger admission plugin: applies defaults and enforces limits.
//!
//! Source: `plugin/pkg/admission/limitranger` (1.37).

use std::collections::BTreeMap;

use kube_api::object::{self, at, list, map, set_default, text};
use kube_api::quantity::Quantity;
use kube_api::resources::{self, Resource};
use serde_json::{Value, json};

use super::Context;
use crate::status::Failure;

/// Quantities by the name of their resource.
type Amounts = BTreeMap<String, Quantity>;

/// Fills in a new Pod's defaults, and refuses a Pod or claim beyond the limits.
pub async fn admit(
    context: &Context,
    resource: &Resource,
    object: &mut Value,
) -> Result<(), Failure> {
    let ranges = &resources::LIMIT_RANGES;
    let cache = context.app.fresh(ranges).await?;
    let ranges = cache
        .list(&ranges.key_prefix(&context.info.namespace))
        .items;
    if resource.is(&resources::PODS) {
        for range in &ranges {
            fill(object, list(range, "spec.limits"));
        }
    }
    for range in &ranges {
        let mut wrong = Vec::new();
        for limit in list(range, "spec.limits") {
            match (resource.plural.as_str(), text(limit, "type")) {
                ("pods", "Container") => {
                    for container in containers(object) {
                        let amounts = |kind: &str| amounts(at(container, "resources"), kind);
                        check(limit, &amounts("requests"), &amounts("limits"), &mut wrong);
                    }
                }
                ("pods", "Pod") => {
                    let (requests, limits) = (total(object, "requests"), total(object, "limits"));
                    check(limit, &requests, &limits, &mut wrong);
                }
                ("persistentvolumeclaims", "PersistentVolumeClaim") => {
                    claim(
                        limit,
                        &amounts(at(object, "spec.resources"), "requests"),
                        &mut wrong,
                    );
                }
                _ => {}
            }
        }
        let why = match wrong.as_slice() {
            [] => continue,
            [one] => one.clone(),
            all => format!("[{}]", all.join(", ")),
        };
        return Err(Failure::forbidden(resource, object::name(object), &why));
    }
    Ok(())
}

fn containers(pod: &Value) -> impl Iterator<Item = &Value> {
    let inits = list(pod, "spec.initContainers");
    list(pod, "spec.containers").iter().chain(inits)
}

/// Applies a LimitRange's defaults to the containers, and records them in an annotation.
fn fill(pod: &mut Value, limits: &[Value]) {
    let defaults = |field: &str| -> BTreeMap<String, Value> {
        limits
            .iter()
            .filter(|limit| text(limit, "type") == "Container")
            .filter_map(|limit| map(limit, field))
            .flatten()
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    };
    let (requests, limits) = (defaults("defaultRequest"), defaults("default"));
    let mut notes = Vec::new();
    for (group, called) in [
        ("containers", "container"),
        ("initContainers", "init container"),
    ] {
        let items = pod["spec"].get_mut(group).and_then(Value::as_array_mut);
        for container in items.into_iter().flatten() {
            for (field, what, defaults) in [
                ("requests", "request", &requests),
                ("limits", "limit", &limits),
            ] {
                let path = format!("resources.{field}");
                let mut given = Vec::new();
                for (name, value) in defaults {
                    if at(container, &path).get(name).is_none() {
                        set_default(container, &path, json!({}));
                        container["resources"][field][name] = value.clone();
                        given.push(name.as_str());
                    }
                }
                if !given.is_empty() {
                    let name = text(container, "name");
                    notes.push(format!("{} {what} for {called} {name}", given.join(", ")));
                }
            }
        }
    }
    if !notes.is_empty() {
        let note = format!("LimitRanger plugin set: {}", notes.join("; "));
        object::set_annotation(pod, "kubernetes.io/limit-ranger", &note);
    }
}

fn amounts(resources: &Value, kind: &str) -> Amounts {
    map(resources, kind)
        .into_iter()
        .flatten()
        .filter_map(|(name, value)| Some((name.clone(), Quantity::parse(value.as_str()?)?)))
        .collect()
}

fn add(to: &mut Amounts, more: &Amounts) {
    for (name, amount) in more {
        let sum = to.get(name).map_or(*amount, |have| have.plus(*amount));
        to.insert(name.clone(), sum);
    }
}

/// A Pod's effective resources. Containers run together, init containers in sequence, and sidecars
/// alongside everything after them. Pod-level resources take precedence.
fn total(pod: &Value, kind: &str) -> Amounts {
    let of = |container: &Value| amounts(at(container, "resources"), kind);
    let mut all = Amounts::new();
    for container in list(pod, "spec.containers") {
        add(&mut all, &of(container));
    }
    let (mut staying, mut highest) = (Amounts::new(), Amounts::new());
    for container in list(pod, "spec.initContainers") {
        let mut now = of(container);
        if text(container, "restartPolicy") == "Always" {
            add(&mut all, &now);
            add(&mut staying, &now);
            now = staying.clone();
        } else {
            add(&mut now, &staying);
        }
        raise(&mut highest, &now);
    }
    raise(&mut all, &highest);
    for (name, amount) in amounts(at(pod, "spec.resources"), kind) {
        if matches!(name.as_str(), "cpu" | "memory") {
            all.insert(name, amount);
        }
    }
    all
}

/// Brings each amount up to the one of `least`.
fn raise(amounts: &mut Amounts, least: &Amounts) {
    for (name, amount) in least {
        if amounts.get(name).is_none_or(|have| have < amount) {
            amounts.insert(name.clone(), *amount);
        }
    }
}

fn check(limit: &Value, requests: &Amounts, limits: &Amounts, wrong: &mut Vec<String>) {
    let kind = text(limit, "type");
    for (name, least) in amounts(limit, "min") {
        let begin = format!("minimum {name} usage per {kind} is {least}");
        match (requests.get(&name), limits.get(&name)) {
            (None, _) => wrong.push(format!("{begin}.  No request is specified")),
            (Some(request), _) if *request < least => {
                wrong.push(format!("{begin}, but request is {request}"));
            }
            (_, Some(limit)) if *limit < least => {
                wrong.push(format!("{begin}, but limit is {limit}"));
            }
            _ => {}
        }
    }
    for (name, most) in amounts(limit, "max") {
        let begin = format!("maximum {name} usage per {kind} is {most}");
        match (requests.get(&name), limits.get(&name)) {
            (_, None) => wrong.push(format!("{begin}.  No limit is specified")),
            (_, Some(limit)) if *limit > most => {
                wrong.push(format!("{begin}, but limit is {limit}"));
            }
            (Some(request), _) if *request > most => {
                wrong.push(format!("{begin}, but request is {request}"));
            }
            _ => {}
        }
    }
    for (name, most) in amounts(limit, "maxLimitRequestRatio") {
        let begin = format!("{name} max limit to request ratio per {kind} is {most}");
        let milli = |amounts: &Amounts| amounts.get(&name).map_or(0, |amount| amount.milli());
        match (milli(requests), milli(limits)) {
            (0, _) => wrong.push(format!(
                "{begin}, but no request is specified or request is 0"
            )),
            (_, 0) => wrong.push(format!("{begin}, but no limit is specified or limit is 0")),
            (request, limit) => {
                let ratio = limit as f64 / request as f64;
                if ratio * 1000.0 > most.milli() as f64 {
                    wrong.push(format!("{begin}, but provided ratio is {ratio:.6}"));
                }
            }
        }
    }
}

/// Of a claim only what it requests counts.
fn claim(limit: &Value, requests: &Amounts, wrong: &mut Vec<String>) {
    let kind = text(limit, "type");
    for (field, word) in [("min", "minimum"), ("max", "maximum")] {
        for (name, bound) in amounts(limit, field) {
            let begin = format!("{word} {name} usage per {kind} is {bound}");
            match requests.get(&name) {
                None => wrong.push(format!("{begin}.  No request is specified")),
                Some(request)
                    if field == "min" && *request < bound || field == "max" && *request > bound =>
                {
                    wrong.push(format!("{begin}, but request is {request}"));
                }
                Some(_) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_filled_in_and_noted() {
        let mut pod = json!({"metadata": {"name": "p"}, "spec": {
            "containers": [{"name": "a"}, {"name": "b", "resources": {"limits": {"cpu": "2"}}}],
            "initContainers": [{"name": "i"}]}});
        let limits = [
            json!({"type": "Container", "default": {"cpu": "1"}, "defaultRequest": {"cpu": "1", "memory": "1Gi"}}),
            json!({"type": "Pod", "default": {"cpu": "7"}}),
        ];
        fill(&mut pod, &limits);
        let resources = |path: &str| at(&pod, path)[0]["resources"].clone();
        let both = json!({"limits": {"cpu": "1"}, "requests": {"cpu": "1", "memory": "1Gi"}});
        assert_eq!(resources("spec.containers"), both);
        assert_eq!(resources("spec.initContainers"), both);
        assert_eq!(
            object::annotation(&pod, "kubernetes.io/limit-ranger"),
            "LimitRanger plugin set: cpu, memory request for container a; cpu limit for container a; cpu, memory request for container b; cpu, memory request for init container i; cpu limit for init container i"
        );
        let before = pod.clone();
        fill(&mut pod, &limits);
        assert_eq!(pod, before);
    }

    #[test]
    fn what_is_beyond_a_limit_is_told() {
        let amounts = |value: Value| amounts(&json!({"x": value}), "x");
        for (limit, requests, limits, expected) in [
            (
                json!({"max": {"cpu": "1"}}),
                json!({}),
                json!({}),
                "maximum cpu usage per Container is 1.  No limit is specified",
            ),
            (
                json!({"max": {"cpu": "1"}}),
                json!({}),
                json!({"cpu": "1500m"}),
                "maximum cpu usage per Container is 1, but limit is 1500m",
            ),
            (
                json!({"min": {"memory": "1Gi"}}),
                json!({"memory": "1Mi"}),
                json!({}),
                "minimum memory usage per Container is 1Gi, but request is 1Mi",
            ),
            (
                json!({"min": {"cpu": "1"}, "max": {"cpu": "2"}}),
                json!({"cpu": "1"}),
                json!({"cpu": "2"}),
                "",
            ),
            (
                json!({"maxLimitRequestRatio": {"cpu": "2"}}),
                json!({"cpu": "1"}),
                json!({"cpu": "3"}),
                "cpu max limit to request ratio per Container is 2, but provided ratio is 3.000000",
            ),
        ] {
            let mut limit = limit;
            limit["type"] = json!("Container");
            let mut wrong = Vec::new();
            check(&limit, &amounts(requests), &amounts(limits), &mut wrong);
            assert_eq!(wrong.join("; "), expected);
        }
    }

    #[test]
    fn init_containers_count_as_they_run() {
        let container = |cpu: &str, policy: &str| json!({"restartPolicy": policy, "resources": {"requests": {"cpu": cpu}}});
        let pod = json!({"spec": {"containers": [container("1", ""), container("1", "")],
            "initContainers": [container("1", "Always"), container("4", "")]}});
        assert_eq!(total(&pod, "requests")["cpu"].value(), 5);
    }
}
