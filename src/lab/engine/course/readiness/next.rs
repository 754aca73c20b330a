//! Chooses the one next step.

use std::cmp::Reverse;

use jiff::Timestamp;
use lab_format::curriculum::COMPETENCIES;
use lab_format::playground::is_playground;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    GOAL_PERCENT,
    drills::gain,
    levels::{Results, age_days, counted_attempts},
};
use crate::course::catalog::{Catalog, Domain, Entry, Kind, State, Status, Track};

/// A lab that was solved with its solution is suggested again after so many days.
const REPEAT_AFTER_DAYS: i64 = 3;

/// What to do next, and why.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct NextStep {
    /// The step in a form that a front end can carry out.
    #[serde(flatten)]
    pub action: Action,
    /// The command that does it; empty for [`Action::Nothing`].
    pub command: String,
    /// A sentence without its full stop.
    pub why: String,
}

/// In JSON, `{"action": "start", "name": "roll-back"}` and so on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum Action {
    /// Start or resume a lab or a drill.
    Start {
        /// The argument for `kubedrill start`.
        name: String,
    },
    /// Start or resume an exam.
    Exam {
        /// The argument for `kubedrill exam`.
        name: String,
    },
    /// Return to a lab, a drill or an exam that is running.
    Shell {
        /// Whether this is a lab, a drill or an exam.
        kind: Kind,
        /// The name of what is running.
        name: String,
    },
    /// Do drills.
    Drill {
        /// The domain to choose the drills from.
        domain: Domain,
    },
    /// Find out what this machine lacks.
    Doctor,
    /// Nothing is left to solve.
    Nothing,
}

impl Action {
    fn because(self, why: impl Into<String>) -> NextStep {
        let command = match &self {
            Self::Start { name } => format!("kubedrill start {name}"),
            Self::Exam { name } => format!("kubedrill exam {name}"),
            Self::Shell { name, .. } => format!("kubedrill shell --lab {name}"),
            Self::Drill { domain } => format!("kubedrill drill {}", domain.short_name()),
            Self::Doctor => "kubedrill doctor".into(),
            Self::Nothing => String::new(),
        };
        NextStep {
            action: self,
            command,
            why: why.into(),
        }
    }
}

pub(super) fn step(catalog: &Catalog, results: &Results<'_>, now: Timestamp) -> NextStep {
    let is_ready = results.day(now).level >= GOAL_PERCENT;
    let exam = || {
        let exams = catalog.of_kind(Kind::Exam).filter(|exam| is_open(exam));
        exams.min_by_key(|exam| exam.graded_at())
    };
    let any_lab = || catalog.of_kind(Kind::Lab).find(|lab| is_open(lab));
    (unfinished(catalog))
        .or_else(|| after_exam(catalog))
        .or_else(|| along_track(catalog, results, now).map(|lab| begin(lab, "")))
        .or_else(|| exam().filter(|_| is_ready).map(|exam| begin(exam, "")))
        .or_else(|| drills(catalog, results, now))
        .or_else(|| any_lab().or_else(exam).map(|entry| begin(entry, "")))
        .unwrap_or_else(|| match catalog.entries.iter().all(|one| one.has_users) {
            true => Action::Nothing.because(
                "Nothing is left to solve; `kubedrill start LAB --again` repeats a lab with new \
                 values",
            ),
            false => Action::Doctor.because("Shows what this machine needs for the remaining labs"),
        })
}

fn is_open(entry: &Entry) -> bool {
    entry.status != Status::Solved && entry.is_usable()
}

fn begin(entry: &Entry, reason: &str) -> NextStep {
    let name = entry.name.clone();
    let (action, about) = match entry.kind {
        Kind::Exam => (Action::Exam { name }, ""),
        Kind::Lab | Kind::Drill => (Action::Start { name }, "about "),
    };
    let mut step = action.because(match entry.minutes {
        Some(minutes) => format!("{reason}{}, {about}{minutes} minutes", entry.title),
        None => format!("{reason}{}", entry.title),
    });
    if entry.has_solved_run() {
        // Resuming it would leave nothing to do.
        step.command += " --again";
    }
    step
}

