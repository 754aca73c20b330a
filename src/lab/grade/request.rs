//! The messages between kubedrill and its grader process.

use std::{collections::BTreeMap, net::Ipv4Addr, path::PathBuf};

use changes::{Snapshot, Source};
use lab_format::model::Check;
use serde::{Deserialize, Serialize};

use crate::{
    run::CommandOutput,
    substitutes::Substitutes,
    suspend::{Checkpoint, Step, Suspensions},
    verdict::Outcome,
};

/// PEM texts by name: `etcd-ca.crt`, `api-client.key`…
pub(crate) type Certificates = BTreeMap<String, String>;

/// The lab's initial state, recorded after the setup and before the faults.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    /// `None` in labs that an older version has saved.
    #[serde(default)]
    pub recorded_at: Option<std::time::SystemTime>,
    /// 0 if no member ran.
    pub etcd_cluster_id: u64,
    /// By member name, which is also the node's name.
    pub etcd_member_ids: BTreeMap<String, u64>,
    /// The leader's name; empty if there was none.
    #[serde(default)]
    pub leader: String,
    /// Raft's term; 0 if no member ran.
    #[serde(default)]
    pub raft_term: u64,
    /// etcd's revision; 0 if no member ran.
    pub revision: i64,
    /// The UID of the namespace kube-system, which identifies the cluster. Empty if the lab
    /// started without one.
    pub kube_system_uid: String,
    /// The state that the lab's rules compare.
    #[serde(default)]
    pub before_faults: Snapshot,
    /// The same when the lab opened. Empty if it has no faults.
    #[serde(default)]
    pub after_faults: Snapshot,
    /// What leaving and resuming the lab has caused since.
    #[serde(default, rename = "breaks")]
    pub suspensions: Suspensions,
}

/// The input of the grader process.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct GradeRequest {
    /// The sandbox's directory.
    pub sandbox_dir: PathBuf,
    /// The grader's certificates. They are passed along because the process may run as a host user
    /// who can't read the files.
    pub certificates: Certificates,
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// The machines whose API servers to try, in order. Empty in an etcd-only lab.
    pub control_planes: Vec<String>,
    /// Whether the lab started with a Kubernetes cluster.
    pub is_initialized: bool,
    /// Whether `certificates` come from other CAs than the lab started with.
    pub has_new_ca: bool,
    /// The nodes whose etcd members the lab started with.
    pub members: Vec<String>,
    /// `None` asks the process to record them.
    pub baseline: Option<Baseline>,
    /// If set, the process does this instead of grading.
    pub step: Option<Step>,
    pub checks: Vec<Check>,
    /// The state to read for the baseline, a snapshot or the checks.
    pub sources: Vec<Source>,
    /// The part of it that was read before the process started.
    pub read_on_nodes: Snapshot,
    pub substitutes: Substitutes,
    /// The result of each check's command, if it has one, in the order of `checks`.
    pub ran: Vec<Option<CommandOutput>>,
}

/// A line of the grader process's output.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum GraderMessage {
    Baseline(Box<Baseline>),
    Snapshot(Snapshot),
    Left(Checkpoint),
    Resumed(Suspensions),
    /// One for each check, in order.
    Outcomes(Vec<Outcome>),
    /// The grader itself failed.
    Error(String),
    /// Progress: the check with this index is running.
    Checking(usize),
}
