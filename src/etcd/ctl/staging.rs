//! Builds a data directory under temporary names, so that an interrupted restore or backup leaves
//! nothing that etcd would start from.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Component, Path, PathBuf};

/// A failed file operation, with Go's message.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct FileError(String);

impl FileError {
    /// `operation` is Go's name, such as `open`.
    pub fn new(operation: &str, path: &Path, source: io::Error) -> Self {
        Self(go::os::path_error(operation, path, &source))
    }
}

/// Staging directories, which etcd ignores until they are renamed.
pub struct Staging {
    /// Becomes `member` in the data directory.
    pub member: PathBuf,
    /// Becomes the log's directory; it doesn't exist yet.
    pub wal: PathBuf,
    /// Pairs of temporary and final paths, in rename order.
    renames: Vec<(PathBuf, PathBuf)>,
    /// A directory that we created, and remove on failure.
    made: Option<PathBuf>,
    done: bool,
}

impl Staging {
    /// Creates `member.SUFFIX` with its `snap` directory. The log goes to `WAL_DIR.SUFFIX` if it has
    /// a directory of its own.
    pub fn create(
        data_dir: &Path,
        wal_dir: Option<&Path>,
        suffix: &str,
    ) -> Result<Self, FileError> {
        let made = (!data_dir.exists()).then(|| data_dir.to_owned());
        make_dir(data_dir)?;
        let part = data_dir.join(format!("member.{suffix}"));
        // Remove leftovers from an earlier attempt.
        let _ = fs::remove_dir_all(&part);
        make_dir(&part.join("snap"))?;
        let mut renames = Vec::new();
        let wal = match wal_dir {
            None => part.join("wal"),
            Some(dir) => {
                let mut name = clean(dir).into_os_string();
                name.push(format!(".{suffix}"));
                let wal = PathBuf::from(name);
                if let Some(parent) = wal.parent().filter(|p| !p.as_os_str().is_empty()) {
                    make_dir(parent)?;
                }
                // Remove leftovers from an earlier attempt.
                let _ = fs::remove_dir_all(&wal);
                renames.push((wal.clone(), dir.to_owned()));
                wal
            }
        };
        renames.push((part.clone(), clean(&data_dir.join("member"))));
        Ok(Self {
            member: part,
            wal,
            renames,
            made,
            done: false,
        })
    }

    /// Renames only the unfinished `member` directory into place.
    pub(crate) fn keep_unfinished(&mut self) -> Result<(), FileError> {
        if let Some((part, member)) = self.renames.last() {
            fs::rename(part, member).map_err(|error| FileError::new("rename", part, error))?;
        }
        self.done = true;
        Ok(())
    }

    /// Renames the directories into place, rolling back on failure.
    pub fn finish(&mut self) -> Result<(), FileError> {
        sync_dir(&self.member.join("snap"))?;
        sync_dir(&self.member)?;
        for (count, (from, to)) in self.renames.iter().enumerate() {
            if let Err(error) = fs::rename(from, to) {
                for (from, to) in &self.renames[..count] {
                    // Move it back, so that it is cleaned up with the rest.
                    let _ = fs::rename(to, from);
                }
                return Err(FileError::new("rename", from, error));
            }
        }
        self.done = true;
        for (_, to) in &self.renames {
            let parent = to.parent().filter(|p| !p.as_os_str().is_empty());
            sync_dir(parent.unwrap_or(Path::new(".")))?;
        }
        Ok(())
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        if self.done {
            return;
        }
        for (from, _) in &self.renames {
            // Best effort; leftovers are recognisable by name.
            let _ = fs::remove_dir_all(from);
        }
        if let Some(dir) = &self.made {
            // Not empty means that someone else has put something there.
            let _ = fs::remove_dir(dir);
        }
    }
}

/// Normalises a path like Go's `filepath.Join`.
pub(crate) fn clean(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir
                if matches!(cleaned.components().next_back(), Some(Component::Normal(_))) =>
            {
                cleaned.pop();
            }
            part => cleaned.push(part),
        }
    }
    cleaned
}

fn make_dir(dir: &Path) -> Result<(), FileError> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .map_err(|error| FileError::new("mkdir", dir, error))
}

fn sync_dir(dir: &Path) -> Result<(), FileError> {
    File::open(dir)
        .and_then(|file| file.sync_all())
        .map_err(|error| FileError::new("sync", dir, error))
}
