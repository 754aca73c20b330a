//! The low-level container runtime: runs processes in their own mount and PID
//! namespaces. Used from inside a node.
//!
//! Each container has a *shim*, a small process that records its log and exit status. As with a
//! real runtime, the shim outlives its caller, so a restarted runtime can adopt its containers with
//! [`Launcher::open`].

mod child;
mod control;
mod launcher;
mod layers;
mod limits;
mod link;
mod log;
mod pod;
mod root;
mod shim;
mod spec;
mod tmpfs;
mod usage;

use std::fs;
use std::io::{self, Write as _};
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use serde::{Deserialize, Serialize};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::enter::{self, Target};
use crate::error::{Context as _, Error, Result};
use crate::process::Process;
use crate::spec::Exec;
use crate::sys;

pub use crate::cgroup::delegated_cgroup;
pub use crate::confine::{Confinement, Seccomp, SeccompAction, highest_id};
pub use crate::tree::remove_tree;
pub use control::Attachment;
pub use launcher::Launcher;
pub(crate) use launcher::run as run_shim;
pub use layers::read_in_image;
pub use limits::Limits;
pub use link::PodLink;
pub use pod::PodNamespaces;
pub use spec::{Bind, ContainerSpec, ImageRoot, Propagation};
pub use tmpfs::{mount_tmpfs, unmount};
pub use usage::{CpuCounter, Processes, Usage};

/// How a container ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exited {
    /// Its exit status; 128+N when signal N ended it.
    pub code: i32,
    /// The signal that ended it, if one did.
    pub signal: Option<i32>,
    /// When, in nanoseconds since 1970.
    pub at_unix_nanos: i128,
    /// Whether it was killed for exceeding its memory limit.
    #[serde(default)]
    pub oom_killed: bool,
}

/// A started container, running or ended.
#[derive(Debug)]
pub struct Container {
    files: Files,
    running: Running,
}

/// A container's processes, with their PIDs on the node.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Running {
    shim: Option<Process>,
    init: Option<Process>,
}

/// The state of a container on disk: `spec.json`, `running.json`, `exited.json`.
#[derive(Debug)]
struct Files {
    id: String,
    dir: PathBuf,
}

impl Files {
    fn new(parent: &Path, id: &str) -> Result<Files> {
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
        if id.is_empty() || id.len() > 128 || !id.bytes().all(plain) || id.starts_with('.') {
            return Err(Error::Spec(format!(
                "invalid container id {id:?}: expected letters, digits, `-`, `_` and `.`"
            )));
        }
        Ok(Files {
            id: id.to_owned(),
            dir: parent.join(id),
        })
    }

    /// The mount point of the container's root.
    fn root(&self) -> PathBuf {
        self.dir.join("root")
    }

    fn read<T: for<'a> Deserialize<'a>>(&self, name: &str) -> Result<Option<T>> {
        let what = || format!("read the state of container {}", self.id);
        match fs::read(self.dir.join(name)) {
            Ok(bytes) => serde_json::from_slice(&bytes).map(Some).with_context(what),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error).with_context(what),
        }
    }

    fn write(&self, name: &str, value: &impl Serialize) -> Result<()> {
        let what = || format!("write the state of container {}", self.id);
        let bytes = serde_json::to_vec(value).with_context(what)?;
        let temporary = self.dir.join(format!("{name}.new"));
        fs::write(&temporary, bytes).with_context(what)?;
        fs::rename(&temporary, self.dir.join(name)).with_context(what)
    }

    fn remove(&self) -> Result<()> {
        if let Ok(ContainerSpec {
            cgroup: Some(cgroup),
            ..
        }) = self.spec()
        {
            crate::cgroup::remove(&cgroup);
        }
        match fs::remove_dir_all(&self.dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(error).with_context(|| format!("remove container {}", self.id))
            }
            _ => Ok(()),
        }
    }

    fn spec(&self) -> Result<ContainerSpec> {
        self.read("spec.json")?
            .ok_or_else(|| Error::NoSuchContainer(self.id.clone()))
    }

    fn running(&self) -> Result<Running> {
        self.read("running.json")?
            .ok_or_else(|| Error::NoSuchContainer(self.id.clone()))
    }

    fn write_running(&self, running: &Running) -> Result<()> {
        self.write("running.json", running)
    }

    fn exited(&self) -> Result<Option<Exited>> {
        self.read("exited.json")
    }

    fn write_exited(&self, exited: &Exited) -> Result<()> {
        self.write("exited.json", exited)
    }
}

