//! Measures the node and its Pods.
//!
//! Only what the node itself uses counts, so that a full host puts no lab under pressure. Exact
//! figures are expensive. But the node can't use more than its host, so they are only needed when the
//! host's figures would meet a threshold.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use cri::{method, v1};
use kube_api::object;
use sandbox::container::Processes;
use sandbox::disk::{self, Amount, Space};
use serde_json::Value;

use crate::config::resources::{MEMORY, meminfo_bytes, units};
use crate::config::thresholds::{Observations, Pressure, Signal};
use crate::context::Context;
use crate::volumes;

/// Where the runtime keeps images and writable layers, below the node's root.
const IMAGE_DIR: &str = "var/lib/containerd";

#[derive(Default)]
pub(crate) struct Observer {
    /// The most that the node's disk can hold by now, and the host's disk at that moment.
    disks: Option<(Space, Space)>,
}

impl Observer {
    pub(crate) async fn observe(&mut self, context: &Context) -> Observations {
        let thresholds = &context.config.eviction.thresholds;
        let is_close = |observations: &Observations, pressure| {
            let mut own = thresholds
                .iter()
                .filter(|one| one.signal.pressure() == pressure);
            own.any(|threshold| threshold.is_met(observations, true))
        };
        let root = &context.paths.root;
        let host = disk::file_system(root).unwrap_or_default();
        // On a small disk, the host's other users could hide a change that matters.
        let known = self
            .disks
            .filter(|_| disk::chosen_size_bytes(root).is_none());
        let mut space = known.map(|(own, earlier)| Space {
            bytes: grown(own.bytes, earlier.bytes, host.bytes),
            inodes: grown(own.inodes, earlier.inodes, host.inodes),
        });
        if space.is_none_or(|space| is_close(&disks(context, space), Pressure::Disk)) {
            space = measure_disk(root.clone()).await;
        }
        self.disks = space.map(|space| (space, host));
        let mut observations = space.map_or_else(Observations::new, |space| disks(context, space));

        // Mapped files count as available for the host, but as used for a node.
        let free_bytes = meminfo_bytes("MemAvailable").saturating_sub(meminfo_bytes("Mapped"));
        let host_bytes = units(&context.resources.capacity, MEMORY).saturating_sub(free_bytes);
        observations.extend(memory(context, host_bytes, host_bytes));
        if is_close(&observations, Pressure::Memory) {
            let all = pod_stats(context).await;
            let pods = all
                .values()
                .map(|pod| working_set_bytes(pod.memory.as_ref()));
            let node_bytes = Processes::on_node().total().working_set_bytes;
            observations.extend(memory(context, node_bytes, pods.sum()));
        }
        if thresholds.iter().any(|one| one.signal == Signal::Pids) {
            observations.extend(pids().map(|pids| (Signal::Pids, pids)));
        }
        observations
    }
}

/// Assumes that all the growth on the host was the node's.
fn grown(own: Amount, earlier: Amount, host: Amount) -> Amount {
    let used = own
        .used
        .saturating_add(host.used.saturating_sub(earlier.used));
    Amount { used, ..own }
}

async fn measure_disk(root: PathBuf) -> Option<Space> {
    tokio::task::spawn_blocking(move || disk::measure(&root))
        .await
        .ok()
}

/// The kubelet's and the runtime's file systems, which are the node's disk unless one is mounted.
fn disks(context: &Context, own: Space) -> Observations {
    let root = &context.paths.root;
    let space = |dir: &Path| disk::separate_file_system(root, dir).unwrap_or(own);
    let (node, images) = (space(&context.paths.kubelet), space(&root.join(IMAGE_DIR)));
    Observations::from([
        (Signal::NodeBytes, node.bytes),
        (Signal::NodeInodes, node.inodes),
        (Signal::ImageBytes, images.bytes),
        (Signal::ImageInodes, images.inodes),
    ])
}

fn memory(context: &Context, node_bytes: u64, pods_bytes: u64) -> [(Signal, Amount); 2] {
    let total = units(&context.resources.capacity, MEMORY);
    let for_pods = total.saturating_sub(units(&context.config.reservations.reserved, MEMORY));
    let amount = |total, used| Amount { total, used };
    [
        (Signal::Memory, amount(total, node_bytes)),
        (Signal::PodMemory, amount(for_pods, pods_bytes)),
    ]
}

fn pids() -> Option<Amount> {
    let limit = |name| {
        let text = std::fs::read_to_string(format!("/proc/sys/kernel/{name}")).ok()?;
        text.trim().parse::<u64>().ok()
    };
    let entries = std::fs::read_dir("/proc").ok()?.flatten();
    let processes = entries.filter(|one| one.file_name().as_encoded_bytes()[0].is_ascii_digit());
    let threads = processes.flat_map(|process| std::fs::read_dir(process.path().join("task")));
    Some(Amount {
        total: limit("pid_max")?.min(limit("threads-max")?),
        used: threads.flatten().count() as u64,
    })
}

fn working_set_bytes(memory: Option<&v1::MemoryUsage>) -> u64 {
    (memory.and_then(|memory| memory.working_set_bytes)).map_or(0, |bytes| bytes.value)
}

/// What the runtime reports about each running Pod, by UID.
pub(crate) async fn pod_stats(context: &Context) -> HashMap<String, v1::LinuxPodSandboxStats> {
    let request = v1::ListPodSandboxStatsRequest::default();
    let response = context
        .runtime
        .call(method::LIST_POD_SANDBOX_STATS, &request);
    let all = response.await.unwrap_or_default().stats.into_iter();
    all.filter_map(|pod| Some((pod.attributes?.metadata?.uid, pod.linux?)))
        .filter(|(_, stats)| !stats.containers.is_empty())
        .collect()
}

/// How much a Pod uses of one resource.
#[derive(Default)]
pub(crate) struct Usage {
    pub total: u64,
    /// By name.
    pub containers: Vec<(String, u64)>,
}

/// A Pod's use of what `signal` is about.
pub(crate) fn usage(
    context: &Context,
    pod: &Value,
    stats: &v1::LinuxPodSandboxStats,
    signal: Signal,
) -> Usage {
    let paths = &context.paths;
    let measure = |stats: &v1::ContainerStats| {
        let name = stats.attributes.as_ref()?.metadata.as_ref()?.name.clone();
        let layer = stats.writable_layer.clone().unwrap_or_default();
        let used = match signal {
            Signal::Memory | Signal::PodMemory => working_set_bytes(stats.memory.as_ref()),
            Signal::NodeBytes | Signal::ImageBytes => {
                let logs_bytes = volumes::usage_bytes(&paths.log_dir(pod).join(&name));
                layer.used_bytes.unwrap_or_default().value + logs_bytes
            }
            Signal::NodeInodes | Signal::ImageInodes => layer.inodes_used?.value,
            Signal::Pids => return None,
        };
        Some((name, used))
    };
    let containers = Vec::from_iter(stats.containers.iter().filter_map(measure));
    let own = match signal {
        Signal::NodeBytes | Signal::ImageBytes => (object::list(pod, "spec.volumes").iter())
            .map(|spec| volumes::disk_bytes(paths, pod, spec))
            .sum(),
        Signal::Pids => (stats.process.and_then(|one| one.process_count)).map_or(0, |n| n.value),
        _ => 0,
    };
    Usage {
        total: own + containers.iter().map(|(_, used)| used).sum::<u64>(),
        containers,
    }
}
