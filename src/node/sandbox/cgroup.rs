//! A cgroup for each node, where systemd delegates cgroup v2 (systemd.resource-control(5)).
//!
//! ```text
//! kubedrill-PID.scope/    the root of the sandbox's cgroup namespace
//!   sandbox/               the supervisor and the sandbox's PID 1
//!   nodes/                has the lab's memory limit, if there is one
//!     script/             the script that runs under that limit
//!     NODE-BOOT/          the node's /sys/fs/cgroup
//!       init.scope/       its init and units; each container gets a sibling
//! ```
//!
//! systemd removes the scope when its last process ends, so there is nothing to clean up.

use std::fs;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::error::{Context as _, Result};
use crate::sys;

/// Where cgroup v2 is mounted, on hosts, on nodes and in containers.
pub(crate) const ROOT: &str = "/sys/fs/cgroup";
/// If this variable is `off`, labs get no cgroups.
pub(crate) const SCOPE_VARIABLE: &str = "KUBEDRILL_CGROUPS";
/// The parent of the nodes' cgroups, in the scope.
pub(crate) const NODES: &str = "nodes";
/// The cgroup of a script with a memory limit, beside those of the nodes.
pub(crate) const SCRIPT: &str = "script";

pub(crate) fn is_off() -> bool {
    std::env::var_os(SCOPE_VARIABLE).is_some_and(|value| value == "off")
}

/// The scope of the sandbox with this supervisor, if it has one.
pub(crate) fn scope_of(supervisor: i32) -> Option<PathBuf> {
    let scope = Path::new(ROOT).join(of_process(supervisor)?.parent()?);
    scope
        .ends_with(format!("kubedrill-{supervisor}.scope"))
        .then_some(scope)
}

fn current() -> Option<PathBuf> {
    of_process("self")
}

/// A process's cgroup, relative to the root of our namespace.
fn of_process(pid: impl std::fmt::Display) -> Option<PathBuf> {
    let text = sys::read_proc(pid, "cgroup")?;
    let path = text.lines().find_map(|line| line.strip_prefix("0::/"));
    path.map(PathBuf::from)
}

fn has_memory_controller(file: &Path) -> bool {
    fs::read_to_string(file).is_ok_and(|controllers| controllers.contains("memory"))
}

/// The node's cgroup, if this process can start containers in children of it. Processes that entered
/// the node from the host can't, because they stay in the host's cgroup.
pub fn delegated_cgroup() -> Option<PathBuf> {
    let root = Path::new(ROOT);
    (has_memory_controller(&root.join("cgroup.subtree_control")) && !current()?.starts_with(".."))
        .then(|| root.to_owned())
}

/// Whether the cgroup or one of its ancestors limits memory or CPU time.
fn is_limited(cgroup: &Path) -> bool {
    cgroup.ancestors().any(|dir| {
        ["memory.max", "memory.high", "cpu.max"].iter().any(|name| {
            fs::read_to_string(dir.join(name)).is_ok_and(|limit| !limit.starts_with("max"))
        })
    })
}

