//! Typed, read-only views of objects, for the fields that steer a component's decisions.

use kube_api::object::{self, at, flag, list, text};
use kube_api::quantity::Quantity;
use serde_json::Value;

/// A Pod's `status.phase`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The Pod has no node yet, or not all of its containers have started.
    Pending,
    /// At least one container is running or will be restarted.
    Running,
    /// All containers have exited with status 0, and none will be restarted.
    Succeeded,
    /// The Pod has ended for good, and not successfully.
    Failed,
    /// The Pod's state could not be obtained.
    Unknown,
}

impl Phase {
    /// `None` if a Pod's `status` has no valid phase.
    pub fn from_status(status: &Value) -> Option<Self> {
        Some(match text(status, "phase") {
            "Pending" => Self::Pending,
            "Running" => Self::Running,
            "Succeeded" => Self::Succeeded,
            "Failed" => Self::Failed,
            "Unknown" => Self::Unknown,
            _ => return None,
        })
    }

    /// Whether the Pod will never run again.
    pub fn is_terminal(self) -> bool {
        matches!(self, Self::Succeeded | Self::Failed)
    }
}

/// The `restartPolicy` of a Pod or a container.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RestartPolicy {
    /// Restart after every exit.
    Always,
    /// Restart unless the exit status is 0.
    OnFailure,
    /// Run only once.
    Never,
}

impl RestartPolicy {
    /// `None` if the spec has none.
    pub fn from_spec(spec: &Value) -> Option<Self> {
        Some(match spec["restartPolicy"].as_str()? {
            "OnFailure" => Self::OnFailure,
            "Never" => Self::Never,
            _ => Self::Always,
        })
    }
}

/// The `status` of a condition.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ConditionStatus {
    /// The condition holds.
    True,
    /// The condition doesn't hold.
    False,
    /// The reporter can't tell, or has stopped reporting.
    Unknown,
}

/// A view of a Pod.
#[derive(Clone, Copy)]
pub struct Pod<'a>(pub &'a Value);

impl<'a> Pod<'a> {
    /// The whole object.
    pub fn json(self) -> &'a Value {
        self.0
    }

    /// `namespace/name`.
    pub fn key(self) -> String {
        object::key(self.0)
    }

    /// `metadata.namespace`; empty if unset.
    pub fn namespace(self) -> &'a str {
        object::namespace(self.0)
    }

    /// The map of labels; null if there are none.
    pub fn labels(self) -> &'a Value {
        at(self.0, "metadata.labels")
    }

    /// The UID of the object that controls the Pod.
    pub fn controller_uid(self) -> Option<&'a str> {
        object::controller_of(self.0)?["uid"].as_str()
    }

    /// `None` until the Pod is bound to a node.
    pub fn node_name(self) -> Option<&'a str> {
        Some(text(self.0, "spec.nodeName")).filter(|name| !name.is_empty())
    }

    /// `spec.schedulerName`; empty if unset.
    pub fn scheduler_name(self) -> &'a str {
        text(self.0, "spec.schedulerName")
    }

    /// Whether a scheduling gate holds the Pod back.
    pub fn is_gated(self) -> bool {
        !list(self.0, "spec.schedulingGates").is_empty()
    }

    /// `spec.hostNetwork`; false if unset.
    pub fn uses_host_network(self) -> bool {
        flag(self.0, "spec.hostNetwork")
    }

    /// `spec.restartPolicy`; `Always` if unset.
    pub fn restart_policy(self) -> RestartPolicy {
        RestartPolicy::from_spec(&self.0["spec"]).unwrap_or(RestartPolicy::Always)
    }

    /// The time that the containers get to stop, unless a deletion says otherwise.
    pub fn grace_seconds(self) -> u64 {
        let seconds = at(self.0, "spec.terminationGracePeriodSeconds");
        seconds.as_u64().unwrap_or(30)
    }

    /// Empty until the Pod has an address.
    pub fn ip(self) -> &'a str {
        text(self.0, "status.podIP")
    }

    /// `spec.tolerations`; empty if unset.
    pub fn tolerations(self) -> &'a [Value] {
        list(self.0, "spec.tolerations")
    }

    /// `None` if the status has no valid phase.
    pub fn phase(self) -> Option<Phase> {
        Phase::from_status(&self.0["status"])
    }

    /// Whether `status.phase` is `phase`. A Pod without a status is in no phase.
    pub fn is_in(self, phase: Phase) -> bool {
        self.phase() == Some(phase)
    }

    /// Whether the Pod has succeeded or failed.
    pub fn is_finished(self) -> bool {
        self.phase().is_some_and(Phase::is_terminal)
    }

    /// Whether the Pod is neither finished nor being deleted.
    pub fn is_active(self) -> bool {
        !self.is_finished() && !object::is_deleting(self.0)
    }

    /// Whether the condition `Ready` is true.
    pub fn is_ready(self) -> bool {
        object::is_condition_true(self.0, "Ready")
    }

    /// When the Pod has been ready for `min_ready_s`, in seconds since the Unix epoch; `None` if it
    /// isn't ready.
    pub fn available_at(self, min_ready_s: i64, now: i64) -> Option<i64> {
        let ready = object::condition(self.0, "Ready").filter(|ready| ready["status"] == "True")?;
        let since = kube_api::time::parse(text(ready, "lastTransitionTime"));
        Some(since.filter(|_| min_ready_s > 0).unwrap_or(now) + min_ready_s)
    }

    /// Whether the Pod has been ready for `min_ready_s` at `now`, which is in Unix seconds.
    pub fn is_available(self, min_ready_s: i64, now: i64) -> bool {
        self.available_at(min_ready_s, now)
            .is_some_and(|time| time <= now)
    }
}

/// A view of a Node.
#[derive(Clone, Copy)]
pub struct Node<'a>(pub &'a Value);

impl<'a> Node<'a> {
    /// The whole object.
    pub fn json(self) -> &'a Value {
        self.0
    }

    /// `metadata.name`; empty if unset.
    pub fn name(self) -> &'a str {
        object::name(self.0)
    }

    /// Empty if the node has no such label.
    pub fn label(self, key: &str) -> &'a str {
        object::label(self.0, key)
    }

    /// The condition `Ready`; `None` until the kubelet has reported it.
    pub fn readiness(self) -> Option<ConditionStatus> {
        Some(match text(object::condition(self.0, "Ready")?, "status") {
            "True" => ConditionStatus::True,
            "False" => ConditionStatus::False,
            "Unknown" => ConditionStatus::Unknown,
            _ => return None,
        })
    }

    /// `spec.taints`; empty if unset.
    pub fn taints(self) -> &'a [Value] {
        list(self.0, "spec.taints")
    }

    /// Whether the node is cordoned.
    pub fn is_unschedulable(self) -> bool {
        flag(self.0, "spec.unschedulable")
    }

    /// How much of a resource Pods may request in total; zero if the node has none.
    pub fn allocatable(self, resource: &str) -> Quantity {
        let amount = at(self.0, "status.allocatable")[resource].as_str();
        amount.and_then(Quantity::parse).unwrap_or(Quantity::ZERO)
    }
}
