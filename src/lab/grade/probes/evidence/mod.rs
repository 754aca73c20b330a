//! Compares the status of a workload or a Node with what the nodes have run. Anyone with etcd's
//! certificates can write a status, so it counts only if containers bear it out.

mod node;
mod runtime;

use kube_api::object::{
    at, controller_of, int, is_condition_true, is_deleting, list, name, namespace,
    resource_version, text, uid,
};
use kube_api::resources::{JOBS, PODS, REPLICA_SETS};
use serde_json::Value;

use super::object;
use crate::{
    probe::{ProbeContext, Result, SETTLE_TIMEOUT},
    suspend::workloads::{Counts, container_key},
    verdict::Outcome,
};
use runtime::Runtime;

/// The kinds whose status counts Pods that are ready.
const REPLICATED: [&str; 5] = [
    "Deployment",
    "ReplicaSet",
    "StatefulSet",
    "DaemonSet",
    "ReplicationController",
];

/// The Job controller shortens longer names when it names a Pod.
const MAX_POD_PREFIX_CHARS: usize = 50;

/// Fails if a check with this `ready` and these JSONPaths relies on a status that the nodes
/// contradict. `objects` are of one kind, and in one namespace.
pub(crate) async fn corroborate(
    context: &ProbeContext<'_>,
    objects: &[Value],
    ready: &str,
    paths: &[&str],
) -> Result<()> {
    let mut paths = paths.to_vec();
    paths.retain(|path| path.contains("status"));
    paths.extend((!ready.is_empty()).then_some("ready"));
    // A Node's status outlives its kubelet, so it is no truer for being unchanged.
    if let [one] = objects
        && one["kind"] == "Node"
    {
        let look = async || node::corroborate(context, one, &paths);
        return context.retry_budget.retry(SETTLE_TIMEOUT, look).await;
    }
    let start = context.baseline.revision;
    let changed = objects.iter().filter(|one| !is_as_set_up(one, start));
    let changed: Vec<_> = changed.collect();
    let Some(first) = changed.first().filter(|_| !paths.is_empty()) else {
        return Ok(());
    };
    // The items of a list may have no kind, and only Pods are listed.
    let kind = first["kind"].as_str().unwrap_or("Pod");
    let between = match kind {
        "Deployment" => Some(&REPLICA_SETS),
        "CronJob" => Some(&JOBS),
        _ if matches!(kind, "Pod" | "Job") || REPLICATED.contains(&kind) => None,
        _ => return Ok(()),
    };
    let location = |one: &Value| {
        let reference = format!("{}/{}", kind.to_lowercase(), name(one));
        object::location(namespace(one), &reference)
    };
    let list = async |path: String| {
        let items = context.api.list(&path).await;
        items.map_err(|reason| Outcome::error(location(first), reason))
    };
    let look = async || {
        let mut evidence = Evidence {
            runtime: Runtime::read(context)?,
            start,
            resume_restarts: context.baseline.suspensions.restarts(),
            ..Evidence::default()
        };
        if kind != "Pod" {
            evidence.pods = list(PODS.path(namespace(first), "")).await?;
        }
        if let Some(resource) = between {
            evidence.between = list(resource.path(namespace(first), "")).await?;
        }
        for one in &changed {
            if let Some(found) = evidence.contradiction(kind, one, &paths) {
                let expected = "a status that the containers on the nodes bear out";
                return Err(Outcome::failed(location(one), found, expected));
            }
        }
        Ok(())
    };
    context.retry_budget.retry(SETTLE_TIMEOUT, look).await
}

/// Whether nobody has written an object since the lab opened at the revision `start`.
fn is_as_set_up(object: &Value, start: i64) -> bool {
    let revision = resource_version(object).parse::<i64>();
    revision.is_ok_and(|revision| revision <= start)
}

fn owner(object: &Value) -> &str {
    controller_of(object).map_or("", |owner| text(owner, "uid"))
}

fn container_names(spec: &Value) -> Vec<&str> {
    let containers = list(spec, "containers").iter();
    containers.map(|one| text(one, "name")).collect()
}

#[derive(Default)]
struct Evidence {
    runtime: Runtime,
    /// The revision at which the lab opened.
    start: i64,
    /// The restarts that breaks caused, which the statuses under test no longer include.
    resume_restarts: Counts,
    /// The Pods of the namespace.
    pods: Vec<Value>,
    /// Its ReplicaSets or Jobs, through which a Deployment or CronJob owns Pods.
    between: Vec<Value>,
}

