//! Conversion between the HorizontalPodAutoscaler versions. Objects are stored as `autoscaling/v2`;
//! fields that `v1` lacks round-trip through annotations.
//!
//! Source: `pkg/apis/autoscaling/{v1,v2}` (1.37).

use serde_json::{Map, Value, json};

use crate::object::{self, at, int, list, set, set_default, text};

const METRICS: &str = "autoscaling.alpha.kubernetes.io/metrics";
const CURRENT: &str = "autoscaling.alpha.kubernetes.io/current-metrics";
const CONDITIONS: &str = "autoscaling.alpha.kubernetes.io/conditions";
const BEHAVIOR: &str = "autoscaling.alpha.kubernetes.io/behavior";

/// The default target CPU utilization, in percent.
const UTILIZATION: i64 = 80;

/// A field of a metric in `v1` and in `v2`. Quantities that `v1` can't leave out are `0` there.
type Field = (&'static str, &'static str, bool);

/// The fields of a metric's source, by type, in the order of `v1`.
const SOURCES: [(&str, &[Field]); 5] = [
    (
        "object",
        &[
            ("target", "describedObject", false),
            ("metricName", "metric.name", false),
            ("targetValue", "target.value", true),
            ("selector", "metric.selector", false),
            ("averageValue", "target.averageValue", false),
        ],
    ),
    (
        "pods",
        &[
            ("metricName", "metric.name", false),
            ("targetAverageValue", "target.averageValue", true),
            ("selector", "metric.selector", false),
        ],
    ),
    (
        "resource",
        &[
            ("name", "name", false),
            (
                "targetAverageUtilization",
                "target.averageUtilization",
                false,
            ),
            ("targetAverageValue", "target.averageValue", false),
        ],
    ),
    (
        "containerResource",
        &[
            ("name", "name", false),
            (
                "targetAverageUtilization",
                "target.averageUtilization",
                false,
            ),
            ("targetAverageValue", "target.averageValue", false),
            ("container", "container", false),
        ],
    ),
    (
        "external",
        &[
            ("metricName", "metric.name", false),
            ("metricSelector", "metric.selector", false),
            ("targetValue", "target.value", false),
            ("targetAverageValue", "target.averageValue", false),
        ],
    ),
];

/// The fields of a metric's status, by type.
const STATUSES: [(&str, &[Field]); 5] = [
    (
        "object",
        &[
            ("target", "describedObject", false),
            ("metricName", "metric.name", false),
            ("currentValue", "current.value", true),
            ("selector", "metric.selector", false),
            ("averageValue", "current.averageValue", false),
        ],
    ),
    (
        "pods",
        &[
            ("metricName", "metric.name", false),
            ("currentAverageValue", "current.averageValue", true),
            ("selector", "metric.selector", false),
        ],
    ),
    (
        "resource",
        &[
            ("name", "name", false),
            (
                "currentAverageUtilization",
                "current.averageUtilization",
                false,
            ),
            ("currentAverageValue", "current.averageValue", true),
        ],
    ),
    (
        "containerResource",
        &[
            ("name", "name", false),
            (
                "currentAverageUtilization",
                "current.averageUtilization",
                false,
            ),
            ("currentAverageValue", "current.averageValue", true),
            ("container", "container", false),
        ],
    ),
    (
        "external",
        &[
            ("metricName", "metric.name", false),
            ("metricSelector", "metric.selector", false),
            ("currentValue", "current.value", true),
            ("currentAverageValue", "current.averageValue", false),
        ],
    ),
];

/// Names in the order in which Go writes them.
const FIELD_ORDER: [&str; 16] = [
    "type",
    "kind",
    "status",
    "name",
    "apiVersion",
    "lastTransitionTime",
    "reason",
    "message",
    "ScaleUp",
    "ScaleDown",
    "StabilizationWindowSeconds",
    "SelectPolicy",
    "Policies",
    "Type",
    "Value",
    "PeriodSeconds",
];

/// JSON as Go writes it; names that [`FIELD_ORDER`] does not have come last.
fn to_go_json(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let mut fields: Vec<(&String, &Value)> = fields.iter().collect();
            fields.sort_by_key(|(name, _)| {
                let place = FIELD_ORDER.iter().position(|known| known == name);
                place.unwrap_or(FIELD_ORDER.len())
            });
            let fields = fields
                .iter()
                .map(|(name, value)| format!("\"{name}\":{}", to_go_json(value)));
            format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
        }
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(to_go_json).collect();
            format!("[{}]", items.join(","))
        }
        other => other.to_string(),
    }
}

