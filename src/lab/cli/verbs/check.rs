//! `check`, `task`, `hint` and `reset`: forwarded to the process that runs the lab.

use super::which::{meant, running};
use crate::{
    args::{Check, Format, Task},
    client,
    error::Error,
    serve::Request,
};

pub fn run(args: &Check) -> Result<u8, Error> {
    let (lab, task) = meant(args.lab.as_deref(), args.task.as_deref())?;
    word("check", lab, task, args.format == Format::Json)
}

pub fn task(args: &Task) -> Result<u8, Error> {
    let (lab, task) = meant(args.lab.as_deref(), args.task.as_deref())?;
    word("task", lab, task, false)
}

/// Sends a lab command to a running lab.
pub fn word(
    word: &str,
    wanted: Option<&str>,
    task: Option<String>,
    json: bool,
) -> Result<u8, Error> {
    let session = running(wanted)?;
    let request = Request {
        json,
        ..Request::new(word, task)
    };
    client::ask_running(&session, &request)
}
