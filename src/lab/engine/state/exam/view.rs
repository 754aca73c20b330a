//! What a front end or a shell can ask of a running exam. Shells get these types too, so they
//! have nothing that names a lab or decides a grade.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A request to a running exam. Tasks are numbered from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Asks for the current view, and changes nothing.
    View,
    /// Sets a task's flag, or with `None` toggles it.
    Flag {
        /// The task's number, starting at 1.
        task: usize,
        /// The flag's new state.
        flagged: Option<bool>,
    },
    /// Ends the exam and has it graded.
    Finish,
    /// Brings the end forward. Time can't be added.
    FinishIn {
        /// The time from now until the end.
        seconds: u64,
    },
    /// Switches the hosts off for a break. The clock keeps running.
    Leave,
}

/// What the candidate sees of the exam at one moment. It is the answer to every [`Request`].
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExamView {
    /// The pack's title.
    pub title: String,
    /// May be empty.
    pub intro: String,
    /// The seed that decides the exam's labs and their variables.
    pub seed: u64,
    /// The time limit.
    pub minutes: u32,
    /// The percentage needed to pass.
    pub pass_percent: u32,
    /// The time that was left when the view was made; 0 once it is up.
    pub seconds_left: u64,
    /// False if this machine can map only one user, so that the candidate is root everywhere.
    pub has_users: bool,
    /// Never empty.
    pub tasks: Vec<TaskView>,
    /// `None` while the candidate can work.
    pub ending: Option<Ending>,
}

/// What the candidate sees of one task.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TaskView {
    /// The task's number, starting at 1.
    pub number: usize,
    /// The name to give `ssh` on `base`.
    pub host: String,
    /// Percent of the exam.
    pub weight: u32,
    /// Markdown, like a lab's texts.
    pub text: String,
    /// Links to documentation.
    pub docs: Vec<String>,
    /// Whether the candidate has marked the task to come back to.
    pub flagged: bool,
    /// Whether the candidate has been on its host.
    pub visited: bool,
}

/// Which part of an [`ExamView`] a command in a shell has asked for. Tasks are numbered from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Shown {
    /// The time that is left.
    Clock,
    /// The list of tasks.
    Overview,
    /// The text of this task.
    Task(usize),
    /// The full text of every task.
    All,
    /// Whether this task is now flagged.
    Flag(usize),
}

/// Why the candidate's work has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Ending {
    /// The candidate ended the exam.
    Finished,
    /// The time limit was reached.
    TimeUp,
    /// For a break.
    Left,
}

/// What a running exam reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// Requests and shells are accepted from now on. An exam that is resumed after its end
    /// doesn't open.
    Opened,
    /// Every terminal on `base` has been told so.
    Warning {
        /// The time until the exam ends.
        minutes_left: u64,
    },
    /// All shells have been ended.
    Ended(Ending),
    /// So many of the hosts that were used have been graded.
    Grading {
        /// The hosts that have been graded.
        done: usize,
        /// The hosts to grade in all.
        total: usize,
    },
    /// What went wrong in saving the result. The report follows all the same.
    SaveProblem(String),
}

impl ExamView {
    /// [`Self::seconds_left`] as a duration.
    pub fn time_left(&self) -> Duration {
        Duration::from_secs(self.seconds_left)
    }

    /// What to ask before [`Request::Finish`].
    pub fn finish_question(&self) -> String {
        let count = |fits: fn(&TaskView) -> bool, what: &str| match self
            .tasks
            .iter()
            .filter(|task| fits(task))
            .count()
        {
            0 => String::new(),
            1 => format!(" 1 task is {what}."),
            count => format!(" {count} tasks are {what}."),
        };
        format!(
            "You have {} left.{}{} End the exam?",
            minutes(self.time_left()),
            count(|task| task.flagged, "flagged"),
            count(|task| !task.visited, "not started"),
        )
    }
}

/// Formats an exam's remaining time: in minutes, rounded up, or in seconds below one minute.
pub fn minutes(time: Duration) -> String {
    match time.as_secs_f64() {
        ..60.0 => format!("{} s", time.as_secs()),
        ..=60.0 => "1 minute".to_owned(),
        seconds => format!("{:.0} minutes", (seconds / 60.0).ceil()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minutes_are_rounded_up() {
        for (millis, text) in [
            (0, "0 s"),
            (59_900, "59 s"),
            (60_000, "1 minute"),
            (60_100, "2 minutes"),
            (7_199_990, "120 minutes"),
            (7_200_000, "120 minutes"),
        ] {
            assert_eq!(minutes(Duration::from_millis(millis)), text);
        }
    }
}
