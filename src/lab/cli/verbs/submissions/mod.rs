//! `grade`: runs each submission in its own cluster, with resource limits.

mod job;
mod progress;
mod run;
mod table;

use engine::class::Graded;
use grade::verdict::points;
use report::render::{findings, junit_of_results};

use crate::{
    args::GradeFormat,
    error::{Error, status},
    page::Page,
    print, render,
};

pub(crate) use run::{practice_verb, run};

fn summary(graded: &Graded) -> String {
    match &graded.report {
        None => format!("no grade: {}", graded.error),
        Some(report) => {
            let mut text = format!(
                "{} of {} points",
                points(report.earned_hundredths),
                report.points
            );
            let lost = report.unsolved();
            if !lost.is_empty() {
                text += &format!(", unsolved: {}", lost.join(", "));
            }
            if !report.remark.is_empty() {
                text += &format!(" ({})", report.remark);
            }
            text
        }
    }
}

fn print(graded: &[Graded], format: GradeFormat) -> Result<(), Error> {
    let text = match format {
        GradeFormat::Json => render::json(&graded)?,
        GradeFormat::Junit => junit_of_results(graded)?,
        GradeFormat::Github => graded.iter().map(annotations).collect(),
        GradeFormat::Text => graded.iter().map(render_text).collect(),
    };
    match format {
        GradeFormat::Github => print::workflow_commands(&text),
        _ => print!("{text}"),
    }
    Ok(())
}

fn render_text(graded: &Graded) -> String {
    let report = graded
        .report
        .as_ref()
        .map(|report| render::report(report, None, Page::for_stdout().unlimited()))
        .unwrap_or_else(|| origin(graded));
    // The output matters only if the lab wasn't solved.
    let output = match graded.status() {
        status::DONE => String::new(),
        _ => output_tail(graded, "\n  | "),
    };
    format!(
        "{}: {}\n{report}{}{output}\n",
        graded.submission,
        summary(graded),
        fingerprint(graded)
    )
}

fn origin(graded: &Graded) -> String {
    graded.provenance.origin(&graded.lab, graded.seed) + ".\n"
}

/// A line with the submission's hash; empty if it wasn't read.
fn fingerprint(graded: &Graded) -> String {
    match graded.submission_sha256.as_str() {
        "" => String::new(),
        sha256 => format!("Submission sha256 {sha256:.12}.\n"),
    }
}

/// The end of a submission's output, each line preceded by `before`; empty if there was none.
fn output_tail(graded: &Graded, before: &str) -> String {
    match graded.output.is_empty() {
        true => String::new(),
        false => format!(
            "Last lines of output:{before}{}\n",
            graded.output.replace('\n', before)
        ),
    }
}

/// A notice with the grade and what it belongs to, and one annotation per unsolved task, all on
/// the submission's first line.
fn annotations(graded: &Graded) -> String {
    let file = workflow_property(&graded.submission);
    let line = |level: &str, title: &str, text: &str| {
        format!(
            "::{level} file={file},line=1,title={}::{}\n",
            workflow_property(title),
            workflow_data(text)
        )
    };
    let about = origin(graded) + &fingerprint(graded);
    let Some(report) = &graded.report else {
        let text = format!("{}\n{}", graded.error, about.trim_end());
        return line("warning", "no grade", &text);
    };
    let lost = report.tasks.iter().filter(|task| !task.solved());
    let said = match graded.output.is_empty() {
        true => String::new(),
        false => format!("\n{}", output_tail(graded, "\n").trim_end()),
    };
    let notice = line("notice", &summary(graded), about.trim_end());
    let lost = lost.map(|task| {
        let level = if task.failed() { "error" } else { "warning" };
        let title = format!("{}: {}", report.lab, task.id);
        let findings = findings(task);
        line(level, &title, &format!("{findings}{said}"))
    });
    std::iter::once(notice).chain(lost).collect()
}

/// Escapes the message of a GitHub Actions workflow command.
pub(crate) fn workflow_data(text: &str) -> String {
    text.replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

/// Escapes a property of a workflow command, where `:` and `,` are special too.
pub(crate) fn workflow_property(text: &str) -> String {
    workflow_data(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use engine::run::limits::Limits;
    use grade::{Outcome, Provenance, Report, TaskReport, verdict::CheckReport};

    use super::*;

    fn graded() -> Graded {
        let check = |outcome| CheckReport::new("a check", outcome);
        let tasks = vec![
            TaskReport::new("good", 1, 0, vec![check(Outcome::passed("yes"))]),
            TaskReport::new(
                "bad",
                2,
                0,
                vec![check(Outcome::failed("here", "no", "yes"))],
            ),
            TaskReport::new("dark", 3, 0, vec![check(Outcome::error("there", "night"))]),
        ];
        let provenance = Provenance {
            source: "built-in".into(),
            sha256: "1ab".into(),
            kubedrill_version: "9.9".into(),
        };
        Graded {
            student: "b, c".into(),
            submission: "a/b, c.sh".into(),
            submission_sha256: "5e".into(),
            lab: "lab".into(),
            seed: 1,
            given: BTreeMap::new(),
            provenance: provenance.clone(),
            limits: Limits::default(),
            programs: BTreeMap::new(),
            seconds: 1.0,
            report: Some(Report {
                lab: "lab".into(),
                title: "Lab".into(),
                seed: 1,
                provenance,
                given: BTreeMap::new(),
                points: 6,
                earned_hundredths: 100,
                tasks,
                remark: String::new(),
                helped: Vec::new(),
            }),
            error: String::new(),
            output: String::new(),
        }
    }

    #[test]
    fn junit_cases_have_student_duration_and_output() {
        let mut late = graded();
        late.student = "late".into();
        late.output = "one\n\\u{1b}[2Jtwo".into();
        let text = junit_of_results(&[graded(), late]).expect("XML");
        for (words, times) in [
            (r#"classname="b, c" time="0.333""#, 3),
            (r#"classname="late" time="0.333""#, 3),
            ("\\u{1b}[2Jtwo</system-out>", 3),
            (r#"name="lab_sha256" value="1ab""#, 2),
            (r#"failures="1" time="1.000""#, 2),
        ] {
            assert_eq!(text.matches(words).count(), times, "{words}: {text}");
        }
    }

    #[test]
    fn a_check_error_is_not_reported_as_a_failure() {
        let text = junit_of_results(&[graded()]).expect("XML");
        assert!(
            text.contains(r#"tests="3" skipped="0" failures="1" errors="1""#),
            "{text}"
        );
        assert_eq!(
            annotations(&graded()),
            "::notice file=a/b%2C c.sh,line=1,title=1 of 6 points%2C unsolved%3A bad%2C dark::Lab lab, \
             seed 1 (built-in, sha256 1ab, kubedrill 9.9).%0ASubmission sha256 5e.\n\
             ::error file=a/b%2C c.sh,line=1,title=lab%3A bad::a check: found no, expected yes \
             (here)\n\
             ::warning file=a/b%2C c.sh,line=1,title=lab%3A dark::a check: could not check \
             there: night\n"
        );
        assert_eq!(summary(&graded()), "1 of 6 points, unsolved: bad, dark");
        assert_eq!(graded().status(), status::COULD_NOT_CHECK);
    }
}
