//! Test support shared by several crates: the reference programs, their recordings in
//! `fixtures/`, ports, signals and waits. See `book/src/testing.md`. No program links this crate.
#![forbid(unsafe_code)]

mod archive;
pub mod built;
pub mod fuzz;
mod ports;
mod recording;
mod reference;
mod transcript;
mod wait;

use nix::{sys::signal::Signal, unistd::Pid};

pub use archive::{archived_directory, reference_directory};
pub use ports::free_port;
pub use recording::{check, compare, compare_masked, expected, recorded};
pub use reference::{is_live, reference, reference_for_benchmark};
pub use transcript::{Transcript, digest, outcome};
pub use wait::{TIMEOUT, consistently, ensure, eventually, poll, wait_until};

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
