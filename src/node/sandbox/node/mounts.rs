//! The mounts of a node.

use std::fs;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, symlink};
use std::path::{Component, Path, PathBuf};

use nix::mount::{MsFlags, mount};

use super::{HostSide, LIBRARY, Plan, etc, usr};
use crate::error::{Context as _, Error, Result};
use crate::sys;

/// The devices of the host that a node sees.
pub(crate) const DEVICES: [&str; 6] = ["null", "zero", "full", "random", "urandom", "tty"];

/// From statvfs(3); the `libc` crate defines it only for glibc. With musl the flag is never
/// reported, and the kernel then keeps the current setting.
const ST_RELATIME: libc::c_ulong = 4096;

/// Like [`sys::open_path`], with the path in the error.
pub(crate) fn open_path(path: &Path) -> Result<OwnedFd> {
    sys::open_path(path)
        .map(OwnedFd::from)
        .with_context(|| format!("open {}", path.display()))
}

/// A path that leads to an open descriptor, for system calls that take paths.
pub(crate) fn path_of(fd: &OwnedFd) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", fd.as_raw_fd()))
}

/// Creates a directory with exactly this mode, unless one exists. Replaces a file or symlink.
pub(crate) fn ensure_dir(path: &Path, mode: u32) -> Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => return Ok(()),
        Ok(_) => {
            fs::remove_file(path).with_context(|| format!("remove {}", path.display()))?;
        }
        Err(_) => {}
    }
    fs::DirBuilder::new()
        .recursive(true)
        .mode(mode)
        .create(path)
        .and_then(|()| fs::set_permissions(path, fs::Permissions::from_mode(mode)))
        .with_context(|| format!("create the directory {}", path.display()))
}

/// Like [`ensure_dir`], for each directory on the way to `path`, so that no link of the node is followed.
pub(super) fn ensure_ancestors_and_dir(path: &Path) -> Result<()> {
    path.parent().map(ensure_ancestors_and_dir).transpose()?;
    ensure_dir(path, 0o755)
}

/// Makes sure that an absolute path exists below `root`, as a directory or as a
/// file, and opens it. Symbolic links stay within `root`.
pub(crate) fn ensure_target(root: &Path, path: &Path, directory: bool) -> Result<OwnedFd> {
    let root_fd = open_path(root)?;
    let what = || format!("create {}", path.display());
    let mut seen = PathBuf::from("/");
    let names: Vec<_> = path
        .components()
        .filter_map(|part| match part {
            Component::Normal(name) => Some(name),
            _ => None,
        })
        .collect();
    let mut here = sys::open_in_root(root_fd.as_fd(), &seen, libc::O_PATH).with_context(what)?;
    for (index, name) in names.iter().enumerate() {
        seen.push(name);
        let last = index + 1 == names.len();
        here = match sys::open_in_root(root_fd.as_fd(), &seen, libc::O_PATH) {
            Ok(fd) => fd,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let missing = path_of(&here).join(name);
                if directory || !last {
                    fs::create_dir(&missing).with_context(what)?;
                } else {
                    fs::File::create_new(&missing).with_context(what)?;
                }
                sys::open_in_root(root_fd.as_fd(), &seen, libc::O_PATH).with_context(what)?
            }
            Err(error) => return Err(error).with_context(what),
        };
    }
    Ok(here)
}

/// Binds `source` to `target`, with what is mounted below it if `recursive`.
pub(crate) fn bind(source: &Path, target: &Path, recursive: bool) -> Result<()> {
    let mut flags = MsFlags::MS_BIND;
    flags.set(MsFlags::MS_REC, recursive);
    mount(Some(source), target, None::<&str>, flags, None::<&str>)
        .with_context(|| format!("bind {} to {}", source.display(), target.display()))
}

/// Makes `from` appear at the new path `to`, if it exists. Returns whether that took a mount.
pub(crate) fn mirror(from: &Path, to: &Path) -> Result<bool> {
    let what = || format!("create {}", to.display());
    match fs::symlink_metadata(from) {
        Err(_) => return Ok(false),
        Ok(found) if found.is_symlink() => {
            let link = fs::read_link(from).and_then(|target| symlink(target, to));
            return link.with_context(what).map(|()| false);
        }
        Ok(found) if found.is_dir() => fs::create_dir(to).with_context(what)?,
        Ok(_) => drop(fs::File::create_new(to).with_context(what)?),
    }
    match bind(from, to, true) {
        // It was removed meanwhile.
        Err(_) if fs::symlink_metadata(from).is_err() => Ok(false),
        bound => bound.map(|()| true),
    }
}

