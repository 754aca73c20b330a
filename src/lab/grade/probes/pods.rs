//! The `pods` probe.

use kube_api::object::{
    condition, controller_of, is_condition_true, is_deleting, list, name, namespace, text,
};
use kube_api::resources::{PODS, Registry};
use kube_api::{request::Target, selector::selector_text};
use lab_format::{Cluster, Table, defaults, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{
    command::last_line, effective::require_finished, evidence::corroborate, field::Fields, object,
};
use crate::{
    live::Found,
    probe::{Probe, ProbeContext, Result, SETTLE_TIMEOUT},
    verdict::Outcome,
};

/// The kinds that are a Pod, or have a label selector for their Pods.
const KINDS: [&str; 6] = [
    "Pod",
    "Deployment",
    "ReplicaSet",
    "StatefulSet",
    "DaemonSet",
    "Job",
];

/// Checks each Pod of a workload. There must be at least one; terminating Pods don't count, nor
/// do a workload's failed Pods.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct PodsProbe {
    /// A workload or a single Pod, such as `deploy/web` or `pod/db-0`.
    #[serde(rename = "pods")]
    reference: String,
    /// Its namespace.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// How many Pods must be ready, and how many must exist, such as `2/2`. A Deployment's
    /// rollout must have finished, and no workload's Pod may have been edited by hand.
    #[serde(default)]
    ready: String,
    #[serde(flatten)]
    fields: Fields,
    /// The container for `logs`, `exec`, `effective` and `image`. Defaults to the first,
    /// and for `image` to any.
    #[serde(default)]
    container: String,
    /// Strings that the log of the container's latest run must contain.
    #[serde(default)]
    logs: Vec<String>,
    /// A program and its arguments, which must succeed in the container within five seconds. It
    /// should change nothing.
    #[serde(default)]
    exec: Vec<String>,
    /// Lines that `exec` must print.
    #[serde(default)]
    prints: Vec<String>,
}

impl Probe for PodsProbe {
    const KEY: &str = "pods";

    fn default_name(&self) -> String {
        match self.ready.as_str() {
            "" => format!("{} runs as required", self.reference),
            ready => format!("{} has {ready} Pods ready", self.reference),
        }
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        require_workload(table, Self::KEY, &self.reference);
        object::validate_ready(table, &self.reference, &self.ready);
        self.fields.validate_live(table, "pod");
        if self.exec.is_empty() && !self.prints.is_empty() {
            let label = "expected `exec` too, or `logs` instead";
            table.error("prints", "lab::object", "`prints` requires `exec`", label);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        // Only readiness is worth waiting for.
        let settled = async || match find(context, &self.namespace, &self.reference).await {
            Ok(pods) => self.check_ready(&pods).map(|()| Ok(pods)),
            other => Ok(other),
        };
        let pods = context
            .retry_budget
            .retry(SETTLE_TIMEOUT, settled)
            .await??;
        let mut related = self.fields.related(context, &self.reference).await?;
        for pod in &pods {
            self.fields
                .check_live(context, &location(pod), pod, &self.container, &mut related)
                .await?;
            if !self.ready.is_empty() && was_edited(pod) {
                let found = "the Pod itself was edited, so its replacement will differ";
                return Err(Outcome::failed(
                    location(pod),
                    found,
                    "a change to its template",
                ));
            }
            if !self.logs.is_empty() {
                self.check_log(context, pod).await?;
            }
            if !self.exec.is_empty() {
                self.check_exec(context, pod).await?;
            }
        }
        corroborate(context, &pods, &self.ready, &self.fields.paths()).await?;
        if !self.ready.is_empty() {
            require_finished(context, &self.namespace, &self.reference).await?;
        }
        let names: Vec<_> = pods.iter().map(name).collect();
        Ok(Outcome::passed(match names[..] {
            [name] => format!("checked the Pod {name}"),
            _ => format!("checked {} Pods", names.len()),
        }))
    }
}

impl PodsProbe {
    fn check_ready(&self, pods: &[Value]) -> Result<()> {
        let is_unready = |pod: &&Value| !is_condition_true(pod, "Ready");
        let unready: Vec<_> = pods.iter().filter(is_unready).collect();
        let ready = format!("{}/{}", pods.len() - unready.len(), pods.len());
        if self.ready.is_empty() || ready == self.ready {
            return Ok(());
        }
        let found = match unready.first() {
            Some(pod) => format!("{ready} Pods ready ({}: {})", name(pod), state(pod)),
            None => format!("{ready} Pods ready"),
        };
        let location = object::location(&self.namespace, &self.reference);
        Err(Outcome::failed(
            location,
            found,
            format!("{} Pods ready", self.ready),
        ))
    }

    async fn check_log(&self, context: &ProbeContext<'_>, pod: &Value) -> Result<()> {
        let log = log(context, pod, &self.container, false).await?;
        let Some(missing) = self.logs.iter().find(|wanted| !log.contains(*wanted)) else {
            return Ok(());
        };
        let found = match last_line(&log) {
            Some(line) => format!("a log that ends with `{line}`"),
            None => "an empty log".into(),
        };
        let expected = format!("a line with `{missing}`");
        Err(Outcome::failed(location(pod), found, expected))
    }

