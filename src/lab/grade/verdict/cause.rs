//! Decides whose fault it is if a check can't look. A submission must have no way to turn a failure
//! into "could not check", so everything that a node can bring about counts against the learner.

use std::io;

use super::{Outcome, escape_controls};

/// What kept a check from looking.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Cause {
    /// The host, the sandbox or a mistake in the lab.
    #[default]
    Grader,
    /// The state of the nodes, such as a server that is down or answers with garbage.
    Cluster,
}

/// `EIO`, `ENOMEM`, `ENFILE`, `EMFILE` and `ENOSPC`. A node can provoke most other errors.
const HOST_ERRNOS: [i32; 5] = [5, 12, 23, 24, 28];

impl Cause {
    fn of_io(error: &io::Error) -> Self {
        match (error.get_ref(), error.raw_os_error()) {
            (Some(inner), _) if inner.is::<sandbox::Error>() => Self::Grader,
            (_, Some(errno)) if HOST_ERRNOS.contains(&errno) => Self::Grader,
            _ => Self::Cluster,
        }
    }

    pub(crate) fn of_sandbox(error: &sandbox::Error) -> Self {
        match error {
            // A Pod can name any node.
            sandbox::Error::NodeDown(_) | sandbox::Error::NoSuchNode { .. } => Self::Cluster,
            sandbox::Error::Io { source, .. } => Self::of_io(source),
            _ => Self::Grader,
        }
    }
}

impl Outcome {
    pub(crate) fn caused_by(
        cause: Cause,
        location: impl Into<String>,
        reason: impl Into<String>,
    ) -> Self {
        Self::Error {
            reason: escape_controls(reason),
            location: escape_controls(location),
            cause,
        }
    }

    /// The check could not look, and nothing that a learner does can be the reason.
    pub(crate) fn grader_error(location: impl Into<String>, reason: impl Into<String>) -> Self {
        Self::caused_by(Cause::Grader, location, reason)
    }

    /// The check could not read a node's file.
    pub(crate) fn io_error(location: impl Into<String>, error: &io::Error) -> Self {
        Self::caused_by(Cause::of_io(error), location, error.to_string())
    }

    /// The check could not inspect a node.
    pub(crate) fn sandbox_error(location: impl Into<String>, error: &sandbox::Error) -> Self {
        Self::caused_by(Cause::of_sandbox(error), location, error.to_string())
    }

    /// Turns an error that the cluster caused into a failure. Every probe's outcome passes here.
    pub(crate) fn attributed(self) -> Self {
        match self {
            Self::Error {
                reason,
                location,
                cause: Cause::Cluster,
            } => Self::Failed {
                found: reason,
                expected: "a cluster in which this can be checked; repair it, or start over with \
                           `reset`"
                    .into(),
                location,
            },
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_graders_own_trouble_is_an_error() {
        let errno = |number| Outcome::io_error("a", &io::Error::from_raw_os_error(number));
        let sandbox = |error| Outcome::sandbox_error("a", &error);
        for (outcome, fails) in [
            (Outcome::error("a", "connection refused"), true),
            (Outcome::grader_error("a", "unknown probe"), false),
            // ENAMETOOLONG, which a link can cause, and EIO.
            (errno(36), true),
            (errno(5), false),
            (sandbox(sandbox::Error::NodeDown("a".into())), true),
            (sandbox(sandbox::Error::NotRunning("a".into())), false),
        ] {
            let outcome = outcome.attributed();
            let is_failed = matches!(outcome, Outcome::Failed { .. });
            assert_eq!(is_failed, fails, "{outcome:?}");
        }
    }
}
