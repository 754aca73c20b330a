//! Proves that leaving a lab and resuming it changes no grade, and that an untouched lab has an
//! empty change set.

use std::time::Duration;

use changes::{ChangeSet, Snapshot};
use grade::{Report, verdict::escape_controls};
use lab_format::{Lab, free::Fact};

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
    let mut opened = None;
    let mut run_stage = |stage: &Stage| {
        let script = if stage.runs_solution { solution } else { &[] };
        let request = LabRequest::same_as(lab, overrides);
        let (run, change) = match stage.is_solved {
            true => isolated::run_job(&Job::Grade(request, options), script, &home)
                .map(|run| (run, None)),
            false => run_untouched(
                lab,
                &Job::GradeAndSnapshot(request, options),
                &home,
                &mut opened,
            ),
        }
        .map_err(|error| Error::Failed(format!("{}: {error}", stage.name)))?;
        transcript += &format!("--- {}\n{}", stage.name, run.transcript);
        took += run.took;
        let expectation = match stage.is_solved {
            true => Expectation::Loses(Vec::new()),
            false => Expectation::Untouched,
        };
        let reason = expectation.mismatch(&run.report).or(change);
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

/// Also returns what has changed since the snapshot `opened`, which the first call takes.
fn run_untouched(
    lab: &Lab,
    job: &Job,
    home: &TemporaryHome,
    opened: &mut Option<Snapshot>,
) -> Result<(Run<Report>, Option<String>), Error> {
    let Run {
        report: (report, [first, last]),
        transcript,
        took,
    } = isolated::run_job(job, &[], home)?;
    let changes = ChangeSet::between(opened.get_or_insert(first), &last);
    Ok((
        Run {
            report,
            transcript,
            took,
        },
        drift(lab, &changes),
    ))
}

/// What is wrong with the change set of an untouched lab, if anything.
fn drift(lab: &Lab, set: &ChangeSet) -> Option<String> {
    // A lab may open without etcd, or without one of its nodes.
    let is_up =
        |node: &str| !node.is_empty() && !lab.faults.iter().any(|fault| fault.removes(node));
    if let Some((item, reason)) = set.unknown.iter().find(|(item, _)| is_up(&item.node)) {
        return Some(escape_controls(format!("could not read {item}: {reason}")));
    }
    let is_declared = |target: &str| lab.free.iter().any(|free| free.covers(target, Fact::Drift));
    let changes = set
        .changes
        .iter()
        .filter(|change| !is_declared(&change.item.reference()));
    let lines = String::from_iter(
        changes.map(|change| format!("\n  {}", escape_controls(change.to_string()))),
    );
    let advice = "these change by themselves; let the setup wait for them, or list them in [[free]] as drift";
    (!lines.is_empty()).then(|| format!("{advice}:{lines}"))
}
