//! The load of `kubedrill bench --control-plane`. It runs on a control plane, fills the cluster with
//! simulated nodes and Pods, and measures the API server, the scheduler and etcd.
#![forbid(unsafe_code)]

mod cluster;
mod usage;

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use cluster::Cluster;
use usage::Processes;

/// The argument that makes kubedrill run as this program.
pub const SUBCOMMAND: &str = "control-plane-load";

const MAX_NODES: u32 = 5000;
const PODS_PER_NODE: u32 = 110;
const LIST_SAMPLES: usize = 5;
const WATCH_SAMPLES: u32 = 200;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// How many nodes and Pods to create.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Size {
    nodes: u32,
    pods: u32,
}

impl Size {
    /// # Errors
    /// There are too many nodes, too few Pods to measure, or more than fit.
    pub fn new(nodes: u32, pods: u32) -> std::result::Result<Self, String> {
        if !(1..=MAX_NODES).contains(&nodes) {
            return Err(format!("expected 1 to {MAX_NODES} nodes"));
        }
        // One more Pod shows that the scheduler is ready.
        let most = nodes * PODS_PER_NODE - 1;
        if !(10..=most).contains(&pods) {
            return Err(format!("expected 10 to {most} Pods for this many nodes"));
        }
        Ok(Self { nodes, pods })
    }

    /// The arguments for [`run`].
    pub fn args(self) -> [String; 2] {
        [self.nodes, self.pods].map(|number| number.to_string())
    }
}

/// An amount for each program.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ByProgram {
    pub apiserver: f64,
    pub scheduler: f64,
    pub etcd: f64,
}

impl ByProgram {
    /// The sum for the programs that are compared.
    pub fn without_etcd(self) -> f64 {
        self.apiserver + self.scheduler
    }
}

/// The result of one run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Measurement {
    /// The API server's.
    pub version: String,
    /// From sending the first Pod until the last one has reached its node.
    pub pods_per_second: f64,
    /// To create, schedule and deliver a Pod, and to record its Event.
    pub cpu_per_pod_ms: ByProgram,
    /// The same without etcd, for the first tenth of the Pods.
    pub first_tenth_cpu_per_pod_ms: f64,
    pub last_tenth_cpu_per_pod_ms: f64,
    /// The median time to list all Pods.
    pub list_json_ms: f64,
    pub list_protobuf_ms: f64,
    /// The same for one node's Pods.
    pub list_node_ms: f64,
    /// From sending a change to a Pod until its node sees it.
    pub watch_median_ms: f64,
    pub watch_p99_ms: f64,
    /// The largest resident set since the program started.
    pub peak_memory_mib: ByProgram,
}

/// Prints a [`Measurement`] as JSON. The arguments are the numbers of nodes and Pods.
///
/// # Errors
/// A request failed, or the control plane stopped making progress.
pub fn run(args: &[String]) -> std::result::Result<u8, String> {
    let measured = || -> Result<String> {
        let [nodes, pods] = args else {
            return Err("only `kubedrill bench --control-plane` runs this".into());
        };
        let size = Size::new(nodes.parse()?, pods.parse()?)?;
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let measurement = runtime.enable_all().build()?.block_on(measure(size))?;
        Ok(serde_json::to_string(&measurement)?)
    };
    println!("{}", measured().map_err(|error| error.to_string())?);
    Ok(0)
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
