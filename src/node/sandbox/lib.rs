//! Rootless machines built from Linux namespaces.
//!
//! A [`Fabric`] is a user namespace with its own network. Each of its nodes has mount, PID, UTS,
//! IPC and network namespaces, and a root file system that shares the host's `/usr`. Inside a node,
//! [`container::Container`] runs a process in its own mount namespace.
//!
//! All code that forks or enters a namespace lives here. This crate knows nothing about Kubernetes
//! or labs.

mod cgroup;
mod confine;
mod enter;
mod error;
mod fabric;
mod features;
mod ids;
mod init;
mod machine;
mod netlink;
mod node;
mod paths;
mod process;
mod procps;
mod relay;
mod remove;
mod spec;
mod ssh;
mod su;
mod sudo;
mod sys;
mod terminal_filter;
mod userns;
mod window;

pub mod container;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

pub use cgroup::probe_cgroups;
pub use error::{Error, Preflight, Result};
pub use fabric::{
    Boot, Fabric, Holder, NetworkView, NodeProcess, NodeState, maps_users, preflight,
    remove_session,
};
pub use features::{check_kernel_features, print_missing_features};
pub use netlink::{add_host_address, delete_route, remove_host_address, replace_route};
pub use spec::{Account, Directory, Exec, FabricSpec, File, HostBind, NodeSpec, Subnet};
pub use terminal_filter::TerminalFilter;
pub use window::{columns, window_size};

/// Runs the internal command `args[0]`, with which kubedrill re-executes itself: `sandbox-fabric`,
/// `sandbox-init`, `sandbox-enter` or `sandbox-container`. Must be called before any thread is
/// spawned.
pub fn run_internal(args: Vec<OsString>) -> ExitCode {
    match args.first().and_then(|word| word.to_str()) {
        Some("sandbox-fabric") => fabric::run_supervisor(),
        Some("sandbox-init") => init::run(&args),
        Some("sandbox-enter") => run_enter(&args),
        Some("sandbox-container") => container::run_shim(&args),
        _ => {
            eprintln!("this is an internal command of kubedrill");
            ExitCode::FAILURE
        }
    }
}

/// The applet `sandbox-enter`.
fn run_enter(args: &[OsString]) -> ExitCode {
    let outcome = match args.get(1).and_then(|word| word.to_str()) {
        Some("try") => return fabric::trial(),
        Some("remove") if args.len() == 3 => {
            return remove::remove_inside(Path::new(&args[2]));
        }
        Some("network") => enter::enter_network(&args[2..]),
        Some("exec") => enter::exec_request(&args[2..]),
        Some("sshd") => ssh::serve(),
        Some("sudo") => sudo::broker::serve(),
        _ => {
            eprintln!("sandbox-enter is an internal command of kubedrill");
            return ExitCode::FAILURE;
        }
    };
    match outcome {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(125)
        }
    }
}

/// The applet `systemctl`.
pub fn run_systemctl(args: Vec<OsString>) -> ExitCode {
    init::run_systemctl(&args)
}

/// The applet `journalctl`.
pub fn run_journalctl(args: Vec<OsString>) -> ExitCode {
    init::run_journalctl(&args)
}

/// The applet `hostnamectl`.
pub fn run_hostnamectl(args: Vec<OsString>) -> ExitCode {
    machine::run_hostnamectl(&args)
}

/// The applet `timedatectl`.
pub fn run_timedatectl(args: Vec<OsString>) -> ExitCode {
    machine::run_timedatectl(&args)
}

/// The applet `sudo`.
pub fn run_sudo(args: Vec<OsString>) -> ExitCode {
    sudo::run(&args)
}

/// The applet `su`.
pub fn run_su(args: Vec<OsString>) -> ExitCode {
    su::run(&args)
}

/// The applet `ssh`: `ssh NODE [command…]` without a password.
pub fn run_ssh(args: Vec<OsString>) -> ExitCode {
    ssh::run(&args)
}

/// The applet `scp`: copies files between nodes without a password.
pub fn run_scp(args: Vec<OsString>) -> ExitCode {
    ssh::run_copy(&args)
}

/// The applet `peer-link`: a TCP relay that simulates a slow or cut line between two sites.
pub fn run_relay(args: Vec<OsString>) -> ExitCode {
    relay::run(&args)
}

/// The applet `ps`, for hosts without procps.
pub fn run_ps(args: Vec<OsString>) -> ExitCode {
    procps::run_ps(&args)
}

/// The applets `pgrep` and `pkill`, for hosts without procps.
pub fn run_pgrep(args: Vec<OsString>) -> ExitCode {
    procps::run_pgrep(&args)
}

/// The applet `service`.
pub fn run_service(args: Vec<OsString>) -> ExitCode {
    init::run_service(&args)
}

/// The applets `reboot`, `poweroff`, `halt` and `shutdown`.
pub fn run_power(args: Vec<OsString>) -> ExitCode {
    init::run_power(&args)
}
