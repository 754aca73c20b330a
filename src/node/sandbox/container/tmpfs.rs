//! Volumes in memory.

use std::{fs, io, os::unix::fs::MetadataExt, path::Path};

use nix::mount::{MntFlags, MsFlags, mount, umount2};

/// Mounts a tmpfs on a directory, unless something is mounted there. Returns whether it did.
/// `None` is the kernel's default size.
pub fn mount_tmpfs(dir: &Path, size_bytes: Option<u64>) -> io::Result<bool> {
    if fs::metadata(dir)?.dev() != fs::metadata(dir.join(".."))?.dev() {
        return Ok(false);
    }
    let options = size_bytes.map(|size| format!("size={size}"));
    mount(
        Some("tmpfs"),
        dir,
        Some("tmpfs"),
        MsFlags::MS_NOSUID | MsFlags::MS_NODEV,
        options.as_deref(),
    )?;
    Ok(true)
}

/// Detaches what is mounted on a directory, if anything.
pub fn unmount(dir: &Path) {
    let _ = umount2(dir, MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW);
}
