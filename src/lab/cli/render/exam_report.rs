//! The report of an exam.

use std::fmt::Write;

use engine::{
    course::catalog::Domain,
    exam::{Ending, Report, TaskReport},
};
use grade::{exam_report::ItemReport, verdict::points};
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use super::{exam::text_and_docs, solution::solution};
use crate::{fit::excerpt, page::Page, paint::Paint};

/// From this width on, the candidate's commands stand beside the solution instead of above it.
const TWO_COLUMNS: usize = 120;

/// The whole report. A terminal gets one line per task, anything else their details too. The
/// verdict comes last, so that it stays on screen.
pub(crate) fn whole(report: &Report, page: Page) -> String {
    let mut parts = Vec::new();
    if page.rows.is_none() {
        parts.extend(report.items().map(|item| details(report, item, page)));
    }
    parts.extend([table(report, page), domains(report), result(report, page)]);
    parts.join("\n")
}

fn score(earned_hundredths: u32, weight: u32) -> String {
    format!("{} of {weight} %", points(earned_hundredths))
}

fn is_solved(item: &ItemReport) -> bool {
    item.earned_hundredths >= item.weight.saturating_mul(100)
}

/// The time spent, or why there is none.
fn time(task: &TaskReport, item: &ItemReport) -> String {
    match (&task.failure, &item.report) {
        (Some(_), _) => "not graded".into(),
        (None, None) => "not started".into(),
        (None, Some(_)) => {
            let (minutes, seconds) = (task.spent_seconds / 60, task.spent_seconds % 60);
            format!("{minutes} min {seconds:02} s")
        }
    }
}

/// One line per task.
fn table(report: &Report, page: Page) -> String {
    let mut text = format!("TASK  {:>12}  {:>11}  TITLE\n", "SCORE", "TIME");
    for (task, item) in report.items() {
        let score = score(item.earned_hundredths, item.weight);
        let line = format!(
            "{:>4}  {score:>12}  {:>11}  ",
            task.number,
            time(task, item)
        );
        let left = page.columns.unwrap_or(usize::MAX);
        let line = format!(
            "{line}{}",
            excerpt(&item.title, left.saturating_sub(line.width()))
        );
        let _ = match is_solved(item) {
            true => writeln!(text, "{}", page.paint.green(&line)),
            false => writeln!(text, "{line}"),
        };
    }
    text
}

fn domains(report: &Report) -> String {
    let mut text = String::new();
    for domain in &report.domains {
        let score = score(domain.earned_hundredths, domain.weight);
        let title = Domain::of(&domain.domain).map_or(domain.domain.as_str(), |one| one.title());
        let _ = writeln!(text, "{score:>18}  {title}");
    }
    text
}

/// The verdict, and what to do next.
fn result(report: &Report, page: Page) -> String {
    let (grade, paint) = (&report.grade, page.paint);
    let wrap = |words: &str| page.wrap_hanging("", "", words);
    let (used, all) = (grade.used_seconds / 60, grade.minutes);
    let time = match report.ending {
        Ending::TimeUp => format!("time was up after {used} of {all} minutes"),
        Ending::Finished | Ending::Left => format!("{used} of {all} minutes used"),
    };
    let score = score(grade.earned_hundredths, 100);
    let score = format!("{score}, pass mark {} %; {time}", grade.pass_percent);
    let mut lines = vec![match (grade.passed, report.is_inconclusive()) {
        (true, _) => paint.green(&wrap(&format!("Passed: {score}"))),
        (false, true) => paint.yellow(&wrap(&format!(
            "Not passed: {score}. Some tasks could not be checked, so you may have done better."
        ))),
        (false, false) => paint.bold(&wrap(&format!("Not passed: {score}"))),
    }];
    lines.extend(grade.replacements.iter().map(|(lab, other)| {
        wrap(&match other {
            Some(other) => format!(
                "`{other}` took the place of `{lab}`, which needs a program that is missing: see \
                 `kubedrill tools`."
            ),
            None => format!(
                "`{lab}` was left out, and the other tasks are scaled to 100 %. It needs a program \
                 that is missing: see `kubedrill tools`."
            ),
        })
    }));
    // Prefer a task that was started, because it has more to show.
    let weak = || report.items().filter(|(_, item)| !is_solved(item));
    let begun = weak().find(|(_, item)| item.report.is_some());
    let (pack, seed, provenance) = (&grade.pack, grade.seed, &grade.provenance);
    if page.rows.is_none() {
        lines.push(format!("Exam {pack}, seed {seed} ({provenance})."));
    } else if let Some((task, _)) = begun.or_else(|| weak().next()) {
        lines.push(wrap(&format!(
            "`kubedrill exam {} --report={}` shows what was missing in that task, and your \
             commands with the solution.",
            report.argument(),
            task.number
        )));
    }
    lines.join("\n") + "\n"
}

