//! Creates and removes session directories. This is the only code that deletes a learner's labs.
//!
//! A directory is kubedrill's if it has the marker file, is not a link, and lies below the home
//! directory after resolving links. Anything else is neither written to nor removed.

use std::{fs, io, path::Path};

use lab_format::standard::is_inside;
use sandbox::Sandbox;

use super::{DELETING, Error, LOCK, Session, create_error, io_error};
use crate::state::private;

/// The file that marks a directory as created by kubedrill.
const MARKER: &str = ".kubedrill-session";

impl Session {
    /// Whether the session's directory exists and kubedrill created it. An empty directory counts
    /// too: a process may have been killed before it wrote the marker, or after it removed it.
    pub fn is_ours(&self) -> bool {
        let is_marked = || fs::symlink_metadata(self.dir.join(MARKER)).is_ok_and(|it| it.is_file());
        let is_empty = || fs::read_dir(&self.dir).is_ok_and(|mut all| all.next().is_none());
        is_real_dir(&self.dir) && is_inside(&self.home, &self.dir) && (is_marked() || is_empty())
    }

    fn require_ours(&self) -> Result<(), Error> {
        match self.is_ours() {
            true => Ok(()),
            false => Err(Error::Foreign(self.dir.clone())),
        }
    }

    /// Fails if there is something in the session's place that kubedrill doesn't recognise as its own.
    pub(crate) fn refuse_foreign(&self) -> Result<(), Error> {
        self.dir
            .symlink_metadata()
            .map_or(Ok(()), |_| self.require_ours())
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
            self.lab_copies_dir(),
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
        } else {
            self.require_ours()?;
        }
        private::create_in_home(&self.home, &self.dir)
            .and_then(|()| sandbox::remove_default_acl(&self.dir))
            .map_err(create_error(&self.dir))?;
        let marker = self.dir.join(MARKER);
        match fs::File::create_new(&marker) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
                Err(create_error(&marker)(error))
            }
            _ => Ok(()),
        }
    }

    /// Stops the nodes that a killed kubedrill has left, which may still be shutting down.
    pub(crate) fn stop_leftover_nodes(&self) -> Result<(), Error> {
        for session in self.labs()?.iter().chain([self]) {
            if is_real_dir(&session.sandbox_dir())
                && let Some(leftover) = Sandbox::attach(&session.sandbox_dir())?
            {
                leftover.stop()?;
            }
        }
        Ok(())
    }

    /// Moves the session with all its files to a new name among the damaged ones, and returns that.
    pub(crate) fn move_aside(&self) -> Result<Self, Error> {
        let _lock = self.lock()?;
        self.stop_leftover_nodes()?;
        let names =
            (1..u32::MAX).map(|number| format!("{:.44}-damaged-{number}", self.name.as_str()));
        let mut all = names.filter_map(|name| Some(Self::damaged(&self.home, &name.parse().ok()?)));
        let to = all.find(|one| one.dir.symlink_metadata().is_err());
        let to =
            to.ok_or_else(|| io_error("move", &self.dir)(io::ErrorKind::AlreadyExists.into()))?;
        private::create_in_home(&self.home, &to.dir).map_err(create_error(&to.dir))?;
        fs::rename(&self.dir, &to.dir).map_err(io_error("move", &self.dir))?;
        Ok(to)
    }

    /// Deletes all files of the session, and of an exam's labs, after stopping any leftover nodes.
    /// The directory stays, and so does the lock, which the caller should hold.
    ///
    /// # Errors
    /// The directory is not kubedrill's, or a file can't be deleted.
    pub fn clear(&self) -> Result<(), Error> {
        self.require_ours()?;
        tracing::debug!(dir = ?self.dir, "deleting the session's files");
        self.stop_leftover_nodes()?;
        // If this is interrupted, what is left must look neither saved nor damaged.
        let deleting = self.dir.join(DELETING);
        let _ = fs::rename(self.record_path(), &deleting);
        for lab in self.labs()? {
            lab.remove()?;
        }
        for entry in fs::read_dir(&self.dir).map_err(io_error("list", &self.dir))? {
            let entry = entry.map_err(io_error("list", &self.dir))?;
            let path = entry.path();
            if is_real_dir(&path) {
                sandbox::remove_session(&path)?;
            } else if ![LOCK, MARKER, DELETING]
                .iter()
                .any(|name| path.ends_with(name))
            {
                remove_if_present(&path, |path| fs::remove_file(path))?;
            }
        }
        remove_if_present(&deleting, |path| fs::remove_file(path))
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
