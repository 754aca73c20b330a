//! The load of the benchmark `control-plane`. It runs on a control plane, fills the cluster with
//! simulated nodes and Pods, and measures the API server, the scheduler and etcd.

mod cluster;
mod usage;

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::Result;
use cluster::Cluster;
use usage::Processes;

const MAX_NODES: u32 = 5000;
const PODS_PER_NODE: u32 = 110;
const LIST_SAMPLES: usize = 5;
const WATCH_SAMPLES: u32 = 200;

/// How many nodes and Pods to create.
#[derive(Debug, Clone, Copy, Serialize, clap::Args)]
pub(crate) struct Size {
    /// Number of simulated nodes
    #[arg(long, default_value_t = 500)]
    pub(crate) nodes: u32,
    /// Number of Pods to schedule
    #[arg(long, default_value_t = 5000)]
    pub(crate) pods: u32,
}

impl Size {
    /// Fails if there are too many nodes, too few Pods to measure, or more than fit.
    pub(crate) fn validated(self) -> Result<Self> {
        let Self { nodes, pods } = self;
        if !(1..=MAX_NODES).contains(&nodes) {
            return Err(format!("expected 1 to {MAX_NODES} nodes").into());
        }
        // Leave room for the Pod with which `measure` waits for the scheduler.
        let most = nodes * PODS_PER_NODE - 1;
        if !(10..=most).contains(&pods) {
            return Err(format!("expected 10 to {most} Pods for this many nodes").into());
        }
        Ok(self)
    }
}

/// An amount for each program.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct ByProgram {
    pub(crate) apiserver: f64,
    pub(crate) scheduler: f64,
    pub(crate) etcd: f64,
}

impl ByProgram {
    /// The sum for the programs that are compared.
    pub(crate) fn without_etcd(self) -> f64 {
        self.apiserver + self.scheduler
    }
}

/// The result of one run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Measurement {
    /// The API server's.
    pub(crate) version: String,
    /// From sending the first Pod until the last one has reached its node.
    pub(crate) pods_per_second: f64,
    /// To create, schedule and deliver a Pod, and to record its Event.
    pub(crate) cpu_per_pod_ms: ByProgram,
    /// The same without etcd, for the first tenth of the Pods.
    pub(crate) first_tenth_cpu_per_pod_ms: f64,
    pub(crate) last_tenth_cpu_per_pod_ms: f64,
    /// The median time to list all Pods.
    pub(crate) list_json_ms: f64,
    pub(crate) list_protobuf_ms: f64,
    /// The same for one node's Pods.
    pub(crate) list_node_ms: f64,
    /// From sending a change to a Pod until its node sees it.
    pub(crate) watch_median_ms: f64,
    pub(crate) watch_p99_ms: f64,
    /// The largest resident set since the program started.
    pub(crate) peak_memory_mib: ByProgram,
}

/// Prints a [`Measurement`] as JSON.
pub(crate) fn run(size: Size) -> Result<()> {
    // The load must never reach a real cluster. On a lab's node, process 1 is kubedrill.
    if !std::fs::read_link("/proc/1/exe").is_ok_and(|init| init == mirror::program("init")) {
        return Err("only the benchmark `control-plane` runs this".into());
    }
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let measurement = runtime.enable_all().build()?.block_on(measure(size))?;
    println!("{}", serde_json::to_string(&measurement)?);
    Ok(())
}

async fn measure(Size { nodes, pods }: Size) -> Result<Measurement> {
    let mut cluster = Cluster::create(nodes).await?;
    cluster.schedule(pods..pods + 1).await?;
    cluster.await_events(1).await?;
    let processes = Processes::find()?;

    let (tenth, mut took) = (pods / 10, Duration::ZERO);
    let mut cpu_ms = vec![processes.cpu_ms()?];
    for numbers in [0..tenth, tenth..pods - tenth, pods - tenth..pods] {
        let begun = Instant::now();
        cluster.schedule(numbers.clone()).await?;
        took += begun.elapsed();
        cluster.await_events(numbers.len()).await?;
        cpu_ms.push(processes.cpu_ms()?);
    }
    let per_pod = |from: usize, to: usize, pods: u32| ByProgram {
        apiserver: (cpu_ms[to].apiserver - cpu_ms[from].apiserver) / f64::from(pods),
        scheduler: (cpu_ms[to].scheduler - cpu_ms[from].scheduler) / f64::from(pods),
        etcd: (cpu_ms[to].etcd - cpu_ms[from].etcd) / f64::from(pods),
    };

    let mut delays = Vec::new();
    for number in 0..WATCH_SAMPLES.min(pods) {
        delays.push(cluster.time_change(number).await?);
    }
    let (json, protobuf) = ("application/json", kube_api::protobuf::MEDIA_TYPE);
    Ok(Measurement {
        version: cluster.version().await?,
        pods_per_second: f64::from(pods) / took.as_secs_f64(),
        cpu_per_pod_ms: per_pod(0, 3, pods),
        first_tenth_cpu_per_pod_ms: per_pod(0, 1, tenth).without_etcd(),
        last_tenth_cpu_per_pod_ms: per_pod(2, 3, tenth).without_etcd(),
        list_json_ms: list_ms(&cluster, None, json).await?,
        list_protobuf_ms: list_ms(&cluster, None, protobuf).await?,
        list_node_ms: list_ms(&cluster, Some(0), json).await?,
        watch_median_ms: percentile_ms(&mut delays, 50),
        watch_p99_ms: percentile_ms(&mut delays, 99),
        peak_memory_mib: processes.peak_memory_mib()?,
    })
}

async fn list_ms(cluster: &Cluster, node: Option<u32>, media_type: &str) -> Result<f64> {
    let mut times = Vec::new();
    for _ in 0..LIST_SAMPLES {
        times.push(cluster.time_list(node, media_type).await?);
    }
    Ok(percentile_ms(&mut times, 50))
}

fn percentile_ms(times: &mut [Duration], percent: usize) -> f64 {
    times.sort();
    times[(times.len() * percent).div_ceil(100) - 1].as_secs_f64() * 1000.0
}
