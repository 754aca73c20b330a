//! What a student may see of a lab. These types are sent to nodes, so they have no checks, no
//! solutions, and only the hints that were paid for.

use std::{collections::BTreeMap, time::Duration};

use grade::Report;
use lab_format::model::{Check, Task};
use lab_format::{Lab, Name, Order, layout};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    course::progress::{self, Kind},
    host,
};

/// What the learner may see of a lab: no checks, faults or hints.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LabView {
    /// The lab's name.
    pub id: Name,
    /// The lab's title.
    pub title: String,
    /// May be empty.
    pub intro: String,
    /// How long the lab should take.
    pub minutes: u32,
    /// Whether `minutes` is a par time, and `next` and `skip` lead to another drill.
    pub is_drill: bool,
    /// Empty only in a playground.
    pub tasks: Vec<TaskView>,
    /// Whether `solution` has something to show.
    pub has_solution: bool,
    /// Empty until the lab is solved.
    pub review: String,
    /// The lab to do next; `None` until this one is solved, or if it is the last.
    pub next: Option<Name>,
}

/// What the learner may see of a task.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TaskView {
    /// The task's id in `lab.toml`.
    pub id: String,
    /// What the task is worth.
    pub points: u32,
    /// The node to work on.
    pub node: String,
    /// The instructions, in Markdown.
    pub text: String,
    /// Links to documentation.
    pub docs: Vec<String>,
    /// Whether its checks look at other nodes too.
    pub spans_nodes: bool,
    /// The node of each check. Empty except in a view that comes with a grade. A check with a
    /// symptom has an empty name here, because its node could give away the cause.
    pub check_nodes: Vec<String>,
}

impl LabView {
    /// The view of an unsolved lab, without the review and the next lab.
    pub fn new(lab: &Lab) -> Self {
        let task = |task: &Task| TaskView {
            id: task.id.clone(),
            points: task.points,
            node: task.node.clone(),
            text: task.text.clone(),
            docs: task.docs.clone(),
            spans_nodes: task
                .checks
                .iter()
                .any(|check| check.symptom.is_empty() && check.node != task.node),
            check_nodes: Vec::new(),
        };
        Self {
            id: lab.id.clone(),
            title: lab.title.clone(),
            intro: lab.intro.clone(),
            minutes: lab.minutes,
            is_drill: layout::is_drill(&lab.dir),
            tasks: lab.tasks.iter().map(task).collect(),
            has_solution: !lab.solutions.is_empty(),
            review: String::new(),
            next: None,
        }
    }

    /// The view of a student who has been shown `report`.
    pub fn with_grade(lab: &Lab, report: &Report) -> Self {
        let mut view = Self::new(lab);
        for (shown, task) in view.tasks.iter_mut().zip(&lab.tasks) {
            let node = |check: &Check| match check.symptom.is_empty() {
                true => check.node.clone(),
                false => String::new(),
            };
            shown.check_nodes = task.checks.iter().map(node).collect();
        }
        if report.solved() {
            view.review.clone_from(&lab.review);
            view.next = next_lab(lab);
        }
        view
    }

    /// The total points of all tasks.
    pub fn points(&self) -> u32 {
        self.tasks.iter().map(|task| task.points).sum()
    }
}

/// The lab that follows `lab` in the `order.toml` of its directory.
pub(crate) fn next_lab(lab: &Lab) -> Option<Name> {
    let labs_dir = lab.dir.parent()?;
    let done = |name: &Name| {
        let history = progress::history(&host::home().ok()?, Kind::Lab, &labs_dir.join(name))?;
        history.attempts.last()?.graded_at()
    };
    // If `order.toml` is invalid, suggest nothing. `list` reports the error.
    let order = Order::load(labs_dir).ok()?;
    let next = order.next_after(&lab.id, done)?;
    layout::is_lab(&labs_dir.join(next)).then(|| next.clone())
}

/// A student's progress in a lab.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Progress {
    /// Time spent in the lab, excluding breaks.
    pub worked: Duration,
    /// The tasks solved as of the last check, each with the value of `worked` when it first passed.
    pub solved_after: BTreeMap<String, Duration>,
    /// The score at the last check, in hundredths of a point.
    pub earned_hundredths: u32,
}

/// How many of a task's hints are used. Costs are percentages of the task's points.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HintStatus {
    /// The task's id in `lab.toml`.
    pub task: String,
    /// How many hints the learner has seen.
    pub taken: usize,
    /// How many hints the task has.
    pub total: usize,
    /// `None` if all are used.
    pub next_cost_percent: Option<u32>,
}

impl HintStatus {
    /// The status after the first `taken` hints of `task`.
    pub fn new(task: &Task, taken: usize) -> Self {
        Self {
            task: task.id.clone(),
            taken,
            total: task.hints.len(),
            next_cost_percent: task.hints.get(taken).map(|hint| hint.cost),
        }
    }
}

/// The hint that was just taken.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HintView {
    /// The hint, with this run's values filled in.
    pub text: String,
    /// `None` if it was shown before, and is free now.
    pub cost_percent: Option<u32>,
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn the_view_of_an_unsolved_lab_has_no_answers() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs/etcd-backup-restore");
        let lab = grade::load(&dir, 1).unwrap();
        let view = LabView::with_grade(&lab, &grade::limit_exceeded(&lab, "unsolved"));
        let sent = serde_json::to_string(&view).unwrap();
        let hints = lab.tasks.iter().flat_map(|task| &task.hints);
        for secret in hints.map(|hint| &hint.text).chain([&lab.review]) {
            let quoted = serde_json::to_string(secret).unwrap();
            assert!(!sent.contains(quoted.trim_matches('"')), "{secret}");
        }
    }
}
