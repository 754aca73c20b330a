//! The report of a finished exam, in `<home>/exams/reports/<pack>.<hash>.json`. The hash is that of
//! the pack's source, because two packs can have one name. Earlier versions wrote `<pack>.json`.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use grade::{ExamReport, Provenance, exam_report::ItemReport};
use lab_format::{Name, standard};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Ending, TypedCommand};
use crate::{
    Error,
    course::{catalog::SearchPath, walkthrough::Walkthrough},
    run::request::LabRequest,
    state::{self, MovedAside, private, session::Record},
};

const DIR: &str = "exams/reports";

/// The grade of an exam, and what there is to learn from it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// The scores.
    #[serde(flatten)]
    pub grade: ExamReport,
    /// RFC 3339, UTC.
    pub started_at: String,
    /// Why the candidate's work ended.
    pub ending: Ending,
    /// The heaviest first.
    pub domains: Vec<DomainReport>,
    /// One for each of `items`, in the same order.
    pub tasks: Vec<TaskReport>,
}

/// The score for a domain, over all tasks that count towards it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DomainReport {
    /// The domain of the curriculum.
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
    /// The name that the candidate gave `ssh` for this task.
    pub host: String,
    /// As the exam showed it.
    pub text: String,
    /// Links to documentation.
    pub docs: Vec<String>,
    /// Whether the candidate has marked the task to come back to.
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
    /// How to practise this task again.
    pub retry: Retry,
}

/// What it takes to have a task again, as an ordinary lab with the same values.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Retry {
    /// The lab's directory.
    pub dir: PathBuf,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// The variables that were set instead of drawn.
    pub given: BTreeMap<String, String>,
    /// The ids of the lab's tasks that the exam had.
    pub tasks: Vec<String>,
}

impl Retry {
    /// The request for the lab. It counts as helped, because the report shows the solution.
    ///
    /// # Errors
    /// The lab is gone or invalid, or no longer has these tasks.
    pub fn request(&self) -> Result<LabRequest, Error> {
        let request = LabRequest {
            dir: self.dir.clone(),
            seed: Some(self.seed),
            given: self.given.clone(),
            tasks: self.tasks.clone(),
            is_helped: true,
            ..LabRequest::default()
        };
        let lab = request.load()?;
        if lab.tasks.is_empty() {
            let message = format!("the tasks of `{}` have changed since the exam", lab.id);
            return Err(Error::Usage(message));
        }
        Ok(request)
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

    /// Loads the report of the last finished attempt at the pack in `file`, or without that at any
    /// pack named `pack`. `None` if there was no such attempt.
    ///
    /// # Errors
    /// A report that may be the one can't be read.
    pub fn load(home: &Path, pack: &Name, file: Option<&Path>) -> Result<Option<Self>, Error> {
        let load = |path: PathBuf| state::optional(state::load_with_backup::<Self>(&path));
        let Some(source) = file.map(|file| Provenance::new(file, "").source) else {
            let all = Result::<Vec<_>, _>::from_iter(files(home, pack).into_iter().map(load))?;
            let begun = |one: &Self| one.started_at.parse::<jiff::Timestamp>().ok();
            return Ok(all.into_iter().flatten().max_by_key(begun));
        };
        if let Some(report) = load(file_for(home, pack, &source))? {
            return Ok(Some(report));
        }
        let earlier = load(home.join(DIR).join(format!("{pack}.json")))?;
        Ok(earlier.filter(|report| report.grade.provenance.source == source))
    }

    /// The error for a report that [`Self::load`] didn't find.
    pub fn missing(exam: &str) -> Error {
        Error::Usage(format!(
            "there is no report for the exam `{exam}`: you haven't finished it yet"
        ))
    }

    /// Whether any pack named `pack` has a report.
    pub fn exists(home: &Path, pack: &Name) -> bool {
        !files(home, pack).is_empty()
    }

    /// Where it is kept.
    pub fn file(&self, home: &Path) -> PathBuf {
        file_for(home, &self.grade.pack, &self.grade.provenance.source)
    }

    /// How to name its exam in a command: by its path if its name means another pack.
    pub fn argument(&self) -> &str {
        let (pack, source) = (&self.grade.pack, &self.grade.provenance.source);
        let is_same = |file: PathBuf| {
            file.canonicalize()
                .is_ok_and(|file| file == Path::new(source))
        };
        match Path::new(source).is_relative()
            || SearchPath::from_env().pack(pack).is_none_or(is_same)
        {
            true => pack,
            false => source,
        }
    }

    pub(super) fn save(
        &self,
        home: &Path,
        on_moved: &mut dyn FnMut(MovedAside),
    ) -> Result<(), Error> {
        let dir = home.join(DIR);
        private::create_in_home(home, &dir).map_err(Error::io("create", &dir))?;
        Ok(state::replace_with_backup(
            &self.file(home),
            self,
            on_moved,
        )?)
    }
}

fn file_for(home: &Path, pack: &Name, source: &str) -> PathBuf {
    let hash = standard::sha256(source.as_bytes());
    home.join(DIR).join(format!("{pack}.{hash:.12}.json"))
}

/// The reports of all packs named `pack`, including those of which only the backup is left.
fn files(home: &Path, pack: &Name) -> BTreeSet<PathBuf> {
    let report = |path: &PathBuf| {
        let name = path
            .file_name()?
            .to_str()?
            .trim_end_matches(state::BACKUP_SUFFIX);
        let is_wanted = *pack == name.split('.').next()? && name.ends_with(".json");
        is_wanted.then(|| path.with_file_name(name))
    };
    standard::entries(&home.join(DIR))
        .iter()
        .filter_map(report)
        .collect()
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