type Table = [(&'static str, &'static [Field]); 5];

/// A metric on the CPU's utilization, which is all that `v1` knows.
fn cpu_metric(utilization: &Value) -> Value {
    json!({"type": "Resource", "resource": {"name": "cpu",
        "target": {"type": "Utilization", "averageUtilization": utilization}}})
}

fn is_cpu(metric: &Value) -> bool {
    text(metric, "type") == "Resource"
        && text(metric, "resource.name") == "cpu"
        && !at(metric, "resource.target.averageUtilization").is_null()
}

/// Metrics in the form of `v1`, as the text of an annotation.
fn metrics_to_v1(table: &Table, metrics: &[&Value]) -> String {
    let metrics = metrics.iter().map(|metric| {
        let mut parts = vec![format!("\"type\":{}", at(metric, "type"))];
        for (group, fields) in table {
            let Some(source) = metric.get(*group) else {
                continue;
            };
            let fields = fields.iter().filter_map(|(old, new, needed)| {
                let value = match at(source, new) {
                    Value::Null if *needed => json!("0"),
                    Value::Null => return None,
                    value => value.clone(),
                };
                Some(format!("\"{old}\":{}", to_go_json(&value)))
            });
            let fields: Vec<String> = fields.collect();
            parts.push(format!("\"{group}\":{{{}}}", fields.join(",")));
        }
        format!("{{{}}}", parts.join(","))
    });
    format!("[{}]", metrics.collect::<Vec<_>>().join(","))
}

/// Parses such an annotation into `v2` metrics; `None` if it is invalid.
fn metrics_to_v2(table: &Table, written: &str) -> Option<Vec<Value>> {
    let metrics: Vec<Map<String, Value>> = serde_json::from_str(written).ok()?;
    let metrics = metrics.iter().map(|metric| {
        let mut new = json!({"type": metric.get("type")});
        for (group, fields) in table {
            let Some(source) = metric.get(*group) else {
                continue;
            };
            let mut inner = json!({});
            for (old, path, needed) in *fields {
                match at(source, old) {
                    Value::Null => {}
                    zero if *needed && zero == "0" => {}
                    value => set(&mut inner, path, value.clone()),
                }
            }
            if fields
                .iter()
                .any(|(_, path, _)| path.starts_with("target."))
            {
                let has = |field: &str| !at(&inner, &format!("target.{field}")).is_null();
                let kind = if has("averageUtilization") {
                    "Utilization"
                } else if has("value") && !has("averageValue") {
                    "Value"
                } else {
                    "AverageValue"
                };
                set(&mut inner, "target.type", json!(kind));
            }
            new[*group] = inner;
        }
        new
    });
    Some(metrics.collect())
}

/// Changes the case of each key's first letter, since the behavior annotation uses Go's field
/// names.
fn recase_keys(value: &Value, first: fn(&char) -> char) -> Value {
    match value {
        Value::Object(fields) => {
            let fields = fields.iter().filter(|(_, value)| !value.is_null());
            let fields = fields.map(|(name, value)| {
                let mut letters = name.chars();
                let name = letters.next().iter().map(first).chain(letters).collect();
                (name, recase_keys(value, first))
            });
            Value::Object(fields.collect())
        }
        Value::Array(items) => items.iter().map(|item| recase_keys(item, first)).collect(),
        other => other.clone(),
    }
}

fn annotate(object: &mut Value, key: &str, written: Option<String>) {
    if let Some(written) = written {
        object::set_annotation(object, key, &written);
    }
}

/// Removes an annotation and returns it.
fn take_annotation(object: &mut Value, key: &str) -> Option<String> {
    let annotations = object.get_mut("metadata")?.get_mut("annotations")?;
    let taken = annotations.as_object_mut()?.remove(key);
    if annotations.as_object().is_some_and(Map::is_empty) {
        object::remove(object, "metadata.annotations");
    }
    taken?.as_str().map(str::to_owned)
}

