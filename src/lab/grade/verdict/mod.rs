//! The outcomes of checks, and the resulting grades of tasks and labs.

mod cause;

use std::{collections::BTreeMap, fmt, path::Path};

use lab_format::standard;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) use cause::Cause;

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "verdict", rename_all = "snake_case")]
pub enum Outcome {
    /// The check passed.
    Passed {
        /// What was seen, in one sentence. Empty if the check's name says it all.
        found: String,
    },
    /// The check failed.
    Failed {
        /// What was seen, or the check's symptom.
        found: String,
        /// What should have been there. Empty for a symptom, or if the check's name says it.
        expected: String,
        /// The file, object or endpoint that was checked. Empty for a symptom.
        location: String,
    },
    /// The grader had trouble of its own, so the check neither passed nor failed.
    Error {
        /// Why not.
        reason: String,
        /// The file, object or endpoint that should have been checked.
        location: String,
        /// Known only to the grader process, whose reports have no other errors than its own.
        #[serde(skip)]
        cause: Cause,
    },
}

/// Escapes control characters in text from a node, so that a submission can't manipulate the
/// terminal or log of the person grading it.
pub fn escape_controls(text: impl Into<String>) -> String {
    let text = text.into();
    if !text.contains(char::is_control) {
        return text;
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for one in text.chars() {
        match one.is_control() {
            true => shown.extend(one.escape_default()),
            false => shown.push(one),
        }
    }
    shown
}

impl Outcome {
    /// A pass. `found` says what was seen, and may be empty. Control characters are escaped.
    pub fn passed(found: impl Into<String>) -> Self {
        Self::Passed {
            found: escape_controls(found),
        }
    }

    /// A failure. Control characters are escaped in `location` and `found`, which can hold text
    /// from the nodes.
    pub fn failed(
        location: impl Into<String>,
        found: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self::Failed {
            found: escape_controls(found),
            expected: expected.into(),
            location: escape_controls(location),
        }
    }

    /// The state of the cluster kept a probe from looking. The report shows this as a failure.
    pub fn error(location: impl Into<String>, reason: impl Into<String>) -> Self {
        Self::caused_by(Cause::Cluster, location, reason)
    }

    /// The same verdict without its details. Why a check could not be made is still told.
    pub(crate) fn reduced_to(self, symptom: &str) -> Self {
        let symptom = Vec::from_iter(symptom.split_whitespace()).join(" ");
        match self {
            Self::Passed { .. } => Self::passed(""),
            Self::Failed { .. } => Self::failed("", symptom, ""),
            Self::Error { reason, .. } => Self::error("this", reason),
        }
    }
}

/// A check with its outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CheckReport {
    /// What the check expects, as the learner reads it.
    pub name: String,
    /// The share of the task's points that it earns, provided that all checks without one pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<u32>,
    /// If it failed and that costs more than its own part, a sentence that says so. Otherwise left out.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cost: String,
    /// The verdict, and what the check saw.
    #[serde(flatten)]
    pub outcome: Outcome,
}

impl CheckReport {
    /// A check that earns no points of its own.
    pub fn new(name: impl Into<String>, outcome: Outcome) -> Self {
        Self {
            name: name.into(),
            percent: None,
            cost: String::new(),
            outcome,
        }
    }
}

/// The grade of a task.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TaskReport {
    /// The task's id in `lab.toml`.
    pub id: String,
    /// What the task is worth.
    pub points: u32,
    /// Hundredths of a point that were earned, less the hints' cost: all or nothing, unless checks
    /// have a `percent`.
    pub earned_hundredths: u32,
    /// Percent of the task's points that its hints cost.
    pub hint_cost_percent: u32,
    /// The task's checks, in the lab's order.
    pub checks: Vec<CheckReport>,
}

impl TaskReport {
    /// Grades a task. It is solved if all its checks passed.
    pub fn new(id: &str, points: u32, hint_cost_percent: u32, checks: Vec<CheckReport>) -> Self {
        let mut report = Self {
            id: id.to_owned(),
            points,
            earned_hundredths: 0,
            hint_cost_percent: hint_cost_percent.min(100),
            checks,
        };
        let percent = report.percent_if(|outcome| matches!(outcome, Outcome::Passed { .. }));
        report.earned_hundredths = points * percent * (100 - report.hint_cost_percent) / 100;
        report
    }

    /// The share of the points that is earned if the outcomes for which `counts` holds are passes.
    fn percent_if(&self, counts: fn(&Outcome) -> bool) -> u32 {
        let lost = self.checks.iter().filter(|check| !counts(&check.outcome));
        lost.fold(100, |left, check| {
            left.saturating_sub(check.percent.unwrap_or(100))
        })
    }

