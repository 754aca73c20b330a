//! The containers that run on the nodes, according to the kernel, and those that have exited,
//! according to containerd's log. That log outlasts Pods and reboots, and is part of a copy.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use kube_api::object::{annotation, name, text, uid};
use serde_json::Value;

use crate::{logs, probe::ProbeContext, probe::Result, verdict::Outcome};

/// How containerd's line about an exit begins: `Container C of Pod NS/NAME (UID) exited with N`.
const EXIT_MARK: &str = "Container ";

#[derive(Default)]
pub(crate) struct Runtime {
    /// By node and Pod UID, how often each running container was restarted.
    running: BTreeMap<(String, String), BTreeMap<String, i64>>,
    /// By Pod UID.
    exited: BTreeMap<String, Exits>,
    /// The nodes whose kubelet runs.
    pub kubelets: BTreeSet<String>,
}

#[derive(Default)]
struct Exits {
    /// `NAMESPACE/NAME`.
    pod: String,
    /// The containers that have exited with 0.
    succeeded: Vec<String>,
}

impl Runtime {
    /// Nothing runs on a node that is switched off.
    pub(crate) fn read(context: &ProbeContext<'_>) -> Result<Self> {
        let mut runtime = Self::default();
        for node in context.nodes() {
            let processes = match node.sandbox.node_processes(node.name) {
                Err(sandbox::Error::NodeDown(_)) => Vec::new(),
                other => other.map_err(|error| Outcome::sandbox_error(node.name, &error))?,
            };
            for process in processes {
                if process.name() == "kubelet" {
                    runtime.kubelets.insert(node.name.into());
                }
                // It may have exited since.
                let mounts = fs::read(format!("/proc/{}/mountinfo", process.pid));
                for line in String::from_utf8_lossy(&mounts.unwrap_or_default()).lines() {
                    runtime.add_mount(node.name, line.split(' ').nth(3).unwrap_or_default());
                }
            }
            for path in logs::JOURNALS {
                logs::for_each_line(&node, path, &mut |line| {
                    runtime.add_log_line(line);
                })?;
            }
        }
        Ok(runtime)
    }

    /// The kubelet mounts `…/UID/containers/NAME/ATTEMPT` into each container, for its termination
    /// message. Returns `None` for any other `source`.
    pub(crate) fn add_mount(&mut self, node: &str, source: &str) -> Option<()> {
        let (pod, container) = source.rsplit_once("/containers/")?;
        let (container, attempt) = container.trim_end_matches("//deleted").split_once('/')?;
        let attempt = i64::from_str_radix(attempt, 16).ok()?;
        let key = (node.to_owned(), pod.rsplit('/').next()?.to_owned());
        let containers = self.running.entry(key).or_default();
        containers.insert(container.to_owned(), attempt);
        Some(())
    }

    /// Returns `None` unless the line reports an exit.
    pub(crate) fn add_log_line(&mut self, line: &str) -> Option<()> {
        let words: Vec<_> = line.split_once(EXIT_MARK)?.1.splitn(8, ' ').collect();
        let [container, "of", "Pod", pod, uid, "exited", "with", status] = words[..] else {
            return None;
        };
        let uid = uid.trim_matches(['(', ')']);
        let exits = self.exited.entry(uid.to_owned()).or_default();
        pod.clone_into(&mut exits.pod);
        if status.starts_with('0') {
            exits.succeeded.push(container.to_owned());
        }
        Some(())
    }

    fn containers(&self, pod: &Value) -> Option<&BTreeMap<String, i64>> {
        let node = text(pod, "spec.nodeName");
        self.running.get(&(node.into(), uid_on_node(pod).into()))
    }

    /// How often a container was restarted; `None` unless it runs.
    pub(crate) fn attempt(&self, pod: &Value, container: &str) -> Option<i64> {
        self.containers(pod)?.get(container).copied()
    }

    /// Whether any of a Pod's containers runs.
    pub(crate) fn is_running(&self, pod: &Value) -> bool {
        self.containers(pod).is_some()
    }

    /// Whether any of a Pod's containers runs or has run.
    pub(crate) fn has_started(&self, pod: &Value) -> bool {
        self.is_running(pod) || self.exited.contains_key(uid_on_node(pod))
    }

    /// Whether each of these containers of the Pod with this UID has exited with 0.
    pub(crate) fn has_succeeded(&self, uid: &str, containers: &[&str]) -> bool {
        self.exited.get(uid).is_some_and(|exits| {
            let has = |wanted: &&str| exits.succeeded.iter().any(|one| one == wanted);
            containers.iter().all(has)
        })
    }

    /// The UIDs of the Pods with an exit whose `NAMESPACE/NAME` starts with `prefix`.
    pub(crate) fn exited_pods(&self, prefix: &str) -> impl Iterator<Item = &str> {
        let all = self.exited.iter();
        all.filter(move |(_, exits)| exits.pod.starts_with(prefix))
            .map(|(uid, _)| uid.as_str())
    }
}

/// A static Pod has another UID than its mirror in the API.
fn uid_on_node(pod: &Value) -> &str {
    let is_named_for_node = name(pod).ends_with(text(pod, "spec.nodeName"));
    match annotation(pod, "kubernetes.io/config.mirror") {
        original if !original.is_empty() && is_named_for_node => original,
        _ => uid(pod),
    }
}
