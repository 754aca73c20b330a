//! The child process that renders the templates of one file, within resource limits.

use std::{
    ffi::OsString,
    process::{Command, ExitCode},
};

/// The argument that makes kubedrill run as the worker.
pub(crate) const SUBCOMMAND: &str = "render-templates";

pub(crate) fn command() -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg(SUBCOMMAND);
    command
}

/// The worker's entry point.
pub fn run(_: Vec<OsString>) -> ExitCode {
    // The largest built-in lab needs a few milliseconds and megabytes. Processor time doesn't depend
    // on how busy the machine is.
    let limited = grade::limit_resources(256 << 20, 2);
    match limited.is_ok() && lab_format::template::serve().is_ok() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    }
}
