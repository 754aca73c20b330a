//! The state of an exam in progress, which outlasts interruptions, and the candidate's view of it.
//! [`crate::exam`] runs the exam.
//!
//! ```text
//! <home>/exams/sessions/<pack>/
//!   exam.json      the [`ExamState`]
//!   labs/<name>/   copies of its labs, as they were when it began
//!   lock           held by the kubedrill that runs the exam
//!   sandbox/, lab/ as in a lab's session, for `base`
//!   sessions/…     the sessions of its labs. They are named after their hosts, because nodes see
//!                  these paths in their mount tables.
//! ```

pub(crate) mod view;
pub(crate) mod work;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use grade::Provenance;
use jiff::Timestamp;
use lab_format::{
    Name, Pack, layout,
    pack::{Item, Overrides, Replacements},
    standard,
};
use serde::{Deserialize, Serialize};

use self::{
    view::Ending,
    work::{TypedCommand, Visit},
};
use crate::state::{
    self,
    session::{BinaryOverrides, Session},
};

/// How to draw an exam.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Options {
    /// The seed that decides the exam's labs and their variables.
    pub seed: u64,
    /// The variables that are set instead of drawn.
    pub given: Overrides,
    /// The host's programs that replace built-in ones.
    pub overrides: BinaryOverrides,
    /// Whether labs whose tools are missing are replaced with others of the pack, or else left out.
    pub may_replace: bool,
}

/// The saved state of an exam.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExamState {
    /// The pack's title.
    pub title: String,
    /// The pack that the exam was started from.
    pub provenance: Provenance,
    /// The seed that decides the exam's labs and their variables.
    pub seed: u64,
    /// RFC 3339, UTC. The clock runs from here, whatever happens.
    pub started_at: String,
    /// The pack's time limit, unless the candidate has brought the end forward.
    pub(crate) limit_seconds: u64,
    /// The time used, once the candidate has finished.
    finished_after_seconds: Option<u64>,
    /// Whether the candidate is leaving for a break.
    #[serde(skip)]
    is_leaving: bool,
    /// Variables set with `--set`.
    pub(crate) given: Overrides,
    pub(crate) overrides: BinaryOverrides,
    /// The drawn labs whose tools were missing.
    pub(crate) replacements: Replacements,
    /// One for each of the drawn pack's items.
    pub(crate) tasks: Vec<TaskState>,
    /// `None` if an earlier kubedrill saved the exam.
    drawn: Option<Drawn>,
}

/// The parts of the drawn [`Pack`] that [`ExamState`] has no other field for.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Drawn {
    intro: String,
    minutes: u32,
    pass_percent: u32,
    items: Vec<Item>,
}

impl From<&Pack> for Drawn {
    fn from(pack: &Pack) -> Self {
        Self {
            intro: pack.intro.clone(),
            minutes: pack.minutes,
            pass_percent: pack.pass,
            items: pack.items.clone(),
        }
    }
}

/// What has happened to one task.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct TaskState {
    pub flagged: bool,
    /// Oldest first.
    pub visits: Vec<Visit>,
    /// Why the last attempt to start or grade its host failed, if it did.
    pub failure: Option<String>,
    /// `None` until it is graded.
    pub report: Option<grade::Report>,
    /// What was typed in its shells. They are collected when it is graded.
    pub commands: Vec<TypedCommand>,
}

impl ExamState {
    pub(crate) fn new(pack: &Pack, options: Options, replacements: Replacements) -> Self {
        Self {
            title: pack.title.clone(),
            provenance: Provenance::new(&pack.file, &pack.sha256),
            seed: options.seed,
            started_at: Timestamp::now().to_string(),
            limit_seconds: u64::from(pack.minutes) * 60,
            finished_after_seconds: None,
            is_leaving: false,
            given: options.given,
            overrides: options.overrides,
            replacements,
            tasks: vec![TaskState::default(); pack.items.len()],
            drawn: Some(pack.into()),
        }
    }

