//! The `results.json` of a Gradescope autograder.

use engine::Error;
use serde_json::{Value, json};

use super::{findings, ignored_files};
use crate::gradebook::{Gradebook, LabGrade, Part};

/// One student's grade, with a test for each task of a lab, or for each lab of a pack. Without a
/// complete grade there is no score, so that Gradescope can't record 0.
///
/// # Errors
/// The gradebook has several students.
pub fn gradescope(book: &Gradebook) -> Result<String, Error> {
    if book.students.len() > 1 {
        return Err(Error::Usage(format!(
            "Gradescope's format is for one student, but there are {}; choose one with --student \
             NAME",
            book.students.len()
        )));
    }
    let graded = book
        .students
        .first()
        .and_then(|one| Some((one, one.score?)));
    let Some((student, score)) = graded else {
        let why = Vec::from_iter(book.problems.iter().map(|one| one.message.as_str()));
        let output = format!(
            "There is no grade. Tell your instructor.\n{}",
            why.join("\n")
        );
        let results = json!({"output": output, "output_format": "text"});
        return Ok(format!("{results:#}\n"));
    };
    let mut output = vec![book.title().to_owned(), book.origin()];
    output.extend(ignored_files(student));
    let (mut tests, mut seconds) = (Vec::new(), 0.0);
    for lab in &student.labs {
        let remark = lab.report().map_or("", |report| &report.remark);
        if !remark.is_empty() {
            output.push(format!("{}: {remark}", lab.lab));
        }
        if book.is_pack() {
            tests.push(test(&Part::of_lab(lab), &lab_findings(lab)));
        } else {
            let tasks = lab.tasks().iter();
            tests.extend(tasks.map(|task| test(&Part::of_task(task), &findings(task))));
        }
        if let Some(result) = &lab.result {
            seconds += result.seconds;
            if !result.output.is_empty() && !Part::of_lab(lab).is_solved {
                output.push(format!(
                    "{}: last lines of output:\n{}",
                    lab.lab, result.output
                ));
            }
        }
    }
    let results = json!({
        "score": score.points,
        "execution_time": f64::ceil(seconds) as u64,
        "output": output.join("\n"),
        "output_format": "text",
        "test_name_format": "text",
        "test_output_format": "text",
        "tests": tests,
    });
    Ok(format!("{results:#}\n"))
}

fn test(part: &Part<'_>, output: &str) -> Value {
    json!({
        "name": part.name,
        "score": part.points,
        "max_score": part.max_points,
        "status": if part.is_solved { "passed" } else { "failed" },
        "output": output,
    })
}

fn lab_findings(lab: &LabGrade) -> String {
    let lost = lab.tasks().iter().filter(|task| !task.solved());
    Vec::from_iter(lost.map(|task| format!("{}:\n{}", task.id, findings(task)))).join("\n\n")
}
