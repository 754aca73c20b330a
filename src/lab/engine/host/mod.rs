//! What this machine can do: its directory, disk space and memory for labs, and its programs.

pub(crate) mod cache;
pub mod prerequisites;
pub mod tools;

use std::{
    env, fmt, fs,
    path::{Path, PathBuf},
};

use lab_format::{Name, model::Cluster};
use nix::{
    sys::statvfs::{FsFlags, Statvfs, statvfs},
    unistd::{AccessFlags, Uid, access},
};

use crate::state::session;

/// Set by `verify` and `grade` to their process ID, in the runs that they start. Such a run
/// ends with its parent.
pub const PARENT: &str = "KUBEDRILL_PARENT";

/// Holds the secret from which `grade` derives each student's values. Runs don't inherit it.
pub const SECRET: &str = "KUBEDRILL_SECRET";

const MIB: u64 = 1 << 20;

/// With less free space than this, writes on the nodes fail and a grade can't be trusted.
const FULL_BYTES: u64 = MIB;
const FULL_INODES: u64 = 16;

/// The directory for running labs, and the environment variable that overrides it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Home {
    /// The directory, which may not exist yet.
    pub path: PathBuf,
    variable: &'static str,
}

impl Home {
    /// Where this process keeps its labs.
    ///
    /// # Errors
    /// The environment doesn't determine a directory.
    pub fn for_sessions() -> Result<Self, session::Error> {
        // Runs started by `verify` and `grade` live in a temporary directory.
        let is_run = env::var_os(PARENT).is_some();
        Ok(Self {
            path: session::home(Uid::effective().is_root())?,
            variable: if is_run { TEMPORARY } else { "KUBEDRILL_HOME" },
        })
    }

    /// Where `verify` and `grade` keep the labs that they run.
    pub fn for_runs() -> Self {
        Self {
            path: env::temp_dir(),
            variable: TEMPORARY,
        }
    }
}

const TEMPORARY: &str = "TMPDIR";

/// The directory that holds this user's sessions and results.
///
/// # Errors
/// As for [`Home::for_sessions`].
pub fn home() -> Result<PathBuf, session::Error> {
    Ok(Home::for_sessions()?.path)
}

impl fmt::Display for Home {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}", self.path.display())
    }
}

/// What the machine lacks, and what to do about it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HostError {
    /// Files can't be created in the directory for labs.
    #[error(
        "labs are stored in {0}, which is not writable ({1}): set {2} to another directory",
        home, reason, home.variable
    )]
    Unwritable {
        /// The directory for labs.
        home: Home,
        /// The system's error.
        reason: String,
    },
    /// Programs can't be run from the directory for labs.
    #[error(
        "labs are stored in {0}, but its file system is mounted `noexec`: set {1} to another \
         directory", home, home.variable
    )]
    Execution {
        /// The directory for labs.
        home: Home,
    },
    /// There is too little disk space to start the lab.
    #[error(
        "the file system of {0} has {1} MiB left, but the lab needs {2} MiB: free up space, or \
         set {3} to a directory on another file system",
        home, free, needed, home.variable
    )]
    Room {
        /// The directory for labs.
        home: Home,
        /// The available space, in MiB.
        free: u64,
        /// The required space, in MiB.
        needed: u64,
    },
    /// There are too few inodes to start the lab.
    #[error(
        "the file system of {0} has room for {1} more files (inodes), but the lab needs {2}: \
         delete some, or set {3} to a directory on another file system",
        home, free, needed, home.variable
    )]
    Files {
        /// The directory for labs.
        home: Home,
        /// The available inodes.
        free: u64,
        /// The required inodes.
        needed: u64,
    },
    /// There is too little memory to start the lab.
    #[error(
        "this machine has {free} MiB of memory left, but the lab needs {needed} MiB: close \
         other programs; `kubedrill list` shows which labs are running"
    )]
    Memory {
        /// The available memory, in MiB.
        free: u64,
        /// The required memory, in MiB.
        needed: u64,
    },
    /// The disk is full.
    #[error("the file system of {home} is full, so the nodes can't write: free up space first")]
    Full {
        /// The directory for labs.
        home: Home,
    },
    /// The disk is full, and the lab has something large that could be deleted.
    #[error(
        "{full}. In `{session}`, {largest} takes the most ({size_mib} MiB); `kubedrill disk \
         {session}` lists and deletes large files, also while the nodes are switched off"
    )]
    Filled {
        /// The error about the disk.
        full: Box<Self>,
        /// The lab or exam to clean up.
        session: Name,
        /// The file or directory that takes the most space.
        largest: String,
        /// The size of `largest`.
        size_mib: u64,
    },
}

