//! Text for a terminal. The students come first, so that the summary stays on the screen.

use std::fmt::Write as _;

use grade::verdict::escape_controls;

use super::{findings, ignored_files, score, summary, verdict};
use crate::{
    failures,
    gradebook::{Gradebook, Hundredths, Student},
    problem, statistics,
};

const MAX_PROBLEMS_PER_KIND: usize = 10;
const MAX_FAILURES: usize = 5;
/// Longer names don't widen their column.
const MAX_NAME_CHARS: usize = 30;

/// Wraps its third argument. The first precedes the first line, and the second the others.
pub type Wrap<'a> = &'a dyn Fn(&str, &str, &str) -> String;

/// A line for each student, then the statistics and the problems. A single student's findings
/// replace the statistics.
pub fn text(book: &Gradebook, wrap: Wrap<'_>) -> String {
    let mut sections = vec![student_lines(book, wrap)];
    match book.students.as_slice() {
        [student] => sections.push(details(student, wrap)),
        _ => sections.extend([task_lines(book), failure_lines(book, wrap)]),
    }
    let mut end = String::new();
    if book.assignment.is_some() {
        hang(&mut end, "", &format!("{}.", book.origin()), wrap);
    }
    hang(&mut end, "", &summary(&statistics::scores(book)), wrap);
    sections.extend([end, problems(book, wrap)]);
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// The problems by kind, with what to do. Empty if there are none.
pub fn problems(book: &Gradebook, wrap: Wrap<'_>) -> String {
    let mut text = String::new();
    for group in problem::groups(&book.problems, MAX_PROBLEMS_PER_KIND) {
        let heading = format!("{}. {}", group.heading, group.advice);
        hang(&mut text, "", &heading, wrap);
        for line in &group.lines {
            hang(&mut text, "  - ", line, wrap);
        }
    }
    text
}

/// Adds a line, whose continuations are aligned after `start`.
fn hang(text: &mut String, start: &str, message: &str, wrap: Wrap<'_>) {
    let indent = " ".repeat(start.chars().count());
    *text += wrap(start, &indent, &escape_controls(message)).trim_end();
    text.push('\n');
}

fn student_lines(book: &Gradebook, wrap: Wrap<'_>) -> String {
    let students = || book.students.iter();
    let lengths = students().map(|one| one.student.chars().count());
    let width = lengths.max().unwrap_or(0).min(MAX_NAME_CHARS);
    let score_width = students().map(|one| score(one).len()).max().unwrap_or(0);
    let mut text = String::new();
    for student in students() {
        let name = escape_controls(&student.student);
        let start = format!("{name:<width$}  {:>score_width$}  ", score(student));
        hang(&mut text, &start, &verdict(book, student), wrap);
    }
    text
}

fn details(student: &Student, wrap: Wrap<'_>) -> String {
    let mut text = String::new();
    if let Some(note) = ignored_files(student) {
        hang(&mut text, "", &note, wrap);
    }
    for lab in &student.labs {
        let (Some(report), Some(result)) = (lab.report(), &lab.result) else {
            continue;
        };
        hang(&mut text, "", &format!("{}:", report.lab), wrap);
        if !report.remark.is_empty() {
            hang(&mut text, "  Note: ", &report.remark, wrap);
        }
        for task in &report.tasks {
            let points = Hundredths(task.earned_hundredths);
            let line = format!("{}: {points} of {}", task.id, task.points);
            hang(&mut text, "  ", &line, wrap);
            for finding in findings(task).lines() {
                hang(&mut text, "    - ", finding, wrap);
            }
        }
        if !report.solved() && result.output.is_empty() && report.remark.is_empty() {
            text += "  The submission printed nothing.\n";
        }
        if !report.solved() && !result.output.is_empty() {
            text += "  Last lines of output:\n";
            for line in result.output.lines() {
                hang(&mut text, "    | ", line, wrap);
            }
        }
    }
    text
}

fn task_lines(book: &Gradebook) -> String {
    let rates = statistics::task_rates(book);
    if rates.is_empty() {
        return String::new();
    }
    let mut text = String::from("Pass rate of each task:\n");
    for rate in rates {
        let (name, percent) = (escape_controls(rate.name), rate.percent);
        let (solved, graded) = (rate.solved, rate.graded);
        let _ = writeln!(text, "  {percent:>3} %  {name} ({solved} of {graded})");
    }
    text
}

fn failure_lines(book: &Gradebook, wrap: Wrap<'_>) -> String {
    let failures = failures::most_common(book);
    let Some(first) = failures.first() else {
        return String::new();
    };
    let width = first.students.to_string().len();
    let mut text = String::from("Most common failures, by number of students:\n");
    for failure in failures.iter().take(MAX_FAILURES) {
        let start = format!("  {:>width$}  ", failure.students);
        let what = if failure.is_remark { "" } else { ", expected" };
        let message = format!("{}{what}: {}", failure.location, failure.text);
        hang(&mut text, &start, &message, wrap);
    }
    text
}
