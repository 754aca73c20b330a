//! dpkg's database. As with the real one, each change goes to the journal `updates`, and from there
//! to `status` when a run ends.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;

use crate::control::Paragraph;

pub(crate) const STATUS: &str = "/var/lib/dpkg/status";
pub(crate) const INFO: &str = "/var/lib/dpkg/info";
pub(crate) const UPDATES: &str = "/var/lib/dpkg/updates";
pub(crate) const FRONTEND_LOCK: &str = "/var/lib/dpkg/lock-frontend";

const FIELD_ORDER: &str = "Package Essential Status Priority Section Installed-Size Origin \
    Maintainer Bugs Architecture Multi-Arch Source Version Config-Version Replaces Provides Depends \
    Pre-Depends Recommends Suggests Breaks Conflicts Enhances Conffiles Description";

/// What the administrator wants.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Selection {
    #[default]
    Unknown,
    Install,
    Hold,
    Deinstall,
    Purge,
}

impl Selection {
    pub(crate) fn name(self) -> &'static str {
        ["unknown", "install", "hold", "deinstall", "purge"][self as usize]
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        use Selection::{Deinstall, Hold, Install, Purge, Unknown};
        let all = [Unknown, Install, Hold, Deinstall, Purge];
        all.into_iter().find(|one| one.name() == name)
    }
}

/// How far a package is installed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum State {
    #[default]
    NotInstalled,
    ConfigFiles,
    HalfInstalled,
    Unpacked,
    HalfConfigured,
    Installed,
}

/// Each state, in order, with its name and its letter in `dpkg -l`.
const STATES: [(State, &str, char); 6] = [
    (State::NotInstalled, "not-installed", 'n'),
    (State::ConfigFiles, "config-files", 'c'),
    (State::HalfInstalled, "half-installed", 'H'),
    (State::Unpacked, "unpacked", 'U'),
    (State::HalfConfigured, "half-configured", 'F'),
    (State::Installed, "installed", 'i'),
];

impl State {
    pub(crate) fn name(self) -> &'static str {
        STATES[self as usize].1
    }
}

/// What dpkg knows about a package.
#[derive(Debug, Clone, Default)]
pub(crate) struct Record {
    /// Without `Status`, `Conffiles` and `Config-Version`.
    pub fields: Paragraph,
    pub selection: Selection,
    pub state: State,
    /// Whether unpacking was interrupted.
    pub needs_reinstall: bool,
    /// The version that was last configured; empty if none was.
    pub configured: String,
    /// Each conffile, with the MD5 sum that it had in the package.
    pub conffiles: BTreeMap<String, String>,
}

impl Record {
    /// The record of a package that isn't installed.
    pub(crate) fn absent(name: &str, architecture: &str) -> Self {
        let mut record = Self::default();
        record.fields.set("Package", name);
        record.fields.set("Architecture", architecture);
        record
    }

    fn parse(mut fields: Paragraph) -> Option<Self> {
        let words: Vec<&str> = fields.get("Status").split(' ').collect();
        let [selection, flag, state] = words[..] else {
            return None;
        };
        let state = STATES.iter().find(|known| known.1 == state)?.0;
        let conffiles = fields.get("Conffiles").lines().filter_map(|line| {
            let mut words = line.split_whitespace();
            Some((words.next()?.into(), words.next()?.into()))
        });
        let record = Self {
            selection: Selection::parse(selection)?,
            state,
            needs_reinstall: flag != "ok",
            configured: match state {
                State::Installed => fields.version().into(),
                _ => fields.get("Config-Version").into(),
            },
            conffiles: conffiles.collect(),
            ..Self::default()
        };
        for name in ["Status", "Conffiles", "Config-Version"] {
            fields.set(name, "");
        }
        Some(Self { fields, ..record })
    }

    /// Its paragraph in `status`.
    pub(crate) fn paragraph(&self) -> Paragraph {
        let mut fields = self.fields.clone();
        let flag = if self.needs_reinstall {
            "reinstreq"
        } else {
            "ok"
        };
        let (selection, state) = (self.selection.name(), self.state.name());
        fields.set("Status", &format!("{selection} {flag} {state}"));
        let lines = self.conffiles.iter();
        let lines = lines.map(|(path, sum)| format!("\n {path} {sum}"));
        fields.set("Conffiles", &lines.collect::<String>());
        if self.state != State::Installed {
            fields.set("Config-Version", &self.configured);
        }
        fields.sorted(FIELD_ORDER)
    }

    /// The three letters of `dpkg -l`.
    pub(crate) fn abbreviation(&self) -> String {
        let selection = ['u', 'i', 'h', 'r', 'p'][self.selection as usize];
        let flag = if self.needs_reinstall { 'R' } else { ' ' };
        String::from_iter([selection, STATES[self.state as usize].2, flag])
    }

    /// Whether more than its conffiles is there.
    pub(crate) fn is_present(&self) -> bool {
        self.state > State::ConfigFiles
    }
}

/// A package's entry in dpkg's database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// Such as `1.37.2-1.1`.
    pub version: String,
    /// Whether it is unpacked and configured.
    pub is_installed: bool,
    /// Whether `apt-mark hold` keeps it at this version.
    pub is_held: bool,
}

/// Looks up a package in the text of `/var/lib/dpkg/status`.
pub fn status(text: &str, name: &str) -> Option<Status> {
    let mut all = Paragraph::parse_all(text).into_iter();
    let record = Record::parse(all.find(|fields| fields.name() == name)?)?;
    Some(Status {
        version: record.fields.version().into(),
        is_installed: record.state == State::Installed,
        is_held: record.selection == Selection::Hold,
    })
}

