//! [`Sandbox`], the host's handle to a set of nodes and their network.

mod balancer;
mod boot;
mod limits;
mod name_server;
mod network;
mod open_files;
mod pid1;
mod preflight;
mod processes;
mod protocol;
mod sites;
mod state;
mod supervisor;

use std::fs;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::enter::{self, Request as EnterRequest, Target};
use crate::error::{Context as _, Error, Preflight, Result};
use crate::ids::IdMap;
use crate::process::Process;
use crate::spec::{Exec, File, SandboxSpec};
use crate::{cgroup, sys};

pub use boot::Boot;
pub use limits::MemoryCgroup;
pub(crate) use limits::run_cgroup_remover;
pub use network::NetworkView;
pub use open_files::Holder;
pub(crate) use preflight::{mount_trial_file_systems, trial};
pub use processes::{NodeProcess, descendants};
use state::{NodeEntry, State};
pub(crate) use supervisor::run as run_supervisor;
use supervisor::{Request, Response};

/// The timeout for stopping a sandbox, which usually takes about 50 ms.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// A running sandbox. The process that started it keeps it alive: when that
/// process ends, however it ends, every process, mount and link of the sandbox
/// goes with it. Handles from [`Sandbox::attach`] do not keep it alive.
#[derive(Debug)]
pub struct Sandbox {
    session_dir: PathBuf,
    /// Only in the process that started the sandbox: the supervisor, and the socket that stops it
    /// when closed.
    owned: Mutex<Option<(Child, UnixStream)>>,
}

/// Whether a node is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeState {
    /// Its init is up.
    Up,
    /// It was switched off or killed.
    Down,
}

impl Sandbox {
    /// Boots the nodes and waits until each one's init is up. Safe to call from a multithreaded
    /// process.
    ///
    /// # Errors
    /// [`Error::Preflight`] if the host doesn't allow it, [`Error::AlreadyRunning`] or
    /// [`Error::Spec`]. Nothing is left running after an error.
    pub fn start(spec: &SandboxSpec) -> Result<Sandbox> {
        spec.check()?;
        let mut spec = spec.clone();
        let fresh = !spec.session_dir.exists();
        spec.session_dir = std::path::absolute(&spec.session_dir).context("find the session")?;
        if let Some(state) = State::read(&spec.session_dir).context("read the sandbox's state")? {
            let pid = state.supervisor.pid;
            return Err(Error::AlreadyRunning {
                dir: spec.session_dir,
                pid,
            });
        }
        let (mut ours, theirs) = UnixStream::pair().context("create a socket")?;
        let mut supervisor = Command::new(&spec.program)
            .arg0("kubedrill")
            // The directory only serves to identify the process in `ps`.
            .arg("sandbox-supervisor")
            .arg(&spec.session_dir)
            .env_clear()
            // PATH is needed to find newuidmap and busctl, and USER to find subordinate IDs.
            .envs(
                ["PATH", "USER", cgroup::SCOPE_VARIABLE]
                    .into_iter()
                    .filter_map(|name| Some((name, std::env::var_os(name)?))),
            )
            .current_dir("/")
            .stdin(Stdio::from(OwnedFd::from(theirs)))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .with_context(|| format!("execute {}", spec.program.display()))?;
        let mut line = serde_json::to_vec(&spec).context("write the specification")?;
        line.push(b'\n');
        let outcome = ours.write_all(&line).and_then(|()| read_response(&ours));
        let failure = match outcome {
            Ok(Ok(())) => {
                let owned = Mutex::new(Some((supervisor, ours)));
                return Ok(Sandbox {
                    session_dir: spec.session_dir,
                    owned,
                });
            }
            Ok(Err(text)) => Error::Child(text),
            Err(source) => Error::Io {
                what: "read from the sandbox's supervisor".to_owned(),
                source,
            },
        };
        drop(ours);
        let _ = supervisor.wait();
        if fresh {
            // Best effort: don't leave a half-built session behind.
            let _ = remove_session(&spec.session_dir);
        }
        // If the host is the problem, the preflight check gives a clearer message.
        match preflight::check(&spec.program) {
            Err(reason) => Err(reason.into()),
            Ok(()) => Err(failure),
        }
    }

    /// Attaches to the sandbox in a session directory, from any process of the same user. Returns
    /// `None` if it isn't running, even if a killed sandbox left its state file behind.
    pub fn attach(session_dir: &Path) -> Result<Option<Sandbox>> {
        let session_dir = std::path::absolute(session_dir).context("find the session")?;
        let found = State::read(&session_dir).context("read the sandbox's state")?;
        Ok(found.map(|_| Sandbox {
            session_dir,
            owned: Mutex::new(None),
        }))
    }

