//! The report of a finished exam, in `<home>/exams/reports/<pack>.json`.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use grade::{ExamReport, exam_report::ItemReport};
use lab_format::{Lab, Name, state_file};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Ending, TypedCommand};
use crate::{Error, session::Record, walkthrough::Walkthrough};

/// The grade of an exam, and what there is to learn from it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    #[serde(flatten)]
    pub grade: ExamReport,
    /// RFC 3339, UTC.
    pub started_at: String,
    pub ending: Ending,
    /// The heaviest first.
    pub domains: Vec<DomainReport>,
    /// One for each of `items`, in the same order.
    pub tasks: Vec<TaskReport>,
}

/// The score for a domain, over all tasks that count towards it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DomainReport {
    pub domain: String,
    /// Its percentage of the exam.
    pub weight: u32,
    /// The score, in hundredths of a percent of the exam.
    pub earned_hundredths: u32,
}

/// What a task asked for, what the candidate did, and what would have solved it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TaskReport {
    /// Starts at 1.
    pub number: usize,
    pub host: String,
    /// As the exam showed it.
    pub text: String,
    pub docs: Vec<String>,
    pub flagged: bool,
    /// How long the candidate was logged in on its host, without having turned to another.
    pub spent_seconds: u64,
    /// One sentence for each check that didn't pass.
    pub missing: Vec<String>,
    /// Why its host could not be started or graded, if so.
    pub failure: Option<String>,
    /// What the candidate typed on its host, oldest first, without immediate repetitions.
    pub commands: Vec<TypedCommand>,
    /// The solution for the values of this exam, if the lab has one.
    pub solution: Option<Walkthrough>,
    /// The lab's explanation. May be empty.
    pub review: String,
    /// The lab to practise next; null if the task was solved, or no lab trains its competency.
    pub practise: Option<Name>,
    pub retry: Retry,
}

/// What it takes to have a task again, as an ordinary lab with the same values.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Retry {
    /// The lab's directory.
    pub dir: PathBuf,
    pub seed: u64,
    /// The variables that were set instead of drawn.
    pub given: BTreeMap<String, String>,
    /// The ids of the lab's tasks that the exam had.
    pub tasks: Vec<String>,
}

impl Retry {
    /// The lab, ready for [`crate::RunningLab::prepare`].
    ///
    /// # Errors
    /// It is gone or invalid, or no longer has these tasks.
    pub fn load(&self) -> Result<Lab, Error> {
        let mut lab = grade::load_with(&self.dir, self.seed, &self.given)?;
        lab.tasks.retain(|task| self.tasks.contains(&task.id));
        if lab.tasks.is_empty() {
            let message = format!("the tasks of `{}` have changed since the exam", lab.id);
            return Err(Error::Usage(message));
        }
        Ok(lab)
    }

    /// Whether the saved `run` of a lab has these tasks and values.
    pub fn matches(&self, run: &Record) -> bool {
        (&run.lab_dir, run.seed, &run.given, &run.tasks)
            == (&self.dir, self.seed, &self.given, &self.tasks)
    }
}

impl Report {
    /// Each task with its grade.
    pub fn items(&self) -> impl Iterator<Item = (&TaskReport, &ItemReport)> {
        self.tasks.iter().zip(&self.grade.items)
    }

    /// The task with the number, host or lab `wanted`.
    ///
    /// # Errors
    /// There is none.
    pub fn find(&self, wanted: &str) -> Result<(&TaskReport, &ItemReport), Error> {
        let mut items = self.items();
        let found = items.find(|(task, item)| {
            wanted.parse() == Ok(task.number) || task.host == wanted || item.lab == wanted
        });
        found.ok_or_else(|| {
            let count = self.tasks.len();
            Error::Usage(format!(
                "the exam had no task `{wanted}`; choose from 1 to {count}"
            ))
        })
    }

    /// Whether any task could not be checked.
    pub fn is_inconclusive(&self) -> bool {
        self.grade.is_inconclusive() || self.tasks.iter().any(|task| task.failure.is_some())
    }

    /// Loads the report of the last finished attempt at `pack`.
    ///
    /// # Errors
    /// There is none, or it is damaged.
    pub fn load(home: &Path, pack: &Name) -> Result<Self, Error> {
        let path = Self::file(home, pack);
        match crate::startup::load(&path) {
            Err(Error::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
                Err(Error::Usage(format!(
                    "there is no report for the exam `{pack}`: you haven't finished it yet"
                )))
            }
            other => other,
        }
    }

    /// Where the report of the last finished attempt at `pack` is kept.
    pub fn file(home: &Path, pack: &Name) -> PathBuf {
        home.join("exams/reports").join(format!("{pack}.json"))
    }

    pub(super) fn save(&self, home: &Path) -> Result<(), Error> {
        let path = Self::file(home, &self.grade.pack);
        let text =
            serde_json::to_vec_pretty(self).map_err(|error| Error::Failed(error.to_string()))?;
        fs::create_dir_all(path.parent().unwrap_or(home))
            .and_then(|()| state_file::replace_durably(&path, &text))
            .map_err(Error::io("write", &path))
    }
}

/// The totals of `items` by the first part of their competencies.
pub(super) fn domains(items: &[ItemReport]) -> Vec<DomainReport> {
    let mut totals: BTreeMap<&str, (u32, u32)> = BTreeMap::new();
    for item in items {
        let domain = item.competency.split('/').next().unwrap_or_default();
        let (weight, earned_hundredths) = totals.entry(domain).or_default();
        *weight += item.weight;
        *earned_hundredths += item.earned_hundredths;
    }
    let report = |(domain, (weight, earned_hundredths)): (&str, _)| DomainReport {
        domain: domain.to_owned(),
        weight,
        earned_hundredths,
    };
    let mut domains: Vec<_> = totals.into_iter().map(report).collect();
    domains.sort_by_key(|domain| std::cmp::Reverse(domain.weight));
    domains
}
