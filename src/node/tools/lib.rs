//! A node's everyday tools: `ssh`, `scp`, `sudo`, `su`, `ps`, `pgrep`, `hostnamectl`, `timedatectl`,
//! `peer-link`, and those for swap, modules and kernel settings.
#![forbid(unsafe_code)]

mod ctl;
mod df;
mod hostnamectl;
pub mod kernel;
pub mod options;
mod procps;
mod relay;
mod script;
mod ssh;
mod su;
mod sudo;
mod timedatectl;

use std::ffi::OsString;
use std::process::ExitCode;

pub use df::run as run_df;
pub use hostnamectl::run as run_hostnamectl;
pub use procps::{run_pgrep, run_ps};
pub use relay::run as run_relay;
pub use ssh::{
    USER_KEY, gateway, run as run_ssh, run_copy as run_scp, run_keyscan, start as start_sshd,
};
pub use su::run as run_su;
pub use sudo::broker::{accept as accept_sudo, listen as listen_for_sudo};
pub use sudo::{run as run_sudo, visudo::run as run_visudo};
pub use timedatectl::run as run_timedatectl;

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
