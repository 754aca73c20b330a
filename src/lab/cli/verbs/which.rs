//! Works out which running lab, and which of its tasks, a command line refers to.

use engine::{host, state::session::Session};

use crate::{error::Error, find};

/// Resolves the arguments to a lab and a task. A single argument is a task unless it names a lab, a
/// session or a running exam.
pub(super) fn resolve<'a>(
    first: Option<&'a str>,
    second: Option<&str>,
) -> Result<(Option<&'a str>, Option<String>), Error> {
    let home = host::home()?;
    let is_lab = match first {
        Some(first) => {
            let is_started =
                |lab: Session| lab.exists() || Session::for_exam(&home, &lab.name).is_running();
            super::session_for(&home, first).is_ok_and(is_started) || find::lab(first).is_ok()
        }
        None => true,
    };
    Ok(match second {
        None if !is_lab => (None, first.map(str::to_owned)),
        task => (first, task.map(str::to_owned)),
    })
}

/// The running lab or exam `wanted`, or else the only one that is running.
pub(super) fn running(wanted: Option<&str>) -> Result<Session, Error> {
    let home = host::home()?;
    let mut found = Session::all_exams(&home)?;
    found.retain(|exam| wanted.is_none_or(|name| exam.name == name) && exam.is_running());
    if found.is_empty() || wanted.is_some() {
        return super::running(wanted).or_else(|error| found.pop().ok_or(error));
    }
    found.extend(Session::all(&home)?.into_iter().filter(Session::is_running));
    if found.len() == 1 {
        return Ok(found.remove(0));
    }
    let names = Vec::from_iter(found.iter().map(|one| one.name.as_str())).join(", ");
    Err(Error::Usage(format!(
        "several labs or exams are running; name one of {names}"
    )))
}
