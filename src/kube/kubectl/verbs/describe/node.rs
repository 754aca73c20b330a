//! Nodes.

use super::list_matching;
use super::page::{Page, amount, date, joined, since, value_or};
use crate::cx::Cx;
use crate::error::Outcome;
use kube_api::object::{list, name, namespace, text};
use kube_api::pod_resources::{self, Amounts};
use kube_api::quantity::Quantity;
use kube_api::resources;
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) async fn node(cx: &Cx, page: &mut Page, node: &Value) -> Outcome {
    let (spec, status) = (&node["spec"], &node["status"]);
    page.field("Name", name(node));
    page.field("Roles", roles(node));
    page.meta(node);
    page.created(node);
    page.rows("Taints", &taints(list(spec, "taints")));
    page.field("Unschedulable", value_or(&spec["unschedulable"], "false"));
    lease(cx, page, name(node)).await?;
    let conditions = list(status, "conditions");
    if !conditions.is_empty() {
        page.line("Conditions:");
        page.table_header("  Type\tStatus\tLastHeartbeatTime\tLastTransitionTime\tReason\tMessage");
    }
    for condition in conditions {
        page.line(format_args!(
            "  {} \t{} \t{} \t{} \t{} \t{}",
            text(condition, "type"),
            text(condition, "status"),
            date(text(condition, "lastHeartbeatTime")),
            date(text(condition, "lastTransitionTime")),
            text(condition, "reason"),
            text(condition, "message")
        ));
    }
    page.line("Addresses:");
    for address in list(status, "addresses") {
        page.field(
            &format!("  {}", text(address, "type")),
            text(address, "address"),
        );
    }
    for (title, field) in [("Capacity", "capacity"), ("Allocatable", "allocatable")] {
        let amounts = status[field].as_object();
        if amounts.is_some_and(|amounts| !amounts.is_empty()) {
            page.line(format_args!("{title}:"));
        }
        for (resource, value) in amounts.into_iter().flatten() {
            page.field(&format!("  {resource}"), amount(value));
        }
    }
    page.line("System Info:");
    for (title, field) in [
        ("  Machine ID", "machineID"),
        ("  System UUID", "systemUUID"),
        ("  Boot ID", "bootID"),
        ("  Kernel Version", "kernelVersion"),
        ("  OS Image", "osImage"),
        ("  Operating System", "operatingSystem"),
        ("  Architecture", "architecture"),
        ("  Container Runtime Version", "containerRuntimeVersion"),
        ("  Kubelet Version", "kubeletVersion"),
    ] {
        page.field(title, text(&status["nodeInfo"], field));
    }
    page.optional_field("PodCIDR", &spec["podCIDR"]);
    if !list(spec, "podCIDRs").is_empty() {
        page.field("PodCIDRs", joined(list(spec, "podCIDRs"), ","));
    }
    page.optional_field("ProviderID", &spec["providerID"]);
    let here = format!(
        "spec.nodeName={},status.phase!=Failed,status.phase!=Succeeded",
        name(node)
    );
    match list_matching(cx, &resources::PODS.path("", ""), &here, "").await {
        Ok(found) => pods(page, &found, status),
        Err(e) if e.reason() == "Forbidden" => page.field("Pods", "not authorized"),
        Err(e) => return Err(e),
    }
    Ok(())
}

/// Roles from labels, sorted.
fn roles(node: &Value) -> String {
    let mut roles = BTreeSet::new();
    for (key, value) in node["metadata"]["labels"].as_object().into_iter().flatten() {
        if let Some(role) = key.strip_prefix("node-role.kubernetes.io/") {
            roles.insert(role);
        } else if key == "kubernetes.io/role" {
            roles.extend(value.as_str());
        }
    }
    roles.remove("");
    super::page::or_none(roles.into_iter().collect::<Vec<_>>().join(","))
}

fn taints(all: &[Value]) -> Vec<String> {
    let mut all = all.to_vec();
    all.sort_by_key(|taint| format!("{},{}", text(taint, "effect"), text(taint, "key")));
    let shown = all.iter().map(|taint| {
        let (key, effect) = (text(taint, "key"), text(taint, "effect"));
        match text(taint, "value") {
            "" => format!("{key}:{effect}"),
            value => format!("{key}={value}:{effect}"),
        }
    });
    shown.collect()
}

