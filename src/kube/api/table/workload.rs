//! Table cells of the kinds that manage Pods.

use serde_json::{Value, json};

use super::{age, containers, format_labels, format_selector, number, or_none};
use crate::object::{at, flag, int, list, text};

/// Containers, images and selector of a workload: the wide columns.
fn images(object: &Value, template: &str, selector: Option<String>) -> Vec<Value> {
    let (names, images) = containers(at(object, template));
    let mut cells = vec![json!(names), json!(images)];
    cells.extend(selector.map(|selector| json!(selector)));
    cells
}

/// Appends the wide columns of a workload with `spec.template` and `spec.selector`.
fn with_images(object: &Value, mut cells: Vec<Value>) -> Vec<Value> {
    let selector = at(object, "spec.selector");
    let shown =
        if selector.get("matchLabels").is_some() || selector.get("matchExpressions").is_some() {
            format_selector(selector)
        } else {
            format_labels(selector)
        };
    cells.extend(images(object, "spec.template.spec", Some(shown)));
    cells
}

/// Ready and desired replicas: `2/3`.
fn ready(object: &Value) -> Value {
    let [ready, desired] =
        ["status.readyReplicas", "spec.replicas"].map(|path| number(object, path));
    json!(format!("{ready}/{desired}"))
}

pub(crate) fn deployment(object: &Value, now: i64) -> Vec<Value> {
    let cells = vec![
        ready(object),
        number(object, "status.updatedReplicas"),
        number(object, "status.availableReplicas"),
        age(object, now),
    ];
    with_images(object, cells)
}

pub(crate) fn replica_set(object: &Value, now: i64) -> Vec<Value> {
    let cells = vec![
        number(object, "spec.replicas"),
        number(object, "status.replicas"),
        number(object, "status.readyReplicas"),
        age(object, now),
    ];
    with_images(object, cells)
}

pub(crate) fn daemon_set(object: &Value, now: i64) -> Vec<Value> {
    let cells = vec![
        number(object, "status.desiredNumberScheduled"),
        number(object, "status.currentNumberScheduled"),
        number(object, "status.numberReady"),
        number(object, "status.updatedNumberScheduled"),
        number(object, "status.numberAvailable"),
        json!(format_labels(at(object, "spec.template.spec.nodeSelector"))),
        age(object, now),
    ];
    with_images(object, cells)
}

pub(crate) fn stateful_set(object: &Value, now: i64) -> Vec<Value> {
    let mut cells = vec![ready(object), age(object, now)];
    cells.extend(images(object, "spec.template.spec", None));
    cells
}

pub(crate) fn revision(object: &Value, now: i64) -> Vec<Value> {
    let owner = crate::object::controller_of(object).map_or("<none>".to_string(), |owner| {
        let (kind, name) = (text(owner, "kind").to_lowercase(), text(owner, "name"));
        match text(owner, "apiVersion").split_once('/') {
            Some((group, _)) => format!("{kind}.{group}/{name}"),
            None => format!("{kind}/{name}"),
        }
    });
    vec![json!(owner), number(object, "revision"), age(object, now)]
}

pub(crate) fn template(object: &Value, _now: i64) -> Vec<Value> {
    let (names, images) = containers(at(object, "template.spec"));
    let labels = format_labels(at(object, "template.metadata.labels"));
    vec![json!(names), json!(images), json!(labels)]
}

pub(crate) fn cron_job(object: &Value, now: i64) -> Vec<Value> {
    let last = match text(object, "status.lastScheduleTime") {
        "" => json!("<none>"),
        time => json!(crate::time::age(time, now)),
    };
    let zone = or_none(text(object, "spec.timeZone"));
    let suspend = if flag(object, "spec.suspend") {
        "True"
    } else {
        "False"
    };
    let mut cells = vec![
        at(object, "spec.schedule").clone(),
        zone,
        json!(suspend),
        json!(list(object, "status.active").len()),
        last,
        age(object, now),
    ];
    let template = "spec.jobTemplate.spec.template.spec";
    let selector = format_selector(at(object, "spec.jobTemplate.spec.selector"));
    cells.extend(images(object, template, Some(selector)));
    cells
}

pub(crate) fn job(object: &Value, now: i64) -> Vec<Value> {
    let done = int(object, "status.succeeded").unwrap_or(0);
    let completions = match int(object, "spec.completions") {
        Some(wanted) => format!("{done}/{wanted}"),
        None => match int(object, "spec.parallelism").unwrap_or(0) {
            parallel if parallel > 1 => format!("{done}/1 of {parallel}"),
            _ => format!("{done}/1"),
        },
    };
    let start = crate::time::parse(text(object, "status.startTime"));
    let end = crate::time::parse(text(object, "status.completionTime"));
    let duration = start.map_or(String::new(), |start| {
        crate::time::human_duration(end.unwrap_or(now) - start)
    });
    let is = |kind: &str| crate::object::is_condition_true(object, kind);
    let status = if is("Complete") {
        "Complete"
    } else if is("Failed") {
        "Failed"
    } else if crate::object::is_deleting(object) {
        "Terminating"
    } else if is("Suspended") {
        "Suspended"
    } else if is("FailureTarget") {
        "FailureTarget"
    } else if is("SuccessCriteriaMet") {
        "SuccessCriteriaMet"
    } else {
        "Running"
    };
    let mut cells = vec![
        json!(status),
        json!(completions),
        json!(duration),
        age(object, now),
    ];
    let selector = format_selector(at(object, "spec.selector"));
    cells.extend(images(object, "spec.template.spec", Some(selector)));
    cells
}

pub(crate) fn scale(object: &Value, now: i64) -> Vec<Value> {
    vec![
        number(object, "spec.replicas"),
        number(object, "status.replicas"),
        age(object, now),
    ]
}
