//! A node's everyday tools: `ssh`, `scp`, `sudo`, `su`, `ps`, `pgrep`, `hostnamectl`, `timedatectl`
//! and `peer-link`.
#![forbid(unsafe_code)]

mod ctl;
mod hostnamectl;
mod procps;
mod relay;
mod ssh;
mod su;
mod sudo;
mod timedatectl;

use std::ffi::OsString;
use std::process::ExitCode;

pub use sudo::broker::{accept as accept_sudo, listen as listen_for_sudo};

/// Runs the servers that init starts: `sandbox-enter sshd` and `sandbox-enter sudo`. `None` for any
/// other arguments. Must be called before any thread is spawned.
pub fn run_server(args: &[OsString]) -> Option<ExitCode> {
    let outcome = match args.get(1)?.to_str()? {
        "sshd" => ssh::serve(),
        "sudo" => sudo::broker::serve(),
        _ => return None,
    };
    Some(match outcome {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(125)
        }
    })
}

/// The `hostnamectl` program.
pub fn run_hostnamectl(args: Vec<OsString>) -> ExitCode {
    hostnamectl::run(&args)
}

/// The `timedatectl` program.
pub fn run_timedatectl(args: Vec<OsString>) -> ExitCode {
    timedatectl::run(&args)
}

/// The `sudo` program.
pub fn run_sudo(args: Vec<OsString>) -> ExitCode {
    sudo::run(&args)
}

/// The `su` program.
pub fn run_su(args: Vec<OsString>) -> ExitCode {
    su::run(&args)
}

/// The `ssh` program: `ssh NODE [command…]` without a password.
pub fn run_ssh(args: Vec<OsString>) -> ExitCode {
    ssh::run(&args)
}

/// The `scp` program: copies files between nodes without a password.
pub fn run_scp(args: Vec<OsString>) -> ExitCode {
    ssh::run_copy(&args)
}

/// The `peer-link` program: a TCP relay that simulates a slow or cut link between two sites.
pub fn run_relay(args: Vec<OsString>) -> ExitCode {
    relay::run(&args)
}

/// The `ps` program, for hosts without procps.
pub fn run_ps(args: Vec<OsString>) -> ExitCode {
    procps::run_ps(&args)
}

/// The programs `pgrep` and `pkill`, for hosts without procps.
pub fn run_pgrep(args: Vec<OsString>) -> ExitCode {
    procps::run_pgrep(&args)
}
