//! Renders grades. A terminal gets one line per task and the first problem; a pipe or file gets
//! every check.

use std::{fmt::Write, time::Duration};

use engine::course::view::{LabView, Progress, TaskView};
use grade::{Outcome, Report, TaskReport, verdict::CheckReport, verdict::points};

use super::{par::against_par, tasks::time_left};
use crate::{
    fit::{Part, fit},
    page::Page,
    paint::Paint,
};

/// The grade of a lab in progress.
pub(crate) struct Graded<'a> {
    pub report: &'a Report,
    pub lab: &'a LabView,
    pub progress: &'a Progress,
    pub page: Page,
}

impl Graded<'_> {
    /// One line per task, what is wrong with the first unsolved one, and the score. The full report
    /// if the page has unlimited height.
    pub(crate) fn summary(&self) -> String {
        let page = self.page;
        if page.rows.is_none() {
            return report(self.report, Some(self.lab), page) + &self.next_steps();
        }
        let open = self.first_unsolved();
        let rest = |message: String| page.paint.dim(&message);
        let details = match open {
            Some(task) => Part::flexible(
                self.failed_checks(task),
                rest(format!("    … `check {}` shows the rest.", task.id)),
            ),
            None => Part::flexible(
                page.text("", &self.lab.review),
                rest("… `task review` shows the rest.".into()),
            ),
        };
        let parts = vec![
            Part::fixed(self.table()),
            details,
            Part::fixed(self.other_task_errors(open)),
            Part::fixed(format!("{}{}", self.score(), self.detail_commands(open))),
            Part::fixed(self.next_steps().trim_start()),
        ];
        fit(parts, page)
    }

    /// Like [`Self::summary`], for a student who has left the lab and already seen its review.
    pub(crate) fn exit_summary(&self) -> String {
        if self.page.rows.is_none() {
            return report(self.report, Some(self.lab), self.page)
                + &suggest_next_lab(self.report, self.lab, self.page);
        }
        let open = self.first_unsolved();
        let details = open.map_or_else(String::new, |open| self.failed_checks(open));
        let parts = vec![
            Part::fixed(self.table()),
            Part::flexible(details, self.page.paint.dim("    …")),
            Part::fixed(self.other_task_errors(open)),
            Part::fixed(self.score()),
            Part::fixed(suggest_next_lab(self.report, self.lab, self.page).trim_start()),
        ];
        fit(parts, self.page)
    }

    /// Everything about one task, and the score.
    pub(crate) fn task(&self, task: &TaskReport) -> String {
        let asked = self.lab.tasks.iter().find(|one| one.id == task.id);
        let paint = self.page.paint;
        let mut about = task_score(task);
        if task.hint_cost_percent > 0 {
            let _ = write!(about, ", hints cost {} %", task.hint_cost_percent);
        }
        format!(
            "{}  {} {}\n{}\n{}\n",
            state(task, paint),
            paint.bold(&task.id),
            paint.dim(&format!("({about})")),
            checks_report(task, asked, self.page),
            self.score()
        )
    }

    /// What to type in the lab after solving it.
    fn next_steps(&self) -> String {
        if !self.report.solved() {
            return String::new();
        }
        let mut message = match &self.lab.next {
            Some(next) => format!("`next` starts the lab `{next}`, `exit` leaves."),
            None if self.lab.is_drill => "`next` starts another drill, `exit` ends.".to_owned(),
            None => "`exit` leaves the lab.".to_owned(),
        };
        if self.lab.has_solution && self.report.helped.is_empty() {
            message += " To compare your way with the lab's, type `solution`.";
        }
        format!("\n{}\n", self.page.wrap_hanging("", "", &message))
    }

    /// Why a task other than `shown` could not be checked; empty if all could.
    fn other_task_errors(&self, shown: Option<&TaskReport>) -> String {
        let tasks = self.report.tasks.iter();
        let others = tasks.filter(|task| shown.is_none_or(|shown| shown.id != task.id));
        let mut checks = others.flat_map(|task| &task.checks);
        let message = checks.find_map(|check| match &check.outcome {
            Outcome::Error { reason, .. } => Some(format!("could not check: {reason}")),
            _ => None,
        });
        let first = self.page.paint.yellow("??");
        message.map_or_else(String::new, |message| {
            self.page
                .wrap_hanging(&format!("{first}  "), "    ", &message)
        })
    }

    /// The task to explain: the first that failed, or else the first that could not be checked.
    fn first_unsolved(&self) -> Option<&TaskReport> {
        let tasks = &self.report.tasks;
        let failed = tasks.iter().find(|task| task.failed());
        failed.or_else(|| tasks.iter().find(|task| !task.solved()))
    }

    fn score(&self) -> String {
        let score = score(self.report, self.page);
        let took = self.progress.solved_after.values().max();
        match self.report.solved() {
            true => match took.filter(|_| self.lab.is_drill) {
                Some(took) => format!("{score}\nTime: {}.", against_par(*took, self.lab.minutes)),
                None => score,
            },
            false if self.lab.is_drill => {
                format!(
                    "{score}\nTime: {}.",
                    time_left(self.lab, self.progress.worked)
                )
            }
            false => {
                let worked = self.progress.worked.max(Duration::from_secs(60));
                format!("{score}\nTime: {}.", time_left(self.lab, worked))
            }
        }
    }

    /// The commands that give more detail; empty once everything is solved.
    fn detail_commands(&self, open: Option<&TaskReport>) -> String {
        let Some(open) = open else {
            return String::new();
        };
        let message = format!(
            "`check TASK` shows one task in full, `hint {}` gives a hint.",
            open.id
        );
        format!("\n{}", self.page.paint.dim(&self.page.text("", &message)))
    }

    fn table(&self) -> String {
        let tasks = &self.report.tasks;
        let widest = |texts: &mut dyn Iterator<Item = usize>| texts.max().unwrap_or(0);
        let ids = widest(&mut tasks.iter().map(|task| task.id.chars().count()));
        let scores = widest(&mut tasks.iter().map(|task| task_score(task).len()));
        let mut text = String::new();
        for (at, task) in tasks.iter().enumerate() {
            let paint = self.page.paint;
            let mut more = String::new();
            if let Some(after) = self
                .progress
                .solved_after
                .get(&task.id)
                .filter(|_| task.solved() && !self.lab.is_drill)
            {
                let _ = match after.as_secs() / 60 {
                    0 => write!(more, "  in the first minute"),
                    1 => write!(more, "  after 1 minute"),
                    minutes => write!(more, "  after {minutes} minutes"),
                };
            }
            if task.hint_cost_percent > 0 {
                let _ = write!(more, "  hints cost {} %", task.hint_cost_percent);
            }
            if self.report.helped.contains(&task.id) {
                more += "  helped";
            }
            let _ = writeln!(
                text,
                "{:>2}  {:<ids$}  {:<scores$}  {}{}",
                at + 1,
                task.id,
                task_score(task),
                state(task, paint),
                paint.dim(&more)
            );
        }
        text
    }

    /// The checks of `task` that didn't pass.
    fn failed_checks(&self, task: &TaskReport) -> String {
        let asked = self.lab.tasks.iter().find(|one| one.id == task.id);
        let checks = task.checks.iter().enumerate();
        let open = checks.filter(|(_, check)| !matches!(check.outcome, Outcome::Passed { .. }));
        let lines: Vec<String> = open
            .map(|(at, check)| check_report(at, check, asked, self.page))
            .collect();
        format!("{}\n{}", self.page.paint.bold(&task.id), lines.join("\n"))
    }
}

