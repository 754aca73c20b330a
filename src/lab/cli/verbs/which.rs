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

/// The running lab of an exam. `wanted` names the lab or the exam; `None` matches any.
fn exam_lab(wanted: Option<&str>) -> Result<Option<Session>, Error> {
    for room in Session::all_exams(&host::home()?)? {
        let labs = room.labs()?;
        let mut fitting = labs
            .into_iter()
            .filter(|lab| wanted.is_none_or(|name| lab.name == name || room.name == name));
        if let Some(lab) = fitting.find(Session::is_running) {
            return Ok(Some(lab));
        }
    }
    Ok(None)
}

/// Finds a running lab, either standalone or in an exam.
pub(super) fn running(wanted: Option<&str>) -> Result<Session, Error> {
    match super::running(wanted) {
        Ok(session) => Ok(session),
        Err(error) => exam_lab(wanted)?.ok_or(error),
    }
}
