//! Proves that leaving a lab and resuming it changes no grade.

use std::time::Duration;

use grade::Report;
use lab_format::Lab;

use super::expectation::Expectation;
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

/// One isolated run, which ends by grading the lab and leaving it.
struct Stage {
    name: &'static str,
    runs_solution: bool,
    is_solved: bool,
}

const STAGES: [Stage; 4] = [
    Stage {
        name: "at the start",
        runs_solution: false,
        is_solved: false,
    },
    Stage {
        name: "after a break in the untouched lab",
        runs_solution: false,
        is_solved: false,
    },
    Stage {
        name: "after another break and the solution",
        runs_solution: true,
        is_solved: true,
    },
    Stage {
        name: "after a break in the solved lab",
        runs_solution: false,
        is_solved: true,
    },
];

/// Runs the stages until one gets a wrong grade. Returns the last grade with the output of all
/// stages, and what is wrong with it, if anything.
pub(crate) fn prove(
    lab: &Lab,
    solution: &[u8],
    limits: &Limits,
    overrides: &BinaryOverrides,
) -> Result<(Run<Report>, String), Error> {
    let home = TemporaryHome::new()?;
    let (mut transcript, mut took) = (String::new(), Duration::ZERO);
    let options = ScriptOptions {
        limits: *limits,
        discard: false,
    };
    let job = Job::Grade(LabRequest::same_as(lab, overrides), options);
    let mut run_stage = |stage: &Stage| {
        let script = if stage.runs_solution { solution } else { &[] };
        let run: Run<Report> = isolated::run_job(&job, script, &home)
            .map_err(|error| Error::Failed(format!("{}: {error}", stage.name)))?;
        transcript += &format!("--- {}\n{}", stage.name, run.transcript);
        took += run.took;
        let expectation = match stage.is_solved {
            true => Expectation::Loses(Vec::new()),
            false => Expectation::Untouched,
        };
        let reason = expectation.mismatch(&run.report);
        let reason = reason.map_or_else(String::new, |reason| format!("{}: {reason}", stage.name));
        Ok::<_, Error>((reason, run.report))
    };
    let [first, later @ ..] = &STAGES;
    let (mut reason, mut report) = run_stage(first)?;
    for stage in later {
        if reason.is_empty() {
            (reason, report) = run_stage(stage)?;
        }
    }
    let run = Run {
        report,
        transcript,
        took,
    };
    Ok((run, reason))
}
