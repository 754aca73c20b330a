//! The daemon's log, in logrus' text format, and context for its errors.

use std::fmt::Display;
use std::io::Write as _;

use cri::Status;

pub(crate) fn info(message: &str) {
    write("info", message);
}

pub(crate) fn error(message: &str) {
    write("error", message);
}

fn write(level: &str, message: &str) {
    let line = format!(
        "time=\"{:.9}\" level={level} msg={}\n",
        jiff::Timestamp::now(),
        go::quote(message)
    );
    let _ = std::io::stderr().write_all(line.as_bytes());
}

/// Wraps errors as Go does, with the gRPC code `Unknown`.
pub(crate) trait Context<T> {
    /// `what` completes "failed to …".
    fn failed_to(self, what: &str) -> cri::Result<T>;
}

impl<T, E: Display> Context<T> for Result<T, E> {
    fn failed_to(self, what: &str) -> cri::Result<T> {
        self.map_err(|error| Status::unknown(format!("failed to {what}: {error}")))
    }
}
