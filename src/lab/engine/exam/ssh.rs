//! The other end of `ssh` on `base`: boots a host if necessary, and runs a shell on it.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read},
    net::Shutdown,
    os::{
        fd::{AsFd, OwnedFd},
        unix::net::UnixStream,
    },
    process::Child,
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use nix::{
    errno::Errno,
    poll::{PollFd, PollFlags, PollTimeout, poll},
    sys::{
        signal::{Signal, kill},
        wait::{Id, WaitPidFlag, waitid},
    },
    unistd::Pid,
};
use node_tools::gateway::{Answer, FAILED, Login};
use sandbox::{Exec, NodeState, guest};

use super::{
    base::{self, CANDIDATE},
    clock,
    host::Host,
    server::Server,
};
use crate::{
    Error, RunningLab,
    run::{reboot, socket::write_line},
    state::exam::work::Visit,
};

/// More than the kernel allows for a command's arguments.
const MAX_LOGIN_BYTES: u64 = 4 << 20;

/// How long a command may take to end once its client is gone.
const HANGUP_TIMEOUT: Duration = Duration::from_secs(2);

/// How often the length of a visit is saved, in case kubedrill is killed.
const SAVE_INTERVAL: Duration = Duration::from_secs(20);

impl<'env> Server<'_, 'env> {
    /// Serves one client.
    pub(super) fn serve_ssh(self, stream: &UnixStream) {
        let Ok((login, streams)) = receive(stream) else {
            return;
        };
        let answer = self.log_in(stream, &login, streams);
        // The client may be gone.
        let _ = write_line(stream, &answer.map_or_else(Answer::Failure, Answer::Exit));
    }

    /// Returns the command's exit status, or a message for the candidate.
    fn log_in(self, stream: &UnixStream, login: &Login, fds: [File; 3]) -> Result<u8, String> {
        let (exam, name) = (self.exam, &login.host);
        if !fds.iter().all(|fd| login.takes(fd)) {
            return Err("ssh: a login without a terminal takes only pipes".into());
        }
        let Some(host) = exam.hosts.iter().find(|host| host.name() == name) else {
            return Err(format!(
                "ssh: Could not resolve hostname {name}: Name or service not known"
            ));
        };
        let user = match login.user.as_str() {
            CANDIDATE => base::user(exam.has_users),
            "root" => "root",
            other => return Err(format!("{other}@{name}: Permission denied (publickey).")),
        };
        let note = |text| drop(write_line(stream, &Answer::Note(text)));
        let lab = self.start(host, &|| {
            if login.term.is_some() {
                note(format!("Starting {name}."));
            }
        });
        let lab = lab.map_err(|error| self.refuse(host, &error))?;
        let closed = || format!("Connection to {name} closed by remote host.");
        if is_closed(stream) || exam.state().ending().is_some() {
            return Err(closed());
        }
        let failed = |error: Error| format!("ssh: {name}: {error}");
        let boots = reboot::boots(&lab.sandbox).map_err(failed)?;
        let child = spawn(&lab, login, user, fds).map_err(failed)?;
        let visit = exam.update(|state| {
            let visit = Visit::new(state.elapsed_ms(), user, login);
            let task = &mut state.tasks[host.index];
            task.failure = None;
            task.visits.push(visit);
            task.visits.len() - 1
        });
        let is_open = || exam.state().ending().is_none();
        let status = supervise(stream, child, &is_open, &|| {
            exam.update(|state| {
                state.tasks[host.index].visits[visit].until_ms = state.elapsed_ms()
            });
        });
        // Nobody logs in, and nothing is graded, in the middle of a reboot.
        let _booting = host.lock();
        let node = lab.lab.home_node();
        if boots
            .iter()
            .any(|boot| boot.node == node && boot.is_shutting_down())
        {
            note(format!(
                "\n{node} is shutting down. Waiting until it is up again."
            ));
        }
        if reboot::reopens(&lab, &boots, &|_| ()).map_err(failed)? {
            return Err(closed());
        }
        reboot::settle(&lab, &boots, &|_| ()).map_err(failed)?;
        Ok(status)
    }

    /// The running lab of `host`. Calls `on_boot` if it has to be booted first.
    fn start(self, host: &'env Host, on_boot: &dyn Fn()) -> Result<Arc<RunningLab>, Error> {
        let mut running = host.lock();
        if let Some(lab) = &*running {
            // A node that was switched off in the background would be out of reach for good.
            let node = lab.lab.home_node();
            if lab.sandbox.node_state(node)? == NodeState::Down {
                lab.sandbox.reboot(node)?;
            }
            return Ok(Arc::clone(lab));
        }
        on_boot();
        let lab = host.boot()?;
        host.add_accounts(&lab, self.exam.has_users)?;
        // The lock keeps the deadline from changing meanwhile.
        let state = self.exam.state();
        clock::publish(&host.session, state.deadline())?;
        drop(state);
        self.serve_commands(&host.session.socket(), Some(host))?;
        Ok(Arc::clone(running.insert(Arc::new(lab))))
    }

    /// Keeps `error` for the report. It may quote the lab's setup, so the message has it only if it is
    /// about this machine.
    fn refuse(self, host: &Host, error: &Error) -> String {
        let failure = Some(error.to_string());
        self.exam
            .update(|state| state.tasks[host.index].failure = failure);
        let reason = match error {
            Error::Host(_) | Error::State(_) | Error::Session(_) | Error::MovedAside { .. } => {
                format!(": {error}")
            }
            _ => ". Try again, or go on with another task; the report will say why.".into(),
        };
        format!("ssh: {} could not be started{reason}", host.name())
    }
}