    /// One sentence for each check that didn't pass.
    pub fn findings(&self) -> Vec<String> {
        self.checks
            .iter()
            .filter_map(|check| match &check.outcome {
                Outcome::Passed { .. } => None,
                Outcome::Failed {
                    found, location, ..
                } if location.is_empty() => Some(format!("{}: {found}", check.name)),
                Outcome::Failed {
                    found,
                    expected,
                    location,
                } if expected.is_empty() => {
                    Some(format!("{}: found {found} ({location})", check.name))
                }
                Outcome::Failed {
                    found,
                    expected,
                    location,
                } => Some(format!(
                    "{}: found {}, expected {expected} ({location})",
                    check.name,
                    // Program output may have trailing whitespace.
                    found.trim_end()
                )),
                Outcome::Error {
                    reason, location, ..
                } => Some(format!(
                    "{}: could not check {location}: {reason}",
                    check.name
                )),
            })
            .collect()
    }

    /// Whether every check passed.
    pub fn solved(&self) -> bool {
        self.checks
            .iter()
            .all(|check| matches!(check.outcome, Outcome::Passed { .. }))
    }

    /// Whether any check failed. The task is then unsolved, even if others could not be made.
    pub fn failed(&self) -> bool {
        self.checks
            .iter()
            .any(|check| matches!(check.outcome, Outcome::Failed { .. }))
    }

    /// Whether the task's points depend on a check that could not be made.
    pub fn is_inconclusive(&self) -> bool {
        self.percent_if(|outcome| matches!(outcome, Outcome::Passed { .. }))
            < self.percent_if(|outcome| !matches!(outcome, Outcome::Failed { .. }))
    }
}

/// The lab or exam pack that a grade was computed from, and the program that computed it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Provenance {
    /// `built-in`, or the absolute path of the lab's directory or the pack's file.
    pub source: String,
    /// The SHA-256 of `lab.toml` or of the pack's file, in hexadecimal.
    pub sha256: String,
    /// The version of the kubedrill that graded.
    pub kubedrill_version: String,
}

impl Provenance {
    /// For a grade that this program computes from the lab or pack at `path`.
    pub fn new(path: &Path, sha256: &str) -> Self {
        Self {
            source: escape_controls(standard::source(path)),
            sha256: sha256.to_owned(),
            kubedrill_version: env!("CARGO_PKG_VERSION").to_owned(),
        }
    }

    /// What was graded, on one line.
    pub fn origin(&self, lab: &str, seed: u64) -> String {
        format!("Lab {lab}, seed {seed} ({self})")
    }
}

impl fmt::Display for Provenance {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (source, sha256, version) = (&self.source, &self.sha256, &self.kubedrill_version);
        write!(to, "{source}, sha256 {sha256:.12}, kubedrill {version}")
    }
}

/// The grade of a lab.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// The lab's name.
    pub lab: String,
    /// The lab's title.
    pub title: String,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// The lab that was graded, and kubedrill's version.
    #[serde(default)]
    pub provenance: Provenance,
    /// The variables that were set instead of drawn from the seed. Usually empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub given: BTreeMap<String, String>,
    /// What all tasks together are worth.
    pub points: u32,
    /// The score in hundredths of a point, less the hints' cost.
    pub earned_hundredths: u32,
    /// The graded tasks, in the lab's order.
    pub tasks: Vec<TaskReport>,
    /// A note on the whole run, such as an exceeded limit. Usually empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub remark: String,
    /// The ids of the tasks whose solution the learner was shown. Left out if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub helped: Vec<String>,
}

impl Report {
    /// What was graded, on one line.
    pub fn origin(&self) -> String {
        self.provenance.origin(&self.lab, self.seed)
    }

    /// Whether both reports are the same, apart from the details of passed checks.
    pub fn is_equivalent(&self, other: &Self) -> bool {
        self.earned_hundredths == other.earned_hundredths
            && self.remark == other.remark
            && self.helped == other.helped
            && self.not_passed().eq(other.not_passed())
    }

    fn not_passed(&self) -> impl Iterator<Item = &CheckReport> {
        let checks = self.tasks.iter().flat_map(|task| &task.checks);
        checks.filter(|check| !matches!(check.outcome, Outcome::Passed { .. }))
    }

    /// Whether every task is solved, hints or not.
    pub fn solved(&self) -> bool {
        self.tasks.iter().all(TaskReport::solved)
    }

