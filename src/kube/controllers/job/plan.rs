//! Decides a Job's next step, without IO.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use kube_api::object::{self, int, is_condition_true, list, text};
use kube_api::time::rfc3339;
use kube_client::{Pod, RestartPolicy};
use serde_json::{Value, json};

use super::indexes::Indexes;
use super::pod::{self, FailureAction};
use crate::replicaset::deletion_rank;
use crate::views::Job;
use crate::workload::{BURST, count, set_or_omit};

/// The conditions that decide a Job's outcome while its Pods may still be running.
const SUCCEEDING: &str = "SuccessCriteriaMet";
const FAILING: &str = "FailureTarget";
const UNCOUNTED: &str = "status.uncountedTerminatedPods";

#[derive(Default)]
pub(crate) struct Plan<'a> {
    pub create: Vec<Value>,
    /// Pods to delete without counting them.
    pub surplus: Vec<&'a Value>,
    pub status: Value,
    /// Pods whose finalizer may go once the status is written.
    pub release: Vec<&'a Value>,
    /// Pods to delete after that, because the Job is ending.
    pub terminate: Vec<&'a Value>,
    /// When a deadline or a back-off expires.
    pub wake_at: Vec<i64>,
}

/// When each Pod failed that did so since the last success, by its UID.
pub(crate) type Failures = BTreeMap<String, i64>;

/// The caller keeps `failures` between syncs, because filter Pods may be gone by then.
pub(crate) fn plan<'a>(
    job: &Value,
    pods: &'a [Arc<Value>],
    failures: &mut Failures,
    now: i64,
) -> Plan<'a> {
    let mut state = State::new(job, pods, now);
    let mut plan = Plan::default();
    let retry_at = state.back_off(failures);
    if !Job(job).is_suspended() {
        object::set_default(&mut state.job, "status.startTime", json!(rfc3339(now)));
    }
    if let Some((kind, reason, message)) = state.decide() {
        state.set_condition(kind, "True", reason, &message);
    }
    if state.decision().is_some() {
        plan.terminate.clone_from(&state.active);
    } else if !object::is_deleting(job) {
        state.report_suspension();
        state.scale(&mut plan, retry_at);
        plan.wake_at.extend(state.job().deadline());
    }
    plan.release = state.releasable();
    state.update_counters(&plan.release);
    state.finish();
    plan.status = state.job["status"].take();
    plan
}

/// Ten seconds, doubled with each further failure, up to ten minutes.
fn delay_seconds(failures: i64) -> i64 {
    (10 << (failures - 1).clamp(0, 6)).min(600)
}

struct State<'a> {
    /// The Job, whose status is updated step by step.
    job: Value,
    now: i64,
    indexed: bool,
    /// Those that are cheapest to lose come first.
    pods: Vec<&'a Value>,
    active: Vec<&'a Value>,
    terminating: Vec<&'a Value>,
    /// The Pods that count but that the status doesn't mention yet.
    unreported: Vec<&'a Value>,
    completed_indexes: Indexes,
    failed_indexes: Indexes,
    /// With `backoffLimitPerIndex`, the last failed Pod of each index that awaits a retry. It
    /// keeps its finalizer, because its annotations hold the number of failures.
    retries: BTreeMap<i64, &'a Value>,
}

impl<'a> State<'a> {
    fn new(job: &Value, pods: &'a [Arc<Value>], now: i64) -> Self {
        let mut pods: Vec<&Value> = pods.iter().map(Arc::as_ref).collect();
        pods.sort_by_cached_key(|pod| deletion_rank(pod));
        let filter = |test: &dyn Fn(&Value) -> bool| -> Vec<&Value> {
            pods.iter().copied().filter(|pod| test(pod)).collect()
        };
        let indexed = text(job, "spec.completionMode") == "Indexed";
        let uncounted =
            ["succeeded", "failed"].map(|field| object::strings(object::at(job, UNCOUNTED), field));
        let uncounted: HashSet<&str> = uncounted.into_iter().flatten().collect();
        let completions = Job(job).completions().unwrap_or(0);
        let mut state = Self {
            job: job.clone(),
            now,
            indexed,
            active: filter(&|pod| Pod(pod).is_active()),
            terminating: filter(&|pod| object::is_deleting(pod) && !Pod(pod).is_finished()),
            unreported: filter(&|pod| {
                pod::is_tracked(pod)
                    && !uncounted.contains(object::uid(pod))
                    && (!indexed || pod::index(Job(job), pod).is_some())
            }),
            completed_indexes: Indexes::parse(text(job, "status.completedIndexes"), completions),
            failed_indexes: Indexes::parse(text(job, "status.failedIndexes"), completions),
            retries: BTreeMap::new(),
            pods,
        };
        if indexed {
            state.update_indexes(Job(job));
        }
        state
    }

