//! Decides when to measure a lab. That is slow, but the usage of the whole host is quick to read, and
//! the lab can't grow without it.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

/// Others may free as much as the lab takes, so it is measured after this time in any case.
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// The time until the next measurement of memory, or of disk space.
pub(super) struct Schedule {
    deadline: Instant,
    host_bytes: u64,
    /// How much more the host's usage may grow.
    spare_bytes: u64,
}

impl Schedule {
    /// `host_bytes` is from before the last measurement, which found `used_bytes`.
    pub(crate) fn new(host_bytes: u64, used_bytes: u64, limit_bytes: Option<u64>) -> Self {
        Self {
            deadline: Instant::now() + MAX_INTERVAL,
            host_bytes,
            spare_bytes: limit_bytes.unwrap_or(u64::MAX).saturating_sub(used_bytes),
        }
    }

    pub(crate) fn is_due(&mut self, host_bytes: u64, now: Instant) -> bool {
        let grown_bytes = host_bytes.saturating_sub(self.host_bytes);
        self.host_bytes = host_bytes;
        self.spare_bytes = self.spare_bytes.saturating_sub(grown_bytes);
        self.spare_bytes == 0 || now >= self.deadline
    }
}

/// The host's memory in processes, tmpfs and ramfs.
pub(super) fn host_memory_bytes() -> u64 {
    let kib = |line: &str| -> Option<u64> {
        let (name, value) = line.split_once(':')?;
        let counts = matches!(name, "AnonPages" | "PageTables" | "Shmem" | "Unevictable");
        counts.then(|| value.split_whitespace().next()?.parse().ok())?
    };
    let text = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    text.lines().filter_map(kib).sum::<u64>() * 1024
}

/// The space in use on the file system with `path`.
pub(super) fn host_disk_bytes(path: &Path) -> u64 {
    sandbox::disk::file_system(path).map_or(0, |space| space.bytes.used)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_is_measured_once_it_could_have_reached_its_limit() {
        let now = Instant::now();
        let mut schedule = Schedule::new(1000, 20, Some(100));
        // What is freed may have been somebody else's.
        let due = [1050, 500, 529, 530].map(|bytes| schedule.is_due(bytes, now));
        assert_eq!(due, [false, false, false, true]);
        assert!(Schedule::new(0, 0, None).is_due(0, Instant::now() + MAX_INTERVAL));
    }
}
