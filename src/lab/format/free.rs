//! `[[free]]`: facts that a lab leaves to the learner on purpose.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::table::Table;

/// Facts that may change without losing points. `verify --mutate` fails for any other change that
/// no check notices.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Free {
    /// What `verify --mutate` has changed, such as `deployment/web`, `/root/answer` or
    /// `unit:etcd.service`. It can have wildcards.
    pub target: String,
    /// The facts of the target that are free.
    #[schemars(length(min = 1))]
    pub facts: Vec<Fact>,
    /// Why the task doesn't depend on them.
    pub reason: String,
}

/// A kind of change that `verify --mutate` makes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fact {
    /// A container runs another image or tag than the one that the text states.
    Image,
    /// A workload has one replica fewer.
    Replicas,
    /// A size, request, limit or quota that the text states is halved.
    Quantity,
    /// A container of a Job or CronJob runs `true` instead of its command.
    Command,
    /// A CronJob is suspended, or a Deployment is paused although its updates must work.
    Suspend,
    /// A CronJob runs once a year.
    Schedule,
    /// A CronJob's runs are stopped after a minute at most.
    Deadline,
    /// A role allows more, or a binding has one more subject.
    Permissions,
    /// A NetworkPolicy's rule admits more Pods, namespaces or addresses, or a Gateway's listener more
    /// namespaces.
    Peers,
    /// A NetworkPolicy's rule admits more ports or protocols, or a Service has another port.
    Ports,
    /// A file that the text names is empty.
    Contents,
    /// A workload tolerates another taint.
    Tolerations,
    /// Something differs that the solution left alone: an entry of a list that it added to, a setting
    /// of a given manifest, or what the text says to keep.
    Untouched,
    /// A unit is disabled, although the text speaks of booting.
    Unit,
    /// etcd or a static Pod runs without one of its flags.
    Flag,
    /// One of etcd's keys outside `/registry` has another value.
    Key,
    /// One of etcd's members is removed.
    Member,
    /// The same thing is written in another way. This must keep full marks, unless it is listed here.
    Spelling,
    /// The lab's own programs change the target. Otherwise `verify` fails if anything changes in the
    /// untouched lab.
    Drift,
}

impl fmt::Display for Fact {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(to)
    }
}

impl Free {
    /// Whether this declares `fact` of `target` free.
    pub fn covers(&self, target: &str, fact: Fact) -> bool {
        posix::glob::matches(&self.target, target) && self.facts.contains(&fact)
    }

    pub(crate) fn validate(&self, table: &Table<'_>) {
        if !self.target.contains(['/', ':']) {
            let message = format!("`{}` is neither an object nor a file", self.target);
            let label = "expected `kind/name`, or an absolute path";
            table.error("target", "lab::object", &message, label);
        }
        if self.reason.trim().is_empty() {
            let label = "expected a sentence that says why these facts don't matter";
            table.error("reason", "lab::missing-key", "`reason` is empty", label);
        }
    }
}
