//! Renders what a running lab answers to a command.

use engine::{
    error::{Error, grade_status, status},
    run::control::{Response, Selection},
};
use grade::TaskReport;

use super::{Graded, LabScreen, exam, hints, solution};
use crate::page::Page;

/// What a command prints, and how it ends.
#[derive(Debug, Default)]
pub(crate) struct Output {
    pub stdout: String,
    /// A message without the prefix `kubedrill:`; empty if there is none.
    pub error: String,
    pub status: u8,
}

/// Renders `response`. With `as_json`, a grade is printed as JSON.
///
/// # Errors
/// Serialization fails, which doesn't happen for a report.
pub(crate) fn response(response: Response, as_json: bool, page: Page) -> Result<Output, Error> {
    let mut output = Output::default();
    output.stdout = match response {
        Response::Grade {
            lab,
            report,
            progress,
            task,
            save_error,
        } => {
            let graded = Graded {
                report: &report,
                lab: &lab,
                progress: &progress,
                page,
            };
            let one = report
                .tasks
                .iter()
                .find(|one| Some(&one.id) == task.as_ref() && !as_json);
            output.error = save_error.unwrap_or_default();
            output.status = one.map_or(grade_status(&report), task_status);
            match one {
                Some(one) => graded.task(one),
                None if as_json => super::json(&report)?,
                None => graded.summary(),
            }
        }
        Response::Tasks {
            lab,
            progress,
            selection,
        } => {
            let asked = LabScreen {
                lab: &lab,
                progress,
                page,
            };
            match selection {
                Selection::Overview => asked.overview(),
                Selection::Task(at) => lab
                    .tasks
                    .get(at)
                    .map_or(String::new(), |one| asked.task_with_docs(one)),
                Selection::All => asked.full_text(),
            }
        }
        Response::Exam { view, shown } => exam::shown(&view, shown, page),
        Response::Review(review) => page.text("", &review) + "\n",
        Response::Hints(all) => hints::overview(&all),
        Response::Hint(status, hint) => hints::hint(&status, hint.as_ref(), page),
        Response::Solution(walkthrough) => solution::solution(&walkthrough, page),
        Response::Mode { is_exam } => node_commands(is_exam, page),
        Response::Resetting => "The lab is starting over.\n".into(),
        Response::State(_) | Response::Accepted | Response::Confirm(_) => String::new(),
        Response::Error { status, message } => {
            (output.status, output.error) = (status, message);
            String::new()
        }
    };
    Ok(output)
}

fn task_status(task: &TaskReport) -> u8 {
    match (task.solved(), task.failed()) {
        (true, _) => status::DONE,
        (_, true) => status::NOT_SOLVED,
        _ => status::COULD_NOT_CHECK,
    }
}

/// The help text that lists a node's commands.
fn node_commands(is_exam: bool, page: Page) -> String {
    let (of, commands) = match is_exam {
        true => ("exam", "`task`, `flag` and `finish`"),
        false => (
            "lab",
            "`task`, `hint`, `solution`, `check` and `next`; `exit` leaves and grades",
        ),
    };
    let text = format!(
        "This is a node of the {of}. Here you can use {commands}. Run all other kubedrill commands \
         in another terminal on your own machine."
    );
    page.text("", &text) + "\n"
}
