//! A lab's life cycle: booting, setup, faults, grading and cleanup.

use std::{
    path::Path,
    time::{Duration, Instant, SystemTime},
};

use changes::{Area, Snapshot, Source};
use grade::{Baseline, Report, Substitutes, runner::GradeOptions, topology::Topology};
use lab_format::Lab;
use sandbox::{Exec, Sandbox};
use time::OffsetDateTime;

use crate::{
    Error, Event, OnEvent, StartStep,
    course::{
        progress::{self, Attempt, Best, Kind},
        view::Progress,
    },
    host::{self, Home, PARENT},
    run::{
        boot::{boot, can_run, in_empty_session, start_cluster, topology},
        disk, downloads, faults, provision,
        recovery::{self, SavedLab},
        setup::{environment, run_setup_steps},
        suspend::Nodes,
        template::{self, Template},
    },
    state::{
        MovedAside,
        session::{BinaryOverrides, Grade, Lock, Record, Session},
    },
};

/// A running lab. Dropping it stops the nodes but keeps their files.
pub struct RunningLab {
    /// The lab, with this run's values.
    pub lab: Lab,
    /// The run's directory and saved state.
    pub session: Session,
    /// The running nodes.
    pub sandbox: Sandbox,
    /// How long the whole start took, including setup and faults.
    pub took: Duration,
    /// When the lab became ready for the student.
    since: Instant,
    /// Time spent in the lab before it was resumed, excluding breaks.
    worked_before: Duration,
    baseline: Baseline,
    pub(crate) topology: Topology,
    /// What the next `reset` copies. The first one starts preparing it.
    template: Option<Template>,
    _downloads: Option<std::io::PipeWriter>,
    _lock: Lock,
}

impl RunningLab {
    /// Starts a lab in place of any earlier run of the session, which the caller has found readable.
    /// With a `template`, boots a copy of that session instead of running the setup.
    pub(crate) fn prepare(
        template: Option<&Session>,
        lab: Lab,
        session: Session,
        overrides: BinaryOverrides,
        on_event: OnEvent<'_>,
    ) -> Result<Self, Error> {
        can_run(&lab)?;
        in_empty_session(&session.clone(), lab.cluster, |lock| {
            let begun = Instant::now();
            let mut record = Record::new(&lab, overrides);
            session.create(&record)?;
            let spec = match template {
                Some(template) => template::copy(template, &session, &record)?,
                None => {
                    provision::nodes(&lab, &session, &record.overrides, OffsetDateTime::now_utc())?
                }
            };
            let reach = |step| {
                tracing::debug!(lab = %lab.id, lab.seed, ?step, elapsed = ?begun.elapsed(), "starting");
                on_event(Event::Starting(step));
            };
            let _downloads = downloads::serve(&lab, &session)?;
            let (sandbox, topology) =
                start_cluster(&lab, &session, &spec, template.is_some(), &reach)?;
            if template.is_none() {
                run_setup_steps(&sandbox, &lab, &reach)?;
            }
            reach(StartStep::Baseline);
            let (grader_dir, sources) = (session.grader_dir(), grade::sources_of(&lab));
            let mut baseline = grade::record_baseline(&sandbox, &grader_dir, &topology, &sources)?;
            reach(StartStep::Faults);
            let now = OffsetDateTime::now_utc().unix_timestamp();
            faults::inject(&sandbox, &lab.faults, now, &mut || {
                let broken = grade::snapshot(&sandbox, &grader_dir, &topology, &sources)?;
                baseline.after_faults.update(broken);
                Ok(())
            })?;
            session.save_file(&session.baseline_path(), &baseline)?;
            record.ready = true;
            session.save(&record)?;
            provision::spare_key::replenish();
            Ok(Self {
                lab,
                session,
                sandbox,
                took: begun.elapsed(),
                since: Instant::now(),
                worked_before: Duration::ZERO,
                baseline,
                topology,
                template: None,
                _downloads,
                _lock: lock,
            })
        })
    }

    /// Boots the nodes of an interrupted run from its files, and waits until it is as it was left.
    pub(crate) fn resume(
        session: Session,
        saved: SavedLab,
        on_event: OnEvent<'_>,
    ) -> Result<Self, Error> {
        sandbox::preflight()?;
        Home::for_sessions()?.check_usable()?;
        disk::check_not_full(&session)?;
        let begun = Instant::now();
        let SavedLab {
            record,
            mut spec,
            mut baseline,
        } = saved;
        let lock = session.lock()?;
        let mut lab = grade::load_with(&record.lab_dir, record.seed, &record.given)?;
        lab.tasks
            .retain(|task| record.tasks.is_empty() || record.tasks.contains(&task.id));
        if lab.tasks.is_empty() && !lab.is_playground() {
            let message = format!("the tasks of `{}` have changed; use --again", lab.id);
            return Err(Error::Usage(message));
        }
        session.require_no_links()?;
        provision::rebind(&mut spec, &session);
        for node in &mut spec.nodes {
            node.is_off = lab.faults.iter().any(|fault| fault.removes(&node.name));
        }
        let topology = topology(&spec, &lab);
        session.stop_leftover_nodes()?;
        session.create_lab_dir()?;
        downloads::require(&lab)?;
        let _downloads = downloads::serve(&lab, &session)?;
        let booted_at = SystemTime::now();
        let sandbox = boot(&lab, &spec, &session)?;
        let nodes = Nodes {
            sandbox: &sandbox,
            session: &session,
            topology: &topology,
        };
        nodes.resume(&mut baseline, booted_at, on_event)?;
        Ok(Self {
            lab,
            session,
            sandbox,
            took: begun.elapsed(),
            since: Instant::now(),
            worked_before: Duration::from_secs(record.worked_seconds),
            baseline,
            topology,
            template: None,
            _downloads,
            _lock: lock,
        })
    }