    /// Whether any task could not be checked.
    pub fn is_inconclusive(&self) -> bool {
        self.tasks.iter().any(TaskReport::is_inconclusive)
    }

    /// The tasks that are not solved.
    pub fn unsolved(&self) -> Vec<&str> {
        self.tasks
            .iter()
            .filter(|task| !task.solved())
            .map(|task| task.id.as_str())
            .collect()
    }
}

/// Formats hundredths of a point: `3`, `2.4`.
pub fn points(hundredths: u32) -> String {
    let text = format!("{}.{:02}", hundredths / 100, hundredths % 100);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(outcome: Outcome) -> CheckReport {
        CheckReport::new("check", outcome)
    }

    #[test]
    fn control_characters_from_a_node_are_escaped() {
        let told = Outcome::failed("a", "\u{1b}[2J red\n::error::", "b");
        let plain = Outcome::failed("a", "\\u{1b}[2J red\\n::error::", "b");
        assert_eq!(told, plain);
    }

    #[test]
    fn a_task_is_all_or_nothing_and_pays_for_its_hints() {
        let passed = || check(Outcome::passed("yes"));
        let failed = || check(Outcome::failed("here", "no", "yes"));
        let cannot_check = || check(Outcome::error("there", "dark"));
        for (checks, hints, earned, unknown) in [
            (vec![passed(), passed()], 0, 300, false),
            (vec![passed(), passed()], 20, 240, false),
            (vec![passed(), passed()], 120, 0, false),
            (vec![passed(), failed()], 0, 0, false),
            (vec![failed(), cannot_check()], 0, 0, false),
            (vec![passed(), cannot_check()], 0, 0, true),
        ] {
            let task = TaskReport::new("task", 3, hints, checks);
            assert_eq!(
                (task.earned_hundredths, task.is_inconclusive()),
                (earned, unknown)
            );
        }
    }

    /// Each row: the verdicts of a precondition and of checks worth 40 and 60 percent.
    #[test]
    fn shares_are_earned_once_the_preconditions_pass() {
        for (verdicts, hints, earned, unknown) in [
            ("ppp", 0, 300, false),
            ("ppf", 0, 120, false),
            ("pfp", 50, 90, false),
            ("pff", 0, 0, false),
            ("fpp", 0, 0, false),
            ("fpu", 0, 0, false),
            ("upp", 0, 0, true),
            ("ppu", 0, 120, true),
            ("pfu", 0, 0, true),
        ] {
            let checks = verdicts.chars().zip([None, Some(40), Some(60)]);
            let checks = checks.map(|(verdict, percent)| CheckReport {
                percent,
                ..check(match verdict {
                    'p' => Outcome::passed("yes"),
                    'f' => Outcome::failed("here", "no", "yes"),
                    _ => Outcome::error("there", "dark"),
                })
            });
            let task = TaskReport::new("task", 3, hints, checks.collect());
            assert_eq!(
                (task.earned_hundredths, task.is_inconclusive()),
                (earned, unknown),
                "{verdicts}"
            );
            assert_eq!(task.solved(), verdicts == "ppp");
        }
    }

    #[test]
    fn reports_that_differ_only_in_passed_checks_are_equivalent() {
        let report = |outcomes: [Outcome; 2]| Report {
            lab: "lab".into(),
            title: "Lab".into(),
            seed: 1,
            provenance: Provenance::default(),
            given: BTreeMap::new(),
            points: 3,
            earned_hundredths: 0,
            tasks: vec![TaskReport::new("task", 3, 0, outcomes.map(check).into())],
            remark: String::new(),
            helped: Vec::new(),
        };
        let seen = |found| Outcome::passed(found);
        let missed = |found| Outcome::failed("here", found, "yes");
        let told = report([seen("revision 7"), missed("no")]);
        for (other, same) in [
            ([seen("revision 9"), missed("no")], true),
            ([seen("revision 7"), missed("never")], false),
            ([seen("revision 7"), Outcome::error("here", "dark")], false),
            ([seen("revision 7"), seen("yes")], false),
        ] {
            assert_eq!(
                told.is_equivalent(&report(other.clone())),
                same,
                "{other:?}"
            );
        }
    }

    #[test]
    fn points_are_formatted_without_trailing_zeros() {
        for (hundredths, text) in [
            (300, "3"),
            (240, "2.4"),
            (5, "0.05"),
            (0, "0"),
            (1000, "10"),
        ] {
            assert_eq!(points(hundredths), text);
        }
    }
}
