//! The child process that renders the templates of one file, within resource limits.

use std::{
    ffi::OsString,
    process::{Command, ExitCode},
};

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// The argument that makes kubedrill run as the worker.
pub(crate) const SUBCOMMAND: &str = "render-templates";

/// The largest built-in lab needs a few milliseconds and megabytes. Processor time doesn't depend
/// on how busy the machine is.
const LIMITS: [(Resource, u64); 3] = [
    (Resource::RLIMIT_CPU, 2),
    (Resource::RLIMIT_DATA, 256 << 20),
    (Resource::RLIMIT_CORE, 0),
];

pub(crate) fn command() -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg(SUBCOMMAND);
    command
}

/// The worker's entry point.
pub fn run(_: Vec<OsString>) -> ExitCode {
    let limited = LIMITS.into_iter().try_for_each(|(resource, limit)| {
        let limit = limit.min(getrlimit(resource)?.1);
        setrlimit(resource, limit, limit)
    });
    match limited.is_ok() && lab_format::template::serve().is_ok() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    }
}
