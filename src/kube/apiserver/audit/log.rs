//! The audit log's file and format.

use std::fs::DirBuilder;
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use kube_api::flags::Flags;
use logfile::{RotatingFile, Rotation};
use parking_lot::Mutex;
use serde_json::Value;

use super::format;
use crate::config_file::aggregate;

pub(crate) struct Log {
    format: fn(&Value) -> String,
    /// `None` for standard output.
    file: Option<Mutex<RotatingFile>>,
}

impl Log {
    /// Creates the file and its directory. The path `-` is standard output.
    pub(crate) fn open(path: &str, flags: &Flags) -> Result<Self, String> {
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
        let [maxage, maxbackups, maxsize] = [("maxage", 366), ("maxbackup", 100), ("maxsize", 100)]
            .map(|(name, default)| {
                let value = flags.number(&format!("audit-log-{name}"), default);
                if value < 0 {
                    errors.push(format!(
                        "--audit-log-{name} {value} can't be a negative number"
                    ));
                }
                u32::try_from(value).unwrap_or(u32::MAX)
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
        let rotation = Rotation {
            // Here, 0 turns rotation off.
            maxsize: if maxsize == 0 { u32::MAX } else { maxsize },
            maxage,
            maxbackups,
            localtime: false,
            compress: flags.switch("audit-log-compress", false),
        };
        let file =
            create(Path::new(path), rotation).map_err(|why| format!("ensureLogFile: {why}"))?;
        Ok(Self {
            format,
            file: Some(Mutex::new(file)),
        })
    }

    /// Appends an event. A failure is logged, and doesn't fail the request.
    pub(crate) fn write(&self, event: &Value) {
        let line = (self.format)(event) + "\n";
        let written = match &self.file {
            Some(file) => file.lock().write(line.as_bytes()),
            None => io::stdout().write_all(line.as_bytes()),
        };
        if let Err(error) = written {
            component::log::error(
                "metrics.go",
                &format!(
                    "Error in audit plugin 'log' affecting 1 audit events: {}",
                    go::errno(&error)
                ),
            );
        }
    }
}

fn create(path: &Path, rotation: Rotation) -> Result<RotatingFile, String> {
    let directory = path.parent().unwrap_or(path);
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|error| go::os::path_error("mkdir", directory, &error))?;
    RotatingFile::open(path, rotation).map_err(|error| error.to_string())
}
