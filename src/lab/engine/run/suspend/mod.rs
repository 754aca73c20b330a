//! Leaving a lab and resuming it, without changing its grade.
//!
//! Each node keeps a note of its own units and servers. The grader keeps a checkpoint of the cluster,
//! which exists from leaving until the resumed lab has settled.

use std::{
    fs,
    sync::{
        Arc, LazyLock, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, SystemTime},
};

use grade::{Baseline, suspend::Checkpoint, topology::Topology};
use lab_format::Lab;
use sandbox::{Exec, Sandbox};

use crate::{
    Error, Event, OnEvent,
    event::notify_if_slow,
    host::Home,
    run::{
        boot::{await_api, topology},
        setup::run_step,
    },
    state::{self, load, session::Session},
};

/// The time limit of a script on a node, which the student may have broken.
const SCRIPT_SECONDS: u32 = 30;

/// A resume that takes longer than this is explained.
const QUIET_WAIT: Duration = Duration::from_secs(5);

/// A front end has its signal handlers set this when a signal is about to end the process.
pub static INTERRUPTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Whether a signal is ending the process. Ctrl-C also kills its children, so what they have
/// reported since then can't be trusted.
pub fn is_interrupted() -> bool {
    INTERRUPTED.load(Ordering::SeqCst)
}

/// Never returns if a signal is ending the process, so that nothing is graded or saved meanwhile.
pub(crate) fn yield_to_signal() {
    while is_interrupted() {
        thread::park();
    }
}

/// A lab's running nodes, and its files.
pub(crate) struct Nodes<'a> {
    pub sandbox: &'a Sandbox,
    pub session: &'a Session,
    pub topology: &'a Topology,
}

impl Nodes<'_> {
    /// Records what works, right before the nodes are stopped.
    pub(crate) fn leave(&self, lab: &Lab, baseline: &Baseline) -> Result<(), Error> {
        // A signal's handler and the main thread may both get here.
        static LEAVING: Mutex<()> = Mutex::new(());
        let _leaving = LEAVING.lock().unwrap_or_else(PoisonError::into_inner);
        let path = self.session.checkpoint_path();
        // A lab that is left while it settles is still in its previous break.
        if !self.sandbox.is_running() || path.exists() {
            return Ok(());
        }
        // What a full disk has stopped must come back, so the lab then resumes as after a kill.
        Home::for_sessions()?.check_not_full()?;
        self.on_each_node(include_str!("leave.sh"), |_| Vec::new());
        let dir = self.session.grader_dir();
        let left = grade::runner::leave(self.sandbox, &dir, self.topology, baseline, lab)?;
        Ok(self.session.save_file(&path, &left)?)
    }

    /// After booting: brings back what worked on leaving, and adds the break to `baseline`.
    pub(crate) fn resume(
        &self,
        baseline: &mut Baseline,
        booted_at: SystemTime,
        on_event: OnEvent<'_>,
    ) -> Result<(), Error> {
        let path = self.session.checkpoint_path();
        // There is none if kubedrill was killed.
        let left: Option<Checkpoint> = state::load_or_move_aside(&path, &mut |moved| {
            on_event(Event::Warning(moved.to_string()))
        })?;
        if let (None, Some(node)) = (&left, self.topology.control_plane(self.sandbox)) {
            await_api(self.sandbox, node, on_event);
        }
        baseline.suspensions = notify_if_slow(QUIET_WAIT, Event::Settling, on_event, || {
            self.on_each_node(include_str!("resume.sh"), |node| {
                let lacks_leader = left.as_ref().is_some_and(|left| left.lacks_leader(node));
                vec![("LACKS_LEADER".into(), lacks_leader.to_string())]
            });
            let dir = self.session.grader_dir();
            grade::runner::resume(self.sandbox, &dir, self.topology, baseline, left, booted_at)
        })?;
        self.session
            .save_file(&self.session.baseline_path(), baseline)?;
        // From here on, a reboot is the student's own.
        self.on_each_node("rm -rf $saved", |_| Vec::new());
        match fs::remove_file(&path) {
            Err(error) if path.exists() => Err(Error::io("remove", &path)(error)),
            _ => Ok(()),
        }
    }

    /// Runs a script on all nodes at once. One that is off, shutting down or broken just boots as
    /// usual.
    fn on_each_node(&self, script: &str, env: impl Fn(&str) -> Vec<(String, String)>) {
        thread::scope(|scope| {
            for node in self.topology.addresses.keys() {
                let boot = self.sandbox.boot(node).ok().flatten();
                if boot.is_none_or(|boot| boot.is_shutting_down()) {
                    continue;
                }
                let exec = Exec {
                    env: env(node),
                    ..Exec::bash([include_str!("common.sh"), script].concat())
                };
                scope.spawn(move || {
                    let ran = run_step(self.sandbox, node, "a break", &exec, "", SCRIPT_SECONDS);
                    if let Err(error) = ran {
                        tracing::debug!(node, %error, "a node's state is not kept across the break");
                    }
                });
            }
        });
    }
}

/// Prepares the lab in `session` for a break, when a signal is about to end the process that runs
/// it. Does nothing unless it is running and ready.
pub fn before_interruption(session: &Session) {
    let leave = || -> Result<(), Error> {
        let record = session.load()?;
        let sandbox = Sandbox::attach(&session.sandbox_dir())?;
        let Some(sandbox) = sandbox.filter(|_| record.ready) else {
            return Ok(());
        };
        let lab = grade::load_with(&record.lab_dir, record.seed, &record.given)?;
        let nodes = Nodes {
            sandbox: &sandbox,
            session,
            topology: &topology(&load(&session.spec_path())?, &lab),
        };
        nodes.leave(&lab, &load(&session.baseline_path())?)
    };
    if let Err(error) = leave() {
        tracing::debug!(%error, "could not record the lab's state");
    }
}
