//! A lab's life cycle: booting, setup, faults, grading and cleanup.

use std::{
    collections::BTreeMap,
    fs,
    net::Ipv4Addr,
    os::unix::fs::PermissionsExt,
    path::Path,
    time::{Duration, Instant},
};

use grade::{Baseline, Report, runner::Topology};
use lab_format::{Lab, state_file};
use sandbox::{Exec, Sandbox, SandboxSpec};
use time::OffsetDateTime;

use crate::{
    Error, Event, OnEvent, StartStep,
    bootstrap::{await_api, await_cluster, set_up},
    faults,
    host::{self, Home, PARENT, Requirements},
    progress::{self, Attempt, Best, Kind},
    provision,
    session::{BinaryOverrides, Grade, Lock, Record, Session},
    tools,
    view::Progress,
};

/// A running lab. Dropping it stops the nodes but keeps their files.
pub struct RunningLab {
    pub lab: Lab,
    pub session: Session,
    pub sandbox: Sandbox,
    /// How long it took until every node was Ready.
    pub ready_after: Duration,
    /// How long the whole start took, including setup and faults.
    pub took: Duration,
    /// When the lab became ready for the student.
    since: Instant,
    /// Time spent in the lab before it was resumed, excluding breaks.
    worked_before: Duration,
    baseline: Baseline,
    topology: Topology,
    _lock: Lock,
}

/// Checks that this machine can run the lab, apart from free disk space and memory.
///
/// # Errors
/// Names what is missing.
pub fn can_run(lab: &Lab) -> Result<(), Error> {
    sandbox::preflight()?;
    if lab.cluster.awaits_addons {
        sandbox::check_kernel_features()?;
    }
    if lab.cluster.users && !sandbox::maps_users() {
        return Err(Error::NoUsers(format!("the lab {}", lab.id)));
    }
    let missing = tools::missed_by(tools::scripts(lab));
    if !missing.programs.is_empty() {
        let what = format!("the lab {}", lab.id);
        return Err(Error::NoTools { what, missing });
    }
    Ok(Home::of_sessions()?.fits()?)
}

impl RunningLab {
    /// Starts a lab from scratch, deleting any earlier run of the session.
    ///
    /// # Errors
    /// This machine can't run the lab, or a setup step failed. Nothing is left running.
    pub fn prepare(
        lab: Lab,
        session: Session,
        engine: BinaryOverrides,
        on_event: OnEvent<'_>,
    ) -> Result<Self, Error> {
        can_run(&lab)?;
        let home = Home::of_sessions()?;
        let lock = session.lock()?;
        session.clear()?;
        let left = session.clone();
        let prepared = home
            .has_room(Requirements::of(lab.cluster))
            .map_err(Error::from)
            .and_then(|()| Self::build(lab, session, engine, lock, on_event));
        prepared.map_err(|error| {
            let full = home.is_not_full();
            // Don't leave a half-built lab behind. The original error is the one to report.
            let _ = left.remove();
            full.map_or_else(Error::from, |()| error)
        })
    }

