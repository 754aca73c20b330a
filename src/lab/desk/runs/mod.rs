//! The labs and exams of a desk.
//!
//! The desk *owns* a run that it has started: a thread of its own keeps the nodes alive. Apart from
//! that, it uses every run through the run's socket, so one that a terminal owns works the same.

mod exam;
mod lab;
mod shells;
mod state;

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    panic::{AssertUnwindSafe, catch_unwind},
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use engine::{
    Error,
    course::catalog::{SearchPath, absolute},
    host::tools,
    run::control::{DrillSeries, StopReason},
    state::session::Session,
};
use lab_format::{Name, model::Tool, playground};
use parking_lot::Mutex;
use sandbox::Sandbox;
use tokio::sync::watch;

pub(crate) use self::exam::report;
use self::state::Seen;
use crate::{
    protocol::{Kind, Phase, RunId, Start},
    terminal::Terminal,
};

/// How often a thread looks whether what it waits for has happened.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Every run that has been asked about.
pub(crate) struct Runs {
    pub home: PathBuf,
    /// What `next` chooses from when it is typed in a drill.
    pub drills: Mutex<DrillSeries>,
    all: Mutex<BTreeMap<RunId, Arc<Run>>>,
    terminals_so_far: AtomicU64,
    is_closing: Arc<AtomicBool>,
}

/// A lab or an exam, in any phase.
pub(crate) struct Run {
    pub id: RunId,
    pub session: Session,
    /// Signals that what is known of it may have changed.
    pub changed: watch::Sender<()>,
    known: Mutex<Known>,
    /// Held while [`Known::seen`] is renewed, so that no older answer replaces a newer one.
    refreshing: Mutex<()>,
    is_desk_closing: Arc<AtomicBool>,
}

#[derive(Default)]
struct Known {
    /// `Some` while the desk owns the run.
    phase: Option<Phase>,
    stop_reason: Option<StopReason>,
    /// How it ended, until the page turns to something else.
    outcome: Option<RunEnd>,
    seen: Seen,
    checking: Option<String>,
    missing_tools: Vec<Tool>,
    terminals: Vec<Arc<Terminal>>,
}

#[derive(Debug, Clone)]
enum RunEnd {
    Next(Name),
    Finished,
    Failed(String),
}

impl Runs {
    pub(crate) fn new(home: PathBuf) -> Self {
        Self {
            home,
            drills: Mutex::default(),
            all: Mutex::default(),
            terminals_so_far: AtomicU64::new(0),
            is_closing: Arc::default(),
        }
    }

    pub(crate) fn get(&self, kind: Kind, name: &Name) -> Arc<Run> {
        let name = name.clone();
        let mut all = self.all.lock();
        let run = all.entry(RunId { kind, name }).or_insert_with_key(|id| {
            Arc::new(Run {
                id: id.clone(),
                session: match kind {
                    Kind::Lab => Session::at(&self.home, &id.name),
                    Kind::Exam => Session::for_exam(&self.home, &id.name),
                },
                changed: watch::Sender::new(()),
                known: Mutex::default(),
                refreshing: Mutex::default(),
                is_desk_closing: self.is_closing.clone(),
            })
        });
        run.clone()
    }

    fn list(&self) -> Vec<Arc<Run>> {
        self.all.lock().values().cloned().collect()
    }

    /// Starts the lab or exam of this name on the search path, or resumes it.
    pub(crate) fn start(self: &Arc<Self>, id: &RunId, start: Start) -> Result<(), Error> {
        match id.kind {
            Kind::Lab => self.start_lab(&id.name, Box::new(move |run| lab::plan(run, None, start))),
            Kind::Exam => self.start_exam(&id.name, move |run| exam::prepare(run, start)),
        }
    }

    /// Ends all terminals and all runs that the desk owns. Returns those that can be resumed.
    pub(crate) fn close(&self) -> Vec<RunId> {
        self.is_closing.store(true, Ordering::SeqCst);
        let mut owned = self.list();
        owned.retain(|run| run.is_owned());
        thread::scope(|scope| {
            for run in self.list() {
                scope.spawn(move || {
                    run.end(StopReason::Interrupt);
                    run.close_terminals();
                });
            }
        });
        owned.retain(|run| run.saved_at().is_some());
        owned.iter().map(|run| run.id.clone()).collect()
    }
}

impl Run {
    fn update<T>(&self, change: impl FnOnce(&mut Known) -> T) -> T {
        let result = change(&mut self.known.lock());
        self.changed.send_replace(());
        result
    }

    fn set_phase(&self, phase: Phase) {
        self.update(|known| known.phase = Some(phase));
    }

    fn is_owned(&self) -> bool {
        self.known.lock().phase.is_some()
    }

    /// Runs `work` on a thread that owns the run meanwhile. Does nothing if it is running.
    fn own(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> Result<Option<RunEnd>, Error> + Send + 'static,
    ) -> Result<(), Error> {
        let run = self.clone();
        let owner = move || {
            let ended = catch_unwind(AssertUnwindSafe(|| work(&run)));
            let ended = ended.unwrap_or_else(|_| Err(Error::Failed("kubedrill panicked".into())));
            run.close_terminals();
            run.update(|known| {
                let was_starting = matches!(known.phase.take(), Some(Phase::Starting { .. }));
                known.outcome = match ended {
                    Ok(outcome) => outcome,
                    // The start failed because it was cut short.
                    Err(_) if was_starting && known.stop_reason.is_some() => None,
                    Err(error) => Some(RunEnd::Failed(describe(&error))),
                };
                known.seen = run.seen_at_rest();
            });
        };
        self.update(|known| {
            if known.phase.is_none() && !self.is_desk_closing.load(Ordering::SeqCst) {
                let spawned = thread::Builder::new().spawn(owner);
                spawned.map_err(Error::io("start a thread for", self.id.name.as_str()))?;
                let step = "Preparing".into();
                known.phase = Some(Phase::Starting { step });
                (known.stop_reason, known.outcome, known.seen) = (None, None, Seen::Busy);
            }
            Ok(())
        })
    }