    async fn check_exec(&self, context: &ProbeContext<'_>, pod: &Value) -> Result<()> {
        let mut target = subresource(pod, "exec", &self.container, &["/state/running"])?;
        target = target.with("stdout", "true").with("stderr", "true");
        for word in &self.exec {
            target = target.with("command", word);
        }
        let ran = context.api.exec(&target.finish()).await;
        let ran = ran.map_err(|reason| Outcome::error(location(pod), reason))?;
        let command = self.exec.join(" ");
        let last = last_line(&ran.output);
        if let Some(failure) = ran.failure {
            let found = format!("`{command}` failed: {}", last.unwrap_or(failure));
            return Err(Outcome::failed(location(pod), found, "it to succeed"));
        }
        let is_missing = |wanted: &&String| !ran.output.lines().any(|line| line.trim() == *wanted);
        let Some(missing) = self.prints.iter().find(is_missing) else {
            return Ok(());
        };
        let printed = last.map_or("nothing".into(), |line| format!("`{line}`"));
        let found = format!("`{command}` printed {printed}");
        Err(Outcome::failed(
            location(pod),
            found,
            format!("`{missing}`"),
        ))
    }
}

/// Whether the spec of a workload's Pod has changed since its creation, other than for debugging.
fn was_edited(pod: &Value) -> bool {
    let debuggers = list(pod, "spec.ephemeralContainers").len() as u64;
    controller_of(pod).is_some() && pod["metadata"]["generation"].as_u64() > Some(1 + debuggers)
}

/// Reports `reference`, the value of `key`, unless [`find`] supports it.
pub(crate) fn require_workload(table: &Table<'_>, key: &str, reference: &str) {
    require_object(table, key, reference);
    let parts = reference.split_once('/');
    let resource = parts.and_then(|(kind, _)| Registry::builtin().by_name(kind));
    if let Some(resource) = resource.filter(|one| !KINDS.contains(&one.kind.as_str())) {
        let message = format!("can't find the Pods of a {}", resource.kind);
        let label = format!("expected one of {}", KINDS.join(", "));
        table.error(key, "lab::object", &message, &label);
    }
}

/// The Pods of `kind/name` that count for [`PodsProbe`]. Fails if there are none.
pub(crate) async fn find(
    context: &ProbeContext<'_>,
    namespace: &str,
    reference: &str,
) -> Result<Vec<Value>> {
    let location = object::location(namespace, reference);
    let owner = object::get(context, namespace, reference).await?;
    let mut pods = if owner["kind"] == "Pod" {
        vec![owner]
    } else {
        let selector = selector_text(&owner["spec"]["selector"]);
        let target = Target::new(PODS.path(namespace, "")).with("labelSelector", &selector);
        match context.api.get(&target.finish()).await {
            Ok(Found::Object(pods)) => {
                // Evicted and rejected Pods stay around after they have been replaced.
                let counts = |pod: &&Value| text(pod, "status.phase") != "Failed";
                list(&pods, "items")
                    .iter()
                    .filter(counts)
                    .cloned()
                    .collect()
            }
            Ok(Found::Missing) => Vec::new(),
            Err(reason) => return Err(Outcome::error(location, reason)),
        }
    };
    pods.retain(|pod| !is_deleting(pod));
    for pod in &mut pods {
        context.baseline.suspensions.discount_restarts(pod);
    }
    object::sort_containers(context, namespace, reference, &mut pods);
    match pods.is_empty() {
        true => Err(Outcome::failed(
            location,
            "no Pods, or only failed ones",
            "a Pod",
        )),
        false => Ok(pods),
    }
}

/// The log of a container's latest or previous run. An empty name means the first container.
pub(crate) async fn log(
    context: &ProbeContext<'_>,
    pod: &Value,
    container: &str,
    previous: bool,
) -> Result<String> {
    let runs = [
        "/lastState/terminated",
        "/state/terminated",
        "/state/running",
    ];
    let runs = if previous { &runs[..1] } else { &runs[..] };
    let target = subresource(pod, "log", container, runs)?.with("previous", &previous.to_string());
    let log = context.api.text(&target.finish()).await;
    log.map_err(|reason| Outcome::error(location(pod), reason))
}

/// The URL of a container's subresource. Fails unless its status has one of the pointers `runs`.
fn subresource(pod: &Value, subresource: &str, container: &str, runs: &[&str]) -> Result<Target> {
    let container = match container {
        "" => text(&pod["spec"]["containers"][0], "name"),
        other => other,
    };
    let found = match statuses(pod).find(|status| status["name"] == container) {
        Some(status) if runs.iter().any(|run| status.pointer(run).is_some()) => {
            let path = format!("{}/{subresource}", PODS.path(namespace(pod), name(pod)));
            return Ok(Target::new(path).with("container", container));
        }
        None if statuses(pod).next().is_some() => "no such container".into(),
        _ => format!("a Pod in the state {}", state(pod)),
    };
    let expected = match runs {
        ["/lastState/terminated"] => format!("a previous run of the container {container}"),
        _ => format!("the container {container} to run"),
    };
    Err(Outcome::failed(location(pod), found, expected))
}

fn statuses(pod: &Value) -> impl Iterator<Item = &Value> {
    let init = list(pod, "status.initContainerStatuses");
    init.iter().chain(list(pod, "status.containerStatuses"))
}

/// Why a Pod is waiting, or else its phase.
fn state(pod: &Value) -> &str {
    let mut reasons = statuses(pod)
        .map(|status| text(status, "state.waiting.reason"))
        .chain(condition(pod, "PodScheduled").map(|scheduled| text(scheduled, "reason")));
    let reason = reasons.find(|reason| !reason.is_empty());
    reason.unwrap_or(text(pod, "status.phase"))
}

fn location(pod: &Value) -> String {
    object::location(namespace(pod), &format!("pod/{}", name(pod)))
}
