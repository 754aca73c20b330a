//! How an ordinary user's `sudo` gets a command run by root.
//!
//! The client connects to init, which starts a server for the connection. The client sends its
//! standard streams, a line of JSON, and then one byte for each signal that it gets. The server
//! answers with the exit status. Who the client is, the server learns from the kernel.

use std::fs;
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Read as _, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

use nix::sys::signal::{SigSet, Signal, kill, killpg};
use nix::sys::socket::{getsockopt, sockopt};
use nix::sys::stat::{Mode, umask};
use nix::unistd::Pid;
use sandbox::Result;
use sandbox::guest::{self, Context as _, Plan};
use serde::{Deserialize, Serialize};

use super::{Caller, policy};

const SOCKET: &str = "/run/kubedrill/sudo.sock";
/// More than the kernel allows for arguments and environment together.
const MAX_REQUEST_BYTES: u64 = 16 << 20;
const FORWARDED: [Signal; 7] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGTERM,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
    Signal::SIGWINCH,
];

#[derive(Serialize, Deserialize)]
struct Request {
    words: Vec<String>,
    env: Vec<(String, String)>,
    umask: u32,
    /// Whether the command gets a pseudo-terminal, since it can't share the caller's session.
    tty: bool,
}

/// The client.
pub(super) fn send_request(words: &[String]) -> posix::Outcome {
    let is_foreground = nix::unistd::tcgetpgrp(io::stdin()) == Ok(nix::unistd::getpgrp());
    let request = Request {
        words: words.to_vec(),
        env: Caller::this_process().env,
        umask: umask(Mode::empty()).bits(),
        tty: is_foreground && io::stdout().is_terminal() && io::stderr().is_terminal(),
    };
    exchange(&request).map_err(|error| format!("sudo: no answer from this node's init: {error}"))
}

fn exchange(request: &Request) -> io::Result<u8> {
    let mut stream = UnixStream::connect(SOCKET)?;
    let (input, output, error) = (io::stdin(), io::stdout(), io::stderr());
    guest::send_fds(&stream, &[input.as_fd(), output.as_fd(), error.as_fd()])?;
    stream.write_all((serde_json::to_string(request)? + "\n").as_bytes())?;
    let signals = SigSet::from_iter(FORWARDED.into_iter().filter(|signal| !is_ignored(*signal)));
    signals.thread_block()?;
    let mut forwarder = stream.try_clone()?;
    std::thread::Builder::new().spawn(move || {
        while let Ok(signal) = signals.wait() {
            let _ = forwarder.write_all(&[signal as u8]);
        }
    })?;
    let mut status = [0];
    stream.read_exact(&mut status)?;
    Ok(status[0])
}

/// Whether this process ignores a signal, as under `nohup`.
fn is_ignored(signal: Signal) -> bool {
    let status = guest::read_proc("self", "status").unwrap_or_default();
    let mask = u64::from_str_radix(field(&status, "SigIgn"), 16).unwrap_or(0);
    mask >> (signal as u8 - 1) & 1 == 1
}

/// The first word of a line in `/proc/PID/status`.
fn field<'a>(status: &'a str, name: &str) -> &'a str {
    let mut lines = status.lines().filter_map(|line| line.split_once(':'));
    let value = lines.find(|(key, _)| *key == name).map(|(_, value)| value);
    value
        .and_then(|value| value.split_whitespace().next())
        .unwrap_or("")
}

/// Creates init's socket.
pub fn listen() -> io::Result<UnixListener> {
    let listener = UnixListener::bind(SOCKET)?;
    fs::set_permissions(SOCKET, fs::Permissions::from_mode(0o666))?;
    Ok(listener)
}

