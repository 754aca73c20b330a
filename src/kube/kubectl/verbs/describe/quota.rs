//! Namespaces, ResourceQuotas, LimitRanges and PriorityClasses.

use super::list_matching;
use super::network::conditions;
use super::page::{Page, all_pairs, amount, joined, value_or};
use crate::cx::Cx;
use crate::error::Outcome;
use kube_api::object::{list, name, text};
use kube_api::quantity::Quantity;
use kube_api::resources;
use serde_json::Value;

pub(super) async fn namespace(cx: &Cx, page: &mut Page, object: &Value) -> Outcome {
    page.field("Name", name(object));
    page.meta(object);
    page.field("Status", text(object, "status.phase"));
    conditions(page, object);
    let quotas = list_matching(
        cx,
        &resources::RESOURCE_QUOTAS.path(name(object), ""),
        "",
        "",
    )
    .await?;
    page.line("");
    page.line(if quotas.is_empty() {
        "No resource quota."
    } else {
        "Resource Quotas"
    });
    for quota in &quotas {
        page.field("  Name", name(quota));
        scopes(page, "  ", "  * ", quota);
        page.line("  Resource\tUsed\tHard\n  --------\t---\t---");
        for (resource, hard) in quota["status"]["hard"].as_object().into_iter().flatten() {
            let used = amount(&quota["status"]["used"][resource]);
            page.line(format_args!("  {resource}\t{used}\t{}", amount(hard)));
        }
    }
    let ranges = list_matching(cx, &resources::LIMIT_RANGES.path(name(object), ""), "", "").await?;
    page.line("");
    if ranges.is_empty() {
        page.line("No LimitRange resource.");
    } else {
        page.line("Resource Limits");
        page.table_header(&format!(" {LIMITS}"));
    }
    for range in &ranges {
        limits(page, " ", range);
    }
    Ok(())
}

const LIMITS: &str =
    "Type\tResource\tMin\tMax\tDefault Request\tDefault Limit\tMax Limit/Request Ratio";

pub(super) fn limit_range(page: &mut Page, object: &Value) {
    page.name(object);
    page.table_header(LIMITS);
    limits(page, "", object);
}

fn limits(page: &mut Page, space: &str, range: &Value) {
    for item in list(range, "spec.limits") {
        let columns = [
            "min",
            "max",
            "defaultRequest",
            "default",
            "maxLimitRequestRatio",
        ];
        let columns = columns.map(|column| &item[column]);
        let named = columns.iter().filter_map(|column| column.as_object());
        let mut resources: Vec<&String> = named.flat_map(|column| column.keys()).collect();
        resources.sort_unstable();
        resources.dedup();
        for resource in resources {
            let cells = columns.map(|column| match column.get(resource) {
                Some(value) => amount(value),
                None => "-".to_owned(),
            });
            let kind = text(item, "type");
            page.line(format_args!(
                "{space}{kind}\t{resource}\t{}",
                cells.join("\t")
            ));
        }
    }
}

pub(super) fn quota(page: &mut Page, object: &Value) {
    page.name(object);
    scopes(page, "", " * ", object);
    page.table_header("Resource\tUsed\tHard");
    for (resource, hard) in object["status"]["hard"].as_object().into_iter().flatten() {
        let used = &object["status"]["used"][resource];
        let parse =
            |value: &Value| Quantity::parse(&value_or(value, "0")).unwrap_or(Quantity::ZERO);
        let (used, hard) = (parse(used), parse(hard));
        page.line(format_args!(
            "{resource}\t{}\t{hard}",
            used.to_format_of(hard)
        ));
    }
}

/// Which Pods a quota is about.
fn scopes(page: &mut Page, space: &str, bullet: &str, quota: &Value) {
    let mut scopes = list(quota, "spec.scopes").to_vec();
    if scopes.is_empty() {
        return;
    }
    scopes.sort_by(|a, b| a.as_str().cmp(&b.as_str()));
    page.field(&format!("{space}Scopes"), joined(&scopes, ", "));
    for scope in &scopes {
        let meaning = match scope.as_str().unwrap_or_default() {
            "Terminating" => {
                "Matches all pods that have an active deadline. These pods have a limited lifespan on a node before being actively terminated by the system."
            }
            "NotTerminating" => {
                "Matches all pods that do not have an active deadline. These pods usually include long running pods whose container command is not expected to terminate."
            }
            "BestEffort" => {
                "Matches all pods that do not have resource requirements set. These pods have a best effort quality of service."
            }
            "NotBestEffort" => {
                "Matches all pods that have at least one resource requirement set. These pods have a burstable or guaranteed quality of service."
            }
            _ => continue,
        };
        page.line(format_args!("{bullet}{meaning}"));
    }
}

pub(super) fn priority(page: &mut Page, object: &Value) {
    page.field("Name", name(object));
    page.field("Value", value_or(&object["value"], "0"));
    page.field("GlobalDefault", value_or(&object["globalDefault"], "false"));
    page.field("PreemptionPolicy", text(object, "preemptionPolicy"));
    page.field("Description", text(object, "description"));
    page.field("Annotations", all_pairs(&object["metadata"]["annotations"]));
}