/// An autoscaler of `autoscaling/v2` as `autoscaling/v1`.
pub fn to_v1(object: &Value) -> Value {
    let mut old = object.clone();
    old["apiVersion"] = json!("autoscaling/v1");
    for key in [METRICS, CURRENT, CONDITIONS, BEHAVIOR] {
        take_annotation(&mut old, key);
    }
    for path in [
        "spec.metrics",
        "spec.behavior",
        "status.currentMetrics",
        "status.conditions",
    ] {
        object::remove(&mut old, path);
    }
    let metrics = list(object, "spec.metrics");
    if let Some(metric) = metrics.iter().find(|metric| is_cpu(metric)) {
        let utilization = at(metric, "resource.target.averageUtilization");
        let field = "spec.targetCPUUtilizationPercentage";
        set(&mut old, field, utilization.clone());
    }
    let current = list(object, "status.currentMetrics");
    let utilization = current
        .iter()
        .filter(|metric| text(metric, "resource.name") == "cpu")
        .filter_map(|metric| int(metric, "resource.current.averageUtilization"))
        .next_back();
    if let Some(utilization) = utilization {
        let field = "status.currentCPUUtilizationPercentage";
        set(&mut old, field, json!(utilization));
    }
    let others: Vec<&Value> = metrics.iter().filter(|metric| !is_cpu(metric)).collect();
    let others = (!others.is_empty()).then(|| metrics_to_v1(&SOURCES, &others));
    annotate(&mut old, METRICS, others);
    let current: Vec<&Value> = current.iter().collect();
    let current = (!current.is_empty()).then(|| metrics_to_v1(&STATUSES, &current));
    annotate(&mut old, CURRENT, current);
    let mut behavior = recase_keys(at(object, "spec.behavior"), char::to_ascii_uppercase);
    for way in ["ScaleUp", "ScaleDown"] {
        let Some(rules) = behavior.get_mut(way).and_then(Value::as_object_mut) else {
            continue;
        };
        for name in ["StabilizationWindowSeconds", "Tolerance"] {
            rules.entry(name).or_insert(Value::Null);
        }
    }
    annotate(
        &mut old,
        BEHAVIOR,
        behavior.is_object().then(|| to_go_json(&behavior)),
    );
    let conditions = at(object, "status.conditions");
    annotate(
        &mut old,
        CONDITIONS,
        conditions.is_array().then(|| to_go_json(conditions)),
    );
    for field in ["currentReplicas", "desiredReplicas"] {
        set_default(&mut old, &format!("status.{field}"), json!(0));
    }
    old
}

/// An autoscaler of `autoscaling/v1` as `autoscaling/v2`.
pub fn to_v2(object: &Value) -> Value {
    let mut new = object.clone();
    new["apiVersion"] = json!("autoscaling/v2");
    let others =
        take_annotation(&mut new, METRICS).and_then(|written| metrics_to_v2(&SOURCES, &written));
    let mut metrics = others.unwrap_or_default();
    let field = "spec.targetCPUUtilizationPercentage";
    metrics.extend(object::remove(&mut new, field).map(|utilization| cpu_metric(&utilization)));
    if !metrics.is_empty() {
        set(&mut new, "spec.metrics", json!(metrics));
    }
    let behavior =
        take_annotation(&mut new, BEHAVIOR).and_then(|text| serde_json::from_str(&text).ok());
    if let Some(behavior @ Value::Object(_)) = behavior {
        let behavior = recase_keys(&behavior, char::to_ascii_lowercase);
        set(&mut new, "spec.behavior", behavior);
    }
    if int(&new, "status.currentReplicas") == Some(0) {
        object::remove(&mut new, "status.currentReplicas");
    }
    let field = "status.currentCPUUtilizationPercentage";
    let utilization = object::remove(&mut new, field).map(|utilization| {
        vec![json!({"type": "Resource", "resource": {"name": "cpu",
            "current": {"averageUtilization": utilization}}})]
    });
    let current =
        take_annotation(&mut new, CURRENT).and_then(|written| metrics_to_v2(&STATUSES, &written));
    if let Some(current) = current.or(utilization) {
        set(&mut new, "status.currentMetrics", json!(current));
    }
    let conditions =
        take_annotation(&mut new, CONDITIONS).and_then(|text| serde_json::from_str(&text).ok());
    if let Some(conditions @ Value::Array(_)) = conditions {
        set(&mut new, "status.conditions", conditions);
    }
    new
}

