//! The grade of an exam.

use std::fmt::Write;

use grade::{ExamReport, exam_report::ItemReport, verdict::points};
use lab_format::pack::Replacements;
use unicode_width::UnicodeWidthStr as _;

use super::{grades::verdict, tasks::MAX_LISTED_LABS};
use crate::{
    fit::{Part, excerpt, fit},
    page::Page,
};

/// Renders an exam's grade: one line per lab on a terminal, otherwise with all findings.
pub fn render(exam_report: &ExamReport, page: Page) -> String {
    let labs = match page.rows {
        Some(_) => table(exam_report, page),
        None => exam_report
            .items
            .iter()
            .map(|one| item(one, page))
            .collect(),
    };
    let mut competencies = String::from("By competency, weakest first:\n");
    for one in &exam_report.competencies {
        let _ = writeln!(competencies, "  {:>3} %  {}", one.percent(), one.competency);
    }
    let mut end = result(exam_report, page);
    for words in replacements(&exam_report.replacements) {
        let _ = write!(end, "\n{}", page.wrap_hanging("", "", &words));
    }
    if page.rows.is_none() {
        let (pack, seed, provenance) =
            (&exam_report.pack, exam_report.seed, &exam_report.provenance);
        let _ = write!(end, "\nExam {pack}, seed {seed} ({provenance}).");
    }
    // Prefer a lab that was started, because it has findings to show.
    let weak = || exam_report.items.iter().filter(|item| is_weak(item));
    let begun = weak().find(|item| item.report.is_some());
    if let Some(first) = begun.or_else(|| weak().next()) {
        let words = match page.rows {
            None => {
                let weak: Vec<&str> = weak().map(|item| item.lab.as_str()).collect();
                format!(
                    "Practise these labs with hints and a review (`kubedrill start LAB`): {}.",
                    weak.join(", ")
                )
            }
            Some(_) => format!(
                "Details: `kubedrill exam {} --report={}`. To practise that lab with hints and \
                 a review: `kubedrill start {1}`.",
                exam_report.pack, first.lab
            ),
        };
        let _ = write!(end, "\n{}", page.wrap_hanging("", "", &words));
    }
    let parts = vec![
        Part::fixed(labs),
        Part::flexible(competencies, "  …"),
        Part::fixed(end),
    ];
    // Let a long list of labs scroll away instead of displacing the competencies.
    match exam_report.items.len() > MAX_LISTED_LABS {
        true => fit(parts, page.unlimited()),
        false => fit(parts, page),
    }
}

/// A note for each drawn lab that the exam doesn't have.
pub fn replacements(replacements: &Replacements) -> impl Iterator<Item = String> {
    replacements.iter().map(|(lab, other)| match other {
        Some(other) => format!(
            "`{other}` takes the place of `{lab}`, which needs a program that is missing: see \
             `kubedrill tools`."
        ),
        None => format!(
            "`{lab}` is left out, and the other labs are scaled to 100 %. It needs a program that \
             is missing: see `kubedrill tools`."
        ),
    })
}

fn is_weak(item: &ItemReport) -> bool {
    item.earned_hundredths < item.weight.saturating_mul(100)
}

/// One line per lab, with the tasks that were lost.
fn table(exam_report: &ExamReport, page: Page) -> String {
    let width = exam_report.items.iter().map(|item| item.lab.len());
    let width = width.max().unwrap_or(0);
    let mut text = String::new();
    for item in &exam_report.items {
        let lost = item.report.as_ref().map(grade::Report::unsolved);
        let state = match lost.as_deref() {
            None => "not started".to_owned(),
            Some([]) => page.paint.green("solved"),
            Some(lost) => format!("lost: {}", lost.join(", ")),
        };
        let score = format!("{} of {} %", points(item.earned_hundredths), item.weight);
        let line = format!("{:<width$}  {score:>13}  ", item.lab);
        let left = page.columns.unwrap_or(usize::MAX);
        let left = left.saturating_sub(line.width());
        let state = match state.starts_with("lost") {
            true => excerpt(&state, left),
            false => state,
        };
        let _ = writeln!(text, "{line}{state}");
    }
    text
}

/// The findings for one lab of the exam.
pub fn item(item: &ItemReport, page: Page) -> String {
    let paint = page.paint;
    let score = format!("{}/{} %", points(item.earned_hundredths), item.weight);
    let mut text = format!("{}  {}", paint.bold(&item.lab), paint.dim(&score));
    text += match &item.report {
        None => "  not started\n",
        Some(_) => "\n",
    };
    for task in item.report.iter().flat_map(|report| &report.tasks) {
        let _ = writeln!(text, "  {}  {}", verdict(task, paint), task.id);
        for finding in task.findings() {
            let _ = writeln!(text, "{}", page.wrap_hanging("    ", "    ", &finding));
        }
    }
    if let Some(report) = &item.report {
        let _ = writeln!(text, "{}.", page.wrap_hanging("  ", "  ", &report.origin()));
        if !report.remark.is_empty() {
            let _ = writeln!(
                text,
                "{}.",
                page.wrap_hanging("  Note: ", "        ", &report.remark)
            );
        }
    }
    text
}

/// The verdict, the score and the time used.
fn result(exam_report: &ExamReport, page: Page) -> String {
    let score = format!(
        "{} of 100 %, pass mark {} %; {} of {} minutes used",
        points(exam_report.earned_hundredths),
        exam_report.pass_percent,
        exam_report.used_seconds / 60,
        exam_report.minutes
    );
    match (exam_report.passed, exam_report.is_inconclusive()) {
        (true, _) => page.paint.green(&format!("Passed: {score}")),
        (false, true) => {
            let words = format!(
                "Not passed: {score}. Some tasks could not be checked and count neither for nor \
                 against you."
            );
            page.paint.yellow(&page.wrap_hanging("", "", &words))
        }
        (false, false) => page.paint.bold(&format!("Not passed: {score}")),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::paint::Paint;

    #[test]
    fn the_grade_of_a_long_exam_keeps_its_competencies() {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs/packs/cka.toml");
        let pack = grade::load_pack(&file).expect("a pack");
        let grade = ExamReport::new(&pack, 1, 0, vec![None; pack.items.len()]);
        let page = Page {
            paint: Paint { on: false },
            columns: Some(80),
            rows: Some(24),
        };
        let text = render(&grade, page);
        for item in &pack.items {
            assert!(text.contains(&item.competency), "{text}");
        }
    }
}
