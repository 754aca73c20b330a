//! Test support shared by several crates: the reference programs, their recordings in
//! `fixtures/`, ports and signals. See `book/src/testing.md`. No program links this crate.
#![forbid(unsafe_code)]

mod archive;
pub mod built;
pub mod fuzz;
mod recording;
mod reference;
mod transcript;

use std::{
    io::ErrorKind,
    net::TcpStream,
    sync::atomic::{AtomicUsize, Ordering},
};

use nix::{sys::signal::Signal, unistd::Pid};

pub use archive::{archived_directory, reference_directory};
pub use recording::{check, compare, compare_masked, expected, recorded};
pub use reference::{is_live, reference, reference_for_benchmark};
pub use transcript::{Transcript, digest, outcome};

/// Sends a signal, named without `SIG`, to a process.
///
/// # Panics
/// If there is no such signal or process.
#[track_caller]
pub fn signal(pid: u32, name: &str) {
    let signal: Signal = format!("SIG{name}").parse().expect("a signal name");
    let pid = Pid::from_raw(pid.try_into().expect("a process ID"));
    nix::sys::signal::kill(pid, signal).expect("a running process");
}

/// A loopback port that nothing listens on. No two tests of one binary get the same port.
/// It is below the ephemeral range, so a member that restarts finds it still free.
///
/// The port is probed by connecting, not by listening: a process that another thread spawns
/// at that moment would inherit the listener and hold it until its `exec`.
///
/// # Panics
/// If all ports from 20000 to 29999 are taken.
pub fn free_port() -> u16 {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    let start = std::process::id() as usize % 100 * 100;
    (0..10_000)
        .map(|_| 20_000 + ((start + NEXT.fetch_add(1, Ordering::Relaxed)) % 10_000) as u16)
        .find(|port| {
            TcpStream::connect(("127.0.0.1", *port))
                .is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
        })
        .expect("a free port between 20000 and 29999")
}
