//! `etcdutl check`: finds and locates corruption in a data directory, database file or snapshot. It
//! is read-only and streams the data, using a few dozen bytes of memory per key.

mod database;
mod keyspace;
mod log;

use std::fs;
use std::path::{Path, PathBuf};

use super::OfflineError;
use crate::json::{Object, list};

/// Maximum number of similar findings to report individually.
const MOST: usize = 20;

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    /// A member would refuse it, or serve something that was never written.
    Error,
    /// Worth knowing, but doesn't prevent a member from starting.
    Note,
}

/// A problem or note.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Finding {
    /// See [`Severity`].
    pub severity: Severity,
    /// The file and, if known, the location in it.
    pub place: String,
    /// What is wrong.
    pub what: String,
}

/// The findings, and a summary of what was checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Report {
    /// In the order in which they were found.
    pub findings: Vec<Finding>,
    /// A summary line for each part that was checked.
    pub looked_at: Vec<String>,
}

impl Report {
    fn error(&mut self, place: impl Into<String>, what: impl Into<String>) {
        self.add(Severity::Error, place.into(), what.into());
    }

    fn note(&mut self, place: impl Into<String>, what: impl Into<String>) {
        self.add(Severity::Note, place.into(), what.into());
    }

    fn add(&mut self, severity: Severity, place: String, what: String) {
        self.findings.push(Finding {
            severity,
            place,
            what,
        });
    }

    /// Whether nothing is wrong.
    pub(crate) fn is_sound(&self) -> bool {
        self.errors() == 0
    }

    /// How many errors there are.
    pub(crate) fn errors(&self) -> usize {
        let errors = self.findings.iter();
        errors.filter(|f| f.severity == Severity::Error).count()
    }

    /// A line for each finding and for each part that was read.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        for line in &self.looked_at {
            text.push_str(&format!("read {line}\n"));
        }
        for finding in &self.findings {
            let name = match finding.severity {
                Severity::Error => "ERROR",
                Severity::Note => "note",
            };
            text.push_str(&format!("{name} {}: {}\n", finding.place, finding.what));
        }
        text.push_str(&match self.errors() {
            0 => "sound\n".to_owned(),
            1 => "1 error\n".to_owned(),
            count => format!("{count} errors\n"),
        });
        text
    }

    /// The same as JSON.
    pub(crate) fn json(&self) -> String {
        Object::default()
            .plain("sound", self.is_sound())
            .raw(
                "read",
                &list(&self.looked_at, |line| crate::json::string(line)),
            )
            .raw(
                "findings",
                &list(&self.findings, |finding| {
                    let severity = match finding.severity {
                        Severity::Error => "error",
                        Severity::Note => "note",
                    };
                    Object::default()
                        .text("severity", severity)
                        .text("place", &finding.place)
                        .text("what", &finding.what)
                        .end()
                }),
            )
            .end()
    }
}

/// Findings of one kind, which may be as many as there are keys.
struct RepeatedFinding<'a> {
    report: &'a mut Report,
    place: String,
    count: usize,
}

impl<'a> RepeatedFinding<'a> {
    fn new(report: &'a mut Report, place: impl Into<String>) -> Self {
        Self {
            report,
            place: place.into(),
            count: 0,
        }
    }

    fn error(&mut self, at: &str, what: impl Into<String>) {
        self.count += 1;
        if self.count <= MOST {
            let place = format!("{}, {at}", self.place);
            self.report.error(place, what);
        }
    }

    fn finish(self) {
        if self.count > MOST {
            let more = self.count - MOST;
            self.report
                .error(self.place, format!("{more} more errors like these"));
        }
    }
}

/// Checks a data directory or database file.
pub(crate) fn check(path: &Path, wal_dir: Option<&Path>) -> Result<Report, OfflineError> {
    let kind = fs::metadata(path).map_err(OfflineError::file("open", path))?;
    let mut report = Report::default();
    if kind.is_file() {
        database::check(path, path, &mut report)?;
        return Ok(report);
    }
    let member = path.join("member");
    if !member.is_dir() {
        return Err(OfflineError::Other(format!(
            "{} is not a data directory: it has no \"member\" subdirectory",
            path.display()
        )));
    }
    for entry in fs::read_dir(path).map_err(OfflineError::file("open", path))? {
        let name = entry.map_err(OfflineError::file("open", path))?.file_name();
        let name = name.to_string_lossy();
        if name.starts_with("member.") {
            report.note(
                name.to_string(),
                "left over from an unfinished restore or backup; safe to remove",
            );
        }
    }
    let wal = wal_dir.map_or_else(|| super::wal_dir(path), Path::to_owned);
    let file = super::database_file(path);
    let state = match file.exists() {
        true => database::check(&file, &relative(path, &file), &mut report)?,
        false => {
            report.error(
                relative(path, &file).display().to_string(),
                "the database is missing",
            );
            None
        }
    };
    log::check(path, &wal, state.as_ref(), &mut report)?;
    Ok(report)
}

fn relative(base: &Path, path: &Path) -> PathBuf {
    path.strip_prefix(base).unwrap_or(path).to_owned()
}