async fn lease(cx: &Cx, page: &mut Page, name: &str) -> Outcome {
    let path = resources::LEASES.path("kube-node-lease", name);
    let lease = match cx.client()?.get(&path).await {
        Ok(lease) => lease,
        Err(e) => {
            page.field("Lease", format_args!("Failed to get lease: {e}"));
            return Ok(());
        }
    };
    let spec = &lease["spec"];
    let time = |field| match text(spec, field) {
        "" => "<unset>".to_owned(),
        time => date(time),
    };
    page.line("Lease:");
    page.field(
        "  HolderIdentity",
        value_or(&spec["holderIdentity"], "<unset>"),
    );
    page.field("  AcquireTime", time("acquireTime"));
    page.field("  RenewTime", time("renewTime"));
    Ok(())
}

/// An amount with its share of what the node has: `100m (10%)`.
fn with_percentage(amounts: &Amounts, of: &Value, resource: &str) -> String {
    let amount = amounts.get(resource).copied().unwrap_or(Quantity::ZERO);
    let whole = Quantity::parse(&value_or(&of[resource], "0")).unwrap_or(Quantity::ZERO);
    let (part, whole) = match resource {
        "cpu" => (amount.milli(), whole.milli()),
        _ => (amount.value(), whole.value()),
    };
    // As in upstream kubectl: a float, cut to a whole number.
    let percent = match whole {
        0 => 0,
        _ => (part as f64 / whole as f64 * 100.0) as i64,
    };
    format!("{amount} ({percent}%)")
}

fn pods(page: &mut Page, pods: &[Value], status: &Value) {
    let has = match &status["allocatable"] {
        Value::Object(some) if !some.is_empty() => &status["allocatable"],
        _ => &status["capacity"],
    };
    page.field(
        "Non-terminated Pods",
        format_args!("({} in total)", pods.len()),
    );
    page.table_header(
        "  Namespace\tName\t\tCPU Requests\tCPU Limits\tMemory Requests\tMemory Limits\tAge",
    );
    let (mut requests, mut limits) = (Amounts::new(), Amounts::new());
    for pod in pods {
        let asks = pod_resources::requests_in_use(pod, &Amounts::new());
        let may = pod_resources::limits_in_use(pod);
        page.line(format_args!(
            "  {}\t{}\t\t{}\t{}\t{}\t{}\t{}",
            namespace(pod),
            name(pod),
            with_percentage(&asks, has, "cpu"),
            with_percentage(&may, has, "cpu"),
            with_percentage(&asks, has, "memory"),
            with_percentage(&may, has, "memory"),
            since(text(pod, "metadata.creationTimestamp"))
        ));
        pod_resources::add(&mut requests, &asks);
        pod_resources::add(&mut limits, &may);
    }
    page.line("Allocated resources:");
    page.line("  (Total limits may be over 100 percent, i.e., overcommitted.)");
    page.table_header("  Resource\tRequests\tLimits");
    let standard = ["cpu", "memory", "ephemeral-storage"];
    let others = || {
        has.as_object()
            .into_iter()
            .flatten()
            .map(|(resource, _)| resource.as_str())
    };
    let pages = others().filter(|resource| resource.starts_with("hugepages-"));
    for resource in standard.into_iter().chain(pages) {
        let (requests, limits) = (
            with_percentage(&requests, has, resource),
            with_percentage(&limits, has, resource),
        );
        page.line(format_args!("  {resource}\t{requests}\t{limits}"));
    }
    // Extended resources, which are plain counts.
    for resource in others() {
        if resource == "pods" || resource.starts_with("hugepages-") || standard.contains(&resource)
        {
            continue;
        }
        let [requests, limits] = [&requests, &limits]
            .map(|amounts| amounts.get(resource).copied().unwrap_or(Quantity::ZERO));
        page.line(format_args!("  {resource}\t{requests}\t{limits}"));
    }
}