    /// Whether another process runs it.
    pub(crate) fn is_elsewhere(&self) -> bool {
        // Looking takes the session's lock for a moment, which must not keep an owner from it.
        let known = self.known.lock();
        known.phase.is_none() && self.session.is_running()
    }

    /// Has the owner end the run, and waits for that.
    fn end(&self, stop_reason: StopReason) {
        self.update(|known| known.stop_reason = Some(stop_reason));
        loop {
            let phase = self.known.lock().phase.clone();
            match (self.id.kind, phase) {
                (_, None) => return,
                (Kind::Lab, Some(Phase::Starting { .. })) => self.cut_setup_short(),
                (Kind::Exam, Some(Phase::Running { .. })) => {
                    // If it can't be reached, it is ending anyway.
                    let _ = engine::exam::send(&self.session, engine::exam::Request::Leave);
                }
                _ => {}
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Stops the nodes of a lab that was never ready. Its start then fails, and removes its files.
    fn cut_setup_short(&self) {
        if self.session.load().is_ok_and(|record| !record.ready)
            && let Ok(Some(sandbox)) = Sandbox::attach(&self.session.sandbox_dir())
        {
            let _ = sandbox.stop();
        }
    }

    /// Switches the nodes off, and keeps their files.
    pub(crate) fn leave(&self) -> Result<(), Error> {
        if self.is_elsewhere() {
            let name = &self.id.name;
            let message = format!("`{name}` was started in a terminal; leave it there");
            return Err(Error::Usage(message));
        }
        self.end(StopReason::Leave);
        Ok(())
    }

    /// Deletes the run.
    pub(crate) fn stop(&self) -> Result<(), Error> {
        if self.id.kind == Kind::Exam && (self.is_owned() || self.is_elsewhere()) {
            let message = "the exam is running; finish it or leave it first";
            return Err(Error::Usage(message.into()));
        }
        if self.is_elsewhere() {
            // Its owner deletes it.
            return self.ask(&engine::run::control::Request::Stop).map(drop);
        }
        self.end(StopReason::Delete);
        self.update(|known| {
            if self.session.dir().exists() {
                engine::run::recovery::before_deleting(&self.session)?;
                self.session.lock_and_remove()?;
            }
            (known.outcome, known.seen) = (None, Seen::Absent);
            Ok(())
        })
    }

    /// Forgets how the run has ended, once the page has shown it.
    pub(crate) fn forget_outcome(&self) {
        self.known.lock().outcome = None;
    }

    /// The lab's directory or the pack's file, on the search path.
    fn source(&self) -> Result<PathBuf, Error> {
        let (search_path, name) = (SearchPath::from_env(), &self.id.name);
        let (found, what) = match self.id.kind {
            Kind::Lab if name == playground::DEFAULT_NAME => return Ok(playground::dir(name)),
            Kind::Lab => (search_path.lab(name), "lab"),
            Kind::Exam => (search_path.pack(name), "exam"),
        };
        absolute(&found.ok_or_else(|| Error::Usage(format!("there is no {what} `{name}`")))?)
    }

    /// Finds out which programs the run needs and this machine lacks.
    pub(crate) fn note_missing_tools(&self) {
        let needed = || -> Result<Vec<Tool>, Error> {
            Ok(match self.id.kind {
                Kind::Lab => grade::load(&self.source()?, 0)?.tools,
                Kind::Exam => {
                    let items = grade::load_pack(&self.source()?)?.items.into_iter();
                    items.flat_map(|item| item.tools).collect()
                }
            })
        };
        let mut missing = tools::missing(&Tool::ALL);
        if !missing.is_empty() {
            // Starting it reports the error.
            let needed = needed().unwrap_or_default();
            missing.retain(|tool| needed.contains(tool));
        }
        self.update(|known| known.missing_tools = missing);
    }

    fn download_missing_tools(&self) -> Result<(), Error> {
        self.note_missing_tools();
        let missing = self.known.lock().missing_tools.clone();
        for tool in missing {
            let step = format!("Downloading {}", tool.name());
            self.set_phase(Phase::Starting { step });
            tools::fetch(tool)?;
        }
        self.update(|known| known.missing_tools.clear());
        Ok(())
    }
}

/// Reports trouble that stops nothing, in the terminal that runs the desk.
fn warn(text: &str) {
    let text = grade::verdict::escape_controls(text);
    // That terminal may be closed.
    let _ = writeln!(io::stderr(), "kubedrill: {text}");
}

/// The message of `error`, with the way to the details of a lab's mistakes.
fn describe(error: &Error) -> String {
    match error {
        Error::Load(lab_format::LoadError::Invalid(_)) => {
            format!("{error}; `kubedrill lint` shows the details")
        }
        _ => error.to_string(),
    }
}
