//! What the catalogue knows about one lab, drill or exam.

use std::{ffi::OsStr, path::PathBuf, time::Duration};

use grade::verdict::escape_controls;
use jiff::Timestamp;
use lab_format::{
    Name, Summary,
    curriculum::{Difficulty, Domain},
};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    course::progress::{Attempt, Best, History},
    state::session::Grade,
};

/// What an entry is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "EntryKind")]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// An ordinary lab.
    Lab,
    /// A short lab with one task, whose `minutes` are its par time.
    Drill,
    /// An exam pack.
    Exam,
}

/// Whether a run exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// There is no run. In JSON, this is the empty string.
    #[serde(rename = "")]
    None,
    /// Its files exist, and it can be resumed.
    Interrupted,
    /// A process is running it now.
    Running,
}

/// How far the learner has come with an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// Never graded, and there is no run.
    New,
    /// Begun, or solved only after `solution`.
    Started,
    /// For an exam: passed.
    Solved,
}

/// A lab, a drill or an exam, with the learner's results.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Entry {
    /// Whether this is a lab, a drill or an exam.
    pub kind: Kind,
    /// What `start` or `exam` takes. Safe to print.
    #[serde(rename = "lab")]
    pub name: String,
    /// The lab's directory, or the pack's file.
    #[serde(skip)]
    pub path: PathBuf,
    /// The title of the lab or pack.
    pub title: String,
    /// `None` if the file can't be read.
    pub minutes: Option<u32>,
    /// `None` for an exam, or if the file can't be read.
    pub points: Option<u32>,
    /// The ids of the tracks that it is in.
    pub tracks: Vec<Name>,
    /// That of its first competency.
    pub domain: Option<Domain>,
    /// Empty for an exam.
    pub competencies: Vec<String>,
    /// `None` for an exam, or if the file can't be read.
    pub difficulty: Option<Difficulty>,
    /// How far the learner has come, over all runs.
    pub status: Status,
    /// Whether a run exists now.
    pub state: State,
    /// Whether this machine can map all users that it requires.
    pub has_users: bool,
    /// When the run that still exists began: RFC 3339, UTC.
    pub started_at: Option<String>,
    /// For an exam that has a run: how long the candidate can still work.
    #[serde(skip)]
    pub time_left: Option<Duration>,
    /// The seed of that run.
    pub seed: Option<u64>,
    /// The latest grade of that run.
    pub grade: Option<Grade>,
    /// The best result so far; `None` if it was never graded.
    pub best: Option<Best>,
    /// Every run that was graded, oldest first.
    pub attempts: Vec<Attempt>,
}

impl Entry {
    /// An entry that was never started. `summary` is `None` if its file can't be read.
    pub fn new(kind: Kind, name: &OsStr, path: PathBuf, summary: Option<&Summary>) -> Self {
        let unreadable = match kind {
            Kind::Exam => "(errors in the pack)",
            Kind::Lab | Kind::Drill => "(errors in lab.toml)",
        };
        let exercise = summary.filter(|_| kind != Kind::Exam);
        let competencies = exercise.map_or(Vec::new(), |one| one.competencies.clone());
        let by_minutes = match kind {
            Kind::Drill => Difficulty::of_drill,
            Kind::Lab | Kind::Exam => Difficulty::of_lab,
        };
        Self {
            kind,
            name: escape_controls(name.to_string_lossy()),
            path,
            title: summary.map_or(unreadable.into(), |one| one.title.clone()),
            minutes: summary.map(|one| one.minutes),
            points: exercise.map(|one| one.points),
            tracks: Vec::new(),
            domain: competencies.first().and_then(|first| Domain::of(first)),
            competencies,
            difficulty: exercise.map(|one| one.difficulty.unwrap_or(by_minutes(one.minutes))),
            status: Status::New,
            state: State::None,
            has_users: true,
            started_at: None,
            time_left: None,
            seed: None,
            grade: None,
            best: None,
            attempts: Vec::new(),
        }
    }

    /// Adds the learner's results.
    pub fn set_history(&mut self, History { best, attempts }: History) {
        self.status = match best.solved {
            true => Status::Solved,
            false => Status::Started,
        };
        (self.best, self.attempts) = (Some(best), attempts);
    }

    /// Notes that a run exists.
    pub fn set_running(&mut self, is_running: bool) {
        self.state = match is_running {
            true => State::Running,
            false => State::Interrupted,
        };
        if self.status == Status::New {
            self.status = Status::Started;
        }
    }

    /// Whether it is a lab or a drill for `competency`.
    pub fn trains(&self, competency: &str) -> bool {
        self.competencies.iter().any(|own| own == competency)
    }

    /// Whether it can be started on this machine.
    pub fn is_usable(&self) -> bool {
        self.has_users && self.minutes.is_some()
    }

    /// Whether it is running, or has a run that the learner may want to continue.
    pub fn is_unfinished(&self) -> bool {
        match self.state {
            State::None => false,
            State::Interrupted if self.kind == Kind::Exam => true,
            State::Interrupted => self.status != Status::Solved && !self.has_solved_run(),
            State::Running => true,
        }
    }

    /// Whether starting it again would delete a run that isn't solved yet.
    pub fn has_work_to_lose(&self) -> bool {
        self.is_unfinished() || self.state != State::None && !self.has_solved_run()
    }

    /// Whether the run that still exists is solved, with or without aid.
    pub fn has_solved_run(&self) -> bool {
        self.grade.as_ref().is_some_and(|grade| grade.solved)
    }

    /// When it was last graded.
    pub fn graded_at(&self) -> Option<Timestamp> {
        self.attempts.iter().filter_map(Attempt::graded_at).max()
    }
}
