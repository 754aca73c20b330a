//! `sandbox-supervisor`, the host process that supervises a sandbox.
//!
//! Its standard input is a socket to the process that started it. It reads the specification there
//! and writes one answer. When the socket closes, it stops the sandbox.

use std::fs;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use nix::fcntl::{Flock, FlockArg};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::CloneFlags;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};

use super::protocol::{Command, Event, Link};
use super::state::{self, NodeEntry, State};
use crate::error::{Context as _, Error, Result};
use crate::ids::IdMap;
use crate::node::EnableUnit;
use crate::owner::{Peers, give_to_lab_root};
use crate::process::Process;
use crate::spec::SandboxSpec;
use crate::{cgroup, sys};

/// A request to the supervisor: one line of JSON per connection.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Boot or reboot a node.
    Reboot(String),
    /// Kill a node.
    Kill(String),
    /// Answer once the nodes that have ended are noted, or booted again.
    Settle,
    /// End the sandbox.
    Stop,
}

/// The answer, one line of JSON.
pub(super) type Response = std::result::Result<(), String>;

/// How long to wait for the session's previous sandbox to release the lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);
/// On a busy host, seconds can pass between a client's connection and its request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

struct Supervisor {
    spec: SandboxSpec,
    state: State,
    link: Link,
    child: Pid,
    lifeline: UnixStream,
    listener: UnixListener,
    /// The client that is waiting for the current order to finish.
    waiting: Option<UnixStream>,
    /// Whether all nodes have booted. The state file isn't written until then.
    started: bool,
}

/// The `sandbox-supervisor` program.
pub(crate) fn run(enable_unit: EnableUnit) -> ExitCode {
    let Ok(lifeline) = sys::inherited(0).map(UnixStream::from) else {
        eprintln!("sandbox-supervisor is an internal command of kubedrill");
        return ExitCode::FAILURE;
    };
    // Start a new session, so that Ctrl-C reaches only the process that started us.
    let _ = nix::unistd::setsid();
    sys::ignore_signals(&[
        Signal::SIGHUP,
        Signal::SIGINT,
        Signal::SIGQUIT,
        Signal::SIGPIPE,
    ]);
    match start(&lifeline, enable_unit) {
        Ok((mut supervisor, lock)) => {
            let outcome = supervisor.serve();
            supervisor.kill_sandbox();
            drop(lock);
            if let Err(error) = outcome {
                let _ = respond(&lifeline, &Err(error.to_string()));
                return ExitCode::FAILURE;
            }
            ExitCode::SUCCESS
        }
        Err(error) => {
            let _ = respond(&lifeline, &Err(error.to_string()));
            ExitCode::FAILURE
        }
    }
}

fn respond(mut stream: &UnixStream, answer: &Response) -> io::Result<()> {
    let mut line = serde_json::to_vec(answer)?;
    line.push(b'\n');
    stream.write_all(&line)
}

fn start(lifeline: &UnixStream, enable_unit: EnableUnit) -> Result<(Supervisor, Flock<fs::File>)> {
    let mut line = String::new();
    BufReader::new(lifeline)
        .read_line(&mut line)
        .context("read the specification")?;
    let mut spec: SandboxSpec = serde_json::from_str(&line).context("parse the specification")?;
    // Resolve `/proc/self/exe` now: it points into this mount namespace, which the sandbox leaves.
    if let Ok(program) = fs::canonicalize(&spec.program) {
        spec.program = program;
    }
    let ids = IdMap::choose();
    make_directories(&spec)?;
    let lock = lock(&spec.session_dir)?;
    state::clear(&spec.session_dir);
    let directory = fs::File::open(&spec.session_dir).context("open the session's directory")?;
    let listener = UnixListener::bind(state::short_path(&directory, "sandbox.sock"))
        .context("create the sandbox's socket")?;
    let started = launch(&spec, &ids, enable_unit);
    let (child, inside, link) = match started {
        Ok(parts) => parts,
        Err(error) => {
            state::clear(&spec.session_dir);
            return Err(error);
        }
    };
    let supervisor = Process::from_pid(std::process::id() as i32)
        .ok_or_else(|| Error::Child("cannot read /proc".to_owned()))?;
    let nodes = spec.nodes.iter().map(|node| NodeEntry {
        name: node.name.clone(),
        init: None,
    });
    let state = State {
        supervisor,
        inside,
        nodes: nodes.collect(),
    };
    let lifeline = lifeline
        .try_clone()
        .context("duplicate the parent's socket")?;
    Ok((
        Supervisor {
            spec,
            state,
            link,
            child,
            lifeline,
            listener,
            waiting: None,
            started: false,
        },
        lock,
    ))
}

