//! Counts directory trees, and files that something keeps in use.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::fs::MetadataExt as _;

use nix::dir::Dir;
use nix::fcntl::{AtFlags, OFlag};
use nix::sys::stat::{Mode, fstatat};
use nix::sys::statfs::{FsType, OVERLAYFS_SUPER_MAGIC, Statfs, TMPFS_MAGIC, fstatfs};

use super::tally::{Store, Tally, unless_gone};

const BLOCK_BYTES: u64 = 512;
/// What a name costs at least, so that empty files aren't free.
const INODE_BYTES: u64 = 1024;
const MAX_DEPTH: usize = 256;
const RAMFS_MAGIC: FsType = FsType(0x8584_58f6);

/// Counts everything below a directory.
pub(super) fn count_tree(tally: &mut Tally, top: &File, store: Store) {
    if let Err(error) = walk(tally, top.as_fd(), c".", store, 0) {
        tally.miss(Some(store), &format!("a directory ({error})"));
    }
}

/// Uses no paths, so renaming a directory doesn't disturb the walk below it.
fn walk(
    tally: &mut Tally,
    parent: BorrowedFd<'_>,
    name: &std::ffi::CStr,
    store: Store,
    depth: usize,
) -> io::Result<()> {
    if depth > MAX_DEPTH {
        return Err(io::Error::other(format!("over {MAX_DEPTH} levels deep")));
    }
    let flags = OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
    let Some(dir) = unless_gone(nix::fcntl::openat(parent, name, flags, Mode::empty()))? else {
        return Ok(());
    };
    for entry in Dir::from_fd(dir.try_clone()?)? {
        let Some(entry) = unless_gone(entry)?.filter(|_| !tally.is_done()) else {
            break;
        };
        let name = entry.file_name();
        if matches!(name.to_bytes(), b"." | b"..") {
            continue;
        }
        let Some(found) = unless_gone(fstatat(&dir, name, AtFlags::AT_SYMLINK_NOFOLLOW))? else {
            continue;
        };
        let is_new = tally.files.insert((found.st_dev, found.st_ino));
        let blocks = if is_new { found.st_blocks as u64 } else { 0 };
        tally.add(store, blocks.saturating_mul(BLOCK_BYTES).max(INODE_BYTES));
        if is_new && found.st_mode & libc::S_IFMT == libc::S_IFDIR {
            walk(tally, dir.as_fd(), name, store, depth + 1)?;
        }
    }
    Ok(())
}

/// Counts what `file` keeps in use: its file system if that is in memory, or itself if it is deleted.
pub(super) fn count_held(tally: &mut Tally, file: &File) -> io::Result<()> {
    let (found, system) = (file.metadata()?, fstatfs(file)?);
    let (device, kind) = (found.dev(), system.filesystem_type());
    let is_in_memory = matches!(kind, TMPFS_MAGIC | RAMFS_MAGIC) && device != tally.disk_device;
    // A ramfs reports no usage, and neither does a tmpfs without a size.
    if is_in_memory && system.blocks() > 0 {
        count_file_system(tally, device, &system);
        return Ok(());
    }
    if is_in_memory && device != tally.shared_device {
        let what = || "an unmounted file system that is still in use".to_owned();
        tally.in_use.entry(device).or_insert_with(what);
    }
    // Through an overlay, a file has another device but the same inode.
    let (store, device) = match is_in_memory {
        true => (Store::Memory, device),
        false => (Store::Disk, tally.disk_device),
    };
    if found.nlink() == 0 && tally.files.insert((device, found.ino())) {
        tally.add(store, found.blocks().saturating_mul(BLOCK_BYTES));
    }
    Ok(())
}

/// Counts the tmpfs `device` through `cover`, if that is an overlay with its upper layer there.
pub(super) fn count_upper_layer(tally: &mut Tally, device: u64, cover: &File) -> io::Result<()> {
    let system = fstatfs(cover)?;
    if system.filesystem_type() == OVERLAYFS_SUPER_MAGIC && system.blocks() != tally.disk_blocks {
        count_file_system(tally, device, &system);
    }
    tally.counted.insert(device);
    Ok(())
}

fn count_file_system(tally: &mut Tally, device: u64, system: &Statfs) {
    tally.sized.insert(device);
    if tally.counted.insert(device) {
        let blocks = system.blocks().saturating_sub(system.blocks_free());
        let inodes = system.files().saturating_sub(system.files_free());
        tally.add(Store::Memory, blocks * system.block_size() as u64);
        tally.add(Store::Memory, inodes * INODE_BYTES);
    }
}
