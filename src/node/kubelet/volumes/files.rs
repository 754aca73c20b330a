//! File operations on volumes.

use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Component, Path, PathBuf},
};

/// Contents and modes, by relative path.
pub(crate) type Files = BTreeMap<String, (Vec<u8>, u32)>;

const DATA: &str = "..data";

/// A directory's entries; none if it is unreadable.
pub(crate) fn children(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .collect()
}

pub(crate) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
}

/// A tree's files and directories, without links.
fn walk(root: &Path) -> Vec<(PathBuf, fs::Metadata)> {
    let (mut found, mut pending) = (Vec::new(), vec![root.to_owned()]);
    while let Some(path) = pending.pop() {
        if let Ok(metadata) = fs::symlink_metadata(&path)
            && !metadata.is_symlink()
        {
            if metadata.is_dir() {
                pending.extend(children(&path));
            }
            found.push((path, metadata));
        }
    }
    found
}

pub(crate) fn usage_bytes(root: &Path) -> u64 {
    walk(root)
        .iter()
        .map(|(_, metadata)| metadata.blocks() * 512)
        .sum()
}

/// Gives a tree to the Pod's `fsGroup`, if it has one, and adds the permission bits `access`.
pub(crate) fn set_group(root: &Path, group: Option<u32>, access: u32) -> io::Result<()> {
    for (path, metadata) in group.map(|_| walk(root)).unwrap_or_default() {
        // This fails where the lab has only one group, which then owns everything anyway.
        let _ = lchown(&path, None, group);
        set_mode(
            &path,
            metadata.mode() | access | if metadata.is_dir() { 0o2110 } else { 0 },
        )?;
    }
    Ok(())
}

/// Replaces all files at once: they are links through `..data` into a timestamped directory.
pub(crate) fn write_atomically(
    dir: &Path,
    files: &Files,
    group: Option<u32>,
    now: jiff::Timestamp,
) -> io::Result<()> {
    let stamp = now.strftime("..%Y_%m_%d_%H_%M_%S.%9f").to_string();
    let (new, old) = (dir.join(&stamp), fs::read_link(dir.join(DATA)));
    let is_local = |name: &str| {
        Path::new(name)
            .components()
            .all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
    };
    if let Some(name) = files.keys().find(|name| !is_local(name)) {
        return Err(io::Error::other(format!(
            "invalid path: must be relative path: {name}"
        )));
    }
    fs::create_dir(&new)?;
    for (name, (contents, mode)) in files {
        let path = new.join(name);
        let written = fs::create_dir_all(path.parent().unwrap_or(&new))
            .and_then(|()| fs::write(&path, contents));
        if let Err(error) = written {
            let _ = fs::remove_dir_all(&new);
            let message = format!("write {}: {}", path.display(), go::errno(&error));
            return Err(io::Error::other(message));
        }
        set_mode(&path, *mode)?;
    }
    set_group(dir, group, 0o440)?;
    let temporary = dir.join("..data_tmp");
    let _ = fs::remove_file(&temporary);
    symlink(&stamp, &temporary)?;
    fs::rename(&temporary, dir.join(DATA))?;
    for name in children(&new).iter().filter_map(|path| path.file_name()) {
        if !dir.join(name).exists() {
            symlink(Path::new(DATA).join(name), dir.join(name))?;
        }
    }
    for dangling in children(dir).iter().filter(|link| !link.exists()) {
        fs::remove_file(dangling)?;
    }
    old.map_or(Ok(()), |old| fs::remove_dir_all(dir.join(old)))
}

/// Whether a volume already has exactly these files.
pub(crate) fn is_current(dir: &Path, files: &Files) -> bool {
    dir.join(DATA).canonicalize().is_ok_and(|data| {
        walk(&data)
            .iter()
            .filter(|(_, metadata)| metadata.is_file())
            .count()
            == files.len()
            && files.iter().all(|(name, (contents, _))| {
                fs::read(dir.join(name)).is_ok_and(|found| found == *contents)
            })
    })
}