/// Forks the sandbox's PID 1 and writes its user map.
fn launch(
    spec: &SandboxSpec,
    ids: &IdMap,
    enable_unit: EnableUnit,
) -> Result<(Pid, Process, Link)> {
    let scope = cgroup::enter_scope();
    let (ours, theirs) = Link::pair().context("create a connection")?;
    let namespaces = CloneFlags::CLONE_NEWUSER
        | CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWPID
        | CloneFlags::CLONE_NEWNET
        | CloneFlags::CLONE_NEWUTS
        | CloneFlags::CLONE_NEWIPC
        | CloneFlags::CLONE_NEWCGROUP;
    let forked =
        sys::fork_into(namespaces).map_err(|error| super::preflight::explain("user", &error))?;
    let Some(pid) = forked else {
        drop(ours);
        // Standard input is the starter's lifeline; the sandbox must not hold it.
        if let Ok(null) = fs::File::open("/dev/null") {
            let _ = nix::unistd::dup2_stdin(&null);
        }
        super::pid1::run(spec, ids, scope.is_some(), theirs, enable_unit);
        std::process::exit(1);
    };
    drop(theirs);
    let child = Pid::from_raw(pid);
    let give_up = |error: Error| {
        let _ = kill(child, Signal::SIGKILL);
        let _ = waitpid(child, None);
        error
    };
    let mapped = match ours.receive::<Event>() {
        Ok(Some((Event::WantsMap, _))) => ids.write(pid).context("write the lab's user map"),
        Ok(Some((Event::Failed(text), _))) => Err(Error::Child(text)),
        _ => Err(Error::Child("the sandbox exited during startup".to_owned())),
    };
    mapped.map_err(give_up)?;
    if let Some(scope) = scope {
        cgroup::delegate(&scope, pid, ids.root()).map_err(give_up)?;
    }
    ours.send(&Command::Go, None)
        .context("release the sandbox")
        .map_err(give_up)?;
    let inside = Process::from_pid(pid)
        .ok_or_else(|| Error::Child("the sandbox exited during startup".to_owned()))
        .map_err(give_up)?;
    Ok((child, inside, ours))
}

fn make_directories(spec: &SandboxSpec) -> Result<()> {
    let make = |path: &Path, mode: u32| {
        fs::DirBuilder::new()
            .recursive(true)
            .mode(mode)
            .create(path)
            .and_then(|()| fs::set_permissions(path, fs::Permissions::from_mode(mode)))
            .with_context(|| format!("create {}", path.display()))
    };
    make(&spec.session_dir, 0o700)?;
    make(&spec.session_dir.join("nodes"), 0o711)?;
    for node in &spec.nodes {
        let path = spec.session_dir.join("nodes").join(&node.name);
        make(&path, 0o700)?;
        give_to_lab_root(&path)
            .with_context(|| format!("change the owner of {}", path.display()))?;
    }
    Ok(())
}

/// Makes sure that a session has one sandbox at most.
fn lock(session_dir: &Path) -> Result<Flock<fs::File>> {
    let file = fs::OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(state::lock_path(session_dir))
        .context("open the session's lock")?;
    let deadline = Instant::now() + LOCK_TIMEOUT;
    let mut file = file;
    loop {
        match Flock::lock(file, FlockArg::LockExclusiveNonblock) {
            Ok(lock) => return Ok(lock),
            // The session's previous sandbox may still be shutting down.
            Err((unlocked, _)) if Instant::now() < deadline => {
                file = unlocked;
                std::thread::sleep(Duration::from_millis(5));
            }
            Err(_) => {
                let state = State::read(session_dir).ok().flatten();
                return Err(Error::AlreadyRunning {
                    dir: session_dir.to_owned(),
                    pid: state.map_or(0, |state| state.supervisor.pid),
                });
            }
        }
    }
}

