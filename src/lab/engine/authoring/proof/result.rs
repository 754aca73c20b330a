//! The result of one case of `verify`, for a lab or an exam pack.

use std::time::Duration;

use grade::{
    Outcome, Provenance, Report,
    verdict::{CheckReport, points},
};
use serde::Serialize;

use crate::{Error, authoring::mutation::Mutant};

/// The result of one run in a proof.
#[derive(Debug, Clone, Serialize)]
pub struct CaseResult {
    /// The lab, or the exam pack.
    pub lab: String,
    /// The lab or pack that was proven, and kubedrill's version.
    pub provenance: Provenance,
    /// The case's name, which says what was run.
    pub scenario: String,
    /// The number of the repeat, starting at 1.
    pub repeat: u32,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// Whether the grade was the expected one. For a wrong turn, that means losing points.
    pub passed: bool,
    /// Why the case failed; empty if it passed.
    pub reason: String,
    /// The points, as in `3 of 5`; `no` if there was no grade.
    pub score: String,
    /// How long the run took; 0 if there was none.
    pub seconds: f64,
    /// One letter per check, with `/` between tasks (`pf/p`), for comparing repeats.
    pub verdicts: String,
    /// The changes that `--mutate` tried. Left out if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub mutants: Vec<Mutant>,
    /// What the run printed.
    #[serde(skip)]
    pub transcript: String,
    /// Whether the case runs no script.
    #[serde(skip)]
    pub(super) is_untouched: bool,
}

impl CaseResult {
    /// A result that counts as failed until its case has run.
    pub(super) fn new(
        lab: &str,
        provenance: Provenance,
        scenario: &str,
        repeat: u32,
        seed: u64,
    ) -> Self {
        Self {
            lab: lab.to_owned(),
            provenance,
            scenario: scenario.to_owned(),
            repeat,
            seed,
            passed: false,
            reason: String::new(),
            score: "no".into(),
            seconds: 0.0,
            verdicts: String::new(),
            mutants: Vec::new(),
            transcript: String::new(),
            is_untouched: false,
        }
    }

    /// Notes why the case got no grade.
    pub(super) fn record_error(&mut self, error: &Error, took: Duration) {
        self.seconds = seconds(took);
        self.reason = error.to_string();
    }

    /// Notes the grade that the case got.
    pub(super) fn record(&mut self, report: &Report, took: Duration) {
        self.seconds = seconds(took);
        self.score = format!("{} of {}", points(report.earned_hundredths), report.points);
        self.verdicts = verdicts(report);
    }
}

pub(super) fn seconds(took: Duration) -> f64 {
    (took.as_secs_f64() * 1000.0).round() / 1000.0
}

/// One letter per check (passed, failed or unknown), with `/` between tasks.
pub(super) fn verdicts(report: &Report) -> String {
    let letter = |check: &CheckReport| match check.outcome {
        Outcome::Passed { .. } => 'p',
        Outcome::Failed { .. } => 'f',
        Outcome::Error { .. } => 'u',
    };
    let tasks: Vec<String> = report
        .tasks
        .iter()
        .map(|task| task.checks.iter().map(letter).collect())
        .collect();
    tasks.join("/")
}
