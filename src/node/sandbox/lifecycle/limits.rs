//! Has the kernel limit the memory of a running sandbox.
//!
//! With cgroup v2, the limit is set on `nodes` in the sandbox's [scope](crate::cgroup). With v1, the
//! sandbox moves to a new cgroup below ours, so limits on kubedrill still apply to it.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

use super::state::State;
use super::{STOP_TIMEOUT, Sandbox, descendants};
use crate::error::{Context as _, Result};
use crate::meter::Meter;
use crate::process::Process;
use crate::{cgroup, sys};

/// A cgroup with a memory limit around all nodes. Stop the sandbox before dropping it.
#[derive(Debug)]
pub struct MemoryCgroup {
    dir: PathBuf,
    limit_bytes: u64,
    /// With cgroup v1, the process that removes the cgroup when its input is closed.
    remover: Option<Child>,
}

impl Sandbox {
    /// Starts a helper that measures the nodes.
    pub fn meter(&self) -> Result<Meter> {
        let state = self.state()?;
        Meter::start(&state.program(), state.inside).context("start measuring the lab")
    }

    /// Limits the memory of the nodes together with `command`, which is to run on one of them.
    /// Returns `None` if the host has no cgroup that this user may use for that.
    pub fn limit_memory(&self, bytes: u64, command: &mut Command) -> Result<Option<MemoryCgroup>> {
        let state = self.state()?;
        let limited = if let Some(scope) = cgroup::scope_of(state.supervisor.pid) {
            limit_v2(&scope, bytes, command)
        } else if let Some(own) = own_v1_cgroup() {
            limit_v1(&own, &state, bytes, command)
        } else {
            Ok(None)
        };
        let variable = cgroup::SCOPE_VARIABLE;
        limited.with_context(|| {
            format!("limit the lab's memory ({variable}=off does without a cgroup)")
        })
    }
}

fn limit_v2(
    scope: &Path,
    limit_bytes: u64,
    command: &mut Command,
) -> io::Result<Option<MemoryCgroup>> {
    // An ordinary user can move a process only between cgroups of their own systemd.
    if !nix::unistd::geteuid().is_root() && cgroup::enter_scope().is_none() {
        return Ok(None);
    }
    let dir = scope.join(cgroup::NODES);
    sys::start_in_cgroup(command, &dir.join(cgroup::SCRIPT))?;
    set_if_present(&dir.join("memory.swap.max"), 0)?;
    fs::write(dir.join("memory.max"), limit_bytes.to_string())?;
    Ok(Some(MemoryCgroup {
        dir,
        limit_bytes,
        remover: None,
    }))
}

/// Our cgroup in the v1 memory hierarchy, if its limits extend to new children.
fn own_v1_cgroup() -> Option<PathBuf> {
    let text = sys::read_proc("self", "cgroup").filter(|_| !cgroup::is_off())?;
    let (_, path) = text.lines().find_map(|line| line.split_once(":memory:/"))?;
    let has_line = |file: PathBuf, wanted: &str| {
        fs::read_to_string(file).is_ok_and(|text| text.lines().any(|line| line == wanted))
    };
    // In a container, our own cgroup may be what is mounted.
    let root = Path::new(cgroup::ROOT).join("memory");
    [root.join(path), root].into_iter().find(|dir| {
        has_line(dir.join("cgroup.procs"), &std::process::id().to_string())
            && has_line(dir.join("memory.use_hierarchy"), "1")
            && has_line(dir.join("memory.oom_control"), "oom_kill_disable 0")
            && nix::unistd::access(dir, nix::unistd::AccessFlags::W_OK).is_ok()
    })
}