    fn update_indexes(&mut self, job: Job<'_>) {
        let limit = job.backoff_limit_per_index();
        let attempts = |pod| pod::index_failures(job, pod).iter().sum::<i64>();
        for &pod in &self.unreported {
            let Some(index) = pod::index(job, pod).filter(|index| !self.is_settled(*index)) else {
                continue;
            };
            if pod::has_succeeded(pod) {
                self.completed_indexes.insert(index);
            } else if let Some(limit) = limit.filter(|_| pod::has_failed(job, pod)) {
                let [counted, _] = pod::index_failures(job, pod);
                if counted > limit || pod::failure_action(job, pod) == FailureAction::FailIndex {
                    self.failed_indexes.insert(index);
                } else if self
                    .retries
                    .get(&index)
                    .is_none_or(|last| attempts(last) < attempts(pod))
                {
                    self.retries.insert(index, pod);
                }
            }
        }
        let taken = self.taken_indexes(&self.active);
        self.retries.retain(|index, _| !taken.contains(*index));
    }

    fn is_settled(&self, index: i64) -> bool {
        self.completed_indexes.contains(index) || self.failed_indexes.contains(index)
    }

    /// The indexes that are settled or that one of these Pods works on.
    fn taken_indexes(&self, pods: &[&Value]) -> Indexes {
        let mut taken = self.completed_indexes.clone();
        taken.extend(&self.failed_indexes);
        for index in pods.iter().filter_map(|pod| pod::index(self.job(), pod)) {
            taken.insert(index);
        }
        taken
    }

