//! Markdown for the summary of a GitHub Actions step.

use std::fmt::Write as _;

use grade::verdict::escape_controls;

use super::{score, students, summary, verdict};
use crate::{failures, gradebook::Gradebook, problem, statistics};

/// GitHub drops a summary of more than 1 MiB. This leaves room for the step's other output.
const MAX_BYTES: usize = 900 << 10;
const MAX_TEXT_CHARS: usize = 500;
const MAX_PROBLEMS_PER_KIND: usize = 10;
const MAX_TASKS: usize = 300;
/// A longer table of students is folded.
const MAX_UNFOLDED_STUDENTS: usize = 30;

/// The problems, the statistics, and as many students as fit in GitHub's limit.
pub fn markdown(book: &Gradebook) -> String {
    let mut text = format!("## {}\n\n", escape(book.title()));
    let _ = writeln!(text, "{}\n", summary(&statistics::scores(book)));
    for group in problem::groups(&book.problems, MAX_PROBLEMS_PER_KIND) {
        let level = if group.is_harmless { "NOTE" } else { "WARNING" };
        let (heading, advice) = (group.heading, group.advice);
        let _ = writeln!(text, "> [!{level}]\n> **{heading}.** {advice}\n>");
        for line in &group.lines {
            let _ = writeln!(text, "> - {}", escape(line));
        }
        text.push('\n');
    }
    let rates = statistics::task_rates(book);
    if !rates.is_empty() {
        text += "### Tasks\n\n| Task | Pass rate | Solved | Partly solved |\n|---|--:|--:|--:|\n";
        for rate in rates.iter().take(MAX_TASKS) {
            let (name, percent, partly) = (escape(&rate.name), rate.percent, rate.partly_solved);
            let solved = format!("{} of {}", rate.solved, rate.graded);
            let _ = writeln!(text, "| {name} | {percent} % | {solved} | {partly} |");
        }
        if rates.len() > MAX_TASKS {
            let _ = writeln!(text, "\n{} more tasks don't fit.", rates.len() - MAX_TASKS);
        }
        text.push('\n');
    }
    add_failures(book, &mut text);
    add_students(book, &mut text);
    text + &escape(&book.origin()) + "\n"
}

fn add_failures(book: &Gradebook, text: &mut String) {
    let failures = failures::most_common(book);
    if failures.is_empty() {
        return;
    }
    *text += "### Most common failures\n\n| Students | Where | Failed check | Most often found |\n\
              |--:|---|---|---|\n";
    for failure in failures {
        let found = failure.findings.first();
        let found = found.map(|one| format!("{} ({})", escape(&one.text), one.students));
        let (count, found) = (failure.students, found.unwrap_or_default());
        let (location, what) = (escape(&failure.location), escape(&failure.text));
        let cells = match failure.is_remark {
            true => format!("| {what}"),
            false => format!("{what} | {found}"),
        };
        let _ = writeln!(text, "| {count} | {location} | {cells} |");
    }
    text.push('\n');
}

fn add_students(book: &Gradebook, text: &mut String) {
    let count = book.students.len();
    if count == 0 {
        return;
    }
    let open = if count > MAX_UNFOLDED_STUDENTS {
        ""
    } else {
        " open"
    };
    let _ = writeln!(
        text,
        "<details{open}><summary>{}</summary>\n",
        students(count)
    );
    *text += "| Student | Points | Percent | Result |\n|---|--:|--:|---|\n";
    for (at, student) in book.students.iter().enumerate() {
        if text.len() > MAX_BYTES {
            let more = count - at;
            let _ = writeln!(text, "\n{more} more don't fit; `--format csv` has all.");
            break;
        }
        let percent = student.score.map(|score| format!("{} %", score.percent));
        let (name, percent) = (escape(&student.student), percent.unwrap_or_default());
        let (score, verdict) = (score(student), escape(&verdict(book, student)));
        let _ = writeln!(text, "| {name} | {score} | {percent} | {verdict} |");
    }
    *text += "\n</details>\n\n";
}

/// Shortens text, and keeps it from being read as markup or HTML.
fn escape(text: &str) -> String {
    let mut shown = String::new();
    for one in escape_controls(text).trim().chars().take(MAX_TEXT_CHARS) {
        // These start a list only at the beginning, and a dot starts a link after `www`.
        let is_marker = matches!(one, '-' | '+' | '.' | ')')
            && (shown.bytes().all(|byte| byte.is_ascii_digit()) || shown.ends_with("www"));
        if is_marker || "\\`*_[]<>|&~$#!:@".contains(one) {
            shown.push('\\');
        }
        shown.push(one);
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_never_markup() {
        for (text, written) in [
            ("a-b.sh (2)", "a-b.sh (2)"),
            ("a|b\n# c", r"a\|b\\n\# c"),
            ("<img> ![a](http://b)", r"\<img\> \!\[a\](http\://b)"),
            ("1. www.example.com", r"1\. www\.example.com"),
        ] {
            assert_eq!(escape(text), written);
        }
    }
}
