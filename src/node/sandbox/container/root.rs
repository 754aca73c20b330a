//! A container's file system: its root, the kernel's file systems and its bind mounts.

use std::fs;
use std::os::fd::OwnedFd;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::unistd::{chdir, pivot_root};

use super::{Bind, ContainerSpec, Propagation, layers};
use crate::error::{Context as _, Error, Result};
use crate::node::{self, bind, ensure_dir, ensure_target, path_of, remount_bind};
use crate::{cgroup, sys};

pub(super) const BASE_FLAGS: MsFlags = MsFlags::MS_NOSUID.union(MsFlags::MS_NODEV);

/// Builds the file system in the empty directory `root` and pivots into it. Runs in the container's
/// namespaces as the node's root user.
pub(super) fn enter(spec: &ContainerSpec, root: &Path) -> Result<()> {
    let sources = spec
        .binds
        .iter()
        .map(open_source)
        .collect::<Result<Vec<_>>>()?;
    set_propagation(Path::new("/"), MsFlags::MS_PRIVATE)?;
    let mut writable = vec![PathBuf::from("/")];
    writable.extend(layers::mount(spec, &spec.image, root)?);
    // Opened now, because a volume may cover them.
    let writable = writable
        .iter()
        .map(|path| ensure_target(root, path, true))
        .collect::<Result<Vec<_>>>()?;
    kernel_file_systems(spec, root)?;
    for (wanted, source) in spec.binds.iter().zip(&sources) {
        bind_in(root, source, wanted).map_err(|error| mount_failed(wanted, error))?;
    }
    drop(sources);
    chdir(root).context("enter the container's root")?;
    pivot_root(".", ".").context("change to the container's root")?;
    umount2(".", MntFlags::MNT_DETACH).context("detach the node's file system")?;
    chdir("/").context("enter the container's root")?;
    if !spec.cwd.as_os_str().is_empty() {
        fs::create_dir_all(&spec.cwd)
            .with_context(|| format!("create the working directory {}", spec.cwd.display()))?;
    }
    if spec.read_only_root {
        for mount in &writable {
            remount_bind(&path_of(mount), libc::MS_RDONLY)?;
        }
    }
    restrict_paths(spec)
}

/// Names the paths as runc does, instead of the descriptors that stood for them.
fn mount_failed(wanted: &Bind, error: Error) -> Error {
    let Error::Io { source, .. } = error else {
        return error;
    };
    let reason = source.to_string().to_lowercase();
    let reason = reason.split(" (os error").next().unwrap_or_default();
    Error::Child(format!(
        "error mounting {:?} to rootfs at {:?}: {reason}",
        wanted.host_path, wanted.mount_path
    ))
}

fn kernel_file_systems(spec: &ContainerSpec, root: &Path) -> Result<()> {
    // This replaces symlinks, with which an image could redirect the mounts.
    for name in ["dev", "proc", "sys"] {
        ensure_dir(&root.join(name), 0o755)?;
    }
    dev(spec, root)?;
    let flags = BASE_FLAGS | MsFlags::MS_NOEXEC;
    if spec.host_pid {
        bind(Path::new("/proc"), &root.join("proc"), true)?;
    } else {
        new("proc", &root.join("proc"), flags, "")?;
    }
    // A new sysfs shows the Pod's interfaces, but a host that is a container may forbid it.
    let sys = root.join("sys");
    if new("sysfs", &sys, flags | MsFlags::MS_RDONLY, "").is_err() {
        bind(Path::new("/sys"), &sys, true)?;
    }
    if let Some(cgroup) = &spec.cgroup {
        let wanted = Bind {
            mount_path: cgroup::ROOT.into(),
            read_only: true,
            ..Bind::default()
        };
        bind_in(root, &node::open_path(cgroup)?, &wanted)?;
    }
    Ok(())
}

/// Applies the read-only and masked paths. Runs after `pivot_root`.
fn restrict_paths(spec: &ContainerSpec) -> Result<()> {
    for path in spec.read_only_paths.iter().filter(|path| path.exists()) {
        bind(path, path, true)?;
        remount_bind(path, libc::MS_RDONLY)?;
    }
    for path in spec.masked_paths.iter().filter(|path| path.exists()) {
        if path.is_dir() {
            new("tmpfs", path, MsFlags::MS_RDONLY, "")?;
        } else {
            bind(Path::new("/dev/null"), path, false)?;
        }
    }
    Ok(())
}