    fn job(&self) -> Job<'_> {
        Job(&self.job)
    }

    fn spec(&self, field: &str) -> Option<i64> {
        self.job["spec"][field].as_i64()
    }

    /// The counter that a Pod adds to, if any. A failing Job's running Pods count as failed.
    fn counter_for(&self, pod: &Value) -> Option<&'static str> {
        if pod::has_succeeded(pod) {
            return (!self.indexed).then_some("succeeded");
        }
        let failed = pod::has_failed(self.job(), pod) || self.decision() == Some(FAILING);
        (failed && pod::failure_action(self.job(), pod) != FailureAction::Ignore)
            .then_some("failed")
    }

    /// What a counter will be when all finished Pods are counted.
    fn total(&self, counter: &str) -> i64 {
        if self.indexed && counter == "succeeded" {
            return self.completed_indexes.count();
        }
        int(&self.job["status"], counter).unwrap_or(0)
            + count(list(object::at(&self.job, UNCOUNTED), counter))
            + count(
                self.unreported
                    .iter()
                    .filter(|pod| self.counter_for(pod) == Some(counter)),
            )
    }

    /// Updates the record of failures, and returns when the next Pod may start.
    fn back_off(&self, failures: &mut Failures) -> Option<i64> {
        if self.job().backoff_limit_per_index().is_some() {
            return None;
        }
        let mut last_success = None;
        for pod in &self.unreported {
            if pod::has_succeeded(pod) {
                last_success = last_success.max(Some(pod::finished_at(pod)));
            } else if pod::has_failed(self.job(), pod) {
                failures.insert(object::uid(pod).to_owned(), pod::finished_at(pod));
            }
        }
        failures.retain(|_, time| Some(*time) > last_success);
        let last = failures.values().max()?;
        Some(last + delay_seconds(count(failures.keys())))
    }

    fn decision(&self) -> Option<&'static str> {
        [SUCCEEDING, FAILING]
            .into_iter()
            .find(|kind| is_condition_true(&self.job, kind))
    }

    /// The type, reason and message of the condition that now ends the Job, if any.
    fn decide(&self) -> Option<(&'static str, &'static str, String)> {
        if self.decision().is_some() {
            return None;
        }
        for pod in self
            .pods
            .iter()
            .filter(|pod| pod::has_failed(self.job(), pod))
        {
            if let FailureAction::FailJob(message) = pod::failure_action(self.job(), pod) {
                return Some((FAILING, "PodFailurePolicy", message));
            }
        }
        if let Some((reason, message)) = self.exceeded_limit() {
            return Some((FAILING, reason, message.into()));
        }
        let rules = list(&self.job, "spec.successPolicy.rules");
        if let Some(position) = rules.iter().position(|rule| self.satisfies(rule)) {
            let message = format!("Matched rules at index {position}");
            return Some((SUCCEEDING, "SuccessPolicy", message));
        }
        let enough = self.total("succeeded") >= self.job().completions().unwrap_or(1);
        let message = "Reached expected number of succeeded pods";
        (enough && self.active.is_empty())
            .then(|| (SUCCEEDING, "CompletionsReached", message.into()))
    }

    fn exceeded_limit(&self) -> Option<(&'static str, &'static str)> {
        let limit = self.spec("backoffLimit").unwrap_or(6);
        let running = self.active.iter().chain(&self.terminating);
        let containers = running.flat_map(|pod| pod::containers(pod));
        let restarts: i64 = containers
            .filter_map(|status| int(status, "restartCount"))
            .sum();
        let in_place = Pod(self.job().template()).restart_policy() == RestartPolicy::OnFailure;
        let failed = self.failed_indexes.count();
        let settled = failed + self.completed_indexes.count();
        let deadline = self.job().deadline();
        let max_failed = self.spec("maxFailedIndexes");
        if self.total("failed") > limit || in_place && restarts >= limit.max(1) {
            let message = "Job has reached the specified backoff limit";
            Some(("BackoffLimitExceeded", message))
        } else if deadline.is_some_and(|deadline| deadline <= self.now) {
            let message = "Job was active longer than specified deadline";
            Some(("DeadlineExceeded", message))
        } else if max_failed.is_some_and(|most| failed > most) {
            let message = "Job has exceeded the specified maximal number of failed indexes";
            Some(("MaxFailedIndexesExceeded", message))
        } else if failed > 0 && Some(settled) >= self.job().completions() {
            Some(("FailedIndexes", "Job has failed indexes"))
        } else {
            None
        }
    }

    /// Whether a rule of the success policy is met.
    fn satisfies(&self, rule: &Value) -> bool {
        let needed = int(rule, "succeededCount").unwrap_or(i64::MAX);
        let Some(listed) = rule["succeededIndexes"].as_str() else {
            return self.completed_indexes.count() >= needed.max(1);
        };
        let listed = Indexes::parse(listed, self.job().completions().unwrap_or(0));
        self.completed_indexes.overlap(&listed) >= needed.min(listed.count()).max(1)
    }

    fn set_condition(&mut self, kind: &str, status: &str, reason: &str, message: &str) {
        let now = rfc3339(self.now);
        let condition = json!({"type": kind, "status": status, "reason": reason, "message": message,
            "lastProbeTime": now, "lastTransitionTime": now});
        object::set_condition(&mut self.job, condition);
    }

    fn report_suspension(&mut self) {
        let was_suspended = is_condition_true(&self.job, "Suspended");
        match (was_suspended, self.job().is_suspended()) {
            (false, true) => {
                self.set_condition("Suspended", "True", "JobSuspended", "Job suspended");
                object::remove(&mut self.job, "status.startTime");
            }
            (true, false) => self.set_condition("Suspended", "False", "JobResumed", "Job resumed"),
            _ => {}
        }
    }

    /// How many Pods should be active.
    fn wanted(&self) -> usize {
        let parallelism = self.spec("parallelism").unwrap_or(1);
        let wanted = match (self.job().completions(), self.total("succeeded")) {
            _ if self.job().is_suspended() => 0,
            (Some(completions), succeeded) => parallelism.min(completions - succeeded),
            (None, 0) => parallelism,
            // A work queue is drained once any Pod succeeds; the others may finish.
            (None, _) => count(&self.active),
        };
        usize::try_from(wanted).unwrap_or(0)
    }

    fn scale(&self, plan: &mut Plan<'a>, retry_at: Option<i64>) {
        let (job, wanted) = (self.job(), self.wanted());
        let (mut kept, mut seen) = (Vec::new(), HashSet::new());
        for &pod in self.active.iter().rev() {
            let useful =
                !self.indexed || pod::index(job, pod).is_some_and(|index| seen.insert(index));
            if useful && kept.len() < wanted {
                kept.push(pod);
            } else {
                plan.surplus.push(pod);
            }
        }
        if job.awaits_termination() {
            kept.extend(&self.terminating);
        }
        let missing = wanted.saturating_sub(kept.len()).min(BURST);
        if missing == 0 || !plan.surplus.is_empty() {
            return;
        }
        if retry_at > Some(self.now) {
            plan.wake_at.extend(retry_at);
        } else if self.indexed {
            let (taken, completions) = (self.taken_indexes(&kept), self.job().completions());
            for index in taken.missing(completions.unwrap_or(0)).take(missing) {
                self.start_index(plan, index);
            }
        } else {
            plan.create = vec![pod::new(job); missing];
        }
    }

    fn start_index(&self, plan: &mut Plan<'a>, index: i64) {
        let last = self.retries.get(&index);
        let failures = last.map_or([0, 0], |pod| pod::index_failures(self.job(), pod));
        match last.map(|pod| pod::finished_at(pod) + delay_seconds(failures.iter().sum())) {
            Some(time) if time > self.now => plan.wake_at.push(time),
            _ => plan
                .create
                .push(pod::new_indexed(self.job(), index, failures)),
        }
    }

    fn releasable(&self) -> Vec<&'a Value> {
        let ending = self.decision().is_some() || object::is_deleting(&self.job);
        let held: HashSet<_> = self.retries.values().map(|pod| object::uid(pod)).collect();
        let mut pods = self.pods.clone();
        pods.retain(|pod| {
            let done = pod::has_succeeded(pod) || pod::has_failed(self.job(), pod);
            pod::is_tracked(pod) && (ending || done && !held.contains(object::uid(pod)))
        });
        pods
    }

    fn update_counters(&mut self, releasing: &[&Value]) {
        let releasing: HashSet<_> = releasing.iter().map(|pod| object::uid(pod)).collect();
        let mut status = self.job["status"].clone();
        let mut uncounted = json!({});
        for counter in ["succeeded", "failed"] {
            let listed = object::strings(object::at(&self.job, UNCOUNTED), counter);
            let (mut waiting, released): (Vec<_>, Vec<_>) =
                listed.partition(|uid| releasing.contains(uid));
            for pod in &self.unreported {
                if releasing.contains(object::uid(pod)) && self.counter_for(pod) == Some(counter) {
                    waiting.push(object::uid(pod));
                }
            }
            let total = int(&status, counter).unwrap_or(0) + count(released);
            set_or_omit(&mut status, counter, json!(total));
            set_or_omit(&mut uncounted, counter, json!(waiting));
        }
        let ready = self.active.iter().filter(|pod| Pod(pod).is_ready());
        status["ready"] = json!(ready.count());
        status["terminating"] = json!(self.terminating.len());
        status["uncountedTerminatedPods"] = uncounted;
        set_or_omit(&mut status, "active", json!(self.active.len()));
        if self.indexed {
            let completed = &self.completed_indexes;
            set_or_omit(&mut status, "succeeded", json!(completed.count()));
            set_or_omit(&mut status, "completedIndexes", json!(completed.text()));
        }
        if self.job().backoff_limit_per_index().is_some() {
            status["failedIndexes"] = json!(self.failed_indexes.text());
        }
        self.job["status"] = status;
    }

    /// Adds the final condition once every Pod has stopped and is counted.
    fn finish(&mut self) {
        let counted = *object::at(&self.job, UNCOUNTED) == json!({});
        let quiet = counted && self.active.is_empty() && self.terminating.is_empty();
        let decision = self.decision().filter(|_| quiet);
        let Some(decision) = decision.and_then(|kind| object::condition(&self.job, kind).cloned())
        else {
            return;
        };
        let succeeded = decision["type"] == SUCCEEDING;
        let kind = if succeeded { "Complete" } else { "Failed" };
        self.set_condition(
            kind,
            "True",
            text(&decision, "reason"),
            text(&decision, "message"),
        );
        if succeeded {
            self.job["status"]["completionTime"] = json!(rfc3339(self.now));
        }
    }
}
