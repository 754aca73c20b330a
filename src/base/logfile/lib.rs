//! Log rotation with the settings and file names of lumberjack 2.0, which etcd and the audit log
//! use: `etcd.log` becomes `etcd-2026-01-02T15-04-05.000.log`.

#![forbid(unsafe_code)]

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

/// When to start a new file, and which backups to keep. The names are lumberjack's JSON keys.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Rotation {
    /// In MiB; 0 means 100.
    pub maxsize: u32,
    /// In days; 0 keeps backups forever.
    pub maxage: u32,
    /// 0 keeps all.
    pub maxbackups: u32,
    /// Names backups by local time instead of UTC.
    pub localtime: bool,
    /// Compresses backups with gzip.
    pub compress: bool,
}

impl Rotation {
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
        for (newer, (time, name)) in (0..).zip(backups.iter().rev()) {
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

/// A log file. Its backups are pruned and compressed in the background.
pub struct RotatingFile {
    path: PathBuf,
    rotation: Rotation,
    file: File,
}

impl RotatingFile {
    /// Creates the file and its directory if necessary.
    pub fn open(path: &Path, rotation: Rotation) -> io::Result<Self> {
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

    /// Appends a line, to a new file if it doesn't fit into the current one.
    pub fn write(&mut self, line: &[u8]) -> io::Result<()> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_are_limited_by_count_and_age() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        let backup = |year| path(&format!("a-{year}-01-01T00-00-00.000.log"));
        let files = [
            backup(1970),
            backup(1971),
            backup(9000),
            path("a-notes.log"),
        ];
        for file in &files {
            fs::write(file, "").unwrap();
        }
        for (maxbackups, maxage, deleted) in [(0, 0, 0), (2, 0, 1), (0, 1, 2)] {
            let rotation = Rotation {
                maxage,
                maxbackups,
                ..Rotation::default()
            };
            rotation.clean_up(&path("a.log")).unwrap();
            assert!(
                files
                    .iter()
                    .filter(|file| file.exists())
                    .eq(&files[deleted..])
            );
        }
    }
}
