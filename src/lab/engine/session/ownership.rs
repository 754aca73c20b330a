//! Creates and removes session directories. This is the only code that deletes a learner's labs.
//!
//! A directory is kubedrill's if it has the marker file, is not a link, and lies below the home
//! directory after resolving links. Anything else is neither written to nor removed.

use std::{fs, io, path::Path};

use lab_format::standard::is_inside;
use sandbox::Sandbox;

use super::{Error, LOCK, Session, create_error, io_error};

/// The file that marks a directory as created by kubedrill.
const MARKER: &str = ".kubedrill-session";

impl Session {
    fn is_below_home(&self) -> bool {
        is_real_dir(&self.dir) && is_inside(&self.home, &self.dir)
    }

    /// Whether the session's directory exists and kubedrill created it.
    pub fn is_ours(&self) -> bool {
        let marker = fs::symlink_metadata(self.dir.join(MARKER));
        self.is_below_home() && marker.is_ok_and(|found| found.is_file())
    }

    /// An empty directory counts too: a process may have been killed before it wrote the marker.
    fn require_ours(&self) -> Result<(), Error> {
        let is_empty = || fs::read_dir(&self.dir).is_ok_and(|mut all| all.next().is_none());
        match self.is_ours() || is_empty() && self.is_below_home() {
            true => Ok(()),
            false => Err(Error::Foreign(self.dir.clone())),
        }
    }

    /// Checks that none of the directories that a resumed lab writes to has become a link.
    ///
    /// # Errors
    /// One has.
    pub fn require_no_links(&self) -> Result<(), Error> {
        let dirs = [
            self.sandbox_dir(),
            self.lab_dir(),
            self.grader_dir(),
            self.lab_images_dir(),
        ];
        let link = dirs.into_iter().find(|dir| dir.is_symlink());
        link.map_or(Ok(()), |link| Err(Error::Foreign(link)))
    }

    /// Creates and marks the session's directory, unless that was done before.
    pub(super) fn claim(&self) -> Result<(), Error> {
        if fs::symlink_metadata(&self.dir).is_err() {
            let existing = self.dir.ancestors().find(|dir| dir.exists());
            let existing = existing.filter(|dir| dir.starts_with(&self.home));
            if existing.is_some_and(|dir| !is_inside(&self.home, dir)) {
                return Err(Error::Foreign(self.dir.clone()));
            }
            fs::create_dir_all(&self.dir).map_err(create_error(&self.dir))?;
        }
        self.require_ours()?;
        let marker = self.dir.join(MARKER);
        match fs::File::create_new(&marker) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
                Err(create_error(&marker)(error))
            }
            _ => Ok(()),
        }
    }

    /// Deletes all files of the session, and of an exam's labs, after stopping any leftover nodes.
    /// The directory stays, and so does the lock, which the caller should hold.
    ///
    /// # Errors
    /// The directory is not kubedrill's, or a file can't be deleted.
    pub fn clear(&self) -> Result<(), Error> {
        self.require_ours()?;
        tracing::debug!(dir = ?self.dir, "deleting the session's files");
        for lab in self.labs()? {
            lab.remove()?;
        }
        for entry in fs::read_dir(&self.dir).map_err(io_error("list", &self.dir))? {
            let entry = entry.map_err(io_error("list", &self.dir))?;
            let path = entry.path();
            if is_real_dir(&path) {
                if let Some(leftover) = Sandbox::attach(&path)? {
                    leftover.stop()?;
                }
                sandbox::remove_session(&path)?;
            } else if entry.file_name() != LOCK && entry.file_name() != MARKER {
                remove_if_present(&path, |path| fs::remove_file(path))?;
            }
        }
        Ok(())
    }

    /// Like [`Self::clear`], but also deletes the directory. Does nothing if there is none.
    ///
    /// # Errors
    /// As for [`Self::clear`].
    pub fn remove(&self) -> Result<(), Error> {
        let is_gone = || fs::symlink_metadata(&self.dir).is_err();
        // The marker goes last, so that an interrupted removal can be repeated.
        let removed = self.clear().and_then(|()| {
            remove_if_present(&self.dir.join(LOCK), |path| fs::remove_file(path))?;
            remove_if_present(&self.dir.join(MARKER), |path| fs::remove_file(path))?;
            remove_if_present(&self.dir, |path| fs::remove_dir(path))
        });
        removed.or_else(|error| if is_gone() { Ok(()) } else { Err(error) })
    }
}

/// Whether `path` is a directory, and not a link to one.
fn is_real_dir(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_dir())
}

fn remove_if_present(path: &Path, remove: fn(&Path) -> io::Result<()>) -> Result<(), Error> {
    match remove(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(io_error("remove", path)(error))
        }
        _ => Ok(()),
    }
}
