//! Exams: a pack's labs against one clock, graded at the end.
//!
//! The candidate's shells run on `base`, a machine without a cluster. Each lab is a host that `ssh`
//! boots at first use. [`Exam::run`] needs no terminal: front ends use [`send`] and [`shell`].

mod base;
mod clock;
mod grading;
mod host;
mod labs;
mod report;
mod server;
mod ssh;

use std::{
    io,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    thread,
};

pub use base::{RESTORE_TERMINAL, script_shell, shell};
pub use host::host_name;
use lab_format::{
    Lab, Name, Pack,
    pack::{Item, Replacements},
};
pub use report::{DomainReport, Report, Retry, TaskReport};
pub use server::send;

pub use crate::state::exam::{
    ExamState, Options,
    view::{Ending, Event, ExamView, Request, Shown, TaskView, minutes},
    work::TypedCommand,
};
use crate::{
    Error,
    host::{Home, Requirements, tools},
    run::{boot::can_run, disk, recovery, suspend},
    state::{
        exam::TaskState,
        session::{Lock, Session},
    },
};
use host::Host;

/// An exam in progress. It holds the lock of the exam's session.
pub struct Exam {
    /// With the labs that the seed has drawn.
    pack: Pack,
    session: Session,
    /// One for each of the pack's items.
    hosts: Vec<Host>,
    has_users: bool,
    state: Mutex<ExamState>,
    /// Signals a new ending or time limit in `state`.
    changed: Condvar,
    _lock: Lock,
}

impl Exam {
    /// Draws the labs and starts the clock, deleting any unfinished attempt.
    ///
    /// # Errors
    /// The exam can't run on this machine, which the candidate must learn before the clock starts.
    pub fn begin(pack: &Pack, options: Options) -> Result<Self, Error> {
        let (seed, may_replace) = (options.seed, options.may_replace);
        let has_tools = |item: &Item| tools::missing(&item.tools).is_empty();
        let replacements = match may_replace {
            true => pack.replacements(seed, &has_tools),
            false => Replacements::new(),
        };
        let pack = pack.drawn_with(seed, &replacements);
        let is_drawn = |lab: &Name| pack.items.iter().any(|item| item.lab == *lab);
        if let Some(lab) = options.given.keys().find(|lab| !is_drawn(lab)) {
            return Err(Error::Usage(format!(
                "--set names the lab `{lab}`, which the seed {seed} doesn't draw"
            )));
        }
        let home = Home::for_sessions()?;
        let session = Session::for_exam(&home.path, &pack.id);
        let load = |item: &Item| labs::load(item, &item.dir, seed, &options.given);
        let labs: Vec<Lab> = pack.items.iter().map(load).collect::<Result<_, _>>()?;
        let needs = requirements(&pack, &labs).map_err(|error| match error {
            Error::Tool(tools::ToolError::Missing { lab, tool }) if !may_replace => {
                Error::NoAssignmentTool { lab, tool }
            }
            other => other,
        })?;
        recovery::before_deleting(&session)?;
        let lock = session.lock()?;
        session.clear()?;
        if let Err(lack) = home.check_room(needs) {
            session.remove()?;
            return Err(lack.into());
        }
        let labs = labs.into_iter().map(|lab| labs::copy(lab, &session));
        let labs = labs.collect::<Result<_, _>>()?;
        let state = ExamState::new(&pack, options, replacements);
        state.save(&session)?;
        Self::new(pack, labs, session, state, lock)
    }

    /// Continues an unfinished attempt with the labs that it began with. Its clock has kept running.
    ///
    /// # Errors
    /// The disk is full, or one of those labs is lost. The attempt is kept.
    pub fn resume(session: Session, mut state: ExamState) -> Result<Self, Error> {
        let lock = session.lock()?;
        session.require_no_links()?;
        disk::check_not_full(&session)?;
        let pack = state.pack(&session.name);
        let pack = pack.map_or_else(|| labs::draw_again(&session, &state), Ok)?;
        let load = |item| labs::load_copy(item, &session, &state);
        let labs = pack.items.iter().map(load).collect::<Result<_, _>>()?;
        state.set_pack(&pack);
        state.save(&session)?;
        Self::new(pack, labs, session, state, lock)
    }