/// The resources that a lab needs in order to start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Requirements {
    /// Free disk space.
    pub bytes: u64,
    /// Free inodes.
    pub files: u64,
    /// Available memory.
    pub memory_bytes: u64,
}

impl Requirements {
    /// Measured values plus some headroom. Each etcd member preallocates two WAL files of 64 MB.
    pub fn for_cluster(cluster: Cluster) -> Self {
        let nodes = cluster.node_names().len() as u64;
        let members = match cluster.etcd {
            0 => u64::from(cluster.control_planes),
            external => u64::from(external),
        };
        Self {
            bytes: (8 * nodes + 140 * members) * MIB,
            files: 1000 * nodes,
            memory_bytes: (20 * nodes + 60 * members) * MIB,
        }
    }
}

/// `home` or, if it doesn't exist yet, its closest existing ancestor.
fn existing(home: &Path) -> &Path {
    let mut all = home.ancestors();
    all.find(|dir| dir.exists()).unwrap_or(Path::new("/"))
}

fn file_system(home: &Path) -> Option<Statvfs> {
    // Don't reject a file system just because it reports no statistics.
    statvfs(existing(home)).ok()
}

fn free_bytes(of: &Statvfs) -> u64 {
    of.blocks_available() * of.fragment_size()
}

impl Home {
    /// Checks that labs can be stored here. The directory need not exist yet.
    ///
    /// # Errors
    /// It isn't writable, or is mounted `noexec`.
    pub fn check_usable(&self) -> Result<(), HostError> {
        let flags = AccessFlags::W_OK | AccessFlags::X_OK;
        if let Err(errno) = access(existing(&self.path), flags) {
            return Err(HostError::Unwritable {
                home: self.clone(),
                reason: errno.desc().to_lowercase(),
            });
        }
        let flags = file_system(&self.path).map(|found| found.flags());
        if flags.is_some_and(|flags| flags.contains(FsFlags::ST_NOEXEC)) {
            return Err(HostError::Execution { home: self.clone() });
        }
        Ok(())
    }

    /// Checks free disk space, inodes and memory.
    ///
    /// # Errors
    /// Names the first resource that falls short.
    pub fn check_room(&self, needs: Requirements) -> Result<(), HostError> {
        if let Some(found) = file_system(&self.path) {
            let free = free_bytes(&found);
            if free < needs.bytes {
                return Err(HostError::Room {
                    home: self.clone(),
                    free: free / MIB,
                    needed: needs.bytes / MIB,
                });
            }
            let free = found.files_available();
            // File systems that allocate inodes on demand report 0.
            if found.files() > 0 && free < needs.files {
                return Err(HostError::Files {
                    home: self.clone(),
                    free,
                    needed: needs.files,
                });
            }
        }
        match free_memory() {
            Some(free) if free < needs.memory_bytes => Err(HostError::Memory {
                free: free / MIB,
                needed: needs.memory_bytes / MIB,
            }),
            _ => Ok(()),
        }
    }

    /// How many of these labs can run at once if they start in this order, up to `limit`.
    ///
    /// # Errors
    /// Not even the first one fits.
    pub fn max_parallel_labs(
        &self,
        all: impl IntoIterator<Item = Requirements>,
        limit: usize,
    ) -> Result<usize, HostError> {
        let mut sum = Requirements::default();
        let mut fitting = 0;
        for needs in all.into_iter().take(limit.max(1)) {
            sum.bytes += needs.bytes;
            sum.files += needs.files;
            sum.memory_bytes += needs.memory_bytes;
            match self.check_room(sum) {
                Err(lack) if fitting == 0 => return Err(lack),
                Err(_) => break,
                Ok(()) => fitting += 1,
            }
        }
        Ok(fitting.max(1))
    }