/// Adds flags (`MS_RDONLY`, `MS_NOSUID`…) to a bind mount. The existing flags are passed again,
/// because the kernel refuses to clear a locked one.
pub(crate) fn remount_bind(target: &Path, extra: u64) -> Result<()> {
    let what = || format!("set the mount flags of {}", target.display());
    let now = nix::sys::statvfs::statvfs(target)
        .with_context(what)?
        .flags();
    let mut flags = MsFlags::MS_BIND | MsFlags::MS_REMOUNT;
    flags |= MsFlags::from_bits_truncate(extra);
    // These flags have the same values in statvfs(3) and mount(2); relatime doesn't.
    let same = libc::ST_RDONLY | libc::ST_NOSUID | libc::ST_NODEV | libc::ST_NOEXEC;
    let same = same | libc::ST_NOATIME | libc::ST_NODIRATIME;
    flags |= MsFlags::from_bits_truncate(now.bits() & same);
    if now.bits() & ST_RELATIME != 0 {
        flags |= MsFlags::MS_RELATIME;
    }
    mount(None::<&str>, target, None::<&str>, flags, None::<&str>).with_context(what)
}

/// Makes a recursive bind mount from the host read-only, including the mounts below it.
pub(crate) fn make_read_only(target: &Path) -> Result<()> {
    remount_bind(target, libc::MS_RDONLY | libc::MS_NOSUID)?;
    sys::make_mounts_read_only(target)
        .with_context(|| format!("make {} read-only", target.display()))
}

/// Mounts a new file system of type `kind`.
pub(crate) fn mount_new(kind: &str, target: &str, flags: MsFlags, data: &str) -> Result<()> {
    let data = (!data.is_empty()).then_some(data);
    mount(Some(kind), target, Some(kind), flags, data)
        .with_context(|| format!("mount {kind} on {target}"))
}

/// Sets up all of a node's mounts. Runs after `pivot_root`, before the host's root is detached.
pub(super) fn mount_all(host: &HostSide, plan: &Plan<'_>) -> Result<()> {
    let plain = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    ensure_dir(Path::new("/proc"), 0o555)?;
    mount_new("proc", "/proc", plain | MsFlags::MS_NOEXEC, "").map_err(masked_proc)?;

    for (name, target) in &host.links {
        let path = Path::new("/").join(name);
        if fs::read_link(&path).ok().as_ref() != Some(target) {
            remove_any(&path);
            symlink(target, &path).with_context(|| format!("link {}", path.display()))?;
        }
    }
    for (name, fd) in &host.directories {
        let path = Path::new("/").join(name);
        ensure_dir(&path, 0o755)?;
        bind(&path_of(fd), &path, true)?;
        make_read_only(&path)?;
    }
    usr::mount(host)?;
    share_etc(host)?;
    mount_library(host)?;

    ensure_dir(Path::new("/sys"), 0o555)?;
    // A container may forbid it; nothing here depends on it.
    let _ = mount_sys();
    mount_dev(host, plan)?;
    ensure_dir(Path::new("/run"), 0o755)?;
    mount_new("tmpfs", "/run", plain, "mode=755,size=256m")?;
    for dir in ["/run/lock", "/run/kubedrill"] {
        ensure_dir(Path::new(dir), 0o755)?;
    }
    for (fd, wanted) in host.binds.iter().zip(&plan.node.binds) {
        let directory = fs::metadata(path_of(fd)).is_ok_and(|found| found.is_dir());
        let target = ensure_target(Path::new("/"), &wanted.node, directory)?;
        bind(&path_of(fd), &path_of(&target), true)?;
        // The descriptor refers to the directory under the mount, so remount by path.
        let target = fs::read_link(path_of(&target)).context("find a bound directory")?;
        remount_bind(&target, libc::MS_NOSUID | libc::MS_NODEV)?;
        if wanted.read_only {
            make_read_only(&target)?;
        }
    }
    Ok(())
}

/// Mounts `/sys`, which shows the interfaces of the caller's network namespace. It is mounted
/// twice: the node's user namespace may mount a sysfs only if one is already visible, but that
/// first one shows the sandbox's interfaces.
pub(super) fn mount_sys() -> Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount_new("sysfs", "/sys", flags | MsFlags::MS_RDONLY, "")
}

fn masked_proc(error: Error) -> Error {
    match error {
        Error::Io { source, .. } => crate::error::Preflight::MaskedProc {
            reason: source.to_string(),
        }
        .into(),
        other => other,
    }
}

fn remove_any(path: &Path) {
    // One of these always fails. If both do, creating the link reports it.
    let _ = fs::remove_file(path);
    let _ = fs::remove_dir_all(path);
}

