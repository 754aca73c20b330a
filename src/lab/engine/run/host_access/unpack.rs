//! Unpacks an archive from a node, which may be hostile.
//!
//! Only regular files and directories are created, in a new directory. So no path in it can lead
//! through a link.

use std::{
    cell::Cell,
    fs::{self, DirBuilder, OpenOptions},
    io::{self, Read},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Component, Path, PathBuf},
};

use tar::EntryType;
use tempfile::TempDir;

const MAX_BYTES: u64 = 8 << 30;
const MAX_ENTRIES: usize = 100_000;
const MAX_DEPTH: usize = 100;

/// How much may precede an entry's data. The crate `tar` keeps all of that in memory.
const MAX_HEADER_BYTES: u64 = 64 << 10;

/// A copy that is not in its place yet. Dropping it removes what has arrived.
pub(crate) struct Staged {
    dir: TempDir,
    target: PathBuf,
}

impl Staged {
    /// Makes room for a copy on the file system of `target`.
    pub(crate) fn beside(target: &Path) -> io::Result<Self> {
        let target = std::path::absolute(target)?;
        let near = target.parent().unwrap_or(&target);
        let near = near.canonicalize()?;
        let dir = tempfile::Builder::new()
            .prefix(".kubedrill-cp.")
            .tempdir_in(near)?;
        Ok(Self { dir, target })
    }

    fn root(&self) -> PathBuf {
        self.dir.path().join("data")
    }

    /// Whether nothing has been unpacked.
    pub(crate) fn is_empty(&self) -> bool {
        !self.root().exists()
    }

    /// Reads an archive of one file or directory, whatever its name. Returns what was left out.
    pub(crate) fn unpack(&mut self, mut from: impl Read) -> io::Result<Vec<String>> {
        let allowed_bytes = &Cell::new(MAX_HEADER_BYTES);
        let mut archive = tar::Archive::new(image::LimitedReader(&mut from, allowed_bytes));
        let (mut left_out, mut total_bytes) = (Vec::new(), 0_u64);
        for (at, entry) in archive.entries()?.enumerate() {
            let mut entry = entry?;
            total_bytes = total_bytes.saturating_add(entry.size());
            if total_bytes > MAX_BYTES || at >= MAX_ENTRIES {
                return Err(io::Error::other(format!(
                    "it has more than {} GiB or {MAX_ENTRIES} files",
                    MAX_BYTES >> 30
                )));
            }
            let name = entry.path()?.into_owned();
            let path = below(self.root(), &name)?;
            // Nothing is set-user-ID, writable for others, or closed to its owner.
            let mode = entry.header().mode()? & 0o755;
            match entry.header().entry_type() {
                EntryType::Directory => DirBuilder::new().mode(mode | 0o700).create(path)?,
                EntryType::Regular => {
                    allowed_bytes.set(entry.size());
                    let mut options = OpenOptions::new();
                    options.write(true).create_new(true).mode(mode | 0o600);
                    if io::copy(&mut entry, &mut options.open(path)?)? != entry.size() {
                        return Err(io::Error::other("the copy was cut short"));
                    }
                }
                kind => {
                    let what = if kind.is_symlink() {
                        "a link"
                    } else {
                        "a special file"
                    };
                    left_out.push(format!(
                        "left out: {:.200} is {what}",
                        name.to_string_lossy()
                    ));
                }
            }
            allowed_bytes.set(MAX_HEADER_BYTES);
        }
        // tar pads the archive, and fails if it can't.
        io::copy(&mut from.take(MAX_HEADER_BYTES), &mut io::sink())?;
        Ok(left_out)
    }

    /// Moves the copy into place. Files of the same name are replaced, and directories merged.
    pub(crate) fn commit(self) -> io::Result<()> {
        let mut moves = Vec::new();
        plan(self.root(), self.target.clone(), &mut moves)?;
        moves
            .into_iter()
            .try_for_each(|(from, to)| fs::rename(from, to))
    }
}

/// The place of the entry `name`, whose first component stands for `root`.
fn below(mut root: PathBuf, name: &Path) -> io::Result<PathBuf> {
    for (depth, part) in name.components().enumerate() {
        match part {
            Component::Normal(_) if depth == 0 => {}
            Component::Normal(part) if depth <= MAX_DEPTH => root.push(part),
            _ => {
                let name = name.to_string_lossy();
                let message = format!("the node sent a path that is not allowed: {name:.200}");
                return Err(io::Error::other(message));
            }
        }
    }
    Ok(root)
}

