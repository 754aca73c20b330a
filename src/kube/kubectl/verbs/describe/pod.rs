//! Pods and Pod templates.

use super::page::{Page, count, date, or_none, since};
use super::{container, volume};
use kube_api::object::{controller_of, list, text};
use kube_api::selector::selector_text;
use serde_json::Value;

pub(super) fn pod(page: &mut Page, pod: &Value) {
    let (spec, status) = (&pod["spec"], &pod["status"]);
    page.name(pod);
    page.optional_field("Priority", &spec["priority"]);
    page.optional_field("Priority Class Name", &spec["priorityClassName"]);
    page.optional_field("Runtime Class Name", &spec["runtimeClassName"]);
    page.optional_field("Service Account", &spec["serviceAccountName"]);
    match text(spec, "nodeName") {
        "" => page.field("Node", "<none>"),
        node => page.field("Node", format_args!("{node}/{}", text(status, "hostIP"))),
    }
    if !text(status, "startTime").is_empty() {
        page.field("Start Time", date(text(status, "startTime")));
    }
    page.meta(pod);
    let phase = text(status, "phase");
    let deleted = text(pod, "metadata.deletionTimestamp");
    if deleted.is_empty() || matches!(phase, "Failed" | "Succeeded") {
        page.field("Status", phase);
    } else {
        let grace = count(pod, "metadata.deletionGracePeriodSeconds");
        page.field("Status", terminating(deleted));
        page.field("Termination Grace Period", format_args!("{grace}s"));
    }
    page.optional_field("Reason", &status["reason"]);
    page.optional_field("Message", &status["message"]);
    container::seccomp(page, "", "", spec);
    page.field("IP", text(status, "podIP"));
    match list(status, "podIPs") {
        [] => page.field("IPs", "<none>"),
        addresses => {
            page.line("IPs:");
            for address in addresses {
                page.field("  IP", text(address, "ip"));
            }
        }
    }
    controlled_by(page, pod);
    page.optional_field("NominatedNodeName", &status["nominatedNodeName"]);
    if spec["resources"].is_object() {
        page.line("Resources:");
        container::resources(page, "  ", &spec["resources"]);
    }
    container::pod_containers(page, pod);
    gates(page, pod);
    let conditions = list(status, "conditions");
    if !conditions.is_empty() {
        page.line("Conditions:\n  Type\tStatus");
        for condition in conditions {
            let (kind, status) = (text(condition, "type"), text(condition, "status"));
            page.line(format_args!("  {kind} \t{status} "));
        }
    }
    volume::pod_volumes(page, "", list(spec, "volumes"));
    page.field("QoS Class", text(status, "qosClass"));
    page.labels("Node-Selectors", &spec["nodeSelector"]);
    page.rows("Tolerations", &tolerations(list(spec, "tolerations")));
    spread(page, "", list(spec, "topologySpreadConstraints"));
    scheduling_group(page, "", spec);
}

/// The Pod's readiness gates.
fn gates(page: &mut Page, pod: &Value) {
    let gates = list(pod, "spec.readinessGates");
    if !gates.is_empty() {
        page.line("Readiness Gates:\n  Type\tStatus");
    }
    for gate in gates {
        let kind = text(gate, "conditionType");
        let status = kube_api::object::condition(pod, kind).map_or("<none>", |c| text(c, "status"));
        page.line(format_args!("  {kind} \t{status} "));
    }
}

/// `Terminating (lasts 5s)`
pub(super) fn terminating(since_when: &str) -> String {
    format!("Terminating (lasts {})", since(since_when))
}

pub(super) fn controlled_by(page: &mut Page, object: &Value) {
    if let Some(owner) = controller_of(object) {
        let (kind, name) = (text(owner, "kind"), text(owner, "name"));
        page.field("Controlled By", format_args!("{kind}/{name}"));
    }
}

/// A Pod template below the line `Pod Template:`.
pub(crate) fn template(page: &mut Page, template: &Value) {
    let (meta, spec) = (&template["metadata"], &template["spec"]);
    page.line("Pod Template:");
    page.labels("  Labels", &meta["labels"]);
    if meta["annotations"]
        .as_object()
        .is_some_and(|a| !a.is_empty())
    {
        page.annotations("  Annotations", &meta["annotations"]);
    }
    page.optional_field("  Service Account", &spec["serviceAccountName"]);
    container::template_containers(page, spec);
    volume::pod_volumes(page, "  ", list(spec, "volumes"));
    spread(page, "  ", list(spec, "topologySpreadConstraints"));
    page.optional_field("  Priority Class Name", &spec["priorityClassName"]);
    page.labels("  Node-Selectors", &spec["nodeSelector"]);
    page.rows("  Tolerations", &tolerations(list(spec, "tolerations")));
    scheduling_group(page, "  ", spec);
}

fn scheduling_group(page: &mut Page, space: &str, spec: &Value) {
    if spec["schedulingGroup"].is_object() {
        page.line(format_args!("{space}SchedulingGroup:"));
        page.field("  PodGroupName", text(spec, "schedulingGroup.podGroupName"));
    }
}

/// Tolerations as text, sorted by key.
fn tolerations(all: &[Value]) -> Vec<String> {
    let mut all = all.to_vec();
    all.sort_by(|a, b| text(a, "key").cmp(text(b, "key")));
    let rows = all.iter().map(|toleration| {
        let value = text(toleration, "value");
        let mut row = text(toleration, "key").to_owned();
        for (before, part) in [("=", value), (":", text(toleration, "effect"))] {
            if !part.is_empty() {
                row.push_str(&format!("{before}{part}"));
            }
        }
        if text(toleration, "operator") == "Exists" && value.is_empty() {
            let blank = if row.is_empty() { "" } else { " " };
            row.push_str(&format!("{blank}op=Exists"));
        }
        if let Some(seconds) = toleration["tolerationSeconds"].as_i64() {
            row.push_str(&format!(" for {seconds}s"));
        }
        row
    });
    rows.collect()
}

fn spread(page: &mut Page, space: &str, constraints: &[Value]) {
    let mut constraints = constraints.to_vec();
    constraints.sort_by(|a, b| text(a, "topologyKey").cmp(text(b, "topologyKey")));
    let rows = constraints.iter().map(|constraint| {
        let mut row = format!(
            "{}:{} when max skew {} is exceeded",
            text(constraint, "topologyKey"),
            text(constraint, "whenUnsatisfiable"),
            count(constraint, "maxSkew")
        );
        if constraint["labelSelector"].is_object() {
            let selector = selector_text(&constraint["labelSelector"]);
            row.push_str(&format!(" for selector {}", or_none(selector)));
        }
        row
    });
    let rows: Vec<String> = rows.collect();
    if !rows.is_empty() {
        page.rows(&format!("{space}Topology Spread Constraints"), &rows);
    }
}