/// All there is to learn from one task.
pub(crate) fn details(
    report: &Report,
    (task, item): (&TaskReport, &ItemReport),
    page: Page,
) -> String {
    let paint = page.paint;
    let heading = format!("Task {}: {}", task.number, item.title);
    let score = score(item.earned_hundredths, item.weight);
    let flag = if task.flagged { ", flagged" } else { "" };
    let about = format!("{score}, {}{flag}; {}", time(task, item), item.competency);
    let text = text_and_docs(&task.text, &task.docs, page);
    let mut parts = vec![format!(
        "{}\n{}\n{text}",
        paint.bold(&heading),
        paint.dim(&about)
    )];
    let section = |title, body: String| format!("{}\n{body}", paint.bold(title));
    if let Some(failure) = &task.failure {
        parts.push(section("Its host failed", page.text("   ", failure) + "\n"));
    }
    if !task.missing.is_empty() {
        let line = |finding: &String| page.wrap_hanging(" - ", "   ", finding) + "\n";
        parts.push(section(
            "What was missing",
            task.missing.iter().map(line).collect(),
        ));
    }
    let remark = item.report.as_ref().map_or("", |report| &report.remark);
    if !remark.is_empty() {
        parts.push(page.wrap_hanging("Note: ", "      ", remark) + ".\n");
    }
    parts.push(commands_and_solution(task, page));
    if !task.review.trim().is_empty() {
        parts.push(section("Why", page.text("   ", &task.review) + "\n"));
    }
    if !is_solved(item) {
        let (pack, number) = (report.argument(), task.number);
        let mut next =
            format!("   The same task again: `kubedrill exam {pack} --retry {number}`\n");
        if let Some(lab) = &task.practise {
            let _ = writeln!(next, "   A lab to practise: `kubedrill start {lab}`");
        }
        parts.push(section("Next", next));
    }
    parts.join("\n")
}

fn commands_and_solution(task: &TaskReport, page: Page) -> String {
    let titles = ["Your commands", "A solution"];
    let solution = |page| match &task.solution {
        Some(walkthrough) => solution(walkthrough, page),
        None => "# The lab has none for these values.\n".into(),
    };
    let Some(columns) = page.columns.filter(|columns| *columns >= TWO_COLUMNS) else {
        let [left, right] = titles.map(|title| page.paint.bold(title));
        return format!("{left}\n{}\n{right}\n{}", commands(task), solution(page));
    };
    let width = (columns - 3) / 2;
    let half = Page {
        paint: Paint { on: false },
        columns: Some(width),
        rows: None,
    };
    let heading = side_by_side(titles[0], titles[1], width);
    let body = side_by_side(&commands(task), &solution(half), width);
    format!("{}\n{body}", page.paint.bold(heading.trim_end()))
}

/// The candidate's commands, with a comment wherever the user or the node changes.
fn commands(task: &TaskReport) -> String {
    let (mut text, mut place) = (String::new(), None);
    for command in &task.commands {
        let (user, node) = (&command.user, &command.node);
        if place.replace((user, node)) != Some((user, node)) {
            let _ = writeln!(text, "# {user}@{node}");
        }
        let _ = writeln!(text, "{}", command.text);
    }
    if text.is_empty() {
        "# None.\n".into()
    } else {
        text
    }
}

/// Two plain texts in columns of `width`.
fn side_by_side(left: &str, right: &str, width: usize) -> String {
    let (left, right) = (broken(left, width), broken(right, width));
    let mut text = String::new();
    for row in 0..left.len().max(right.len()) {
        let [left, right] = [&left, &right].map(|lines| lines.get(row).map_or("", String::as_str));
        let gap = " ".repeat(width.saturating_sub(left.width()));
        let _ = writeln!(text, "{}", format!("{left}{gap} │ {right}").trim_end());
    }
    text
}

/// The lines of `text`, broken where they get wider than `width`.
fn broken(text: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for line in text.lines() {
        let mut part = String::new();
        for letter in line.chars() {
            if part.width() + letter.width().unwrap_or(0) > width {
                lines.push(std::mem::replace(&mut part, "  ".into()));
            }
            part.push(letter);
        }
        lines.push(part);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_stay_aligned() {
        assert_eq!(
            side_by_side("ls\n备份备份\n", "abcdefgh\n\nc\nd\n", 6),
            "ls     │ abcdef\n备份备 │   gh\n  份   │\n       │ c\n       │ d\n"
        );
    }
}
