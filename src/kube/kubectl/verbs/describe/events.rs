//! The events section of a description.

use super::Page;
use super::page::since;
use crate::cx::Cx;
use crate::error::Outcome;
use crate::source::Item;
use kube_api::object::{annotation, text, uid};
use kube_api::resources;
use serde_json::Value;

/// A mirror Pod's events are those of the Pod in the kubelet's manifest, whose hash
/// this annotation has.
const MIRROR: &str = "kubernetes.io/config.mirror";

/// The events of an object.
///
/// # Errors
/// A request fails.
pub(super) async fn for_object(cx: &Cx, item: &Item) -> Outcome<Vec<Value>> {
    let (kind, own) = (item.res.kind.as_str(), uid(&item.object));
    match (item.res.group.as_str(), kind) {
        ("", "Pod") => {
            let mirror = annotation(&item.object, MIRROR);
            let uid = if mirror.is_empty() { own } else { mirror };
            search(cx, item, "", uid).await
        }
        ("", "Node") => {
            // Controllers write a node's UID, the kubelet its name.
            let mut events = search(cx, item, kind, own).await?;
            events.extend(search(cx, item, kind, &item.name).await?);
            Ok(events)
        }
        _ => search(cx, item, kind, own).await,
    }
}

async fn search(cx: &Cx, item: &Item, kind: &str, uid: &str) -> Outcome<Vec<Value>> {
    let mut selector = format!(
        "involvedObject.name={},involvedObject.namespace={}",
        item.name, item.namespace
    );
    for (field, value) in [("kind", kind), ("uid", uid)] {
        if !value.is_empty() {
            selector.push_str(&format!(",involvedObject.{field}={value}"));
        }
    }
    let path = resources::EVENTS.path(&item.namespace, "");
    super::list_matching(cx, &path, &selector, "").await
}

/// The table of events, oldest first.
pub(super) fn table(page: &mut Page, mut events: Vec<Value>) {
    if events.is_empty() {
        page.field("Events", "<none>");
        return;
    }
    page.flush();
    events.sort_by(|a, b| text(a, "lastTimestamp").cmp(text(b, "lastTimestamp")));
    page.line("Events:\n  Type\tReason\tAge\tFrom\tMessage");
    page.line("  ----\t------\t----\t----\t-------");
    for event in &events {
        let source = match text(event, "source.component") {
            "" => text(event, "reportingComponent"),
            component => component,
        };
        let part = match text(event, "involvedObject.fieldPath") {
            "" => String::new(),
            path => format!("{path}: "),
        };
        page.line(format_args!(
            "  {}\t{}\t{}\t{source}\t{part}{}",
            text(event, "type"),
            text(event, "reason"),
            interval(event),
            text(event, "message").trim()
        ));
    }
}

/// `5s`, `2m (x3 over 5m)`
pub(crate) fn interval(event: &Value) -> String {
    let first = match text(event, "eventTime") {
        "" => since(text(event, "firstTimestamp")),
        time => since(time),
    };
    let times = event["count"].as_i64().unwrap_or(0);
    if event["series"].is_object() {
        let last = since(text(event, "series.lastObservedTime"));
        let times = event["series"]["count"].as_i64().unwrap_or(0);
        format!("{last} (x{times} over {first})")
    } else if times > 1 {
        let last = since(text(event, "lastTimestamp"));
        format!("{last} (x{times} over {first})")
    } else {
        first
    }
}

/// Whether a kind's description includes events.
pub(super) fn are_shown_for(group: &str, kind: &str) -> bool {
    !matches!(
        (group, kind),
        ("", "LimitRange" | "Namespace" | "ResourceQuota" | "Secret")
            | ("networking.k8s.io", "NetworkPolicy")
            | (
                "rbac.authorization.k8s.io",
                "ClusterRole" | "ClusterRoleBinding" | "Role" | "RoleBinding"
            )
    )
}