    /// Stops the nodes for a break, after recording what a resume has to bring back.
    ///
    /// # Errors
    /// The nodes can't be stopped.
    pub fn leave(&self) -> Result<(), Error> {
        let nodes = Nodes {
            sandbox: &self.sandbox,
            session: &self.session,
            topology: &self.topology,
        };
        if let Err(error) = nodes.leave(&self.lab, &self.baseline) {
            // The lab can still be resumed, as after a kill.
            tracing::debug!(%error, "could not record the lab's state");
        }
        Ok(self.sandbox.stop()?)
    }

    /// Stops the nodes and deletes the session. It stays locked meanwhile, so that a `stop` in
    /// another terminal waits.
    ///
    /// # Errors
    /// The nodes don't stop, or a file can't be deleted.
    pub fn delete(&self) -> Result<(), Error> {
        self.sandbox.stop()?;
        Ok(self.session.remove()?)
    }

    /// Reads all of the lab's state.
    ///
    /// # Errors
    /// The grader can't run.
    pub fn snapshot(&self) -> Result<Snapshot, Error> {
        let nodes = self.topology.addresses.keys();
        let sources = nodes.flat_map(|node| Area::ALL.map(|area| Source::new(area, node)));
        let dir = self.session.grader_dir();
        Ok(grade::snapshot(
            &self.sandbox,
            &dir,
            &self.topology,
            &sources.collect(),
        )?)
    }

    /// Grades the current state.
    ///
    /// # Errors
    /// The grader can't run, or the disk is full, which would make the grade misleading.
    pub fn check(&self, on_event: OnEvent<'_>) -> Result<Report, Error> {
        self.check_with(&Substitutes::default(), on_event)
    }

    /// Like [`Self::check`], but shows the grader `substitutes` in the place of stored objects.
    pub(crate) fn check_with(
        &self,
        substitutes: &Substitutes,
        on_event: OnEvent<'_>,
    ) -> Result<Report, Error> {
        disk::check_not_full(&self.session)?;
        let record = self.session.load()?;
        let costs = self
            .lab
            .tasks
            .iter()
            .map(|task| {
                let taken = record.hints.get(&task.id).copied().unwrap_or(0);
                (
                    task.id.clone(),
                    task.hints.iter().take(taken).map(|hint| hint.cost).sum(),
                )
            })
            .collect();
        let options = GradeOptions {
            hint_cost_percent: costs,
            substitutes: substitutes.clone(),
        };
        let mut report = grade::grade(
            &self.sandbox,
            &self.session.grader_dir(),
            &self.topology,
            &self.baseline,
            &self.lab,
            &options,
            &|name| on_event(Event::Checking(name.to_owned())),
        )?;
        if record.lab_sha256 != self.lab.sha256 {
            let before = &record.lab_sha256;
            report.remark =
                format!("another version of the lab (sha256 {before:.12}) set this run up");
        }
        report.helped = record.helped;
        tracing::debug!(report.earned_hundredths, lost = ?report.unsolved(), "graded");
        Ok(report)
    }

    /// Saves the grade in the session, records the attempt, and returns the student's progress.
    ///
    /// # Errors
    /// The session's record can't be read, or a file can't be written.
    pub(crate) fn save_grade(
        &self,
        report: &Report,
        on_event: OnEvent<'_>,
    ) -> Result<Progress, Error> {
        let mut record = self.session.load()?;
        let solved = report.solved();
        record.grade = Some(Grade {
            points: report.points,
            earned_hundredths: report.earned_hundredths,
            solved,
        });
        record.worked_seconds = self.worked().as_secs();
        for task in &report.tasks {
            if task.solved() {
                let after = record.solved_after.entry(task.id.clone());
                after.or_insert(record.worked_seconds);
            } else if task.failed() {
                record.solved_after.remove(&task.id);
            }
        }
        self.session.save(&record)?;
        let best = Best {
            points: report.points,
            earned_hundredths: report.earned_hundredths,
            solved,
            at: jiff::Timestamp::now().to_string(),
        };
        let has_hint = |id: &String| record.hints.get(id).is_some_and(|taken| *taken > 0);
        let hinted = report.tasks.iter().filter(|task| has_hint(&task.id));
        let attempt = Attempt {
            hinted_hundredths: hinted.map(|task| task.earned_hundredths).sum(),
            competencies: Vec::new(),
            started_at: record.started_at.clone(),
            seed: record.seed,
            worked_seconds: record.worked_seconds,
            helped: record.helped.clone(),
            result: best,
        };
        let on_moved = &mut |moved: MovedAside| on_event(Event::Warning(moved.to_string()));
        record_attempt(Kind::Lab, &self.lab.dir, attempt, on_moved)?;
        Ok(progress(&record))
    }

