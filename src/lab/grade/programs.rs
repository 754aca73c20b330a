//! Which of kubedrill's own programs are installed where. `src/main.rs` has their entry points.
//! A node gets its package manager and what that installs, such as kubectl, from `packages`.

use Place::{Checks, Etcd, EveryNode, ExamBase, Kubernetes};

/// Somewhere that has programs in its `PATH`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Every machine of a lab.
    EveryNode,
    /// Control planes and workers, in addition.
    Kubernetes,
    /// The machines that are prepared for an external etcd, in addition.
    Etcd,
    /// The machine on which an exam's candidate sits.
    ExamBase,
    /// The shell of a check, whatever the learner has done to the node's own programs.
    Checks,
}

impl Place {
    /// The names of its programs.
    pub fn programs(self) -> impl Iterator<Item = &'static str> {
        let rows = PROGRAMS
            .iter()
            .filter(move |(_, places)| places.contains(&self));
        rows.map(|(name, _)| *name)
    }
}

const PROGRAMS: &[(&str, &[Place])] = &[
    ("apt-mark", &[Checks]),
    ("check", &[EveryNode]),
    ("crictl", &[Checks]),
    ("curl", &[EveryNode, Checks]),
    ("df", &[EveryNode]),
    ("dig", &[EveryNode, Checks]),
    ("dpkg-query", &[Checks]),
    ("etcd", &[Etcd]),
    ("etcdctl", &[Kubernetes, Etcd, Checks]),
    ("etcdutl", &[Kubernetes, Etcd, Checks]),
    ("finish", &[EveryNode, ExamBase]),
    ("flag", &[EveryNode, ExamBase]),
    ("free", &[EveryNode, Checks]),
    ("halt", &[EveryNode]),
    ("hint", &[EveryNode]),
    ("host", &[EveryNode, Checks]),
    ("hostnamectl", &[EveryNode, Checks]),
    ("ip", &[EveryNode, Checks]),
    ("iptables", &[Kubernetes]),
    ("iptables-save", &[Kubernetes]),
    ("journalctl", &[EveryNode, Checks]),
    ("kernel-report", &[Checks]),
    ("kubeadm", &[Checks]),
    ("kubectl", &[Checks]),
    ("kubedrill", &[EveryNode, ExamBase]),
    ("lsmod", &[EveryNode, Checks]),
    ("modprobe", &[EveryNode]),
    ("nc", &[EveryNode, Checks]),
    ("netcat", &[EveryNode, Checks]),
    ("next", &[EveryNode]),
    ("nft", &[EveryNode, Checks]),
    ("nslookup", &[EveryNode, Checks]),
    ("peer-link", &[EveryNode]),
    ("pgrep", &[Checks]),
    ("ping", &[EveryNode, Checks]),
    ("poweroff", &[EveryNode]),
    ("ps", &[Checks]),
    ("reboot", &[EveryNode]),
    ("rmmod", &[EveryNode]),
    ("scp", &[EveryNode, ExamBase, Checks]),
    ("service", &[EveryNode]),
    ("shutdown", &[EveryNode]),
    ("skip", &[EveryNode]),
    ("solution", &[EveryNode]),
    ("ss", &[EveryNode, Checks]),
    ("ssh", &[EveryNode, ExamBase, Checks]),
    ("ssh-keyscan", &[EveryNode]),
    ("su", &[EveryNode]),
    ("sudo", &[EveryNode, ExamBase]),
    ("swapoff", &[EveryNode]),
    ("swapon", &[EveryNode, Checks]),
    ("sysctl", &[EveryNode, Checks]),
    ("systemctl", &[EveryNode, Checks]),
    ("task", &[EveryNode, ExamBase]),
    ("timedatectl", &[EveryNode, Checks]),
    ("unit-report", &[Checks]),
    ("visudo", &[EveryNode]),
    ("wget", &[EveryNode, Checks]),
];