    /// The session directory.
    pub fn session_dir(&self) -> &Path {
        &self.session_dir
    }

    fn state(&self) -> Result<State> {
        State::read(&self.session_dir)
            .context("read the sandbox's state")?
            .ok_or_else(|| Error::NotRunning(self.session_dir.clone()))
    }

    fn entry(&self, state: &State, node: &str) -> Result<NodeEntry> {
        state
            .nodes
            .iter()
            .find(|entry| entry.name == node)
            .cloned()
            .ok_or_else(|| {
                let known: Vec<_> = state
                    .nodes
                    .iter()
                    .map(|entry| entry.name.as_str())
                    .collect();
                Error::NoSuchNode {
                    name: node.to_owned(),
                    known: known.join(", "),
                }
            })
    }

    /// Whether the sandbox is still running.
    pub fn is_running(&self) -> bool {
        self.state().is_ok()
    }

    /// The names of the nodes, in the order of the specification; none when the
    /// sandbox has stopped.
    pub fn nodes(&self) -> Vec<String> {
        self.state()
            .map(|state| state.nodes.into_iter().map(|entry| entry.name).collect())
            .unwrap_or_default()
    }

    /// Whether a node is currently running.
    pub fn node_state(&self, node: &str) -> Result<NodeState> {
        let init = self.entry(&self.state()?, node)?.init;
        let alive = init.is_some_and(Process::is_alive);
        Ok(if alive {
            NodeState::Up
        } else {
            NodeState::Down
        })
    }

    /// Builds a [`Command`] that runs `exec` on a node. Killing it kills the process on the node.
    ///
    /// Its exit status is that process's: 128+N after signal N, 127 if the program doesn't exist,
    /// and 125 if the sandbox itself failed.
    pub fn command(&self, node: &str, exec: &Exec) -> Result<Command> {
        self.command_in(node, exec, |inside, init| Target::Node { inside, init })
    }

    /// Like [`Sandbox::command`], for a command that must not trust the node. It runs as the node's
    /// root, with the node's network, files and `/proc`, but no process of the node can see it. Its
    /// `/usr` is the host's, with kubedrill's `programs` first in the PATH; the node's own is in
    /// `/node/usr`. Only the arguments and the variables of `exec` are used.
    pub fn inspect(&self, node: &str, programs: &[&str], exec: &Exec) -> Result<Command> {
        if exec.argv.is_empty() {
            return Err(Error::Spec("there is no command to run".to_owned()));
        }
        self.command_in(node, exec, |inside, init| Target::Inspect {
            first: (inside, init),
            node: node.to_owned(),
            programs: programs.iter().map(ToString::to_string).collect(),
        })
    }

    /// `target` gets the first processes of the sandbox and of the node.
    fn command_in(
        &self,
        node: &str,
        exec: &Exec,
        target: impl FnOnce(Process, Process) -> Target,
    ) -> Result<Command> {
        let state = self.state()?;
        let init = self
            .entry(&state, node)?
            .init
            .filter(|init| init.is_alive())
            .ok_or_else(|| Error::NodeDown(node.to_owned()))?;
        let request = EnterRequest {
            target: target(state.inside, init),
            exec: exec.clone(),
            window: None,
        };
        enter::command(&state.program(), &request)
    }

    /// An interactive root login shell on a node, with its own pseudo-terminal. The caller should
    /// let it inherit all three streams.
    pub fn shell(&self, node: &str) -> Result<Command> {
        self.command(
            node,
            &Exec {
                tty: true,
                ..Exec::new(["bash", "--login"])
            },
        )
    }

