//! Exams: a pack's labs against one clock, graded at the end.

mod handle;
mod state;

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use grade::{ExamReport, Provenance, Report};
pub use handle::{
    CommandOutcome, ExamCommand, ExamHandle, ExamView, LabEntry, LabState, Leave, minutes,
};
use lab_format::{
    Name, Pack,
    pack::{Item, Overrides, Replacements},
};
pub use state::{ExamState, saved_report};

use crate::{
    Error, OnEvent, RunningLab,
    host::{Home, Requirements},
    lab_tools,
    progress::{Attempt, Best, Kind},
    running_lab::record_attempt,
    session::{BinaryOverrides, Lock, Session},
    startup::can_run,
};

/// An exam in progress. It holds the lock of the exam's session.
pub struct ExamRun {
    /// With the labs that the seed has drawn.
    pub pack: Pack,
    pub session: Session,
    state: ExamState,
    _lock: Lock,
}

impl ExamRun {
    /// Draws the labs and starts the clock, deleting any unfinished attempt. If `may_replace`, labs
    /// whose tools are missing are replaced with others of the pack, or else left out.
    ///
    /// # Errors
    /// A lab can't run on this machine, which the student must learn before the clock starts.
    pub fn begin(
        pack: &Pack,
        seed: u64,
        given: Overrides,
        overrides: BinaryOverrides,
        may_replace: bool,
    ) -> Result<Self, Error> {
        let has_tools = |item: &Item| lab_tools::missing(&item.tools).is_empty();
        let replacements = match may_replace {
            true => pack.replacements(seed, &has_tools),
            false => Replacements::new(),
        };
        let pack = pack.drawn_with(seed, &replacements);
        let is_drawn = |lab: &Name| pack.items.iter().any(|item| item.lab == *lab);
        if let Some(lab) = given.keys().find(|lab| !is_drawn(lab)) {
            return Err(Error::Usage(format!(
                "--set names the lab `{lab}`, which the seed {seed} doesn't draw"
            )));
        }
        let home = Home::for_sessions()?;
        let session = Session::for_exam(&home.path, &pack.id);
        let lock = session.lock()?;
        let needs = requirements(&pack).map_err(|error| match error {
            Error::NoLabTool { lab, tool } if !may_replace => Error::NoAssignmentTool { lab, tool },
            other => other,
        })?;
        session.clear()?;
        needs.into_iter().try_for_each(|one| home.check_room(one))?;
        let state = ExamState {
            replacements,
            ..ExamState::new(&pack, seed, given, overrides)
        };
        state.save(&session)?;
        Ok(Self {
            pack,
            session,
            state,
            _lock: lock,
        })
    }

    /// Continues the unfinished attempt `sitting`, whose clock has kept running.
    ///
    /// # Errors
    /// It was started from another pack, or another version of it or of its labs.
    pub fn resume(pack: &Pack, state: ExamState) -> Result<Self, Error> {
        let pack = pack.drawn_with(state.seed, &state.replacements);
        let (then, now) = (&state.provenance, Provenance::new(&pack.file, &pack.sha256));
        let is_known = |lab: &Name| pack.items.iter().any(|item| item.lab == *lab);
        let is_same = then.source == now.source && then.sha256 == now.sha256;
        if !is_same || !state.queue.iter().all(is_known) {
            return Err(Error::Usage(format!(
                "the exam `{}` has changed since you started it ({then}); use --again",
                pack.id
            )));
        }
        let session = Session::for_exam(&Home::for_sessions()?.path, &pack.id);
        Ok(Self {
            _lock: session.lock()?,
            pack,
            session,
            state,
        })
    }

    pub fn seed(&self) -> u64 {
        self.state.seed
    }

    /// The labs that were replaced or left out because their tools are missing.
    pub fn replacements(&self) -> &Replacements {
        &self.state.replacements
    }

    fn time_limit(&self) -> Duration {
        Duration::from_secs(u64::from(self.pack.minutes) * 60)
    }

    pub fn time_left(&self) -> Duration {
        self.time_limit().saturating_sub(self.state.elapsed())
    }

    /// The labs that aren't finished, the current one first.
    pub fn unfinished(&self) -> &[Name] {
        &self.state.queue
    }