    fn build(
        lab: Lab,
        session: Session,
        engine: BinaryOverrides,
        lock: Lock,
        on_event: OnEvent<'_>,
    ) -> Result<Self, Error> {
        let begun = Instant::now();
        let mut record = Record {
            lab_dir: lab.dir.clone(),
            lab: lab.id.clone(),
            lab_sha256: lab.sha256.clone(),
            title: lab.title.clone(),
            seed: lab.seed,
            given: lab.given.clone(),
            started_at: jiff_now(),
            engine,
            ready: false,
            tasks: lab.tasks.iter().map(|task| task.id.clone()).collect(),
            hints: BTreeMap::new(),
            grade: None,
            worked_seconds: 0,
            solved_after: BTreeMap::new(),
        };
        session.create(&record)?;
        let spec = provision::nodes(&lab, &session, &record.engine, OffsetDateTime::now_utc())?;
        save(&session.grader_dir().join("sandbox.json"), &spec)?;
        let topology = topology(&spec, &lab);
        let reach = |step| {
            tracing::debug!(lab = %lab.id, lab.seed, ?step, elapsed = ?begun.elapsed(), "starting");
            on_event(Event::Starting(step));
        };
        reach(StartStep::Nodes);
        let sandbox = boot(&spec, &session)?;
        reach(StartStep::Cluster);
        await_cluster(&sandbox, &topology, &lab)?;
        let ready_after = begun.elapsed();
        for (at, setup) in lab.setup.iter().enumerate() {
            let (number, total) = (at + 1, lab.setup.len());
            reach(StartStep::Setup { number, total });
            let step = format!("step {number} of {total} of the lab's setup");
            set_up(&sandbox, setup, &step, environment(&lab))?;
        }
        reach(StartStep::Baseline);
        let baseline = grade::record_baseline(&sandbox, &session.grader_dir(), &topology)?;
        save(&session.grader_dir().join("facts.json"), &baseline)?;
        reach(StartStep::Faults);
        let now = OffsetDateTime::now_utc().unix_timestamp();
        faults::inject(&sandbox, &lab.faults, now)?;
        record.ready = true;
        session.save(&record)?;
        Ok(Self {
            lab,
            session,
            sandbox,
            ready_after,
            took: begun.elapsed(),
            since: Instant::now(),
            worked_before: Duration::ZERO,
            baseline,
            topology,
            _lock: lock,
        })
    }

    /// Boots the nodes of an interrupted run from its files.
    ///
    /// # Errors
    /// There is no such run, it never finished starting, or it can't be booted.
    pub fn resume(session: Session, on_event: OnEvent<'_>) -> Result<Self, Error> {
        sandbox::preflight()?;
        let home = Home::of_sessions()?;
        home.fits()?;
        home.is_not_full()?;
        let begun = Instant::now();
        let record = session.load()?;
        let lock = session.lock()?;
        let mut lab = grade::load_with(&record.lab_dir, record.seed, &record.given)?;
        lab.tasks
            .retain(|task| record.tasks.is_empty() || record.tasks.contains(&task.id));
        if lab.tasks.is_empty() {
            let message = format!("the tasks of `{}` have changed; use --again", lab.id);
            return Err(Error::Usage(message));
        }
        session.require_no_links()?;
        let mut spec: SandboxSpec = load(&session.grader_dir().join("sandbox.json"))?;
        provision::rebind(&mut spec, &session);
        let baseline: Baseline = load(&session.grader_dir().join("facts.json"))?;
        let topology = topology(&spec, &lab);
        // If the supervisor was killed, its sandbox may still be shutting down.
        if let Some(leftover) = Sandbox::attach(&session.sandbox_dir())? {
            leftover.stop()?;
        }
        let sandbox = boot(&spec, &session)?;
        if let Some(node) = &topology.control_plane {
            await_api(&sandbox, node, on_event)?;
        }
        let ready_after = begun.elapsed();
        Ok(Self {
            lab,
            session,
            sandbox,
            ready_after,
            took: ready_after,
            since: Instant::now(),
            worked_before: Duration::from_secs(record.worked_seconds),
            baseline,
            topology,
            _lock: lock,
        })
    }

    /// Grades the current state.
    ///
    /// # Errors
    /// The grader can't run, or the disk is full, which would make the grade misleading.
    pub fn check(&self, on_event: OnEvent<'_>) -> Result<Report, Error> {
        Home::of_sessions()?.is_not_full()?;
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
        let mut report = grade::grade(
            &self.sandbox,
            &self.session.grader_dir(),
            &self.topology,
            &self.baseline,
            &self.lab,
            &costs,
            &|name| on_event(Event::Checking(name.to_owned())),
        )?;
        if record.lab_sha256 != self.lab.sha256 {
            let before = &record.lab_sha256;
            report.remark =
                format!("another version of the lab (sha256 {before:.12}) set this run up");
        }
        tracing::debug!(report.earned_hundredths, lost = ?report.unsolved(), "graded");
        Ok(report)
    }

