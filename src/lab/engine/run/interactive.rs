//! The loop of a lab that a person works in, whether in a terminal or in the desk.

use std::path::PathBuf;

use grade::Report;

use super::control::{DrillSeries, LabControl, StopReason, serving};
use crate::{Error, OnEvent, RunningLab, course::view::Progress};

/// What [`run_interactive`] needs from a user interface.
pub trait Frontend {
    /// Lets the learner work until `control` has a reason to stop, or the front end has its own.
    /// It is called again after each reset.
    fn interact(&self, lab: &RunningLab, control: &LabControl) -> Result<StopReason, Error>;

    /// Does `work`, and shows the `activity` and its events meanwhile.
    fn during<T>(&self, activity: Activity, work: impl FnOnce(OnEvent<'_>) -> T) -> T;
}

/// What the learner has to wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Activity {
    /// The lab starts over with the same values.
    Resetting,
    /// The last grade is being made and saved.
    Checking,
    /// The nodes are being stopped, and their files deleted.
    Deleting,
}

/// How the work in a lab has ended. Unless the lab was deleted, it can be resumed.
#[derive(Debug)]
pub enum Ending {
    /// The lab was deleted without a grade.
    Deleted,
    /// The front end is closing or the lab is a playground, so nothing was graded.
    Interrupted,
    /// The learner has left, but the grader could not run.
    Ungraded(Error),
    /// The learner has left, and this is the grade.
    Graded(Box<FinalGrade>),
}

/// The grade of a lab that the learner has left.
#[derive(Debug)]
pub struct FinalGrade {
    /// The verdicts and the points.
    pub report: Report,
    /// The progress with this grade, or why the grade could not be saved.
    pub progress: Result<Progress, Error>,
    /// Whether the learner's last `check` showed the same.
    pub was_shown: bool,
    /// The directory of the lab to start now, if the learner left with `next` or `skip`.
    pub next: Option<PathBuf>,
}

/// Answers the lab's commands while the learner works, starts over at each reset, and finally grades
/// or deletes the lab. The nodes may still be running, so that the grade can be shown without delay.
///
/// # Errors
/// The front end failed, or the lab could not be served, reset or deleted.
pub fn run_interactive(
    mut lab: RunningLab,
    drills: &DrillSeries,
    frontend: &impl Frontend,
) -> Result<(RunningLab, Ending), Error> {
    let ending = loop {
        let control = LabControl::in_series(drills.clone());
        let reason = serving(&lab, &control, || frontend.interact(&lab, &control))?;
        let next = match control.request_stop(reason) {
            StopReason::Reset => {
                lab = frontend.during(Activity::Resetting, |on_event| lab.reset(on_event))?;
                continue;
            }
            StopReason::Delete => {
                frontend.during(Activity::Deleting, |_| lab.delete())?;
                break Ending::Deleted;
            }
            StopReason::Interrupt => break Ending::Interrupted,
            StopReason::Leave if lab.lab.is_playground() => break Ending::Interrupted,
            StopReason::Leave => None,
            StopReason::Next(next) => Some((next.dir, next.report)),
        };
        let (next, report) = next.unzip();
        let graded = frontend.during(Activity::Checking, |on_event| {
            let report = report.map_or_else(|| lab.check(on_event), Ok)?;
            Ok(Box::new(FinalGrade {
                progress: lab.save_grade(&report, on_event),
                was_shown: control.was_shown(&report),
                report,
                next,
            }))
        });
        break graded.map_or_else(Ending::Ungraded, Ending::Graded);
    };
    Ok((lab, ending))
}
