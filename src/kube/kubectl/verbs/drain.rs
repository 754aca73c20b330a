//! `kubectl drain`: selects a node's Pods and evicts them in parallel.
//!
//! Reference: `kubectl/pkg/drain` of Kubernetes 1.37.

use super::node::dry_run_suffix;
use super::until;
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use crate::print::{DryRun, with_dry_run};
use crate::source::{self, Item};
use futures_util::future::join_all;
use kube_api::object::{controller_of, list, name, namespace, text};
use kube_api::request::Target;
use kube_api::resources;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::Instant;

enum PodAction {
    Evict(Option<String>),
    Skip(Option<String>),
    Refuse(&'static str),
}

const DAEMON: &str = "DaemonSet-managed Pods (use --ignore-daemonsets to ignore)";
const LOCAL: &str = "Pods with local storage (use --delete-emptydir-data to override)";
const BARE: &str = "Pods that declare no controller (use --force to override)";

fn pod_action(cx: &Cx, pod: &Value) -> PodAction {
    let finished = matches!(text(pod, "status.phase"), "Succeeded" | "Failed");
    if !kube_api::object::annotation(pod, "kubernetes.io/config.mirror").is_empty() {
        return PodAction::Skip(None);
    }
    let owner = controller_of(pod);
    if owner.is_some_and(|o| text(o, "kind") == "DaemonSet") {
        if finished {
            return PodAction::Evict(None);
        }
        return if cx.bool("ignore-daemonsets") {
            PodAction::Skip(Some("ignoring DaemonSet-managed Pods".to_owned()))
        } else {
            PodAction::Refuse(DAEMON)
        };
    }
    let mut warning = None;
    let local = list(pod, "spec.volumes")
        .iter()
        .any(|v| v.get("emptyDir").is_some());
    if local && !finished && !cx.bool("delete-emptydir-data") {
        return PodAction::Refuse(LOCAL);
    }
    if owner.is_none() && !finished {
        if !cx.bool("force") {
            return PodAction::Refuse(BARE);
        }
        warning = Some("deleting Pods that declare no controller".to_owned());
    }
    PodAction::Evict(warning)
}

/// What happens to the Pods of a node.
#[derive(Default)]
struct Plan {
    evict: Vec<Value>,
    refused: Vec<(String, Vec<String>)>,
    warnings: Vec<(String, Vec<String>)>,
}

/// Groups the Pod with others that have the same message.
fn add_to_group(said: &mut Vec<(String, Vec<String>)>, why: &str, pod: &Value) {
    let id = format!("{}/{}", namespace(pod), name(pod));
    match said.iter_mut().find(|(known, _)| known == why) {
        Some((_, pods)) => pods.push(id),
        None => said.push((why.to_owned(), vec![id])),
    }
}

async fn plan(cx: &Cx, node: &Item) -> Outcome<Plan> {
    let path = Target::new(resources::PODS.path("", ""))
        .with("fieldSelector", &format!("spec.nodeName={}", node.name))
        .with_non_empty("labelSelector", cx.text("pod-selector"))
        .finish();
    let all = cx.client()?.get(&path).await?;
    let mut plan = Plan::default();
    for pod in list(&all, "items") {
        match pod_action(cx, pod) {
            PodAction::Refuse(why) => add_to_group(&mut plan.refused, why, pod),
            PodAction::Skip(why) => {
                if let Some(why) = why {
                    add_to_group(&mut plan.warnings, &why, pod);
                }
            }
            PodAction::Evict(why) => {
                if let Some(why) = why {
                    add_to_group(&mut plan.warnings, &why, pod);
                }
                plan.evict.push(pod.clone());
            }
        }
    }
    Ok(plan)
}

/// Drains one node.
///
/// # Errors
/// Some Pods can't be evicted, or didn't terminate in time.
pub(crate) async fn drain_node(cx: &Cx, node: &Item, dry_run: DryRun) -> Outcome {
    let plan = plan(cx, node).await?;
    let refused = plan.refused.iter().map(|(why, pods)| {
        let pods = pods.join(", ");
        Error::Message(format!("cannot delete {why}: {pods}"))
    });
    Error::collect(refused.collect())?;
    if !plan.warnings.is_empty() {
        let shown: Vec<String> = plan
            .warnings
            .iter()
            .map(|(why, pods)| format!("{why}: {}", pods.join(", ")))
            .collect();
        eprintln!("Warning: {}", shown.join("; "));
    }
    let limit = Deadline::from_flags(cx);
    let going = plan
        .evict
        .iter()
        .map(|pod| remove_and_wait(cx, pod, dry_run, &limit));
    let errors = join_all(going).await.into_iter().filter_map(Result::err);
    let Err(e) = Error::collect(errors.collect()) else {
        return Ok(());
    };
    let left = self::plan(cx, node).await?.evict;
    if !left.is_empty() {
        eprintln!(
            "There are pending pods in node {} when an error occurred: {e}",
            go::quote(&node.name)
        );
        for pod in left {
            eprintln!("pod/{}", name(&pod));
        }
    }
    Err(e)
}

/// The deadline for the whole command.
struct Deadline {
    end: Instant,
    shown: String,
}

impl Deadline {
    fn from_flags(cx: &Cx) -> Self {
        let given = cx
            .flags
            .duration("timeout")
            .filter(|limit| !limit.is_zero());
        let limit = given.unwrap_or(Duration::from_secs(7 * 24 * 3600));
        Self {
            end: Instant::now() + limit,
            shown: go::duration(limit),
        }
    }

