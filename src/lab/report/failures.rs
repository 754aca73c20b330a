//! The most common failures.
//!
//! Students have different values, so messages can't be compared. A check is identified by its
//! place in its task instead, and words that differ between students are left out.

use std::{cmp::Reverse, collections::BTreeMap};

use grade::{Outcome, verdict::escape_controls};
use serde::Serialize;

use crate::{gradebook::Gradebook, statistics::task_name};

const MAX_FAILURES: usize = 10;
/// For each failure.
const MAX_FINDINGS: usize = 3;
const MAX_EXAMPLES: usize = 3;
const MAX_TEXT_CHARS: usize = 200;

/// A check that was the first of its task to fail, or a remark on whole runs.
#[derive(Debug, Serialize)]
pub(crate) struct Failure {
    /// The task. For a remark, the lab.
    pub location: String,
    /// The check's name, or the remark.
    pub text: String,
    pub is_remark: bool,
    pub students: usize,
    /// What the check found, the most common first.
    pub findings: Vec<Finding>,
}

/// What a check found for several students.
#[derive(Debug, Serialize)]
pub(crate) struct Finding {
    pub text: String,
    pub students: usize,
    /// The positions of the first few in the gradebook.
    pub examples: Vec<usize>,
}

/// Texts that are counted as one.
#[derive(Default)]
struct Tally {
    common: String,
    count: usize,
    examples: Vec<usize>,
}

impl Tally {
    fn add(&mut self, text: &str, student: usize) {
        if self.count == 0 {
            text.clone_into(&mut self.common);
        } else if self.common != text {
            self.common = common_words(&self.common, text);
        }
        self.count += 1;
        if self.examples.len() < MAX_EXAMPLES {
            self.examples.push(student);
        }
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Remark { shape: String },
    Check { task: &'a str, index: usize },
}

/// The names of a check, and its findings by their shape.
type Group = (Tally, BTreeMap<String, Tally>);

/// The most common first. Only the first failed check of a task counts, because later ones often
/// fail as a consequence.
pub(crate) fn most_common(book: &Gradebook) -> Vec<Failure> {
    let mut groups = BTreeMap::<(&str, Key<'_>), Group>::new();
    for (at, student) in book.students.iter().enumerate() {
        for lab in &student.labs {
            let Some(report) = lab.report().filter(|report| !report.solved()) else {
                continue;
            };
            if !report.remark.is_empty() {
                let remark = without_values(&report.remark, &report.given);
                let shape = shape(&remark);
                let group = groups.entry((&lab.lab, Key::Remark { shape }));
                group.or_default().0.add(&remark, at);
                if grade::was_not_checked(report) {
                    continue;
                }
            }
            for task in &report.tasks {
                let mut checks = task.checks.iter().enumerate();
                let failed = checks.find_map(|(index, check)| match &check.outcome {
                    Outcome::Failed { found, .. } => Some((index, &check.name, found)),
                    _ => None,
                });
                let Some((index, name, found)) = failed else {
                    continue;
                };
                let task = &task.id;
                let group = groups.entry((&lab.lab, Key::Check { task, index }));
                let (names, findings) = group.or_default();
                names.add(&without_values(name, &report.given), at);
                let found = without_values(found, &report.given);
                findings.entry(shape(&found)).or_default().add(&found, at);
            }
        }
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, (names, _))| Reverse(names.count));
    let top = groups.into_iter().take(MAX_FAILURES);
    top.map(|((lab, key), group)| failure(book, lab, &key, group))
        .collect()
}

fn failure(book: &Gradebook, lab: &str, key: &Key<'_>, (names, findings): Group) -> Failure {
    let mut findings = Vec::from_iter(findings.into_values());
    findings.sort_by_key(|tally| Reverse(tally.count));
    let finding = |tally: Tally| Finding {
        text: tally.common,
        students: tally.count,
        examples: tally.examples,
    };
    let findings = findings.into_iter().take(MAX_FINDINGS);
    Failure {
        location: match key {
            Key::Remark { .. } => lab.to_owned(),
            Key::Check { task, .. } => task_name(book, lab, task),
        },
        text: names.common,
        is_remark: matches!(key, Key::Remark { .. }),
        students: names.count,
        findings: findings.map(finding).collect(),
    }
}

/// Shortens `text`, and replaces the student's values with `<variable>`. Short numbers stay,
/// because they could be anything.
fn without_values(text: &str, given: &BTreeMap<String, String>) -> String {
    let text = escape_controls(format!("{:.MAX_TEXT_CHARS$}", text.trim()));
    let is_distinct = |value: &str| value.len() > 2;
    let (mut shown, mut rest) = (String::new(), text.as_str());
    while let Some(next) = rest.chars().next() {
        let is_word_start = !shown.ends_with(char::is_alphanumeric);
        let values = given.iter().filter(|(_, value)| {
            let after = || rest.strip_prefix(value.as_str());
            is_word_start
                && is_distinct(value)
                && after().is_some_and(|after| !after.starts_with(char::is_alphanumeric))
        });
        match values.max_by_key(|(_, value)| value.len()) {
            Some((name, value)) => {
                shown.extend(["<", name, ">"]);
                rest = &rest[value.len()..];
            }
            None => {
                shown.push(next);
                rest = &rest[next.len_utf8()..];
            }
        }
    }
    shown
}

/// `text` without the words that are probably data: those with digits, quotes or slashes.
fn shape(text: &str) -> String {
    let is_data = |one: char| one.is_ascii_digit() || "\"`/".contains(one);
    let words = text.split(' ');
    Vec::from_iter(words.map(|word| if word.contains(is_data) { "…" } else { word })).join(" ")
}

/// What two texts have in common, with `…` for the rest.
fn common_words(one: &str, other: &str) -> String {
    let (one, other) = (
        Vec::from_iter(one.split(' ')),
        Vec::from_iter(other.split(' ')),
    );
    let pairs = one.iter().zip(&other);
    if one.len() == other.len() {
        let words = pairs.map(|(one, other)| if one == other { *one } else { "…" });
        return Vec::from_iter(words).join(" ");
    }
    let start = pairs.take_while(|(one, other)| one == other).count();
    let ends = one[start..].iter().rev().zip(other[start..].iter().rev());
    let end = ends.take_while(|(one, other)| one == other).count();
    let mut words = [&one[..start], &["…"], &one[one.len() - end..]].concat();
    words.dedup_by(|one, other| *one == "…" && *other == "…");
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_differ_are_left_out() {
        for (one, other, common) in [
            ("2 of 3 are ready", "0 of 3 are ready", "… of 3 are ready"),
            ("key a b is set", "key c is set", "key … is set"),
            ("key … is set", "key … d is set", "key … is set"),
            ("a a", "a a a", "a a …"),
            ("", "é b", "…"),
        ] {
            assert_eq!(common_words(one, other), common);
        }
    }

    #[test]
    fn only_whole_values_are_replaced() {
        let given = [
            ("ns", "red"),
            ("app", "red-fox"),
            ("count", "2"),
            ("no", ""),
        ];
        let given = given
            .map(|(name, value)| (name.into(), value.into()))
            .into();
        assert_eq!(
            without_values("é red/red-fox: 2 expired, reduced", &given),
            "é <ns>/<app>: 2 expired, reduced"
        );
    }
}
