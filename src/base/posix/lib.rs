//! What C programs get from their standard library, for the tools and servers that stand in for
//! them: option parsing, wildcards and error messages.
#![forbid(unsafe_code)]

pub mod getopt;
pub mod glob;

use std::io;

/// How a program ends: with an exit status, or with a message for standard error and the status 1.
pub type Outcome = Result<u8, String>;

/// An error as C's `strerror` words it: `No such file or directory`.
pub fn strerror(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or_default().into()
}

/// This machine's name; empty if it can't be read.
pub fn hostname() -> String {
    let name = nix::unistd::gethostname().unwrap_or_default();
    name.to_string_lossy().into()
}
