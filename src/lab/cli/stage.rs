//! A lab's life cycle: booting, setup, faults, grading and cleanup.

use std::{
    collections::BTreeMap,
    fs,
    net::Ipv4Addr,
    path::Path,
    time::{Duration, Instant},
};

use grade::{Facts, Report, exam::Scene};
use lab_format::{
    Lab, keep,
    progress::{self, Best, Kind},
    provision,
    session::{Engine, Grade, Lock, Record, Session},
};
use sandbox::{Fabric, FabricSpec};
use time::OffsetDateTime;

use crate::{
    args, breaking,
    error::Error,
    host::{Home, Needs, PARENT},
    looking::Looking,
    render::Pace,
    tools,
    waiting::{await_answer, await_cluster, set_up},
};

/// A running lab. Dropping it stops the nodes but keeps their files.
pub struct Stage {
    pub lab: Lab,
    pub session: Session,
    pub fabric: Fabric,
    /// How long it took until every node was Ready.
    pub ready_after: Duration,
    /// How long the whole start took, including setup and faults.
    pub took: Duration,
    /// When the lab became ready for the student.
    since: Instant,
    /// Time spent in the lab before it was resumed, excluding breaks.
    worked_before: Duration,
    facts: Facts,
    scene: Scene,
    _lock: Lock,
}

/// The directory that holds this user's sessions and results.
pub fn home() -> Result<std::path::PathBuf, Error> {
    Ok(Home::of_sessions()?.path)
}

/// The binaries to use instead of ours.
pub fn engine(args: &args::Engine) -> Engine {
    let named = [
        ("etcd", &args.etcd),
        ("etcdctl", &args.etcdctl),
        ("etcdutl", &args.etcdutl),
        ("kubectl", &args.kubectl),
    ];
    let given = named
        .into_iter()
        .filter_map(|(name, path)| Some((name.to_owned(), path.clone()?)));
    Engine {
        binaries: given.collect(),
    }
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

impl Stage {
    /// Starts a lab from scratch, deleting any earlier run of the session.
    ///
    /// # Errors
    /// This machine can't run the lab, or a setup step failed. Nothing is left running.
    pub fn prepare(lab: Lab, session: Session, engine: Engine) -> Result<Self, Error> {
        can_run(&lab)?;
        let home = Home::of_sessions()?;
        let lock = session.lock()?;
        session.clear()?;
        let left = session.clone();
        let prepared = home
            .has_room(Needs::of(lab.cluster))
            .map_err(Error::from)
            .and_then(|()| Self::build(lab, session, engine, lock));
        prepared.map_err(|error| {
            let full = home.is_not_full();
            // Don't leave a half-built lab behind. The original error is the one to report.
            let _ = left.remove();
            full.map_or_else(Error::from, |()| error)
        })
    }

    fn build(lab: Lab, session: Session, engine: Engine, lock: Lock) -> Result<Self, Error> {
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
        save(&session.grader_dir().join("fabric.json"), &spec)?;
        let scene = scene(&spec, &lab);
        let line = Looking::on_stderr("starting");
        line.at("the nodes");
        let fabric = boot(&spec, &session)?;
        line.at("the cluster");
        await_cluster(&fabric, &scene, &lab)?;
        let ready_after = begun.elapsed();
        for (at, setup) in lab.setup.iter().enumerate() {
            let step = format!("step {} of {} of the lab's setup", at + 1, lab.setup.len());
            line.at(&step);
            set_up(&fabric, setup, &step, environment(&lab))?;
        }
        line.at("recording the original state");
        let facts = grade::record_facts(&fabric, &session, &scene)?;
        save(&session.grader_dir().join("facts.json"), &facts)?;
        line.at("final preparations");
        let now = OffsetDateTime::now_utc().unix_timestamp();
        breaking::bring_about(&fabric, &lab.faults, now)?;
        record.ready = true;
        session.save(&record)?;
        Ok(Self {
            lab,
            session,
            fabric,
            ready_after,
            took: begun.elapsed(),
            since: Instant::now(),
            worked_before: Duration::ZERO,
            facts,
            scene,
            _lock: lock,
        })
    }

    /// Boots the nodes of an interrupted run from its files.
    ///
    /// # Errors
    /// There is no such run, it never finished starting, or it can't be booted.
    pub fn resume(session: Session) -> Result<Self, Error> {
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
        let mut spec: FabricSpec = load(&session.grader_dir().join("fabric.json"))?;
        provision::rebind(&mut spec, &session);
        let facts: Facts = load(&session.grader_dir().join("facts.json"))?;
        let scene = scene(&spec, &lab);
        // If the supervisor was killed, its fabric may still be shutting down.
        if let Some(leftover) = Fabric::attach(&session.fabric_dir())? {
            leftover.stop()?;
        }
        let fabric = boot(&spec, &session)?;
        if let Some(node) = &scene.control_plane {
            await_answer(&fabric, node)?;
        }
        let ready_after = begun.elapsed();
        Ok(Self {
            lab,
            session,
            fabric,
            ready_after,
            took: ready_after,
            since: Instant::now(),
            worked_before: Duration::from_secs(record.worked_seconds),
            facts,
            scene,
            _lock: lock,
        })
    }

    /// Grades the current state, calling `looking` with the name of each check as it starts.
    ///
    /// # Errors
    /// The grader can't run, or the disk is full, which would make the grade misleading.
    pub fn check(&self, looking: &dyn Fn(&str)) -> Result<Report, Error> {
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
            &self.fabric,
            &self.session,
            &self.scene,
            &self.facts,
            &self.lab,
            &costs,
            looking,
        )?;
        if record.lab_sha256 != self.lab.sha256 {
            let before = &record.lab_sha256;
            report.remark =
                format!("another version of the lab (sha256 {before:.12}) set this run up");
        }
        Ok(report)
    }

    /// Saves the grade in the session, updates the best result, and returns the student's progress.
    ///
    /// # Errors
    /// The session's record can't be read, or a file can't be written.
    pub fn remember(&self, report: &Report) -> Result<Pace, Error> {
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
        keep_best(Kind::Lab, &self.lab.dir, best)?;
        Ok(pace(&record))
    }

    /// Total time spent in the lab, excluding breaks.
    fn worked(&self) -> Duration {
        self.worked_before.saturating_add(self.since.elapsed())
    }

    /// The student's progress as of the last grade.
    ///
    /// # Errors
    /// The session's record can't be read.
    pub fn pace(&self) -> Result<Pace, Error> {
        let known = pace(&self.session.load()?);
        Ok(Pace {
            worked: self.worked(),
            ..known
        })
    }

    /// The lab's variables, as a script's environment.
    pub fn environment(&self) -> Vec<(String, String)> {
        environment(&self.lab)
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        if let Err(error) = self.fabric.stop() {
            eprintln!("kubedrill: {error}");
        }
    }
}

