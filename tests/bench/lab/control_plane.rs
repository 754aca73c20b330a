//! Measures the API server and the scheduler, beside upstream's.

use std::{
    env,
    path::{Path, PathBuf},
};

use serde::Serialize;

use crate::{
    Kubedrill, Result, Shell,
    load::{Measurement, Size},
    output,
};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    size: Size,
    /// Compare with the programs in this directory, as for `kubedrill start --control-plane`
    #[arg(long, value_name = "DIR")]
    upstream: Option<PathBuf>,
    /// Print every run as JSON, instead of the medians
    #[arg(long)]
    json: bool,
}

/// The runs of both control planes.
#[derive(Serialize)]
struct Comparison {
    #[serde(flatten)]
    size: Size,
    kubedrill: Vec<Measurement>,
    /// Empty if ours was measured alone.
    upstream: Vec<Measurement>,
}

type Figure = fn(&Measurement) -> f64;

const ROWS: &[(&str, Figure)] = &[
    ("Pods scheduled per second", |run| run.pods_per_second),
    ("CPU per Pod, ms", |run| run.cpu_per_pod_ms.without_etcd()),
    ("  API server", |run| run.cpu_per_pod_ms.apiserver),
    ("  scheduler", |run| run.cpu_per_pod_ms.scheduler),
    ("  last tenth / first tenth", |run| {
        run.last_tenth_cpu_per_pod_ms / run.first_tenth_cpu_per_pod_ms
    }),
    ("list all Pods as JSON, ms", |run| run.list_json_ms),
    ("list all Pods as protobuf, ms", |run| run.list_protobuf_ms),
    ("list one node's Pods, ms", |run| run.list_node_ms),
    ("change to watch event, ms", |run| run.watch_median_ms),
    ("  99th percentile", |run| run.watch_p99_ms),
    ("peak memory, MiB", |run| run.peak_memory_mib.without_etcd()),
    ("  API server", |run| run.peak_memory_mib.apiserver),
    ("  scheduler", |run| run.peak_memory_mib.scheduler),
    ("etcd's CPU per Pod, ms", |run| run.cpu_per_pod_ms.etcd),
    ("etcd's peak memory, MiB", |run| run.peak_memory_mib.etcd),
];

pub(crate) fn run(kubedrill: &Kubedrill, args: &Args, runs: usize) -> Result<()> {
    let size = args.size.validated()?;
    let mut result = Comparison {
        size,
        kubedrill: Vec::new(),
        upstream: Vec::new(),
    };
    for run in 1..=runs {
        let measure = |name, upstream| {
            eprintln!("Run {run} of {runs}: {name}");
            measure(kubedrill, size, upstream)
        };
        result.kubedrill.push(measure("kubedrill", None)?);
        if let Some(dir) = args.upstream.as_deref() {
            result.upstream.push(measure("upstream", Some(dir))?);
        }
    }
    match args.json {
        true => println!("{}", serde_json::to_string_pretty(&result)?),
        false => print!("{}", table(&result)),
    }
    Ok(())
}

/// Measures a new cluster once: with the programs in `upstream`, or else with ours. Both use our etcd.
fn measure(kubedrill: &Kubedrill, size: Size, upstream: Option<&Path>) -> Result<Measurement> {
    let mut start = kubedrill.start(&kubedrill.empty_lab("workers = 0, system_addons = false")?);
    if let Some(dir) = upstream {
        start.arg("--control-plane").arg(dir);
    }
    let mut shell = Shell::open(start)?;
    let prepare = include_str!("control-plane.sh");
    shell.run(&format!("IS_UPSTREAM={}\n{prepare}", upstream.is_some()))?;
    let mut copy = kubedrill.command(["cp"]);
    output(
        copy.arg(env::current_exe()?)
            .arg("controlplane:/root/bench"),
    )?;
    // Each simulated node has a connection.
    let Size { nodes, pods } = size;
    let load = format!("ulimit -n hard && /root/bench load --nodes={nodes} --pods={pods}");
    Ok(serde_json::from_str(&shell.run(&load)?)?)
}

/// The medians. The spread is the range of the runs as a share of their median.
fn table(result: &Comparison) -> String {
    let line = |name: &str, cells: [&str; 5]| {
        let [ours, our_spread, theirs, their_spread, ratio] = cells;
        let mut line = format!("{name:<30} {ours:>10} {our_spread:>7}");
        if !result.upstream.is_empty() {
            line += &format!(" {theirs:>10} {their_spread:>7} {ratio:>7}");
        }
        line.trim_end().to_owned() + "\n"
    };
    let sides = [&result.kubedrill, &result.upstream];
    let [ours, theirs] = sides.map(|runs| runs.first().map_or("", |run| &run.version));
    let mut text = line("", ["KUBEDRILL", "SPREAD", "UPSTREAM", "SPREAD", "RATIO"]);
    text += &line("version", [ours, "", theirs, "", ""]);
    for (name, figure) in ROWS {
        let [ours, theirs] = sides.map(|runs| summary(runs.iter().map(figure).collect()));
        let cells = [
            number(ours.0),
            percent(ours.1),
            number(theirs.0),
            percent(theirs.1),
            number(ours.0 / theirs.0),
        ];
        text += &line(name, cells.each_ref().map(String::as_str));
    }
    text
}

/// The median and the spread; NaN without values.
fn summary(mut values: Vec<f64>) -> (f64, f64) {
    values.sort_by(f64::total_cmp);
    let Some(last) = values.len().checked_sub(1) else {
        return (f64::NAN, f64::NAN);
    };
    let median = values[last / 2].midpoint(values[last.div_ceil(2)]);
    (median, (values[last] - values[0]) / median)
}

/// A run with a few Pods may use too little CPU time to divide by.
fn number(value: f64) -> String {
    match value {
        _ if !value.is_finite() => "-".into(),
        ..10.0 => format!("{value:.2}"),
        ..100.0 => format!("{value:.1}"),
        _ => format!("{value:.0}"),
    }
}

fn percent(share: f64) -> String {
    match share.is_finite() {
        true => format!("{:.0}%", share * 100.0),
        false => "-".into(),
    }
}
