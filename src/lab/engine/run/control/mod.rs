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
        /// `None` asks for the whole solution.
        task: Option<String>,
        /// As for [`Self::Leave`].
        can_ask: bool,
    },
    /// Asks whether the lab is part of an exam.
    Mode,
    /// Asks for all that the student has been shown so far.
    State,
    /// Starts the lab over with the same values.
    Reset,
    /// Stops the lab and deletes its files.
    Stop,
    /// Moves on from a lab or a drill, or ends an exam.
    Leave {
        /// The command that the learner typed.
        command: LeaveCommand,
        /// Whether the client can ask the user for confirmation, and hasn't yet.
        can_ask: bool,
    },
    /// In an exam: toggles a task's flag.
    Flag(Option<String>),
    /// A request that only an exam accepts.
    Exam(ExamRequest),
}

/// A command that leaves a lab or an exam.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaveCommand {
    /// Goes on to the next lab or drill.
    Next,
    /// Goes on to the next drill without asking. Other labs refuse it.
    Skip,
    /// Ends an exam and has it graded.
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
    /// The answer to [`Request::Check`].
    Grade {
        /// The lab's texts.
        lab: LabView,
        /// The grade of all tasks, even if only one was asked for.
        report: Box<Report>,
        /// The time worked and the tasks solved so far.
        progress: Progress,
        /// The id of the task that was asked for, if any.
        task: Option<String>,
        /// Why the grade could not be saved, if so.
        save_error: Option<String>,
    },
    /// A lab's answer to [`Request::Task`].
    Tasks {
        /// The lab's texts.
        lab: LabView,
        /// The time worked and the tasks solved so far.
        progress: Progress,
        /// The part to show.
        selection: Selection,
    },
    /// An exam's answer to requests about its tasks, flags and clock.
    Exam {
        /// The exam after the request took effect.
        view: ExamView,
        /// The part to show.
        shown: Shown,
    },
    /// The lab's explanation, for `task review`.
    Review(String),
    /// How many hints of each task are used.
    Hints(Vec<HintStatus>),
    /// There is no hint if the task has none.
    Hint(HintStatus, Option<HintView>),
    /// The answer to [`Request::Solution`].
    Solution(Walkthrough),
    /// The answer to [`Request::Mode`].
    Mode {
        /// False for a lab that runs on its own.
        is_exam: bool,
    },
    /// The answer to [`Request::State`].
    State(Box<LabState>),
    /// The lab is about to start over.
    Resetting,
    /// The lab will be stopped or left.
    Accepted,
    /// A question that the user must confirm. Then send the request again without `can_ask`.
    Confirm(String),
    /// The request was refused, or failed.
    Error {
        /// The exit status for the client: one of those in [`crate::error::status`].
        status: u8,
        /// The text for the user.
        message: String,
    },
}

/// Which part of the assignment was asked for.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Selection {
    /// The list of tasks.
    Overview,
    /// The task with this zero-based index.
    Task(usize),
    /// The full text of every task.
    All,
}

/// What a lab sends back over its socket.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reply {
    /// The result of the request.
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
