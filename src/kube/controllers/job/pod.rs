//! What a single Pod means to its Job, and what a new one looks like.

use kube_api::object::{self, annotation, int, list, set_annotation, text};
use kube_api::resources::JOBS;
use kube_client::{Phase, Pod};
use serde_json::{Value, json};

use crate::adoption::JOB_FINALIZER;
use crate::template;
use crate::views::{Job, deleted_at, has_finalizer, time_at};

const INDEX: &str = "batch.kubernetes.io/job-completion-index";
const INDEX_VARIABLE: &str = "JOB_COMPLETION_INDEX";
const FAILURES: &str = "batch.kubernetes.io/job-index-failure-count";
const IGNORED_FAILURES: &str = "batch.kubernetes.io/job-index-ignored-failure-count";
/// The longest `generateName` that the API server doesn't truncate.
const MAX_PREFIX: usize = 58;

pub(crate) fn is_tracked(pod: &Value) -> bool {
    has_finalizer(pod, JOB_FINALIZER)
}

pub(crate) fn has_succeeded(pod: &Value) -> bool {
    Pod(pod).is_in(Phase::Succeeded)
}

pub(crate) fn has_failed(job: Job<'_>, pod: &Value) -> bool {
    Pod(pod).is_in(Phase::Failed)
        || object::is_deleting(pod) && !has_succeeded(pod) && !job.awaits_termination()
}

fn number(pod: &Value, key: &str) -> Option<i64> {
    annotation(pod, key).parse::<u32>().ok().map(i64::from)
}

/// The completion index; `None` if it is missing or out of range.
pub(crate) fn index(job: Job<'_>, pod: &Value) -> Option<i64> {
    number(pod, INDEX).filter(|index| Some(*index) < job.completions())
}

/// How often the index of a failed Pod has failed, including this time: counted and ignored.
pub(crate) fn index_failures(job: Job<'_>, pod: &Value) -> [i64; 2] {
    let mut counts = [FAILURES, IGNORED_FAILURES].map(|key| number(pod, key).unwrap_or(0));
    counts[usize::from(failure_action(job, pod) == FailureAction::Ignore)] += 1;
    counts
}

/// The statuses of all containers, init containers last.
pub(crate) fn containers(pod: &Value) -> impl Iterator<Item = &Value> {
    list(pod, "status.containerStatuses")
        .iter()
        .chain(list(pod, "status.initContainerStatuses"))
}

/// When a Pod finished, as well as can be told.
pub(crate) fn finished_at(pod: &Value) -> i64 {
    let ends = containers(pod).map(|status| time_at(status, "state.terminated.finishedAt"));
    let unready = object::condition(pod, "Ready").filter(|ready| ready["status"] == "False");
    ends.reduce(|a, b| Some(a?.max(b?)))
        .flatten()
        .or_else(|| time_at(unready?, "lastTransitionTime"))
        .or_else(|| deleted_at(pod))
        .or_else(|| time_at(pod, "metadata.creationTimestamp"))
        .unwrap_or(0)
}

/// What a Pod's failure means for its Job.
#[derive(PartialEq)]
pub(crate) enum FailureAction {
    Count,
    Ignore,
    FailIndex,
    /// With the message of the Job's condition.
    FailJob(String),
}

/// The action of the first matching rule in `podFailurePolicy`, or else `Count`.
pub(crate) fn failure_action(job: Job<'_>, pod: &Value) -> FailureAction {
    for (position, rule) in list(job.0, "spec.podFailurePolicy.rules")
        .iter()
        .enumerate()
    {
        if let Some(cause) = match_exit_code(rule, pod).or_else(|| match_condition(rule, pod)) {
            return match text(rule, "action") {
                "Ignore" => FailureAction::Ignore,
                "FailIndex" => FailureAction::FailIndex,
                "FailJob" => FailureAction::FailJob(format!(
                    "{cause} matching FailJob rule at index {position}"
                )),
                _ => FailureAction::Count,
            };
        }
    }
    FailureAction::Count
}

fn match_exit_code(rule: &Value, pod: &Value) -> Option<String> {
    let (wanted, key) = (rule.get("onExitCodes")?, object::key(pod));
    containers(pod).find_map(|status| {
        let name = text(status, "name");
        let code = int(status, "state.terminated.exitCode").filter(|code| *code != 0)?;
        let listed = list(wanted, "values").contains(&json!(code));
        let applies = wanted.get("containerName").is_none_or(|only| only == name);
        (applies && listed == (wanted["operator"] == "In"))
            .then(|| format!("Container {name} for pod {key} failed with exit code {code}"))
    })
}

fn match_condition(rule: &Value, pod: &Value) -> Option<String> {
    let found = list(pod, "status.conditions").iter().find(|has| {
        let mut patterns = list(rule, "onPodConditions").iter();
        patterns.any(|wanted| wanted["type"] == has["type"] && wanted["status"] == has["status"])
    })?;
    let (key, kind) = (object::key(pod), text(found, "type"));
    Some(format!("Pod {key} has condition {kind}"))
}

fn push(object: &mut Value, path: &str, item: Value) {
    let items = list(object, path).iter().cloned().chain([item]).collect();
    object::set(object, path, items);
}

pub(crate) fn new(job: Job<'_>) -> Value {
    let mut pod = template::pod(job.template(), job.0, &JOBS);
    if !is_tracked(&pod) {
        push(&mut pod, "metadata.finalizers", json!(JOB_FINALIZER));
    }
    pod
}

/// A Pod for an index that has had these [`index_failures`].
pub(crate) fn new_indexed(job: Job<'_>, index: i64, [counted, ignored]: [i64; 2]) -> Value {
    let (mut pod, name, index) = (new(job), object::name(job.0), index.to_string());
    let room = MAX_PREFIX - index.len() - 2;
    pod["metadata"]["generateName"] = json!(format!("{name:.room$}-{index}-"));
    pod["metadata"]["labels"][INDEX] = json!(index);
    pod["spec"]["hostname"] = json!(format!("{name}-{index}"));
    set_annotation(&mut pod, INDEX, &index);
    if job.backoff_limit_per_index().is_some() {
        set_annotation(&mut pod, FAILURES, &counted.to_string());
    }
    if ignored > 0 {
        set_annotation(&mut pod, IGNORED_FAILURES, &ignored.to_string());
    }
    let source = json!({"fieldRef": {"fieldPath": format!("metadata.labels['{INDEX}']")}});
    let variable = json!({"name": INDEX_VARIABLE, "valueFrom": source});
    for field in ["initContainers", "containers"] {
        let containers = pod["spec"].get_mut(field).and_then(Value::as_array_mut);
        for container in containers.into_iter().flatten() {
            if !list(container, "env")
                .iter()
                .any(|set| set["name"] == INDEX_VARIABLE)
            {
                push(container, "env", variable.clone());
            }
        }
    }
    pod
}
