//! What can be asked about a running lab, and the answers.
//!
//! All text comes from the lab's nodes, so a front end must escape it. IDs are hexadecimal text,
//! as `etcdctl` prints them, because JavaScript would round them.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

/// The lab's machines, etcd members and Pods at one moment.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Node {
    pub name: String,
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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Member {
    /// Its own name, or else its machine's.
    pub name: String,
    /// Its machine; `None` if its peer URL names none of the lab's.
    pub node: Option<String>,
    /// `None` if no member that answers knows it.
    pub id: Option<String>,
    pub health: Health,
    /// `None` if it doesn't answer.
    pub status: Option<MemberStatus>,
    /// Why it doesn't answer.
    pub error: Option<String>,
}

/// How an etcd member is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Health {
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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MemberStatus {
    pub cluster_id: String,
    pub is_leader: bool,
    pub is_learner: bool,
    pub revision: i64,
    pub raft_term: u64,
    pub db_size_bytes: i64,
    pub version: String,
    /// Such as `NOSPACE`.
    pub alarms: Vec<String>,
}

/// A Pod, with the columns of `kubectl get pods`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Pod {
    pub namespace: String,
    pub name: String,
    /// `None` until it is scheduled.
    pub node: Option<String>,
    /// Such as `Running`, `CrashLoopBackOff` or `Terminating`.
    pub status: String,
    /// Ready and all containers, such as `1/2`.
    pub ready: String,
    pub restarts: u64,
    /// Its key in etcd, for a [`HistoryQuery`].
    pub key: String,
}

/// Asks for a page of keys.
///
/// In keys, here and in the answers, a backslash is written `\\`, and a byte that is not printable
/// text `\xNN`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Keys {
    pub source: Source,
    /// How many keys have the prefix, on all pages.
    pub count: i64,
    pub entries: Vec<Entry>,
    /// The `from` of the next page, if there is one.
    pub next: Option<String>,
}

/// The member that answered.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Source {
    pub node: String,
    pub cluster_id: String,
    /// Its current revision.
    pub revision: i64,
}

/// A line of [`Keys`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Entry {
    /// The `count` keys that begin with `prefix`, which ends in `/`.
    Directory { prefix: String, count: i64 },
    Key {
        key: String,
        create_revision: i64,
        mod_revision: i64,
        version: i64,
    },
}

/// Asks for a key's changes, and for one of its values.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct HistoryQuery {
    pub key: String,
    /// The revision whose value is wanted; by default the current one.
    pub revision: Option<i64>,
    /// As in [`KeysQuery`].
    pub node: Option<String>,
}

/// A key's past and its value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct History {
    pub source: Source,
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
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Change {
    pub revision: i64,
    pub kind: ChangeKind,
}

/// What a write did to a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    Created,
    Updated,
    Deleted,
}

/// A key's value, made readable.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Value {
    pub mod_revision: i64,
    /// The ID of its lease, if it has one.
    pub lease: Option<String>,
    /// As stored.
    pub size_bytes: usize,
    pub encoding: Encoding,
    /// At most 256 KiB.
    pub text: String,
    /// Whether `text` is only the beginning.
    pub is_truncated: bool,
}

/// How a value is stored, and what [`Value::text`] makes of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Encoding {
    /// A Kubernetes object in protobuf, shown as YAML.
    Protobuf,
    /// A Kubernetes object in JSON, shown as YAML.
    Json,
    /// Encrypted by the API server, shown like `hexdump -C`.
    Encrypted,
    Text,
    /// Shown like `hexdump -C`.
    Binary,
}
