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

use std::sync::{Arc, Once};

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

/// Lets child processes receive SIGHUP, SIGINT and SIGQUIT, although `nohup` or a shell's `&` made
/// this process ignore them. Children inherit an ignored signal but not a handler, so each such
/// signal gets a handler that does nothing.
pub fn reset_signals_for_children() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let status = std::fs::read_to_string("/proc/self/status").expect("/proc is mounted");
        let mask = status
            .lines()
            .find_map(|line| line.strip_prefix("SigIgn:\t"));
        let ignored = u64::from_str_radix(mask.expect("SigIgn"), 16).expect("a mask");
        for signal in [Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT].map(|signal| signal as i32)
        {
            if ignored & (1 << (signal - 1)) != 0 {
                signal_hook::flag::register(signal, Arc::default()).expect("a handler");
            }
        }
    });
}

/// The root of the checkout.
fn repository() -> std::path::PathBuf {
    // Cargo's value at run time stays right when a built checkout is moved.
    let package = std::env::var("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").into());
    let mut parents = std::path::Path::new(&package).ancestors();
    let root = parents.find(|dir| dir.join("Cargo.lock").exists());
    root.expect("a checkout").into()
}
