//! `sandbox-enter`: runs a command in a node, in a container, or in the sandbox's network. kubedrill
//! re-executes itself for this, because only a single-threaded process can enter a user namespace.

mod inspect;
mod links;
mod relay;
mod user;

use std::ffi::{CString, OsString};
use std::fs;
use std::io;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::sched::{CloneFlags, setns};
use serde::{Deserialize, Serialize};

use crate::confine::Confinement;
use crate::error::{Context as _, Error, Result};
use crate::process::Process;
use crate::spec::Exec;
use crate::sys;
use crate::terminal_filter::TerminalFilter;
use crate::userns::become_root;

pub(crate) use inspect::fork_and_wait;
pub use relay::{RawMode, wait_status, window_size};
pub(crate) use relay::{Terminal, resize};
pub use user::User;

/// The default PATH on nodes and in containers.
pub const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Where to run a command.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Target {
    /// In a node, from the host.
    Node {
        /// The sandbox's first process.
        inside: Process,
        /// The node's first process.
        init: Process,
    },
    /// Beside a node, from the host: see [`crate::Sandbox::inspect`].
    Inspect {
        /// The first processes of the sandbox and of the node.
        first: (Process, Process),
        node: String,
        /// The programs of kubedrill to put in the PATH.
        programs: Vec<String>,
    },
    /// In a container, from its node.
    Container {
        /// The container's first process.
        pid: Process,
        /// The container's environment.
        env: Vec<(String, String)>,
        /// Its working directory.
        cwd: PathBuf,
        /// Its UID, GID and restrictions, which override the command's user.
        confined: (u32, u32, Confinement),
        /// Its cgroup's directory.
        cgroup: Option<PathBuf>,
        /// A descriptor that gets the reason why the command couldn't be executed.
        failure: i32,
    },
    /// In this process's own namespaces.
    Here,
}

/// The variable with the [`Request`] as JSON. That can hold a lab's secrets, and every account of the
/// host could read an argument.
const REQUEST_VARIABLE: &str = "KUBEDRILL_EXEC";

/// What `sandbox-enter exec` does.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) target: Target,
    pub(crate) exec: Exec,
    /// A descriptor on which window sizes arrive, as two 16-bit numbers (rows,
    /// columns) in native order.
    pub(crate) window: Option<i32>,
}

/// Opens a namespace of a process.
pub(crate) fn namespace(process: Process, kind: &str) -> Result<OwnedFd> {
    fs::File::open(format!("/proc/{}/ns/{kind}", process.pid))
        .map(OwnedFd::from)
        .with_context(|| format!("open the {kind} namespace"))
}

fn enter(fd: &OwnedFd, kind: CloneFlags, name: &str) -> Result<()> {
    setns(fd.as_fd(), kind).with_context(|| format!("enter the {name} namespace"))
}

pub(crate) fn not_running_error() -> Error {
    Error::Child("the node or container is no longer running".to_owned())
}

/// `network JSON PROGRAM [ARGUMENT…]`: the sandbox's network, the host's files.
pub(crate) fn enter_network(args: &[OsString]) -> Result<u8> {
    let usage = || Error::Child("sandbox-enter network: missing arguments".to_owned());
    let inside = args
        .first()
        .and_then(|json| json.to_str())
        .ok_or_else(usage)?;
    let inside: Process = serde_json::from_str(inside).context("read the request")?;
    let (program, rest) = args[1..].split_first().ok_or_else(usage)?;
    let (user, net) = (namespace(inside, "user")?, namespace(inside, "net")?);
    if !inside.is_alive() {
        return Err(not_running_error());
    }
    // Real root needs no extra privileges, and entering would cost it access to the host's files.
    if !nix::unistd::geteuid().is_root() {
        enter(&user, CloneFlags::CLONE_NEWUSER, "user")?;
    }
    enter(&net, CloneFlags::CLONE_NEWNET, "network")?;
    drop((user, net));
    let error = Command::new(program).args(rest).exec();
    eprintln!("{}: {error}", Path::new(program).display());
    Ok(if error.kind() == io::ErrorKind::NotFound {
        127
    } else {
        126
    })
}

/// `exec`.
pub(crate) fn exec_request() -> Result<u8> {
    let json = std::env::var_os(REQUEST_VARIABLE).unwrap_or_default();
    let request: Request = serde_json::from_slice(json.as_bytes()).context("read the request")?;
    // This process can reach the host, so processes in the target must not be able to trace it.
    sys::set_dumpable(false).context("clear the dumpable flag")?;
    if matches!(request.target, Target::Node { .. } | Target::Inspect { .. }) {
        sys::reset_inherited_settings();
    }
    if let Target::Inspect {
        first,
        node,
        programs,
    } = &request.target
    {
        return inspect::run(*first, node, programs, &request.exec);
    }
    let window = match request.window {
        Some(fd) => Some(sys::inherited(fd).context("inherit the window size socket")?),
        None => None,
    };
    let failure = match request.target {
        Target::Container { failure: fd, .. } => {
            Some(sys::inherited(fd).context("inherit the error pipe")?)
        }
        _ => None,
    };
    enter_target(&request.target)?;
    let plan = plan(&request)?;
    // Only here does a node's output reach the user's own terminal.
    let filter = matches!(request.target, Target::Node { .. }).then(TerminalFilter::default);
    relay::run(&plan, request.exec.tty, filter, window, failure)
}

