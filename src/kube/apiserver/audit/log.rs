//! The log file and its rotation, which names backups like lumberjack: `audit-TIME.log`.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use kube_api::flags::Flags;
use parking_lot::Mutex;
use serde_json::Value;

use super::format;
use crate::config_file::aggregate;

pub struct Log {
    format: fn(&Value) -> String,
    /// `None` for standard output.
    file: Option<Mutex<Rotating>>,
}

/// A limit of zero means no limit.
struct Rotating {
    path: PathBuf,
    file: File,
    max_bytes: u64,
    max_backups: u64,
    max_age_days: u64,
    compress: bool,
}

impl Log {
    /// Creates the file and its directory. The path `-` is standard output.
    pub fn open(path: &str, flags: &Flags) -> Result<Self, String> {
        let mut errors = Vec::new();
        for (name, allowed) in [
            ("mode", "batch,blocking,blocking-strict"),
            ("format", "legacy,json"),
        ] {
            let given = flags.given(&format!("audit-log-{name}"));
            if let Some(value) =
                given.filter(|value| !allowed.split(',').any(|known| known == *value))
            {
                errors.push(format!(
                    "invalid audit log {name} {value}, allowed {name}s are \"{allowed}\""
                ));
            }
        }
        let [max_age_days, max_backups, max_mib] =
            [("maxage", 366), ("maxbackup", 100), ("maxsize", 100)].map(|(name, default)| {
                let value = flags.number(&format!("audit-log-{name}"), default);
                if value < 0 {
                    errors.push(format!(
                        "--audit-log-{name} {value} can't be a negative number"
                    ));
                }
                value.unsigned_abs()
            });
        aggregate(&errors)?;
        let format = if flags.get("audit-log-format") == Some("legacy") {
            format::legacy
        } else {
            format::json
        };
        if path == "-" {
            return Ok(Self { format, file: None });
        }
        let path = Path::new(path);
        let failed = |call: &str, path: &Path, e| {
            format!(
                "ensureLogFile: {call} {}: {}",
                path.display(),
                go::errno(&e)
            )
        };
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(directory(path))
            .map_err(|e| failed("mkdir", directory(path), e))?;
        let file = Rotating {
            path: path.to_owned(),
            file: append(path).map_err(|e| failed("open", path, e))?,
            max_bytes: max_mib.saturating_mul(1 << 20),
            max_backups,
            max_age_days,
            compress: flags.switch("audit-log-compress", false),
        };
        Ok(Self {
            format,
            file: Some(Mutex::new(file)),
        })
    }

    /// Appends an event. A failure is logged, and doesn't fail the request.
    pub fn write(&self, event: &Value) {
        let line = (self.format)(event) + "\n";
        let written = match &self.file {
            Some(file) => file.lock().write(line.as_bytes(), component::now_micro()),
            None => io::stdout().write_all(line.as_bytes()),
        };
        if let Err(error) = written {
            go::klog::error(&format!(
                "Error in audit plugin 'log' affecting 1 audit events: {}",
                go::errno(&error)
            ));
        }
    }
}

impl Rotating {
    fn write(&mut self, line: &[u8], now_micros: i64) -> io::Result<()> {
        if self.max_bytes == 0 || self.file.metadata()?.len() + line.len() as u64 <= self.max_bytes
        {
            return self.file.write_all(line);
        }
        let backup = directory(&self.path).join(self.backup_name(now_micros));
        let exists = self.path.exists();
        if exists {
            fs::rename(&self.path, &backup)?;
        }
        self.file = append(&self.path)?;
        self.file.write_all(line)?;
        if self.compress && exists {
            let packed = append(Path::new(&format!("{}.gz", backup.display())))?;
            let mut encoder = flate2::write::GzEncoder::new(packed, flate2::Compression::fast());
            io::copy(&mut File::open(&backup)?, &mut encoder)?;
            encoder.finish()?;
            fs::remove_file(&backup)?;
        }
        self.prune(now_micros)
    }

    /// The parts of a backup's name before and after the time.
    fn affixes(&self) -> (String, String) {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        let (stem, extension) = name.split_at(name.rfind('.').unwrap_or(name.len()));
        (format!("{stem}-"), extension.to_owned())
    }

    fn backup_name(&self, micros: i64) -> String {
        let (prefix, suffix) = self.affixes();
        let time = kube_api::time::rfc3339_micro(micros).replace(':', "-");
        format!("{prefix}{time:.23}{suffix}")
    }

    /// Deletes the backups that are too old or too many.
    fn prune(&self, now_micros: i64) -> io::Result<()> {
        let (prefix, suffix) = self.affixes();
        let dated = |entry: io::Result<fs::DirEntry>| {
            let path = entry.ok()?.path();
            let name = path.file_name()?.to_str()?.trim_end_matches(".gz");
            let (day, time) = name
                .strip_prefix(&prefix)?
                .strip_suffix(&suffix)?
                .split_once('T')?;
            let micros =
                kube_api::time::parse_micro(&format!("{day}T{}000Z", time.replace('-', ":")))?;
            Some((u64::try_from(now_micros - micros).unwrap_or(0), path))
        };
        let mut backups: Vec<_> = fs::read_dir(directory(&self.path))?
            .filter_map(dated)
            .collect();
        backups.sort();
        let reached = |value: u64, limit: u64| limit > 0 && value >= limit;
        for (index, (age_micros, path)) in (0..).zip(backups) {
            if reached(index, self.max_backups)
                || reached(age_micros / 86_400_000_000, self.max_age_days)
            {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }
}

fn directory(path: &Path) -> &Path {
    path.parent()
        .filter(|parent| !parent.as_os_str().is_empty())
        .unwrap_or(Path::new("."))
}

fn append(path: &Path) -> io::Result<File> {
    File::options()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotation_limits_size_count_and_age() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("audit.log");
        fs::write(directory.path().join("audit-notes.log"), "").unwrap();
        let mut log = Rotating {
            file: append(&path).unwrap(),
            path: path.clone(),
            max_bytes: 4,
            max_backups: 2,
            max_age_days: 1,
            compress: false,
        };
        let names = || {
            let entries = fs::read_dir(directory.path()).unwrap();
            let mut names: Vec<_> = entries
                .map(|entry| entry.unwrap().file_name().into_string().unwrap())
                .collect();
            names.sort();
            names.join(" ")
        };
        for second in 0..8 {
            log.write(format!("{second}\n").as_bytes(), second * 1_000_000)
                .unwrap();
        }
        assert_eq!(fs::read_to_string(&path).unwrap(), "6\n7\n");
        assert_eq!(
            names(),
            "audit-1970-01-01T00-00-04.000.log audit-1970-01-01T00-00-06.000.log audit-notes.log audit.log"
        );
        log.compress = true;
        log.write(b"8\n", 2 * 86_400_000_000).unwrap();
        assert_eq!(
            names(),
            "audit-1970-01-03T00-00-00.000.log.gz audit-notes.log audit.log"
        );
    }
}
