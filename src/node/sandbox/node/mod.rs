//! Boots a node: sets up its mounts and files, enters a nested user namespace that can't undo those
//! mounts, and executes init.

mod etc;
mod files;
mod mounts;
mod proc;
mod trust;
mod usr;

use std::ffi::CString;
use std::fs;
use std::io::Write as _;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{chdir, fchdir, pivot_root};

use crate::error::{Context as _, Error, Result};
use crate::netlink::Netlink;
use crate::paths::{LIBRARY, PROGRAM};
use crate::spec::{NodeSpec, Subnet};
use crate::{cgroup, sys};

pub(crate) use files::{NSSWITCH, program_target, random_id};
pub use mounts::writable_trees;
pub(crate) use mounts::{
    DEVICES, bind, ensure_dir, ensure_target, link_devices, make_read_only, mirror, mount_new,
    open_path, overlay_with, path_of, remount_bind,
};
pub use proc::{Access, cover_in_proc, keep_uncovered_proc};

/// The exit status with which a node's init asks to be booted again.
pub const EXIT_REBOOT: i32 = 3;

/// The descriptor on which init tells the sandbox that it is ready.
pub(crate) const READY_FD: i32 = 3;

/// The names in the host's root, besides `usr`, that hold programs and libraries.
pub(crate) const SYSTEM_DIRECTORIES: [&str; 8] = [
    "bin", "sbin", "lib", "lib32", "lib64", "libx32", "nix", "gnu",
];

/// Enables a unit of a [`NodeSpec`]. It is called at the first boot, in the node's root file
/// system, before init runs.
pub type EnableUnit = fn(&str) -> Result<()>;

/// Everything needed to build a node.
pub(crate) struct Plan<'a> {
    pub(crate) node: &'a NodeSpec,
    /// Every node, for `/etc/hosts`.
    pub(crate) nodes: &'a [NodeSpec],
    pub(crate) subnet: Subnet,
    /// The staging directory, with what nodes need from the host.
    pub(crate) stage: &'a Path,
    /// The cgroup to create for it, if the host delegates any.
    pub(crate) cgroup: Option<PathBuf>,
    /// Whether users other than root are mapped.
    pub(crate) has_users: bool,
    /// The process limit across all users of all nodes.
    pub(crate) max_processes: u64,
    /// The same on all nodes; see [`crate::paths::SSH_KEY`].
    pub(crate) ssh_key: &'a str,
    /// A certificate to add to the trust store.
    pub(crate) ca: Option<&'a str>,
    pub(crate) enable_unit: EnableUnit,
}

