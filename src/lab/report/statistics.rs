//! How the class did. Only grades count: a student without one is in no average.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::gradebook::{Gradebook, Hundredths};

/// The distribution of the scores, in percent.
#[derive(Debug, Serialize)]
pub(crate) struct Scores {
    /// Also those whose names are unknown.
    pub students: usize,
    pub graded: usize,
    pub mean: Option<Hundredths>,
    pub median: Option<Hundredths>,
    /// `None` without a pass mark.
    pub passed: Option<usize>,
    /// How many have less than 10 %, less than 20 %, and so on. The last is for 100 %.
    pub bins: [usize; 11],
}

pub(crate) fn scores(book: &Gradebook) -> Scores {
    let all = book.students.iter().filter_map(|student| student.score);
    let mut percents: Vec<u32> = all.clone().map(|score| score.percent.0).collect();
    percents.sort_unstable();
    let mut bins = [0; 11];
    for percent in &percents {
        bins[(*percent as usize / 1000).min(10)] += 1;
    }
    let graded = percents.len();
    let middle = percents.get(graded.saturating_sub(1) / 2..=graded / 2);
    let pass_mark = book.assignment.as_ref().and_then(|one| one.pass_percent);
    Scores {
        students: book.students.len().saturating_add(book.unknown_students),
        graded,
        mean: mean(&percents),
        median: middle.and_then(mean),
        passed: pass_mark.map(|_| all.filter(|score| score.passed == Some(true)).count()),
        bins,
    }
}

/// Rounded down to one decimal.
fn mean(hundredths: &[u32]) -> Option<Hundredths> {
    let sum: u64 = hundredths.iter().copied().map(u64::from).sum();
    let mean = sum.checked_div(hundredths.len() as u64)?;
    u32::try_from(mean / 10 * 10).ok().map(Hundredths)
}

/// `part` as a percentage of `whole`, rounded down, so that only all is 100.
pub(crate) fn percent(part: usize, whole: usize) -> usize {
    (part * 100).checked_div(whole).unwrap_or(0)
}

/// How the students who were given a task did.
#[derive(Debug, Default, Serialize)]
pub(crate) struct TaskRate {
    pub name: String,
    pub graded: usize,
    pub solved: usize,
    /// Not solved, but with some points.
    pub partly_solved: usize,
    pub percent: usize,
}

/// In the order of the labs and their tasks.
pub(crate) fn task_rates(book: &Gradebook) -> Vec<TaskRate> {
    let mut rates = BTreeMap::new();
    let mut lab_places = BTreeMap::new();
    for (lab_place, lab) in book
        .students
        .iter()
        .flat_map(|one| one.labs.iter().enumerate())
    {
        let first = lab_places.entry(&lab.lab).or_insert(lab_place);
        *first = lab_place.min(*first);
        for (index, task) in lab.tasks().iter().enumerate() {
            let new = || (index, TaskRate::default());
            let (_, rate) = rates.entry((&lab.lab, &task.id)).or_insert_with(new);
            rate.graded += 1;
            rate.solved += usize::from(task.solved());
            rate.partly_solved += usize::from(!task.solved() && task.earned_hundredths > 0);
        }
    }
    let mut rates = Vec::from_iter(rates);
    rates.sort_by_key(|((lab, _), (index, _))| (lab_places[lab], *lab, *index));
    let finish = |((lab, task), (_, rate)): ((&String, &String), (usize, TaskRate))| TaskRate {
        name: task_name(book, lab, task),
        percent: percent(rate.solved, rate.graded),
        ..rate
    };
    rates.into_iter().map(finish).collect()
}

/// A name for a task that is unique in the assignment.
pub(crate) fn task_name(book: &Gradebook, lab: &str, task: &str) -> String {
    match book.is_pack() {
        true => format!("{lab}/{task}"),
        false => task.to_owned(),
    }
}
