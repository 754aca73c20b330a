//! Measures the memory and disk space that a sandbox's nodes use.
//!
//! A helper does that as root of the sandbox's user namespace, so no permission on a node hides
//! anything from it. Its `/proc` lists only the sandbox's processes, and nodes can't see it.

mod files;
mod mounts;
mod processes;
mod tally;

use std::ffi::OsString;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command};

use nix::sched::{CloneFlags, setns};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};

use crate::enter::{fork_and_wait, namespace, not_running_error};
use crate::error::{Context as _, Result};
use crate::paths::STAGING_DIR;
use crate::process::Process;
use crate::sys;
use tally::{Store, Tally};

/// What to measure. Counting may stop once a limit is exceeded.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Query {
    /// `None` if memory doesn't matter.
    pub memory_limit_bytes: Option<u64>,
    /// `None` if disk space doesn't matter.
    pub disk_limit_bytes: Option<u64>,
    /// Whether the kernel enforces the memory limit, so that hidden memory does no harm.
    pub has_cgroup: bool,
    /// Whether to leave out what is slow to measure: directories, mappings and covered mounts.
    pub is_quick: bool,
}

/// What the nodes use at least.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Usage {
    /// In processes and in-memory files, without the page cache.
    pub memory_bytes: u64,
    /// In files, also those that are deleted but still in use.
    pub disk_bytes: u64,
    /// Something whose size is unknown. That also happens briefly while processes start and exit.
    pub unmeasured: Option<String>,
}

/// The helper process, which ends when this is dropped.
#[derive(Debug)]
pub struct Meter {
    helper: Child,
    stream: UnixStream,
}

impl Meter {
    pub(crate) fn start(program: &Path, inside: Process) -> io::Result<Self> {
        let (stream, theirs) = UnixStream::pair()?;
        let helper = Command::new(program)
            .arg0("kubedrill")
            .args(["sandbox-enter", "meter", &serde_json::to_string(&inside)?])
            .env_clear()
            .process_group(0)
            .stdin(OwnedFd::from(theirs.try_clone()?))
            .stdout(OwnedFd::from(theirs))
            .spawn()?;
        Ok(Self { helper, stream })
    }

    /// # Errors
    /// The helper has ended, as it does when the sandbox stops.
    pub fn measure(&mut self, query: Query) -> Result<Usage> {
        let mut ask = || -> io::Result<Usage> {
            writeln!(self.stream, "{}", serde_json::to_string(&query)?)?;
            let line = BufReader::new(&self.stream).lines().next();
            let line = line.ok_or(io::ErrorKind::UnexpectedEof)??;
            Ok(serde_json::from_str(&line)?)
        };
        ask().context("measure the lab's memory and disk usage")
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        let _ = self.stream.shutdown(std::net::Shutdown::Both);
        let _ = self.helper.wait();
    }
}

/// `sandbox-enter meter JSON`: answers each line of its input.
pub(crate) fn serve(inside: &OsString) -> Result<u8> {
    let inside: Process =
        serde_json::from_slice(inside.as_encoded_bytes()).context("read the request")?;
    let namespaces = ["user", "pid", "ipc", "net", "mnt"].map(|kind| namespace(inside, kind));
    if !inside.is_alive() {
        return Err(not_running_error());
    }
    for fd in namespaces {
        setns(fd?, CloneFlags::empty()).context("enter the sandbox")?;
    }
    crate::userns::become_root().context("become root of the lab")?;
    getrlimit(Resource::RLIMIT_NOFILE)
        .and_then(|(_, most)| setrlimit(Resource::RLIMIT_NOFILE, most, most))
        .context("raise the limit on open files")?;
    sys::set_dumpable(true).context("set the dumpable flag")?;
    if let Some(status) = fork_and_wait(CloneFlags::empty())? {
        return Ok(status);
    }
    for line in io::stdin().lines().map_while(io::Result::ok) {
        let query = serde_json::from_str(&line).context("read the request")?;
        let usage = measure(query).context("look at the sandbox")?;
        let line = serde_json::to_string(&usage).context("write the answer")?;
        // If the client is gone, so is the input.
        let _ = writeln!(io::stdout(), "{line}");
    }
    Ok(0)
}

fn measure(query: Query) -> io::Result<Usage> {
    let nodes = std::fs::read_dir(Path::new(STAGING_DIR).join("nodes"))?;
    let nodes = nodes.map(|node| std::fs::File::open(node?.path()));
    let nodes = nodes.collect::<io::Result<Vec<_>>>()?;
    let mut tally = Tally::new(query, nodes.first().ok_or(io::ErrorKind::NotFound)?)?;
    let mut namespaces = mounts::Namespaces::new(&mut tally)?;
    let processes = processes::list()?;
    processes::count_memory(&mut tally, &processes);
    if !query.is_quick && query.disk_limit_bytes.is_some() {
        for node in &nodes {
            files::count_tree(&mut tally, node, Store::Disk);
        }
    }
    processes::count_held(&mut tally, &mut namespaces, &processes);
    Ok(tally.finish())
}
