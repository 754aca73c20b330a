//! `kubectl top`.
//!
//! Reference: `kubectl/pkg/cmd/top` of Kubernetes 1.37.

use crate::command::{Action, Arguments, Command};
use crate::cx::{Cx, write_out};
use crate::discovery;
use crate::error::{Outcome, fail};
use crate::flags::{self, usage_error};
use crate::print::tabwriter::TABLE;
use go::pflag::{Flag, Kind};
use kube_api::object::{self, at, list, text};
use kube_api::quantity::Quantity;
use kube_api::request::{Target, escape};
use kube_api::resources::{NODES, PODS, Resource};
use kube_api::selector::{FieldSelector, LabelSelector};
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A Pod that is older than this should have metrics.
const METRICS_DELAY: Duration = Duration::from_secs(120);

const UNKNOWN: &str = "<unknown>\t<unknown>\t";

const SHOW_SWAP_FLAG: Flag = Flag::new(
    "show-swap",
    Kind::Bool,
    "false",
    "Also show the usage of swap.",
);

const SORT_BY_FLAG: Flag = Flag::new("sort-by", Kind::Text, "", "Sort the list by cpu or memory.");

const USE_PROTOCOL_BUFFERS_FLAG: Flag =
    Flag::new("use-protocol-buffers", Kind::Bool, "true", flags::NO_EFFECT);