fn enter_target(target: &Target) -> Result<()> {
    match target {
        Target::Here | Target::Inspect { .. } => Ok(()),
        Target::Node { inside, init } => {
            let outer = namespace(*inside, "user")?;
            let kinds = ["pid", "cgroup", "user", "net", "uts", "ipc", "mnt"];
            let fds = kinds.map(|kind| namespace(*init, kind));
            if !inside.is_alive() || !init.is_alive() {
                return Err(not_running_error());
            }
            // The PID and cgroup namespaces belong to the sandbox's user namespace, the
            // others to the node's.
            enter(&outer, CloneFlags::CLONE_NEWUSER, "sandbox's user")?;
            for (kind, fd) in kinds.iter().zip(fds) {
                enter(&fd?, clone_flag(kind), kind)?;
            }
            become_root().context("become root of the node")?;
            // Namespaces don't isolate the keys in a session keyring.
            sys::leave_keyring().context("leave the host's keyring")?;
            sys::set_dumpable(false).context("clear the dumpable flag")
        }
        Target::Container { pid, cgroup, .. } => {
            if let Some(cgroup) = cgroup {
                join_cgroup(cgroup)?;
            }
            // The node's PID namespace belongs to the sandbox, so entering it again is refused.
            let link = |of: &str, kind: &str| fs::read_link(format!("/proc/{of}/ns/{kind}")).ok();
            let mut kinds = vec!["pid", "net", "ipc", "uts", "mnt"];
            kinds.retain(|kind| link("self", kind) != link(&pid.pid.to_string(), kind));
            let fds: Vec<_> = kinds.iter().map(|kind| namespace(*pid, kind)).collect();
            if !pid.is_alive() {
                return Err(not_running_error());
            }
            for (kind, fd) in kinds.iter().zip(fds) {
                enter(&fd?, clone_flag(kind), kind)?;
            }
            Ok(())
        }
    }
}

/// Moves this process into the cgroup with this directory.
pub(crate) fn join_cgroup(dir: &Path) -> Result<()> {
    fs::write(dir.join("cgroup.procs"), "0").context("join the container's cgroup")
}

/// Enters the namespace that a file refers to.
pub(crate) fn join_namespace(file: &Path) -> Result<()> {
    let what = || format!("enter the namespace {}", file.display());
    setns(
        fs::File::open(file).with_context(what)?,
        CloneFlags::empty(),
    )
    .with_context(what)
}

fn clone_flag(kind: &str) -> CloneFlags {
    match kind {
        "user" => CloneFlags::CLONE_NEWUSER,
        "pid" => CloneFlags::CLONE_NEWPID,
        "net" => CloneFlags::CLONE_NEWNET,
        "uts" => CloneFlags::CLONE_NEWUTS,
        "ipc" => CloneFlags::CLONE_NEWIPC,
        "cgroup" => CloneFlags::CLONE_NEWCGROUP,
        _ => CloneFlags::CLONE_NEWNS,
    }
}

/// A fully resolved command, ready to execute.
pub struct Plan {
    /// The arguments, starting with the program's name.
    pub argv: Vec<String>,
    /// The environment variables, as names and values.
    pub env: Vec<(String, String)>,
    /// The working directory, as the command sees it.
    pub cwd: PathBuf,
    /// Whether to fall back to `/` if `cwd` can't be entered.
    pub cwd_or_root: bool,
    /// The user to run as.
    pub user: User,
    /// Whether the process is killed when its parent dies.
    pub dies_with_parent: bool,
    /// The program to execute, if it differs from `argv[0]`.
    pub program: Option<String>,
}

fn plan(request: &Request) -> Result<Plan> {
    let exec = &request.exec;
    if exec.argv.is_empty() {
        return Err(Error::Spec("there is no command to run".to_owned()));
    }
    let user = match &request.target {
        Target::Container {
            confined: (uid, gid, confinement),
            ..
        } => User::from_ids(*uid, *gid, confinement),
        _ => User::find(exec.user.as_deref().unwrap_or("root"))?,
    };
    let (mut env, cwd) = match &request.target {
        Target::Container { env, cwd, .. } => (env.clone(), cwd.clone()),
        _ => (user.login_environment(), user.home.clone()),
    };
    if exec.tty && !env.iter().any(|(name, _)| name == "TERM") {
        let term = std::env::var("TERM").unwrap_or_else(|_| "xterm".to_owned());
        env.push(("TERM".to_owned(), term));
    }
    for (name, value) in &exec.env {
        env.retain(|(known, _)| known != name);
        env.push((name.clone(), value.clone()));
    }
    let cwd_or_root = exec.cwd.is_none();
    let cwd = exec.cwd.clone().unwrap_or(cwd);
    Ok(Plan {
        argv: exec.argv.clone(),
        env,
        cwd,
        cwd_or_root,
        user,
        dies_with_parent: true,
        program: None,
    })
}

