//! Which of a cluster's programs run on which machine.
//!
//! Finding a machine's processes means reading about every process of the host, which is too much
//! work for each second. So it is repeated only when one of these programs has started or ended.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    time::{Duration, Instant},
};

use sandbox::Sandbox;

pub(crate) const ETCD: &str = "etcd";
pub(crate) const API_SERVER: &str = "kube-apiserver";
const PROGRAMS: [&str; 6] = [
    ETCD,
    API_SERVER,
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "containerd",
];

/// How often a new process is looked at: it may be about to execute another program.
const LOOKS: u8 = 3;

/// After this time, all processes are looked at once more.
const MAX_AGE: Duration = Duration::from_secs(20);

/// The programs that run, by machine.
pub(crate) type ByMachine = BTreeMap<String, Vec<String>>;

/// What is remembered from one query to the next.
#[derive(Default)]
pub(crate) struct Programs {
    /// For each other process of the host, how often it has been looked at.
    others: BTreeMap<u32, u8>,
    others_since: Option<Instant>,
    /// The host's processes that run one of the programs, in any lab.
    candidates: BTreeSet<u32>,
    by_machine: ByMachine,
}

impl Programs {
    /// The programs that run now.
    pub(crate) fn read(&mut self, sandbox: &Sandbox) -> &ByMachine {
        let candidates = self.find_candidates();
        if candidates != self.candidates {
            let on = |node: String| {
                let processes = sandbox.node_processes(&node).unwrap_or_default();
                let runs = |program: &&str| processes.iter().any(|one| one.name() == *program);
                let programs = PROGRAMS.into_iter().filter(runs);
                (node, programs.map(String::from).collect())
            };
            self.by_machine = sandbox.nodes().into_iter().map(on).collect();
            self.candidates = candidates;
        }
        &self.by_machine
    }

    fn find_candidates(&mut self) -> BTreeSet<u32> {
        let is_due = self.others_since.is_none_or(|at| at.elapsed() > MAX_AGE);
        if is_due {
            self.others_since = Some(Instant::now());
        }
        let before = std::mem::take(&mut self.others);
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let mut candidates = BTreeSet::new();
        for pid in entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()) {
            let looks = before.get(&pid).copied().unwrap_or(0);
            if (is_due || looks < LOOKS) && is_candidate(pid) {
                candidates.insert(pid);
            } else {
                self.others.insert(pid, looks.saturating_add(1));
            }
        }
        candidates
    }
}

fn is_candidate(pid: u32) -> bool {
    let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let path = line.split(|byte| *byte == 0).next().unwrap_or_default();
    let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
    PROGRAMS.iter().any(|program| program.as_bytes() == name)
}