/// An exam, since its clock is running; then a running lab; then an unsolved run, unless the learner
/// has moved on to something else.
fn unfinished(catalog: &Catalog) -> Option<NextStep> {
    let latest = catalog.entries.iter().filter_map(Entry::graded_at).max();
    let is_current = |one: &&Entry| {
        let started_at = one.started_at.as_deref().and_then(|at| at.parse().ok());
        let used_at = one.graded_at().max(started_at);
        one.kind == Kind::Exam || one.state == State::Running || used_at >= latest
    };
    let begun = catalog.entries.iter().filter(|one| one.is_unfinished());
    let begun = begun.filter(|one| is_current(one) && !is_playground(&one.path));
    let entry = begun.max_by_key(|one| (one.kind == Kind::Exam, one.state, &one.started_at))?;
    let (kind, name) = (entry.kind, entry.name.clone());
    Some(match (entry.state, kind) {
        (State::Running, _) => {
            let why = format!("Opens another shell in {name}, which is running");
            Action::Shell { kind, name }.because(why)
        }
        (_, Kind::Exam) => {
            Action::Exam { name }.because("Continues the exam, or grades it if its time is up")
        }
        _ => begin(entry, "Continues where you left off: "),
    })
}

/// If the latest result is an exam's, the practice for the competency that lost most there.
fn after_exam(catalog: &Catalog) -> Option<NextStep> {
    let exam = catalog.entries.iter().max_by_key(|one| one.graded_at())?;
    let mut parts = Vec::from_iter(&counted_attempts(exam).next_back()?.competencies);
    parts.retain(|part| part.percent() < GOAL_PERCENT);
    parts.sort_by_key(|part| Reverse(u64::from(part.weight) * u64::from(100 - part.percent())));
    parts.into_iter().find_map(|part| {
        let known = COMPETENCIES.iter().find(|one| one.id == part.competency)?;
        let reason = format!("{} cost you most in {}. Try: ", exam.name, known.title);
        Some(begin(catalog.practice_for(known.id)?, &reason))
    })
}

/// The first unsolved lab of the learner's track: the one that has the lab done last, not counting
/// labs in several tracks, or else the first. In a track with drills, labs are left out if all that
/// they train has reached the goal. So is a lab whose solution the learner still remembers.
fn along_track<'a>(
    catalog: &'a Catalog,
    results: &Results<'_>,
    now: Timestamp,
) -> Option<&'a Entry> {
    let done = catalog
        .entries
        .iter()
        .filter(|one| !one.attempts.is_empty() && one.tracks.len() < 2);
    let last = done.max_by_key(|entry| entry.graded_at());
    let has_last = |track: &&Track| {
        last.is_some_and(|last| {
            last.kind == Kind::Lab && track.labs().any(|name| *name == *last.name)
        })
    };
    let track = catalog.tracks.iter().find(has_last);
    let track = track.or(catalog.tracks.first())?;
    let is_known = |lab: &Entry| {
        let is_reached = |competency: &String| results.level(competency, now) >= GOAL_PERCENT;
        track.has_drills && !lab.competencies.is_empty() && lab.competencies.iter().all(is_reached)
    };
    let is_remembered = |lab: &Entry| {
        let solved = lab.attempts.last().filter(|last| last.result.solved);
        let at = solved.and_then(|attempt| attempt.graded_at());
        at.is_some_and(|at| age_days(at, now) < REPEAT_AFTER_DAYS)
    };
    let is_newcomer = catalog.entries.iter().all(|one| one.attempts.is_empty());
    let intro = track.intro.iter().filter(|_| is_newcomer);
    let mut labs = intro
        .chain(track.labs())
        .filter_map(|name| catalog.lab(name));
    labs.find(|lab| is_open(lab) && !is_known(lab) && !is_remembered(lab))
}

/// Drills in the domain in which most of the exam's points are missing, if they can raise its level.
fn drills(catalog: &Catalog, results: &Results<'_>, now: Timestamp) -> Option<NextStep> {
    let usable = catalog.of_kind(Kind::Drill).filter(|one| one.is_usable());
    let missing = |domain: &Domain| domain.weight() * (100 - results.domain_level(*domain, now));
    let useful = usable.filter(|drill| !drill.is_unfinished() && gain(drill, results, now) > 0);
    let domains = useful.filter_map(|drill| drill.domain);
    let domain = domains.min_by_key(|domain| Reverse(missing(domain)))?;
    Some(Action::Drill { domain }.because("Short drills in the domain where you have most to gain"))
}