impl Evidence {
    fn contradiction(&self, kind: &str, object: &Value, paths: &[&str]) -> Option<String> {
        let count = |field| int(&object["status"], field).unwrap_or(0);
        match kind {
            "Pod" => self.about_pod(object, paths),
            "Job" => self.about_job(object),
            "CronJob" => {
                let has_succeeded = !at(object, "status.lastSuccessfulTime").is_null();
                let spec = at(object, "spec.jobTemplate.spec.template.spec");
                self.about_successes(object, spec, has_succeeded.into())
            }
            _ => {
                let fields = [
                    "readyReplicas",
                    "availableReplicas",
                    "numberReady",
                    "numberAvailable",
                ];
                let claimed = fields.map(count).into_iter().max().unwrap_or(0);
                let real = self.owned(object).filter(|pod| self.is_ready(pod)).count() as i64;
                (real < claimed).then(|| {
                    format!("its status counts {claimed} ready, but {real} of its Pods really run")
                })
            }
        }
    }

    fn owned<'a>(&'a self, object: &'a Value) -> impl Iterator<Item = &'a Value> {
        let between = self.between.iter().filter(|one| owner(one) == uid(object));
        let owners: Vec<_> = between.chain([object]).map(uid).collect();
        let pods = self.pods.iter();
        pods.filter(move |pod| owners.contains(&owner(pod)))
    }

    fn is_ready(&self, pod: &Value) -> bool {
        let runs = |container: &&str| self.runtime.attempt(pod, container).is_some();
        // Without a kubelet, nobody runs the readiness probes or corrects the status.
        let is_probed = self.runtime.kubelets.contains(text(pod, "spec.nodeName"));
        is_condition_true(pod, "Ready")
            && (is_as_set_up(pod, self.start)
                || (is_probed && container_names(&pod["spec"]).iter().all(runs)))
    }

    fn has_succeeded(&self, pod: &Value) -> bool {
        let containers = container_names(&pod["spec"]);
        text(pod, "status.phase") == "Succeeded"
            && (is_as_set_up(pod, self.start) || self.runtime.has_succeeded(uid(pod), &containers))
    }

    /// A container may exit at any time, so this asks only about what `paths` rely on.
    fn about_pod(&self, pod: &Value, paths: &[&str]) -> Option<String> {
        let mentions = |word| paths.iter().any(|path| path.to_lowercase().contains(word));
        match text(pod, "status.phase") {
            "Succeeded" if !self.has_succeeded(pod) => {
                return Some("its status says Succeeded, but no node saw it succeed".into());
            }
            "Running" if !self.runtime.has_started(pod) => {
                return Some("its status says Running, but no node has run it".into());
            }
            _ => {}
        }
        let needs_to_run = mentions("ready") || mentions("running");
        if needs_to_run && is_condition_true(pod, "Ready") && !self.is_ready(pod) {
            return Some(
                "its status says Ready, but its kubelet or one of its containers doesn't run"
                    .into(),
            );
        }
        list(pod, "status.containerStatuses").iter().find_map(|status| {
            let container = text(status, "name");
            let restarts = int(status, "restartCount").unwrap_or(0);
            let caused = self.resume_restarts.get(&container_key(uid(pod), status));
            let caused = caused.map_or(0, |count| *count as i64);
            let attempt = self.runtime.attempt(pod, container);
            match attempt.map(|attempt| (attempt - caused).max(0)) {
                None if needs_to_run && status["ready"] == true => Some(format!(
                    "its status says that {container} is ready, but it doesn't run"
                )),
                // The status may be one restart behind, which matters only for the first.
                Some(real)
                    if mentions("restartcount") && (restarts > real || restarts < real.min(1)) =>
                {
                    Some(format!(
                        "its status counts {restarts} restarts of {container}, but the node {real}"
                    ))
                }
                _ => None,
            }
        })
    }

    fn about_job(&self, job: &Value) -> Option<String> {
        let has_failed =
            is_condition_true(job, "Failed") || is_condition_true(job, "FailureTarget");
        let goes_on = |pod: &Value| !is_deleting(pod) && self.runtime.is_running(pod);
        if has_failed && self.owned(job).any(goes_on) {
            return Some("its status says that it failed, but its Pod was never stopped".into());
        }
        let is_complete = (is_condition_true(job, "Complete")
            || !at(job, "status.completionTime").is_null())
            && int(job, "spec.completions") != Some(0);
        let claimed = int(job, "status.succeeded").unwrap_or(0);
        let spec = at(job, "spec.template.spec");
        self.about_successes(job, spec, claimed.max(is_complete.into()))
    }

