//! The formats of a gradebook.

mod csv;
mod gradescope;
mod html;
mod junit;
mod markdown;
mod text;

pub use csv::{cell as csv_cell, csv};
pub use gradescope::gradescope;
pub use html::html;
pub use junit::{junit, junit_of_results};
pub use markdown::markdown;
pub use text::{Wrap, problems, text};

use grade::TaskReport;

use crate::{
    gradebook::{Gradebook, Hundredths, Student},
    statistics::Scores,
};

/// What an unsolved task lacks, one line per check, after any partial credit.
pub fn findings(task: &TaskReport) -> String {
    let mut lines = task.findings();
    if task.earned_hundredths > 0 && !task.solved() {
        let earned = Hundredths(task.earned_hundredths);
        lines.insert(
            0,
            format!("partly passed: {earned} of {} points", task.points),
        );
    }
    lines.join("\n")
}

/// A sentence about the student's files that weren't graded, if there are any.
fn ignored_files(student: &Student) -> Option<String> {
    let names = student.ignored_files.join(", ");
    (!names.is_empty()).then(|| format!("Ignored files, which aren't named after a lab: {names}"))
}

/// How the class did, in one or two sentences.
fn summary(scores: &Scores) -> String {
    let mut text = format!("Graded {} of {}.", scores.graded, students(scores.students));
    if let (Some(mean), Some(median)) = (scores.mean, scores.median)
        && scores.graded > 1
    {
        let full = scores.bins[10];
        let passed = scores.passed.map(|passed| format!(", {passed} passed"));
        let passed = passed.unwrap_or_default();
        text += &format!(" Mean {mean} %, median {median} %, {full} with full marks{passed}.");
    }
    text
}

fn students(count: usize) -> String {
    match count {
        1 => "1 student".to_owned(),
        _ => format!("{count} students"),
    }
}

/// The score, or why there is none.
fn score(student: &Student) -> String {
    match student.score {
        Some(score) => format!("{} of {}", score.points, score.max_points),
        None => student.status.to_string(),
    }
}

/// Whether the student passed, and what is unsolved.
fn verdict(book: &Gradebook, student: &Student) -> String {
    let Some(score) = student.score else {
        return String::new();
    };
    let parts = book.parts(student);
    let lost = Vec::from_iter(
        parts
            .iter()
            .filter(|part| !part.is_solved)
            .map(|part| part.name),
    );
    let passed = score.passed.map(|passed| match passed {
        true => "passed".to_owned(),
        false => "not passed".to_owned(),
    });
    let lost = (!lost.is_empty()).then(|| format!("unsolved: {}", lost.join(", ")));
    Vec::from_iter(passed.into_iter().chain(lost)).join("; ")
}
