//! Grades an exam: each lab earns its weight in proportion to the points scored in it.

use lab_format::{Name, Pack, pack::Replacements};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::verdict::{Provenance, Report};

/// The grade of an exam.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExamReport {
    /// The pack's id.
    pub pack: Name,
    /// The pack's title.
    pub title: String,
    /// The seed that the labs' variables were drawn from.
    pub seed: u64,
    /// The pack that was graded, and kubedrill's version.
    #[serde(default)]
    pub provenance: Provenance,
    /// The time limit.
    pub minutes: u32,
    /// How much of the time limit the candidate used.
    pub used_seconds: u64,
    /// The percentage needed to pass.
    pub pass_percent: u32,
    /// The score, in hundredths of a percent of the exam.
    pub earned_hundredths: u32,
    /// Whether the score reaches `pass_percent`.
    pub passed: bool,
    /// One result for each lab, in the exam's order.
    pub items: Vec<ItemReport>,
    /// The drawn labs whose programs were missing, each with the lab that took its place, or null
    /// if it was left out.
    #[serde(default, skip_serializing_if = "Replacements::is_empty")]
    pub replacements: Replacements,
    /// The weakest first.
    pub competencies: Vec<CompetencyReport>,
}

/// The result of one lab in an exam.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ItemReport {
    /// The lab's name.
    pub lab: Name,
    /// The lab's title.
    pub title: String,
    /// The competency that the lab counts towards.
    pub competency: String,
    /// Its percentage of the exam.
    pub weight: u32,
    /// The score, in hundredths of a percent of the exam.
    pub earned_hundredths: u32,
    /// Absent if the lab was never started.
    pub report: Option<Report>,
}

/// The score for a competency, over all labs that count towards it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CompetencyReport {
    /// The competency, as `domain/topic`.
    pub competency: String,
    /// Its percentage of the exam.
    pub weight: u32,
    /// The score, in hundredths of a percent of the exam.
    pub earned_hundredths: u32,
}

impl CompetencyReport {
    /// Percent of the competency that was earned, rounded down.
    pub fn percent(&self) -> u32 {
        self.earned_hundredths / self.weight.max(1)
    }
}

impl ExamReport {
    /// Grades an exam. `pack` is [`Pack::drawn`], and `reports` has one entry per item, `None` for a
    /// lab that was never started.
    pub fn new(pack: &Pack, seed: u64, used_seconds: u64, reports: Vec<Option<Report>>) -> Self {
        let items: Vec<ItemReport> = pack
            .items
            .iter()
            .zip(reports)
            .map(|(item, report)| ItemReport {
                lab: item.lab.clone(),
                title: item.title.clone(),
                competency: item.competency.clone(),
                weight: item.weight,
                earned_hundredths: report
                    .as_ref()
                    .map_or(0, |report| earned_weight(item.weight, report)),
                report,
            })
            .collect();
        let earned_hundredths = items.iter().map(|item| item.earned_hundredths).sum();
        Self {
            pack: pack.id.clone(),
            title: pack.title.clone(),
            seed,
            provenance: Provenance::new(&pack.file, &pack.sha256),
            minutes: pack.minutes,
            used_seconds,
            pass_percent: pack.pass,
            earned_hundredths,
            passed: earned_hundredths >= pack.pass * 100,
            competencies: competencies(&items),
            items,
            replacements: Replacements::new(),
        }
    }

    /// Whether any task could not be checked.
    pub fn is_inconclusive(&self) -> bool {
        self.items
            .iter()
            .filter_map(|item| item.report.as_ref())
            .any(Report::is_inconclusive)
    }
}

/// What a lab earns of its weight, in hundredths of a percent.
pub fn earned_weight(weight: u32, report: &Report) -> u32 {
    if report.points == 0 {
        return 0;
    }
    // Both are in hundredths, so the quotient is. A saved report may claim any number.
    let share = u64::from(weight) * u64::from(report.earned_hundredths) / u64::from(report.points);
    u32::try_from(share).unwrap_or(u32::MAX).min(weight * 100)
}

fn competencies(items: &[ItemReport]) -> Vec<CompetencyReport> {
    let mut found: Vec<CompetencyReport> = Vec::new();
    for item in items {
        let at = found
            .iter()
            .position(|one| one.competency == item.competency)
            .unwrap_or_else(|| {
                found.push(CompetencyReport {
                    competency: item.competency.clone(),
                    weight: 0,
                    earned_hundredths: 0,
                });
                found.len() - 1
            });
        found[at].weight += item.weight;
        found[at].earned_hundredths += item.earned_hundredths;
    }
    // Those that are equally weak stay in the pack's order.
    found.sort_by_key(CompetencyReport::percent);
    found
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use lab_format::pack::Item;

    use super::*;

    fn item(lab: &str, weight: u32, competency: &str) -> Item {
        Item {
            sha256: String::new(),
            lab: lab.parse().unwrap(),
            dir: PathBuf::new(),
            title: String::new(),
            tasks: Vec::new(),
            tools: Vec::new(),
            weight,
            competency: competency.into(),
        }
    }

    fn report(points: u32, earned_hundredths: u32) -> Option<Report> {
        Some(Report {
            lab: String::new(),
            title: String::new(),
            seed: 0,
            provenance: Provenance::default(),
            given: Default::default(),
            points,
            earned_hundredths,
            tasks: Vec::new(),
            remark: String::new(),
            helped: Vec::new(),
        })
    }

    fn exam_report(reports: Vec<Option<Report>>) -> ExamReport {
        let pack = Pack {
            file: PathBuf::new(),
            id: "x".parse().unwrap(),
            sha256: String::new(),
            title: String::new(),
            intro: String::new(),
            minutes: 60,
            pass: 66,
            shuffle: false,
            pools: Vec::new(),
            items: vec![
                item("a", 30, "workloads/one"),
                item("b", 34, "storage/two"),
                item("c", 36, "workloads/one"),
            ],
        };
        ExamReport::new(&pack, 1, 2, reports)
    }

    #[test]
    fn weights_are_earned_proportionally() {
        for (reports, earned, passed) in [
            (
                vec![report(7, 700), report(3, 300), report(1, 100)],
                10_000,
                true,
            ),
            (vec![report(7, 0), report(3, 0), report(1, 0)], 0, false),
            (vec![None, None, None], 0, false),
            // A third of 30, and 36: 46 of 100.
            (vec![report(3, 100), None, report(1, 100)], 4600, false),
            // Exactly what passes: 30 and 36.
            (vec![report(3, 300), None, report(1, 100)], 6600, true),
            (vec![report(3, 299), None, report(1, 100)], 6590, false),
        ] {
            let exam_report = exam_report(reports);
            assert_eq!(
                (exam_report.earned_hundredths, exam_report.passed),
                (earned, passed)
            );
        }
    }

    #[test]
    fn the_weakest_competency_comes_first() {
        let exam_report = exam_report(vec![report(1, 100), report(2, 100), report(1, 0)]);
        let found: Vec<_> = exam_report
            .competencies
            .iter()
            .map(|one| (one.competency.as_str(), one.weight, one.percent()))
            .collect();
        assert_eq!(found, [("workloads/one", 66, 45), ("storage/two", 34, 50)]);
    }
}