fn receive(stream: &UnixStream) -> io::Result<(Login, [File; 3])> {
    // A client that hands over its own end of `stream` can't be seen to go.
    stream.set_read_timeout(Some(SAVE_INTERVAL))?;
    let streams = guest::receive_fds(stream)?.try_into();
    let streams: [OwnedFd; 3] = streams.map_err(|_| io::ErrorKind::InvalidData)?;
    let mut line = String::new();
    BufReader::new(stream.take(MAX_LOGIN_BYTES)).read_line(&mut line)?;
    Ok((serde_json::from_str(&line)?, streams.map(File::from)))
}

/// Whether the client has given up.
fn is_closed(stream: &UnixStream) -> bool {
    let mut polled = [PollFd::new(stream.as_fd(), PollFlags::empty())];
    poll(&mut polled, PollTimeout::ZERO).is_ok_and(|ready| ready > 0)
}

fn spawn(lab: &RunningLab, login: &Login, user: &str, fds: [File; 3]) -> Result<Child, Error> {
    let term = login.term.iter().map(|term| ("TERM".into(), term.clone()));
    let exec = Exec {
        env: term.collect(),
        tty: login.term.is_some(),
        user: Some(user.into()),
        ..match &login.command {
            Some(command) => Exec::bash(command),
            None => Exec::new(["bash", "--login"]),
        }
    };
    let (node, [input, output, error]) = (lab.lab.home_node(), fds);
    let mut command = lab.sandbox.command(node, &exec)?;
    let child = command.stdin(input).stdout(output).stderr(error).spawn();
    child.map_err(Error::io("open a shell on", node))
}

/// Waits for `child`, tells it when the client's terminal is resized, and ends it if the client goes
/// or the exam ends first. Calls `is_logged_in` now and then, and at the end.
fn supervise(
    mut stream: &UnixStream,
    mut child: Child,
    is_open: &dyn Fn() -> bool,
    is_logged_in: &dyn Fn(),
) -> u8 {
    let pid = Pid::from_raw(child.id().cast_signed());
    let (exits, exited) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            // It isn't reaped yet, so its PID stays safe to signal.
            let flags = WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT;
            while waitid(Id::Pid(pid), flags) == Err(Errno::EINTR) {}
            let _ = stream.shutdown(Shutdown::Read);
            drop(exits);
        });
        while is_open() {
            match stream.read(&mut [0; 64]).map_err(|error| error.kind()) {
                Ok(1..) => _ = kill(pid, Signal::SIGWINCH),
                Err(io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => is_logged_in(),
                _ => break,
            }
        }
        let _ = kill(pid, Signal::SIGHUP);
        let _ = exited.recv_timeout(HANGUP_TIMEOUT);
        let _ = kill(pid, Signal::SIGKILL);
    });
    is_logged_in();
    let code = child.wait().ok().and_then(|status| status.code());
    code.and_then(|code| code.try_into().ok()).unwrap_or(FAILED)
}
