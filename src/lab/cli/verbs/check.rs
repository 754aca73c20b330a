//! `check`, `task`, `hint` and `reset`: forwarded to the process that runs the lab.

use crate::{
    args::{Check, Format, Task},
    client,
    error::Error,
    find,
    serve::Request,
    sitting, stage,
};

pub fn run(args: &Check) -> Result<u8, Error> {
    let (lab, task) = meant(args.lab.as_deref(), args.task.as_deref())?;
    word("check", lab, task, args.format == Format::Json)
}

pub fn task(args: &Task) -> Result<u8, Error> {
    let (lab, task) = meant(args.lab.as_deref(), args.task.as_deref())?;
    word("task", lab, task, false)
}

/// Resolves the arguments to a lab and a task. A single argument is a task unless it names a lab, a
/// session or a running exam.
pub(super) fn meant<'a>(
    first: Option<&'a str>,
    second: Option<&str>,
) -> Result<(Option<&'a str>, Option<String>), Error> {
    let home = stage::home()?;
    let is_lab = match first {
        Some(first) => {
            super::named(&home, first).exists()
                || find::lab(first).is_ok()
                || sitting::room(&home, first).is_running()
        }
        None => true,
    };
    Ok(match second {
        None if !is_lab => (None, first.map(str::to_owned)),
        task => (first, task.map(str::to_owned)),
    })
}

/// Sends a lab command to a running lab.
pub fn word(
    word: &str,
    wanted: Option<&str>,
    task: Option<String>,
    json: bool,
) -> Result<u8, Error> {
    let session = super::shell::running(wanted)?;
    let request = Request {
        json,
        ..Request::new(word, task)
    };
    client::ask_running(&session, &request)
}
