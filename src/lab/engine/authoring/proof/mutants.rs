//! The cases of `verify --mutate`, and their verdicts.

use std::collections::BTreeSet;

use lab_format::Lab;

use super::{
    CaseResult,
    cases::{self, Scenario},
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

/// The first solution for each set of fixed values.
pub(crate) fn scenarios(lab: &Lab) -> Vec<Scenario> {
    let mut seen = BTreeSet::new();
    let mut scenarios = cases::scenarios(lab);
    scenarios.retain(|one| one.is_solution() && seen.insert(one.given.clone()));
    for scenario in &mut scenarios {
        scenario.name += " mutated";
        scenario.expectation = Expectation::CatchesMutants;
    }
    scenarios
}

/// Solves the lab in a child process, which then tries the mutations.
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
    let job = Job::Mutate(LabRequest::same_as(lab, overrides), options);
    isolated::run_job(&job, script, &TemporaryHome::new()?)
}

/// Fails `proof` if the solution didn't get full marks, or a mutant did that isn't declared free.
pub(crate) fn judge(lab: &Lab, run: Run<Mutants>, proof: &mut CaseResult) {
    let Mutants { report, mutants } = run.report;
    proof.record(&report, run.took);
    let is_undeclared = |mutant: &&Mutant| {
        let mut declarations = lab.free.iter();
        mutant.survived && !declarations.any(|free| free.covers(&mutant.target, mutant.fact))
    };
    let describe = |one: &Mutant| format!("\n  {} {} ({})", one.target, one.change, one.fact);
    let survivors: String = mutants.iter().filter(is_undeclared).map(describe).collect();
    if !report.solved() {
        proof.reason = format!("the solution failed: {}", findings(&report));
        proof.transcript = run.transcript;
    } else if !survivors.is_empty() {
        proof.reason = format!(
            "these changes still get full marks; add a check, or list them in [[free]]:{survivors}"
        );
    }
    proof.passed = proof.reason.is_empty();
    proof.mutants = mutants;
}
