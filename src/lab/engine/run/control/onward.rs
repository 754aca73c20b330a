//! `solution` and `next`: the commands that take a student further, outside an exam.

use std::path::PathBuf;

use grade::{Report, verdict::points};
use lab_format::{layout, model::Task};

use super::{LabControl, Response, StopReason};
use crate::{
    Error, OnEvent, RunningLab,
    course::{
        catalog::{Catalog, Domain},
        readiness::next_drill,
        view::next_lab,
        walkthrough::{Walkthrough, matching_solution},
    },
    host,
};

/// A learner's request to leave a lab for the following one.
#[derive(Debug, Clone)]
pub struct NextLab {
    /// The directory of the following lab.
    pub dir: PathBuf,
    /// The grade of the lab that is left.
    pub report: Report,
}

/// Which drills `next` chooses from.
#[derive(Debug, Clone, Default)]
pub struct DrillSeries {
    /// `None` for all domains.
    pub domain: Option<Domain>,
    /// The names of the drills so far.
    pub served: Vec<String>,
}

/// Answers `solution`, and marks the attempt as helped unless the lab is already solved.
pub(crate) fn solution(
    task: Option<&Task>,
    can_ask: bool,
    running_lab: &RunningLab,
) -> Result<Response, Error> {
    let lab = &running_lab.lab;
    let Some(at) = matching_solution(lab) else {
        let message = "this lab has no solution for the values of this run";
        return Err(Error::Usage(message.into()));
    };
    let task = task.map(|task| task.id.as_str());
    let walkthrough = Walkthrough::new(lab, &lab.solutions[at], task);
    let mut record = running_lab.session.load()?;
    let is_solved = |task: &Task| record.solved_after.contains_key(&task.id);
    if !lab.tasks.iter().all(is_solved) {
        if can_ask && record.helped.is_empty() {
            let question = "Once you have seen the solution, this attempt is marked as helped, and \
                            won't count as your best result. Show it?";
            return Ok(Response::Confirm(question.into()));
        }
        let ids = lab.tasks.iter().map(|task| &task.id);
        let ids = ids.filter(|id| record.helped.contains(id) || walkthrough.tasks.contains(id));
        record.helped = ids.cloned().collect();
        running_lab.session.save(&record)?;
    }
    Ok(Response::Solution(walkthrough))
}

/// Answers `next`: grades the lab, and leaves the rest to the thread that runs it.
pub(crate) fn next(
    can_ask: bool,
    running_lab: &RunningLab,
    control: &LabControl,
    on_event: OnEvent<'_>,
) -> Result<Response, Error> {
    if control.is_script {
        let message = "`next` needs a terminal for the next lab, but this lab is running a script";
        return Err(Error::Usage(message.into()));
    }
    let lab = &running_lab.lab;
    if layout::is_drill(&lab.dir) {
        return after_drill(can_ask, running_lab, control, on_event);
    }
    let Some(next) = next_lab(lab) else {
        return Err(Error::Usage(format!(
            "no lab follows `{}`; `exit` leaves and grades it, and `kubedrill list` shows the others",
            lab.id
        )));
    };
    let report = running_lab.check(on_event)?;
    if can_ask && !report.solved() {
        return Ok(Response::Confirm(format!(
            "This lab isn't solved yet: {} of {} points. You can resume it later. Go on to `{next}`?",
            points(report.earned_hundredths),
            report.points
        )));
    }
    let dir = lab.dir.with_file_name(next.as_str());
    control.request_stop(StopReason::Next(NextLab { dir, report }.into()));
    Ok(Response::Accepted)
}

/// Answers `next` in a drill, whose result has a say in which drill follows.
fn after_drill(
    can_ask: bool,
    running_lab: &RunningLab,
    control: &LabControl,
    on_event: OnEvent<'_>,
) -> Result<Response, Error> {
    let report = running_lab.check(on_event)?;
    running_lab.save_grade(&report, on_event)?;
    if can_ask && !report.solved() {
        let question = "This drill isn't solved yet; `check` says why. Skip it?";
        return Ok(Response::Confirm(question.into()));
    }
    let (catalog, series) = (Catalog::load(&host::home()?)?, &control.drills);
    let now = jiff::Timestamp::now();
    let Some(next) = next_drill(&catalog, series.domain, &series.served, now) else {
        let message = "there is no other drill; `exit` leaves this one";
        return Err(Error::Usage(message.into()));
    };
    let dir = next.path.clone();
    control.request_stop(StopReason::Next(NextLab { dir, report }.into()));
    Ok(Response::Accepted)
}