/// Starts the server for a waiting client. Init reaps it.
pub fn accept(listener: &UnixListener) {
    if let Ok((stream, _)) = listener.accept() {
        // On failure, the client sees the connection close.
        let _ = Command::new(guest::PROGRAM)
            .arg0("sudo-server")
            .args(["sandbox-enter", "sudo"])
            .stdin(OwnedFd::from(stream))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
}

/// `sandbox-enter sudo`: the server, with the connection as its standard input.
pub(crate) fn serve() -> Result<u8> {
    let what = "read the request for sudo";
    let stream = UnixStream::from(io::stdin().as_fd().try_clone_to_owned().context(what)?);
    let Ok([input, output, error]) = <[_; 3]>::try_from(guest::receive_fds(&stream).context(what)?)
    else {
        return Ok(1);
    };
    nix::unistd::dup2_stdin(input)
        .and_then(|()| nix::unistd::dup2_stdout(output))
        .and_then(|()| nix::unistd::dup2_stderr(error))
        .context(what)?;
    let mut reader = BufReader::new(stream.try_clone().context(what)?.take(MAX_REQUEST_BYTES));
    let mut line = String::new();
    reader.read_line(&mut line).context(what)?;
    let request: Request = serde_json::from_str(&line).context(what)?;
    let decided = identify(&stream, request.env)
        .and_then(|caller| policy::decide(&super::parse(&request.words)?, &caller));
    let status = match decided {
        Ok(Some(plan)) => {
            umask(Mode::from_bits_truncate(request.umask | 0o022));
            supervise(&plan, request.tty, reader)?
        }
        Ok(None) => 0,
        Err(message) => {
            message.lines().for_each(|line| eprintln!("{line}"));
            1
        }
    };
    (&stream)
        .write_all(&[status])
        .context("report the exit status")?;
    Ok(0)
}

fn identify(stream: &UnixStream, env: Vec<(String, String)>) -> Result<Caller, String> {
    let peer = getsockopt(stream, sockopt::PeerCredentials).map_err(|error| error.to_string())?;
    let (pid, uid) = (peer.pid().to_string(), peer.uid());
    let link = |pid: &str, name: &str| fs::read_link(format!("/proc/{pid}/{name}")).ok();
    let status = guest::read_proc(&pid, "status").unwrap_or_default();
    // A container can reach the socket through a volume, but its users are not the node's. The
    // comparison of users fails if the client has exited and its PID was given to someone else.
    let is_on_node = link(&pid, "ns/mnt").is_some_and(|own| Some(own) == link("self", "ns/mnt"));
    if !is_on_node || field(&status, "Uid") != uid.to_string() {
        return Err("sudo: kubedrill does not support sudo in a container".to_owned());
    }
    if field(&status, "NoNewPrivs") == "1" {
        let message =
            "The \"no new privileges\" flag is set, which prevents sudo from running as root.";
        return Err(format!("sudo: {message}"));
    }
    let user = policy::listed_user(&format!("#{uid}"));
    Ok(Caller {
        name: user
            .ok_or("sudo: you do not exist in the passwd database")?
            .name,
        uid,
        gid: peer.gid(),
        env,
        cwd: link(&pid, "cwd").unwrap_or_else(|| "/".into()),
    })
}

/// Runs the command in a session of its own, and passes the client's signals on to it.
fn supervise(plan: &Plan, tty: bool, signals: impl io::BufRead + Send + 'static) -> Result<u8> {
    // Init's blocked and ignored signals were inherited.
    guest::reset_signals();
    let Some(pid) = guest::fork().context("fork")? else {
        let _ = nix::unistd::setsid();
        let failure = match tty.then(|| guest::run_on_terminal(plan)) {
            Some(Ok(status)) => std::process::exit(status.into()),
            Some(Err(error)) => error.to_string(),
            None => guest::execute(plan).1,
        };
        eprintln!("sudo: {failure}");
        std::process::exit(1);
    };
    let pid = Pid::from_raw(pid);
    let forward = move || {
        let signals = signals.bytes().map_while(io::Result::ok);
        let known = signals.filter_map(|byte| FORWARDED.into_iter().find(|one| *one as u8 == byte));
        for signal in known {
            let _ = killpg(pid, signal).or_else(|_| kill(pid, signal));
        }
        // The client was killed. Its terminal must not be read any longer.
        if tty {
            let _ = kill(pid, Signal::SIGHUP);
        }
    };
    let _ = std::thread::Builder::new().spawn(forward);
    let status = nix::sys::wait::waitpid(pid, None).context("wait for the command")?;
    Ok(guest::wait_status(status).unwrap_or(1))
}
