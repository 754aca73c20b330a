//! Proves that leaving a lab and resuming it changes no grade.

use std::{ffi::OsString, time::Duration};

use grade::Report;
use lab_format::Lab;

use super::expectation::Expectation;
use crate::{
    Error,
    run::{
        isolated::{self, Run, TemporaryHome},
        limits::Limits,
    },
    state::session::BinaryOverrides,
};

/// One run of `start`, which ends by grading the lab and leaving it.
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
pub fn prove(
    lab: &Lab,
    solution: &[u8],
    limits: &Limits,
    overrides: &BinaryOverrides,
) -> Result<(Run<Report>, String), Error> {
    let home = TemporaryHome::new()?;
    let (mut transcript, mut took) = (String::new(), Duration::ZERO);
    let mut run_stage = |stage: &Stage, mut args: Vec<OsString>| {
        args.extend(isolated::limit_args(limits));
        let script = if stage.runs_solution { solution } else { &[] };
        let run: Run<Report> = isolated::run_in(&home, &args, lab.seed, script, overrides)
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
    let mut args = isolated::start_args(&lab.dir, &lab.given);
    args.retain(|arg| arg != "--discard");
    let [first, later @ ..] = &STAGES;
    let (mut reason, mut report) = run_stage(first, args)?;
    for stage in later {
        if reason.is_empty() {
            let args = vec!["start".into(), (&lab.dir).into(), "--resume".into()];
            (reason, report) = run_stage(stage, args)?;
        }
    }
    let run = Run {
        report,
        transcript,
        took,
    };
    Ok((run, reason))
}