    /// Wraps `command` so that it runs in the sandbox's network, where it can reach only the nodes.
    /// It keeps the host's file system and has root's access to the nodes' files. Set the standard
    /// streams on the result.
    pub fn enter_network(&self, command: &Command) -> Result<Command> {
        let state = self.state()?;
        let inside = serde_json::to_string(&state.inside).context("write the request")?;
        let mut entering = Command::new(state.program());
        entering
            .arg0("kubedrill")
            .args(["sandbox-enter", "network", &inside]);
        entering.arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => entering.env(name, value),
                None => entering.env_remove(name),
            };
        }
        if let Some(directory) = command.get_current_dir() {
            entering.current_dir(directory);
        }
        Ok(entering)
    }

    /// Whether changes to `/usr` survive a reboot on all nodes. They don't if the session's file
    /// system can't be the upper layer of an overlay.
    pub fn keeps_usr(&self) -> bool {
        self.nodes().iter().all(|node| {
            let upper = self.session_dir.join("nodes").join(node).join("usr/upper");
            upper.join(crate::paths::LINKED_MARKER).exists()
        })
    }

    /// Where the root directory of a node is on the host. `/usr`, `/proc`,
    /// `/sys`, `/dev` and `/run` of the node are mounts and not seen here.
    pub fn node_root(&self, node: &str) -> PathBuf {
        self.session_dir.join("nodes").join(node).join("root")
    }

    /// Translates an absolute path on a node to a host path. Symlinks are resolved inside the node
    /// and can't escape it. The last component need not exist.
    ///
    /// The result can go stale at once. Use [`Sandbox::open_in_node`] for files that a student can
    /// change.
    pub fn node_path(&self, node: &str, path: &Path) -> Result<PathBuf> {
        let root = self.open_root(node)?;
        let what = || format!("find {} in node {node}", path.display());
        let full = match sys::open_in_root(root.as_fd(), path, libc::O_PATH) {
            Ok(fd) => fs::read_link(crate::node::path_of(&fd)).with_context(what)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let parent = path.parent().unwrap_or(Path::new("/"));
                let fd = sys::open_in_root(root.as_fd(), parent, libc::O_PATH | libc::O_DIRECTORY)
                    .with_context(what)?;
                let parent = fs::read_link(crate::node::path_of(&fd)).with_context(what)?;
                path.file_name()
                    .map_or_else(|| parent.clone(), |name| parent.join(name))
            }
            Err(error) => return Err(error).with_context(what),
        };
        Ok(full)
    }

    fn open_root(&self, node: &str) -> Result<OwnedFd> {
        fs::OpenOptions::new()
            .read(true)
            .custom_flags(libc::O_PATH | libc::O_DIRECTORY)
            .open(self.node_root(node))
            .map(OwnedFd::from)
            .with_context(|| format!("open the root of node {node}"))
    }

    /// Opens a file of a node for reading, as if the node's root were `/`:
    /// symbolic links cannot lead out of it (openat2, `RESOLVE_IN_ROOT`). Never
    /// blocks on a FIFO.
    pub fn open_in_node(&self, node: &str, path: &Path) -> io::Result<fs::File> {
        let root = self.open_root(node).map_err(io::Error::other)?;
        let flags = libc::O_RDONLY | libc::O_NONBLOCK | libc::O_NOCTTY;
        sys::open_in_root(root.as_fd(), path, flags).map(fs::File::from)
    }

    /// Creates or replaces a file on a running node, creating parent directories as needed.
    pub fn write_file(&self, node: &str, file: &File) -> Result<()> {
        let path = file.path.to_string_lossy().into_owned();
        let script = "set -e; mkdir -p -- \"$(dirname -- \"$1\")\"; t=\"$1.new.$$\"; umask 077; \
                      cat > \"$t\"; chown \"$2\" -- \"$t\"; chmod \"$3\" -- \"$t\"; mv -fT -- \"$t\" \"$1\"";
        let owner = format!("{0}:{0}", file.uid);
        let mode = format!("{:o}", file.mode);
        let exec = Exec::new(["/bin/sh", "-c", script, "sh", &path, &owner, &mode]);
        self.run(node, &exec, &file.contents).map_err(|error| {
            Error::Child(format!("could not write {path} in node {node}: {error}"))
        })
    }

    /// Runs a command on a node to completion, with `input` as its standard input.
    ///
    /// # Errors
    /// The node can't be entered, or the command failed; the message is then its standard error.
    pub fn run(&self, node: &str, exec: &Exec, input: &[u8]) -> Result<()> {
        let mut child = self
            .command(node, exec)?
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .context("enter the node")?;
        if let Some(mut stdin) = child.stdin.take() {
            // If the command failed early and closed the pipe, its standard error says why.
            let _ = stdin.write_all(input);
        }
        let output = child.wait_with_output().context("wait for the node")?;
        if output.status.success() {
            return Ok(());
        }
        let text = String::from_utf8_lossy(&output.stderr);
        Err(Error::Child(text.trim().to_owned()))
    }

    fn send_request(&self, request: &Request) -> Result<()> {
        self.state()?;
        let directory = fs::File::open(&self.session_dir).context("open the session")?;
        let stream = UnixStream::connect(state::short_path(&directory, "sandbox.sock"))
            .context("reach the sandbox's supervisor")?;
        let mut line = serde_json::to_vec(request).context("write the request")?;
        line.push(b'\n');
        (&stream)
            .write_all(&line)
            .context("ask the sandbox's supervisor")?;
        read_response(&stream)
            .context("read from the sandbox's supervisor")?
            .map_err(Error::Child)
    }

    /// Stops a node's units, ends its processes and boots it again; boots a node
    /// that is down. Returns when its init is up again.
    pub fn reboot(&self, node: &str) -> Result<()> {
        self.entry(&self.state()?, node)?;
        self.send_request(&Request::Reboot(node.to_owned()))
    }

    /// Kills a node at once, as a power cut would. It stays down until
    /// [`Sandbox::reboot`].
    pub fn kill_node(&self, node: &str) -> Result<()> {
        self.entry(&self.state()?, node)?;
        self.send_request(&Request::Kill(node.to_owned()))
    }

    /// Stops the sandbox, leaving no process, mount or network device behind. The nodes' files stay
    /// in the session directory. Does nothing if it has already stopped.
    pub fn stop(&self) -> Result<()> {
        let owned = self.owned.lock().map_err(|_| poisoned_error())?.take();
        if let Some((mut supervisor, lifeline)) = owned {
            drop(lifeline);
            return supervisor
                .wait()
                .map(drop)
                .context("wait for the sandbox to stop");
        }
        let state = match self.state() {
            Ok(state) => state,
            Err(Error::NotRunning(_)) => return Ok(()),
            Err(error) => return Err(error),
        };
        // The supervisor exits instead of responding.
        let _ = self.send_request(&Request::Stop);
        let deadline = Instant::now() + STOP_TIMEOUT;
        while state.supervisor.is_alive() || state.inside.is_alive() {
            if Instant::now() > deadline {
                return Err(Error::Child(format!(
                    "the sandbox (process {}) did not stop within {} seconds",
                    state.supervisor.pid,
                    STOP_TIMEOUT.as_secs()
                )));
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Ok(())
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        // Dropping the owning handle stops the sandbox.
        if self.owned.lock().is_ok_and(|owned| owned.is_some()) {
            let _ = self.stop();
        }
    }
}

fn poisoned_error() -> Error {
    Error::Child("another thread panicked while stopping the sandbox".to_owned())
}

fn read_response(stream: &UnixStream) -> io::Result<Response> {
    let mut line = String::new();
    if BufReader::new(stream).read_line(&mut line)? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(serde_json::from_str(&line)?)
}

/// Checks that this user can run a sandbox, by trying it in a child process. Takes a few
/// milliseconds.
pub fn preflight() -> Result<(), Preflight> {
    preflight::check(Path::new("/proc/self/exe"))
}

/// Whether labs can have users other than root. That requires running as root, or `newuidmap` and a
/// range in `/etc/subuid`.
pub fn maps_users() -> bool {
    IdMap::choose().has_users()
}

/// Copies the directory of a sandbox that has stopped to the new directory `to`, regardless of the
/// owners and modes in it. The copy boots like the original.
pub fn copy_session(from: &Path, to: &Path) -> Result<()> {
    match nix::unistd::geteuid().is_root() {
        true => crate::tree::copy_tree(from, to),
        false => crate::tree::as_root("copy", &[from, to]),
    }
    .with_context(|| format!("copy {}", from.display()))
}

/// Deletes a session directory regardless of the owners and modes in it. Fails if the sandbox is
/// running; succeeds if the directory doesn't exist.
pub fn remove_session(session_dir: &Path) -> Result<()> {
    let session_dir = std::path::absolute(session_dir).context("find the session")?;
    if let Some(state) = State::read(&session_dir).context("read the sandbox's state")? {
        return Err(Error::AlreadyRunning {
            dir: session_dir,
            pid: state.supervisor.pid,
        });
    }
    remove_as_owner(&session_dir)
}

/// Deletes a tree in a session directory regardless of the owners and modes in it.
pub fn remove_as_owner(path: &Path) -> Result<()> {
    match crate::tree::remove_tree(path) {
        // Only the lab's root can delete the files of its other users.
        Err(error)
            if error.kind() == io::ErrorKind::PermissionDenied
                && !nix::unistd::geteuid().is_root() =>
        {
            crate::tree::as_root("remove", &[path])
        }
        outcome => outcome,
    }
    .with_context(|| format!("remove {}", path.display()))
}
