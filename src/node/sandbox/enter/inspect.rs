//! Runs a command that looks at a node without trusting it.
//!
//! The command has the rights of the node's root, and the node's network and files. But its programs
//! and libraries are the host's and kubedrill's, and its PID namespace lies beside the node's, so no
//! process there can see, signal or trace it.

use std::collections::BTreeSet;
use std::fs;
use std::os::fd::OwnedFd;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, chdir, pivot_root};

use super::{
    DEFAULT_PATH, Plan, User, clone_flag, enter, links, namespace, not_running_error, relay,
};
use crate::error::{Context as _, Error, Result};
use crate::node::{self, bind, ensure_dir, make_read_only, mirror, mount_new};
use crate::paths::{LIBRARY, STAGING_DIR};
use crate::process::Process;
use crate::spec::Exec;
use crate::sys;
use crate::userns::become_root;

/// The node's whole tree, including its `/usr`.
pub(super) const NODE: &str = "/node";
/// The command's private directories: links to kubedrill's programs, its home, and its own `/proc`.
const BIN: &str = "/.inspect/bin";
const HOME: &str = "/.inspect/home";
const OWN_PROC: &str = "/.inspect/proc";
/// The kernel mounts a new `proc` only where one is visible, so the sandbox's stays here for a while.
pub(super) const OUTER_PROC: &str = "/.inspect/outer";
/// The links that cover the node's.
const LINKS: &str = "/.inspect/links";
/// Where those lead that lead nowhere on the node. It doesn't exist.
const MISSING: &str = "/.inspect/missing";

/// Directories in `/usr` that hold the node's data.
const UNIT_DIRS: [&str; 2] = ["/usr/lib/systemd/system", "/usr/local/lib/systemd/system"];

/// How the names in `/etc` begin that decide which code a program loads. The node's are left out.
const LOADER_SETTINGS: [&str; 5] = ["ld.so", "ld-musl", "alternatives", "python", "perl"];

const PLAIN: MsFlags = MsFlags::MS_NOSUID.union(MsFlags::MS_NODEV);

/// Runs `exec` beside the node `name`, whose first process is `init`. Returns its exit status, and
/// does so in several processes, each of which must exit with it.
pub(super) fn run(
    (inside, init): (Process, Process),
    name: &str,
    programs: &[String],
    exec: &Exec,
) -> Result<u8> {
    let outer = |kind| namespace(inside, kind);
    let (outer_user, outer_pid, outer_mounts) = (outer("user")?, outer("pid")?, outer("mnt")?);
    let (node_pid, node_mounts) = (namespace(init, "pid")?, namespace(init, "mnt")?);
    let shared = ["cgroup", "user", "net", "uts", "ipc"].map(|kind| (kind, namespace(init, kind)));
    if !inside.is_alive() || !init.is_alive() {
        return Err(not_running_error());
    }
    enter(&outer_user, CloneFlags::CLONE_NEWUSER, "sandbox's user")?;
    become_root().context("become root of the lab")?;
    sys::set_dumpable(false).context("clear the dumpable flag")?;
    sys::leave_keyring().context("leave the host's keyring")?;
    enter(&outer_pid, CloneFlags::CLONE_NEWPID, "sandbox's PID")?;
    if let Some(status) = fork_and_wait(CloneFlags::empty())? {
        return Ok(status);
    }

    enter(&node_mounts, CloneFlags::CLONE_NEWNS, "node's mount")?;
    let tree = sys::clone_mounts(Path::new("/")).context("copy the node's mounts")?;
    enter(&outer_mounts, CloneFlags::CLONE_NEWNS, "sandbox's mount")?;
    unshare(CloneFlags::CLONE_NEWNS).context("create a mount namespace")?;
    // The node's files come second: by then, none of their links can lead to the host.
    enter_new_root(name)?;
    link_programs(programs)?;
    add_node_files(tree)?;

    // A `proc` shows the PID namespace of the process that mounts it.
    enter(&node_pid, CloneFlags::CLONE_NEWPID, "node's PID")?;
    match fork_and_wait(CloneFlags::empty())? {
        None => return mount_proc("/proc").map(|()| 0),
        Some(0) => {}
        Some(_) => return Err(Error::Child("could not see the node's processes".into())),
    }
    enter(&outer_pid, CloneFlags::CLONE_NEWPID, "sandbox's PID")?;
    if let Some(status) = fork_and_wait(CloneFlags::CLONE_NEWPID)? {
        return Ok(status);
    }

    add_own_proc()?;
    // A node without its own list has the host's, which is there already.
    let swaps = Path::new(NODE).join("proc/swaps");
    let _ = bind(&swaps, Path::new("/proc/swaps"), false);
    node::remount_bind(Path::new("/"), libc::MS_RDONLY)?;
    drop((outer_user, outer_pid, outer_mounts, node_pid, node_mounts));
    // The mounts belong to the sandbox's user namespace, so from here on they can't be changed.
    for (kind, fd) in shared {
        enter(&fd?, clone_flag(kind), kind)?;
    }
    become_root().context("become root of the node")?;
    sys::set_dumpable(false).context("clear the dumpable flag")?;
    sys::die_with_parent().context("set the parent-death signal")?;
    relay::run(&plan(exec), false, None, None, None)
}

