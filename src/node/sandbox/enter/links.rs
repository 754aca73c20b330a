//! Lets an inspecting command follow a node's symbolic links, but only to the node's files.
//!
//! The kernel would resolve them in the command's root, where `/dev/fd` and the home directory hold
//! expected values and keys. So the node's mounts are `nosymfollow`, and each link is covered with
//! one of ours, which names the file that it leads to on the node. Links that appear later stay
//! unusable, so changing them meanwhile gains nothing.

use std::collections::VecDeque;
use std::fs;
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::path::{Path, PathBuf};

use nix::fcntl::OFlag;

use super::inspect::{NODE, OUTER_PROC, on_node};
use crate::error::{Context as _, Result};
use crate::node::{self, bind};
use crate::sys;

/// Large directories that the kernel, the host or images fill.
const NOT_SEARCHED: [&str; 8] = [
    "/proc",
    "/sys",
    "/dev",
    "/usr",
    "/etc/alternatives",
    "/etc/ssl/certs",
    "/run/containerd",
    "/var/lib/containerd",
];

/// The directories in `/usr` that are searched nevertheless.
const SETTINGS: [&str; 4] = ["systemd/system", "sysctl.d", "modules-load.d", "modprobe.d"];

/// These bound the time that a node can add to a check. It usually has 500 entries and 40 links.
const MAX_ENTRIES: usize = 20_000;
const MAX_LINKS: usize = 1000;

/// A link, with paths as the node sees them.
pub(super) struct Link {
    pub path: PathBuf,
    /// Without links or `..`. `None` if there is no such file.
    pub target: Option<PathBuf>,
}

/// The node's links, those near its root first. Its mounts must still follow them.
pub(super) fn find() -> Result<Vec<Link>> {
    let root = node::open_path(Path::new(NODE))?;
    let resolve = |path: &Path| {
        let file = sys::open_in_root(root.as_fd(), path, libc::O_PATH).ok()?;
        let found = fs::read_link(descriptor_path(OUTER_PROC, &file)).ok()?;
        Some(Path::new("/").join(found.strip_prefix(NODE).ok()?))
    };
    let mut pending = VecDeque::from([PathBuf::from("/")]);
    for parent in ["/usr/lib", "/usr/local/lib"].map(Path::new) {
        pending.extend(SETTINGS.map(|name| parent.join(name)));
    }
    let (mut links, mut entries) = (Vec::new(), 0);
    while let Some(dir) = pending.pop_front() {
        for entry in fs::read_dir(on_node(&dir)).into_iter().flatten().flatten() {
            entries += 1;
            if entries > MAX_ENTRIES || links.len() == MAX_LINKS {
                return Ok(links);
            }
            let path = dir.join(entry.file_name());
            match entry.file_type() {
                Ok(kind) if kind.is_symlink() => {
                    let target = resolve(&path);
                    links.push(Link { path, target });
                }
                Ok(kind) if kind.is_dir() && is_searched(&path) => pending.push_back(path),
                _ => {}
            }
        }
    }
    Ok(links)
}

fn is_searched(dir: &Path) -> bool {
    let mut names = NOT_SEARCHED.iter().chain(&node::SYSTEM_DIRECTORIES);
    !names.any(|name| dir == Path::new("/").join(name))
}

fn descriptor_path(proc: &str, fd: &OwnedFd) -> PathBuf {
    format!("{proc}/self/fd/{}", fd.as_raw_fd()).into()
}

/// Mounts the link `ours` on the link `theirs`. `proc` is a `proc` that knows this process.
pub(super) fn cover(theirs: &Path, ours: &Path, proc: &str) -> Result<()> {
    // Only a path through a descriptor can name a link itself.
    let open = |path: &Path| {
        let flags = OFlag::O_PATH | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
        nix::fcntl::open(path, flags, nix::sys::stat::Mode::empty())
            .with_context(|| format!("replace {}", theirs.display()))
    };
    let (source, target) = (open(ours)?, open(theirs)?);
    bind(
        &descriptor_path(proc, &source),
        &descriptor_path(proc, &target),
        false,
    )
}
