//! Validation of HorizontalPodAutoscalers. (`pkg/apis/autoscaling/validation`, 1.37.)

use super::field::Field;
use super::{dns_label, path_segment};

/// A kind of metric: its `type`, its field, and its rules.
type Source = (&'static str, &'static str, fn(&Field<'_>));

/// The kinds of metrics in the order of the reference.
const SOURCES: [Source; 5] = [
    ("Object", "object", object),
    ("External", "external", external),
    ("Pods", "pods", pods),
    ("Resource", "resource", resource),
    ("ContainerResource", "containerResource", container_resource),
];

/// A HorizontalPodAutoscaler.
pub(crate) fn autoscaler(autoscaler: &Field<'_>) {
    let spec = autoscaler.at("spec");
    let (least, most) = (spec.at("minReplicas"), spec.at("maxReplicas"));
    if least.is_set() && spec.int_at("maxReplicas") < spec.int_at("minReplicas") {
        let shown = spec.int_at("maxReplicas").into();
        most.invalid_as(&shown, "must be greater than or equal to `minReplicas`");
    }
    let target = spec.at("scaleTargetRef");
    let kept = |field| target.old.is_some() && !target.at(field).changed();
    reference(&target);
    if !(kept("apiVersion") && kept("kind")) {
        let version = target.at("apiVersion");
        api_version(&version, target.text_at("kind") == "ReplicationController");
    }
    let metrics = spec.items("metrics");
    metrics.iter().for_each(metric);
    let elsewhere = |metric: &Field<'_>| matches!(metric.text_at("type"), "Object" | "External");
    if least.value == 0 && !metrics.iter().any(elsewhere) {
        spec.at("metrics").forbidden(
            "must specify at least one Object or External metric to support scaling to zero replicas",
        );
    }
    for direction in ["scaleUp", "scaleDown"] {
        let rules = spec.at(&format!("behavior.{direction}"));
        if rules.is_set() {
            scaling(&rules);
        }
    }
    least.declared().at_least(0);
    if spec.int_at("maxReplicas") == 0 {
        most.declared().missing("");
    } else {
        most.declared().at_least(1);
    }
}

/// A reference to an object of any kind.
fn reference(reference: &Field<'_>) {
    for field in ["kind", "name"] {
        if reference.at(field).required("") {
            reference.at(field).format(path_segment);
        }
    }
}

fn api_version(version: &Field<'_>, core: bool) {
    let text = version.text();
    if text.matches('/').count() > 1 {
        version.invalid(&format!("unexpected GroupVersion string: {text}"));
    } else if !core
        && text
            .split_once('/')
            .is_none_or(|(group, _)| group.is_empty())
    {
        version.invalid("apiVersion must specify API group");
    }
}

fn metric(metric: &Field<'_>) {
    const TYPES: [&str; 5] = [
        "ContainerResource",
        "External",
        "Object",
        "Pods",
        "Resource",
    ];
    let kind = metric.at("type");
    kind.required("must specify a metric source type");
    kind.required_one_of(&TYPES);
    let present: Vec<&Source> = SOURCES
        .iter()
        .filter(|(_, field, _)| metric.at(field).is_set())
        .collect();
    if let Some((_, field, rules)) = present.first() {
        rules(&metric.at(field));
    }
    let expected = SOURCES.iter().find(|(name, ..)| *name == kind.text());
    match expected {
        Some((_, field, _)) => {
            if !metric.at(field).is_set() {
                let field = metric.at(field);
                field.missing("must populate information for the given metric source");
            }
        }
        None => kind.required_one_of(&TYPES),
    }
    let expected = expected.map_or("", |(_, field, _)| field);
    for (_, field, _) in present.iter().filter(|_| present.len() > 1) {
        if *field != expected {
            let field = metric.at(field);
            field.forbidden("must populate the given metric source only");
        }
    }
}

fn object(source: &Field<'_>) {
    reference(&source.at("describedObject"));
    api_version(&source.at("describedObject.apiVersion"), true);
    identifier(source);
    let target = target(source);
    if !target.at("value").is_set() && !target.at("averageValue").is_set() {
        let field = target.at("averageValue");
        field.missing("must set either a target value or averageValue");
    }
}

fn external(source: &Field<'_>) {
    identifier(source);
    let target = target(source);
    let (value, average) = (target.at("value"), target.at("averageValue"));
    match (value.is_set(), average.is_set()) {
        (false, false) => {
            average.missing("must set either a target value for metric or a per-pod target");
        }
        (true, true) => {
            value.forbidden("may not set both a target value for metric and a per-pod target");
        }
        _ => {}
    }
}

fn pods(source: &Field<'_>) {
    identifier(source);
    let average = target(source).at("averageValue");
    if !average.is_set() {
        average.missing("must specify a positive target averageValue");
    }
}

fn container_resource(source: &Field<'_>) {
    if source.at("name").required("must specify a resource name") {
        super::resources::container_name(source.text_at("name"), &source.at("name"));
    }
    if source.at("container").required("must specify a container") {
        source.at("container").format(dns_label);
    }
    utilization(source);
}

fn resource(source: &Field<'_>) {
    source.at("name").required("must specify a resource name");
    utilization(source);
}

fn utilization(source: &Field<'_>) {
    let target = target(source);
    let (share, value) = (target.at("averageUtilization"), target.at("averageValue"));
    match (share.is_set(), value.is_set()) {
        (false, false) => {
            share.missing("must set either a target raw value or a target utilization");
        }
        (true, true) => {
            value.forbidden("may not set both a target raw value and a target utilization");
        }
        _ => {}
    }
}

fn identifier(source: &Field<'_>) {
    if source
        .at("metric.name")
        .required("must specify a metric name")
    {
        source.at("metric.name").format(path_segment);
    }
}

/// Checks the target of a metric and returns it.
fn target<'a>(source: &Field<'a>) -> Field<'a> {
    let target = source.at("target");
    let kind = target.at("type");
    kind.required("must specify a metric target type");
    if !matches!(kind.text(), "Utilization" | "Value" | "AverageValue") {
        kind.invalid("must be either Utilization, Value, or AverageValue");
    }
    for field in ["value", "averageValue"] {
        let field = target.at(field);
        let positive = |size| size > kube_api::quantity::Quantity::ZERO;
        if field.quantity().is_some_and(|size| !positive(size)) {
            field.invalid("must be positive");
        }
    }
    let share = target.at("averageUtilization");
    if share.value.as_i64().is_some_and(|share| share < 1) {
        share.invalid("must be greater than 0");
    }
    target
}

fn scaling(rules: &Field<'_>) {
    let window = rules.at("stabilizationWindowSeconds");
    match window.value.as_i64() {
        Some(..0) => window.invalid("must be greater than or equal to zero"),
        Some(3601..) => window.invalid("must be less than or equal to 3600"),
        _ => {}
    }
    rules.at("selectPolicy").one_of(&["Disabled", "Max", "Min"]);
    rules
        .at("policies")
        .required("must specify at least one Policy");
    for policy in rules.items("policies") {
        policy.at("type").required_one_of(&["Percent", "Pods"]);
        for field in ["value", "periodSeconds"] {
            if policy.int_at(field) <= 0 {
                let shown = policy.int_at(field).into();
                policy
                    .at(field)
                    .invalid_as(&shown, "must be greater than zero");
            }
        }
        if policy.int_at("periodSeconds") > 1800 {
            let seconds = policy.at("periodSeconds");
            seconds.invalid("must be less than or equal to 1800");
        }
    }
    rules.at("tolerance").not_negative();
}
