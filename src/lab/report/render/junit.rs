//! JUnit XML, the format of Ant and Maven: one suite per student and lab, one case per task.
//!
//! The student is also the class name, because some tools ignore suites. What could not be checked
//! is an error, not a failure. Points are properties of suites and cases.

use std::time::Duration;

use engine::{Error, class::Graded};
use grade::TaskReport;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};

use super::findings;
use crate::{
    gradebook::{Gradebook, Hundredths},
    problem::{Problem, ProblemKind},
};

/// A gradebook. A last suite has an error for each problem that the others don't show.
///
/// # Errors
/// The XML can't be written, which doesn't happen in memory.
pub fn junit(book: &Gradebook) -> Result<String, Error> {
    let mut suites = Vec::new();
    for student in &book.students {
        for lab in &student.labs {
            let Some(result) = &lab.result else { continue };
            let mut suite = suite(result, book.is_pack());
            if book.is_pack() {
                suite.add_property(("weight", lab.weight.to_string().as_str()));
            }
            if let Some(score) = student.score {
                suite.add_property(("total_percent", score.percent.to_string().as_str()));
            }
            suites.push(suite);
        }
    }
    let is_new = |one: &&Problem| !one.kind.is_harmless() && one.kind != ProblemKind::NoGrade;
    let mut problems = TestSuite::new("kubedrill report");
    for problem in book.problems.iter().filter(is_new) {
        let mut case = TestCase::new(&*problem.message, error(&problem.message));
        case.set_classname(problem.student.as_deref().unwrap_or("kubedrill report"));
        problems.add_test_case(case);
    }
    if !problems.test_cases.is_empty() {
        suites.push(problems);
    }
    document(suites)
}

/// The results of one run of `grade`.
///
/// # Errors
/// See [`junit`].
pub fn junit_of_results(results: &[Graded]) -> Result<String, Error> {
    let has_several_labs = results.iter().any(|one| one.lab != results[0].lab);
    document(
        results
            .iter()
            .map(|one| suite(one, has_several_labs))
            .collect(),
    )
}

fn document(suites: Vec<TestSuite>) -> Result<String, Error> {
    let mut report = quick_junit::Report::new("kubedrill");
    report.add_test_suites(suites);
    let text = report
        .to_string()
        .map_err(|error| Error::Failed(error.to_string()))?;
    // XML forbids these two, and a parser would refuse the whole class.
    Ok(text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}

fn suite(graded: &Graded, names_lab: bool) -> TestSuite {
    let name = match names_lab {
        true => format!("{}/{}", graded.student, graded.lab),
        false => graded.student.clone(),
    };
    let mut suite = TestSuite::new(&*name);
    for (name, value) in properties(graded) {
        suite.add_property((name, value.as_str()));
    }
    let mut cases = match &graded.report {
        Some(report) => report.tasks.iter().map(case).collect(),
        None => vec![TestCase::new("the lab", error(&graded.error))],
    };
    // Split the run's time evenly, because tools add up the times of the cases. A saved result may
    // claim any time, and the sum must not overflow.
    let took = Duration::try_from_secs_f64(graded.seconds.min(1e9)).unwrap_or_default();
    let count = u32::try_from(cases.len()).unwrap_or(1).max(1);
    for case in &mut cases {
        case.set_classname(&*name).set_time(took / count);
        if !graded.output.is_empty() {
            case.set_system_out(&*graded.output);
        }
    }
    suite.add_test_cases(cases).set_time(took);
    suite
}

fn case(task: &TaskReport) -> TestCase {
    let status = if task.solved() {
        TestCaseStatus::success()
    } else if task.failed() && !task.is_inconclusive() {
        let mut failure = TestCaseStatus::non_success(NonSuccessKind::Failure);
        failure.set_message(findings(task));
        failure
    } else {
        error(&findings(task))
    };
    let mut case = TestCase::new(&*task.id, status);
    if !task.is_inconclusive() {
        let points = Hundredths(task.earned_hundredths).to_string();
        case.add_property(("points", points.as_str()));
    }
    case.add_property(("max_points", task.points.to_string().as_str()));
    case
}

fn error(message: &str) -> TestCaseStatus {
    let mut error = TestCaseStatus::non_success(NonSuccessKind::Error);
    error.set_message(message);
    error
}

/// What was graded, and the points if there is a grade.
fn properties(graded: &Graded) -> Vec<(&'static str, String)> {
    let provenance = graded.provenance.clone();
    let mut all = vec![
        ("student", graded.student.clone()),
        ("submission", graded.submission.clone()),
        ("submission_sha256", graded.submission_sha256.clone()),
        ("lab", graded.lab.clone()),
        ("lab_source", provenance.source),
        ("lab_sha256", provenance.sha256),
        ("seed", graded.seed.to_string()),
        ("kubedrill_version", provenance.kubedrill_version),
    ];
    if let Some(report) = graded.report.as_ref().filter(|one| !one.is_inconclusive()) {
        all.push(("points", Hundredths(report.earned_hundredths).to_string()));
        all.push(("max_points", report.points.to_string()));
    }
    all
}
