//! The resource usage of this process, from `/proc`.

use std::{fs, time::Duration};

/// What `/proc` says about this process. A field is `None` if it can't be read.
#[derive(Clone, Copy, Debug)]
pub struct Process {
    /// Since the Unix epoch.
    pub start_time: Option<Duration>,
    /// User and system time.
    pub cpu_time: Option<Duration>,
    /// The number of open file descriptors.
    pub open_fds: Option<u64>,
    /// The soft limit on them.
    pub max_fds: Option<u64>,
    /// Resident memory.
    pub resident_bytes: Option<u64>,
    /// Virtual memory.
    pub virtual_bytes: Option<u64>,
}

impl Process {
    /// Takes a sample.
    pub fn read() -> Self {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        let times = times(&read("/proc/self/stat"), &read("/proc/stat"));
        let status = read("/proc/self/status");
        let fds = fs::read_dir("/proc/self/fd").ok();
        Self {
            start_time: times.map(|(start, _)| start),
            cpu_time: times.map(|(_, cpu)| cpu),
            open_fds: fds.map(|fds| fds.count() as u64),
            max_fds: number_after(&read("/proc/self/limits"), "Max open files"),
            resident_bytes: number_after(&status, "VmRSS:").map(|kib| kib * 1024),
            virtual_bytes: number_after(&status, "VmSize:").map(|kib| kib * 1024),
        }
    }
}

/// The first number on the line that starts with `label`.
fn number_after(text: &str, label: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// The start time and the CPU time, from the `stat` files of the process and the system.
fn times(process: &str, system: &str) -> Option<(Duration, Duration)> {
    // The parenthesised program name may contain anything.
    let fields: Vec<&str> = process.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |at: usize| {
        Some(Duration::from_millis(
            10 * fields.get(at)?.parse::<u64>().ok()?,
        ))
    };
    let boot = Duration::from_secs(number_after(system, "btime ")?);
    Some((boot + ticks(19)?, ticks(11)? + ticks(12)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_time_counts_from_boot() {
        let stat = "7 (a ) (b) c) S 1 7 7 0 -1 4194560 100 0 0 0 150 50 0 0 20 0 4 0 1250 1 2";
        let system = "cpu 1 2 3\nbtime 1000\nprocesses 5\n";
        let expected = (Duration::from_millis(1_012_500), Duration::from_secs(2));
        assert_eq!(times(stat, system), Some(expected));
        assert_eq!(times("", system), None);
        assert_eq!(times(stat, ""), None);
    }

    #[test]
    fn the_soft_limit_is_read() {
        let limits = "Limit  Soft Limit  Hard Limit  Units\nMax open files  1024  524288  files\n";
        assert_eq!(number_after(limits, "Max open files"), Some(1024));
    }
}
