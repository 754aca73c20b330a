//! v2 events and the external representation of nodes (`event.go`, `node_extern.go`).

use serde::{Deserialize, Serialize};

use super::{Nanos, json};

/// The operation that caused an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "the names are those of the v2 API")]
pub enum Action {
    Get,
    Create,
    Set,
    Update,
    Delete,
    CompareAndSwap,
    CompareAndDelete,
    Expire,
}

/// A key or directory as clients see it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NodeView {
    /// Its path; empty for the root that a client sees.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub key: String,
    /// `None` for a directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Whether it is a directory.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dir: bool,
    /// The expiry time; `None` if it never expires.
    #[serde(with = "json::maybe_time", skip_serializing_if = "Option::is_none")]
    pub expiration: Option<Nanos>,
    /// The remaining TTL in seconds, rounded up; 0 if it never expires.
    #[serde(skip_serializing_if = "is_zero")]
    pub ttl: i64,
    /// A directory's children, if requested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<NodeView>,
    /// The store index of the last change.
    #[serde(skip_serializing_if = "is_none")]
    pub modified_index: u64,
    /// The store index at creation.
    #[serde(skip_serializing_if = "is_none")]
    pub created_index: u64,
}

fn is_zero(number: &i64) -> bool {
    *number == 0
}

fn is_none(index: &u64) -> bool {
    *index == 0
}

impl NodeView {
    /// Strips a prefix from this key and its descendants.
    pub fn trim_prefix(&mut self, prefix: &str) {
        if let Some(rest) = self.key.strip_prefix(prefix) {
            self.key = rest.to_owned();
        }
        for node in &mut self.nodes {
            node.trim_prefix(prefix);
        }
    }
}

/// A change, or the response to a read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Event {
    /// The operation.
    pub action: Action,
    /// The node after the operation.
    pub node: NodeView,
    /// The node before the operation, if it existed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prev_node: Option<NodeView>,
    /// The store's index.
    #[serde(skip)]
    pub etcd_index: u64,
    /// Only the TTL changed, so watches aren't notified.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refresh: bool,
}

impl Event {
    pub(super) fn new(action: Action, key: &str, modified: u64, created: u64) -> Self {
        Self {
            action,
            node: NodeView {
                key: key.to_owned(),
                modified_index: modified,
                created_index: created,
                ..NodeView::default()
            },
            prev_node: None,
            etcd_index: 0,
            refresh: false,
        }
    }

    /// Whether the event created a new key.
    #[must_use]
    pub fn is_created(&self) -> bool {
        self.action == Action::Create || (self.action == Action::Set && self.prev_node.is_none())
    }

    /// The store index of this event.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.node.modified_index
    }
}
