//! Status conditions.

use kube_api::object::{at, list};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::plan::Plan;

/// The reason and message of an unhealthy condition.
#[derive(Clone)]
pub(crate) struct Problem {
    pub reason: &'static str,
    pub message: String,
}

pub(crate) type Checked<T = ()> = Result<T, Problem>;

pub(crate) fn refuse<T>(reason: &'static str, message: &str) -> Checked<T> {
    Err(Problem {
        reason,
        message: message.into(),
    })
}

/// Builds one list of conditions, and logs the unhealthy ones.
pub(crate) struct Conditions<'a> {
    pub cluster: &'a Cluster,
    pub plan: &'a mut Plan,
    pub kind: &'static str,
    pub object: &'a Value,
    /// The part of the current status that holds this list.
    pub previous: &'a Value,
}

impl Conditions<'_> {
    /// A condition that is true, with the message `healthy`, unless there is a problem.
    pub(crate) fn check(&mut self, name: &str, outcome: &Checked, healthy: &str) -> Value {
        match outcome {
            Ok(()) => self.condition(name, true, name, healthy),
            Err(problem) => self.problem(name, false, problem),
        }
    }

    pub(crate) fn problem(&mut self, name: &str, status: bool, problem: &Problem) -> Value {
        // Every new Gateway is pending for a moment.
        if problem.reason != "Pending" {
            self.plan.warn(self.kind, self.object, &problem.message);
        }
        self.condition(name, status, problem.reason, &problem.message)
    }

    pub(crate) fn condition(&self, name: &str, status: bool, reason: &str, message: &str) -> Value {
        let status = if status { "True" } else { "False" };
        let unchanged = list(self.previous, "conditions")
            .iter()
            .find(|old| old["type"] == name && old["status"] == status);
        let since = unchanged.and_then(|old| old["lastTransitionTime"].as_str());
        json!({
            "type": name,
            "status": status,
            "reason": reason,
            "message": message,
            "observedGeneration": at(self.object, "metadata.generation"),
            "lastTransitionTime": since.unwrap_or(&self.cluster.now),
        })
    }
}