/// Returns `None` in the child, which dies with its parent, and the child's exit status in the parent.
pub(crate) fn fork_and_wait(namespaces: CloneFlags) -> Result<Option<u8>> {
    let Some(pid) = sys::fork_into(namespaces).context("fork")? else {
        sys::die_with_parent().context("set the parent-death signal")?;
        return Ok(None);
    };
    loop {
        let status = waitpid(Pid::from_raw(pid), None).context("wait for a child")?;
        if let Some(status) = relay::wait_status(status) {
            return Ok(Some(status));
        }
    }
}

/// Builds a root with what nodes get from the host, and detaches the rest of the host.
fn enter_new_root(name: &str) -> Result<()> {
    let root = format!("{STAGING_DIR}/inspect");
    let below = |path: &str| PathBuf::from(format!("{root}{path}"));
    ensure_dir(Path::new(&root), 0o755)?;
    mount_new("tmpfs", &root, PLAIN, "mode=755,size=16m")?;
    for dir in [
        "/etc", "/dev", "/proc", NODE, BIN, HOME, OWN_PROC, OUTER_PROC, LINKS,
    ] {
        ensure_dir(&below(dir), 0o755)?;
    }
    let mount_points = [LIBRARY, UNIT_DIRS[0], UNIT_DIRS[1]].map(Path::new);
    let system = node::SYSTEM_DIRECTORIES.map(|name| format!("/{name}"));
    let others = ["/usr", "/etc/alternatives", "/etc/ld.so.cache"];
    for path in system.iter().map(String::as_str).chain(others) {
        share(Path::new(path), &below(path), &mount_points)?;
    }
    for dir in [LIBRARY, UNIT_DIRS[0], UNIT_DIRS[1]] {
        ensure_dir(&below(dir), 0o755)?;
    }
    let library = Path::new(STAGING_DIR).join(format!("library-{name}"));
    bind(&library, &below(LIBRARY), true)?;
    make_read_only(&below(LIBRARY))?;
    fs::write(below("/etc/nsswitch.conf"), node::NSSWITCH).context("write nsswitch.conf")?;
    for device in node::DEVICES.map(|name| format!("/dev/{name}")) {
        mirror(Path::new(&device), &below(&device))?;
    }
    node::link_devices(&below("/dev"))?;
    bind(Path::new("/proc"), &below(OUTER_PROC), true)?;
    chdir(root.as_str()).context("enter the new root")?;
    pivot_root(".", ".").context("change to the new root")?;
    umount2(".", MntFlags::MNT_DETACH).context("detach the host's file system")?;
    chdir("/").context("enter the new root")?;
    mount_new("tmpfs", HOME, PLAIN, "mode=700,size=64m")?;
    // Without one here, curl would read the one in /root.
    fs::write(Path::new(HOME).join(".curlrc"), "").context("write .curlrc")
}

/// Makes the host's `from` appear read-only at `to`. Directories in which one of `mount_points` has yet
/// to be created are rebuilt entry by entry.
fn share(from: &Path, to: &Path, mount_points: &[&Path]) -> Result<()> {
    let is_real_dir = |path: &Path| path.is_dir() && path.canonicalize().is_ok_and(|to| to == path);
    let lacks = |point: &&Path| point.starts_with(from) && !is_real_dir(point);
    if !mount_points.iter().any(lacks) {
        return match mirror(from, to)? {
            true => make_read_only(to),
            false => Ok(()),
        };
    }
    ensure_dir(to, 0o755)?;
    // What the host's owner has put in `/usr/local` must not affect a grade.
    if is_real_dir(from) && from != Path::new("/usr/local") {
        for entry in fs::read_dir(from).into_iter().flatten().flatten() {
            share(&entry.path(), &to.join(entry.file_name()), mount_points)?;
        }
    }
    Ok(())
}

/// Links `names`, and the other binaries that the node was given.
fn link_programs(names: &[String]) -> Result<()> {
    let given = fs::read_dir(Path::new(LIBRARY).join("bin"));
    let given = given.into_iter().flatten().flatten();
    let mut all: BTreeSet<String> = names.iter().cloned().collect();
    all.extend(given.filter_map(|entry| entry.file_name().into_string().ok()));
    all.iter().try_for_each(|name| {
        symlink(node::program_target(name), Path::new(BIN).join(name))
            .with_context(|| format!("link {name}"))
    })
}

