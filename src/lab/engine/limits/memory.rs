//! Measures the memory of our descendants, which include the nodes: what they allocated, plus tmpfs files.

use std::{
    collections::{HashMap, HashSet},
    fs,
    os::unix::fs::DirEntryExt,
    path::Path,
    time::{Duration, Instant},
};

use nix::{
    fcntl::{OFlag, open},
    sys::{
        stat::{Mode, fstat, major, minor},
        statvfs::fstatvfs,
    },
};

/// Memory is measured again before it could have reached the limit by growing this fast (16 GiB a
/// second), and after `MAX_INTERVAL` at the latest.
const MAX_GROWTH_BYTES_PER_MS: u64 = 16 << 20;
const MAX_INTERVAL: Duration = Duration::from_millis(250);

/// A PID, and the inode of its directory in `/proc`, which differs if the PID is used again.
type Process = (u32, u64);

/// Compares the memory in use with a limit.
pub(super) struct MemoryWatch {
    limit_bytes: u64,
    due: Instant,
    /// Whether each process is our descendant. No other can become one, so those are read only once.
    is_ours: HashMap<Process, bool>,
}

impl MemoryWatch {
    pub fn new(limit_bytes: u64) -> Self {
        Self {
            limit_bytes,
            due: Instant::now(),
            is_ours: HashMap::new(),
        }
    }

    /// Measures, if that is due.
    pub fn is_exceeded(&mut self) -> bool {
        let now = Instant::now();
        if now < self.due {
            return false;
        }
        let pids = self.descendants();
        let allocated = |pid: &u32| allocated_bytes(&read_lossy(&pid.to_string(), "status"));
        let used_bytes = pids.iter().map(allocated).sum::<u64>() + memory_files_bytes(&pids);
        self.due = now + interval(self.limit_bytes.saturating_sub(used_bytes));
        used_bytes > self.limit_bytes
    }

    fn descendants(&mut self) -> Vec<u32> {
        let processes = processes();
        let mut known = HashMap::from([(0, false)]);
        let mut parents = HashMap::new();
        for process @ (pid, _) in &processes {
            if let Some(is_ours) = self.is_ours.get(process) {
                known.insert(*pid, *is_ours);
            } else if let Some(parent) = parent(*pid) {
                parents.insert(*pid, parent);
            }
        }
        let own = std::process::id();
        let classified = processes.into_iter().filter_map(|process| {
            Some((process, is_descendant(process.0, own, &parents, &known)?))
        });
        self.is_ours = classified.collect();
        let ours = self.is_ours.iter().filter(|(_, is_ours)| **is_ours);
        ours.map(|((pid, _), _)| *pid).collect()
    }
}

/// The PIDs of all our descendants.
pub(crate) fn descendants() -> Vec<u32> {
    MemoryWatch::new(0).descendants()
}

fn interval(free_bytes: u64) -> Duration {
    Duration::from_millis(free_bytes / MAX_GROWTH_BYTES_PER_MS).min(MAX_INTERVAL)
}

fn processes() -> Vec<Process> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| Some((entry.file_name().to_str()?.parse().ok()?, entry.ino())))
        .collect()
}

/// Follows `parents` up to `own` or to a process in `known`. `None` if that can't be told yet,
/// because a process on the way has just exited.
fn is_descendant(
    mut pid: u32,
    own: u32,
    parents: &HashMap<u32, u32>,
    known: &HashMap<u32, bool>,
) -> Option<bool> {
    // Bounded, in case PID reuse has produced a cycle.
    for _ in 0..=parents.len() {
        if let Some(is_ours) = known.get(&pid) {
            return Some(*is_ours);
        }
        pid = *parents.get(&pid)?;
        if pid == own {
            return Some(true);
        }
    }
    None
}

