//! Creates a container's main process.

use std::fs;
use std::io::{self, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::Path;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sched::CloneFlags;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, pipe2};

use super::usage::Members;
use super::{ContainerSpec, Files, Running, limits, root};
use crate::enter::{self, Terminal, User};
use crate::error::{Context as _, Error, Result};
use crate::node::open_path;
use crate::process::Process;
use crate::sys;

/// The shim's handles on a main process that has executed its program.
pub(super) struct Child {
    pub(super) pid: Pid,
    pub(super) members: Members,
    /// Non-blocking.
    pub(super) stdin: Option<OwnedFd>,
    /// Standard output and error. The shim takes them.
    pub(super) outputs: [Option<OwnedFd>; 2],
}

pub(super) fn spawn(spec: &ContainerSpec, files: &Files) -> Result<Child> {
    let pipe = || pipe2(OFlag::O_CLOEXEC).context("create a pipe");
    let ((their_input, input), (out, their_out), (err, their_err)) = (pipe()?, pipe()?, pipe()?);
    let theirs = [their_input, their_out, their_err];
    let (status, mut their_status) = UnixStream::pair().context("create a socket")?;
    if let Some(file) = &spec.pid_namespace {
        // This affects only our children.
        enter::join_namespace(file)?;
    }
    let Some(pid) = sys::fork_into(namespaces(spec)).context("create the container")? else {
        drop((input, out, err, status));
        let failure = match set_up(spec, files, &theirs, &their_status) {
            Ok(()) => enter::execute(&plan(spec)).1,
            Err(error) => error.to_string(),
        };
        let _ = their_status.write_all(failure.as_bytes());
        std::process::exit(128);
    };
    drop((theirs, their_status));
    let running = Running {
        shim: Process::from_pid(std::process::id() as i32),
        init: Process::from_pid(pid),
    };
    let pid = Pid::from_raw(pid);
    let started = files
        .write_running(&running)
        .and_then(|()| await_exec(spec, &status));
    let (members, terminal) = started.map_err(|error| {
        let _ = kill(pid, Signal::SIGKILL);
        let _ = waitpid(pid, None);
        if spec.cgroup.as_deref().is_some_and(limits::had_oom_kill) {
            // runc's words.
            return Error::Child("container init was OOM-killed (memory limit too low?)".into());
        }
        error
    })?;
    let (stdin, outputs) = match terminal {
        Some(master) => (
            Some(master.try_clone().context("use the terminal")?),
            [Some(master), None],
        ),
        None => (spec.stdin.then_some(input), [Some(out), Some(err)]),
    };
    if let Some(stdin) = &stdin {
        fcntl(stdin, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).context("set the container's input")?;
    }
    Ok(Child {
        pid,
        members,
        stdin,
        outputs,
    })
}

/// Receives the descriptors from [`set_up`], and waits for a successful exec to close the socket.
fn await_exec(spec: &ContainerSpec, status: &UnixStream) -> Result<(Members, Option<OwnedFd>)> {
    let fds = sys::receive_fds(status).map_err(|error| Error::Child(error.to_string()))?;
    let failure = io::read_to_string(status).context("wait for the container")?;
    let mut fds = fds.into_iter();
    match (fds.next(), fds.next()) {
        (Some(proc), Some(mounts)) if failure.is_empty() => {
            Ok((Members::new(proc, mounts)?, fds.next()))
        }
        _ => Err(parse_failure(spec, &failure)),
    }
}

fn namespaces(spec: &ContainerSpec) -> CloneFlags {
    let mut flags = CloneFlags::CLONE_NEWNS;
    flags.set(
        CloneFlags::CLONE_NEWPID,
        !spec.host_pid && spec.pid_namespace.is_none(),
    );
    flags
}

/// Sets up the forked child, and sends the shim its `/proc`, mount namespace and terminal.
fn set_up(
    spec: &ContainerSpec,
    files: &Files,
    pipes: &[OwnedFd; 3],
    shim: &UnixStream,
) -> Result<()> {
    let _ = nix::unistd::setsid();
    // Until the exec, this process has the shim's files, which the rest of its Pod must not reach.
    sys::set_dumpable(false).context("clear the dumpable flag")?;
    if spec.stdin {
        nix::unistd::dup2_stdin(&pipes[0]).context("set the container's input")?;
    }
    nix::unistd::dup2_stdout(&pipes[1]).context("set the container's output")?;
    nix::unistd::dup2_stderr(&pipes[2]).context("set the container's output")?;
    sys::reset_signals();
    if let Some(cgroup) = &spec.cgroup {
        enter::join_cgroup(cgroup)?;
    }
    spec.pod.join()?;
    let mounts = fs::File::open("/proc/self/ns/mnt").context("open the mount namespace")?;
    root::enter(spec, &files.root())?;
    let proc = open_path(Path::new("/proc"))?;
    let mut fds = vec![proc.as_fd(), mounts.as_fd()];
    let terminal = spec.tty.then(Terminal::open).transpose()?;
    if let Some(terminal) = &terminal {
        terminal.make_controlling()?;
        fds.push(terminal.master.as_fd());
    }
    // Lets the user open `/dev/stdout`. If the user isn't mapped, it is the owner already.
    for stream in [pipes[0].as_fd(), io::stdout().as_fd(), io::stderr().as_fd()] {
        let _ = std::os::unix::fs::fchown(stream, Some(spec.uid), None);
    }
    sys::send_fds(shim, &fds).context("report to the shim")
}

fn plan(spec: &ContainerSpec) -> enter::Plan {
    enter::Plan {
        argv: spec.argv.clone(),
        env: spec.environment(),
        cwd: spec.cwd.clone(),
        cwd_or_root: false,
        user: User::from_ids(spec.uid, spec.gid, &spec.confinement),
        dies_with_parent: true,
        program: None,
    }
}

fn parse_failure(spec: &ContainerSpec, text: &str) -> Error {
    let argv0 = spec.argv[0].clone();
    match text.strip_prefix(&format!("exec: {argv0:?}: ")) {
        Some(reason) => Error::Exec {
            argv0,
            reason: reason.to_owned(),
        },
        None => Error::Child(text.to_owned()),
    }
}
