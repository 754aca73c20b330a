//! The grades that cases must get, and how a report differs from them.

use grade::{Report, TaskReport, verdict::points};

/// The expected result of a scenario.
#[derive(Debug, Clone)]
pub(crate) enum Expectation {
    /// Every task fails, and none earns partial credit.
    Untouched,
    /// The lab is graded as untouched before the script, and gets full marks after it.
    UntouchedThenSolved,
    /// These tasks are lost, all others are solved.
    Loses(Vec<String>),
    /// At least one task is unsolved.
    LosesSomething,
    /// All tasks are solved, and no undeclared mutation of the result solves them too.
    CatchesMutants,
    /// It gets full marks, and breaks before and after it change no grade.
    SolvesAcrossBreaks,
    /// The lab lacks a script for this case, which fails with this message.
    Missing(String),
}

impl Expectation {
    /// How the report of a single run differs from this; `None` if it matches.
    pub(crate) fn mismatch(&self, report: &Report) -> Option<String> {
        let must_lose = |task: &TaskReport| match self {
            Self::Untouched => true,
            Self::Loses(tasks) => tasks.contains(&task.id),
            _ => false,
        };
        match self {
            Self::Missing(reason) => return Some(reason.clone()),
            Self::LosesSomething => {
                let reason = "no check fails when this command is left out";
                return report.solved().then(|| reason.into());
            }
            _ if !report.remark.is_empty() => return Some(report.remark.clone()),
            _ => {}
        }
        let wrong = report.tasks.iter().find_map(|task| {
            let how = match must_lose(task) {
                _ if task.is_inconclusive() => {
                    format!("could not be checked: {}", findings(report))
                }
                true if !task.failed() => "should fail, but passed".into(),
                false if !task.solved() => format!("should pass, but failed: {}", findings(report)),
                _ => return None,
            };
            Some(format!("`{}` {how}", task.id))
        });
        if wrong.is_none() && matches!(self, Self::Untouched) && report.earned_hundredths > 0 {
            let earned = points(report.earned_hundredths);
            return Some(format!(
                "it earns {earned} points without any work; see the checks with `percent`"
            ));
        }
        wrong
    }
}

/// The findings of all checks that didn't pass.
pub(crate) fn findings(report: &Report) -> String {
    let findings: Vec<String> = report.tasks.iter().flat_map(TaskReport::findings).collect();
    findings.join("; ")
}
