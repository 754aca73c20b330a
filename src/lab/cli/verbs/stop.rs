//! `stop`: stops a lab and deletes its files.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use engine::{
    RunningLab,
    course::progress::{self, Kind},
    host,
    run::{control::Request, recovery},
    state::session::Session,
};

use super::list::result;
use crate::{
    args::LabSelector,
    client,
    error::{self, Error, status},
};

/// How long to wait for the lab's process to release the session.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) fn run(args: &LabSelector) -> Result<u8, Error> {
    let session = match &args.lab {
        Some(name) => super::saved_session(name)?,
        None => super::session(None, |_| true, ("was started", "were started; name one of"))?,
    };
    if !session.is_running() && !session.is_damaged() {
        match recovery::before_deleting(&session) {
            Err(moved @ Error::MovedAside { .. }) => {
                error::show(&moved);
                return Ok(status::DONE);
            }
            other => other?,
        }
    }
    if session.is_exam() {
        return remove_exam(&session);
    }
    let (is_running, record) = (session.is_running(), session.load().ok());
    if is_running {
        let sent = client::send_to_session(&session, &Request::Stop, false);
        // A lab that was already shutting down doesn't answer.
        if session.is_running() {
            sent?;
        }
        let begun = Instant::now();
        while session.is_running() {
            if begun.elapsed() > TIMEOUT {
                let message = format!("timed out waiting for the lab `{}` to stop", session.name);
                return Err(Error::Failed(message));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }
    if session.dir().exists() {
        session.lock_and_remove()?;
    }
    let record = record.filter(|record| record.lab == session.name);
    print_deleted(&session, record.as_ref().map(|record| &*record.lab_dir))?;
    Ok(status::DONE)
}

fn remove_exam(exam: &Session) -> Result<u8, Error> {
    if exam.is_running() {
        let message = format!(
            "the exam `{}` is running; type `finish` in its shell to end it",
            exam.name
        );
        return Err(Error::Usage(message));
    }
    exam.lock_and_remove()?;
    eprintln!("The exam `{}` was deleted.", exam.name);
    Ok(status::DONE)
}

/// Reports that the lab of this process was deleted.
pub(crate) fn print_discarded(running_lab: &RunningLab) -> Result<(), Error> {
    let (lab, session) = (&running_lab.lab, &running_lab.session);
    print_deleted(session, (lab.id == session.name).then_some(&lab.dir))
}

/// Reports that a session was deleted, and mentions the best result of the lab in `lab_dir`.
fn print_deleted(session: &Session, lab_dir: Option<&Path>) -> Result<(), Error> {
    let home = host::home()?;
    let best = lab_dir.and_then(|dir| progress::best(&home, Kind::Lab, dir));
    let best = best.map_or(String::new(), |best| result(&best));
    let kept = match best.is_empty() {
        true => String::new(),
        false => format!(" Your best result is kept: {best}."),
    };
    eprintln!("The lab `{}` was deleted.{kept}", session.name);
    Ok(())
}