/// Mounts the node's tree, and lets its files appear at their usual paths where those are free.
fn add_node_files(tree: OwnedFd) -> Result<()> {
    let what = "mount the node's files";
    sys::attach_mounts(&tree, &node::open_path(Path::new(NODE))?).context(what)?;
    let private = MsFlags::MS_REC | MsFlags::MS_PRIVATE;
    mount(None::<&str>, NODE, None::<&str>, private, None::<&str>).context(what)?;
    let links = links::find()?;
    sys::make_mounts_nosymfollow(Path::new(NODE)).context(what)?;
    sys::make_mounts_noexec(Path::new(NODE)).context(what)?;
    let mut shown = free_paths();
    let same = [UNIT_DIRS[0], UNIT_DIRS[1], "/dev/null"];
    let usual_path = |path: &Path| {
        let is_usual = path.ancestors().any(|above| shown.contains(above))
            || same.iter().any(|above| path.starts_with(above));
        if is_usual {
            path.to_owned()
        } else {
            on_node(path)
        }
    };
    // Where one of these calls fails, the link is not followed.
    for (number, link) in links.iter().enumerate() {
        let target = link.target.as_deref().map_or(MISSING.into(), usual_path);
        let ours = match shown.contains(&link.path) {
            true => link.path.clone(),
            false => Path::new(LINKS).join(number.to_string()),
        };
        if symlink(target, &ours).is_ok() {
            let _ = links::cover(&on_node(&link.path), &ours, OUTER_PROC);
        }
    }
    shown.retain(|path| !path.is_symlink());
    for path in shown {
        // A copy of one of the node's own links would be followed.
        if !mirror(&on_node(&path), &path)? && path.is_symlink() {
            fs::remove_file(path).context(what)?;
        }
    }
    let mut units = UNIT_DIRS
        .iter()
        .map(Path::new)
        .filter(|dir| on_node(dir).is_dir());
    units.try_for_each(|dir| bind(&on_node(dir), dir, true))
}

/// Where the command finds a path of the node, whatever is at its usual place.
pub(super) fn on_node(path: &Path) -> PathBuf {
    Path::new(NODE).join(path.strip_prefix("/").unwrap_or(path))
}

/// The entries of the node's `/` and `/etc` that may appear at their usual paths.
fn free_paths() -> BTreeSet<PathBuf> {
    let mut paths = BTreeSet::new();
    for (dir, left_out) in [
        ("/", &node::SYSTEM_DIRECTORIES[..]),
        ("/etc", &LOADER_SETTINGS[..]),
    ] {
        for entry in fs::read_dir(on_node(Path::new(dir)))
            .into_iter()
            .flatten()
            .flatten()
        {
            let (name, to) = (entry.file_name(), Path::new(dir).join(entry.file_name()));
            let is_left_out = left_out.iter().any(|known| match dir {
                "/" => name == *known,
                _ => name.as_encoded_bytes().starts_with(known.as_bytes()),
            });
            if !is_left_out && fs::symlink_metadata(&to).is_err() {
                paths.insert(to);
            }
        }
    }
    paths
}

fn mount_proc(target: &str) -> Result<()> {
    mount_new("proc", target, PLAIN | MsFlags::MS_NOEXEC, "")
}

/// The node's `/proc` doesn't know this process, so its link `self` leads nowhere. Covers it with a link
/// into a `proc` that does.
fn add_own_proc() -> Result<()> {
    mount_proc(OWN_PROC)?;
    umount2(OUTER_PROC, MntFlags::MNT_DETACH).context("detach the sandbox's processes")?;
    for name in ["self", "thread-self"] {
        let what = || format!("replace /proc/{name}");
        let link = format!("{OUTER_PROC}/{name}");
        symlink(format!("{OWN_PROC}/{name}"), &link).with_context(what)?;
        links::cover(&Path::new("/proc").join(name), Path::new(&link), OWN_PROC)?;
    }
    Ok(())
}

/// Nothing in it comes from the node's files, not even from `/etc/passwd`.
fn plan(exec: &Exec) -> Plan {
    let user = User {
        name: "root".into(),
        uid: 0,
        gid: 0,
        home: HOME.into(),
        shell: "/bin/bash".into(),
        groups: vec![0],
        confinement: None,
    };
    let mut env = user.login_environment();
    env.retain(|(name, _)| name != "PATH");
    let own = [
        ("PATH", &*format!("{BIN}:{DEFAULT_PATH}")),
        ("TMPDIR", HOME),
        // The usual path depends on the link /var/run.
        (
            "CONTAINER_RUNTIME_ENDPOINT",
            "unix:///run/containerd/containerd.sock",
        ),
        ("OPENSSL_CONF", "/dev/null"),
        ("SYSTEM_WGETRC", "/dev/null"),
        ("PYTHONSAFEPATH", "1"),
    ]
    .map(|(name, value)| (name.to_owned(), value.to_owned()));
    env.extend(own.into_iter().chain(exec.env.iter().cloned()));
    Plan {
        argv: exec.argv.clone(),
        env,
        cwd: HOME.into(),
        cwd_or_root: false,
        user,
        dies_with_parent: true,
        program: None,
    }
}
