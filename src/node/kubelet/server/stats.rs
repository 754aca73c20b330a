//! What the node and its containers use: `/metrics/resource` and `/stats/summary`. Both are
//! measured on request. A node's usage is that of all its processes.
//!
//! Source: `pkg/kubelet/metrics/collectors/resource_metrics.go` and the stats API of Kubernetes 1.37.

use cri::{method, v1};
use kube_api::time::rfc3339;
use metrics::{Kind, TextWriter};
use parking_lot::Mutex;
use sandbox::container::{CpuCounter, Processes};
use serde_json::{Value, json};

use crate::{config::resources::meminfo_bytes, context::Context, runtime};

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// One measurement of a node, a Pod or a container.
#[derive(Clone, Copy)]
struct Sample {
    started_ns: i64,
    time_ns: i64,
    cpu_nanos: u64,
    nano_cores: u64,
    memory_bytes: u64,
}

struct Pod {
    metadata: v1::PodSandboxMetadata,
    total: Sample,
    /// The running ones, by name.
    containers: Vec<(String, Sample)>,
}

/// Measures a node.
pub(crate) struct Meter {
    started_ns: i64,
    cpu: Mutex<CpuCounter>,
}

fn now_ns(context: &Context) -> i64 {
    context.clock.now_us().saturating_mul(1000)
}

impl Meter {
    pub(crate) fn new(context: &Context) -> Meter {
        let started_ns = now_ns(context);
        let cpu = Mutex::new(CpuCounter::since(started_ns));
        Meter { started_ns, cpu }
    }

    fn node(&self, context: &Context) -> Sample {
        let mut cpu = self.cpu.lock();
        let (usage, time_ns) = (Processes::on_node().total(), now_ns(context));
        let nano_cores = cpu.sample(time_ns, usage.cpu_nanos);
        Sample {
            started_ns: self.started_ns,
            time_ns,
            cpu_nanos: cpu.total_nanos,
            nano_cores,
            memory_bytes: usage.working_set_bytes,
        }
    }

    /// The text of `/metrics/resource`.
    pub(crate) async fn metrics(&self, context: &Context) -> String {
        let mut out = TextWriter::default();
        let pods = pods(context).await;
        if let Ok(pods) = &pods {
            write_usage(&mut out, self.node(context), pods);
        }
        let help = "[STABLE] 1 if the usage could not be measured, otherwise 0";
        out.family("resource_scrape_error", Kind::Gauge, help);
        out.sample("resource_scrape_error", &[], u8::from(pods.is_err()));
        out.finish()
    }

    /// The document at `/stats/summary`.
    pub(crate) async fn summary(&self, context: &Context) -> Result<Value, String> {
        let pods = pods(context).await.map_err(cri::describe);
        let pods =
            pods.map_err(|why| format!("Internal Error: failed to list pod stats: {why}"))?;
        let sample = self.node(context);
        let mut node = sample.describe("nodeName", json!(context.config.node));
        let available = meminfo_bytes("MemTotal").saturating_sub(sample.memory_bytes);
        node["memory"]["availableBytes"] = available.into();
        let pods = pods.iter().map(|pod| {
            let own = &pod.metadata;
            let reference = json!({"name": own.name, "namespace": own.namespace, "uid": own.uid});
            let mut stats = pod.total.describe("podRef", reference);
            let containers = pod.containers.iter();
            let containers = containers.map(|(name, sample)| sample.describe("name", json!(name)));
            stats["containers"] = containers.collect();
            stats
        });
        Ok(json!({"node": node, "pods": Value::from_iter(pods)}))
    }
}

impl Sample {
    /// `None` if the container doesn't run.
    fn from_runtime(
        started_ns: i64,
        cpu: Option<v1::CpuUsage>,
        memory: Option<v1::MemoryUsage>,
    ) -> Option<Sample> {
        let cpu = cpu?;
        Some(Sample {
            started_ns,
            time_ns: cpu.timestamp,
            cpu_nanos: cpu.usage_core_nano_seconds?.value,
            nano_cores: cpu.usage_nano_cores.unwrap_or_default().value,
            memory_bytes: memory?.working_set_bytes?.value,
        })
    }

    /// Its entry in the summary, with one more field that names it.
    fn describe(self, field: &str, name: Value) -> Value {
        let (time, bytes) = (rfc3339(self.time_ns / NANOS_PER_SECOND), self.memory_bytes);
        json!({field: name, "startTime": rfc3339(self.started_ns / NANOS_PER_SECOND),
            "cpu": {"time": time, "usageNanoCores": self.nano_cores,
                "usageCoreNanoSeconds": self.cpu_nanos},
            "memory": {"time": time, "usageBytes": bytes, "workingSetBytes": bytes,
                "rssBytes": bytes}})
    }
}

/// The Pods that have a running container.
async fn pods(context: &Context) -> cri::Result<Vec<Pod>> {
    let (client, request) = (&context.runtime, v1::ListPodSandboxStatsRequest::default());
    let all = client
        .call(method::LIST_POD_SANDBOX_STATS, &request)
        .await?;
    let (sandboxes, containers) = runtime::list(client, None).await?;
    let container = |stats: v1::ContainerStats| {
        let own = stats.attributes?;
        let created_ns = containers.iter().find(|one| one.id == own.id)?.created_at;
        let sample = Sample::from_runtime(created_ns, stats.cpu, stats.memory)?;
        Some((own.metadata?.name, sample))
    };
    let pod = |stats: v1::PodSandboxStats| {
        let (own, linux) = (stats.attributes?, stats.linux?);
        let created_ns = sandboxes.iter().find(|one| one.id == own.id)?.created_at;
        let pod = Pod {
            metadata: own.metadata?,
            total: Sample::from_runtime(created_ns, linux.cpu, linux.memory)?,
            containers: linux.containers.into_iter().filter_map(container).collect(),
        };
        (!pod.containers.is_empty()).then_some(pod)
    };
    Ok(all.stats.into_iter().filter_map(pod).collect())
}

fn write_usage(out: &mut TextWriter, node: Sample, pods: &[Pod]) {
    let (mut of_containers, mut of_pods) = (Vec::new(), Vec::new());
    for pod in pods {
        let own = &pod.metadata;
        let labels = [("namespace", &*own.namespace), ("pod", &*own.name)];
        of_pods.push((labels.to_vec(), pod.total));
        for (name, sample) in &pod.containers {
            let labels = vec![("container", name.as_str()), labels[0], labels[1]];
            of_containers.push((labels, *sample));
        }
    }
    for (subject, samples) in [
        ("container", of_containers),
        ("node", vec![(Vec::new(), node)]),
        ("pod", of_pods),
    ] {
        let mut family = |name: &str, kind: Kind, help: &str, value: fn(&Sample) -> f64| {
            let name = format!("{subject}_{name}");
            out.family(&name, kind, &format!("[STABLE] The {subject}'s {help}"));
            for (labels, sample) in &samples {
                let time_ms = sample.time_ns / 1_000_000;
                out.sample(&name, labels, format!("{} {time_ms}", value(sample)));
            }
        };
        let help = "CPU time so far, in core-seconds";
        family("cpu_usage_seconds_total", Kind::Counter, help, |sample| {
            sample.cpu_nanos as f64 / 1e9
        });
        let help = "memory in use, in bytes";
        family("memory_working_set_bytes", Kind::Gauge, help, |sample| {
            sample.memory_bytes as f64
        });
        if subject == "container" {
            let help = "start, in seconds since the Unix epoch";
            family("start_time_seconds", Kind::Gauge, help, |sample| {
                sample.started_ns as f64 / 1e9
            });
        }
    }
}
