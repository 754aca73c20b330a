//! The cases of `verify --mutate`, and their verdicts.

use std::{collections::BTreeSet, time::Instant};

use lab_format::Lab;

use super::{
    CaseResult,
    cases::Scenario,
    expectation::{Expectation, findings},
};
use crate::{
    Error,
    authoring::mutation::{Mutant, Mutants},
    run::{
        isolated::{self, Job, Run, TemporaryHome},
        limits::Limits,
        request::LabRequest,
        scripted::ScriptOptions,
    },
    state::session::BinaryOverrides,
};

/// The first solution for each fault.
pub(crate) fn scenarios(lab: &Lab) -> Vec<Scenario> {
    let mut seen = BTreeSet::new();
    let mut scenarios = super::values::scenarios(lab);
    scenarios.retain(|one| one.is_solution() && seen.insert(one.given.clone()));
    for scenario in &mut scenarios {
        scenario.name += " mutated";
        scenario.expectation = Expectation::CatchesMutants;
    }
    scenarios
}

/// Solves the lab in a child process, which then tries the mutations. Starts over after each one that
/// can't be undone.
pub(crate) fn run(
    lab: &Lab,
    script: &[u8],
    overrides: &BinaryOverrides,
) -> Result<Run<Mutants>, Error> {
    let limits = Limits {
        time_limit: super::TIME_LIMIT,
        ..Limits::default()
    };
    let options = ScriptOptions {
        limits,
        discard: true,
    };
    let (mut mutants, begun) = (Vec::new(), Instant::now());
    loop {
        let job = Job::Mutate(LabRequest::same_as(lab, overrides), options, mutants.len());
        let mut run: Run<Mutants> = isolated::run_job(&job, script, &TemporaryHome::new()?)?;
        mutants.append(&mut run.report.mutants);
        if !run.report.has_more {
            (run.report.mutants, run.took) = (mutants, begun.elapsed());
            return Ok(run);
        }
    }
}

/// Fails `proof` if the solution didn't get full marks, or a mutant was misjudged that isn't
/// declared free.
pub(crate) fn judge(lab: &Lab, run: Run<Mutants>, proof: &mut CaseResult) {
    let Mutants {
        report, mutants, ..
    } = run.report;
    proof.record(&report, run.took);
    let is_declared = |one: &Mutant| {
        lab.free
            .iter()
            .any(|free| free.covers(&one.target, one.fact))
    };
    let (mut accepted, mut refused) = (String::new(), String::new());
    for one in mutants
        .iter()
        .filter(|one| one.is_misjudged() && !is_declared(one))
    {
        let line = format!("\n  {} {} ({})", one.target, one.change, one.fact);
        match one.survived {
            true => accepted += &line,
            false => refused += &format!("{line}: {}", one.finding),
        }
    }
    let lists = [
        (
            "these changes still get full marks; add a check or a rule",
            accepted,
        ),
        (
            "these changes mean the same, but lose points; check the outcome",
            refused,
        ),
    ];
    let lists = lists.iter().filter(|(_, lines)| !lines.is_empty());
    let lists = lists.map(|(advice, lines)| format!("{advice}, or list them in [[free]]:{lines}"));
    proof.reason = Vec::from_iter(lists).join("\n");
    if !report.solved() {
        proof.reason = format!("the solution failed: {}", findings(&report));
        proof.transcript = run.transcript;
    }
    proof.passed = proof.reason.is_empty();
    proof.mutants = mutants;
}