/// A task's status while the lab is in progress.
fn state(task: &TaskReport, paint: Paint) -> String {
    match (task.solved(), task.failed()) {
        (true, _) => paint.green("solved"),
        (_, true) if task.earned_hundredths > 0 => "partly solved".to_owned(),
        (_, true) => "not yet".to_owned(),
        _ => paint.yellow("?? could not check"),
    }
}

fn task_score(task: &TaskReport) -> String {
    format!("{} of {}", points(task.earned_hundredths), task.points)
}

/// Suggests the next lab; empty until this one is solved.
pub(crate) fn suggest_next_lab(report: &Report, lab: &LabView, page: Page) -> String {
    if !report.solved() {
        return String::new();
    }
    let next = lab
        .next
        .as_ref()
        .map(|next| format!("Next: `kubedrill start {next}`."));
    let others = lab
        .has_solution
        .then(|| format!("To watch a solution: `kubedrill play {}`.", lab.id));
    let parts: Vec<String> = next.into_iter().chain(others).collect();
    match parts.is_empty() {
        true => String::new(),
        false => format!("\n{}\n", page.wrap_hanging("", "", &parts.join(" "))),
    }
}

/// The score and the overall verdict.
pub(crate) fn score(report: &Report, page: Page) -> String {
    let score = format!(
        "{} of {} points",
        points(report.earned_hundredths),
        report.points
    );
    let help = if report.helped.is_empty() {
        ""
    } else {
        ", with help"
    };
    if report.solved() {
        page.paint.green(&format!("Solved: {score}{help}"))
    } else if report.is_inconclusive() {
        let message = format!(
            "{score} so far. Items marked ?? could not be checked and count neither for nor \
             against you. Fix the cause, then `check` again."
        );
        page.paint.yellow(&page.wrap_hanging("", "", &message))
    } else {
        page.paint.bold(&format!("Not yet: {score}{help}"))
    }
}

