//! Every attempt at a lab or an exam, and the best result. They are stored separately, so they outlive sessions.
//!
//! ```text
//! <home>/progress/
//!   lock               held while writing
//!   labs/<name>.json   a `History`, with a second copy in `<name>.json.backup`
//!   exams/<name>.json
//! ```
//!
//! A lab or a pack that isn't built in has a hash of its path after its name, so that its results
//! never count for another of the same name.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use grade::exam_report::CompetencyReport;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

use lab_format::{Name, standard, state_file};

use crate::{
    Error,
    state::{self, MovedAside, private},
};

/// The best result of a lab or an exam.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Best {
    /// The maximum score; 100 for an exam.
    pub points: u32,
    /// Hundredths of a point that were earned in the best run.
    pub earned_hundredths: u32,
    /// Whether any run solved every task (with or without hints), or passed the exam.
    pub solved: bool,
    /// When the best run was graded: RFC 3339, UTC.
    pub at: String,
}

impl Best {
    /// Merges two results: the higher percentage, solved if either was.
    fn with(self, other: Self) -> Self {
        let solved = self.solved || other.solved;
        // The lab's total may have changed between runs.
        let share = |one: &Self, all: &Self| {
            u64::from(one.earned_hundredths) * u64::from(all.points.max(1))
        };
        let best = match share(&other, &self) > share(&self, &other) {
            true => other,
            false => self,
        };
        Self { solved, ..best }
    }
}

/// One run of a lab or an exam, as of its latest grade, or of the first that solved it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Attempt {
    /// RFC 3339, UTC. It identifies the run, also after a break.
    pub started_at: String,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// For a lab, excluding breaks.
    pub worked_seconds: u64,
    /// The tasks whose solution was shown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub helped: Vec<String>,
    /// The part of the result that comes from tasks in which a hint was taken.
    #[serde(default)]
    pub hinted_hundredths: u32,
    /// For an exam, the result in each competency.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub competencies: Vec<CompetencyReport>,
    /// The score of this run.
    #[serde(flatten)]
    pub result: Best,
}

impl Attempt {
    /// When it was last graded; `None` if that is not a valid time.
    pub fn graded_at(&self) -> Option<jiff::Timestamp> {
        self.result.at.parse().ok()
    }

    /// The percentage that was earned without hints; 0 if a solution was shown.
    pub fn unaided_percent(&self) -> u32 {
        let earned = self.unaided().earned_hundredths;
        (earned.saturating_sub(self.hinted_hundredths) / self.result.points.max(1)).min(100)
    }

    /// What the attempt counts as among the best results: nothing, if it was helped.
    fn unaided(&self) -> Best {
        let mut result = self.result.clone();
        if !self.helped.is_empty() {
            (result.earned_hundredths, result.solved) = (0, false);
        }
        result
    }
}

/// All results of a lab or an exam.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The best of all unaided grades, including those in the middle of a run.
    #[serde(flatten, deserialize_with = "possible_result")]
    pub best: Best,
    /// Oldest first.
    pub attempts: Vec<Attempt>,
}

/// Whether a result belongs to a lab or an exam.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A lab or a drill.
    Lab,
    /// An exam pack.
    Exam,
}

fn directory(home: &Path, kind: Kind) -> PathBuf {
    let name = match kind {
        Kind::Lab => "labs",
        Kind::Exam => "exams",
    };
    home.join("progress").join(name)
}

/// The file for the lab directory or pack file `source`; `None` if its name is invalid.
fn file(home: &Path, kind: Kind, source: &Path) -> Option<PathBuf> {
    let name = Name::from_file_stem(source).ok()?;
    let name = match standard::is_builtin(source) {
        true => format!("{name}.json"),
        false => {
            let source = fs::canonicalize(source).unwrap_or_else(|_| source.to_owned());
            let hash = standard::sha256(source.as_os_str().as_encoded_bytes());
            format!("{name}.{hash:.12}.json")
        }
    };
    Some(directory(home, kind).join(name))
}

fn possible_result<'de, D: Deserializer<'de>>(from: D) -> Result<Best, D::Error> {
    let best = Best::deserialize(from)?;
    match u64::from(best.earned_hundredths) <= u64::from(best.points) * 100 {
        true => Ok(best),
        false => Err(de::Error::custom("it has more points than are possible")),
    }
}

/// Locks all results until the file is closed, which a crash does too.
fn lock(home: &Path, kind: Kind) -> io::Result<fs::File> {
    private::create_in_home(home, &directory(home, kind))?;
    let lock = state_file::open_options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(home.join("progress/lock"))?;
    lock.lock().map(|()| lock)
}

/// Adds an attempt, or updates it if it was graded before. Once solved, it stays as it is: returning
/// to it, reading its hints or breaking it again says nothing new. Safe to call from several
/// processes.
///
/// # Errors
/// The file can't be written, or is from a newer version. The stored result is unchanged.
pub fn keep(
    home: &Path,
    kind: Kind,
    source: &Path,
    attempt: Attempt,
    on_moved: &mut dyn FnMut(MovedAside),
) -> Result<(), Error> {
    let failed = Error::io("save the result of", source);
    let path =
        file(home, kind, source).ok_or_else(|| failed(io::ErrorKind::InvalidFilename.into()))?;
    let _lock = lock(home, kind).map_err(failed)?;
    let mut history = match state::load_with_backup(&path) {
        Err(error) if error.is_lost() => History {
            best: attempt.unaided(),
            attempts: Vec::new(),
        },
        loaded => loaded?,
    };
    history.best = history.best.with(attempt.unaided());
    let (attempts, run) = (&mut history.attempts, &attempt.started_at);
    attempts.retain(|other| other.started_at != *run || other.result.solved);
    if attempts.iter().all(|other| other.started_at != *run) {
        attempts.push(attempt);
    }
    Ok(state::replace_with_backup(&path, &history, on_moved)?)
}

