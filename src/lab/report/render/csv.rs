//! CSV (RFC 4180) for a gradebook. It has no times, paths or messages, so it doesn't depend on
//! where or in how many shards the class was graded.

use std::collections::BTreeMap;

use grade::verdict::escape_controls;

use crate::gradebook::{Gradebook, Score};

/// A row for each student, with a column for each task of a lab, or for each lab of a pack.
pub fn csv(book: &Gradebook) -> String {
    let columns = columns(book);
    let mut header = Vec::from(["student", "status", "points", "max_points", "percent"].map(cell));
    if book.is_pack() {
        header.push(cell("passed"));
    }
    let title = |(name, max_points): &(&str, u32)| cell(&format!("{name} ({max_points})"));
    header.extend(columns.iter().map(title));
    let mut text = header.join(",") + "\n";
    for student in &book.students {
        let of_score = |show: fn(Score) -> String| student.score.map(show).unwrap_or_default();
        let mut row = vec![
            cell(&student.student),
            student.status.to_string(),
            of_score(|score| score.points.to_string()),
            of_score(|score| score.max_points.to_string()),
            of_score(|score| score.percent.to_string()),
        ];
        if book.is_pack() {
            row.push(match student.score.and_then(|score| score.passed) {
                Some(true) => "yes".to_owned(),
                Some(false) => "no".to_owned(),
                None => String::new(),
            });
        }
        let parts = book.parts(student);
        for column in &columns {
            let mut parts = parts.iter();
            let part = parts.find(|part| (part.name, part.max_points) == *column);
            let points = part.and_then(|part| part.points);
            row.push(points.map(|points| points.to_string()).unwrap_or_default());
        }
        text += &row.join(",");
        text.push('\n');
    }
    text
}

/// The names and points of all parts, in the order of the assignment. With pools, no student has
/// all of them.
fn columns(book: &Gradebook) -> Vec<(&str, u32)> {
    let mut places = BTreeMap::new();
    for student in &book.students {
        for (index, part) in book.parts(student).into_iter().enumerate() {
            let first = places.entry((part.name, part.max_points)).or_insert(index);
            *first = index.min(*first);
        }
    }
    let mut columns = Vec::from_iter(places.keys().copied());
    columns.sort_by_key(|column| places[column]);
    columns
}

/// Quotes text, and puts an apostrophe before what a spreadsheet would take for a formula.
pub fn cell(text: &str) -> String {
    let mut text = escape_controls(text);
    let formula = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    if text.trim_start().starts_with(formula) {
        text.insert(0, '\'');
    }
    // Some spreadsheets split at semicolons.
    match text.contains([',', ';', '"']) {
        true => format!("\"{}\"", text.replace('"', "\"\"")),
        false => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_name_is_a_formula_or_a_second_cell() {
        for (name, written) in [
            ("zoë o'neil-ray", "zoë o'neil-ray"),
            ("=1+1", "'=1+1"),
            (" @SUM(A1)", "' @SUM(A1)"),
            ("-2", "'-2"),
            ("\t=1\r\n", r"\t=1\r\n"),
            ("a;=1", "\"a;=1\""),
            ("+a\",=1", "\"'+a\"\",=1\""),
        ] {
            assert_eq!(cell(name), written);
        }
    }
}