/// All records, by name.
pub(crate) struct Database {
    pub records: BTreeMap<String, Record>,
}

impl Database {
    pub(crate) fn load() -> Result<Self, String> {
        let mut records = BTreeMap::new();
        for path in [STATUS.into()].into_iter().chain(journal()) {
            let text = match fs::read(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                bytes => bytes.map_err(|error| failure("read", &path, &error))?,
            };
            for fields in Paragraph::parse_all(&String::from_utf8_lossy(&text)) {
                let (name, path) = (fields.name().to_owned(), path.display());
                let record = Record::parse(fields).ok_or_else(|| {
                    format!("parsing file '{path}': package '{name}' has no valid 'Status' field")
                })?;
                records.insert(name, record);
            }
        }
        Ok(Self { records })
    }

    /// Whether a run of dpkg ended without [`Self::save`].
    pub(crate) fn was_interrupted() -> bool {
        !journal().is_empty()
    }

    /// The record of a package that is at least partly installed.
    pub(crate) fn present(&self, name: &str) -> Option<&Record> {
        self.records.get(name).filter(|record| record.is_present())
    }

    /// All such records.
    pub(crate) fn all_present(&self) -> impl Iterator<Item = &Record> {
        self.records.values().filter(|record| record.is_present())
    }

    /// Stores a record in the journal.
    pub(crate) fn put(&mut self, record: &Record) -> Result<(), String> {
        let path = Path::new(UPDATES).join(format!("{:04}", journal().len()));
        write(&path, 0o644, record.paragraph().to_string().as_bytes())?;
        self.records
            .insert(record.fields.name().into(), record.clone());
        Ok(())
    }

    /// Writes `status`, and empties the journal.
    pub(crate) fn save(&self) -> Result<(), String> {
        let text = status_text(self.records.values());
        write(Path::new(STATUS), 0o644, text.as_bytes())?;
        // The oldest first: what an interruption leaves must be the newest changes.
        let remove =
            |path: &PathBuf| fs::remove_file(path).map_err(|e| failure("remove", path, &e));
        journal().iter().try_for_each(remove)
    }

    /// Like [`Self::load`], for a caller that has the lock and will change something.
    pub(crate) fn load_for_writing() -> Result<Self, String> {
        let database = Self::load()?;
        if Self::was_interrupted() {
            database.save()?;
        }
        Ok(database)
    }
}

/// The contents of `status`.
pub(crate) fn status_text<'a>(records: impl Iterator<Item = &'a Record>) -> String {
    let is_worth_keeping = |record: &&Record| {
        record.state != State::NotInstalled
            || matches!(record.selection, Selection::Install | Selection::Hold)
    };
    let records = records.filter(is_worth_keeping);
    records
        .map(|one| format!("{}\n", one.paragraph()))
        .collect()
}

fn journal() -> Vec<PathBuf> {
    let mut paths = files_in(UPDATES);
    paths.retain(|path| path.extension().is_none());
    paths
}

/// A directory's entries, sorted; none if it can't be read.
pub(crate) fn files_in(directory: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// One of a package's files in [`INFO`], such as its `list`.
pub(crate) fn info_path(package: &str, extension: &str) -> PathBuf {
    format!("{INFO}/{package}.{extension}").into()
}

/// The paths that belong to a package.
pub(crate) fn list(package: &str) -> Vec<String> {
    let text = fs::read_to_string(info_path(package, "list")).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

pub(crate) fn write_list(package: &str, paths: &[String]) -> Result<(), String> {
    let text: String = paths.iter().map(|path| format!("{path}\n")).collect();
    write(&info_path(package, "list"), 0o644, text.as_bytes())
}

pub(crate) fn failure(verb: &str, path: &Path, error: &io::Error) -> String {
    let (path, reason) = (path.display(), posix::strerror(error));
    format!("unable to {verb} '{path}': {reason}")
}

/// Replaces a file atomically, and creates its directory if necessary.
pub(crate) fn write(path: &Path, mode: u32, bytes: &[u8]) -> Result<(), String> {
    let temporary = PathBuf::from(format!("{}.dpkg-tmp", path.display()));
    let attempt = || {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let _ = fs::remove_file(&temporary);
        let mut file = File::create_new(&temporary)?;
        file.write_all(bytes)?;
        file.set_permissions(fs::Permissions::from_mode(mode))?;
        drop(file);
        fs::rename(&temporary, path)
    };
    attempt().map_err(|error| {
        let _ = fs::remove_file(&temporary);
        failure("create", path, &error)
    })
}

/// Why a lock can't be had.
pub(crate) enum LockError {
    Open(io::Error),
    /// By the process with this ID.
    Held(i32),
}

/// Locks a file as apt and dpkg do, until the result is dropped.
pub(crate) fn lock(path: &str) -> Result<File, LockError> {
    let _ = Path::new(path).parent().map(fs::create_dir_all);
    let mut options = File::options();
    let options = options.write(true).create(true).truncate(false).mode(0o640);
    let file = options.open(path).map_err(LockError::Open)?;
    let mut range = libc::flock {
        l_type: libc::F_WRLCK as libc::c_short,
        l_whence: libc::SEEK_SET as libc::c_short,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    if fcntl(&file, FcntlArg::F_SETLK(&range)).is_ok() {
        return Ok(file);
    }
    let _ = fcntl(&file, FcntlArg::F_GETLK(&mut range));
    Err(LockError::Held(range.l_pid))
}
