//! Finds a container's processes by their mount namespace, and measures them through `/proc`.

use std::fs;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::Container;
use crate::error::{Context as _, Result};
use crate::node::path_of;
use crate::sys;

/// `USER_HZ` is 100.
const TICK_NANOS: u64 = 10_000_000;

/// How much of its mapped files counts for a container even if others share them. Its libraries are
/// the host's, so its share of them is next to nothing, while a real image has its own.
const OWN_FILES_BYTES: u64 = 1 << 20;

/// The lines of `smaps_rollup` that make up [`Usage::memory_bytes`].
const MEMORY_KEYS: [&str; 2] = ["\nPss_Anon:", "\nPss_Shmem:"];

/// What a container's processes use.
#[derive(Debug, Clone, Copy, Default)]
pub struct Usage {
    /// User and system time, including that of children they have waited for.
    pub cpu_nanos: u64,
    /// Anonymous and shared memory, to which limits apply.
    pub memory_bytes: u64,
    /// That, and the files that they have mapped. The rest of the page cache isn't counted.
    pub working_set_bytes: u64,
    /// How many processes there are.
    pub processes: u64,
}

/// CPU time that only grows, although the time of a process can disappear with it.
#[derive(Debug, Clone, Copy)]
pub struct CpuCounter {
    /// The time used so far.
    pub total_nanos: u64,
    measured_nanos: u64,
    at_unix_nanos: i64,
}

impl CpuCounter {
    /// A counter that was zero at that time.
    pub fn since(at_unix_nanos: i64) -> CpuCounter {
        CpuCounter {
            total_nanos: 0,
            measured_nanos: 0,
            at_unix_nanos,
        }
    }

    /// Takes a new [`Usage::cpu_nanos`], and returns the average use since the previous one, in
    /// billionths of a core.
    pub fn sample(&mut self, at_unix_nanos: i64, measured_nanos: u64) -> u64 {
        let used_nanos = measured_nanos.saturating_sub(self.measured_nanos);
        let elapsed_nanos = at_unix_nanos.saturating_sub(self.at_unix_nanos).max(1);
        *self = CpuCounter {
            total_nanos: self.total_nanos.saturating_add(used_nanos),
            measured_nanos,
            at_unix_nanos,
        };
        (used_nanos as f64 * 1e9 / elapsed_nanos as f64) as u64
    }
}

/// A snapshot of processes: each one's mount namespace and directory in `/proc`.
pub struct Processes(Vec<(u64, PathBuf)>);

impl Processes {
    /// All processes of the node.
    pub fn on_node() -> Processes {
        Processes::scan(Path::new("/proc"))
    }

    fn scan(proc: &Path) -> Processes {
        let mut found = Vec::new();
        for entry in fs::read_dir(proc).into_iter().flatten().flatten() {
            if entry.file_name().as_encoded_bytes()[0].is_ascii_digit()
                && let Some(namespace) = mount_namespace(&entry.path())
            {
                found.push((namespace, entry.path()));
            }
        }
        Processes(found)
    }

    fn within(&self, namespace: u64) -> Vec<PathBuf> {
        let members = self.0.iter().filter(|process| process.0 == namespace);
        members.map(|process| process.1.clone()).collect()
    }

    /// `None` if the container has exited.
    pub fn usage(&self, container: &Container) -> Option<Usage> {
        let namespace = mount_namespace(Path::new(&format!("/proc/{}", container.pid()?)))?;
        Some(measure(&self.within(namespace)))
    }

    /// What they all use together.
    pub fn total(self) -> Usage {
        measure(&Vec::from_iter(self.0.into_iter().map(|process| process.1)))
    }
}

fn measure(processes: &[PathBuf]) -> Usage {
    let rollups = read_all(processes, "smaps_rollup");
    Usage {
        cpu_nanos: processes.iter().filter_map(|dir| cpu_nanos(dir)).sum(),
        memory_bytes: sum_bytes(&rollups, &MEMORY_KEYS),
        working_set_bytes: working_set_bytes(&rollups),
        processes: processes.len() as u64,
    }
}

fn mount_namespace(process: &Path) -> Option<u64> {
    Some(fs::metadata(process.join("ns/mnt")).ok()?.ino())
}

