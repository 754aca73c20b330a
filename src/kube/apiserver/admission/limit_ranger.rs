//! The LimitRanger admission plugin: applies defaults and enforces limits.
//!
//! Source: `plugin/pkg/admission/limitranger` (1.37).

use std::collections::BTreeMap;

use kube_api::object::{self, at, list, map, set_default, text};
use kube_api::pod_resources::{self, Amounts, read as amounts};
use kube_api::resources::{LIMIT_RANGES, PODS};
use serde_json::{Value, json};

use super::{Request, Verdict};
use crate::config_file::aggregate;

/// An existing Pod's resources change only through `resize`.
fn applies(request: &Request<'_>) -> bool {
    let fixed = request.resource.is(&PODS) && request.subresource.is_empty();
    request.is_create() || !fixed && !object::is_deleting(request.old)
}

/// Fills in a Pod's defaults.
pub(crate) async fn mutate(request: &Request<'_>, pod: &mut Value) -> Verdict {
    if applies(request) && request.resource.is(&PODS) {
        for range in request.list(&LIMIT_RANGES).await? {
            apply_defaults(pod, list(&range, "spec.limits"));
        }
    }
    Ok(())
}

/// Refuses a Pod or claim beyond the limits.
pub(crate) async fn validate(request: &Request<'_>, object: &Value) -> Verdict {
    if !applies(request) {
        return Ok(());
    }
    for range in &request.list(&LIMIT_RANGES).await? {
        let mut wrong = Vec::new();
        for limit in list(range, "spec.limits") {
            match (request.resource.plural.as_str(), text(limit, "type")) {
                ("pods", "Container") => {
                    for container in containers(object) {
                        let amounts = |kind: &str| amounts(at(container, "resources"), kind);
                        check(limit, &amounts("requests"), &amounts("limits"), &mut wrong);
                    }
                }
                ("pods", "Pod") => {
                    let mut pod = object.clone();
                    object::remove(&mut pod, "spec.overhead");
                    let (requests, limits) =
                        (pod_resources::requests(&pod), pod_resources::limits(&pod));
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
        aggregate(&wrong).map_err(|why| request.forbidden(why))?;
    }
    Ok(())
}

fn containers(pod: &Value) -> impl Iterator<Item = &Value> {
    let inits = list(pod, "spec.initContainers");
    list(pod, "spec.containers").iter().chain(inits)
}

/// Applies a LimitRange's defaults to the containers, and records them in an annotation.
fn apply_defaults(pod: &mut Value, limits: &[Value]) {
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
    fn defaults_are_applied_and_recorded_in_an_annotation() {
        let mut pod = json!({"metadata": {"name": "p"}, "spec": {
            "containers": [{"name": "a"}, {"name": "b", "resources": {"limits": {"cpu": "2"}}}],
            "initContainers": [{"name": "i"}]}});
        let limits = [
            json!({"type": "Container", "default": {"cpu": "1"}, "defaultRequest": {"cpu": "1", "memory": "1Gi"}}),
            json!({"type": "Pod", "default": {"cpu": "7"}}),
        ];
        apply_defaults(&mut pod, &limits);
        let resources = |path: &str| at(&pod, path)[0]["resources"].clone();
        let both = json!({"limits": {"cpu": "1"}, "requests": {"cpu": "1", "memory": "1Gi"}});
        assert_eq!(resources("spec.containers"), both);
        assert_eq!(resources("spec.initContainers"), both);
        assert_eq!(
            object::annotation(&pod, "kubernetes.io/limit-ranger"),
            "LimitRanger plugin set: cpu, memory request for container a; cpu limit for container a; cpu, memory request for container b; cpu, memory request for init container i; cpu limit for init container i"
        );
        let before = pod.clone();
        apply_defaults(&mut pod, &limits);
        assert_eq!(pod, before);
    }

    #[test]
    fn exceeded_limits_are_reported() {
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
    fn init_containers_count_by_their_peak_usage() {
        let container = |cpu: &str, policy: &str| json!({"restartPolicy": policy, "resources": {"requests": {"cpu": cpu}}});
        let pod = json!({"spec": {"containers": [container("1", ""), container("1", "")],
            "initContainers": [container("1", "Always"), container("4", "")]}});
        assert_eq!(pod_resources::requests(&pod)["cpu"].value(), 5);
    }
}
