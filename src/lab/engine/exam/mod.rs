//! Exams: a pack's labs against one clock, graded at the end.

mod handle;
mod state;

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use grade::{Paper, Provenance, Report};
pub use handle::{Clock, ExamCommand, ExamView, Leave, Place, Said, State, minutes};
use lab_format::{Name, Pack, pack::Given};
pub use state::{Sitting, kept_report};

use crate::{
    Error, OnEvent, Stage,
    host::{Home, Needs},
    progress::{Attempt, Best, Kind},
    running_lab::{can_run, record_attempt},
    session::{Engine, Lock, Session},
};

/// An exam in progress. It holds the lock of the exam's session.
pub struct Hall {
    pub pack: Pack,
    pub session: Session,
    sitting: Sitting,
    _lock: Lock,
}

impl Hall {
    /// Starts the clock, deleting any unfinished attempt.
    ///
    /// # Errors
    /// A lab can't run on this machine, which the student must learn before the clock starts.
    pub fn begin(pack: Pack, seed: u64, given: Given, overrides: Engine) -> Result<Self, Error> {
        let home = Home::of_sessions()?;
        let session = Session::for_exam(&home.path, &pack.id);
        let lock = session.lock()?;
        let needs = needs(&pack)?;
        session.clear()?;
        needs.into_iter().try_for_each(|one| home.has_room(one))?;
        let sitting = Sitting::new(&pack, seed, given, overrides);
        sitting.save(&session)?;
        Ok(Self {
            pack,
            session,
            sitting,
            _lock: lock,
        })
    }

    /// Continues the unfinished attempt `sitting`, whose clock has kept running.
    ///
    /// # Errors
    /// It was started from another pack, or another version of it.
    pub fn resume(pack: Pack, sitting: Sitting) -> Result<Self, Error> {
        let (then, now) = (
            &sitting.provenance,
            Provenance::new(&pack.file, &pack.sha256),
        );
        let is_known = |lab: &Name| pack.items.iter().any(|item| item.lab == *lab);
        let is_same = then.source == now.source && then.sha256 == now.sha256;
        if !is_same || !sitting.queue.iter().all(is_known) {
            return Err(Error::Usage(format!(
                "the exam `{}` has changed since you started it ({then}); use --again",
                pack.id
            )));
        }
        let session = Session::for_exam(&Home::of_sessions()?.path, &pack.id);
        Ok(Self {
            _lock: session.lock()?,
            pack,
            session,
            sitting,
        })
    }

    pub fn seed(&self) -> u64 {
        self.sitting.seed
    }

    fn time_limit(&self) -> Duration {
        Duration::from_secs(u64::from(self.pack.minutes) * 60)
    }

    pub fn time_left(&self) -> Duration {
        self.time_limit().saturating_sub(self.sitting.elapsed())
    }

    /// The labs that aren't finished, the current one first.
    pub fn unfinished(&self) -> &[Name] {
        &self.sitting.queue
    }

    /// Starts a lab, or resumes it if it was started before.
    ///
    /// # Errors
    /// As for [`Stage::prepare`] and [`Stage::resume`].
    pub fn boot(&self, lab: &Name, on_event: OnEvent<'_>) -> Result<Stage, Error> {
        let item = self.pack.items.iter().find(|item| item.lab == *lab);
        let item = item.ok_or_else(|| Error::Usage(format!("the exam has no lab `{lab}`")))?;
        let session = self.session.lab(lab);
        if session.load().is_ok_and(|record| record.ready) {
            return Stage::resume(session, on_event);
        }
        let given = self.sitting.given.get(lab).cloned().unwrap_or_default();
        let mut loaded = grade::load_with(&item.dir, self.sitting.seed, &given)?;
        loaded.tasks.retain(|task| item.tasks.contains(&task.id));
        Stage::prepare(loaded, session, self.sitting.engine.clone(), on_event)
    }

