//! The socket of a running lab, which nodes and other terminals use for `check`, `task`, `hint` and
//! the other lab commands.
//!
//! Each connection carries one [`Request`], any number of events and one [`Reply`], each a line of
//! JSON. They are data; the client renders them.

mod onward;
mod server;
mod state;

use std::{
    io::{self, BufRead, BufReader},
    os::unix::net::UnixStream,
    path::Path,
};

use grade::Report;
pub use onward::{DrillSeries, NextLab};
use serde::{Deserialize, Serialize};
pub use server::{LabControl, StopReason};
pub(crate) use server::{listen, serving, write_reply};
pub use state::LabState;

use crate::{
    Event, OnEvent,
    course::{
        view::{HintStatus, HintView, LabView, Progress},
        walkthrough::Walkthrough,
    },
    run::socket::{with_short_path, write_line},
    state::exam::view::{ExamView, Request as ExamRequest, Shown},
};

/// A lab command. A task is given by its id or its number.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Request {
    /// Grades the lab, to show one task or all.
    Check(Option<String>),
    /// The overview, a task, `all` or `review`.
    Task(Option<String>),
    /// Takes a task's next hint, or lists how many are left.
    Hint(Option<String>),
    /// Shows the solution, or its part for a task.
    Solution {
        task: Option<String>,
        /// As for [`Self::Leave`].
        can_ask: bool,
    },
    /// Asks whether the lab is part of an exam.
    Mode,
    /// Asks for all that the student has been shown so far.
    State,
    Reset,
    Stop,
    Leave {
        command: LeaveCommand,
        /// Whether the client can ask the user for confirmation, and hasn't yet.
        can_ask: bool,
    },
    /// In an exam: toggles a task's flag.
    Flag(Option<String>),
    Exam(ExamRequest),
}

/// A command that leaves a lab or an exam.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaveCommand {
    Next,
    Skip,
    Finish,
}

impl Request {
    /// The request to send once the user has confirmed this one; `None` if it can't be confirmed.
    pub fn confirmed(&self) -> Option<Self> {
        let mut request = self.clone();
        match &mut request {
            Self::Leave { can_ask, .. } | Self::Solution { can_ask, .. } => *can_ask = false,
            _ => return None,
        }
        Some(request)
    }
}

/// The result of a request.
#[derive(Debug, Serialize, Deserialize)]
pub enum Response {
    Grade {
        lab: LabView,
        report: Box<Report>,
        progress: Progress,
        /// The id of the task that was asked for, if any.
        task: Option<String>,
        /// Why the grade could not be saved, if so.
        save_error: Option<String>,
    },
    Tasks {
        lab: LabView,
        progress: Progress,
        selection: Selection,
    },
    Exam {
        view: ExamView,
        shown: Shown,
    },
    Review(String),
    Hints(Vec<HintStatus>),
    /// There is no hint if the task has none.
    Hint(HintStatus, Option<HintView>),
    Solution(Walkthrough),
    Mode {
        is_exam: bool,
    },
    State(Box<LabState>),
    Resetting,
    /// The lab will be stopped or left.
    Accepted,
    /// A question that the user must confirm. Then send the request again without `can_ask`.
    Confirm(String),
    Error {
        status: u8,
        message: String,
    },
}

/// Which part of the assignment was asked for.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Selection {
    Overview,
    /// The task with this zero-based index.
    Task(usize),
    All,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Reply {
    pub response: Response,
    /// Whether NO_COLOR was set where the lab was started. A node's shell doesn't inherit it.
    pub no_color: bool,
}

/// One line from the lab.
#[derive(Debug, Serialize, Deserialize)]
enum Message {
    Event(Event),
    Reply(Box<Reply>),
}

/// Sends `request` to the lab at `socket` and waits for its reply.
///
/// # Errors
/// Nothing is listening, or the reply is malformed.
pub fn send(socket: &Path, request: &Request, on_event: OnEvent<'_>) -> io::Result<Reply> {
    let stream = with_short_path(socket, UnixStream::connect)?;
    write_line(&stream, request)?;
    for line in BufReader::new(&stream).lines() {
        match serde_json::from_str(&line?)? {
            Message::Event(event) => on_event(event),
            Message::Reply(reply) => return Ok(*reply),
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}
