//! The status of a Deployment: counts and conditions, without IO.

use kube_api::object::{self, at, list, text};
use kube_api::time::rfc3339;
use serde_json::{Value, json};

use crate::rollout;
use crate::views::{Deployment, ReplicaSet, time_at};
use crate::workload::set_counts;

fn sum<'a>(sets: &'a [Value], count: fn(ReplicaSet<'a>) -> i64) -> i64 {
    sets.iter().map(ReplicaSet).map(count).sum()
}

/// Whether the rollout is complete: all replicas are updated and available.
pub(super) fn is_complete(deployment: Deployment<'_>, sets: &[Value], new: usize) -> bool {
    let (new, wanted) = (ReplicaSet(&sets[new]), deployment.replicas());
    new.replicas() == wanted
        && new.current_replicas() == wanted
        && sum(sets, ReplicaSet::current_replicas) == wanted
        && sum(sets, ReplicaSet::available_replicas) == wanted
}

/// What a Deployment's status is computed from.
pub(super) struct Rollout<'a> {
    /// The version that this sync has acted on.
    pub deployment: Deployment<'a>,
    /// The latest version, which has the previous status.
    pub current: &'a Value,
    pub sets: &'a [Value],
    /// The index of the ReplicaSet with the Deployment's template.
    pub new: Option<usize>,
    /// Whether this sync has created it.
    pub is_new: bool,
    pub now: i64,
}

impl Rollout<'_> {
    pub(crate) fn status(&self) -> Value {
        let (deployment, sets) = (self.deployment, self.sets);
        let available = sum(sets, ReplicaSet::available_replicas);
        let unavailable = sum(sets, ReplicaSet::replicas) - available;
        let updated = self
            .new
            .map(|new| ReplicaSet(&sets[new]).current_replicas());
        let mut status = json!({"observedGeneration": at(deployment.0, "metadata.generation")});
        set_counts(
            &mut status,
            &[
                ("replicas", sum(sets, ReplicaSet::current_replicas)),
                ("updatedReplicas", updated.unwrap_or(0)),
                ("readyReplicas", sum(sets, ReplicaSet::ready_replicas)),
                ("availableReplicas", available),
                ("unavailableReplicas", unavailable.max(0)),
            ],
        );
        object::copy(&self.current["status"], &mut status, "collisionCount");
        let minimum = deployment.replicas() - rollout::limits(deployment).unavailable;
        let mut conditions = vec![if available >= minimum {
            let message = "Deployment has minimum availability.";
            self.condition("Available", "True", "MinimumReplicasAvailable", message)
        } else {
            let message = "Deployment does not have minimum availability.";
            self.condition("Available", "False", "MinimumReplicasUnavailable", message)
        }];
        conditions.extend(self.progressing(&status));
        let failure = |set| object::condition(set, "ReplicaFailure");
        if let Some(failure) = sets.iter().find_map(failure) {
            let (reason, message) = (text(failure, "reason"), text(failure, "message"));
            conditions.push(self.condition("ReplicaFailure", "True", reason, message));
        }
        // Conditions keep their order.
        let before = list(self.current, "status.conditions");
        conditions.sort_by_key(|new| {
            let position = before.iter().position(|old| old["type"] == new["type"]);
            position.unwrap_or(usize::MAX)
        });
        status["conditions"] = json!(conditions);
        status
    }

    /// A condition that keeps its previous times as far as it hasn't changed.
    fn condition(&self, kind: &str, status: &str, reason: &str, message: &str) -> Value {
        let same_status = object::condition(self.current, kind).filter(|c| c["status"] == status);
        let same = same_status.filter(|c| c["reason"] == reason && c["message"] == message);
        let now = rfc3339(self.now);
        json!({"type": kind, "status": status, "reason": reason, "message": message,
            "lastUpdateTime": same.map_or(&*now, |c| text(c, "lastUpdateTime")),
            "lastTransitionTime": same_status.map_or(&*now, |c| text(c, "lastTransitionTime"))})
    }

    fn progressing(&self, status: &Value) -> Option<Value> {
        let before = object::condition(self.current, "Progressing");
        let deadline_s = self.deployment.progress_deadline_s()?;
        let condition = |status, reason, message: &str| {
            Some(self.condition("Progressing", status, reason, message))
        };
        if self.deployment.is_paused() {
            return condition("Unknown", "DeploymentPaused", "Deployment is paused");
        }
        let Some(new) = self.new else {
            return before.cloned();
        };
        let name = object::name(&self.sets[new]);
        if self.is_new {
            let message = format!("Created new replica set \"{name}\"");
            return condition("True", "NewReplicaSetCreated", &message);
        }
        // A finished rollout stays finished while Pods come and go.
        let finished = format!("ReplicaSet \"{name}\" has successfully progressed.");
        if is_complete(self.deployment, self.sets, new)
            || before.is_some_and(|c| c["message"] == *finished)
        {
            return condition("True", "NewReplicaSetAvailable", &finished);
        }
        let counts = [
            "updatedReplicas",
            "readyReplicas",
            "availableReplicas",
            "replicas",
        ];
        let has_changed = |count: &&str| self.current["status"][count] != status[count];
        if counts.iter().any(has_changed)
            || before.is_none_or(|c| c["reason"] == "DeploymentPaused")
        {
            let message = format!("ReplicaSet \"{name}\" is progressing.");
            let mut updated = condition("True", "ReplicaSetUpdated", &message)?;
            updated["lastUpdateTime"] = json!(rfc3339(self.now));
            return Some(updated);
        }
        let since = before.and_then(|c| time_at(c, "lastUpdateTime"));
        if self.now > since.unwrap_or(self.now) + deadline_s {
            let message = format!("ReplicaSet \"{name}\" has timed out progressing.");
            return condition("False", "ProgressDeadlineExceeded", &message);
        }
        before.cloned()
    }
}