/// Lists the renames that merge `from` into `to`, so that a conflict is found before the first.
fn plan(from: PathBuf, to: PathBuf, moves: &mut Vec<(PathBuf, PathBuf)>) -> io::Result<()> {
    match fs::symlink_metadata(&to) {
        Ok(found) if found.is_dir() && from.is_dir() => {
            for entry in fs::read_dir(from)? {
                let entry = entry?;
                plan(entry.path(), to.join(entry.file_name()), moves)?;
            }
        }
        Ok(found) if !found.is_file() || from.is_dir() => {
            let wanted = if from.is_dir() {
                "directory"
            } else {
                "regular file"
            };
            let message = format!("{} exists, and is not a {wanted}", to.display());
            return Err(io::Error::other(message));
        }
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => moves.push((from, to)),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use EntryType::{Char, Directory, GNULongName, Link, Regular, Symlink};

    use super::*;

    /// An archive whose names aren't checked. Links lead to `../outside`.
    fn archive(entries: &[(EntryType, &str, usize)]) -> Vec<u8> {
        let mut builder = tar::Builder::new(Vec::new());
        for (kind, name, size) in entries {
            let mut header = tar::Header::new_gnu();
            header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
            header.set_link_name("../outside").unwrap();
            header.set_entry_type(*kind);
            header.set_size(*size as u64);
            header.set_mode(0o6777);
            header.set_cksum();
            builder.append(&header, &vec![b'x'; *size][..]).unwrap();
        }
        builder.into_inner().unwrap()
    }

    fn copy(archive: &[u8], target: &Path) -> io::Result<Vec<String>> {
        let mut staged = Staged::beside(target)?;
        let left_out = staged.unpack(archive)?;
        staged.commit().map(|()| left_out)
    }

    fn count(dir: &Path) -> usize {
        fs::read_dir(dir).unwrap().count()
    }

    #[test]
    fn a_hostile_archive_writes_nothing() {
        let top = (Directory, "d", 0);
        for (bytes, reason) in [
            (
                archive(&[top, (Regular, "d/../../outside/x", 1)]),
                "not allowed",
            ),
            (archive(&[(Regular, "/tmp/x", 1)]), "not allowed"),
            (archive(&[(Regular, "../x", 1)]), "not allowed"),
            (
                archive(&[top, (Symlink, "d/l", 0), (Regular, "d/l/x", 1)]),
                "No such file",
            ),
            (
                archive(&[(Regular, "a", 1), (Regular, ".bashrc", 1)]),
                "exists",
            ),
            (
                archive(&[(GNULongName, "a", 1 << 20), top]),
                "header too long",
            ),
            (
                archive(&[(Regular, "a", 2000)])[..1024].to_vec(),
                "cut short",
            ),
        ] {
            let dir = tempfile::tempdir().unwrap();
            fs::create_dir(dir.path().join("outside")).unwrap();
            let error = copy(&bytes, &dir.path().join("copy")).unwrap_err();
            assert!(error.to_string().contains(reason), "{reason}: {error}");
            assert_eq!(
                (count(dir.path()), count(&dir.path().join("outside"))),
                (1, 0)
            );
        }
    }

    #[test]
    fn only_plain_files_arrive_and_existing_links_are_not_followed() {
        let dir = tempfile::tempdir().unwrap();
        let target = dir.path().join("copy");
        let (top, file) = ((Directory, "d", 0), (Regular, "d/file", 3));
        let odd = [
            top,
            file,
            (Symlink, "d/s", 0),
            (Link, "d/h", 0),
            (Char, "d/c", 0),
        ];
        assert_eq!(copy(&archive(&odd), &target).unwrap().len(), 3);
        let mode = fs::metadata(target.join("file"))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!((count(&target), mode & 0o7022), (1, 0));

        symlink("..", target.join("up")).unwrap();
        let through = [
            top,
            (Regular, "d/file", 1),
            (Directory, "d/up", 0),
            (Regular, "d/up/x", 1),
        ];
        let error = copy(&archive(&through), &target).unwrap_err();
        assert!(error.to_string().ends_with("is not a directory"), "{error}");
        assert_eq!(fs::read(target.join("file")).unwrap(), b"xxx");

        copy(&archive(&through[..2]), &target).unwrap();
        assert_eq!(fs::read(target.join("file")).unwrap(), b"x");
        assert_eq!((count(dir.path()), count(&target)), (1, 2));
    }
}
