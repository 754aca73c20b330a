//! The CPU, memory and disk usage of containers and Pods.

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use cri::Result;
use cri::v1::*;
use sandbox::container::{CpuCounter, Processes, Usage};

use crate::records::{Container, Pod, has_labels, now_nanos};
use crate::state::Runtime;
use crate::{containers, images, spec};

fn number(value: u64) -> Option<UInt64Value> {
    Some(UInt64Value { value })
}

fn cpu(usage: Usage, nano_cores: u64) -> CpuUsage {
    CpuUsage {
        timestamp: now_nanos(),
        usage_core_nano_seconds: number(usage.cpu_nanos),
        usage_nano_cores: number(nano_cores),
    }
}

fn memory(usage: Usage, limit_bytes: u64) -> MemoryUsage {
    let used = number(usage.working_set_bytes);
    MemoryUsage {
        timestamp: now_nanos(),
        working_set_bytes: used,
        available_bytes: number(limit_bytes.saturating_sub(usage.working_set_bytes)),
        usage_bytes: used,
        rss_bytes: number(usage.memory_bytes),
    }
}

/// The bytes and inodes below a directory.
fn disk_usage(dir: PathBuf) -> (u64, u64) {
    let (mut bytes, mut inodes, mut pending) = (0, 0, vec![dir]);
    while let Some(dir) = pending.pop() {
        for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
            let Ok(metadata) = entry.metadata() else {
                continue;
            };
            bytes += metadata.blocks() * 512;
            inodes += 1;
            if metadata.is_dir() {
                pending.push(entry.path());
            }
        }
    }
    (bytes, inodes)
}

/// Returns the average CPU use since the previous sample, in billionths of a core.
fn sample_cpu(runtime: &Runtime, container: &Container, usage: &mut Usage) -> u64 {
    let mut samples = runtime.cpu_samples.lock();
    let counter = samples
        .entry(container.id().to_owned())
        .or_insert(CpuCounter::since(container.status.started_at));
    let nano_cores = counter.sample(now_nanos(), usage.cpu_nanos);
    usage.cpu_nanos = counter.total_nanos;
    nano_cores
}

fn measure(
    runtime: &Runtime,
    processes: &Processes,
    container: &Container,
) -> (ContainerStats, Usage) {
    let status = container.status.clone();
    let mut usage = runtime
        .tasks
        .open(&status.id)
        .ok()
        .and_then(|task| processes.usage(&task));
    let nano_cores = usage
        .as_mut()
        .map_or(0, |usage| sample_cpu(runtime, container, usage));
    let limit_bytes = spec::limits(status.resources.as_ref()).memory_bytes;
    let stats = ContainerStats {
        cpu: usage.map(|usage| cpu(usage, nano_cores)),
        memory: usage.map(|usage| memory(usage, limit_bytes)),
        writable_layer: Some(images::fs_usage(
            runtime,
            disk_usage(runtime.containers.dir(&status.id)),
        )),
        attributes: Some(ContainerAttributes {
            id: status.id,
            metadata: status.metadata,
            labels: status.labels,
            annotations: status.annotations,
        }),
    };
    (stats, usage.unwrap_or_default())
}

fn measure_pod(runtime: &Runtime, processes: &Processes, pod: &Pod) -> PodSandboxStats {
    let (mut total, mut nano_cores, mut containers) = (Usage::default(), 0, Vec::new());
    for container in runtime.containers_of(&pod.id) {
        let (stats, usage) = measure(runtime, processes, &container);
        total.cpu_nanos += runtime
            .cpu_samples
            .lock()
            .get(container.id())
            .map_or(0, |counter| counter.total_nanos);
        total.memory_bytes += usage.memory_bytes;
        total.working_set_bytes += usage.working_set_bytes;
        total.processes += usage.processes;
        let cores = stats
            .cpu
            .and_then(|cpu| cpu.usage_nano_cores)
            .unwrap_or_default()
            .value;
        nano_cores = cores.saturating_add(nano_cores);
        containers.push(stats);
    }
    PodSandboxStats {
        attributes: Some(PodSandboxAttributes {
            id: pod.id.clone(),
            metadata: pod.config.metadata.clone(),
            labels: pod.config.labels.clone(),
            annotations: pod.config.annotations.clone(),
        }),
        linux: Some(LinuxPodSandboxStats {
            cpu: Some(cpu(total, nano_cores)),
            memory: Some(memory(total, 0)),
            process: Some(ProcessUsage {
                timestamp: now_nanos(),
                process_count: number(total.processes),
            }),
            containers,
        }),
    }
}

pub(crate) fn container(runtime: &Runtime, request: Id) -> Result<ContainerStatsResponse> {
    let container = runtime.containers.get(&request.id)?;
    Ok(ContainerStatsResponse {
        stats: Some(measure(runtime, &Processes::on_node(), &container).0),
    })
}

pub(crate) fn list_containers(
    runtime: &Runtime,
    request: ListContainerStatsRequest,
) -> Result<ListContainerStatsResponse> {
    let ContainerStatsFilter {
        id,
        pod_sandbox_id,
        label_selector,
    } = request.filter.unwrap_or_default();
    let containers = containers::select(
        runtime,
        &ContainerFilter {
            id,
            pod_sandbox_id,
            label_selector,
            state: None,
        },
    );
    let processes = Processes::on_node();
    let stats = containers
        .iter()
        .map(|container| measure(runtime, &processes, container).0)
        .collect();
    Ok(ListContainerStatsResponse { stats })
}

pub(crate) fn pod(runtime: &Runtime, request: Id) -> Result<PodSandboxStatsResponse> {
    let pod = runtime.pods.get(&request.id)?;
    runtime.require_ready(&pod)?;
    Ok(PodSandboxStatsResponse {
        stats: Some(measure_pod(runtime, &Processes::on_node(), &pod)),
    })
}

pub(crate) fn list_pods(
    runtime: &Runtime,
    request: ListPodSandboxStatsRequest,
) -> Result<ListPodSandboxStatsResponse> {
    let filter = request.filter.unwrap_or_default();
    let mut pods = runtime.pods.list();
    pods.retain(|pod| {
        pod.id.starts_with(&filter.id)
            && has_labels(&pod.config.labels, &filter.label_selector)
            && runtime.is_ready(pod)
    });
    let processes = Processes::on_node();
    let stats = pods
        .iter()
        .map(|pod| measure_pod(runtime, &processes, pod))
        .collect();
    Ok(ListPodSandboxStatsResponse { stats })
}