/// Fills in the defaults of an autoscaler of `autoscaling/v2`.
pub fn defaults(object: &mut Value) {
    set_default(object, "spec.minReplicas", json!(1));
    set_default(object, "status.desiredReplicas", json!(0));
    if list(object, "spec.metrics").is_empty() {
        set(
            object,
            "spec.metrics",
            json!([cpu_metric(&json!(UTILIZATION))]),
        );
    }
    if !at(object, "spec.behavior").is_object() {
        return;
    }
    let policy =
        |kind: &str, value: i64| json!({"type": kind, "value": value, "periodSeconds": 15});
    let up = json!([policy("Pods", 4), policy("Percent", 100)]);
    set_default(
        object,
        "spec.behavior.scaleUp.stabilizationWindowSeconds",
        json!(0),
    );
    for (way, policies) in [
        ("scaleUp", up),
        ("scaleDown", json!([policy("Percent", 100)])),
    ] {
        let path = |field: &str| format!("spec.behavior.{way}.{field}");
        set_default(object, &path("selectPolicy"), json!("Max"));
        set_default(object, &path("policies"), policies);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conversion_to_v1_and_back_loses_nothing() {
        let metrics = json!([
            {"type": "Pods", "pods": {"metric": {"name": "hits"},
                "target": {"type": "AverageValue", "averageValue": "1k"}}},
            {"type": "Object", "object": {"describedObject": {"kind": "Ingress", "name": "i"},
                "metric": {"name": "rps"}, "target": {"type": "Value", "value": "10"}}},
            {"type": "External", "external": {"metric": {"name": "queue", "selector": {"matchLabels": {"a": "b"}}},
                "target": {"type": "AverageValue", "averageValue": "30"}}},
            {"type": "ContainerResource", "containerResource": {"name": "memory", "container": "c",
                "target": {"type": "Utilization", "averageUtilization": 70}}},
            cpu_metric(&json!(50)),
        ]);
        let new = json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": "web", "annotations": {"mine": "1"}},
            "spec": {"minReplicas": 1, "maxReplicas": 3, "metrics": metrics,
                "behavior": {"scaleDown": {"selectPolicy": "Max", "policies": [{"type": "Percent", "value": 10, "periodSeconds": 60}]}}},
            "status": {"desiredReplicas": 0, "currentMetrics": [{"type": "Resource", "resource": {"name": "cpu",
                    "current": {"averageUtilization": 7, "averageValue": "3m"}}}],
                "conditions": [{"type": "AbleToScale", "status": "True"}]}});
        let old = to_v1(&new);
        assert_eq!(at(&old, "spec.targetCPUUtilizationPercentage"), 50);
        assert_eq!(at(&old, "status.currentCPUUtilizationPercentage"), 7);
        assert_eq!(at(&old, "spec").as_object().map(Map::len), Some(3));
        let first = r#"[{"type":"Pods","pods":{"metricName":"hits","targetAverageValue":"1k"}},"#;
        assert!(object::annotation(&old, METRICS).starts_with(first));
        assert_eq!(
            object::annotation(&old, BEHAVIOR),
            r#"{"ScaleDown":{"StabilizationWindowSeconds":null,"SelectPolicy":"Max","Policies":[{"Type":"Percent","Value":10,"PeriodSeconds":60}],"Tolerance":null}}"#
        );
        assert_eq!(to_v2(&old), new);
    }

    #[test]
    fn v1_has_the_same_default_cpu_target() {
        let plain = json!({"apiVersion": "autoscaling/v1", "spec": {"maxReplicas": 3}});
        let mut new = to_v2(&plain);
        defaults(&mut new);
        assert_eq!(at(&new, "spec.metrics"), &json!([cpu_metric(&json!(80))]));
        let old = to_v1(&new);
        assert_eq!(at(&old, "spec.targetCPUUtilizationPercentage"), 80);
        assert!(at(&old, "metadata.annotations").is_null());
    }

    #[test]
    fn a_partial_behavior_gets_defaults() {
        let mut object =
            json!({"spec": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 10}}}});
        defaults(&mut object);
        let behavior = at(&object, "spec.behavior");
        assert_eq!(at(behavior, "scaleDown.selectPolicy"), "Max");
        assert_eq!(at(behavior, "scaleUp.stabilizationWindowSeconds"), 0);
        assert_eq!(list(behavior, "scaleUp.policies").len(), 2);
    }
}