/// The results of the lab directory or pack file `source`; `None` if it was never graded, or
/// if [`warnings`] has the reason.
pub fn history(home: &Path, kind: Kind, source: &Path) -> Option<History> {
    state::load_with_backup(&file(home, kind, source)?).ok()
}

/// The best result in [`history`].
pub fn best(home: &Path, kind: Kind, source: &Path) -> Option<Best> {
    Some(history(home, kind, source)?.best)
}

/// A sentence for each file of results that can't be read.
pub fn warnings(home: &Path) -> Vec<String> {
    let dirs = [Kind::Lab, Kind::Exam].map(|kind| fs::read_dir(directory(home, kind)));
    let paths = dirs.into_iter().flatten().flatten().flatten();
    let is_result = |path: &PathBuf| path.extension().is_some_and(|ending| ending == "json");
    let warning = |path: PathBuf| {
        let error = state::load::<History>(&path).err()?;
        Some(match state::load_with_backup::<History>(&path) {
            Ok(_) => format!("{error}, so its backup is used"),
            Err(_) => format!("{error}, so its results are not shown"),
        })
    };
    let paths = paths.map(|entry| entry.path()).filter(is_result);
    paths.filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keep(home: &Path, kind: Kind, source: &Path, attempt: Attempt) -> Result<(), Error> {
        super::keep(home, kind, source, attempt, &mut drop)
    }

    fn source() -> &'static Path {
        Path::new("/labs/a")
    }

    fn result(earned_hundredths: u32, points: u32, solved: bool) -> Attempt {
        let at = format!("{earned_hundredths} of {points}");
        Attempt {
            started_at: at.clone(),
            seed: 1,
            worked_seconds: 60,
            helped: Vec::new(),
            hinted_hundredths: 0,
            competencies: Vec::new(),
            result: Best {
                points,
                earned_hundredths,
                solved,
                at,
            },
        }
    }

    #[test]
    fn every_run_is_kept_with_its_latest_grade_until_it_is_solved() {
        let home = tempfile::tempdir().unwrap();
        for (run, earned, solved) in [
            ("first", 900, false),
            ("first", 200, false),
            ("second", 100, false),
            ("second", 800, true),
            ("second", 700, true),
            ("second", 0, false),
        ] {
            let attempt = Attempt {
                started_at: run.into(),
                ..result(earned, 10, solved)
            };
            keep(home.path(), Kind::Lab, source(), attempt).unwrap();
        }
        let history = history(home.path(), Kind::Lab, source()).unwrap();
        let attempts = history.attempts.iter();
        let earned: Vec<_> = attempts.map(|one| one.result.earned_hundredths).collect();
        assert_eq!(
            (earned, history.best.earned_hundredths),
            (vec![200, 800], 900)
        );
    }

    #[test]
    fn the_best_result_is_kept() {
        for (results, earned, points, solved) in [
            (vec![(300, 10, false), (100, 10, false)], 300, 10, false),
            (vec![(300, 10, false), (1000, 10, true)], 1000, 10, true),
            // Solved with dear hints, and nearly solved without.
            (vec![(500, 10, true), (800, 10, false)], 800, 10, true),
            // The lab has more points by now.
            (vec![(500, 5, true), (600, 10, false)], 500, 5, true),
            (vec![(0, 0, false), (100, 10, false)], 100, 10, false),
        ] {
            let home = tempfile::tempdir().unwrap();
            for (earned, points, solved) in results {
                let result = result(earned, points, solved);
                keep(home.path(), Kind::Lab, source(), result).unwrap();
            }
            let best = best(home.path(), Kind::Lab, source()).unwrap();
            let found = (best.earned_hundredths, best.points, best.solved);
            assert_eq!(found, (earned, points, solved));
            assert_eq!(super::best(home.path(), Kind::Exam, source()), None);
            let namesake = Path::new("/other/a");
            assert_eq!(super::best(home.path(), Kind::Lab, namesake), None);
        }
    }

    #[test]
    fn many_may_write_while_others_read() {
        let home = tempfile::tempdir().unwrap();
        keep(home.path(), Kind::Lab, source(), result(0, 10, false)).unwrap();
        std::thread::scope(|scope| {
            for writer in 0..4 {
                let home = home.path();
                scope.spawn(move || {
                    for step in 0..10 {
                        let earned = step * 100 + writer;
                        keep(home, Kind::Lab, source(), result(earned, 10, false)).unwrap();
                        assert!(
                            best(home, Kind::Lab, source()).unwrap().earned_hundredths >= earned
                        );
                    }
                });
            }
        });
        let last = best(home.path(), Kind::Lab, source()).unwrap();
        assert_eq!(last.earned_hundredths, 903);
    }

    #[test]
    fn a_damaged_file_is_restored_from_its_backup() {
        let home = tempfile::tempdir().unwrap();
        let home = home.path();
        keep(home, Kind::Exam, source(), result(7000, 100, true)).unwrap();
        fs::write(file(home, Kind::Exam, source()).unwrap(), "{").unwrap();
        assert_eq!(warnings(home).len(), 1);
        keep(home, Kind::Exam, source(), result(100, 100, false)).unwrap();
        assert!(warnings(home).is_empty());
        assert_eq!(
            history(home, Kind::Exam, source()).unwrap().attempts.len(),
            2
        );
    }
}