/// Mounts the directories of `/etc` that hold hundreds of small files, since copying them would
/// dominate the boot time. They are writable overlays if possible, otherwise read-only.
fn share_etc(host: &HostSide) -> Result<()> {
    for name in etc::SHARED {
        let lower = path_of(&host.etc).join(name);
        if !fs::symlink_metadata(&lower).is_ok_and(|found| found.is_dir()) {
            continue;
        }
        let target = Path::new("/etc").join(name);
        ensure_ancestors_and_dir(&target)?;
        let layers = path_of(&host.dir).join(etc_layers(name));
        for layer in ["upper", "work"] {
            ensure_dir(&layers.join(layer), 0o755)?;
        }
        if overlay(&lower, &layers, &target).is_err() {
            bind(&lower, &target, true)?;
            make_read_only(&target)?;
        }
    }
    Ok(())
}

/// The directory with the layers of `/etc/NAME`, relative to the node's directory on the host.
fn etc_layers(name: &str) -> PathBuf {
    format!("etc-{}", name.replace('/', "-")).into()
}

/// Where a node's own files are: pairs of a path relative to the node's directory on the host, and
/// the path at which the node sees it.
pub fn writable_trees() -> Vec<(PathBuf, PathBuf)> {
    let shared = |name| (etc_layers(name).join("upper"), Path::new("/etc").join(name));
    let mut trees = vec![
        ("root".into(), "/".into()),
        ("usr/upper".into(), "/usr".into()),
    ];
    trees.extend(etc::SHARED.map(shared));
    trees
}

pub(super) fn overlay(lower: &Path, layers: &Path, target: &Path) -> Result<()> {
    let options = format!("lowerdir={}", lower.display());
    overlay_with(
        &options,
        layers,
        target,
        MsFlags::MS_NOSUID | MsFlags::MS_NODEV,
    )
}

/// Mounts an overlay with `upper` and `work` in `layers`. `options` names the lower layers.
pub(crate) fn overlay_with(
    options: &str,
    layers: &Path,
    target: &Path,
    flags: MsFlags,
) -> Result<()> {
    let (upper, work) = (layers.join("upper"), layers.join("work"));
    mount_overlay(options, &upper, &work, target, flags)
}

pub(super) fn mount_overlay(
    options: &str,
    upper: &Path,
    work: &Path,
    target: &Path,
    flags: MsFlags,
) -> Result<()> {
    let (upper, work) = (upper.display(), work.display());
    let data = format!("userxattr,{options},upperdir={upper},workdir={work}");
    mount(
        Some("overlay"),
        target,
        Some("overlay"),
        flags,
        Some(data.as_str()),
    )
    .with_context(|| format!("mount the overlay on {}", target.display()))
}

/// Mounts kubedrill and the replacement binaries so that the node's root can't modify them.
fn mount_library(host: &HostSide) -> Result<()> {
    let library = Path::new(LIBRARY);
    ensure_dir(library, 0o755)?;
    bind(&path_of(&host.library), library, true)?;
    remount_bind(library, libc::MS_RDONLY | libc::MS_NOSUID | libc::MS_NODEV)
}

fn mount_dev(host: &HostSide, plan: &Plan<'_>) -> Result<()> {
    ensure_dir(Path::new("/dev"), 0o755)?;
    mount_new("tmpfs", "/dev", MsFlags::MS_NOSUID, "mode=755,size=1m")?;
    for (name, fd) in &host.devices {
        let target = Path::new("/dev").join(name);
        fs::File::create(&target).with_context(|| format!("create {}", target.display()))?;
        bind(&path_of(fd), &target, false)?;
    }
    ensure_dir(Path::new("/dev/pts"), 0o755)?;
    let options = "newinstance,ptmxmode=0666,mode=0620";
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC;
    let with_group = format!("{options},gid=5");
    // Group 5 (tty) exists only where more than one group is mapped.
    if !plan.has_users || mount_new("devpts", "/dev/pts", flags, &with_group).is_err() {
        mount_new("devpts", "/dev/pts", flags, options)?;
    }
    ensure_dir(Path::new("/dev/shm"), 0o1777)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount_new("tmpfs", "/dev/shm", flags, "mode=1777,size=256m")?;
    link_devices(Path::new("/dev"))
}

/// Creates the usual symbolic links in a `/dev`.
pub(crate) fn link_devices(dev: &Path) -> Result<()> {
    for (link, target) in [
        ("ptmx", "pts/ptmx"),
        ("fd", "/proc/self/fd"),
        ("stdin", "/proc/self/fd/0"),
        ("stdout", "/proc/self/fd/1"),
        ("stderr", "/proc/self/fd/2"),
    ] {
        symlink(target, dev.join(link)).context("create a link in /dev")?;
    }
    Ok(())
}
