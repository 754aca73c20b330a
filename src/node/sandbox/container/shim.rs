//! The shim: starts one container, records its log and exit status, serves attached clients and
//! enforces its memory limit. It outlives its caller.

use std::fs;
use std::io::{ErrorKind, Read as _, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use serde::{Deserialize, Serialize};

use super::child::{self, Child};
use super::limits::{self, MemoryWatch};
use super::log::Lines;
use super::{ContainerSpec, Exited, Files, control};
use crate::error::{Context as _, Error, Result};
use crate::{enter, sys};

/// How long a client may block the shim.
const CLIENT_TIMEOUT: Option<Duration> = Some(Duration::from_secs(5));

/// The shim's report on starting the container.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Report {
    /// The program runs.
    Started,
    /// The program could not be executed: its name and why.
    Exec(String, String),
    /// Something before that failed.
    Failed(String),
}

/// Turns this forked process into the shim of the container `id` in `dir`.
pub(super) fn run(dir: &Path, id: &str, caller: UnixStream) -> ! {
    let (shim, report) = match Shim::start(dir, id) {
        Ok(shim) => (Some(shim), Report::Started),
        Err(Error::Exec { argv0, reason }) => (None, Report::Exec(argv0, reason)),
        Err(error) => (None, Report::Failed(error.to_string())),
    };
    // If the caller has died, its successor adopts the container.
    let _ = serde_json::to_writer(caller, &report);
    if let Some(shim) = shim {
        shim.watch();
    }
    std::process::exit(0);
}

struct Shim {
    files: Files,
    spec: ContainerSpec,
    child: Child,
    signals: SignalFd,
    listener: UnixListener,
    outputs: [Output; 2],
    log: Option<fs::File>,
    memory: Option<MemoryWatch>,
}

/// Standard output or error.
struct Output {
    /// `None` once it has ended.
    source: Option<fs::File>,
    lines: Lines,
    clients: Vec<UnixStream>,
}

impl Shim {
    fn start(dir: &Path, id: &str) -> Result<Shim> {
        let _ = nix::unistd::setsid();
        let files = Files::new(dir, id)?;
        let spec = files.spec()?;
        let null = fs::OpenOptions::new()
            .read(true)
            .write(true)
            .open("/dev/null");
        let null = null.context("open /dev/null")?;
        nix::unistd::dup2_stdin(&null).context("set the shim's input")?;
        nix::unistd::dup2_stdout(&null).context("set the shim's output")?;
        nix::unistd::dup2_stderr(&null).context("set the shim's output")?;
        let log = open_log(&spec.log)?;
        sys::reset_signals();
        let mut mask = SigSet::empty();
        mask.add(Signal::SIGCHLD);
        mask.thread_block().context("watch the container")?;
        let signals = SignalFd::with_flags(&mask, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)
            .context("watch the container")?;
        sys::ignore_signals(&[
            Signal::SIGHUP,
            Signal::SIGINT,
            Signal::SIGTERM,
            Signal::SIGPIPE,
        ]);
        let listener = control::listen(&files.dir)?;
        let memory = spec.limits.apply(spec.cgroup.as_deref())?;
        let mut child = child::spawn(&spec, &files)?;
        let outputs = [(0, "stdout"), (1, "stderr")].map(|(index, name)| Output {
            source: child.outputs[index].take().map(fs::File::from),
            lines: Lines::new(name),
            clients: Vec::new(),
        });
        Ok(Shim {
            files,
            spec,
            child,
            signals,
            listener,
            outputs,
            log,
            memory,
        })
    }

    /// Logs output until the container exits, then records its exit status.
    fn watch(mut self) {
        let mut over_limit = false;
        let exited = loop {
            if let Ok(status) = waitpid(self.child.pid, Some(WaitPidFlag::WNOHANG))
                && let Some(code) = enter::wait_status(status)
            {
                let signal = match status {
                    WaitStatus::Signaled(_, signal, _) => Some(signal as i32),
                    _ => None,
                };
                over_limit |= self
                    .spec
                    .cgroup
                    .as_deref()
                    .is_some_and(limits::had_oom_kill);
                break Exited {
                    code: i32::from(code),
                    signal,
                    at_unix_nanos: jiff::Timestamp::now().as_nanosecond(),
                    oom_killed: over_limit && code != 0,
                };
            }
            if let Some(memory) = &mut self.memory
                && memory.is_exceeded(&self.child.members)
            {
                over_limit = true;
                let _ = kill(self.child.pid, Signal::SIGKILL);
            }
            self.wait_and_pump(
                self.memory
                    .as_ref()
                    .map_or(PollTimeout::NONE, MemoryWatch::timeout),
            );
        };
        // In a PID namespace of its own, the kernel has done this already.
        self.child.members.kill();
        // Drain the pipes without waiting: other processes may keep them open.
        while self.wait_and_pump(PollTimeout::ZERO) {}
        if let Some(log) = &mut self.log {
            for output in &mut self.outputs {
                output.lines.finish(log);
            }
        }
        let _ = self.files.write_exited(&exited);
    }