    /// Notes that the student is about to work on `lab`, which must be graded from then on.
    ///
    /// # Errors
    /// The state can't be saved.
    pub fn enter(&mut self, lab: &Name) -> Result<Clock, Error> {
        self.sitting.open = Some(lab.clone());
        self.sitting.save(&self.session)?;
        let here = self.pack.items.iter().position(|item| item.lab == *lab);
        // If the deadline overflows, treat the time as used up.
        let now = Instant::now();
        let ends = now.checked_add(self.time_left()).unwrap_or(now);
        let places = self.sitting.places(&self.pack);
        Ok(Clock::new(
            places,
            here.unwrap_or(0),
            ends,
            self.sitting.warned,
        ))
    }

    /// Remembers what the student confirmed in a lab, so that they aren't asked again.
    pub fn keep_confirmations(&mut self, clock: &Clock) {
        self.sitting.warned = clock.is_warned();
    }

    /// Records a lab's grade. It is saved by the next [`Self::leave`] or [`Self::finish`].
    pub fn record(&mut self, lab: &Name, report: Report) {
        self.sitting.reports.insert(lab.clone(), report);
        self.sitting.open.take_if(|open| open == lab);
    }

    /// Leaves the current lab, or with `None` stays there for after a break. Returns whether the
    /// student wants another lab.
    ///
    /// # Errors
    /// The state can't be saved.
    pub fn leave(&mut self, leave: Option<Leave>) -> Result<bool, Error> {
        let goes_on = leave.is_some_and(|leave| self.sitting.leave(&self.pack, leave));
        self.sitting.save(&self.session)?;
        Ok(goes_on)
    }

    /// The labs that were started, but that an interruption or a failure left ungraded.
    pub fn ungraded(&self) -> Vec<Name> {
        let is_ungraded = |lab: &&Name| {
            let is_started = || {
                self.session
                    .lab(lab)
                    .load()
                    .is_ok_and(|record| record.ready)
            };
            self.sitting.open.as_ref() == Some(lab)
                || !self.sitting.reports.contains_key(*lab) && is_started()
        };
        let labs = self.pack.items.iter().map(|item| &item.lab);
        labs.filter(is_ungraded).cloned().collect()
    }

    /// Grades the exam and saves its report, whose path is returned too. The caller then calls
    /// [`Self::record_attempt`] and removes the session.
    ///
    /// # Errors
    /// A file can't be written.
    pub fn finish(&mut self) -> Result<(Paper, PathBuf), Error> {
        self.sitting.open = None;
        self.sitting.save(&self.session)?;
        let used = self.sitting.elapsed().min(self.time_limit());
        let items = self.pack.items.iter();
        let reports = items.map(|item| self.sitting.reports.get(&item.lab).cloned());
        let paper = Paper::new(&self.pack, self.seed(), used.as_secs(), reports.collect());
        let file = state::keep_report(&Home::of_sessions()?.path, &paper)?;
        Ok((paper, file))
    }

    /// Adds the finished exam to the student's progress.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn record_attempt(&self, paper: &Paper) -> Result<(), Error> {
        let attempt = Attempt {
            started_at: self.sitting.started_at.clone(),
            seed: paper.seed,
            worked_seconds: paper.used_seconds,
            result: Best {
                points: 100,
                earned_hundredths: paper.earned_hundredths,
                solved: paper.passed,
                at: jiff::Timestamp::now().to_string(),
            },
        };
        record_attempt(Kind::Exam, &self.pack.file, attempt)
    }
}

/// The resources that each lab of the exam needs. Fails if one can't run on this machine.
fn needs(pack: &Pack) -> Result<Vec<Needs>, Error> {
    let (mut needs, mut without_users) = (Vec::new(), Vec::new());
    for item in &pack.items {
        let lab = grade::load(&item.dir, 0)?;
        match can_run(&lab) {
            Err(Error::NoUsers(_)) => without_users.push(format!("`{}`", lab.id)),
            other => other?,
        }
        needs.push(Needs::of(lab.cluster));
    }
    if without_users.is_empty() {
        return Ok(needs);
    }
    let labs = without_users.join(", ");
    Err(Error::NoUsers(format!(
        "the exam `{}` (in {labs})",
        pack.id
    )))
}
