//! `stop`: stops a lab and deletes its files.

use std::time::{Duration, Instant};

use engine::{
    RunningLab,
    course::progress::{self, Kind},
    host,
    run::control::Request,
    state::session::{Record, Session},
};

use super::list::result;
use crate::{
    args::LabSelector,
    client,
    error::{Error, status},
};

/// How long to wait for the lab's process to release the session.
const TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(args: &LabSelector) -> Result<u8, Error> {
    let session = match &args.lab {
        Some(name) => super::saved_session(name)?,
        None => super::session(None, |_| true, ("was started", "were started; name one of"))?,
    };
    if !session.is_running() && !session.is_damaged() && super::keep_if_unreadable(&session)? {
        return Ok(status::DONE);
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
        return remove(&session, record);
    }
    if is_running {
        print_deleted(&session, record)?;
    }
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

/// Stops and deletes the lab that this process runs. It stays locked meanwhile, so that a `stop` in
/// another terminal waits.
///
/// # Errors
/// The nodes don't stop, or a file can't be deleted.
pub fn discard(running_lab: &RunningLab) -> Result<(), Error> {
    let record = running_lab.session.load().ok();
    running_lab.sandbox.stop()?;
    running_lab.session.remove()?;
    print_deleted(&running_lab.session, record)
}

/// Deletes a session that isn't running.
fn remove(session: &Session, record: Option<Record>) -> Result<u8, Error> {
    session.lock_and_remove()?;
    print_deleted(session, record)?;
    Ok(status::DONE)
}

/// Reports that a lab was deleted, and mentions its best result.
fn print_deleted(session: &Session, record: Option<Record>) -> Result<(), Error> {
    let home = host::home()?;
    let record = record.filter(|record| record.lab == session.name);
    let best = record.and_then(|record| progress::best(&home, Kind::Lab, &record.lab_dir));
    let best = best.map_or(String::new(), |best| result(&best));
    let kept = match best.is_empty() {
        true => String::new(),
        false => format!(" Your best result is kept: {best}."),
    };
    eprintln!("The lab `{}` was deleted.{kept}", session.name);
    Ok(())
}