/// The full report. With `lab`, it includes node names and, once solved, the review.
pub(crate) fn report(report: &Report, lab: Option<&LabView>, page: Page) -> String {
    let mut text = String::new();
    for task in &report.tasks {
        let asked = lab.and_then(|lab| lab.tasks.iter().find(|one| one.id == task.id));
        text += &task_report(task, asked, page);
    }
    let origin = page.wrap_hanging("", "", &format!("{}.", report.origin()));
    let _ = writeln!(
        text,
        "\n{}\n{}",
        page.paint.dim(&origin),
        score(report, page)
    );
    if !report.remark.is_empty() {
        let _ = writeln!(text, "Note: {}.", report.remark);
    }
    let review = lab.map_or("", |lab| lab.review.trim());
    if report.solved() && !review.is_empty() {
        let _ = writeln!(text, "\n{}", page.text("", review));
    }
    text
}

fn verdict(task: &TaskReport, paint: Paint) -> String {
    if task.solved() {
        paint.green("passed")
    } else if task.failed() && task.earned_hundredths > 0 {
        paint.red("partly passed")
    } else if task.failed() {
        paint.red("failed")
    } else {
        paint.yellow("could not check")
    }
}

/// `asked` is the task's definition, if the lab still has it.
fn task_report(task: &TaskReport, asked: Option<&TaskView>, page: Page) -> String {
    let paint = page.paint;
    let mut score = format!("{}/{}", points(task.earned_hundredths), task.points);
    if task.hint_cost_percent > 0 {
        let _ = write!(score, ", hints cost {} %", task.hint_cost_percent);
    }
    format!(
        "{}  {} {}\n{}",
        verdict(task, paint),
        paint.bold(&task.id),
        paint.dim(&format!("({score})")),
        checks_report(task, asked, page)
    )
}

/// All checks of a task, each starting on a new line.
fn checks_report(task: &TaskReport, asked: Option<&TaskView>, page: Page) -> String {
    let mut text = String::new();
    for (at, check) in task.checks.iter().enumerate() {
        text += &check_report(at, check, asked, page);
        text.push('\n');
    }
    text
}

