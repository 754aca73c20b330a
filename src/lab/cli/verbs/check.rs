//! `check`, `task`, `hint`, `solution` and `reset`: forwarded to the process that runs the lab.

use engine::run::control::Request;

use super::which::{resolve, running};
use crate::{
    args::{Check, Format, Solution, Task},
    client,
    error::Error,
    prompt,
};

pub(crate) fn run(args: &Check) -> Result<u8, Error> {
    let (lab, task) = resolve(args.lab.as_deref(), args.task.as_deref())?;
    client::send_to_session(
        &running(lab)?,
        &Request::Check(task),
        args.format == Format::Json,
    )
}

pub(crate) fn task(args: &Task) -> Result<u8, Error> {
    let (lab, task) = resolve(args.lab.as_deref(), args.task.as_deref())?;
    send(lab, &Request::Task(task))
}

pub(crate) fn solution(args: &Solution) -> Result<u8, Error> {
    let (task, can_ask) = (args.task.clone(), prompt::can_ask());
    send(args.lab.as_deref(), &Request::Solution { task, can_ask })
}

/// Sends a request to a running lab, and prints the response as text.
pub(crate) fn send(lab: Option<&str>, request: &Request) -> Result<u8, Error> {
    client::send_to_session(&running(lab)?, request, false)
}
