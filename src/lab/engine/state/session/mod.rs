//! A session is a started lab: its directory, saved state and lock.
//!
//! ```text
//! <home>/sessions/<name>/
//!   .kubedrill-session   marks the directory as created by kubedrill
//!   session.json   a `Record`
//!   lock           held by the kubedrill that runs the lab
//!   sandbox/       the nodes' trees
//!   lab/           bound into every node: the socket behind `check`, `task`, `hint`
//!   images/        the images that the lab ships
//!   grader/        certificates, facts and a socket that no node sees
//! ```
//!
//! An exam is a session in `<home>/exams/sessions`, and has those of its labs in `sessions`.
//! A session whose state can't be read is moved to `<home>/damaged/sessions`.

mod error;
mod ownership;
mod record;

use std::{
    env,
    fs::{self, TryLockError},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use serde::{Serialize, de::DeserializeOwned};

use lab_format::{Name, state_file};

use crate::state::{self, Durability, private};

pub use error::Error;
use error::{create_error, io_error};
pub use record::{BinaryOverrides, CONTROL_PLANE_PROGRAMS, Grade, Record};

/// The name of the record while the session's other files are being deleted.
const DELETING: &str = "deleting";
const LOCK: &str = "lock";
const SESSIONS: &str = "sessions";

/// A session's directory.
#[derive(Debug, Clone)]
pub struct Session {
    /// The name of the lab, the exam or the exam's host, which is also the directory's name.
    pub name: Name,
    dir: PathBuf,
    /// kubedrill's home directory, which contains `dir`.
    home: PathBuf,
    durability: Durability,
    /// Whether the user has allowed real downloads. It is never saved, or passed to another process.
    pub is_online: bool,
}

/// Held by the process that runs the session, and released when it exits.
#[derive(Debug)]
pub struct Lock(#[allow(dead_code)] fs::File);

/// Where sessions live: `$KUBEDRILL_HOME`; for root `/var/lib/kubedrill`; else
/// `$XDG_STATE_HOME/kubedrill` or `~/.local/state/kubedrill`.
///
/// # Errors
/// None of the variables is set.
pub fn home(is_root: bool) -> Result<PathBuf, Error> {
    let var = |name| {
        env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    if let Some(home) = var("KUBEDRILL_HOME") {
        // The nodes' programs run in other working directories.
        return std::path::absolute(home).map_err(Error::Home);
    }
    if is_root {
        return Ok("/var/lib/kubedrill".into());
    }
    var("XDG_STATE_HOME")
        .or_else(|| var("HOME").map(|home| home.join(".local/state")))
        .map(|state| state.join("kubedrill"))
        .ok_or(Error::NoHome)
}

impl Session {
    /// The session of the lab `name` below `home`, whether it exists or not.
    pub fn at(home: &Path, name: &Name) -> Self {
        Self::below(home, home, name)
    }

    /// Like [`Self::at`], for the exam `name`.
    pub fn for_exam(home: &Path, name: &Name) -> Self {
        Self::below(home, &home.join("exams"), name)
    }

    /// Like [`Self::at`], for a session that was moved aside.
    pub fn damaged(home: &Path, name: &Name) -> Self {
        Self::below(home, &home.join("damaged"), name)
    }

    /// Whether this session was moved aside.
    pub fn is_damaged(&self) -> bool {
        self.dir == Self::damaged(&self.home, &self.name).dir
    }

    /// The session of the exam, if this is one of its hosts.
    pub(crate) fn exam(&self) -> Option<Self> {
        let name = Name::from_dir(self.dir.ancestors().nth(2)?).ok()?;
        Some(Self::for_exam(&self.home, &name)).filter(|exam| exam.lab(&self.name).dir == self.dir)
    }

    /// Whether this is the session of an exam itself.
    pub fn is_exam(&self) -> bool {
        self.dir == Self::for_exam(&self.home, &self.name).dir
    }

    /// The session of the host `name` in this exam.
    pub fn lab(&self, name: &Name) -> Self {
        Self::below(&self.home, &self.dir, name)
    }

    fn below(home: &Path, parent: &Path, name: &Name) -> Self {
        Self {
            name: name.clone(),
            dir: parent.join(SESSIONS).join(name),
            home: home.to_owned(),
            durability: Durability::Synced,
            is_online: false,
        }
    }

    /// The same session for a run that will be deleted, whose state need not survive a power cut.
    #[must_use]
    pub fn temporary(self) -> Self {
        Self {
            durability: Durability::Cached,
            ..self
        }
    }

    /// The sessions of all labs below `home` that aren't part of an exam, by name.
    ///
    /// # Errors
    /// The directory exists but can't be read.
    pub fn all(home: &Path) -> Result<Vec<Self>, Error> {
        Self::all_below(home, home)
    }

    /// Like [`Self::all`], for exams.
    ///
    /// # Errors
    /// As for [`Self::all`].
    pub fn all_exams(home: &Path) -> Result<Vec<Self>, Error> {
        Self::all_below(home, &home.join("exams"))
    }

    /// Like [`Self::all`], for the sessions that were moved aside.
    pub(crate) fn all_damaged(home: &Path) -> Result<Vec<Self>, Error> {
        Self::all_below(home, &home.join("damaged"))
    }

    /// The sessions of this exam's labs.
    ///
    /// # Errors
    /// As for [`Self::all`].
    pub fn labs(&self) -> Result<Vec<Self>, Error> {
        Self::all_below(&self.home, &self.dir)
    }

    fn all_below(home: &Path, parent: &Path) -> Result<Vec<Self>, Error> {
        let dir = parent.join(SESSIONS);
        let entries = match fs::read_dir(&dir) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                let home = home.to_owned();
                return Err(Error::Closed { home });
            }
            Err(_) if !dir.is_dir() => return Ok(Vec::new()),
            Err(error) => return Err(io_error("list", &dir)(error)),
        };
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(io_error("list", &dir))?;
            names.extend(Name::from_dir(&entry.path()));
        }
        names.sort();
        let sessions = names.iter().map(|name| Self::below(home, parent, name));
        Ok(sessions.filter(Self::is_ours).collect())
    }

    /// Creates the directories and the record of a new session.
    ///
    /// # Errors
    /// They can't be written.
    pub fn create(&self, record: &Record) -> Result<(), Error> {
        self.claim()?;
        self.create_lab_dir()?;
        let grader = self.grader_dir();
        private::create_dirs(&grader).map_err(create_error(&grader))?;
        self.save(record)
    }

    /// Creates [`Self::lab_dir`], which all users of the nodes can enter, whatever the umask.
    pub(crate) fn create_lab_dir(&self) -> Result<(), Error> {
        let dir = self.lab_dir();
        fs::create_dir_all(&dir)
            .and_then(|()| fs::set_permissions(&dir, fs::Permissions::from_mode(0o755)))
            .map_err(create_error(&dir))
    }

    /// The session's directory, whether it exists or not.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// kubedrill's home directory, which contains this session.
    pub fn home(&self) -> &Path {
        &self.home
    }

    /// The user's image store, which all sessions share.
    pub fn images_dir(&self) -> PathBuf {
        self.home.join(private::IMAGES)
    }

    /// The store with the images that the lab ships, if it has any.
    pub fn lab_images_dir(&self) -> PathBuf {
        self.dir.join("images")
    }

    /// An exam's copies of its labs.
    pub(crate) fn lab_copies_dir(&self) -> PathBuf {
        self.dir.join("labs")
    }

    /// The nodes' file systems.
    pub fn sandbox_dir(&self) -> PathBuf {
        self.dir.join("sandbox")
    }

    /// Bind-mounted into every node.
    pub fn lab_dir(&self) -> PathBuf {
        self.dir.join("lab")
    }

    /// The socket that a node's `check`, `task` and `hint` talk to.
    pub fn socket(&self) -> PathBuf {
        self.lab_dir().join("lab.sock")
    }

    /// The grader's files, which no node can see.
    pub fn grader_dir(&self) -> PathBuf {
        self.dir.join("grader")
    }

    /// The socket for requests that only the host may make.
    pub(crate) fn host_socket(&self) -> PathBuf {
        self.grader_dir().join("host.sock")
    }

    /// The real downloads that the lab has got, in the format of `downloads.lock`.
    pub fn downloads_path(&self) -> PathBuf {
        self.grader_dir().join("downloads")
    }

    /// The saved specification of the nodes.
    pub(crate) fn spec_path(&self) -> PathBuf {
        self.grader_dir().join("sandbox.json")
    }

    /// The state that the grader recorded before the lab opened.
    pub(crate) fn baseline_path(&self) -> PathBuf {
        self.grader_dir().join("facts.json")
    }

    /// What worked when the student left. It exists only during a break.
    pub(crate) fn checkpoint_path(&self) -> PathBuf {
        self.grader_dir().join("checkpoint.json")
    }

    /// The file with a lab's [`Record`] or an exam's state. It is written before any node exists.
    pub(crate) fn record_path(&self) -> PathBuf {
        self.dir.join(if self.is_exam() {
            "exam.json"
        } else {
            "session.json"
        })
    }

    /// Whether kubedrill created the directory and saved a record in it.
    pub fn exists(&self) -> bool {
        self.is_ours() && self.record_path().exists()
    }

    /// Loads the session's record.
    ///
    /// # Errors
    /// There is none, or its record is damaged.
    pub fn load(&self) -> Result<Record, Error> {
        let record = self.load_state()?;
        record.ok_or_else(|| Error::Missing(self.name.clone()))
    }

    /// Loads [`Self::record_path`]; `None` only if the session has no work to lose.
    pub(crate) fn load_state<T: DeserializeOwned>(&self) -> Result<Option<T>, state::Error> {
        if !self.is_ours() {
            return Ok(None);
        }
        let has_work = || !self.dir.join(DELETING).exists() && self.sandbox_dir().exists();
        match state::load(&self.record_path()) {
            Err(error) if error.is_missing() && !has_work() => Ok(None),
            loaded => loaded.map(Some),
        }
    }

    /// Replaces the session's record atomically.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn save(&self, record: &Record) -> Result<(), Error> {
        Ok(self.save_file(&self.record_path(), record)?)
    }

    /// Like [`state::save`], for one of this session's files.
    pub(crate) fn save_file(
        &self,
        path: &Path,
        value: &impl Serialize,
    ) -> Result<(), state::Error> {
        self.write_file(path, &state::encode(path, value)?)
    }

    /// Like [`state::write`], for one of this session's private files.
    pub(crate) fn write_file(&self, path: &Path, bytes: &[u8]) -> Result<(), state::Error> {
        state::write_with(self.durability, path, bytes, private::FILE_MODE)
    }

    /// Locks the session for this process, creating its directory if necessary.
    ///
    /// # Errors
    /// [`Error::Busy`] if another process has it, [`Error::Foreign`] if the directory is not ours.
    pub fn lock(&self) -> Result<Lock, Error> {
        self.claim()?;
        self.try_lock(state_file::open_options().create(true).truncate(false))
    }

    fn try_lock(&self, options: &mut fs::OpenOptions) -> Result<Lock, Error> {
        let path = self.dir.join(LOCK);
        let file = options
            .write(true)
            .open(&path)
            .map_err(io_error("open", &path))?;
        match file.try_lock() {
            Ok(()) => Ok(Lock(file)),
            Err(TryLockError::WouldBlock) => Err(Error::Busy(self.name.clone())),
            Err(TryLockError::Error(source)) => Err(io_error("lock", &path)(source)),
        }
    }

    /// Whether a process is running the session.
    pub fn is_running(&self) -> bool {
        self.is_ours()
            && matches!(
                self.try_lock(&mut state_file::open_options()),
                Err(Error::Busy(_))
            )
    }

    /// Like [`Self::remove`], for a caller that doesn't hold the lock.
    ///
    /// # Errors
    /// As for [`Self::remove`], or [`Error::Busy`].
    pub fn lock_and_remove(&self) -> Result<(), Error> {
        // A lock that can't be opened is damaged or already gone, and nobody holds it.
        let lock = self
            .is_ours()
            .then(|| self.try_lock(&mut state_file::open_options()));
        match lock {
            Some(Err(busy @ Error::Busy(_))) => Err(busy),
            _ => self.remove(),
        }
    }
}

/// `seed`, or a random one for runs that don't specify one.
///
/// # Errors
/// The system's random number generator failed.
pub fn seed_or_random(seed: Option<u64>) -> Result<u64, Error> {
    if let Some(seed) = seed {
        return Ok(seed);
    }
    let mut bytes = [0; 4];
    getrandom::fill(&mut bytes).map_err(|error| Error::Random(error.to_string()))?;
    // Short enough to be typed again.
    Ok(u64::from(u32::from_be_bytes(bytes) % 1_000_000))
}