/// A file of a process, in which names need not be UTF-8; empty if the process has exited.
pub(crate) fn read_lossy(process: &str, file: &str) -> String {
    let bytes = fs::read(format!("/proc/{process}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// `None` if the process has exited.
fn parent(pid: u32) -> Option<u32> {
    let stat = read_lossy(&pid.to_string(), "stat");
    // The name may contain spaces and parentheses.
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    let parent = fields.nth(1)?.parse().ok()?;
    // The kernel's first two processes have no parent, but neither has one that is being removed.
    (parent > 0 || pid <= 2).then_some(parent)
}

/// The anonymous and shared memory in a process's `status` (proc(5)). Pages of files don't count: the
/// kernel can reclaim them, and every process of a lab maps the same program.
fn allocated_bytes(status: &str) -> u64 {
    let kib = |line: &str| -> Option<u64> {
        let (name, value) = line.split_once(':')?;
        let counts = matches!(name, "RssAnon" | "RssShmem");
        counts.then(|| value.split_whitespace().next()?.parse().ok())?
    };
    status.lines().filter_map(kib).sum::<u64>() * 1024
}

/// Bytes used on the tmpfs mounts that these processes see and we don't.
fn memory_files_bytes(pids: &[u32]) -> u64 {
    let mut known: HashSet<String> = memory_mounts("self").map(|(device, _)| device).collect();
    let mut namespaces = HashSet::new();
    let mut sum = 0;
    for pid in pids {
        let dir = Path::new("/proc").join(pid.to_string());
        let namespace = fs::read_link(dir.join("ns/mnt")).ok();
        if !namespaces.insert(namespace) {
            continue;
        }
        for (device, mount_point) in memory_mounts(&pid.to_string()) {
            if known.contains(&device) {
                continue;
            }
            let mount_point = dir.join("root").join(mount_point.trim_start_matches('/'));
            if let Some(bytes) = used_bytes(&mount_point, &device) {
                known.insert(device);
                sum += bytes;
            }
        }
    }
    sum
}

/// Bytes used on `device` (`MAJOR:MINOR`); `None` unless `place` leads there. It can lead to the
/// host's disk instead, while a container changes its root or if another mount covers it.
fn used_bytes(mount_point: &Path, device: &str) -> Option<u64> {
    let handle = open(mount_point, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty()).ok()?;
    let found = fstat(&handle).ok()?.st_dev;
    if format!("{}:{}", major(found), minor(found)) != device {
        return None;
    }
    let system = fstatvfs(&handle).ok()?;
    Some(system.blocks().saturating_sub(system.blocks_free()) * system.fragment_size())
}

/// The device and mount point of each tmpfs that a process sees.
fn memory_mounts(process: &str) -> impl Iterator<Item = (String, String)> {
    let text = read_lossy(process, "mountinfo");
    let mounts: Vec<_> = text.lines().filter_map(memory_mount).collect();
    mounts.into_iter()
}

/// Parses a line of mountinfo (proc(5)); `None` unless it is a tmpfs.
fn memory_mount(line: &str) -> Option<(String, String)> {
    let (mount, system) = line.split_once(" - ")?;
    if !system.starts_with("tmpfs ") {
        return None;
    }
    let mut fields = mount.split(' ').skip(2);
    let (device, mount_point) = (fields.next()?, fields.nth(1)?);
    let mut plain = mount_point.to_owned();
    for (escape, one) in [
        ("\\040", " "),
        ("\\011", "\t"),
        ("\\012", "\n"),
        ("\\134", "\\"),
    ] {
        plain = plain.replace(escape, one);
    }
    Some((device.to_owned(), plain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_classified_only_if_its_ancestors_are_known() {
        let own = 10;
        let known = HashMap::from([(1, false), (own, false), (11, true)]);
        let parents = [
            (12, own),
            (13, 11),
            (14, 13),
            (20, 1),
            (30, 99),
            (40, 41),
            (41, 40),
        ];
        let parents = HashMap::from(parents);
        for (pid, expected) in [
            (own, Some(false)),
            (11, Some(true)),
            (12, Some(true)),
            (14, Some(true)),
            (20, Some(false)),
            (30, None),
            (40, None),
        ] {
            assert_eq!(is_descendant(pid, own, &parents, &known), expected, "{pid}");
        }
    }

    #[test]
    fn pages_of_the_program_are_not_counted() {
        let status = "Name:\tetcd\nVmRSS:\t 20007 kB\nRssAnon:\t 4 kB\nRssFile:\t 20000 kB\nRssShmem:\t 3 kB\n";
        assert_eq!(allocated_bytes(status), 7 * 1024);
        assert_eq!(allocated_bytes(""), 0);
    }

    #[test]
    fn a_path_that_leads_to_another_file_system_is_not_counted() {
        let root = Path::new("/");
        let found = nix::sys::stat::stat(root).expect("the root").st_dev;
        let device = |offset| format!("{}:{}", major(found), minor(found) + offset);
        assert!(used_bytes(root, &device(0)).is_some());
        assert_eq!(used_bytes(root, &device(1)), None);
    }

    #[test]
    fn memory_is_measured_more_often_near_the_limit() {
        for (free_mib, ms) in [(0, 0), (800, 50), (3200, 200), (1 << 20, 250)] {
            assert_eq!(interval(free_mib << 20), Duration::from_millis(ms));
        }
    }
}
