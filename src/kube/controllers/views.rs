//! Typed, read-only views of the workloads, for the fields that steer their controllers.

use std::ops::Range;

use kube_api::object::{self, at, flag, int, is_condition_true, text};
use serde_json::Value;

/// Defines views of kinds that have a Pod template.
macro_rules! views {
    ($($kind:ident),*) => {$(
        #[derive(Clone, Copy)]
        pub(crate) struct $kind<'a>(pub &'a Value);

        impl<'a> $kind<'a> {
            pub(crate) fn template(self) -> &'a Value {
                at(self.0, "spec.template")
            }
        }
    )*};
}

views!(Deployment, ReplicaSet, DaemonSet, Job);

/// The timestamp at `path`, in seconds since the Unix epoch.
pub(crate) fn time_at(object: &Value, path: &str) -> Option<i64> {
    kube_api::time::parse(text(object, path))
}

/// When an object's deletion was requested, which is one grace period before its timestamp.
pub(crate) fn deleted_at(object: &Value) -> Option<i64> {
    let grace = kube_api::time::seconds_at(object, "metadata.deletionGracePeriodSeconds");
    Some(time_at(object, "metadata.deletionTimestamp")? - grace.unwrap_or(0))
}

pub(crate) fn has_finalizer(object: &Value, name: &str) -> bool {
    object::strings(object, "metadata.finalizers").any(|own| own == name)
}

/// How long a workload's Pods must be ready before they count as available.
pub(crate) fn min_ready_s(workload: &Value) -> i64 {
    int(workload, "spec.minReadySeconds").unwrap_or(0)
}

impl Deployment<'_> {
    pub(crate) fn replicas(self) -> i64 {
        int(self.0, "spec.replicas").unwrap_or(1)
    }

    pub(crate) fn is_paused(self) -> bool {
        flag(self.0, "spec.paused")
    }

    /// Whether the old Pods must be gone before new ones start.
    pub(crate) fn is_recreate(self) -> bool {
        text(self.0, "spec.strategy.type") == "Recreate"
    }

    pub(crate) fn progress_deadline_s(self) -> Option<i64> {
        int(self.0, "spec.progressDeadlineSeconds")
    }
}

impl ReplicaSet<'_> {
    /// The desired number of Pods.
    pub(crate) fn replicas(self) -> i64 {
        int(self.0, "spec.replicas").unwrap_or(1)
    }

    pub(crate) fn current_replicas(self) -> i64 {
        int(self.0, "status.replicas").unwrap_or(0)
    }

    pub(crate) fn ready_replicas(self) -> i64 {
        int(self.0, "status.readyReplicas").unwrap_or(0)
    }

    pub(crate) fn available_replicas(self) -> i64 {
        int(self.0, "status.availableReplicas").unwrap_or(0)
    }
}

impl DaemonSet<'_> {
    pub(crate) fn is_rolling(self) -> bool {
        text(self.0, "spec.updateStrategy.type") != "OnDelete"
    }
}

#[derive(Clone, Copy)]
pub(crate) struct StatefulSet<'a>(pub &'a Value);

impl StatefulSet<'_> {
    pub(crate) fn replicas(self) -> i64 {
        int(self.0, "spec.replicas").unwrap_or(1)
    }

    /// The ordinals that should exist.
    pub(crate) fn ordinals(self) -> Range<i64> {
        let start = int(self.0, "spec.ordinals.start").unwrap_or(0);
        start..start + self.replicas()
    }

    /// `None` unless the Pod is named after the set.
    pub(crate) fn ordinal(self, pod: &Value) -> Option<i64> {
        let (prefix, number) = object::name(pod).rsplit_once('-')?;
        number
            .parse()
            .ok()
            .filter(|_| prefix == object::name(self.0))
    }

    pub(crate) fn is_ordered(self) -> bool {
        text(self.0, "spec.podManagementPolicy") != "Parallel"
    }

    pub(crate) fn is_rolling(self) -> bool {
        text(self.0, "spec.updateStrategy.type") != "OnDelete"
    }

    pub(crate) fn partition(self) -> Option<i64> {
        int(self.0, "spec.updateStrategy.rollingUpdate.partition")
    }

    /// Whether a new Pod gets the current revision instead of the one being rolled out.
    pub(crate) fn is_held_back(self, ordinal: i64) -> bool {
        let held = self.partition().or(int(self.0, "status.currentReplicas"));
        self.is_rolling() && ordinal < self.ordinals().start + held.unwrap_or(0)
    }
}

impl<'a> Job<'a> {
    pub(crate) fn is_suspended(self) -> bool {
        flag(self.0, "spec.suspend")
    }

    pub(crate) fn completions(self) -> Option<i64> {
        int(self.0, "spec.completions")
    }

    pub(crate) fn backoff_limit_per_index(self) -> Option<i64> {
        int(self.0, "spec.backoffLimitPerIndex")
    }

    /// Whether a deleted Pod is replaced only after it has stopped.
    pub(crate) fn awaits_termination(self) -> bool {
        text(self.0, "spec.podReplacementPolicy") == "Failed"
    }

    pub(crate) fn is_managed_elsewhere(self) -> bool {
        !["", "kubernetes.io/job-controller"].contains(&text(self.0, "spec.managedBy"))
    }

    /// The condition `Complete` or `Failed`; `None` until the Job has finished.
    pub(crate) fn outcome(self) -> Option<&'a Value> {
        let mut kinds = ["Complete", "Failed"].into_iter();
        object::condition(self.0, kinds.find(|kind| is_condition_true(self.0, kind))?)
    }

    /// When `activeDeadlineSeconds` runs out, in seconds since the Unix epoch.
    pub(crate) fn deadline(self) -> Option<i64> {
        let start = time_at(self.0, "status.startTime").filter(|_| !self.is_suspended())?;
        Some(start.saturating_add(int(self.0, "spec.activeDeadlineSeconds")?))
    }

    /// When `ttlSecondsAfterFinished` runs out, in seconds since the Unix epoch.
    pub(crate) fn expires_at(self) -> Option<i64> {
        let finished = time_at(self.outcome()?, "lastTransitionTime")?;
        Some(finished + int(self.0, "spec.ttlSecondsAfterFinished")?)
    }
}

#[derive(Clone, Copy)]
pub(crate) struct CronJob<'a>(pub &'a Value);

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ConcurrencyPolicy {
    Allow,
    Forbid,
    Replace,
}

impl<'a> CronJob<'a> {
    /// The cron expression and the name of the time zone.
    pub(crate) fn schedule(self) -> [&'a str; 2] {
        let zone = at(self.0, "spec.timeZone").as_str();
        [text(self.0, "spec.schedule"), zone.unwrap_or("UTC")]
    }

    pub(crate) fn is_suspended(self) -> bool {
        flag(self.0, "spec.suspend")
    }

    pub(crate) fn concurrency_policy(self) -> ConcurrencyPolicy {
        match text(self.0, "spec.concurrencyPolicy") {
            "Forbid" => ConcurrencyPolicy::Forbid,
            "Replace" => ConcurrencyPolicy::Replace,
            _ => ConcurrencyPolicy::Allow,
        }
    }
}