/// Has systemd move this process into a new, delegated scope, and returns its directory. `None` if
/// the host can't do that, or if it would lift a limit that somebody has put on kubedrill.
pub(crate) fn enter_scope() -> Option<PathBuf> {
    let root = Path::new(ROOT);
    if is_off()
        || !has_memory_controller(&root.join("cgroup.controllers"))
        // A systemd in another PID namespace would take our PID for another process.
        || fs::read("/proc/1/comm").ok()? != b"systemd\n"
        || is_limited(&root.join(current()?))
    {
        return None;
    }
    let (pid, uid) = (std::process::id(), nix::unistd::geteuid());
    let unit = format!("kubedrill-{pid}.scope");
    let call = format!(
        "--timeout=2 --allow-interactive-authorization=no call org.freedesktop.systemd1 \
         /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager StartTransientUnit \
         ssa(sv)a(sa(sv)) {unit} fail 3 PIDs au 1 {pid} Delegate b true \
         CollectMode s inactive-or-failed 0"
    );
    Command::new("busctl")
        .arg(if uid.is_root() { "--system" } else { "--user" })
        .args(call.split(' '))
        .env("XDG_RUNTIME_DIR", format!("/run/user/{uid}"))
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .ok()
        .filter(|status| status.success())?;
    // The call only queues a job.
    for _ in 0..1000 {
        let cgroup = root.join(current()?);
        if cgroup.ends_with(&unit) {
            return has_memory_controller(&cgroup.join("cgroup.controllers")).then_some(cgroup);
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    None
}

/// Whether labs get cgroups that limit memory, and whether those also limit CPU time. Finding out
/// moves this process into a scope of its own.
pub fn probe_cgroups() -> (bool, bool) {
    let controllers =
        enter_scope().map(|scope| fs::read_to_string(scope.join("cgroup.controllers")));
    let controllers = controllers.and_then(|read| read.ok()).unwrap_or_default();
    let has = |name| controllers.split_whitespace().any(|one| one == name);
    (has("memory"), has("cpu"))
}

/// Lets the lab's root create cgroups in the scope, which holds this process and `child`.
pub(crate) fn delegate(scope: &Path, child: i32, (uid, gid): (u32, u32)) -> Result<()> {
    let what = || {
        format!(
            "set up {} ({SCOPE_VARIABLE}=off does without)",
            scope.display()
        )
    };
    for name in ["", "cgroup.procs"] {
        std::os::unix::fs::chown(scope.join(name), Some(uid), Some(gid)).with_context(what)?;
    }
    fs::write(scope.join("cgroup.max.depth"), "9")
        .and_then(|()| fs::write(scope.join("cgroup.max.descendants"), "4096"))
        .and_then(|()| enable_controllers(scope, "sandbox", &[0, child]))
        .with_context(what)
}

/// Creates the parent of the nodes' cgroups.
pub(crate) fn create_for_nodes(scope: &Path) -> Result<PathBuf> {
    let dir = scope.join(NODES);
    enable_controllers(&dir, SCRIPT, &[])
        .with_context(|| format!("create the nodes' cgroup ({SCOPE_VARIABLE}=off does without)"))?;
    Ok(dir)
}

/// Creates a node's cgroup and moves this process into it. Returns a detached mount of it.
pub(crate) fn create_for_node(dir: &Path) -> Result<OwnedFd> {
    enable_controllers(dir, "init.scope", &[0])
        .and_then(|()| sys::clone_mounts(dir))
        .with_context(|| format!("create the node's cgroup ({SCOPE_VARIABLE}=off does without)"))
}

/// Removes a cgroup and those below it, unless they still have processes.
pub(crate) fn remove(dir: &Path) {
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            remove(&entry.path());
        }
    }
    let _ = fs::remove_dir(dir);
}

/// Enables the controllers for the children of `dir`. The kernel allows that only if it has no
/// processes of its own, so they move to `leaf`. PID 0 is this process.
fn enable_controllers(dir: &Path, leaf: &str, pids: &[i32]) -> std::io::Result<()> {
    let (leaf, control) = (dir.join(leaf), dir.join("cgroup.subtree_control"));
    fs::create_dir_all(&leaf)?;
    for pid in pids {
        fs::write(leaf.join("cgroup.procs"), pid.to_string())?;
    }
    // Before version 252, systemd doesn't delegate this one to users.
    let _ = fs::write(&control, "+cpu");
    fs::write(control, "+memory")
}

/// Keeps nodes from mounting a cgroup hierarchy, through which they could reach the cgroup that
/// kubedrill was started in. Mounting one takes a cgroup namespace of their own, and a limit in the
/// sandbox's user namespace binds all that are nested in it.
pub(crate) fn forbid_namespaces() -> Result<()> {
    fs::write("/proc/sys/user/max_cgroup_namespaces", "0").context("forbid cgroup namespaces")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_cgroups_are_removed_and_siblings_stay() {
        let dir = tempfile::tempdir().expect("a directory");
        for path in ["node-0/init.scope", "node-0/a/b", "node-1/init.scope"] {
            fs::create_dir_all(dir.path().join(path)).expect("create");
        }
        remove(&dir.path().join("node-0"));
        assert!(!dir.path().join("node-0").exists());
        assert!(dir.path().join("node-1/init.scope").exists());
    }

    #[test]
    fn limits_of_ancestors_count() {
        for (file, value, expected) in [
            ("a/memory.max", "max\n", false),
            ("a/cpu.max", "max 100000\n", false),
            ("a/memory.max", "4096\n", true),
            ("cpu.max", "5000 100000\n", true),
        ] {
            let dir = tempfile::tempdir().expect("a directory");
            fs::create_dir(dir.path().join("a")).expect("create");
            fs::write(dir.path().join(file), value).expect("write");
            assert_eq!(is_limited(&dir.path().join("a")), expected, "{file}");
        }
    }
}