/// Switches user and executes the program. Returns only on failure, with an exit status and a
/// message.
pub fn execute(plan: &Plan) -> (u8, String) {
    if let Err(error) = change_directory(plan) {
        return (126, error);
    }
    if let Err(error) = plan.user.switch_to() {
        return (126, error.to_string());
    }
    // This must follow the change of user, which clears the parent-death signal.
    if plan.dies_with_parent
        && let Err(error) = sys::die_with_parent()
    {
        return (126, error.to_string());
    }
    execute_as_current_user(plan)
}

/// Runs the program on a new pseudo-terminal, which it connects to the standard streams.
pub fn run_on_terminal(plan: &Plan) -> Result<u8> {
    relay::run(plan, true, None, None, None)
}

fn change_directory(plan: &Plan) -> std::result::Result<(), String> {
    let cwd = if plan.cwd.as_os_str().is_empty() {
        Path::new("/")
    } else {
        &plan.cwd
    };
    match nix::unistd::chdir(cwd) {
        Err(_) if plan.cwd_or_root && nix::unistd::chdir("/").is_ok() => Ok(()),
        Err(error) => Err(format!(
            "chdir to cwd ({:?}) set in config failed: {}",
            cwd,
            errno_text(error)
        )),
        Ok(()) => Ok(()),
    }
}

/// Like [`execute`], without switching user.
pub fn execute_as_current_user(plan: &Plan) -> (u8, String) {
    execute_with_sockets(plan, &[])
}

/// Like [`execute_as_current_user`]. The program gets `sockets` as its descriptors from 3 on.
pub fn execute_with_sockets(plan: &Plan, sockets: &[OwnedFd]) -> (u8, String) {
    if let Err(error) = change_directory(plan) {
        return (126, error);
    }
    sys::reset_signals();
    sys::limit_node_process();
    if let Err(error) = sys::close_on_exec_from(3).and_then(|()| sys::pass_from(3, sockets)) {
        return (126, error.to_string());
    }
    exec_path(
        plan.program.as_ref().unwrap_or(&plan.argv[0]),
        &plan.argv,
        &plan.env,
    )
}

/// An errno's description in lower case, as Go prints it.
fn errno_text(error: nix::errno::Errno) -> String {
    error.desc().to_lowercase()
}

/// execve(2) with a search in the new environment's PATH, and the error texts
/// that container runtimes give.
fn exec_path(name: &str, argv: &[String], env: &[(String, String)]) -> (u8, String) {
    let c_string = |bytes: &[u8]| CString::new(bytes);
    let Ok(arguments) = argv
        .iter()
        .map(|word| c_string(word.as_bytes()))
        .collect::<Result<Vec<_>, _>>()
    else {
        return (126, "an argument contains a NUL byte".to_owned());
    };
    let Ok(variables) = env
        .iter()
        .map(|(name, value)| c_string(format!("{name}={value}").as_bytes()))
        .collect::<Result<Vec<_>, _>>()
    else {
        return (
            126,
            "an environment variable contains a NUL byte".to_owned(),
        );
    };
    let path = env
        .iter()
        .find(|(name, _)| name == "PATH")
        .map_or("", |(_, value)| value);
    let candidates: Vec<PathBuf> = if name.contains('/') {
        vec![PathBuf::from(name)]
    } else {
        path.split(':')
            .filter(|dir| !dir.is_empty())
            .map(|dir| Path::new(dir).join(name))
            .collect()
    };
    let mut refused = None;
    for candidate in candidates {
        let Ok(program) = c_string(candidate.as_os_str().as_bytes()) else {
            continue;
        };
        let Err(error) = nix::unistd::execve(&program, &arguments, &variables);
        match error {
            nix::errno::Errno::ENOENT | nix::errno::Errno::ENOTDIR => {}
            other => refused = Some(other),
        }
    }
    match refused {
        Some(error) => (126, format!("exec: {name:?}: {}", errno_text(error))),
        None if name.contains('/') => (
            127,
            format!("exec: {name:?}: stat {name}: no such file or directory"),
        ),
        None => (
            127,
            format!("exec: {name:?}: executable file not found in $PATH"),
        ),
    }
}

/// A command that makes `program` carry out a request.
pub(crate) fn command(program: &Path, request: &Request) -> Result<Command> {
    let json = serde_json::to_vec(request).context("write the request")?;
    let mut command = Command::new(program);
    command.arg0("kubedrill").args(["sandbox-enter", "exec"]);
    command.env(REQUEST_VARIABLE, OsString::from_vec(json));
    Ok(command)
}
