//! The `sandbox-container` program, which forks shims, and its clients.

use std::ffi::OsString;
use std::fs;
use std::io::{self, Write as _};
use std::net::Shutdown;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::CloneFlags;
use nix::sys::signal::Signal;

use super::shim::{self, Report};
use super::{Container, ContainerSpec, Files, control};
use crate::error::{Context as _, Error, Result};
use crate::sys;

/// Starts containers whose state is in a directory of the caller's choice.
///
/// Their shims are forks of one helper process, so they share the pages that every new kubedrill
/// process dirties with relocations. The helper ends with the launcher; the shims don't.
pub struct Launcher {
    dir: PathBuf,
    helper: Child,
}

impl Launcher {
    /// Starts the helper. Only one launcher may use `dir` at a time.
    pub fn new(dir: &Path) -> Result<Launcher> {
        fs::create_dir_all(dir).context("create the containers' state directory")?;
        let helper = Command::new(crate::paths::PROGRAM)
            .arg0("containerd-shim")
            .args(["sandbox-container", "--serve"])
            .arg(dir)
            .stdin(Stdio::piped())
            .stdout(OwnedFd::from(control::listen(dir)?))
            .spawn()
            .context("start the shim launcher")?;
        Ok(Launcher {
            dir: dir.to_owned(),
            helper,
        })
    }

    /// Starts a container, and blocks for a few milliseconds until its program has been executed.
    ///
    /// # Errors
    /// [`Error::Exec`] if the program can't be executed; otherwise the setup step that failed. A
    /// failed start leaves nothing behind except the log.
    pub fn start(&self, spec: &ContainerSpec) -> Result<Container> {
        Container::start_in(&self.dir, spec, &|files| {
            let Ok(mut shim) = control::connect(&self.dir) else {
                // Someone has killed the helper.
                return launch_once(files);
            };
            let report = shim
                .write_all(files.id.as_bytes())
                .and_then(|()| shim.shutdown(Shutdown::Write))
                .and_then(|()| io::read_to_string(shim))
                .context("start a container's shim")?;
            read_report(report.as_bytes(), b"it died")
        })
    }

    /// Opens a container that this launcher or an earlier one started.
    pub fn open(&self, id: &str) -> Result<Container> {
        Container::open_in(&self.dir, id)
    }

    /// Like [`Container::remove`], but also for a container that was started partly or not at all.
    pub fn remove(&self, id: &str) -> Result<()> {
        match self.open(id) {
            Ok(container) => container.remove(),
            Err(_) => Files::new(&self.dir, id)?.remove(),
        }
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        // This closes its standard input first.
        let _ = self.helper.wait();
    }
}

/// Starts a shim as a new process.
fn launch_once(files: &Files) -> Result<()> {
    let output = Command::new(crate::paths::PROGRAM)
        .arg0("kubedrill")
        .args(["sandbox-container", &files.id])
        .args(files.dir.parent())
        .stdin(Stdio::null())
        .output()
        .context("start a container's shim")?;
    read_report(&output.stdout, &output.stderr)
}

fn read_report(report: &[u8], stderr: &[u8]) -> Result<()> {
    match serde_json::from_slice(report) {
        Ok(Report::Started) => Ok(()),
        Ok(Report::Exec(argv0, reason)) => Err(Error::Exec { argv0, reason }),
        Ok(Report::Failed(text)) => Err(Error::Child(text)),
        Err(_) => Err(Error::Child(format!(
            "a container's shim failed: {}",
            String::from_utf8_lossy(stderr).trim()
        ))),
    }
}

/// `sandbox-container ID|--serve DIR`.
pub(crate) fn run(args: &[OsString]) -> ExitCode {
    let outcome = match args {
        [_, flag, dir] if flag == "--serve" => serve(Path::new(dir)),
        [_, id, dir] => fork_once(Path::new(dir), &id.to_string_lossy()),
        _ => Err(io::Error::other(
            "sandbox-container is an internal command of kubedrill",
        )),
    };
    if let Err(error) = outcome {
        eprintln!("{error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Forks a shim, prints its report and returns, so that init adopts the shim.
fn fork_once(dir: &Path, id: &str) -> io::Result<()> {
    let (ours, theirs) = UnixStream::pair()?;
    if sys::fork_into(CloneFlags::empty())?.is_none() {
        drop(ours);
        shim::run(dir, id, theirs);
    }
    drop(theirs);
    let report = io::read_to_string(ours)?;
    if report.is_empty() {
        return Err(io::Error::other("the container's shim died"));
    }
    println!("{report}");
    Ok(())
}

/// Forks a shim for each connection to the socket on standard output, until standard input ends.
fn serve(dir: &Path) -> io::Result<()> {
    let listener = UnixListener::from(io::stdout().as_fd().try_clone_to_owned()?);
    let stdin = io::stdin();
    nix::sys::prctl::set_name(c"containerd-shim")?;
    // The kernel then reaps the shims.
    sys::ignore_signals(&[Signal::SIGCHLD]);
    loop {
        let mut fds =
            [stdin.as_fd(), listener.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        poll(&mut fds, PollTimeout::NONE)?;
        if fds[0].any() != Some(false) {
            return Ok(());
        }
        let (client, _) = listener.accept()?;
        match sys::fork_into(CloneFlags::empty()) {
            Ok(Some(_)) => {}
            Ok(None) => {
                drop(listener);
                shim::run(dir, &io::read_to_string(&client)?, client);
            }
            Err(error) => eprintln!("could not fork a shim: {error}"),
        }
    }
}