/// Saves a result if it is the best so far. Does nothing in the temporary runs of `verify` and
/// `grade`.
///
/// # Errors
/// The file can't be written.
pub fn keep_best(kind: Kind, source: &Path, result: Best) -> Result<(), Error> {
    if std::env::var_os(PARENT).is_some() {
        return Ok(());
    }
    progress::keep(&home()?, kind, source, result).map_err(|error| Error::Io {
        what: "save the best result of",
        path: source.into(),
        source: error,
    })
}

fn pace(record: &Record) -> Pace {
    let solved = record.solved_after.iter();
    Pace {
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
fn boot(spec: &FabricSpec, session: &Session) -> Result<Fabric, Error> {
    // These paths may come from saved state, and nodes can read what they lead to.
    for (_, path) in spec.nodes.iter().flat_map(|node| &node.binaries) {
        let unusable = |why| Error::Usage(format!("can't use {}: {why}", path.display()));
        args::program(&path.to_string_lossy()).map_err(unusable)?;
    }
    let path = session.images_dir();
    image::Store::new(&path)
        .create()
        .map_err(|error| Error::Io {
            what: "create",
            path,
            source: std::io::Error::other(error),
        })?;
    Ok(Fabric::start(spec)?)
}

fn environment(lab: &Lab) -> Vec<(String, String)> {
    lab.vars
        .iter()
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect()
}

fn scene(spec: &FabricSpec, lab: &Lab) -> Scene {
    let addresses: BTreeMap<String, Ipv4Addr> = spec
        .nodes
        .iter()
        .map(|node| (node.name.clone(), node.address))
        .collect();
    Scene {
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
    let text = keep::read(path, keep::MAX_STATE_BYTES).map_err(|source| Error::Io {
        what: "read",
        path: path.into(),
        source,
    })?;
    serde_json::from_slice(&text)
        .map_err(|error| Error::Failed(format!("{} is damaged: {error}", path.display())))
}
