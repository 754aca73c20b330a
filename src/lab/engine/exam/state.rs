//! The state of an exam in progress, saved between labs and across interruptions.
//!
//! ```text
//! <home>/exams/sessions/<pack>/
//!   exam.json      the [`ExamState`]
//!   lock           held by the kubedrill that runs the exam
//!   sessions/…     the sessions of its labs
//! <home>/exams/reports/<pack>.json
//!                  the report of the last finished attempt
//! ```

use std::{collections::BTreeMap, fs, io, path::Path, path::PathBuf, time::Duration};

use grade::{ExamReport, Provenance, Report};
use lab_format::{
    Name, Pack,
    pack::{Item, Overrides, Replacements},
    state_file,
};
use serde::{Deserialize, Serialize};

use super::handle::{LabEntry, LabState, Leave};
use crate::{
    Error,
    session::{BinaryOverrides, Session},
};

/// The saved state of an exam.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExamState {
    pub title: String,
    /// The pack that the exam was started from.
    pub provenance: Provenance,
    pub seed: u64,
    /// RFC 3339, UTC. The clock runs from here, whatever happens.
    pub started_at: String,
    /// Variables set with `--set`.
    pub given: Overrides,
    #[serde(alias = "engine")]
    pub overrides: BinaryOverrides,
    /// The drawn labs whose tools were missing.
    #[serde(default)]
    pub replacements: Replacements,
    /// The unfinished labs, the current one first.
    pub queue: Vec<Name>,
    /// The lab that has been entered but not graded since. Stays set after an interruption.
    pub open: Option<Name>,
    /// Whether the student has confirmed once that `next` is final.
    #[serde(default)]
    pub warned: bool,
    /// Each lab's report from when the student last left it.
    pub reports: BTreeMap<Name, Report>,
}

/// The path of the report of the last finished attempt at `pack`.
pub fn report_file(at: &Path, pack: &Name) -> PathBuf {
    at.join("exams/reports").join(format!("{pack}.json"))
}

/// Saves an exam's report and returns its path.
///
/// # Errors
/// The file can't be written.
pub fn save_report(at: &Path, paper: &ExamReport) -> Result<PathBuf, Error> {
    let path = report_file(at, &paper.pack);
    let text =
        serde_json::to_vec_pretty(paper).map_err(|error| Error::Failed(error.to_string()))?;
    let dir = path.parent().unwrap_or(at);
    fs::create_dir_all(dir)
        .and_then(|()| state_file::replace(&path, &text))
        .map_err(Error::io("write", &path))?;
    Ok(path)
}

/// Loads the report of the last finished attempt at `pack`.
///
/// # Errors
/// There is none, or it is damaged.
pub fn saved_report(at: &Path, pack: &Name) -> Result<ExamReport, Error> {
    let path = report_file(at, pack);
    let text = match state_file::read(&path, state_file::MAX_STATE_BYTES) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(Error::Usage(format!(
                "there is no report for the exam `{pack}`: you haven't finished it yet"
            )));
        }
        Err(source) => return Err(Error::io("read", &path)(source)),
    };
    serde_json::from_slice(&text)
        .map_err(|error| Error::Failed(format!("{} is damaged: {error}", path.display())))
}

fn file(room: &Session) -> PathBuf {
    room.dir().join("exam.json")
}

impl ExamState {
    pub fn new(pack: &Pack, seed: u64, given: Overrides, overrides: BinaryOverrides) -> Self {
        Self {
            title: pack.title.clone(),
            provenance: Provenance::new(&pack.file, &pack.sha256),
            seed,
            started_at: jiff::Timestamp::now().to_string(),
            given,
            overrides,
            replacements: Replacements::new(),
            queue: pack.items.iter().map(|item| item.lab.clone()).collect(),
            open: None,
            warned: false,
            reports: BTreeMap::new(),
        }
    }

    /// Loads the state of the exam in `room`; `None` if it was never started.
    ///
    /// # Errors
    /// The file is damaged or unreadable.
    pub fn load(room: &Session) -> Result<Option<Self>, Error> {
        if !room.is_ours() {
            return Ok(None);
        }
        let path = file(room);
        let text = match state_file::read(&path, state_file::MAX_STATE_BYTES) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(Error::io("read", &path)(source)),
        };
        serde_json::from_slice(&text)
            .map(Some)
            .map_err(|error| Error::Failed(format!("{} is damaged: {error}", path.display())))
    }

    /// Saves the state atomically.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn save(&self, room: &Session) -> Result<(), Error> {
        let path = file(room);
        let text =
            serde_json::to_vec_pretty(self).map_err(|error| Error::Failed(error.to_string()))?;
        state_file::replace(&path, &text).map_err(Error::io("write", &path))
    }

    /// What the student sees of each lab in `pack`.
    pub fn places(&self, pack: &Pack) -> Vec<LabEntry> {
        let place = |item: &Item| LabEntry {
            lab: item.lab.to_string(),
            title: item.title.clone(),
            weight: item.weight,
            state: match self.queue.iter().position(|lab| *lab == item.lab) {
                None => LabState::Done,
                Some(0) => LabState::Here,
                Some(_) if self.reports.contains_key(&item.lab) => LabState::Skipped,
                Some(_) => LabState::ToCome,
            },
        };
        pack.items.iter().map(place).collect()
    }

    /// Leaves the current lab. Returns false if the student ended the exam.
    pub fn leave(&mut self, pack: &Pack, leave: Leave) -> bool {
        match leave {
            Leave::Next => drop(self.queue.remove(0)),
            Leave::Skip => self.queue.rotate_left(1),
            Leave::Goto(at) => {
                self.queue.rotate_left(1);
                let wanted = pack.items.get(at).map(|item| &item.lab);
                let place = self.queue.iter().position(|lab| Some(lab) == wanted);
                if let Some(place) = place {
                    let lab = self.queue.remove(place);
                    self.queue.insert(0, lab);
                }
            }
            Leave::Finish => return false,
        }
        true
    }

    /// How long ago the exam began.
    pub fn elapsed(&self) -> Duration {
        let begun = self.started_at.parse::<jiff::Timestamp>();
        // A start time that is invalid or in the future counts as no time used.
        begun
            .ok()
            .and_then(|begun| Duration::try_from(jiff::Timestamp::now().duration_since(begun)).ok())
            .unwrap_or_default()
    }
}