/// Host paths, opened before `pivot_root` makes them unreachable.
struct HostSide {
    /// `nodes/NAME` of the session.
    dir: OwnedFd,
    old_root: OwnedFd,
    usr: OwnedFd,
    /// The mount points below `/usr`, relative to it.
    usr_mounts: Vec<PathBuf>,
    etc: OwnedFd,
    /// kubedrill and the replacement binaries.
    library: OwnedFd,
    binds: Vec<OwnedFd>,
    devices: Vec<(&'static str, OwnedFd)>,
    /// Links and directories of the host's root: `bin`, `lib64`…
    links: Vec<(String, PathBuf)>,
    directories: Vec<(String, OwnedFd)>,
}

/// Sets up the node in the forked child and executes its init. Returns only on failure.
///
/// It sends one byte on `channel` when its user namespace needs a map, and receives one when the
/// map and the network interface are ready.
pub(crate) fn become_node(plan: &Plan<'_>, channel: &OwnedFd) -> Error {
    match set_up(plan, channel) {
        Ok(log) => exec_init(channel, log),
        Err(error) => error,
    }
}

/// Returns init's log.
fn set_up(plan: &Plan<'_>, channel: &OwnedFd) -> Result<fs::File> {
    sys::reset_inherited_settings();
    let cgroup = plan
        .cgroup
        .as_deref()
        .map(cgroup::create_for_node)
        .transpose()?;
    let log = build(plan)?;
    enter_own_namespaces(plan, channel)?;
    // Without a `/sys`, containers do without cgroups.
    if let (Some(cgroup), Ok(target)) = (cgroup, open_path(Path::new(cgroup::ROOT))) {
        sys::attach_mounts(&cgroup, &target).context("mount the node's cgroup")?;
    }
    Ok(log)
}

/// Mounts and writes the node's files, and opens init's log.
fn build(plan: &Plan<'_>) -> Result<fs::File> {
    let host = open_host_side(plan)?;
    let own = plan.stage.join("nodes").join(&plan.node.name);
    let first_boot = !own.join("booted").exists();
    let root = own.join("root");
    ensure_dir(&root, 0o755)?;
    bind(&root, &root, false)?;
    remount_bind(&root, libc::MS_NOSUID | libc::MS_NODEV)?;
    chdir(&root).context("enter the node's root")?;
    pivot_root(".", ".").context("change to the node's root")?;

    // From here on, "/" is the node's. But a link that a student has planted could still lead to the
    // host through `/proc/self/fd`, so nothing may follow the node's links while `/proc` is visible.
    mounts::mount_all(&host, plan)?;
    if first_boot {
        etc::copy_from_host(&host.etc);
    }
    fchdir(host.old_root.as_fd()).context("find the host's root")?;
    umount2(".", MntFlags::MNT_DETACH).context("detach the host's file system")?;
    chdir("/").context("enter the node's root")?;
    let marker = host.dir.try_clone().context("duplicate a descriptor")?;
    drop(host);
    if !first_boot {
        mount_new("tmpfs", "/proc", MsFlags::MS_RDONLY, "")?;
    }
    files::write_all(plan, first_boot)?;
    if let Some(ca) = plan.ca {
        trust::add(ca, first_boot);
    }
    let log = fs::OpenOptions::new()
        .create(true)
        .append(true)
        .open("/var/log/init.log")
        .or_else(|_| fs::OpenOptions::new().write(true).open("/dev/null"))
        .context("open init's log")?;
    if first_boot {
        let path = format!("/proc/self/fd/{}/booted", marker.as_raw_fd());
        fs::write(path, "").context("record the node's first boot")?;
    } else {
        umount2("/proc", MntFlags::empty()).context("uncover /proc")?;
    }
    Ok(log)
}

fn open_host_side(plan: &Plan<'_>) -> Result<HostSide> {
    let open = |path: &Path| mounts::open_path(path);
    let stage = plan.stage;
    let own = stage.join("nodes").join(&plan.node.name);
    let mut binds = Vec::new();
    for index in 0..plan.node.binds.len() {
        binds.push(open(
            &stage.join(format!("bind-{}-{index}", plan.node.name)),
        )?);
    }
    let mut devices = Vec::new();
    for name in mounts::DEVICES {
        let path = Path::new("/dev").join(name);
        if path.exists() {
            devices.push((name, open(&path)?));
        }
    }
    let (mut links, mut directories) = (Vec::new(), Vec::new());
    for name in SYSTEM_DIRECTORIES {
        let path = Path::new("/").join(name);
        match fs::symlink_metadata(&path) {
            Ok(found) if found.is_symlink() => {
                let target = fs::read_link(&path).context("read a link of the host's root")?;
                links.push((name.to_owned(), target));
            }
            Ok(found) if found.is_dir() => directories.push((name.to_owned(), open(&path)?)),
            _ => {}
        }
    }
    Ok(HostSide {
        dir: open(&own)?,
        old_root: open(Path::new("/"))?,
        usr: open(Path::new("/usr"))?,
        usr_mounts: usr::mount_points(),
        etc: open(Path::new("/etc"))?,
        library: open(&stage.join(format!("library-{}", plan.node.name)))?,
        binds,
        devices,
        links,
        directories,
    })
}

fn enter_own_namespaces(plan: &Plan<'_>, channel: &OwnedFd) -> Result<()> {
    // Set before `unshare`, this limit applies to the new user namespace as a whole. A per-user
    // limit alone is useless when root can create more users.
    sys::limit_processes(plan.max_processes);
    // The new namespace locks the mounts it inherits: the node's root can neither unmount them nor
    // make read-only ones writable.
    unshare(
        CloneFlags::CLONE_NEWUSER
            | CloneFlags::CLONE_NEWNS
            | CloneFlags::CLONE_NEWNET
            | CloneFlags::CLONE_NEWUTS
            | CloneFlags::CLONE_NEWIPC,
    )
    .context("create the node's namespaces")?;
    sys::set_dumpable(true).context("set the dumpable flag")?;
    let mut stream = fs::File::from(channel.try_clone().context("duplicate the channel")?);
    stream.write_all(b"u").context("ask for a user map")?;
    let mut byte = [0];
    std::io::Read::read_exact(&mut stream, &mut byte).context("wait for a user map")?;
    crate::userns::become_root().context("become root of the node")?;
    nix::unistd::sethostname(&plan.node.name).context("set the host name")?;
    let netlink = Netlink::open().context("open a netlink socket on the node")?;
    netlink.up("lo").context("bring up lo")?;
    netlink
        .add_address("eth0", plan.node.address, plan.subnet.prefix)
        .context("give the node its address")?;
    netlink.up("eth0").context("bring up eth0")?;
    netlink
        .add_default_route("eth0", plan.subnet.gateway())
        .context("give the node its default route")?;
    let routes = plan.node.routes.iter();
    for (subnet, gateway) in routes.filter(|(_, gateway)| *gateway != plan.node.address) {
        netlink
            .add_route("eth0", subnet.host(0), subnet.prefix, Some(*gateway))
            .context("add a route on the node")?;
    }
    // Mount over the sysfs that shows the sandbox's interfaces. On failure, that one stays.
    let _ = mounts::mount_sys();
    // A new network namespace inherits the host's value.
    let _ = fs::write("/proc/sys/net/ipv4/ip_forward", "0");
    // Lets `ping` work for every user; an older kernel may refuse it.
    let groups = if plan.has_users { "0 65534" } else { "0 0" };
    let _ = fs::write("/proc/sys/net/ipv4/ping_group_range", groups);
    crate::netlink::limit_orphaned_connections();
    Ok(())
}

fn exec_init(channel: &OwnedFd, log: fs::File) -> Error {
    let run = || -> Result<std::convert::Infallible> {
        let null = fs::File::open("/dev/null").context("open /dev/null")?;
        nix::unistd::dup2_stdin(&null).context("set init's input")?;
        nix::unistd::dup2_stdout(&log).context("set init's output")?;
        nix::unistd::dup2_stderr(&log).context("set init's output")?;
        sys::move_to(channel, READY_FD).context("pass the channel on")?;
        sys::close_on_exec_from(READY_FD + 1).context("close inherited descriptors")?;
        sys::leave_keyring().context("leave the host's keyring")?;
        sys::limit_node_process();
        sys::reset_signals();
        let program = CString::new(PROGRAM).context("encode the path of init")?;
        let argv = [program.clone(), c"sandbox-init".to_owned()];
        let env = [
            c"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin".to_owned(),
            c"LANG=C.UTF-8".to_owned(),
        ];
        nix::unistd::execve(&program, &argv, &env).context("start the node's init")
    };
    match run() {
        Ok(never) => match never {},
        Err(error) => error,
    }
}
