//! All that a student has been shown of a running lab, for a front end that keeps it on screen.

use grade::Report;
use serde::{Deserialize, Serialize};

use super::LabControl;
use crate::{
    Error, RunningLab,
    course::view::{HintStatus, LabView, Progress},
};

/// The answer to [`super::Request::State`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LabState {
    /// With the review once the lab is solved, or its solution was shown.
    pub lab: LabView,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// That of the student's shell first.
    pub nodes: Vec<String>,
    /// The time worked and the tasks solved so far.
    pub progress: Progress,
    /// For each task, with the texts of the hints that were taken.
    pub hints: Vec<(HintStatus, Vec<String>)>,
    /// The grade of the last `check` since the lab started or resumed.
    pub report: Option<Report>,
}

impl LabState {
    pub(super) fn new(running_lab: &RunningLab, control: &LabControl) -> Result<Self, Error> {
        let (lab, record) = (&running_lab.lab, running_lab.session.load()?);
        let report = control.last.lock().clone();
        let mut view = match &report {
            Some(report) => LabView::with_grade(lab, report),
            None => LabView::new(lab),
        };
        if !record.helped.is_empty() {
            view.review.clone_from(&lab.review);
        }
        let hints = lab.tasks.iter().map(|task| {
            let taken = record.hints.get(&task.id).copied().unwrap_or(0);
            let texts = task.hints.iter().take(taken).map(|hint| hint.text.clone());
            (HintStatus::new(task, taken), texts.collect())
        });
        let mut nodes = running_lab.sandbox.nodes();
        nodes.sort_by_key(|node| node != lab.home_node());
        Ok(Self {
            lab: view,
            seed: lab.seed,
            nodes,
            progress: running_lab.progress_in(&record),
            hints: hints.collect(),
            report,
        })
    }
}