impl Container {
    fn start_in(
        dir: &Path,
        spec: &ContainerSpec,
        launch: &dyn Fn(&Files) -> Result<()>,
    ) -> Result<Container> {
        let files = Files::new(dir, &spec.id)?;
        if spec.argv.is_empty() {
            return Err(Error::Spec(format!("container {} has no command", spec.id)));
        }
        fs::create_dir_all(dir).context("create the containers' state directory")?;
        fs::create_dir(&files.dir)
            .and_then(|()| fs::create_dir(files.root()))
            .with_context(|| format!("create the state of container {}", spec.id))?;
        let outcome = files.write("spec.json", spec).and_then(|()| launch(&files));
        match outcome.and_then(|()| files.running()) {
            Ok(running) => Ok(Container { files, running }),
            Err(error) => {
                let _ = files.remove();
                Err(error)
            }
        }
    }

    fn open_in(dir: &Path, id: &str) -> Result<Container> {
        let files = Files::new(dir, id)?;
        let running = files.running()?;
        Ok(Container { files, running })
    }

    /// The container's id.
    pub fn id(&self) -> &str {
        &self.files.id
    }

    /// The specification with which it was started.
    pub fn spec(&self) -> Result<ContainerSpec> {
        self.files.spec()
    }

    /// The PID of its main process on the node; `None` once it has exited.
    pub fn pid(&self) -> Option<i32> {
        self.running
            .init
            .filter(|init| init.is_alive())
            .map(|init| init.pid)
    }

    /// How it ended, or `None` while it runs. Does not block.
    pub fn try_wait(&self) -> Result<Option<Exited>> {
        if let Some(exited) = self.files.exited()? {
            return Ok(Some(exited));
        }
        if self.running.shim.is_some_and(Process::is_alive) {
            return Ok(None);
        }
        // The shim writes the status before it exits. Check again before assuming it was killed.
        Ok(Some(self.files.exited()?.unwrap_or_else(|| Exited {
            code: 137,
            signal: Some(libc::SIGKILL),
            at_unix_nanos: jiff::Timestamp::now().as_nanosecond(),
            oom_killed: false,
        })))
    }

    /// Waits for the container to exit. Requires a tokio runtime with IO enabled. Cancel safe.
    pub async fn wait(&self) -> Result<Exited> {
        loop {
            if let Some(exited) = self.try_wait()? {
                return Ok(exited);
            }
            let what = || format!("watch container {}", self.files.id);
            let Some(shim) = self.running.shim else {
                continue;
            };
            let pidfd = sys::pidfd_open(shim.pid);
            if shim.is_alive() {
                let watched = pidfd.and_then(watch).with_context(what)?;
                drop(watched.readable().await.with_context(what)?);
            }
        }
    }

    /// Signals the main process, unless it has exited. When that process dies, so do all others in
    /// the container.
    pub fn signal(&self, signal: i32) -> Result<()> {
        let Some(init) = self.running.init else {
            return Ok(());
        };
        let pidfd = sys::pidfd_open(init.pid);
        // The PID may have been reused. Checking after opening the pidfd avoids a race.
        if !init.is_alive() {
            return Ok(());
        }
        match pidfd.and_then(|pidfd| sys::pidfd_signal(pidfd.as_fd(), signal)) {
            Err(error) if error.raw_os_error() != Some(libc::ESRCH) => {
                Err(error).with_context(|| format!("signal container {}", self.files.id))
            }
            _ => Ok(()),
        }
    }

    /// Whether the main process would receive `signal` now. PID 1 of a namespace ignores signals
    /// that it has no handler for (pid_namespaces(7)), and it takes a few milliseconds to install
    /// one. True once the process has exited.
    pub fn handles_signal(&self, signal: i32) -> bool {
        let status = self
            .running
            .init
            .filter(|init| init.is_alive())
            .and_then(|init| sys::read_proc(init.pid, "status"));
        status.is_none_or(|status| is_signal_handled(&status, signal))
    }

    /// A command that runs `exec` in the container, with the container's environment and user.
    /// Streams and exit status work as for [`crate::Sandbox::command`]. If the program can't be
    /// executed, the reason goes to `failure`. There is a window if `exec.tty` is set.
    pub fn exec(&self, exec: &Exec, failure: OwnedFd) -> Result<(Command, Option<Window>)> {
        if !exec.tty {
            return Ok((self.exec_request(exec, None, failure)?, None));
        }
        let (ours, theirs) = UnixStream::pair().context("create a socket")?;
        ours.set_nonblocking(true).context("create a socket")?;
        let mut command = self.exec_request(exec, Some(theirs.as_raw_fd()), failure)?;
        sys::pass_to_child(&mut command, theirs.into());
        Ok((command, Some(Window { ours })))
    }

