//! `/metrics`, in Prometheus' text format and with Kubernetes' metric names. Metrics without a
//! value are omitted.

use std::fmt::Write as _;

use futures_util::future::join_all;

use super::Context;

/// Clock ticks per second in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

/// The whole text.
pub async fn metrics(context: &Context) -> String {
    let mut out = String::new();
    let version = component::version();
    let minor = version.release.minor;
    family(
        &mut out,
        "kubernetes_build_info",
        "Always 1; the labels give the server's version.",
    );
    // Writing to a String cannot fail.
    let _ = writeln!(
        out,
        "kubernetes_build_info{{git_version=\"{version}\",major=\"1\",minor=\"{minor}\"}} 1"
    );
    family(
        &mut out,
        "apiserver_storage_objects",
        "Number of stored objects by resource; -1 if etcd did not respond.",
    );
    for (name, count) in stored_object_counts(context).await {
        let _ = writeln!(
            out,
            "apiserver_storage_objects{{resource=\"{name}\"}} {count}"
        );
    }
    process(&mut out);
    out
}

fn family(out: &mut String, name: &str, about: &str) {
    // Writing to a String cannot fail.
    let _ = writeln!(out, "# HELP {name} {about}\n# TYPE {name} gauge");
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
fn process(out: &mut String) {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let started = start_time(&read("/proc/self/stat"), &read("/proc/stat"));
    let status = read("/proc/self/status");
    let bytes = |name: &str| -> Option<f64> {
        let line = status.lines().find_map(|line| line.strip_prefix(name))?;
        let kib = line.trim().trim_end_matches(" kB");
        Some(kib.parse::<f64>().ok()? * 1024.0)
    };
    let open = std::fs::read_dir("/proc/self/fd").map(Iterator::count).ok();
    for (name, about, value) in [
        (
            "process_open_fds",
            "Open file descriptors.",
            open.map(|n| n as f64),
        ),
        (
            "process_resident_memory_bytes",
            "Resident memory, in bytes.",
            bytes("VmRSS:"),
        ),
        (
            "process_start_time_seconds",
            "Process start time, in seconds since the Unix epoch.",
            started,
        ),
        (
            "process_virtual_memory_bytes",
            "Virtual memory, in bytes.",
            bytes("VmSize:"),
        ),
    ] {
        if let Some(value) = value {
            family(out, name, about);
            // Writing to a String cannot fail.
            let _ = writeln!(out, "{name} {value}");
        }
    }
}

/// The process's start time, from its `stat` file and the system's boot time.
fn start_time(own: &str, system: &str) -> Option<f64> {
    // The second field is the program's name, which may hold anything.
    let (_, rest) = own.rsplit_once(')')?;
    let ticks: f64 = rest.split_whitespace().nth(19)?.parse().ok()?;
    let boot = system
        .lines()
        .find_map(|line| line.strip_prefix("btime "))?;
    Some(boot.trim().parse::<f64>().ok()? + ticks / TICKS_PER_SECOND)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_time_is_relative_to_the_boot_time() {
        let own = "7 (a ) b) S 1 7 7 0 -1 4 1 2 3 4 5 6 7 8 20 0 3 0 2500 99 88";
        assert_eq!(
            start_time(own, "cpu 1\nbtime 1700000000\n"),
            Some(1_700_000_025.0)
        );
        assert_eq!(start_time(own, "cpu 1\n"), None);
    }

    #[test]
    fn every_metric_has_a_value() {
        let mut out = String::new();
        process(&mut out);
        let names = |start: &str| out.lines().filter(|line| line.starts_with(start)).count();
        assert!(names("# HELP") >= 4, "{out}");
        assert_eq!(names("# HELP"), names("process_"), "{out}");
    }
}