#[rustfmt::skip]
pub(crate) static TOP: Command = Command {
    path: "top",
    about: "Display resource (CPU/memory) usage",
    children: &[
        &NODE,
        &POD,
    ],
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static NODE: Command = Command {
    path: "top node",
    aliases: &["nodes", "no"],
    about: "Display resource (CPU/memory) usage of nodes",
    usage: "[NAME | -l label]",
    flags: &[&[
        flags::NO_HEADERS, flags::SELECTOR, SORT_BY_FLAG, USE_PROTOCOL_BUFFERS_FLAG,
        SHOW_SWAP_FLAG,
        Flag::new("show-capacity", Kind::Bool, "false", "Show percentages of the capacity, not of what is allocatable."),
    ]],
    arguments: Arguments::Name("nodes"),
    action: Action::Run(|cx| Box::pin(top_nodes(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static POD: Command = Command {
    path: "top pod",
    aliases: &["pods", "po"],
    about: "Display resource (CPU/memory) usage of pods",
    usage: "[NAME | -l label]",
    flags: &[&[
        flags::ALL_NAMESPACES, flags::FIELD_SELECTOR, flags::NO_HEADERS, flags::SELECTOR,
        SORT_BY_FLAG, USE_PROTOCOL_BUFFERS_FLAG,
        SHOW_SWAP_FLAG,
        Flag::new("containers", Kind::Bool, "false", "Show each container on a separate line."),
        Flag::new("sum", Kind::Bool, "false", "Add a line with the total."),
    ]],
    arguments: Arguments::Name("pods"),
    action: Action::Run(|cx| Box::pin(top_pods(cx))),
    ..Command::EMPTY
};

/// The resources that are shown, and the order of the lines.
struct View {
    resources: &'static [&'static str],
    /// `cpu`, `memory`, or empty to sort by name.
    sort_by: String,
    has_headers: bool,
}

impl View {
    fn from_flags(cx: &Cx) -> Outcome<View> {
        if cx.args().len() > 1 {
            let kind = cx.command.trim_start_matches("top ");
            return usage_error(cx.command, format!("{kind} [NAME | -l label]"));
        }
        if !matches!(cx.text("sort-by"), "" | "cpu" | "memory") {
            return fail("--sort-by accepts only cpu or memory");
        }
        if !cx.args().is_empty() && !cx.text("selector").is_empty() {
            let dashes = if cx.command == "top node" { "--" } else { "" };
            return fail(format!(
                "only one of NAME or {dashes}selector can be provided"
            ));
        }
        if let Err(error) = LabelSelector::parse(cx.text("selector")) {
            return fail(error.0);
        }
        Ok(View {
            resources: match cx.bool("show-swap") {
                true => &["cpu", "memory", "swap"],
                false => &["cpu", "memory"],
            },
            sort_by: cx.text("sort-by").to_owned(),
            has_headers: !cx.bool("no-headers"),
        })
    }

    /// Sorts nodes, Pods or containers.
    fn sorted<'a>(&self, items: &'a [Value]) -> Vec<&'a Value> {
        let mut items = Vec::from_iter(items);
        match self.sort_by.as_str() {
            "" => items
                .sort_by_key(|&one| (object::namespace(one), object::name(one), text(one, "name"))),
            resource => items.sort_by_key(|one| Reverse(usage(one, resource).milli())),
        }
        items
    }

    /// `nodes` may have some without metrics. Percentages refer to their field `available`.
    fn nodes(&self, metrics: &[Value], nodes: &[Value], available: &str) -> String {
        let mut out = String::new();
        if self.has_headers {
            out += "NAME\t";
            for resource in self.resources {
                out += &format!("{}\t{}(%)\t", header(resource), resource.to_uppercase());
            }
            out += "\n";
        }
        for item in self.sorted(metrics) {
            let name = object::name(item);
            let node = nodes.iter().find(|node| object::name(node) == name);
            out += &format!("{name}\t");
            for &resource in self.resources {
                let total = node.and_then(|node| match resource {
                    "swap" => {
                        object::int(node, "status.nodeInfo.swap.capacity").map(Quantity::from_units)
                    }
                    _ => Quantity::parse(text(at(node, available), resource)),
                });
                let used = usage(item, resource);
                out += &match total.map(|total| i128::from(total.milli())) {
                    Some(total) => {
                        let percent = (i128::from(used.milli()) * 100).checked_div(total);
                        format!("{}{}%\t", cell(resource, used), percent.unwrap_or(0))
                    }
                    None if resource == "swap" => UNKNOWN.to_owned(),
                    None => cell(resource, used),
                };
            }
            out += "\n";
        }
        for name in nodes.iter().map(object::name) {
            if !metrics.iter().any(|item| object::name(item) == name) {
                out += &format!("{name}\t{}\n", UNKNOWN.repeat(self.resources.len()));
            }
        }
        TABLE.format(&out)
    }

    fn pods(&self, metrics: &[Value], columns: PodColumns) -> String {
        let mut out = String::new();
        let mut width = 1 + self.resources.len();
        if self.has_headers {
            for (is_shown, name) in [
                (columns.namespace, "NAMESPACE\t"),
                (columns.containers, "POD\t"),
            ] {
                if is_shown {
                    out += name;
                    width += 1;
                }
            }
            let headers = Vec::from_iter(self.resources.iter().map(|resource| header(resource)));
            out += &format!("NAME\t{}\t\n", headers.join("\t"));
        }
        let cells = |item: &Value| -> String {
            let resources = self.resources.iter();
            resources
                .map(|resource| cell(resource, usage(item, resource)))
                .collect()
        };
        for pod in self.sorted(metrics) {
            let start = match columns.namespace {
                true => format!("{}\t{}\t", object::namespace(pod), object::name(pod)),
                false => format!("{}\t", object::name(pod)),
            };
            if !columns.containers {
                out += &format!("{start}{}\n", cells(pod));
                continue;
            }
            for container in self.sorted(list(pod, "containers")) {
                out += &format!("{start}{}\t{}\n", text(container, "name"), cells(container));
            }
        }
        if columns.sum {
            let all = metrics.iter().flat_map(|pod| list(pod, "containers"));
            let total = serde_json::json!({"containers": Vec::from_iter(all)});
            let indent = "\t".repeat(width - 2);
            out += &format!("{indent}________\t________\t\n{indent}{}\n", cells(&total));
        }
        TABLE.format(&out)
    }
}

/// What `top pod` shows besides each Pod's name and usage.
#[derive(Clone, Copy)]
struct PodColumns {
    namespace: bool,
    containers: bool,
    sum: bool,
}

/// What a node, a container or all containers of a Pod use.
fn usage(item: &Value, resource: &str) -> Quantity {
    let parts = list(item, "containers").iter().chain([item]);
    let parts = parts.filter_map(|part| Quantity::parse(text(&part["usage"], resource)));
    parts.fold(Quantity::from_units(0), Quantity::plus)
}

fn header(resource: &str) -> String {
    let unit = if resource == "cpu" { "cores" } else { "bytes" };
    format!("{}({unit})", resource.to_uppercase())
}

fn cell(resource: &str, used: Quantity) -> String {
    match resource {
        "cpu" => format!("{}m\t", used.milli()),
        _ => format!("{}Mi\t", used.value() / (1 << 20)),
    }
}

/// The object that the argument names, or those that the selectors match.
async fn fetch(cx: &Cx, kind: &Resource, namespace: &str, fields: &str) -> Outcome<Vec<Value>> {
    let client = cx.client()?;
    if let [name] = cx.args() {
        return Ok(vec![
            client.get(&kind.path(namespace, &escape(name))).await?,
        ]);
    }
    let path = Target::new(kind.path(namespace, ""))
        .with_non_empty("fieldSelector", fields)
        .with_non_empty("labelSelector", cx.text("selector"));
    Ok(list(&client.get(&path.finish()).await?, "items").to_vec())
}

/// Like [`fetch`], for the metrics of nodes or Pods.
async fn fetch_metrics(cx: &Cx, of: &Resource, namespace: &str) -> Outcome<Vec<Value>> {
    let served = discovery::discover(cx).await?;
    let mut versions = ["v1", "v1beta1"].into_iter();
    match versions.find_map(|version| served.by_path("metrics.k8s.io", version, &of.plural)) {
        Some(kind) => fetch(cx, kind, namespace, "").await,
        None => fail("Metrics API not available"),
    }
}

async fn top_nodes(cx: &Cx) -> Outcome {
    let view = View::from_flags(cx)?;
    let metrics = fetch_metrics(cx, &NODES, "").await?;
    if metrics.is_empty() {
        return fail("metrics not available yet");
    }
    let available = match cx.bool("show-capacity") {
        true => "status.capacity",
        false => "status.allocatable",
    };
    write_out(&view.nodes(&metrics, &fetch(cx, &NODES, "", "").await?, available))
}

async fn top_pods(cx: &Cx) -> Outcome {
    let (view, fields) = (View::from_flags(cx)?, cx.text("field-selector"));
    if !cx.args().is_empty() && !fields.is_empty() {
        return fail("only one of NAME or selector can be provided");
    }
    if let Err(error) = FieldSelector::parse(fields) {
        return fail(error.0);
    }
    let columns = PodColumns {
        namespace: cx.bool("all-namespaces"),
        containers: cx.bool("containers"),
        sum: cx.bool("sum"),
    };
    let current = cx.namespace()?;
    let namespace = if columns.namespace { "" } else { &current };
    let mut metrics = fetch_metrics(cx, &PODS, namespace).await?;
    if !fields.is_empty() {
        let pods = fetch(cx, &PODS, namespace, fields).await?;
        let selected = BTreeSet::from_iter(pods.iter().map(object::key));
        metrics.retain(|item| selected.contains(&object::key(item)));
    }
    if !metrics.is_empty() {
        return write_out(&view.pods(&metrics, columns));
    }
    explain_missing(&fetch(cx, &PODS, &current, fields).await?)?;
    match namespace {
        "" => eprintln!("No resources found"),
        _ => eprintln!("No resources found in {namespace} namespace."),
    }
    Ok(())
}

/// Fails if there are Pods, none of which has metrics.
fn explain_missing(pods: &[Value]) -> Outcome {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    for pod in pods {
        let created = kube_api::time::parse(text(pod, "metadata.creationTimestamp"));
        let age = now.saturating_sub(Duration::from_secs(created.unwrap_or(0).unsigned_abs()));
        if age > METRICS_DELAY {
            let (pod, age) = (object::key(pod), go::duration(age));
            return fail(format!("Metrics not available for pod {pod}, age: {age}"));
        }
    }
    match pods {
        [] => Ok(()),
        _ => fail("metrics not available yet"),
    }
}
