//! HorizontalPodAutoscalers.

use super::Page;
use super::page::{amount, count, value_or};
use crate::cx::Cx;
use crate::error::Outcome;
use crate::source::Item;
use kube_api::object::{at, list, name, namespace, text};
use kube_api::resources;
use serde_json::Value;

pub(super) async fn autoscaler(cx: &Cx, page: &mut Page, item: &Item) -> Outcome {
    let fetched;
    let object = if item.res.version == "v2" {
        &item.object
    } else {
        // The older version only supports CPU.
        let place = namespace(&item.object);
        let path = resources::HORIZONTAL_POD_AUTOSCALERS.path(place, name(&item.object));
        fetched = cx.client()?.get(&path).await?;
        &fetched
    };
    let (spec, status) = (&object["spec"], &object["status"]);
    let (kind, target) = (
        text(spec, "scaleTargetRef.kind"),
        text(spec, "scaleTargetRef.name"),
    );
    page.name(object);
    page.meta(object);
    page.created(object);
    page.field("Reference", format_args!("{kind}/{target}"));
    page.field("Metrics", "( current / target )");
    for (at, wanted) in list(spec, "metrics").iter().enumerate() {
        let none = Value::Null;
        let now = list(status, "currentMetrics").get(at).unwrap_or(&none);
        page.line(format_args!("  {}", metric(wanted, now)));
    }
    page.field("Min replicas", value_or(&spec["minReplicas"], "<unset>"));
    page.field("Max replicas", count(spec, "maxReplicas"));
    if spec["behavior"].is_object() {
        page.line("Behavior:");
        behavior(page, "Scale Up", &spec["behavior"]["scaleUp"]);
        behavior(page, "Scale Down", &spec["behavior"]["scaleDown"]);
    }
    let (current, desired) = (
        count(status, "currentReplicas"),
        count(status, "desiredReplicas"),
    );
    page.field(
        &format!("{kind} pods"),
        format_args!("{current} current / {desired} desired"),
    );
    let conditions = list(status, "conditions");
    if !conditions.is_empty() {
        page.line("Conditions:");
        page.table_header("  Type\tStatus\tReason\tMessage");
    }
    for condition in conditions {
        let cells = ["type", "status", "reason", "message"].map(|field| text(condition, field));
        page.line(format_args!("  {}", cells.join("\t")));
    }
    Ok(())
}

/// A metric's current and target values.
fn metric(wanted: &Value, now: &Value) -> String {
    let kind = text(wanted, "type");
    let field = match kind {
        "ContainerResource" => "containerResource",
        "External" => "external",
        "Object" => "object",
        "Pods" => "pods",
        "Resource" => "resource",
        _ => return format!("<unknown metric type {}>", go::quote(kind)),
    };
    let (of, target) = (&wanted[field], &wanted[field]["target"]);
    let now = &now[field];
    let current = |field: &str| match at(now, "current").get(field) {
        Some(value) => amount(value),
        None => "<unknown>".to_owned(),
    };
    let quoted = go::quote(text(of, "metric.name"));
    let average = !target["averageValue"].is_null();
    let value = if average { "averageValue" } else { "value" };
    let pair = format!("{} / {}", current(value), amount(&target[value]));
    match field {
        "pods" => format!("{quoted} on pods:\t{pair}"),
        "external" if average => format!("{quoted} (target average value):\t{pair}"),
        "external" => format!("{quoted} (target value):\t{pair}"),
        "object" => {
            let (kind, name) = (
                text(of, "describedObject.kind"),
                text(of, "describedObject.name"),
            );
            let average = if average { "average " } else { "" };
            format!("{quoted} on {kind}/{name} (target {average}value):\t{pair}")
        }
        _ => {
            let container = match text(of, "container") {
                "" => String::new(),
                name => format!(" of container \"{name}\""),
            };
            let resource = format!("resource {}{container} on pods", text(of, "name"));
            if average {
                return format!("{resource}:\t{pair}");
            }
            let share = &at(now, "current")["averageUtilization"];
            let current = if share.is_null() {
                "<unknown>".to_owned()
            } else {
                format!("{share}% ({})", current("averageValue"))
            };
            let target = match &target["averageUtilization"] {
                Value::Null => "<auto>".to_owned(),
                percent => format!("{percent}%"),
            };
            format!("{resource}  (as a percentage of request):\t{current} / {target}")
        }
    }
}

fn behavior(page: &mut Page, title: &str, rules: &Value) {
    if !rules.is_object() {
        return;
    }
    page.line(format_args!("  {title}:"));
    if let Some(seconds) = rules["stabilizationWindowSeconds"].as_i64() {
        page.line(format_args!("    Stabilization Window: {seconds} seconds"));
    }
    let policies = list(rules, "policies");
    if !policies.is_empty() {
        page.line(format_args!(
            "    Select Policy: {}",
            value_or(&rules["selectPolicy"], "Max")
        ));
        page.line("    Policies:");
    }
    for policy in policies {
        page.line(format_args!(
            "      - Type: {}\tValue: {}\tPeriod: {} seconds",
            text(policy, "type"),
            count(policy, "value"),
            count(policy, "periodSeconds")
        ));
    }
}
