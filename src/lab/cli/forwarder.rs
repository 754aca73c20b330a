//! The process in a lab's network that forwards a port of the host.

use std::{
    ffi::OsString,
    io,
    net::{SocketAddr, TcpListener},
    os::fd::AsFd as _,
    process::ExitCode,
};

use engine::host_access::forward;
use nix::{
    sys::{prctl, signal::Signal},
    unistd::getppid,
};

/// The entry point; see [`forward::SUBCOMMAND`]. It returns only if it can't start.
pub fn run(args: Vec<OsString>) -> ExitCode {
    let mut words = args.iter().skip(1).map(|word| word.to_string_lossy());
    let parent = words.next().unwrap_or_default();
    let targets: Vec<SocketAddr> = words.filter_map(|word| word.parse().ok()).collect();
    // The parent may have exited before the signal was set.
    if prctl::set_pdeathsig(Signal::SIGKILL).is_ok()
        && getppid().to_string() == parent
        && let Ok(listener) = io::stdin().as_fd().try_clone_to_owned()
    {
        forward::relay(&TcpListener::from(listener), &targets, |target, error| {
            eprintln!("kubedrill: could not connect to {target}: {error}");
        });
    }
    ExitCode::FAILURE
}
