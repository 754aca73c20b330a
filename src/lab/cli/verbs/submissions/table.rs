//! The grades of a class as a table, with one row per student.

use std::fmt::Write as _;

use engine::class::{Graded, LoadedAssignment};
use grade::{exam_report::earned_weight, verdict::points};
use unicode_width::UnicodeWidthStr as _;

use crate::{error::status, page::Page};

/// A longer name pushes only its own row to the right.
const MAX_NAME_COLUMNS: usize = 28;

/// `graded` has each student's labs next to each other.
pub(crate) fn render(graded: &[Graded], assignment: &LoadedAssignment, page: Page) -> String {
    let students = graded.chunk_by(|one, other| one.student == other.student);
    let mut rows = vec![["STUDENT", "SCORE", "UNSOLVED"].map(str::to_owned)];
    let (mut solved, mut ungraded) = (0, 0);
    for labs in students {
        match labs.iter().map(Graded::status).max() {
            Some(status::DONE) => solved += 1,
            Some(status::COULD_NOT_CHECK) => ungraded += 1,
            _ => {}
        }
        let (score, notes) = (score(labs, assignment), notes(labs, assignment));
        rows.push([labs[0].student.clone(), score, notes]);
    }
    let width = |at: usize| rows.iter().map(|row| row[at].width()).max().unwrap_or(0);
    let (names, scores) = (width(0).min(MAX_NAME_COLUMNS), width(1));
    let mut text = String::new();
    for [name, score, notes] in &rows {
        let padding = " ".repeat(names.saturating_sub(name.width()));
        let row = format!("{name}{padding}  {score:<scores$}  {notes}");
        let _ = writeln!(text, "{}", shorten(row.trim_end(), page.columns));
    }
    let (id, all) = (&assignment.about.id, rows.len() - 1);
    let _ = write!(text, "\n{id}: {solved} of {all} solved everything");
    if ungraded > 0 {
        let _ = write!(text, "; no grade for {ungraded}");
    }
    text + ".\n"
}

/// Points for a lab, and the percentage for a pack.
fn score(labs: &[Graded], assignment: &LoadedAssignment) -> String {
    let mut hundredths = 0;
    for graded in labs {
        let report = graded.report.as_ref();
        let Some(report) = report.filter(|_| graded.status() != status::COULD_NOT_CHECK) else {
            return "no grade".into();
        };
        if assignment.about.pass_percent.is_none() {
            return format!("{} of {}", points(report.earned_hundredths), report.points);
        }
        let mut parts = assignment.parts.iter();
        let part = parts.find(|part| part.lab.id == *graded.lab);
        hundredths += part.map_or(0, |part| earned_weight(part.weight, report));
    }
    let has_passed = hundredths >= 100 * assignment.about.pass_percent.unwrap_or(0);
    let verdict = if has_passed { "passed" } else { "failed" };
    format!("{} %, {verdict}", points(hundredths))
}

/// Why there is no grade, or else a lab's unsolved tasks or a pack's unsolved labs.
fn notes(labs: &[Graded], assignment: &LoadedAssignment) -> String {
    if let Some(error) = labs.iter().find_map(|graded| graded.error.lines().next()) {
        return format!("({error})");
    }
    let reports = labs.iter().filter_map(|graded| graded.report.as_ref());
    let notes = reports.filter(|report| !report.solved()).map(|report| {
        match (assignment.about.pass_percent, report.remark.as_str()) {
            (Some(_), _) => report.lab.clone(),
            (None, "") => report.unsolved().join(", "),
            (None, remark) => format!("({remark})"),
        }
    });
    notes.collect::<Vec<_>>().join(", ")
}

fn shorten(row: &str, columns: Option<usize>) -> String {
    let Some(columns) = columns.filter(|columns| row.width() > *columns) else {
        return row.to_owned();
    };
    let mut row: String = row.chars().take(columns).collect();
    while row.width() >= columns && row.pop().is_some() {}
    row + "…"
}
