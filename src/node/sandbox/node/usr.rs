//! A node's `/usr`, which is an overlay on the host's.

use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, umount2};
use nix::sys::stat::{Mode, SFlag, mknod};

use super::HostSide;
use super::files::write_atomically;
use super::mounts::{
    bind, ensure_ancestors_and_dir, ensure_dir, make_read_only, mirror, mount_new, mount_overlay,
    open_path, overlay, path_of,
};
use crate::error::{Context as _, Result};
use crate::paths::{INSTALLED_PROGRAM, USR_COPY};
use crate::spec::File;
use crate::sys;

const FLAGS: MsFlags = MsFlags::MS_NOSUID.union(MsFlags::MS_NODEV);

/// Directories with the host's files, which are created in the upper layer beforehand. Otherwise they
/// would belong to the host's root and not be writable.
const WRITABLE: [&str; 6] = ["bin", "sbin", "lib", "lib/systemd", "libexec", "share"];

/// Directories that start empty, because the host has its owner's programs, its keys or its kernel's files there.
const EMPTY: [&str; 18] = [
    "lib/modprobe.d",
    "lib/modules",
    "lib/modules-load.d",
    "lib/sysctl.d",
    "lib/systemd/system",
    "local",
    "local/bin",
    "local/etc",
    "local/lib",
    "local/lib/kubedrill",
    "local/lib/modprobe.d",
    "local/lib/modules-load.d",
    "local/lib/sysctl.d",
    "local/lib/systemd",
    "local/lib/systemd/system",
    "local/sbin",
    "local/share",
    "share/keyrings",
];

/// The caller's mount points below `/usr`, relative to it.
pub(super) fn mount_points() -> Vec<PathBuf> {
    let mounts = crate::disk::mounts();
    let below = mounts
        .iter()
        .filter_map(|mount| mount.target.strip_prefix("/usr").ok());
    below
        .filter(|path| *path != Path::new(""))
        .map(Path::to_owned)
        .collect()
}

/// Mounts `/usr`. If the session's file system can't hold an upper layer, a tmpfs does.
pub(super) fn mount(host: &HostSide) -> Result<()> {
    let usr = Path::new("/usr");
    ensure_dir(usr, 0o755)?;
    let (lower, layers) = (path_of(&host.usr), path_of(&host.dir).join("usr"));
    prepare_layers(&layers, &lower)?;
    let parts = mount_top(host, &layers).or_else(|_| {
        mount_new("tmpfs", "/usr", FLAGS, "mode=755")?;
        prepare_layers(usr, &lower)?;
        ensure_ancestors_and_dir(Path::new(USR_COPY))?;
        mount_top(host, usr)
    })?;
    for path in parts.paths {
        bind(&path_of(&parts.lower).join(&path), &usr.join(&path), true)?;
    }
    Ok(())
}

/// What is mounted in an overlay's lower layer, and so has to be mounted again on top of the overlay.
struct Parts {
    lower: OwnedFd,
    /// Relative to `lower`.
    paths: Vec<PathBuf>,
}

/// Mounts the overlay on `/usr`. In a user namespace, its lower layer must have no mounts of the host
/// below it. WSL 2 and `docker run --init` have such mounts, so there the layer is rebuilt from parts.
fn mount_top(host: &HostSide, layers: &Path) -> Result<Parts> {
    let (mut lower, mut paths) = (path_of(&host.usr), Vec::new());
    if !host.usr_mounts.is_empty() {
        lower = layers.join("lower");
        ensure_dir(&lower, 0o755)?;
        mount_new("tmpfs", &lower.to_string_lossy(), FLAGS, "mode=755")?;
        rebuild(host, layers, Path::new(""), &mut paths)?;
    }
    let lower = open_path(&lower)?;
    overlay(&path_of(&lower), layers, Path::new("/usr"))?;
    Ok(Parts { lower, paths })
}

