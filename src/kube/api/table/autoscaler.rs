//! An autoscaler's table row, whose TARGETS column shows current and target values.

use serde_json::{Value, json};

use super::{age, number, or_none};
use crate::object::{at, int, list, text};

/// How many targets are shown in full.
const MAX_SHOWN_TARGETS: usize = 2;

/// The cells after the name, of an autoscaler in the form of `autoscaling/v2`.
pub(crate) fn cells(object: &Value, now: i64) -> Vec<Value> {
    let reference = format!(
        "{}/{}",
        text(object, "spec.scaleTargetRef.kind"),
        text(object, "spec.scaleTargetRef.name")
    );
    let statuses = list(object, "status.currentMetrics");
    let metrics = list(object, "spec.metrics").iter().enumerate();
    let targets: Vec<String> = metrics
        .map(|(index, metric)| target(metric, statuses.get(index).unwrap_or(&Value::Null)))
        .collect();
    let mut shown = targets[..targets.len().min(MAX_SHOWN_TARGETS)].join(", ");
    if targets.len() > MAX_SHOWN_TARGETS {
        shown.push_str(&format!(" + {} more...", targets.len() - MAX_SHOWN_TARGETS));
    }
    let least = int(object, "spec.minReplicas").map_or("<unset>".to_string(), |n| n.to_string());
    vec![
        json!(reference),
        or_none(&shown),
        json!(least),
        number(object, "spec.maxReplicas"),
        number(object, "status.currentReplicas"),
        age(object, now),
    ]
}

/// `cpu: 7%/80%`, `<unknown>/10 (avg)`.
fn target(metric: &Value, status: &Value) -> String {
    let (group, of_resource) = match text(metric, "type") {
        "External" => ("external", false),
        "Object" => ("object", false),
        "Pods" => ("pods", false),
        "Resource" => ("resource", true),
        "ContainerResource" => ("containerResource", true),
        _ => return "<unknown type>".to_owned(),
    };
    let (spec, current) = (at(metric, group), at(status, &format!("{group}.current")));
    let value = |from: &Value, field: &str| match at(from, field) {
        Value::String(text) => Some(text.clone()),
        _ => None,
    };
    let goal = at(spec, "target");
    let unknown = || "<unknown>".to_owned();
    if let Some(goal) = value(goal, "averageValue") {
        let now = value(current, "averageValue").unwrap_or_else(unknown);
        return match group {
            "pods" => format!("{now}/{goal}"),
            _ if of_resource => format!("{}: {now}/{goal}", text(spec, "name")),
            _ => format!("{now}/{goal} (avg)"),
        };
    }
    if !of_resource {
        let now = value(current, "value").unwrap_or_else(unknown);
        return format!("{now}/{}", value(goal, "value").unwrap_or_default());
    }
    let percent = |from: &Value| int(from, "averageUtilization").map(|n| format!("{n}%"));
    format!(
        "{}: {}/{}",
        text(spec, "name"),
        percent(current).unwrap_or_else(unknown),
        percent(goal).unwrap_or_else(|| "<auto>".to_owned())
    )
}

/// The same cells for an `autoscaling/v1` object.
pub(crate) fn cells_v1(object: &Value, now: i64) -> Vec<Value> {
    cells(&crate::autoscaling::to_v2(object), now)
}
