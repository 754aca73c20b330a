//! Prepares a lab once, so that `verify`, `grade` and `reset` can boot copies of it.
//!
//! A template is a session whose nodes were stopped after the setup, before the baseline and the
//! faults. A child process creates it in a temporary home directory and removes it again, also if
//! its parent is killed.

use std::{
    fs::File,
    io::{self, BufRead, BufReader},
    process::Child,
    sync::{Arc, OnceLock, mpsc},
    thread::{self, JoinHandle},
};

use lab_format::Lab;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use sandbox::SandboxSpec;
use time::OffsetDateTime;

use crate::{
    Error,
    run::{
        boot::{Starting, can_run, in_empty_session, start_cluster},
        isolated::{self, Job, TemporaryHome},
        provision,
        request::LabRequest,
        setup::run_setup_steps,
    },
    state::{
        self, load,
        session::{BinaryOverrides, Record, Session},
    },
};

/// The fewest runs for which a template saves more than it costs.
pub(crate) const MIN_RUNS: usize = 4;

/// What a node knows about containers that have run, relative to its root.
const CONTAINER_STATE: [&str; 4] = [
    "var/lib/cni",
    "var/lib/containerd/io.containerd.grpc.v1.cri",
    "var/log/containers",
    "var/log/pods",
];

/// The template's session; `None` if this machine can't keep one. The error is a message.
type Prepared = Result<Option<Session>, String>;

/// A template that is being prepared, or is ready. Dropping it deletes it.
pub(crate) struct Template {
    outcome: Arc<OnceLock<Prepared>>,
    /// The thread that owns the child, and the channel that tells it to end the child.
    owner: Option<(JoinHandle<()>, mpsc::Sender<()>)>,
}

impl Template {
    /// Starts preparing `lab` in the background; `None` if the lab doesn't allow copies.
    pub(crate) fn spawn(lab: &Lab, overrides: &BinaryOverrides) -> Option<Self> {
        if !lab.reuse_setup {
            return None;
        }
        let outcome = Arc::new(OnceLock::new());
        let (drop_sender, dropped) = mpsc::channel();
        let (lab, overrides, result) = (lab.clone(), overrides.clone(), Arc::clone(&outcome));
        // The child's parent-death signal belongs to the thread that starts it, so that thread must
        // live as long as the template.
        let thread = thread::spawn(move || {
            if let Err(error) = own_child(&lab, &overrides, &result, &dropped) {
                let _ = result.set(Err(error.to_string()));
            }
        });
        let owner = Some((thread, drop_sender));
        Some(Self { outcome, owner })
    }

    /// Waits for the template. `None` if this machine can't keep one.
    pub(crate) fn session(&self) -> Result<Option<&Session>, Error> {
        match self.outcome.wait() {
            Ok(session) => Ok(session.as_ref()),
            Err(message) => Err(Error::Failed(message.clone())),
        }
    }

    /// `None` while it is being prepared, or if that failed.
    pub(crate) fn session_if_ready(&self) -> Option<&Session> {
        self.outcome.get()?.as_ref().ok()?.as_ref()
    }
}

impl Drop for Template {
    fn drop(&mut self) {
        if let Some((thread, drop_sender)) = self.owner.take() {
            drop(drop_sender);
            let _ = thread.join();
        }
    }
}

/// Starts the child, stores its outcome, and ends it when `dropped` is closed.
fn own_child(
    lab: &Lab,
    overrides: &BinaryOverrides,
    outcome: &OnceLock<Prepared>,
    dropped: &mpsc::Receiver<()>,
) -> Result<(), Error> {
    let io_error = Error::io("prepare a copy of", &lab.dir);
    let home = TemporaryHome::new()?;
    let session = Session::at(home.path(), &lab.id);
    let log = tempfile::tempfile().map_err(io_error)?;
    let job = Job::Template(LabRequest::same_as(lab, overrides));
    let mut child = job.spawn(&[], &home, &log).map_err(io_error)?;
    let stdout = child.stdout.take();
    thread::scope(|scope| {
        scope.spawn(|| outcome.get_or_init(|| read_outcome(stdout, log, session)));
        let _ = dropped.recv();
        terminate(&mut child)
    })
    .map_err(io_error)
}

/// The child prints what [`make`] returned, or exits with an error message.
fn read_outcome(stdout: Option<impl io::Read>, mut log: File, session: Session) -> Prepared {
    let line = stdout.and_then(|stdout| BufReader::new(stdout).lines().next());
    match line.and_then(|line| line.ok()?.parse::<bool>().ok()) {
        Some(is_usable) => Ok(is_usable.then_some(session)),
        None => Err(format!(
            "could not prepare the lab for `reuse_setup`\n{}",
            isolated::quoted(&isolated::transcript(&mut log).unwrap_or_default())
        )),
    }
}

fn terminate(child: &mut Child) -> io::Result<()> {
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGTERM)?;
    child.wait().map(drop)
}

/// Turns `session` into a template of `lab`. Returns whether it is usable: on some file systems,
/// copies would lack what the setup wrote to `/usr`.
///
/// # Errors
/// As for [`super::request::Plan::start`].
pub fn make(lab: &Lab, session: &Session, overrides: BinaryOverrides) -> Result<bool, Error> {
    can_run(lab)?;
    in_empty_session(session, lab.cluster, |_lock| {
        session.create(&Record::new(lab, overrides.clone()))?;
        let spec = provision::nodes(lab, session, &overrides, OffsetDateTime::now_utc())?;
        let _downloads = super::downloads::serve(lab, session)?;
        let (sandbox, topology) = start_cluster(lab, session, &spec, false, &|_| ())?;
        if !sandbox.keeps_usr() {
            return Ok(false);
        }
        run_setup_steps(&sandbox, lab, &|_| ())?;
        let starting = Starting {
            sandbox: &sandbox,
            topology: &topology,
            cluster: lab.cluster,
        };
        starting.prepare_copy()?;
        sandbox.stop()?;
        for node in &spec.nodes {
            let root = sandbox.node_root(&node.name);
            let real_root = root.canonicalize().unwrap_or(root);
            for path in CONTAINER_STATE.map(|relative| real_root.join(relative)) {
                // The setup may have put a link on the way, which would lead out of the node.
                if path.canonicalize().is_ok_and(|real| real == path) {
                    sandbox::remove_as_owner(&path)?;
                }
            }
        }
        Ok(true)
    })
}

/// Copies the nodes and the grader's certificates into the new `session`, and returns the nodes'
/// specification.
pub(crate) fn copy(
    template: &Session,
    session: &Session,
    record: &Record,
) -> Result<SandboxSpec, Error> {
    let made_for = template.load()?;
    if (&made_for.lab_sha256, made_for.seed, &made_for.given)
        != (&record.lab_sha256, record.seed, &record.given)
    {
        let message = format!("the lab `{}` changed after it was prepared", record.lab);
        return Err(Error::Failed(message));
    }
    for name in grade::runner::CERTIFICATE_FILES {
        let pem = state::read(&template.grader_dir().join(name))?;
        session.write_file(&session.grader_dir().join(name), &pem)?;
    }
    sandbox::copy_session(&template.sandbox_dir(), &session.sandbox_dir())?;
    let mut spec = load(&template.spec_path())?;
    provision::rebind(&mut spec, session);
    Ok(spec)
}