/// Fills `lower/DIR` in `layers` with the entries of the host's `/usr/DIR`, and adds those that are mounts to
/// `parts`. All overlays write to the same tree, so a saved lab doesn't depend on the host's mounts.
fn rebuild(host: &HostSide, layers: &Path, dir: &Path, parts: &mut Vec<PathBuf>) -> Result<()> {
    let what = || format!("list /usr/{}", dir.display());
    for entry in fs::read_dir(path_of(&host.usr).join(dir)).with_context(what)? {
        let entry = entry.with_context(what)?;
        let (source, path) = (entry.path(), dir.join(entry.file_name()));
        let [lower, upper] = ["lower", "upper"].map(|layer| layers.join(layer).join(&path));
        if !WRITABLE.map(Path::new).contains(&&*path) || source.is_symlink() {
            // The drivers of Windows are of no use to a node.
            let is_hidden = path == Path::new("lib/wsl") || fs::symlink_metadata(&upper).is_ok();
            if !is_hidden && mirror(&source, &lower)? {
                make_read_only(&lower)?;
                parts.push(path);
            }
            continue;
        }
        ensure_dir(&lower, 0o755)?;
        if host
            .usr_mounts
            .iter()
            .any(|point| *point != path && point.starts_with(&path))
        {
            rebuild(host, layers, &path, parts)?;
        } else {
            let work = layers.join(format!("work-{}", entry.file_name().display()));
            ensure_dir(&work, 0o755)?;
            let options = format!("lowerdir={}", source.display());
            mount_overlay(&options, &upper, &work, &lower, FLAGS)?;
            parts.push(path);
        }
    }
    Ok(())
}

fn prepare_layers(layers: &Path, usr: &Path) -> Result<()> {
    ensure_dir(&layers.join("work"), 0o755)?;
    let upper = layers.join("upper");
    ensure_dir(&upper, 0o755)?;
    // On some systems `sbin` is a link to `bin`: a directory would hide it.
    for name in WRITABLE.iter().filter(|name| !usr.join(name).is_symlink()) {
        ensure_dir(&upper.join(name), 0o755)?;
    }
    EMPTY
        .iter()
        .try_for_each(|name| hide_lower(&upper.join(name), &usr.join(name)))
}

/// Creates a directory in an overlay's upper layer that hides the contents of `lower`.
fn hide_lower(upper: &Path, lower: &Path) -> Result<()> {
    if fs::symlink_metadata(upper).is_ok_and(|found| found.is_dir()) {
        return Ok(());
    }
    ensure_dir(upper, 0o755)?;
    if sys::mark_opaque(upper).is_err() {
        // Without extended attributes, each entry needs a whiteout. A file system that has neither
        // can't be an upper layer at all.
        for entry in fs::read_dir(lower).into_iter().flatten().flatten() {
            let whiteout = upper.join(entry.file_name());
            let _ = mknod(&whiteout, SFlag::S_IFCHR, Mode::empty(), 0);
        }
    }
    Ok(())
}

/// Removes a file if it exists, even one that [`rebuild`] has mounted.
pub(super) fn remove_file(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {
            umount2(path, MntFlags::MNT_DETACH)?;
            fs::remove_file(path)
        }
        outcome => outcome,
    }
}

/// Removes the host's kubedrill, which contains the solutions. Every boot does so, because the
/// host's files come back if the node has deleted their directory.
pub(super) fn hide_installed_program() -> Result<()> {
    let path = Path::new(INSTALLED_PROGRAM);
    match path.is_file() {
        true => remove_file(path).context("hide the host's kubedrill"),
        false => Ok(()),
    }
}

/// Prepares a `/usr` that is still the host's: removes `hidden`, and restores [`USR_COPY`].
pub(super) fn reset(hidden: &[PathBuf]) {
    for path in hidden {
        let _ = remove_file(path);
    }
    restore(Path::new(USR_COPY), Path::new("/usr"));
}

/// Copies a tree. Whatever is wrong with it, the node must still boot.
fn restore(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).into_iter().flatten().flatten() {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        let Ok(kind) = entry.file_type() else {
            continue;
        };
        if kind.is_dir() {
            let _ = fs::create_dir(&to);
            restore(&from, &to);
            continue;
        }
        let _ = remove_file(&to);
        if let Ok(target) = fs::read_link(&from) {
            let _ = symlink(target, &to);
        } else if kind.is_file() {
            let _ = fs::copy(&from, &to);
        }
    }
}

/// Writes one of a node's first files, and its copy in [`USR_COPY`] if it needs one.
pub(super) fn write(file: &File) -> Result<()> {
    if let Ok(below) = file.path.strip_prefix("/usr")
        && Path::new(USR_COPY).is_dir()
    {
        let path = Path::new(USR_COPY).join(below);
        write_atomically(&File {
            path,
            ..file.clone()
        })?;
    }
    write_atomically(file)
}
