//! What worked in a lab when the learner left it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::SystemTime,
};

use serde::{Deserialize, Serialize};

use super::workloads::{Container, Counts};

/// An etcd member's view of its cluster.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Member {
    pub id: u64,
    /// 0 if it knows none.
    pub leader: u64,
    pub term: u64,
    pub revision: i64,
}

/// The state of a lab when the learner left it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Checkpoint {
    /// When the newest process of each name was started, by node.
    pub(crate) processes: BTreeMap<String, BTreeMap<String, SystemTime>>,
    /// The members that answered, by node.
    pub(crate) members: BTreeMap<String, Member>,
    /// The nodes whose API server was ready.
    pub(crate) api_servers: BTreeSet<String>,
    /// The nodes whose kubelet could report on its Pods.
    pub(crate) kubelets: BTreeSet<String>,
    pub(crate) containers: BTreeMap<String, Container>,
    pub(crate) pods: Counts,
    pub(crate) derived: Counts,
    pub(crate) handovers: BTreeSet<(u64, u64)>,
    pub(crate) right_answers: BTreeSet<String>,
}

impl Checkpoint {
    /// Whether the etcd member on `node` had no leader. If so, it won't finish starting.
    pub fn lacks_leader(&self, node: &str) -> bool {
        self.members.get(node).is_some_and(|one| one.leader == 0)
    }

    pub(crate) fn runs(&self, node: &str, process: &str) -> bool {
        let processes = self.processes.get(node);
        processes.is_some_and(|all| all.contains_key(process))
    }

    /// Whether the node had containers but no kubelet, which alone could start them again.
    pub(crate) fn lacks_kubelet(&self, node: &str) -> bool {
        self.runs(node, "containerd") && !self.runs(node, "kubelet")
    }
}
