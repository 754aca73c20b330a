//! Log rotation with the settings and file names of lumberjack 2.0, which etcd uses:
//! `etcd.log` becomes `etcd-2026-01-02T15-04-05.000.log`.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    thread,
};

use flate2::{Compression, write::GzEncoder};
use jiff::{Timestamp, civil::DateTime, tz::TimeZone};
use parking_lot::Mutex;
use serde::Deserialize;

const TIME_FORMAT: &str = "%Y-%m-%dT%H-%M-%S%.3f";

/// `--log-rotation-config-json`.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Rotation {
    /// In MiB; 0 means 100.
    maxsize: u32,
    /// In days; 0 keeps backups forever.
    maxage: u32,
    /// 0 keeps all.
    maxbackups: usize,
    localtime: bool,
    compress: bool,
}

impl Rotation {
    /// Parses the settings. As in Go, the case of keys doesn't matter.
    pub(crate) fn parse(json: &str) -> Result<Self, String> {
        serde_json::from_str(&json.to_lowercase()).map_err(|error| {
            let problem = if error.is_data() {
                "invalid"
            } else {
                "improperly formatted"
            };
            format!("{problem} log rotation config: {error}")
        })
    }

    fn now(self) -> DateTime {
        let zone = if self.localtime {
            go::local_zone().clone()
        } else {
            TimeZone::UTC
        };
        zone.to_datetime(Timestamp::now())
    }

    /// Deletes surplus and expired backups, and compresses the others.
    fn clean_up(self, log: &Path) -> io::Result<()> {
        static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
        let _turn = ONE_AT_A_TIME.lock();
        let (prefix, suffix) = affixes(log);
        let mut backups = std::collections::BTreeMap::new();
        for entry in fs::read_dir(log.with_file_name("."))? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let name = name.trim_end_matches(".gz");
            let time = name
                .strip_prefix(&prefix)
                .and_then(|rest| rest.strip_suffix(&suffix));
            if let Some(Ok(time)) = time.map(|time| DateTime::strptime(TIME_FORMAT, time)) {
                backups.insert(time, name.to_owned());
            }
        }
        for (newer, (time, name)) in backups.iter().rev().enumerate() {
            let (plain, packed) = (
                log.with_file_name(name),
                log.with_file_name(format!("{name}.gz")),
            );
            let age_days = self.now().duration_since(*time).as_hours() / 24;
            if (self.maxbackups > 0 && newer >= self.maxbackups)
                || (self.maxage > 0 && age_days >= self.maxage.into())
            {
                fs::remove_file(plain).or(fs::remove_file(packed))?;
            } else if self.compress
                && let Ok(mut source) = File::open(&plain)
            {
                let target = append_to(&packed)?;
                // An earlier attempt may have been interrupted.
                target.set_len(0)?;
                let mut encoder = GzEncoder::new(target, Compression::default());
                io::copy(&mut source, &mut encoder)?;
                encoder.finish()?;
                fs::remove_file(plain)?;
            }
        }
        Ok(())
    }
}

/// What precedes and follows the time in a backup's name.
fn affixes(log: &Path) -> (String, String) {
    let name = log.file_name().unwrap_or_default().to_string_lossy();
    let (stem, extension) = name.split_at(name.rfind('.').unwrap_or(name.len()));
    (format!("{stem}-"), extension.to_owned())
}

fn append_to(path: &Path) -> io::Result<File> {
    File::options()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(path)
}

pub(super) struct RotatingFile {
    path: PathBuf,
    rotation: Rotation,
    file: File,
}

impl RotatingFile {
    /// Creates the file and its directory if necessary.
    pub(super) fn open(path: &Path, rotation: Rotation) -> io::Result<Self> {
        let file = path
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| append_to(path))
            .map_err(|error| io::Error::other(go::os::path_error("open", path, &error)))?;
        let log = path.to_owned();
        // After a failure, the next rotation tries again.
        let _ = thread::Builder::new().spawn(move || rotation.clean_up(&log));
        Ok(Self {
            path: path.to_owned(),
            rotation,
            file,
        })
    }

    pub(super) fn write(&mut self, line: &[u8]) -> io::Result<()> {
        let limit_mib = match self.rotation.maxsize {
            0 => 100,
            size => u64::from(size),
        };
        if self.file.metadata()?.len() + line.len() as u64 > limit_mib << 20 {
            let (prefix, suffix) = affixes(&self.path);
            let time = self.rotation.now().strftime(TIME_FORMAT);
            let backup = self.path.with_file_name(format!("{prefix}{time}{suffix}"));
            // Somebody may have removed the file.
            let _ = fs::rename(&self.path, backup);
            *self = Self::open(&self.path, self.rotation)?;
        }
        self.file.write_all(line)
    }
}