    fn new(
        pack: Pack,
        labs: Vec<Lab>,
        session: Session,
        state: ExamState,
        lock: Lock,
    ) -> Result<Self, Error> {
        let hosts = labs.into_iter().enumerate();
        let hosts = hosts.map(|(index, lab)| Host::new(index, lab, &session, &state.overrides));
        Ok(Self {
            hosts: hosts.collect::<Result<_, _>>()?,
            has_users: sandbox::maps_users(),
            pack,
            session,
            state: Mutex::new(state),
            changed: Condvar::new(),
            _lock: lock,
        })
    }

    /// What [`send`] and [`shell`] need.
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// The labs that were replaced or left out because their tools are missing.
    pub fn replacements(&self) -> Replacements {
        self.state().replacements.clone()
    }

    /// Runs the exam until it ends. Then grades it, saves the report and the result, and deletes the
    /// session. Returns `None` if the candidate has only left for a break, or if a signal has
    /// interrupted the grading, which then continues when the exam is resumed.
    ///
    /// # Errors
    /// `base` can't be started, or a file can't be written. The exam can then be resumed.
    pub fn run(self, on_event: &(dyn Fn(Event) + Sync)) -> Result<Option<Report>, Error> {
        let ending = self.state().ending();
        let ending = match ending {
            Some(ending) => ending,
            None => self.open(on_event)?,
        };
        let saved = self.state().save(&self.session);
        disk::check_not_full(&self.session)?;
        saved?;
        on_event(Event::Ended(ending));
        if ending == Ending::Left {
            return Ok(None);
        }
        self.grade_hosts(on_event)?;
        if suspend::is_interrupted() {
            return Ok(None);
        }
        let report = self.conclude(ending, on_event)?;
        self.session.remove()?;
        Ok(Some(report))
    }

    /// Lets the candidate work. When it returns, no shell is left.
    fn open(&self, on_event: &(dyn Fn(Event) + Sync)) -> Result<Ending, Error> {
        let base = base::boot(&self.session, self.has_users)?;
        let deadline = self.state().deadline();
        clock::publish(&self.session, deadline)?;
        let failed = Error::io("listen in", self.session.dir());
        // Dropping `open` ends the threads that listen, also after an error.
        let (closed, open) = io::pipe().map_err(failed)?;
        thread::scope(|scope| {
            let server = server::Server {
                exam: self,
                scope,
                closed: &closed,
            };
            server.serve_base()?;
            on_event(Event::Opened);
            let ending = self.keep_time(&base, on_event);
            drop(open);
            // Each `ssh` ends with `base`, and takes its shell on the host along.
            base.stop()?;
            Ok(ending)
        })
    }

    fn state(&self) -> MutexGuard<'_, ExamState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the state and saves it. A failure to save must not keep the candidate from working;
    /// it is reported at the end.
    fn update<T>(&self, change: impl FnOnce(&mut ExamState) -> T) -> T {
        let mut state = self.state();
        let result = change(&mut state);
        if let Err(error) = state.save(&self.session) {
            tracing::debug!(%error, "could not save the exam");
        }
        self.changed.notify_all();
        result
    }

    fn view(&self) -> ExamView {
        let state = self.state();
        let task = |((host, item), task): ((&Host, &Item), &TaskState)| TaskView {
            number: host.index + 1,
            host: host.name().to_owned(),
            weight: item.weight,
            text: host.text(),
            docs: host.docs(),
            flagged: task.flagged,
            visited: !task.visits.is_empty(),
        };
        let tasks = self.hosts.iter().zip(&self.pack.items).zip(&state.tasks);
        ExamView {
            title: self.pack.title.clone(),
            intro: self.pack.intro.clone(),
            seed: state.seed,
            minutes: self.pack.minutes,
            pass_percent: self.pack.pass,
            seconds_left: state.seconds_left(),
            has_users: self.has_users,
            tasks: tasks.map(task).collect(),
            ending: state.ending(),
        }
    }
}

/// The resources that all hosts need together. Fails if one can't run on this machine.
fn requirements(pack: &Pack, labs: &[Lab]) -> Result<Requirements, Error> {
    let (mut sum, mut without_users) = (Requirements::default(), Vec::new());
    for lab in labs {
        match can_run(lab) {
            Err(Error::NoUsers(_)) => without_users.push(format!("`{}`", lab.id)),
            other => other?,
        }
        let needs = Requirements::for_cluster(lab.cluster);
        sum.bytes += needs.bytes;
        sum.files += needs.files;
        sum.memory_bytes += needs.memory_bytes;
    }
    if without_users.is_empty() {
        return Ok(sum);
    }
    let labs = without_users.join(", ");
    Err(Error::NoUsers(format!(
        "the exam `{}` (in {labs})",
        pack.id
    )))
}