fn set_propagation(path: &Path, kind: MsFlags) -> Result<()> {
    mount(
        None::<&str>,
        path,
        None::<&str>,
        MsFlags::MS_REC | kind,
        None::<&str>,
    )
    .with_context(|| format!("set the mount propagation of {}", path.display()))
}

/// Opens the source of a bind mount. One that propagates is copied while it still has its peers.
fn open_source(wanted: &Bind) -> Result<OwnedFd> {
    let path = &wanted.host_path;
    match wanted.propagation {
        Propagation::Private => node::open_path(path),
        _ => sys::clone_mounts(path).with_context(|| format!("open {}", path.display())),
    }
}

pub(super) fn new(kind: &str, target: &Path, flags: MsFlags, data: &str) -> Result<()> {
    let data = (!data.is_empty()).then_some(data);
    mount(Some(kind), target, Some(kind), flags, data)
        .with_context(|| format!("mount {kind} on {}", target.display()))
}

/// Binds an opened source to a path below `root`.
pub(super) fn bind_in(root: &Path, source: &OwnedFd, wanted: &Bind) -> Result<()> {
    let path = &wanted.mount_path;
    let what = || format!("mount {}", path.display());
    let directory = fs::metadata(path_of(source)).is_ok_and(|found| found.is_dir());
    let target = ensure_target(root, path, directory)?;
    let place = fs::read_link(path_of(&target)).context("find the mount's target")?;
    match wanted.propagation {
        Propagation::Private => bind(&path_of(source), &path_of(&target), true)?,
        _ => sys::attach_mounts(source, &target).with_context(what)?,
    }
    if wanted.propagation == Propagation::Slave {
        set_propagation(&place, MsFlags::MS_SLAVE)?;
    }
    if wanted.recursive_read_only {
        sys::make_mounts_read_only(&place).with_context(what)?;
    }
    let extra = if wanted.read_only { libc::MS_RDONLY } else { 0 };
    remount_bind(&place, extra | libc::MS_NOSUID)
}

/// Gives `root` the node's `/bin`, `/lib` and so on, which are usually links into `/usr`.
pub(super) fn top_level_links(root: &Path) -> Result<()> {
    for name in [
        "bin", "sbin", "lib", "lib32", "lib64", "libx32", "nix", "gnu",
    ] {
        let path = Path::new("/").join(name);
        let Ok(found) = fs::symlink_metadata(&path) else {
            continue;
        };
        let own = root.join(name);
        if found.is_symlink() {
            let target = fs::read_link(&path).context("read a link of the node's root")?;
            symlink(target, &own).with_context(|| format!("link /{name}"))?;
        } else if found.is_dir() {
            ensure_dir(&own, 0o755)?;
            bind(&path, &own, true)?;
        }
    }
    Ok(())
}

fn dev(spec: &ContainerSpec, root: &Path) -> Result<()> {
    let own = root.join("dev");
    new("tmpfs", &own, MsFlags::MS_NOSUID, "mode=755,size=1m")?;
    for name in node::DEVICES {
        let source = Path::new("/dev").join(name);
        if source.exists() {
            fs::File::create(own.join(name)).with_context(|| format!("create /dev/{name}"))?;
            bind(&source, &own.join(name), false)?;
        }
    }
    let pts = own.join("pts");
    ensure_dir(&pts, 0o755)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC;
    new("devpts", &pts, flags, "newinstance,ptmxmode=0666,mode=0620")?;
    let shm = own.join("shm");
    ensure_dir(&shm, 0o1777)?;
    if spec.pod.host_ipc {
        bind(Path::new("/dev/shm"), &shm, false)?;
    } else {
        bind(&spec.pod.shared_memory(), &shm, false)?;
    }
    let queues = own.join("mqueue");
    ensure_dir(&queues, 0o755)?;
    // The kernel may have been built without message queues.
    let _ = new("mqueue", &queues, BASE_FLAGS | MsFlags::MS_NOEXEC, "");
    node::link_devices(&own)
}
