//! Errors, with their messages and exit statuses.

use std::{
    io,
    path::{Path, PathBuf},
};

use grade::Report;
use lab_format::{InvalidName, LoadError};

use crate::{
    host::{HostError, prerequisites::Missing, tools::ToolError},
    state::{
        self,
        session::{self, Session},
    },
};

/// The exit statuses.
pub mod status {
    /// The command succeeded. If it graded a lab, the lab is solved.
    pub const DONE: u8 = 0;
    /// The command worked, but what it examined did not pass.
    pub const NOT_SOLVED: u8 = 1;
    /// The arguments or the lab's files are wrong.
    pub const USAGE: u8 = 2;
    /// The grader could not reach a verdict.
    pub const COULD_NOT_CHECK: u8 = 3;
    /// This machine lacks something that labs need.
    pub const HOST: u8 = 4;
    /// Any other failure.
    pub const FAILED: u8 = 5;
}

/// The exit status for a report.
pub fn grade_status(report: &Report) -> u8 {
    if report.solved() {
        status::DONE
    } else if report.is_inconclusive() {
        status::COULD_NOT_CHECK
    } else {
        status::NOT_SOLVED
    }
}

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The request can't be met as it was made. Holds the message for the user.
    #[error("{0}")]
    Usage(String),
    /// A text is not a valid name for a lab or an exam.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// A lab or a pack could not be loaded.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// A session is missing, in use or inaccessible.
    #[error(transparent)]
    Session(#[from] session::Error),
    /// A file with saved state could not be loaded or saved.
    #[error(transparent)]
    State(#[from] state::Error),
    /// A session's state could not be read, so the session was moved out of the way.
    #[error(
        "{cause}, so that run can't be resumed. All its files were moved to {}, and `kubedrill stop \
         {}` deletes them. The next start begins a new run",
        to.dir().display(), to.name
    )]
    MovedAside {
        /// Why the state could not be read.
        cause: state::Error,
        /// The session in its new place.
        to: Box<Session>,
    },
    /// The cluster's certificates could not be created, for this reason.
    #[error("could not create the cluster's certificates: {0}")]
    Certificates(String),
    /// An operation on the nodes failed.
    #[error(transparent)]
    Sandbox(#[from] sandbox::Error),
    /// The grader failed, so there is no grade.
    #[error(transparent)]
    Grade(#[from] grade::GradeError),
    /// A setup step failed.
    #[error("{step} failed on {node}, with {status}\n{output}")]
    Setup {
        /// The step, as the subject of a sentence.
        step: String,
        /// The node that ran the step.
        node: String,
        /// How the process ended, as text.
        status: String,
        /// What the step printed.
        output: String,
    },
    /// A setup step timed out and was killed.
    #[error(
        "{step} timed out on {node} after {seconds} s. Its output so far:\n{}",
        if output.is_empty() { "(nothing)" } else { output.as_str() }
    )]
    SetupTimeout {
        /// The step, as the subject of a sentence.
        step: String,
        /// The node that ran the step.
        node: String,
        /// The step's time limit.
        seconds: u32,
        /// What the step printed.
        output: String,
    },
    /// A lab, or an exam with such labs, needs more users than this host can map.
    #[error(
        "{0} requires users other than root, but this machine can map only one: install \
         newuidmap (package uidmap) and give yourself a range in /etc/subuid"
    )]
    NoUsers(String),
    /// This machine is too small for labs, or not set up for them.
    #[error(transparent)]
    Host(#[from] HostError),
    /// A lab's scripts use programs that aren't installed.
    #[error("{what} requires programs that are not installed: {}", missing.advice())]
    NoTools {
        /// What needs the programs, as the subject of a sentence.
        what: String,
        /// The programs and their packages.
        missing: Missing,
    },
    /// A program in a lab's `tools` is missing, or can't be downloaded.
    #[error(transparent)]
    Tool(#[from] ToolError),
    /// The cache lacks something that the lab in this directory has pinned.
    #[error("the lab's pinned downloads are missing: run `kubedrill downloads fetch {}`", .0.display())]
    NoDownloads(PathBuf),
    /// A lab's tool is missing in an exam that must have the labs that `grade` uses.
    #[error(
        "the lab {lab} requires {tool}, and an assignment is graded with all its labs: put the \
         program in your PATH, or download it with `kubedrill tools fetch {tool}`. To practise \
         without that lab, leave out --assignment"
    )]
    NoAssignmentTool {
        /// The lab's name.
        lab: String,
        /// The program's name.
        tool: &'static str,
    },
    /// An operation on a file failed.
    #[error("could not {what} {}: {source}", path.display())]
    Io {
        /// The operation, as a verb such as `open`.
        what: &'static str,
        /// What the operation was applied to.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// Any other failure. Holds the message for the user.
    #[error("{0}")]
    Failed(String),
}

impl From<sandbox::Preflight> for Error {
    fn from(error: sandbox::Preflight) -> Self {
        Self::Sandbox(error.into())
    }
}

impl Error {
    /// For `map_err`: "could not `what` `path`", followed by the cause.
    pub fn io(
        what: &'static str,
        path: &(impl AsRef<Path> + ?Sized),
    ) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::Io {
            what,
            path: path.as_ref().to_owned(),
            source,
        }
    }

    /// The exit status for this error: one of those in [`status`].
    pub fn status(&self) -> u8 {
        match self {
            Self::Usage(_) | Self::Name(_) | Self::Load(_) | Self::Tool(ToolError::NoCache) => {
                status::USAGE
            }
            Self::Session(session::Error::Missing(_) | session::Error::Busy(_)) => status::USAGE,
            Self::Sandbox(sandbox::Error::Preflight(_))
            | Self::NoUsers(_)
            | Self::NoDownloads(_)
            | Self::Host(_)
            | Self::Session(session::Error::Closed { .. })
            | Self::Tool(ToolError::Missing { .. })
            | Self::NoAssignmentTool { .. }
            | Self::NoTools { .. } => status::HOST,
            Self::Grade(_) => status::COULD_NOT_CHECK,
            _ => status::FAILED,
        }
    }
}