    fn is_reached(&self) -> bool {
        Instant::now() >= self.end
    }
}

/// Delay before retrying an eviction that a disruption budget blocked.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Evicts or deletes one Pod and waits until it is gone.
async fn remove_and_wait(cx: &Cx, pod: &Value, dry_run: DryRun, limit: &Deadline) -> Outcome {
    let (space, pod_name) = (namespace(pod), name(pod));
    let direct = cx.bool("disable-eviction");
    loop {
        if !direct || dry_run == DryRun::Client {
            write_line(format!(
                "evicting pod {space}/{pod_name}{}",
                dry_run_suffix(dry_run)
            ))?;
        }
        if dry_run == DryRun::Client {
            return Ok(());
        }
        if limit.is_reached() {
            return fail(format!(
                "error when evicting pods/\"{pod_name}\" -n \"{space}\": global timeout reached: {}",
                limit.shown
            ));
        }
        match evict_or_delete(cx, pod, dry_run).await {
            Ok(()) => break,
            Err(e) if e.is_not_found() => return Ok(()),
            // Blocked by a disruption budget.
            Err(e) if e.reason() == "TooManyRequests" => {
                eprintln!(
                    "error when evicting pods/\"{pod_name}\" -n \"{space}\" (will retry after 5s): {e}"
                );
                tokio::time::sleep(RETRY_DELAY).await;
            }
            Err(e) => {
                return fail(format!(
                    "error when evicting pods/\"{pod_name}\" -n \"{space}\": {e}"
                ));
            }
        }
    }
    if dry_run != DryRun::None {
        return Ok(());
    }
    let res = &resources::PODS;
    let item = source::from_list_entry(res, pod.clone());
    let left = limit.end.saturating_duration_since(Instant::now());
    let gone = until::deleted(cx, &item, kube_api::object::uid(&item.object), left).await;
    if let Err(e) = gone {
        let why = if limit.is_reached() {
            "context deadline exceeded".to_owned()
        } else {
            e.to_string()
        };
        return fail(format!(
            "error when waiting for pod \"{pod_name}\" in namespace \"{space}\" to terminate: {why}"
        ));
    }
    write_line(format!(
        "pod/{pod_name} {}",
        if direct { "deleted" } else { "evicted" }
    ))
}

async fn evict_or_delete(cx: &Cx, pod: &Value, dry_run: DryRun) -> Outcome {
    let (space, pod_name) = (namespace(pod), name(pod));
    let mut options = json!({});
    let grace = cx.flags.int("grace-period");
    if grace >= 0 {
        options["gracePeriodSeconds"] = Value::from(grace);
    }
    // Where there is a body, the server does not read the query.
    if dry_run == DryRun::Server {
        options["dryRun"] = json!(["All"]);
    }
    let path = resources::PODS.path(space, pod_name);
    let client = cx.client()?;
    if cx.bool("disable-eviction") {
        let target = with_dry_run(Target::new(path), dry_run).finish();
        return client.delete(&target, &options).await.map(drop);
    }
    let eviction = json!({
        "apiVersion": "policy/v1", "kind": "Eviction",
        "metadata": {"name": pod_name, "namespace": space}, "deleteOptions": options,
    });
    let target = with_dry_run(Target::new(format!("{path}/eviction")), dry_run).finish();
    client.post(&target, &eviction).await.map(drop)
}