    /// Starts a lab, or resumes it if it was started before.
    ///
    /// # Errors
    /// As for [`RunningLab::prepare`] and [`RunningLab::resume`].
    pub fn boot(&self, lab: &Name, on_event: OnEvent<'_>) -> Result<RunningLab, Error> {
        let item = self.pack.items.iter().find(|item| item.lab == *lab);
        let item = item.ok_or_else(|| Error::Usage(format!("the exam has no lab `{lab}`")))?;
        let session = self.session.lab(lab);
        if session.load().is_ok_and(|record| record.ready) {
            return RunningLab::resume(session, on_event);
        }
        let given = self.state.given.get(lab).cloned().unwrap_or_default();
        let mut loaded = grade::load_with(&item.dir, self.state.seed, &given)?;
        loaded.tasks.retain(|task| item.tasks.contains(&task.id));
        RunningLab::prepare(loaded, session, self.state.overrides.clone(), on_event)
    }

    /// Notes that the student is about to work on `lab`, which must be graded from then on.
    ///
    /// # Errors
    /// The state can't be saved.
    pub fn enter(&mut self, lab: &Name) -> Result<ExamHandle, Error> {
        self.state.open = Some(lab.clone());
        self.state.save(&self.session)?;
        let here = self.pack.items.iter().position(|item| item.lab == *lab);
        // If the deadline overflows, treat the time as used up.
        let now = Instant::now();
        let ends = now.checked_add(self.time_left()).unwrap_or(now);
        let places = self.state.places(&self.pack);
        Ok(ExamHandle::new(
            places,
            here.unwrap_or(0),
            ends,
            self.state.warned,
        ))
    }

    /// Remembers what the student confirmed in a lab, so that they aren't asked again.
    pub fn save_confirmations(&mut self, clock: &ExamHandle) {
        self.state.warned = clock.is_warned();
    }

    /// Records a lab's grade. It is saved by the next [`Self::leave`] or [`Self::finish`].
    pub fn record(&mut self, lab: &Name, report: Report) {
        self.state.reports.insert(lab.clone(), report);
        self.state.open.take_if(|open| open == lab);
    }

    /// Leaves the current lab, or with `None` stays there for after a break. Returns whether the
    /// student wants another lab.
    ///
    /// # Errors
    /// The state can't be saved.
    pub fn leave(&mut self, leave: Option<Leave>) -> Result<bool, Error> {
        let goes_on = leave.is_some_and(|leave| self.state.leave(&self.pack, leave));
        self.state.save(&self.session)?;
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
            self.state.open.as_ref() == Some(lab)
                || !self.state.reports.contains_key(*lab) && is_started()
        };
        let labs = self.pack.items.iter().map(|item| &item.lab);
        labs.filter(is_ungraded).cloned().collect()
    }

    /// Grades the exam and saves its report, whose path is returned too. The caller then calls
    /// [`Self::record_attempt`] and removes the session.
    ///
    /// # Errors
    /// A file can't be written.
    pub fn finish(&mut self) -> Result<(ExamReport, PathBuf), Error> {
        self.state.open = None;
        self.state.save(&self.session)?;
        let used = self.state.elapsed().min(self.time_limit());
        let items = self.pack.items.iter();
        let reports = items.map(|item| self.state.reports.get(&item.lab).cloned());
        let paper = ExamReport {
            replacements: self.state.replacements.clone(),
            ..ExamReport::new(&self.pack, self.seed(), used.as_secs(), reports.collect())
        };
        let file = state::save_report(&Home::for_sessions()?.path, &paper)?;
        Ok((paper, file))
    }

    /// Adds the finished exam to the student's progress.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn record_attempt(&self, paper: &ExamReport) -> Result<(), Error> {
        let attempt = Attempt {
            started_at: self.state.started_at.clone(),
            seed: paper.seed,
            worked_seconds: paper.used_seconds,
            helped: Vec::new(),
            hinted_hundredths: 0,
            competencies: paper.competencies.clone(),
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
fn requirements(pack: &Pack) -> Result<Vec<Requirements>, Error> {
    let (mut needs, mut without_users) = (Vec::new(), Vec::new());
    for item in &pack.items {
        let lab = grade::load(&item.dir, 0)?;
        match can_run(&lab) {
            Err(Error::NoUsers(_)) => without_users.push(format!("`{}`", lab.id)),
            other => other?,
        }
        needs.push(Requirements::for_cluster(lab.cluster));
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
