//! `/metrics`, in Prometheus' text format and with Kubernetes' metric names. Metrics without a
//! value are omitted.

use futures_util::future::join_all;
use metrics::{Kind, Process, TextWriter};

use super::Context;

/// The whole text.
pub(crate) async fn metrics(context: &Context) -> String {
    let mut out = TextWriter::default();
    let version = component::version();
    let (git_version, minor) = (version.to_string(), version.release.minor.to_string());
    let name = "kubernetes_build_info";
    out.family(
        name,
        Kind::Gauge,
        "Always 1; the labels give the server's version.",
    );
    let labels = [
        ("git_version", &*git_version),
        ("major", "1"),
        ("minor", &minor),
    ];
    out.sample(name, &labels, 1);
    let name = "apiserver_storage_objects";
    let help = "Number of stored objects by resource; -1 if etcd did not respond.";
    out.family(name, Kind::Gauge, help);
    for (resource, count) in stored_object_counts(context).await {
        out.sample(name, &[("resource", &resource)], count);
    }
    process(&mut out);
    out.finish()
}

/// The number of objects of every stored resource, by name.
async fn stored_object_counts(context: &Context) -> Vec<(String, i64)> {
    let resources = context.app.kinds.current().stored();
    let counted = resources.iter().map(|resource| async {
        let count = context.app.etcd.count(&resource.key_prefix("")).await;
        (resource.qualified(), count.unwrap_or(-1))
    });
    let mut counted = join_all(counted).await;
    counted.sort();
    counted
}

/// Adds the process metrics that `/proc` provides.
fn process(out: &mut TextWriter) {
    let process = Process::read();
    for (name, about, value) in [
        (
            "process_open_fds",
            "Open file descriptors.",
            process.open_fds.map(|n| n as f64),
        ),
        (
            "process_resident_memory_bytes",
            "Resident memory, in bytes.",
            process.resident_bytes.map(|n| n as f64),
        ),
        (
            "process_start_time_seconds",
            "Process start time, in seconds since the Unix epoch.",
            process.start_time.map(|time| time.as_secs_f64()),
        ),
        (
            "process_virtual_memory_bytes",
            "Virtual memory, in bytes.",
            process.virtual_bytes.map(|n| n as f64),
        ),
    ] {
        if let Some(value) = value {
            out.family(name, Kind::Gauge, about);
            out.sample(name, &[], value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_metric_has_a_value() {
        let mut out = TextWriter::default();
        process(&mut out);
        let out = out.finish();
        let names = |start: &str| out.lines().filter(|line| line.starts_with(start)).count();
        assert!(names("# HELP") >= 4, "{out}");
        assert_eq!(names("# HELP"), names("process_"), "{out}");
    }
}
