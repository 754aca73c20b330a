//! Works out which running lab, and which of its tasks, a command line refers to.

use engine::{host, session::Session};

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

/// The running exam `wanted`; `None` matches any.
fn exam(wanted: Option<&str>) -> Result<Option<Session>, Error> {
    let is_wanted = |exam: &Session| wanted.is_none_or(|name| exam.name == name);
    let mut exams = Session::all_exams(&host::home()?)?.into_iter();
    Ok(exams.find(|exam| is_wanted(exam) && exam.is_running()))
}

/// Finds a running lab, or else a running exam.
pub(super) fn running(wanted: Option<&str>) -> Result<Session, Error> {
    match super::running(wanted) {
        Ok(session) => Ok(session),
        Err(error) => exam(wanted)?.ok_or(error),
    }
}
