//! Copies, measures and deletes a lab's files, whatever their owners and permissions.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use crate::error::{Context as _, Error, Result};
use crate::userns::in_user_namespace;

/// Directories whose relative path is longer are moved to the top before they are deleted. That
/// bounds the length of paths, the recursion and the number of open files.
const MAX_RELATIVE_PATH_BYTES: usize = 256;

/// Deletes a directory recursively, without following symlinks. Fixes the permissions of
/// inaccessible directories first: an overlay's work directory has mode 000.
pub fn remove_tree(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
        Ok(found) if !found.is_dir() => return fs::remove_file(path),
        Ok(_) => unlock(path)?,
    }
    while remove_contents(path, path)? {}
    fs::remove_dir(path)
}

fn unlock(dir: &Path) -> io::Result<()> {
    match fs::symlink_metadata(dir)?.mode() {
        mode if mode & 0o700 == 0o700 => Ok(()),
        mode => fs::set_permissions(dir, fs::Permissions::from_mode(mode | 0o700)),
    }
}

/// Deletes the contents of `dir`. Returns whether it moved any of them to `top` instead.
fn remove_contents(dir: &Path, top: &Path) -> io::Result<bool> {
    let mut has_moved = false;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let path = entry.path();
        if !entry.file_type()?.is_dir() {
            fs::remove_file(path)?;
            continue;
        }
        unlock(&path)?;
        if path.as_os_str().len() > top.as_os_str().len() + MAX_RELATIVE_PATH_BYTES {
            fs::rename(path, unused_name(top, entry.metadata()?.ino()))?;
            has_moved = true;
        } else {
            has_moved |= remove_contents(&path, top)?;
            fs::remove_dir(path)?;
        }
    }
    Ok(has_moved)
}

fn unused_name(dir: &Path, mut number: u64) -> PathBuf {
    while dir.join(number.to_string()).symlink_metadata().is_ok() {
        number = number.wrapping_add(1);
    }
    dir.join(number.to_string())
}

/// Copies a tree with its owners, modes, links, holes and extended attributes. `to` must not exist.
pub(crate) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    let mut cp = Command::new("cp");
    cp.args([
        "--archive",
        "--sparse=always",
        "--no-target-directory",
        "--",
    ]);
    succeed(cp.args([from, to]))
}

/// Runs `sandbox-enter remove PATH` or `sandbox-enter copy FROM TO` in a child process.
pub(crate) fn as_root(verb: &str, paths: &[&Path]) -> io::Result<()> {
    let mut command = Command::new("/proc/self/exe");
    succeed(command.args(["sandbox-enter", verb]).args(paths))
}

fn succeed(command: &mut Command) -> io::Result<()> {
    let output = command.output()?;
    if output.status.success() {
        return Ok(());
    }
    let message = String::from_utf8_lossy(&output.stderr);
    Err(io::Error::other(message.trim().to_owned()))
}

/// The files and directories in `dir` that take at least `min_bytes` on the disk, with their sizes
/// in bytes. Empty if there is no such directory. Links are not followed.
pub fn large_files(dir: &Path, min_bytes: u64) -> Result<Vec<(PathBuf, u64)>> {
    let mut du = Command::new("du");
    if !nix::unistd::geteuid().is_root() {
        du = Command::new("/proc/self/exe");
        du.args(["sandbox-enter", "du"]);
    }
    du.args(["--all", "--null", "--block-size=1", "--threshold"]);
    let output = du.arg(min_bytes.to_string()).arg("--").arg(dir).output();
    let output = output.context("run du")?;
    // It also fails if a running node deletes a file meanwhile, but then it lists the others.
    if !output.status.success() && output.stdout.is_empty() && dir.exists() {
        let message = String::from_utf8_lossy(&output.stderr);
        return Err(Error::Child(message.trim().to_owned()));
    }
    let parse = |line: &[u8]| {
        let mut fields = line.splitn(2, |byte| *byte == b'\t');
        let bytes = str::from_utf8(fields.next()?).ok()?.parse().ok()?;
        Some((OsStr::from_bytes(fields.next()?).into(), bytes))
    };
    let lines = output.stdout.split(|byte| *byte == 0);
    Ok(lines.filter_map(parse).collect())
}

/// Replaces this process with `du`.
pub(crate) fn exec_du(args: &[OsString]) -> io::Result<()> {
    Err(Command::new("du").args(args).exec())
}

/// Does `work` as root in a namespace with the lab's user map.
pub(crate) fn run_as_root(work: impl FnOnce() -> io::Result<()>) -> ExitCode {
    let outcome = in_user_namespace(nix::sched::CloneFlags::empty(), || {
        crate::userns::become_root()
            .and_then(|()| work())
            .map_err(|error| ("change the tree", error.to_string()))
    });
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err((_, reason)) => {
            eprintln!("{reason}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locked_directories_and_links_are_removed_but_not_link_targets() {
        let dir = tempfile::tempdir().expect("a directory");
        let tree = dir.path().join("tree");
        fs::create_dir_all(tree.join("a/locked")).expect("make");
        fs::write(dir.path().join("outside"), "x").expect("write");
        std::os::unix::fs::symlink(dir.path(), tree.join("a/link")).expect("link");
        fs::set_permissions(tree.join("a/locked"), fs::Permissions::from_mode(0o000))
            .expect("lock");
        remove_tree(&tree).expect("remove");
        assert!(!tree.exists() && dir.path().join("outside").exists());
        remove_tree(&tree).expect("what is gone is gone");
    }

    #[test]
    fn trees_deeper_than_path_max_are_removed() {
        let dir = tempfile::tempdir().expect("a directory");
        let (tree, outer) = (dir.path().join("tree"), dir.path().join("outer"));
        fs::create_dir(&tree).expect("create");
        for length in [255, 1, 100].repeat(40) {
            fs::create_dir(&outer).expect("create");
            fs::rename(&tree, outer.join("d".repeat(length))).expect("nest");
            fs::rename(&outer, &tree).expect("rename");
        }
        remove_tree(&tree).expect("remove");
        assert_eq!(fs::read_dir(dir.path()).expect("list").count(), 0);
    }
}