    /// Copies output and answers clients. Returns whether there was any output.
    fn wait_and_pump(&mut self, limit: PollTimeout) -> bool {
        let sources = self
            .outputs
            .iter()
            .filter_map(|output| output.source.as_ref());
        let mut fds: Vec<_> = [self.signals.as_fd(), self.listener.as_fd()]
            .into_iter()
            .chain(sources.map(|source| source.as_fd()))
            .map(|fd| PollFd::new(fd, PollFlags::POLLIN))
            .collect();
        if !matches!(poll(&mut fds, limit), Ok(1..)) {
            return false;
        }
        let ready: Vec<bool> = fds.iter().map(|fd| fd.any().unwrap_or(false)).collect();
        drop(fds);
        if ready[0] {
            while let Ok(Some(_)) = self.signals.read_signal() {}
        }
        if ready[1]
            && let Ok((mut client, _)) = self.listener.accept()
            && let Err(error) = self.respond(&client)
        {
            let _ = write!(client, "{error}");
        }
        let mut moved = false;
        let open = self
            .outputs
            .iter_mut()
            .filter(|output| output.source.is_some());
        for (output, ready) in open.zip(&ready[2..]) {
            moved |= *ready && output.pump(self.log.as_mut());
        }
        moved
    }

    fn respond(&mut self, mut client: &UnixStream) -> Result<()> {
        let mut request = [0];
        client
            .set_read_timeout(CLIENT_TIMEOUT)
            .and_then(|()| client.set_write_timeout(CLIENT_TIMEOUT))
            .and_then(|()| client.read_exact(&mut request))
            .context("read the request")?;
        let mut fd = None;
        match request[0] {
            control::STDIN if self.spec.stdin_once && !self.spec.tty => {
                fd = self.child.stdin.take()
            }
            control::STDIN => fd = self.child.stdin.as_ref().and_then(|fd| fd.try_clone().ok()),
            stream @ (control::STDOUT | control::STDERR) => {
                let clients = &mut self.outputs[usize::from(stream - control::STDOUT)].clients;
                // A silent stream would otherwise never notice that clients have left.
                clients.retain_mut(|client| client.write(&[]).is_ok());
                clients.push(client.try_clone().context("attach")?);
            }
            control::REOPEN_LOG => self.log = open_log(&self.spec.log)?,
            control::RELOAD_LIMITS => {
                self.memory = self
                    .files
                    .spec()?
                    .limits
                    .apply(self.spec.cgroup.as_deref())?
            }
            other => return Err(Error::Spec(format!("unknown request {other}"))),
        }
        sys::send_fds(client, fd.as_ref().map(|fd| fd.as_fd()).as_slice()).context("answer")
    }
}

impl Output {
    /// Copies one piece to the log and the clients. Returns whether there was one.
    fn pump(&mut self, log: Option<&mut fs::File>) -> bool {
        let mut bytes = [0; 16384];
        match self.source.as_mut().map(|source| source.read(&mut bytes)) {
            Some(Ok(length @ 1..)) => {
                let bytes = &bytes[..length];
                if let Some(log) = log {
                    self.lines.push(bytes, log);
                }
                self.clients
                    .retain_mut(|client| client.write_all(bytes).is_ok());
                return true;
            }
            Some(Err(error)) if error.kind() == ErrorKind::WouldBlock => {}
            _ => {
                self.source = None;
                if let Some(log) = log {
                    self.lines.finish(log);
                }
            }
        }
        false
    }
}

fn open_log(path: &Path) -> Result<Option<fs::File>> {
    if path.as_os_str().is_empty() {
        return Ok(None);
    }
    fs::OpenOptions::new()
        .create(true)
        .append(true)
        .mode(0o640)
        .open(path)
        .map(Some)
        .with_context(|| format!("open the log {}", path.display()))
}
