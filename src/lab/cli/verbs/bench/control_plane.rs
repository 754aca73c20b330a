//! `bench --control-plane`: measures the API server and the scheduler, beside upstream's.

use engine::bench::{self, Comparison, Measurement, Size};

use crate::{
    args::{Bench, Format},
    error::{Error, status},
    events, render,
};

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

pub fn run(args: &Bench) -> Result<u8, Error> {
    let size = Size::new(args.nodes, args.pods).map_err(Error::Usage)?;
    let mut result = Comparison {
        size,
        kubedrill: Vec::new(),
        upstream: Vec::new(),
    };
    let runs = args.runs.max(1);
    for run in 1..=runs {
        let measure = |name, upstream| {
            eprintln!("Run {run} of {runs}: {name}");
            events::with_progress("running", |on_event| {
                bench::measure(size, upstream, on_event)
            })
        };
        result.kubedrill.push(measure("kubedrill", None)?);
        if let Some(dir) = args.upstream.as_deref() {
            result.upstream.push(measure("upstream", Some(dir))?);
        }
    }
    match args.format {
        Format::Json => println!("{}", render::json(&result)?.trim_end()),
        Format::Text => print!("{}", table(&result)),
    }
    Ok(status::DONE)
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