    /// Whether nodes can still write.
    ///
    /// # Errors
    /// The file system is full.
    pub fn check_not_full(&self) -> Result<(), HostError> {
        let lacks_inodes =
            |found: &Statvfs| found.files() > 0 && found.files_available() < FULL_INODES;
        match file_system(&self.path) {
            Some(found) if free_bytes(&found) < FULL_BYTES || lacks_inodes(&found) => {
                Err(HostError::Full { home: self.clone() })
            }
            _ => Ok(()),
        }
    }
}

/// Available memory in bytes, taking a container's cgroup limit into account.
fn free_memory() -> Option<u64> {
    let table = fs::read_to_string("/proc/meminfo").ok()?;
    let machine = available(&table)?;
    let number = |file: &str| {
        let text = fs::read_to_string(Path::new("/sys/fs/cgroup").join(file)).ok()?;
        text.trim().parse::<u64>().ok()
    };
    let container = number("memory.max")
        .zip(number("memory.current"))
        .map(|(limit, used)| limit.saturating_sub(used));
    Some(container.map_or(machine, |container| container.min(machine)))
}

/// `MemAvailable` plus `SwapFree` from `/proc/meminfo`, in bytes.
fn available(table: &str) -> Option<u64> {
    let kib = |name: &str| {
        let line = table.lines().find_map(|line| line.strip_prefix(name))?;
        line.split_whitespace().next()?.parse::<u64>().ok()
    };
    Some(1024 * (kib("MemAvailable:")? + kib("SwapFree:").unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn home(path: &Path) -> Home {
        Home {
            path: path.to_owned(),
            variable: "KUBEDRILL_HOME",
        }
    }

    #[test]
    fn a_missing_directory_is_checked_through_its_parent() {
        let dir = tempfile::tempdir().expect("a directory");
        let later = dir.path().join("a/b");
        assert_eq!(existing(&later), dir.path());
        assert_eq!(home(&later).check_usable(), Ok(()));
        assert_eq!(home(&later).check_not_full(), Ok(()));
        // Not even root can execute there.
        let lack = home(Path::new("/proc/sys/kubedrill")).check_usable();
        let lack = lack.expect_err("no place").to_string();
        assert!(
            lack.ends_with("set KUBEDRILL_HOME to another directory"),
            "{lack}"
        );
    }

    #[test]
    fn shortages_are_reported_with_numbers() {
        let nothing = Requirements::default();
        let home = home(Path::new("/"));
        assert_eq!(home.check_room(nothing), Ok(()));
        let (bytes, files, memory_bytes) = (u64::MAX, u64::MAX, u64::MAX);
        for (needs, word) in [
            (Requirements { bytes, ..nothing }, "MiB left"),
            (Requirements { files, ..nothing }, "more files"),
            (
                Requirements {
                    memory_bytes,
                    ..nothing
                },
                "of memory left",
            ),
        ] {
            // File systems that allocate inodes on demand never run out.
            let lack = home.check_room(needs).err().map(|lack| lack.to_string());
            let endless = word == "more files" && lack.is_none();
            assert!(
                endless || lack.as_ref().is_some_and(|lack| lack.contains(word)),
                "{lack:?}"
            );
        }
    }

    #[test]
    fn parallel_labs_are_limited_by_memory_and_disk() {
        let home = home(Path::new("/"));
        let all = |bytes: [u64; 3]| {
            bytes.map(|bytes| Requirements {
                bytes,
                ..Requirements::default()
            })
        };
        assert_eq!(home.max_parallel_labs(all([1, 1, 1]), 2), Ok(2));
        assert_eq!(home.max_parallel_labs(all([1, u64::MAX / 2, 1]), 3), Ok(1));
        assert_eq!(home.max_parallel_labs([], 8), Ok(1));
        assert!(home.max_parallel_labs(all([u64::MAX, 0, 0]), 3).is_err());
    }

    #[test]
    fn swap_space_counts_as_memory() {
        let table = "MemTotal: 9 kB\nMemAvailable:   100 kB\nSwapTotal: 8 kB\nSwapFree: 28 kB\n";
        assert_eq!(available(table), Some(128 * 1024));
        assert_eq!(available("MemAvailable: 1 kB\n"), Some(1024));
        assert_eq!(available(""), None);
    }
}
