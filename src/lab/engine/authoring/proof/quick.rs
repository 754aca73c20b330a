//! The case of `verify --quick`, which grades one cluster before and after a solution.

use grade::Report;
use lab_format::Lab;

use super::{
    cases::{self, Scenario},
    expectation::Expectation,
};
use crate::{
    Error,
    run::{
        isolated::{self, Job, Run, TemporaryHome},
        limits::Limits,
        request::LabRequest,
        scripted::ScriptOptions,
    },
    state::session::BinaryOverrides,
};

/// The case of the first solution, or the untouched case if the lab has no solution.
pub(crate) fn scenario(lab: &Lab) -> Scenario {
    let mut all = cases::scenarios(lab).into_iter();
    match all.find(Scenario::is_solution) {
        Some(solution) => Scenario {
            name: format!("untouched, then {}", solution.name),
            expectation: Expectation::UntouchedThenSolved,
            ..solution
        },
        None => Scenario::untouched(),
    }
}

/// Returns the first wrong grade and what is wrong with it, or else the last grade and no text.
pub(crate) fn prove(
    lab: &Lab,
    solution: &[u8],
    limits: &Limits,
    overrides: &BinaryOverrides,
) -> Result<(Run<Report>, String), Error> {
    let options = ScriptOptions {
        limits: *limits,
        discard: true,
    };
    let job = Job::GradeBeforeAndAfter(LabRequest::same_as(lab, overrides), options);
    let run: Run<(Report, Report)> = isolated::run_job(&job, solution, &TemporaryHome::new()?)?;
    let (before, after) = run.report;
    let (reason, report) = match Expectation::Untouched.mismatch(&before) {
        Some(reason) => (Some(format!("in the untouched lab: {reason}")), before),
        None => (Expectation::Loses(Vec::new()).mismatch(&after), after),
    };
    let run = Run {
        report,
        transcript: run.transcript,
        took: run.took,
    };
    Ok((run, reason.unwrap_or_default()))
}
