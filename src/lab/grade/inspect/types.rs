//! What can be asked about a running lab, and the answers.
//!
//! All text comes from the lab's nodes, so a front end must escape it. IDs are hexadecimal text,
//! as `etcdctl` prints them, because JavaScript would round them.

use std::net::Ipv4Addr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The lab's machines, etcd members and Pods at one moment.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Cluster {
    /// By name.
    pub nodes: Vec<Node>,
    /// By name. Members with different `cluster_id`s have split into several clusters.
    pub members: Vec<Member>,
    /// By namespace and name, as stored in etcd: they are known while the API server is down.
    pub pods: Vec<Pod>,
    /// How many more Pods there are than `pods` has room for.
    pub more_pods: u64,
    /// Why Pods and Node objects are unknown, if so. `None` also in a lab without Kubernetes.
    pub objects_error: Option<String>,
}

/// A machine of the lab.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ClusterNode")]
pub struct Node {
    /// The machine's host name.
    pub name: String,
    /// The machine's address in the lab's network.
    pub address: Ipv4Addr,
    /// Whether the machine is switched on.
    pub is_up: bool,
    /// Which of `etcd`, `kube-apiserver`, `kube-controller-manager`, `kube-scheduler`, `kubelet` and
    /// `containerd` have a process on it, in that order.
    pub programs: Vec<String>,
    /// Whether its API server says that it is ready; `None` if none runs.
    pub is_api_ready: Option<bool>,
    /// The Node object's status as kubectl shows it, such as `Ready,SchedulingDisabled`; `None` if
    /// there is no such object.
    pub status: Option<String>,
    /// The Node object's roles, such as `control-plane`.
    pub roles: Vec<String>,
}

/// An etcd member that runs, that another one lists, or that the lab started with.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Member {
    /// Its own name, or else its machine's.
    pub name: String,
    /// Its machine; `None` if its peer URL names none of the lab's.
    pub node: Option<String>,
    /// `None` if no member that answers knows it.
    pub id: Option<String>,
    /// Whether the member runs, answers and has a leader.
    pub health: Health,
    /// `None` if it doesn't answer.
    pub status: Option<MemberStatus>,
    /// Why it doesn't answer.
    pub error: Option<String>,
}

/// How an etcd member is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Health {
    /// It answers and has a leader, and no alarm is raised.
    Healthy,
    /// It has a leader, but an alarm is raised.
    Alarm,
    /// It answers, but has no leader.
    NoLeader,
    /// Its process runs, but doesn't answer.
    Unreachable,
    /// It has no process.
    Down,
}

/// What an etcd member says about itself.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MemberStatus {
    /// The ID of the member's cluster, in hexadecimal.
    pub cluster_id: String,
    /// Whether the member considers itself the leader.
    pub is_leader: bool,
    /// Whether the member replicates the log without a vote.
    pub is_learner: bool,
    /// The current revision of the member's store.
    pub revision: i64,
    /// The member's current election term.
    pub raft_term: u64,
    /// The size of the database file, including free pages.
    pub db_size_bytes: i64,
    /// The version of etcd that the member runs.
    pub version: String,
    /// Such as `NOSPACE`.
    pub alarms: Vec<String>,
}

/// A Pod, with the columns of `kubectl get pods`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Pod {
    /// The Pod's `metadata.namespace`.
    pub namespace: String,
    /// The Pod's `metadata.name`.
    pub name: String,
    /// `None` until it is scheduled.
    pub node: Option<String>,
    /// Such as `Running`, `CrashLoopBackOff` or `Terminating`.
    pub status: String,
    /// Ready and all containers, such as `1/2`.
    pub ready: String,
    /// The restarts of the Pod's containers, added up.
    pub restarts: u64,
    /// Its key in etcd, for a [`HistoryQuery`].
    pub key: String,
}

/// Asks for a page of keys.
///
/// In keys, here and in the answers, a backslash is written `\\`, and a byte that is not printable
/// text `\xNN`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeysQuery {
    /// Empty for all keys.
    pub prefix: String,
    /// Whether keys with another `/` after the prefix are shown as one [`Entry::Directory`].
    pub directories: bool,
    /// The `next` of the page before.
    pub from: Option<String>,
    /// Shows the keyspace as it was at this revision.
    pub revision: Option<i64>,
    /// The machine whose member is asked; by default a control plane's, if it has a leader.
    pub node: Option<String>,
}

/// At most 200 entries, in the order of their keys.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Keys {
    /// The member that answered.
    pub source: Source,
    /// How many keys have the prefix, on all pages.
    pub count: i64,
    /// The keys and directories on this page.
    pub entries: Vec<Entry>,
    /// The `from` of the next page, if there is one.
    pub next: Option<String>,
}

/// The member that answered.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Source {
    /// The name of the member's machine.
    pub node: String,
    /// The ID of the member's cluster, in hexadecimal.
    pub cluster_id: String,
    /// Its current revision.
    pub revision: i64,
}

/// A line of [`Keys`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "KeyEntry")]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Entry {
    /// The `count` keys that begin with `prefix`, which ends in `/`.
    Directory {
        /// The whole prefix, from the start of the keys.
        prefix: String,
        /// The number of keys at any depth.
        count: i64,
    },
    /// A single key, without its value.
    Key {
        /// The whole key.
        key: String,
        /// The revision at which the key was last created.
        create_revision: i64,
        /// The revision of the key's last write.
        mod_revision: i64,
        /// The number of writes since the key was created, starting at 1.
        version: i64,
    },
}

/// Asks for a key's changes, and for one of its values.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HistoryQuery {
    /// The whole key.
    pub key: String,
    /// The revision whose value is wanted; by default the current one.
    pub revision: Option<i64>,
    /// As in [`KeysQuery`].
    pub node: Option<String>,
}

/// A key's past and its value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct History {
    /// The member that answered.
    pub source: Source,
    /// The whole key.
    pub key: String,
    /// `None` if the key doesn't exist at the revision that was asked for.
    pub value: Option<Value>,
    /// Newest first, at most 100.
    pub changes: Vec<Change>,
    /// How many older changes etcd has that `changes` leaves out.
    pub more_changes: u64,
    /// The revision of the last compaction, before which changes are lost; 0 if there was none.
    pub compacted: i64,
}

/// One write to a key.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    /// The revision that the write created.
    pub revision: i64,
    /// What the write did.
    pub kind: ChangeKind,
}

/// What a write did to a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// A put of a key that didn't exist.
    Created,
    /// A put of an existing key.
    Updated,
    /// The key was deleted, or its lease ended.
    Deleted,
}

/// A key's value, made readable.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Value {
    /// The revision at which this value was written.
    pub mod_revision: i64,
    /// The ID of its lease, if it has one.
    pub lease: Option<String>,
    /// As stored.
    pub size_bytes: usize,
    /// How `text` was derived from the stored bytes.
    pub encoding: Encoding,
    /// At most 256 KiB.
    pub text: String,
    /// Whether `text` is only the beginning.
    pub is_truncated: bool,
}

/// How a value is stored, and what [`Value::text`] makes of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Encoding {
    /// A Kubernetes object in protobuf, shown as YAML.
    Protobuf,
    /// A Kubernetes object in JSON, shown as YAML.
    Json,
    /// Encrypted by the API server, shown like `hexdump -C`.
    Encrypted,
    /// Plain text, shown as it is.
    Text,
    /// Shown like `hexdump -C`.
    Binary,
}