fn limit_v1(
    own: &Path,
    state: &State,
    limit_bytes: u64,
    command: &mut Command,
) -> io::Result<Option<MemoryCgroup>> {
    remove_abandoned(own);
    let Process { pid, started } =
        Process::from_pid(std::process::id() as i32).ok_or(io::ErrorKind::NotFound)?;
    let dir = own.join(format!("kubedrill-{pid}-{started}"));
    let remover = Command::new(state.program())
        .arg0("kubedrill")
        .args(["sandbox-enter", "remove-cgroup"])
        .arg(&dir)
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    if fs::create_dir(&dir).is_err() {
        return remover.wait_with_output().map(|_| None);
    }
    fs::write(dir.join("memory.limit_in_bytes"), limit_bytes.to_string())?;
    set_if_present(&dir.join("memory.memsw.limit_in_bytes"), limit_bytes)?;
    fs::write(dir.join("memory.swappiness"), "0")?;
    sys::start_in_cgroup(command, &dir)?;
    move_tree(state.inside.pid, &dir.join("cgroup.procs"))?;
    Ok(Some(MemoryCgroup {
        dir,
        limit_bytes,
        remover: Some(remover),
    }))
}

/// Moves a process and its descendants, also those that are forked meanwhile.
fn move_tree(first: i32, procs: &Path) -> io::Result<()> {
    let (mut outside, mut moved) = (vec![first], HashSet::new());
    while !outside.is_empty() {
        for pid in outside {
            moved.insert(pid);
            match fs::write(procs, pid.to_string()) {
                Err(error) if error.raw_os_error() == Some(libc::ESRCH) => {}
                written => written?,
            }
        }
        outside = descendants(first)?;
        moved.extend(
            fs::read_to_string(procs)?
                .lines()
                .flat_map(str::parse::<i32>),
        );
        outside.retain(|pid| !moved.contains(pid) && sys::start_time(*pid).is_some());
    }
    Ok(())
}

/// The files for swap exist only if the kernel accounts for it.
fn set_if_present(file: &Path, value: u64) -> io::Result<()> {
    match file.exists() {
        true => fs::write(file, value.to_string()),
        false => Ok(()),
    }
}

/// Removes the cgroups of runs that were killed together with their remover.
fn remove_abandoned(parent: &Path) {
    let owner = |name: &str| {
        let (pid, started) = name.strip_prefix("kubedrill-")?.split_once('-')?;
        let (pid, started) = (pid.parse().ok()?, started.parse().ok()?);
        Some(Process { pid, started })
    };
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if owner(&entry.file_name().to_string_lossy()).is_some_and(|owner| !owner.is_alive()) {
            let _ = fs::remove_dir(entry.path());
        }
    }
}

/// `sandbox-enter remove-cgroup DIR`: waits until its input is closed and the cgroup is empty.
pub(crate) fn run_cgroup_remover(dir: &Path) -> ExitCode {
    let _ = io::read_to_string(io::stdin());
    let deadline = Instant::now() + STOP_TIMEOUT;
    while fs::remove_dir(dir).is_err() && dir.exists() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(5));
    }
    ExitCode::SUCCESS
}

impl MemoryCgroup {
    /// Whether the nodes ran out of memory because of this limit, and not a container's or the host's.
    pub fn is_exceeded(&self) -> Result<bool> {
        let number = |name: &str, key: &str| {
            let file = self.dir.join(name);
            let what = || format!("read {}", file.display());
            let text = fs::read_to_string(&file).with_context(what)?;
            let found = text
                .lines()
                .find_map(|line| line.strip_prefix(key)?.parse::<u64>().ok());
            found.ok_or(io::ErrorKind::InvalidData).with_context(what)
        };
        if self.remover.is_none() {
            return Ok(number("memory.events.local", "oom ")? > 0);
        }
        // This counts kills for any reason. The peak can stay a few pages below the limit.
        Ok(number("memory.oom_control", "oom_kill ")? > 0
            && number("memory.max_usage_in_bytes", "")? + (1 << 20) >= self.limit_bytes)
    }
}

impl Drop for MemoryCgroup {
    fn drop(&mut self) {
        // Waiting closes its input.
        let _ = self.remover.as_mut().map(Child::wait);
    }
}
