//! The sums of one measurement, and what they already include.

use std::collections::{HashMap, HashSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::time::{Duration, Instant};

use nix::sys::memfd::{MFdFlags, memfd_create};

use super::{Query, Usage};

/// Nodes can make a measurement as slow as they like, so it gives up after this time.
const QUICK_TIMEOUT: Duration = Duration::from_millis(250);
const TIMEOUT: Duration = Duration::from_secs(30);

/// Descriptions end up in reports, and nodes choose the paths in them.
const MAX_DESCRIPTION_CHARS: usize = 200;

/// Which limit something counts towards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Store {
    Memory,
    Disk,
}

pub(super) struct Tally {
    pub query: Query,
    usage: Usage,
    deadline: Instant,
    /// The processes' memory with the shared pages that they map, which count even if their file
    /// isn't found.
    pub mapped_bytes: u64,
    /// The device with the nodes' files, which may be a tmpfs of the host.
    pub disk_device: u64,
    pub disk_blocks: u64,
    /// The kernel's own tmpfs, for `memfd_create` and shared memory.
    pub shared_device: u64,
    /// The devices of all mounts that were seen.
    pub mounted: HashSet<u64>,
    /// In-memory file systems that are counted as a whole, or belong to the host.
    pub counted: HashSet<u64>,
    /// Those of them whose sum includes deleted files.
    pub sized: HashSet<u64>,
    /// In-memory file systems that are in use, each with a description in case it isn't counted.
    pub in_use: HashMap<u64, String>,
    /// The device and inode of each file that is counted.
    pub files: HashSet<(u64, u64)>,
}

impl Tally {
    pub(crate) fn new(query: Query, disk: &File) -> io::Result<Self> {
        let shared = File::from(memfd_create("probe", MFdFlags::MFD_CLOEXEC)?);
        let disk_device = disk.metadata()?.dev();
        // The program is the host's, even if an upgrade has deleted it.
        let program = fs::metadata("/proc/self/exe")?;
        let timeout = match query.is_quick {
            true => QUICK_TIMEOUT,
            false => TIMEOUT,
        };
        Ok(Self {
            query,
            usage: Usage::default(),
            deadline: Instant::now() + timeout,
            mapped_bytes: 0,
            disk_device,
            disk_blocks: nix::sys::statfs::fstatfs(disk)?.blocks(),
            shared_device: shared.metadata()?.dev(),
            mounted: HashSet::new(),
            counted: HashSet::new(),
            sized: HashSet::new(),
            in_use: HashMap::new(),
            files: HashSet::from([(disk_device, program.ino())]),
        })
    }

    pub(crate) fn add(&mut self, store: Store, bytes: u64) {
        let sum = match store {
            Store::Memory => &mut self.usage.memory_bytes,
            Store::Disk => &mut self.usage.disk_bytes,
        };
        *sum = sum.saturating_add(bytes);
    }

    /// Whether the limit on `store` depends on this measurement.
    pub(crate) fn must_see(&self, store: Store) -> bool {
        match store {
            Store::Memory => self.query.memory_limit_bytes.is_some() && !self.query.has_cgroup,
            Store::Disk => self.query.disk_limit_bytes.is_some(),
        }
    }

    /// Notes that the size of `what` is unknown. Without a `store`, it may be in either.
    pub(crate) fn miss(&mut self, store: Option<Store>, what: &str) {
        let stores = store.map_or([Store::Memory, Store::Disk], |store| [store; 2]);
        if stores.into_iter().any(|store| self.must_see(store)) {
            self.usage
                .unmeasured
                .get_or_insert_with(|| what.chars().take(MAX_DESCRIPTION_CHARS).collect());
        }
    }

    /// Whether to stop, because a limit is exceeded or the time is up.
    pub(crate) fn is_done(&mut self) -> bool {
        let is_late = Instant::now() > self.deadline;
        if is_late {
            self.miss(None, "more files than can be counted in time");
        }
        is_late
            || self.usage.memory_bytes > self.query.memory_limit_bytes.unwrap_or(u64::MAX)
            || self.usage.disk_bytes > self.query.disk_limit_bytes.unwrap_or(u64::MAX)
    }

    pub(crate) fn finish(mut self) -> Usage {
        for (device, what) in std::mem::take(&mut self.in_use) {
            if !self.counted.contains(&device) {
                self.miss(Some(Store::Memory), &what);
            }
        }
        self.usage.memory_bytes = self.usage.memory_bytes.max(self.mapped_bytes);
        self.usage
    }
}

/// Replaces the error for something that no longer exists by `None`.
pub(super) fn unless_gone<T>(result: Result<T, impl Into<io::Error>>) -> io::Result<Option<T>> {
    let is_gone = |code| matches!(code, libc::ENOENT | libc::ESRCH);
    match result.map_err(Into::into) {
        Err(error) if error.raw_os_error().is_some_and(is_gone) => Ok(None),
        result => result.map(Some),
    }
}