/// A file of a process, whose name need not be UTF-8; empty if the process has exited.
fn read(process: &Path, file: &str) -> String {
    String::from_utf8_lossy(&fs::read(process.join(file)).unwrap_or_default()).into_owned()
}

/// A process's own time comes from its clock. In ticks, an idle one has none at all, and
/// metrics-server would leave its Pod out.
fn cpu_nanos(process: &Path) -> Option<u64> {
    let pid = nix::unistd::Pid::from_raw(process.file_name()?.to_str()?.parse().ok()?);
    let own = nix::time::clock_getcpuclockid(pid).ok()?.now().ok()?;
    let stat = read(process, "stat");
    // Its children's are fields 16 and 17 of proc_pid_stat(5); the name is field 2.
    let fields = stat.rsplit_once(") ")?.1.split(' ').skip(13).take(2);
    let ticks: Option<u64> = fields.map(|field| field.parse::<u64>().ok()).sum();
    Some(Duration::from(own).as_nanos() as u64 + ticks? * TICK_NANOS)
}

fn read_all(processes: &[PathBuf], file: &str) -> Vec<String> {
    processes.iter().map(|dir| read(dir, file)).collect()
}

fn working_set_bytes(rollups: &[String]) -> u64 {
    let sum = |key| sum_bytes(rollups, &[key]);
    let mapped = sum("\nRss:").saturating_sub(sum("\nAnonymous:"));
    sum_bytes(rollups, &MEMORY_KEYS) + sum("\nPss_File:").max(mapped.min(OWN_FILES_BYTES))
}

/// Adds up lines such as `RssAnon: 12 kB`.
fn sum_bytes(texts: &[String], keys: &[&str]) -> u64 {
    let mut total_kib = 0;
    for text in texts {
        let value = |key: &&str| {
            text.split_once(*key)?
                .1
                .split_whitespace()
                .next()?
                .parse::<u64>()
                .ok()
        };
        total_kib += keys.iter().filter_map(value).sum::<u64>();
    }
    total_kib * 1024
}

/// A shim's view of its container's processes.
pub(super) struct Members {
    /// The container's `/proc`, which is quicker to scan than the node's.
    proc: OwnedFd,
    namespace: u64,
    /// Keeps the namespace's number from being reused.
    _mounts: OwnedFd,
}

impl Members {
    pub(super) fn new(proc: OwnedFd, mounts: OwnedFd) -> Result<Members> {
        let namespace = nix::sys::stat::fstat(&mounts)
            .context("identify the mount namespace")?
            .st_ino;
        Ok(Members {
            proc,
            namespace,
            _mounts: mounts,
        })
    }

    fn list(&self) -> Vec<PathBuf> {
        Processes::scan(&path_of(&self.proc)).within(self.namespace)
    }

    /// A cheap upper bound of the memory in use: it counts shared pages once for each process.
    pub(super) fn resident_bytes(&self) -> u64 {
        sum_bytes(
            &read_all(&self.list(), "status"),
            &["\nRssAnon:", "\nRssShmem:"],
        )
    }

    /// See [`Usage::memory_bytes`].
    pub(super) fn proportional_bytes(&self) -> u64 {
        sum_bytes(&read_all(&self.list(), "smaps_rollup"), &MEMORY_KEYS)
    }

    /// Kills them all, including those forked meanwhile. Gives up after about two seconds.
    pub(super) fn kill(&self) {
        for _ in 0..1000 {
            let left = self.list();
            if left.is_empty() {
                return;
            }
            // A directory in `/proc` serves as a pidfd.
            for process in left.iter().flat_map(fs::File::open) {
                let _ = sys::pidfd_signal(process.as_fd(), libc::SIGKILL);
            }
            std::thread::sleep(Duration::from_millis(2));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_working_set_includes_mapped_files() {
        for (rss_kib, file_share_kib, expected_kib) in
            [(9000, 400, 1324), (9000, 5000, 5300), (800, 20, 800)]
        {
            let rollup = format!(
                "[rollup]\nRss: {rss_kib} kB\nPss_Anon: 300 kB\nPss_File: {file_share_kib} kB\n\
                 Pss_Shmem: 0 kB\nAnonymous: 300 kB\n"
            );
            assert_eq!(working_set_bytes(&[rollup]), expected_kib * 1024);
        }
    }
}
