//! Proves that leaving a lab and resuming it changes no grade.

use std::{ffi::OsString, time::Duration};

use grade::{Report, TaskReport};
use lab_format::Lab;

use crate::{
    Error,
    isolated_run::{self, Run, TemporaryHome},
    limits::Limits,
    session::BinaryOverrides,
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
        args.extend(isolated_run::limit_args(limits));
        let script = if stage.runs_solution { solution } else { &[] };
        let run: Run<Report> = isolated_run::run_in(&home, &args, lab.seed, script, overrides)
            .map_err(|error| Error::Failed(format!("{}: {error}", stage.name)))?;
        transcript += &format!("--- {}\n{}", stage.name, run.transcript);
        took += run.took;
        Ok::<_, Error>((mismatch(stage, &run.report), run.report))
    };
    let mut args = isolated_run::start_args(&lab.dir, &lab.given);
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

/// The first task whose grade is wrong at this stage; empty if there is none.
fn mismatch(stage: &Stage, report: &Report) -> String {
    let wrong = |task: &TaskReport| {
        let (id, findings) = (&task.id, task.findings().join("; "));
        match stage.is_solved {
            _ if task.is_inconclusive() => Some(format!("`{id}` could not be checked: {findings}")),
            true if !task.solved() => Some(format!("`{id}` should pass, but failed: {findings}")),
            false if !task.failed() => Some(format!("`{id}` should fail, but passed")),
            false if task.earned_hundredths > 0 => Some(format!("`{id}` earns points")),
            _ => None,
        }
    };
    let remark = Some(report.remark.clone()).filter(|remark| !remark.is_empty());
    let reason = remark.or_else(|| report.tasks.iter().find_map(wrong));
    reason.map_or_else(String::new, |reason| format!("{}: {reason}", stage.name))
}