/// Renders the check at index `at` of a task.
fn check_report(at: usize, check: &CheckReport, asked: Option<&TaskView>, page: Page) -> String {
    let paint = page.paint;
    let deep = " ".repeat(10);
    let name = match check.percent {
        Some(percent) => format!("{} ({percent}%)", check.name),
        None => check.name.clone(),
    };
    match &check.outcome {
        Outcome::Passed { found } => {
            // The same check on several nodes reads alike, so name the node.
            let node = asked.filter(|task| task.spans_nodes);
            let node = node.and_then(|task| task.check_nodes.get(at));
            let node = node.filter(|node| !node.is_empty());
            let node = node.map_or(String::new(), |node| format!("{node}: "));
            let message = match found.is_empty() || repeats(&check.name, found) {
                true => format!("{node}{name}"),
                false => format!("{node}{name}: {found}"),
            };
            page.wrap_hanging("    ok    ", &deep, &message)
        }
        Outcome::Failed {
            found,
            expected,
            location,
        } => {
            let mut lines =
                vec![page.wrap_hanging(&format!("    {}  ", paint.red("FAIL")), &deep, &name)];
            if location.is_empty() {
                // A symptom.
                lines.push(page.wrap_hanging(&deep, &deep, found));
            }
            for (what, message) in [
                ("found:    ", found.as_str()),
                ("expected: ", expected),
                ("where:    ", location),
            ] {
                if !message.is_empty() && !location.is_empty() {
                    lines.push(page.wrap_hanging(
                        &format!("{deep}{what}"),
                        &deep.repeat(2),
                        message,
                    ));
                }
            }
            if !check.cost.is_empty() {
                lines.push(page.wrap_hanging(&deep, &deep, &check.cost));
            }
            lines.join("\n")
        }
        Outcome::Error {
            reason, location, ..
        } => page.wrap_hanging(
            &format!("    {}    ", paint.yellow("??")),
            &deep,
            &format!("{name}: could not check {location}: {reason}"),
        ),
    }
}

