//! Resource limits: through cgroup v2 where the node has it, otherwise by polling.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant, UNIX_EPOCH};

use nix::poll::PollTimeout;
use serde::{Deserialize, Serialize};

use super::usage::Members;
use crate::error::{Context as _, Result};

/// The polling interval while memory use is growing, and after it has settled.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(25);
const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A container's resource limits. Zero means no limit.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Limits {
    /// The container is killed if it uses more.
    pub memory_bytes: u64,
    /// CPU time per period.
    pub cpu_quota_micros: u64,
    /// Zero means 100 ms.
    pub cpu_period_micros: u64,
}

impl Limits {
    /// Writes the limits to the cgroup. Without one, returns the watch that has to stand in for it.
    pub(super) fn apply(self, cgroup: Option<&Path>) -> Result<Option<MemoryWatch>> {
        let Some(cgroup) = cgroup else {
            return Ok((self.memory_bytes > 0).then(|| MemoryWatch {
                limit_bytes: self.memory_bytes,
                used_bytes: 0,
                interval: FAST_POLL_INTERVAL,
                due: Instant::now() + FAST_POLL_INTERVAL,
            }));
        };
        fs::create_dir_all(cgroup).context("create the container's cgroup")?;
        let or = |number: u64, default: &str| match number {
            0 => default.to_owned(),
            _ => number.to_string(),
        };
        let cpu = [
            or(self.cpu_quota_micros, "max"),
            or(self.cpu_period_micros, "100000"),
        ];
        for (name, value) in [
            ("memory.max", or(self.memory_bytes, "max")),
            ("memory.oom.group", "1".to_owned()),
            ("memory.swap.max", "0".to_owned()),
            ("cpu.max", cpu.join(" ")),
        ] {
            // Swap accounting and the CPU controller are optional.
            if name == "memory.max" || cgroup.join(name).exists() {
                fs::write(cgroup.join(name), value).with_context(|| format!("set {name}"))?;
            }
        }
        Ok(None)
    }
}

pub(super) fn had_oom_kill(cgroup: &Path) -> bool {
    let events = fs::read_to_string(cgroup.join("memory.events")).unwrap_or_default();
    events.lines().any(|line| {
        line.strip_prefix("oom_kill ")
            .is_some_and(|count| count != "0")
    })
}

/// Polls a container's memory use.
pub(super) struct MemoryWatch {
    limit_bytes: u64,
    used_bytes: u64,
    interval: Duration,
    due: Instant,
}

impl MemoryWatch {
    /// The time until the next measurement, rounded up.
    pub(super) fn timeout(&self) -> PollTimeout {
        let left = self.due.saturating_duration_since(Instant::now());
        PollTimeout::from(left.as_millis() as u16 + 1)
    }

    /// Measures, if that is due.
    pub(super) fn is_exceeded(&mut self, members: &Members) -> bool {
        if Instant::now() < self.due {
            return false;
        }
        let used_bytes = members.resident_bytes();
        let is_growing = used_bytes > self.used_bytes + self.limit_bytes / 50;
        self.interval = if is_growing {
            FAST_POLL_INTERVAL
        } else {
            SLOW_POLL_INTERVAL.min(self.interval * 2)
        };
        let mut pause = self.interval;
        if pause == SLOW_POLL_INTERVAL {
            // Until the next whole second, when the node's other periodic tasks wake up too.
            let wall = UNIX_EPOCH.elapsed().unwrap_or_default();
            pause -= Duration::from_nanos(wall.subsec_nanos().into());
        }
        (self.used_bytes, self.due) = (used_bytes, Instant::now() + pause);
        used_bytes > self.limit_bytes && members.proportional_bytes() > self.limit_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_written_in_the_format_of_cgroup_v2() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = |name: &str| dir.path().join(name);
        fs::write(file("cpu.max"), "").expect("write");
        for (memory_bytes, cpu_quota_micros, expected) in [
            (4096, 5000, ["4096", "5000 100000"]),
            (0, 0, ["max", "max 100000"]),
        ] {
            let limits = Limits {
                memory_bytes,
                cpu_quota_micros,
                cpu_period_micros: 0,
            };
            assert!(limits.apply(Some(dir.path())).expect("apply").is_none());
            let read = |name| fs::read_to_string(file(name)).expect("read");
            assert_eq!(["memory.max", "cpu.max"].map(read), expected);
        }
        for (events, killed) in [("oom 1\noom_kill 0\n", false), ("oom_kill 2\n", true)] {
            fs::write(file("memory.events"), events).expect("write");
            assert_eq!(had_oom_kill(dir.path()), killed);
        }
    }
}
