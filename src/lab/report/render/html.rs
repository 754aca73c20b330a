//! One HTML page, without scripts or external resources. The template escapes every value.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use engine::Error;
use grade::TaskReport;
use minijinja::{Environment, UndefinedBehavior, value::Serde};
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::{
    failures::{self, Failure},
    gradebook::{Gradebook, Hundredths, LabGrade, Part, Score, Student},
    problem::{self, Group},
    statistics::{self, Scores, TaskRate},
};

const TEMPLATE: &str = include_str!("page.html");
const STYLE: &str = include_str!("page.css");

/// Browsers struggle with more. The statistics always cover the whole class.
const MAX_STUDENTS: usize = 5000;
const MAX_PROBLEMS_PER_KIND: usize = 50;

#[derive(Serialize)]
struct Page<'a> {
    title: &'a str,
    origin: String,
    is_pack: bool,
    pass_percent: Option<u32>,
    style: &'static str,
    style_sha256: String,
    problems: Vec<Group>,
    scores: Scores,
    tasks: Vec<TaskRate>,
    failures: Vec<Failure>,
    students: Vec<StudentRow<'a>>,
    students_left_out: usize,
}

#[derive(Serialize)]
struct StudentRow<'a> {
    name: &'a str,
    status: String,
    score: Option<Score>,
    parts: Vec<Mark<'a>>,
    problems: Vec<&'a str>,
    ignored_files: Option<String>,
    labs: Vec<LabRow<'a>>,
}

#[derive(Serialize)]
struct LabRow<'a> {
    mark: Mark<'a>,
    remark: &'a str,
    tasks: Vec<TaskRow<'a>>,
    submission: &'a str,
    submission_sha256: String,
    /// As text, because it is not a quantity.
    seed: String,
    values: Vec<String>,
    output: &'a str,
}

#[derive(Serialize)]
struct TaskRow<'a> {
    mark: Mark<'a>,
    findings: Vec<String>,
}

#[derive(Serialize)]
struct Mark<'a> {
    name: &'a str,
    state: State,
    points: Option<Hundredths>,
    max_points: u32,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Solved,
    Partly,
    Unsolved,
    Unknown,
}

impl<'a> From<Part<'a>> for Mark<'a> {
    fn from(part: Part<'a>) -> Self {
        Self {
            name: part.name,
            state: match part.points {
                None => State::Unknown,
                Some(_) if part.is_solved => State::Solved,
                Some(Hundredths(0)) => State::Unsolved,
                Some(_) => State::Partly,
            },
            points: part.points,
            max_points: part.max_points,
        }
    }
}

/// The problems, the distribution of scores, the pass rate of each task, the most common failures
/// and each student's details.
///
/// # Errors
/// The template has a mistake.
pub fn html(book: &Gradebook) -> Result<String, Error> {
    let listed = book.students.iter().take(MAX_STUDENTS);
    let mut students: Vec<_> = listed.map(|one| student_row(book, one)).collect();
    for problem in book.problems.iter().filter(|one| !one.kind.is_harmless()) {
        if let Some(name) = problem.student.as_deref()
            && let Ok(at) = students.binary_search_by_key(&name, |row| row.name)
        {
            students[at].problems.push(&problem.message);
        }
    }
    let page = Page {
        title: book.title(),
        origin: book.origin(),
        is_pack: book.is_pack(),
        pass_percent: book.assignment.as_ref().and_then(|one| one.pass_percent),
        style: STYLE,
        style_sha256: STANDARD.encode(Sha256::digest(STYLE)),
        problems: problem::groups(&book.problems, MAX_PROBLEMS_PER_KIND),
        scores: statistics::scores(book),
        tasks: statistics::task_rates(book),
        failures: failures::most_common(book),
        students_left_out: book.students.len() - students.len(),
        students,
    };
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    // The name's extension turns escaping on.
    let text = environment.render_named_str("page.html", TEMPLATE, Serde(&page));
    Ok(text.map_err(|error| Error::Failed(format!("could not render the page: {error}")))? + "\n")
}

fn student_row<'a>(book: &Gradebook, student: &'a Student) -> StudentRow<'a> {
    StudentRow {
        name: &student.student,
        status: student.status.to_string(),
        score: student.score,
        parts: book.parts(student).into_iter().map(Mark::from).collect(),
        problems: Vec::new(),
        ignored_files: super::ignored_files(student),
        labs: student.labs.iter().filter_map(lab_row).collect(),
    }
}

fn lab_row(lab: &LabGrade) -> Option<LabRow<'_>> {
    let result = lab.result.as_ref()?;
    // The remark then says it all.
    let was_not_checked = lab.report().is_some_and(grade::was_not_checked);
    let findings = |task: &TaskReport| match was_not_checked {
        true => Vec::new(),
        false => task.findings(),
    };
    let tasks = lab.tasks().iter().map(|task| TaskRow {
        mark: Part::of_task(task).into(),
        findings: findings(task),
    });
    let values = result.given.iter();
    Some(LabRow {
        mark: Part::of_lab(lab).into(),
        remark: lab.report().map_or("", |report| &report.remark),
        tasks: tasks.collect(),
        submission: &result.submission,
        submission_sha256: format!("{:.12}", result.submission_sha256),
        seed: result.seed.to_string(),
        values: values
            .map(|(name, value)| format!("{name}={value}"))
            .collect(),
        output: &result.output,
    })
}
