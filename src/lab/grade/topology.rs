//! The machines of a lab, and which of them the grader asks with which certificates.

use std::{collections::BTreeMap, net::Ipv4Addr, time::SystemTime};

use pki::certificate::{Pair, Subject, Usage, Validity};
use sandbox::{NodeState, Sandbox};
use serde::{Deserialize, Serialize};

use crate::{node::Node, request::Certificates};

/// The user in the grader's certificates.
pub const USER: &str = "kubedrill-grader";

/// The prefix of the grader's files, its group, and where kubeadm keeps the CA.
const AUTHORITIES: [(&str, Option<&str>, &str); 2] = [
    ("api", Some("system:masters"), "/etc/kubernetes/pki/ca"),
    ("etcd", None, "/etc/kubernetes/pki/etcd/ca"),
];

/// What the grader knows of a lab's machines.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Topology {
    /// Each machine's address, by its name.
    pub addresses: BTreeMap<String, Ipv4Addr>,
    /// The machines whose API servers may stand for the cluster. Empty in an etcd-only lab.
    pub control_planes: Vec<String>,
    /// Whether the lab starts with a Kubernetes cluster.
    pub is_initialized: bool,
    /// Whether the CAs that a control plane has now replace those that the lab started with.
    pub accepts_new_ca: bool,
    /// The nodes that run an etcd member when the lab starts. May be empty.
    pub members: Vec<String>,
}

impl Topology {
    /// The control planes, those first that are most likely to serve the API now.
    pub fn ranked_control_planes(&self, sandbox: &Sandbox) -> Vec<&str> {
        let mut names: Vec<&str> = self.control_planes.iter().map(String::as_str).collect();
        names.sort_by_cached_key(|name| {
            let is_up = sandbox
                .node_state(name)
                .is_ok_and(|now| now == NodeState::Up);
            let processes = sandbox.node_processes(name).unwrap_or_default();
            let serves = processes.iter().any(|one| one.name() == "kube-apiserver");
            let has_ca = Node { sandbox, name }.text("/etc/kubernetes/pki/ca.key");
            (!is_up, !serves, has_ca.is_err())
        });
        names
    }

    /// The control plane that is most likely to serve the API now; `None` in an etcd-only lab.
    pub fn control_plane(&self, sandbox: &Sandbox) -> Option<&str> {
        self.ranked_control_planes(sandbox).first().copied()
    }
}

/// Replaces each of the grader's CAs that differs from the one on `node`, and issues a client
/// certificate from that. Returns whether any did. A CA that can't sign is ignored, so the servers
/// that use it are rejected.
pub(crate) fn adopt_authorities(certificates: &mut Certificates, node: &Node<'_>) -> bool {
    let mut is_changed = false;
    for (prefix, group, path) in AUTHORITIES {
        let read = |extension| node.text(&format!("{path}.{extension}")).ok();
        let Some((cert, key)) = read("crt").zip(read("key")) else {
            continue;
        };
        let (authority, file) = (Pair { cert, key }, format!("{prefix}-ca.crt"));
        if certificates.get(&file) != Some(&authority.cert)
            && let Some(client) = issue(&authority, group)
        {
            certificates.insert(file, authority.cert);
            certificates.insert(format!("{prefix}-client.crt"), client.cert);
            certificates.insert(format!("{prefix}-client.key"), client.key);
            is_changed = true;
        }
    }
    is_changed
}

fn issue(authority: &Pair, group: Option<&str>) -> Option<Pair> {
    let now = SystemTime::UNIX_EPOCH.elapsed().ok()?.as_secs();
    let subject = Subject {
        name: USER.into(),
        groups: group.into_iter().map(String::from).collect(),
        usages: vec![Usage::ClientAuth],
        ..Subject::default()
    };
    let valid = Validity::days_from(now.try_into().ok()?, 1);
    subject.issue(Some(authority), valid).ok()
}