    /// Loads the state of the exam in `session`; `None` if it was never started.
    ///
    /// # Errors
    /// The exam was started, but its file can't be read.
    pub fn load(session: &Session) -> Result<Option<Self>, state::Error> {
        let state = session.load_state::<Self>()?;
        if let Some(Self {
            drawn:
                Some(Drawn {
                    items,
                    pass_percent,
                    ..
                }),
            tasks,
            ..
        }) = &state
        {
            let weight: u64 = items.iter().map(|item| u64::from(item.weight)).sum();
            if items.len() != tasks.len() || weight != 100 || *pass_percent > 100 {
                let problem = state::Problem::Damaged("its tasks don't add up".into());
                return Err(problem.at(&session.record_path()));
            }
        }
        Ok(state)
    }

    pub(crate) fn save(&self, session: &Session) -> Result<(), state::Error> {
        state::save(&session.record_path(), self)
    }

    /// The file that the exam `name` was started from. It may have changed, or be gone.
    pub fn pack_file(&self, name: &Name) -> PathBuf {
        let builtin = Path::new(standard::BUILTIN).join(layout::PACKS);
        match self.provenance.source == standard::source(&builtin) {
            true => builtin.join(format!("{name}.toml")),
            false => (&self.provenance.source).into(),
        }
    }

    /// The pack `name` as it was drawn when the exam began, if that was saved.
    pub(crate) fn pack(&self, name: &Name) -> Option<Pack> {
        let drawn = self.drawn.clone()?;
        Some(Pack {
            file: self.pack_file(name),
            id: name.clone(),
            sha256: self.provenance.sha256.clone(),
            title: self.title.clone(),
            intro: drawn.intro,
            minutes: drawn.minutes,
            pass: drawn.pass_percent,
            shuffle: false,
            items: drawn.items,
            pools: Vec::new(),
        })
    }

    pub(crate) fn set_pack(&mut self, pack: &Pack) {
        self.provenance.sha256.clone_from(&pack.sha256);
        self.drawn = Some(pack.into());
    }

    /// When the exam began. An invalid time counts as long ago.
    pub(crate) fn begun(&self) -> Timestamp {
        self.started_at.parse().unwrap_or_default()
    }

    /// How long ago the exam began. A start in the future counts as no time used.
    pub fn elapsed(&self) -> Duration {
        Duration::try_from(Timestamp::now().duration_since(self.begun())).unwrap_or_default()
    }

    pub(crate) fn elapsed_ms(&self) -> u64 {
        u64::try_from(self.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// How long the candidate can still work; `None` once only the grading is left.
    pub fn time_left(&self) -> Option<Duration> {
        let is_over = matches!(self.ending(), Some(Ending::Finished | Ending::TimeUp));
        (!is_over).then(|| Duration::from_secs(self.seconds_left()))
    }

    /// Rounded up.
    pub fn seconds_left(&self) -> u64 {
        self.limit_seconds.saturating_sub(self.used_seconds())
    }

    pub(crate) fn used_seconds(&self) -> u64 {
        let used = self.finished_after_seconds;
        used.unwrap_or_else(|| self.elapsed().as_secs().min(self.limit_seconds))
    }

    /// When the time is up, in seconds since the epoch.
    pub(crate) fn deadline(&self) -> i64 {
        let begun = self.begun().as_second();
        begun.saturating_add_unsigned(self.limit_seconds)
    }

    /// `None` while the candidate can work.
    pub(crate) fn ending(&self) -> Option<Ending> {
        if self.finished_after_seconds.is_some() {
            Some(Ending::Finished)
        } else if self.seconds_left() == 0 {
            Some(Ending::TimeUp)
        } else {
            self.is_leaving.then_some(Ending::Left)
        }
    }

    /// Does nothing if the exam has already ended.
    pub(crate) fn finish(&mut self) {
        if self.ending().is_none() {
            self.finished_after_seconds = Some(self.used_seconds());
        }
    }

    pub(crate) fn finish_in(&mut self, seconds: u64) {
        let limit_seconds = self.used_seconds().saturating_add(seconds);
        self.limit_seconds = self.limit_seconds.min(limit_seconds);
    }

    pub(crate) fn leave(&mut self) {
        self.is_leaving = true;
    }
}