    /// Saves the grade in the session, records the attempt, and returns the student's progress.
    ///
    /// # Errors
    /// The session's record can't be read, or a file can't be written.
    pub fn remember(&self, report: &Report) -> Result<Progress, Error> {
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
            at: jiff_now(),
        };
        let attempt = Attempt {
            started_at: record.started_at.clone(),
            seed: record.seed,
            worked_seconds: record.worked_seconds,
            result: best,
        };
        record_attempt(Kind::Lab, &self.lab.dir, attempt)?;
        Ok(progress(&record))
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
        let known = progress(&self.session.load()?);
        Ok(Progress {
            worked: self.worked(),
            ..known
        })
    }

    /// A shell that reads a script from its standard input, with the lab's variables.
    pub fn script_shell(&self) -> Exec {
        Exec {
            env: environment(&self.lab),
            ..Exec::new(["bash", "-s"])
        }
    }

    /// Starts over with the same values.
    ///
    /// # Errors
    /// As for [`Self::prepare`].
    pub fn reset(self, on_event: OnEvent<'_>) -> Result<Self, Error> {
        let (session, record) = (self.session.clone(), self.session.load()?);
        let lab = grade::load_with(&record.lab_dir, record.seed, &record.given)?;
        drop(self);
        Self::prepare(lab, session, record.engine, on_event)
    }
}

impl Drop for RunningLab {
    fn drop(&mut self) {
        if let Err(error) = self.sandbox.stop() {
            tracing::error!(%error, "could not stop the nodes");
        }
    }
}

/// Adds to the student's progress. Does nothing in the temporary runs of `verify` and
/// `grade`.
///
/// # Errors
/// The file can't be written.
pub fn record_attempt(kind: Kind, source: &Path, attempt: Attempt) -> Result<(), Error> {
    if std::env::var_os(PARENT).is_some() {
        return Ok(());
    }
    progress::keep(&host::home()?, kind, source, attempt).map_err(|error| Error::Io {
        what: "save the result of",
        path: source.into(),
        source: error,
    })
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

/// Boots the nodes. They mount the image store, which the user may not have yet, or may have deleted.
fn boot(spec: &SandboxSpec, session: &Session) -> Result<Sandbox, Error> {
    // These paths may come from saved state, and nodes can read what they lead to.
    for (_, path) in spec.nodes.iter().flat_map(|node| &node.binaries) {
        let is_program =
            |found: fs::Metadata| found.is_file() && found.permissions().mode() & 0o111 != 0;
        if !fs::metadata(path).is_ok_and(is_program) {
            return Err(Error::Usage(format!(
                "{} is not an executable file",
                path.display()
            )));
        }
    }
    let path = session.images_dir();
    image::Store::new(&path)
        .create()
        .map_err(|error| Error::Io {
            what: "create",
            path,
            source: std::io::Error::other(error),
        })?;
    Ok(Sandbox::start(spec)?)
}

fn environment(lab: &Lab) -> Vec<(String, String)> {
    lab.vars
        .iter()
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect()
}

fn topology(spec: &SandboxSpec, lab: &Lab) -> Topology {
    let addresses: BTreeMap<String, Ipv4Addr> = spec
        .nodes
        .iter()
        .map(|node| (node.name.clone(), node.address))
        .collect();
    Topology {
        addresses,
        control_plane: lab.cluster.control_plane_names().into_iter().next(),
        members: lab.cluster.member_names(),
    }
}

fn jiff_now() -> String {
    jiff::Timestamp::now().to_string()
}

fn save<T: serde::Serialize>(path: &Path, value: &T) -> Result<(), Error> {
    let text = serde_json::to_vec(value).map_err(|error| Error::Failed(error.to_string()))?;
    fs::write(path, text).map_err(|source| Error::Io {
        what: "write",
        path: path.into(),
        source,
    })
}

fn load<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, Error> {
    let text = state_file::read(path, state_file::MAX_STATE_BYTES).map_err(|source| Error::Io {
        what: "read",
        path: path.into(),
        source,
    })?;
    serde_json::from_slice(&text)
        .map_err(|error| Error::Failed(format!("{} is damaged: {error}", path.display())))
}
