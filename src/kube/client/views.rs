//! Typed, read-only views of objects, for the fields that steer a component's decisions.

use kube_api::object::{self, at, flag, list, text};
use kube_api::quantity::Quantity;
use serde_json::Value;

/// A Pod's `status.phase`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    Pending,
    Running,
    Succeeded,
    Failed,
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

    pub fn scheduler_name(self) -> &'a str {
        text(self.0, "spec.schedulerName")
    }

    /// Whether a scheduling gate holds the Pod back.
    pub fn is_gated(self) -> bool {
        !list(self.0, "spec.schedulingGates").is_empty()
    }

    pub fn tolerations(self) -> &'a [Value] {
        list(self.0, "spec.tolerations")
    }

    /// `None` if the status has no valid phase.
    pub fn phase(self) -> Option<Phase> {
        Some(match text(self.0, "status.phase") {
            "Pending" => Phase::Pending,
            "Running" => Phase::Running,
            "Succeeded" => Phase::Succeeded,
            "Failed" => Phase::Failed,
            "Unknown" => Phase::Unknown,
            _ => return None,
        })
    }

    pub fn is_in(self, phase: Phase) -> bool {
        self.phase() == Some(phase)
    }

    /// Whether the Pod has succeeded or failed.
    pub fn is_finished(self) -> bool {
        matches!(self.phase(), Some(Phase::Succeeded | Phase::Failed))
    }

    /// Whether the Pod is neither finished nor being deleted.
    pub fn is_active(self) -> bool {
        !self.is_finished() && !object::is_deleting(self.0)
    }

    /// Whether the condition `Ready` is true.
    pub fn is_ready(self) -> bool {
        object::is_condition_true(self.0, "Ready")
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

    pub fn name(self) -> &'a str {
        object::name(self.0)
    }

    /// Empty if the node has no such label.
    pub fn label(self, key: &str) -> &'a str {
        object::label(self.0, key)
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