    /// Notes that the student has seen the solution for these values, as in an exam's report.
    ///
    /// # Errors
    /// The session's record can't be read or written.
    pub(super) fn mark_helped(&self) -> Result<(), Error> {
        let mut record = self.session.load()?;
        record.helped.clone_from(&record.tasks);
        Ok(self.session.save(&record)?)
    }

    /// Total time spent in the lab, excluding breaks.
    fn worked(&self) -> Duration {
        self.worked_before.saturating_add(self.since.elapsed())
    }

    /// The student's progress as of the last grade.
    ///
    /// # Errors
    /// The session's record can't be read.
    pub fn progress(&self) -> Result<Progress, Error> {
        Ok(self.progress_in(&self.session.load()?))
    }

    /// Like [`Self::progress`], for a record that is already loaded.
    pub(crate) fn progress_in(&self, record: &Record) -> Progress {
        Progress {
            worked: self.worked(),
            ..progress(record)
        }
    }

    /// The shell for a script, with the variables that the lab's text shows.
    pub fn script_shell(&self) -> Exec {
        let mut env = environment(&self.lab);
        env.retain(|(name, _)| self.lab.shown.contains(name));
        let mut exec = crate::script::shell::exec();
        exec.env.extend(env);
        exec
    }

    /// Starts over with the same values.
    ///
    /// # Errors
    /// As for [`Self::prepare`].
    pub(super) fn reset(mut self, on_event: OnEvent<'_>) -> Result<Self, Error> {
        let (session, record) = (self.session.clone(), self.session.load()?);
        let mut lab = grade::load_with(&record.lab_dir, record.seed, &record.given)?;
        // The retry of an exam's task has only some of the lab's tasks.
        if lab.sha256 == record.lab_sha256 {
            lab.tasks.retain(|task| record.tasks.contains(&task.id));
        }
        // The lab's author may have edited it meanwhile.
        let can_copy =
            self.template.is_some() && lab.sha256 == self.lab.sha256 && self.can_be_copied();
        let template = self.template.take().filter(|_| can_copy);
        self.sandbox.stop()?;
        drop(self);
        recovery::before_deleting(&session)?;
        let start = |source| {
            let overrides = record.overrides.clone();
            Self::prepare(source, lab.clone(), session.clone(), overrides, on_event)
        };
        let source = template.as_ref().and_then(Template::session_if_ready);
        let (mut next, template) = match start(source) {
            Err(error) if source.is_some() => {
                tracing::warn!(%error, "could not boot a copy; starting from scratch");
                (start(None)?, None)
            }
            started => (started?, template),
        };
        if !record.helped.is_empty() {
            // The student has seen the solution for these very values.
            let helped = record.helped.clone();
            session.save(&Record {
                helped,
                ..session.load()?
            })?;
        }
        if lab.reuse_setup && next.can_be_copied() {
            next.template = template.or_else(|| Template::spawn(&lab, &record.overrides));
        }
        Ok(next)
    }

    /// Whether a copy would equal this run. A template lacks the user's own images, and on some
    /// file systems a copy loses what the setup wrote to `/usr`.
    fn can_be_copied(&self) -> bool {
        let images = image::Store::new(self.session.images_dir()).list();
        images.is_ok_and(|images| images.is_empty()) && self.sandbox.keeps_usr()
    }
}

impl Drop for RunningLab {
    fn drop(&mut self) {
        if let Err(error) = self.leave() {
            tracing::error!(%error, "could not stop the nodes");
        }
    }
}

/// Adds to the student's progress. Does nothing in the temporary runs of `verify` and
/// `grade`.
///
/// # Errors
/// The file can't be written.
pub(crate) fn record_attempt(
    kind: Kind,
    source: &Path,
    attempt: Attempt,
    on_moved: &mut dyn FnMut(MovedAside),
) -> Result<(), Error> {
    if std::env::var_os(PARENT).is_some() {
        return Ok(());
    }
    progress::keep(&host::home()?, kind, source, attempt, on_moved)
}

fn progress(record: &Record) -> Progress {
    let solved = record.solved_after.iter();
    Progress {
        worked: Duration::from_secs(record.worked_seconds),
        solved_after: solved
            .map(|(task, seconds)| (task.clone(), Duration::from_secs(*seconds)))
            .collect(),
        earned_hundredths: record
            .grade
            .as_ref()
            .map_or(0, |grade| grade.earned_hundredths),
    }
}