    fn exec_request(&self, exec: &Exec, window: Option<i32>, failure: OwnedFd) -> Result<Command> {
        let spec = self.spec()?;
        let init = self
            .running
            .init
            .filter(|init| init.is_alive())
            .ok_or_else(|| Error::Child(format!("container {} is not running", self.files.id)))?;
        let target = Target::Container {
            pid: init,
            env: spec.environment(),
            cwd: spec.cwd,
            confined: (spec.uid, spec.gid, spec.confinement),
            cgroup: spec.cgroup,
            failure: failure.as_raw_fd(),
        };
        let mut command = enter::command(
            Path::new(crate::paths::PROGRAM),
            &enter::Request {
                target,
                exec: exec.clone(),
                window,
            },
        )?;
        sys::pass_to_child(&mut command, failure);
        Ok(command)
    }

    /// Blocks until the container has exited, or for at most `limit`.
    pub fn wait_for(&self, limit: Duration) {
        let start = Instant::now();
        if let Some(shim) = self.running.shim
            && let Ok(pidfd) = sys::pidfd_open(shim.pid)
        {
            while shim.is_alive()
                && let Some(left) = limit.checked_sub(start.elapsed())
            {
                let mut fds = [PollFd::new(pidfd.as_fd(), PollFlags::POLLIN)];
                let _ = poll(
                    &mut fds,
                    PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX),
                );
            }
        }
    }

    /// Deletes the container's state but keeps its log. If it is still running, kills it and blocks
    /// until it has exited.
    pub fn remove(self) -> Result<()> {
        self.signal(libc::SIGKILL)?;
        self.wait_for(Duration::from_secs(5));
        self.files.remove()
    }
}

/// Whether a signal would reach the process with this `/proc/PID/status`. PID 1 receives only
/// signals that it catches or blocks (proc_pid_status(5)).
fn is_signal_handled(status: &str, signal: i32) -> bool {
    let field = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        line.map_or("", str::trim)
    };
    let is_first = field("NSpid:").split_whitespace().last() == Some("1");
    // An image can name any number as its stop signal.
    let bit = match signal {
        1..=64 => 1 << (signal - 1),
        _ => return true,
    };
    let among = |name: &str| u64::from_str_radix(field(name), 16).is_ok_and(|set| set & bit != 0);
    !is_first || among("SigCgt:") || among("SigBlk:")
}

fn watch(pidfd: OwnedFd) -> io::Result<AsyncFd<OwnedFd>> {
    // SAFETY: the `AsyncFd` owns the descriptor, so it stays open and unchanged while registered.
    let watched = unsafe { AsyncFd::register_with_interest(pidfd, Interest::READABLE) };
    Ok(watched?)
}

/// Sets the size of a terminal that a command runs on. Spawn that command
/// only once.
#[derive(Debug)]
pub struct Window {
    ours: UnixStream,
}

impl Window {
    /// Resizes the terminal. Does nothing if the command has exited.
    pub fn resize(&self, columns: u16, rows: u16) {
        let mut bytes = [0; 4];
        bytes[..2].copy_from_slice(&rows.to_ne_bytes());
        bytes[2..].copy_from_slice(&columns.to_ne_bytes());
        let _ = (&self.ours).write_all(&bytes);
    }
}

/// The path of kubedrill on a node; `None` if this process isn't on one.
pub fn node_program() -> Option<&'static Path> {
    Some(Path::new(crate::paths::PROGRAM)).filter(|path| path.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_exit_wakes_the_watcher() {
        let mut child = Command::new("sleep")
            .arg("0.05")
            .spawn()
            .expect("a process");
        let pidfd = sys::pidfd_open(child.id() as i32).expect("a descriptor");
        let watched = watch(pidfd).expect("watched");
        let limit = std::time::Duration::from_secs(10);
        let woken = tokio::time::timeout(limit, watched.readable()).await;
        assert!(woken.expect("in time").is_ok());
        assert!(child.try_wait().expect("its state").is_some());
    }

    #[test]
    fn pid_1_ignores_signals_until_it_has_a_handler() {
        for (numbers, blocked, caught, heard) in [
            ("133\t1", "0000000000000000", "0000000000000000", false),
            ("133\t1", "0000000000000000", "0000000100004442", true),
            ("133\t1", "0000000000004000", "0000000000000000", true),
            ("133\t1", "0000000000000002", "0000000000002000", false),
            ("133", "0000000000000000", "0000000000000000", true),
        ] {
            let status = format!("NSpid:\t{numbers}\nSigBlk:\t{blocked}\nSigCgt:\t{caught}\n");
            assert_eq!(is_signal_handled(&status, libc::SIGTERM), heard, "{status}");
        }
    }

    #[test]
    fn ids_stay_within_their_directory() {
        for id in ["", ".", "..", "a/b", ".hidden", "a b"] {
            assert!(Files::new(Path::new("/run"), id).is_err(), "{id:?}");
        }
        assert!(Files::new(Path::new("/run"), "0a-b_c.1").is_ok());
    }
}