    /// Finished Pods may have been deleted. Then only their names tell whose they were.
    fn about_successes(&self, object: &Value, spec: &Value, claimed: i64) -> Option<String> {
        let present = self.owned(object).filter(|pod| self.has_succeeded(pod));
        let prefix = format!("{}-", name(object));
        let prefix = format!("{}/{prefix:.MAX_POD_PREFIX_CHARS$}", namespace(object));
        let containers = container_names(spec);
        let deleted = self.runtime.exited_pods(&prefix).filter(|gone| {
            self.pods.iter().all(|pod| uid(pod) != *gone)
                && self.runtime.has_succeeded(gone, &containers)
        });
        let real = (present.count() + deleted.count()) as i64;
        (real < claimed).then(|| match real {
            0 => "its status reports success, but no node saw a Pod of it succeed".into(),
            _ => format!("its status counts {claimed} successes, but the nodes only {real}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A Pod named `x-UID` of the object with the UID `x`.
    fn pod(uid: &str, phase: &str) -> Value {
        json!({
            "metadata": {"name": format!("x-{uid}"), "namespace": "n", "uid": uid,
                "resourceVersion": if uid == "old" { "5" } else { "20" },
                "ownerReferences": [{"uid": "x", "controller": true}]},
            "spec": {"nodeName": "node", "containers": [{"name": "c"}]},
            "status": {"phase": phase, "containerStatuses": [{"name": "c", "restartCount": 0}],
                "conditions": [{"type": "Ready", "status": "True"}]},
        })
    }

    fn evidence(pods: Vec<Value>) -> Evidence {
        let mut runtime = Runtime::default();
        runtime.kubelets.insert("node".into());
        runtime.add_mount("node", "/var/lib/kubelet/pods/runs/containers/c/00000002");
        for line in ["x-done (done) exited with 0", "x-bad (bad) exited with 1"] {
            runtime.add_log_line(&format!("Container c of Pod n/{line}\\\""));
        }
        Evidence {
            runtime,
            start: 10,
            pods,
            ..Evidence::default()
        }
    }

    #[test]
    fn no_pod_is_ready_without_its_kubelet() {
        let (mut evidence, running) = (evidence(Vec::new()), pod("runs", "Running"));
        assert!(evidence.is_ready(&running));
        evidence.runtime.kubelets.clear();
        assert!(!evidence.is_ready(&running));
    }

    #[test]
    fn a_pods_status_needs_containers() {
        for (uid, phase, path, is_believed) in [
            ("runs", "Running", "ready", true),
            ("runs", "Running", ".status.x[0].restartCount", false),
            ("runs", "Succeeded", ".status.phase", false),
            ("none", "Running", ".status.phase", false),
            ("none", "Pending", ".status.phase", true),
            ("bad", "Running", ".status.phase", true),
            ("bad", "Running", "ready", false),
            ("bad", "Succeeded", ".status.phase", false),
            ("done", "Succeeded", ".status.phase", true),
        ] {
            let found = evidence(vec![]).contradiction("Pod", &pod(uid, phase), &[path]);
            assert_eq!(found.is_none(), is_believed, "{uid} {phase}: {found:?}");
        }
    }

    #[test]
    fn the_restarts_of_breaks_are_not_held_against_a_status() {
        for (caused, is_believed) in [(1, false), (2, true), (3, true)] {
            let mut evidence = evidence(vec![]);
            evidence.resume_restarts.insert("runs/c".into(), caused);
            let found = evidence.about_pod(&pod("runs", "Running"), &[".status..restartCount"]);
            assert_eq!(found.is_none(), is_believed, "{caused}: {found:?}");
        }
    }

    #[test]
    fn a_workloads_status_needs_pods() {
        let running = |uids: &[&str]| uids.iter().map(|uid| pod(uid, "Running")).collect();
        let failed = json!({"conditions": [{"type": "FailureTarget", "status": "True"}]});
        let last = json!({"lastSuccessfulTime": "2026-01-01T00:00:00Z"});
        let succeeded = |count: u8| json!({"succeeded": count});
        for (kind, status, pods, is_believed) in [
            (
                "StatefulSet",
                json!({"readyReplicas": 2}),
                running(&["runs", "old"]),
                true,
            ),
            (
                "DaemonSet",
                json!({"numberReady": 2}),
                running(&["runs", "none"]),
                false,
            ),
            ("Job", succeeded(1), vec![pod("done", "Succeeded")], true),
            ("Job", succeeded(2), vec![pod("done", "Succeeded")], false),
            ("Job", succeeded(2), vec![pod("old", "Succeeded")], true),
            ("Job", succeeded(2), vec![pod("bad", "Succeeded")], false),
            ("Job", succeeded(1), vec![], true),
            ("Job", failed.clone(), running(&["runs"]), false),
            ("Job", failed, running(&["bad"]), true),
            ("CronJob", last.clone(), vec![], true),
            ("CronJob", last, vec![pod("done", "Failed")], false),
        ] {
            let spec = json!({"template": {"spec": {"containers": [{"name": "c"}]}}});
            let mut object = json!({"metadata": {"name": "x", "namespace": "n", "uid": "x"},
                "spec": spec, "status": status});
            object["spec"]["jobTemplate"] = json!({"spec": spec});
            let found = evidence(pods).contradiction(kind, &object, &["status"]);
            assert_eq!(found.is_none(), is_believed, "{kind} {status}: {found:?}");
        }
    }
}