impl Supervisor {
    /// Serves requests until the parent is gone, a stop is requested, or the sandbox exits.
    fn serve(&mut self) -> Result<()> {
        loop {
            let busy = self.waiting.is_some();
            let mut fds = vec![
                PollFd::new(self.lifeline.as_fd(), PollFlags::POLLIN),
                PollFd::new(self.link.as_fd(), PollFlags::POLLIN),
            ];
            if !busy {
                fds.push(PollFd::new(self.listener.as_fd(), PollFlags::POLLIN));
            }
            match poll(&mut fds, PollTimeout::NONE) {
                Ok(_) | Err(nix::errno::Errno::EINTR) => {}
                Err(error) => return Err(error).context("wait for events"),
            }
            let ready: Vec<bool> = fds.iter().map(|fd| fd.any().unwrap_or(false)).collect();
            if ready[0] {
                // Nothing is sent after the specification, so this is end of file.
                return Ok(());
            }
            if ready[1] && !self.handle_event()? {
                return Ok(());
            }
            if ready.get(2) == Some(&true) && !self.handle_request()? {
                return Ok(());
            }
        }
    }

    /// Handles an event from the sandbox. Returns whether to keep serving.
    fn handle_event(&mut self) -> Result<bool> {
        let Some((event, pid)) = self
            .link
            .receive::<Event>()
            .context("read from the sandbox")?
        else {
            return Ok(false);
        };
        match event {
            Event::Up(name) => self.record_init(&name, Process::from_pid(pid))?,
            Event::Down(name) => self.record_init(&name, None)?,
            Event::Started => {
                self.started = true;
                self.state
                    .write(&self.spec.session_dir)
                    .context("write the sandbox's state")?;
                respond(&self.lifeline, &Ok(())).context("reply to the parent process")?;
            }
            Event::Done(outcome) => {
                if let Some(stream) = self.waiting.take() {
                    // The client may have stopped waiting.
                    let _ = respond(&stream, &outcome);
                }
            }
            Event::Failed(text) => return Err(Error::Child(text)),
            Event::WantsMap => {}
        }
        Ok(true)
    }

    fn record_init(&mut self, name: &str, init: Option<Process>) -> Result<()> {
        if let Some(node) = self.state.nodes.iter_mut().find(|node| node.name == name) {
            node.init = init;
        }
        if !self.started {
            return Ok(());
        }
        self.state
            .write(&self.spec.session_dir)
            .context("write the sandbox's state")
    }

    /// Handles a client's request. Returns whether to keep serving.
    fn handle_request(&mut self) -> Result<bool> {
        let Ok((stream, _)) = self.listener.accept() else {
            return Ok(true);
        };
        if !Peers::Owner.admit(&stream) {
            return Ok(true);
        }
        let _ = stream.set_read_timeout(Some(REQUEST_TIMEOUT));
        let mut line = String::new();
        let read = BufReader::new(&stream).read_line(&mut line);
        let request = read.ok().and_then(|_| serde_json::from_str(&line).ok());
        let order = match request {
            Some(Request::Reboot(name)) => Command::Boot(name),
            Some(Request::Kill(name)) => Command::Kill(name),
            Some(Request::Settle) => Command::Settle,
            // Exit instead of responding.
            Some(Request::Stop) => return Ok(false),
            None => {
                let _ = respond(&stream, &Err("invalid request".to_owned()));
                return Ok(true);
            }
        };
        self.link
            .send(&order, None)
            .context("write to the sandbox")?;
        self.waiting = Some(stream);
        Ok(true)
    }

    /// Kills the sandbox. Its PID 1 exits last, so waiting for it waits for everything.
    fn kill_sandbox(&mut self) {
        let _ = kill(self.child, Signal::SIGKILL);
        let _ = waitpid(self.child, None);
        state::clear(&self.spec.session_dir);
    }
}