/// Whether `found` is "the A is B" and `name` is "the A of C is B", as for a check without a name.
fn repeats(name: &str, found: &str) -> bool {
    found.split_once(" is ").is_some_and(|(field, value)| {
        name.starts_with(&format!("{field} of ")) && name.ends_with(&format!(" is {value}"))
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use lab_format::{
        Lab,
        model::{Check, Task},
    };

    use super::*;

    const PLAIN: Page = Page {
        paint: Paint { on: false },
        columns: None,
        rows: None,
    };

    const SMALL: Page = Page {
        columns: Some(80),
        rows: Some(24),
        ..PLAIN
    };

    fn load(name: &str) -> Lab {
        let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs");
        grade::load(&labs.join(name), 1).expect("a lab without mistakes")
    }

    /// A report in which the first `solved` tasks pass and every other check fails.
    fn grade(lab: &Lab, solved: usize) -> Report {
        let judge = |(at, task): (usize, &Task)| {
            let words = "some words that are long enough for another line, ".repeat(3);
            let outcome = |_: &Check| match at < solved {
                true => Outcome::passed("yes"),
                false => Outcome::failed("/some/place", words.clone(), words.clone()),
            };
            let checks = task
                .checks
                .iter()
                .map(|check| CheckReport::new(&check.name, outcome(check)));
            TaskReport::new(&task.id, task.points, 0, checks.collect())
        };
        let tasks: Vec<TaskReport> = lab.tasks.iter().enumerate().map(judge).collect();
        Report {
            lab: lab.id.to_string(),
            title: lab.title.clone(),
            seed: 1,
            provenance: Default::default(),
            given: Default::default(),
            points: lab.points(),
            earned_hundredths: tasks.iter().map(|task| task.earned_hundredths).sum(),
            tasks,
            remark: String::new(),
            helped: Vec::new(),
        }
    }

    #[test]
    fn every_labs_result_fits_the_screen() {
        let labs_dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs");
        for dir in engine::course::catalog::SearchPath::new([labs_dir]).labs() {
            let lab = grade::load(&dir, 1).expect("a lab");
            for solved in 0..=lab.tasks.len() {
                let report = grade(&lab, solved);
                let first = Duration::from_secs(240);
                let progress = Progress {
                    worked: Duration::from_secs(600),
                    solved_after: [(lab.tasks[0].id.clone(), first)].into(),
                    ..Progress::default()
                };
                let graded = Graded {
                    report: &report,
                    lab: &LabView::with_grade(&lab, &report),
                    progress: &progress,
                    page: SMALL,
                };
                let text = graded.summary();
                assert!(text.lines().count() < 24, "{text}");
                let wide = text.lines().find(|line| line.chars().count() > 80);
                assert_eq!(wide, None, "{text}");
                let told = |at: usize| match at < solved {
                    true => "solved",
                    false => "not yet",
                };
                for (at, (line, task)) in text.lines().zip(&lab.tasks).enumerate() {
                    assert!(line.contains(&task.id) && line.contains(told(at)), "{text}");
                }
                // Only one task is shown in detail.
                if let Some(open) = lab.tasks.get(solved) {
                    assert!(
                        text.contains(&format!("\n{}\n    FAIL  ", open.id)),
                        "{text}"
                    );
                    assert!(text.contains("\nNot yet: "), "{text}");
                    let one = graded.task(&report.tasks[solved]);
                    assert_eq!(one.matches("FAIL").count(), open.checks.len(), "{one}");
                } else {
                    assert!(text.contains("\nSolved: "), "{text}");
                }
                let time = match graded.lab.is_drill {
                    true => "\nTime: 4:00, ",
                    false => "after 4 minutes",
                };
                assert!(solved == 0 || text.contains(time), "{text}");
            }
        }
    }

    #[test]
    fn a_check_error_is_shown_next_to_another_tasks_failure() {
        let lab = load("ha-restore");
        let mut report = grade(&lab, 0);
        for check in &mut report.tasks[2].checks {
            check.outcome = Outcome::error("there", "no answer");
        }
        let graded = Graded {
            report: &report,
            lab: &LabView::with_grade(&lab, &report),
            progress: &Progress::default(),
            page: SMALL,
        };
        for text in [graded.summary(), graded.exit_summary()] {
            let told = text.matches("\n??  could not check: no answer\n");
            assert_eq!(told.count(), 1, "{text}");
        }
    }

    #[test]
    fn next_is_suggested_only_inside_the_lab() {
        let lab = load("ha-restore");
        let report = grade(&lab, lab.tasks.len());
        for page in [PLAIN, SMALL] {
            let graded = Graded {
                report: &report,
                lab: &LabView::with_grade(&lab, &report),
                progress: &Progress::default(),
                page,
            };
            let next = "\n`next` starts the lab `";
            let text = graded.summary();
            assert!(text.contains(next), "{text}");
            let text = graded.exit_summary();
            assert!(!text.contains(next), "{text}");
            assert!(text.contains("\nNext: `kubedrill start "), "{text}");
        }
    }

    #[test]
    fn checks_of_several_nodes_name_each() {
        let lab = load("ha-restore");
        let solved = grade(&lab, lab.tasks.len());
        let text = report(&solved, Some(&LabView::with_grade(&lab, &solved)), PLAIN);
        assert!(text.contains("    ok    controlplane2: "), "{text}");
    }

    #[test]
    fn a_symptom_and_partial_credit_read_naturally() {
        let share = |percent, name, outcome| CheckReport {
            percent: Some(percent),
            ..CheckReport::new(name, outcome)
        };
        let symptom =
            "Visitors wait for a long time, and then get an error page instead of the shop.";
        let checks = vec![
            share(40, "the Pods run", Outcome::passed("")),
            share(60, "the shop answers", Outcome::failed("", symptom, "")),
        ];
        let text = task_report(&TaskReport::new("shop", 2, 0, checks), None, SMALL);
        let lines = [
            "partly passed  shop (0.8/2)",
            "    ok    the Pods run (40%)",
            "    FAIL  the shop answers (60%)",
            "          Visitors wait for a long time, and then get an error page instead of",
            "          the shop.",
        ];
        assert_eq!(Vec::from_iter(text.lines()), lines);
    }

    #[test]
    fn a_finding_is_dropped_only_if_the_name_says_the_same() {
        for (name, found, expected) in [
            (
                "the type of svc/web is NodePort",
                "the type is NodePort",
                true,
            ),
            (
                "the port of svc/web is at least 80",
                "the port is 80",
                false,
            ),
            ("the type is right", "the type is NodePort", false),
        ] {
            assert_eq!(repeats(name, found), expected, "{name}");
        }
    }
}
