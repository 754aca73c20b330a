//! Renders tasks, hints and grades as text.

pub(crate) mod exam;
pub(crate) mod exam_report;
mod grades;
mod hints;
mod par;
mod response;
mod solution;
mod tasks;

pub(crate) use grades::{Graded, report, score, suggest_next_lab};
pub(crate) use par::against_par;
pub(crate) use response::response;
pub(crate) use solution::{REPEAT_NOTE, step_comments};
pub(crate) use tasks::LabScreen;

use crate::error::Error;

/// `value` as JSON, with a trailing newline.
///
/// # Errors
/// Serialization fails, which doesn't happen for reports.
pub(crate) fn json(value: &impl serde::Serialize) -> Result<String, Error> {
    let text = serde_json::to_string_pretty(value);
    Ok(text.map_err(|error| Error::Failed(error.to_string()))? + "\n")
}
