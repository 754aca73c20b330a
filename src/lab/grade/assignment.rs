//! What the process that looks is told, and what it answers.

use std::{collections::BTreeMap, net::Ipv4Addr, path::PathBuf};

use lab_format::model::Check;
use serde::{Deserialize, Serialize};

use crate::{run::Ran, verdict::Outcome};

/// PEM texts by name: `etcd-ca.crt`, `api-client.key`…
pub type Certificates = BTreeMap<String, String>;

/// What was true when the learner was let in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// 0 if no member ran.
    pub etcd_cluster_id: u64,
    /// By the member's name, which is that of its node.
    pub etcd_member_ids: BTreeMap<String, u64>,
    /// Name of the member that led; empty if none did.
    #[serde(default)]
    pub leader: String,
    /// Raft's term; 0 if no member ran.
    #[serde(default)]
    pub raft_term: u64,
    pub revision: i64,
    /// UID of the namespace kube-system: the one name of a cluster that nobody chose.
    /// Empty in a lab of etcd alone.
    pub kube_system_uid: String,
    /// The static Pods' manifests before the lab's faults, by place: `node:path`.
    #[serde(default)]
    pub manifests: BTreeMap<String, serde_json::Value>,
}

/// Work for the process that looks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Assignment {
    /// The fabric's folder.
    pub fabric_dir: PathBuf,
    /// The grader's certificates by file name, PEM. The process that looks may be another
    /// user to the host, and could not read the files.
    pub certificates: Certificates,
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// The node that runs the first control plane; `None` in a lab of etcd alone.
    pub control_plane: Option<String>,
    /// The nodes whose etcd members the lab started with.
    pub members: Vec<String>,
    /// Absent while they are being recorded.
    pub facts: Option<Facts>,
    pub checks: Vec<Check>,
    /// What was run on the nodes for them, in their order.
    pub ran: Vec<Option<Ran>>,
}

/// What it answers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Answer {
    Facts(Facts),
    /// One for each check, in order.
    Outcomes(Vec<Outcome>),
    /// The grader's own trouble with everything at once.
    Trouble(String),
    /// Not the end yet: the check of this number is being looked at.
    Looking(usize),
}
