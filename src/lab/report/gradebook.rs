//! The grades of a class.

use std::fmt;

use engine::class::{Assignment, AssignmentKind, Graded};
use grade::{Report, TaskReport};
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use crate::problem::{Problem, ProblemKind};

/// The grades of a class, merged from the results of all its shards.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Gradebook {
    /// Null if no manifest was found.
    pub assignment: Option<Assignment>,
    /// The version of kubedrill that graded the class. Empty if no manifest was found.
    pub kubedrill_version: String,
    /// How many students `students` lacks, because their names are in missing shards.
    pub unknown_students: usize,
    /// Sorted by name.
    pub students: Vec<Student>,
    /// Sorted by kind.
    pub problems: Vec<Problem>,
}

impl Gradebook {
    /// Whether no result is missing, conflicting or from another version.
    pub fn is_complete(&self) -> bool {
        self.problems.iter().all(|one| one.kind.is_harmless())
    }

    /// Whether the class may have students whose names are unknown.
    pub fn may_lack_students(&self) -> bool {
        self.unknown_students > 0 || self.assignment.is_none()
    }

    /// The part that concerns one student, and mentions no other. If the student is unknown, that
    /// is the missing shards.
    pub fn only(mut self, name: &str) -> Self {
        self.students.retain(|one| one.student == name);
        let is_unknown = self.students.is_empty();
        self.unknown_students = usize::from(is_unknown);
        self.problems.retain(|problem| match is_unknown {
            true => problem.kind == ProblemKind::MissingShard,
            false => problem.student.as_deref() == Some(name),
        });
        self
    }

    pub(crate) fn is_pack(&self) -> bool {
        let kind = self.assignment.as_ref().map(|assignment| assignment.kind);
        kind == Some(AssignmentKind::Pack)
    }

    pub(crate) fn title(&self) -> &str {
        self.assignment.as_ref().map_or("Grades", |one| &one.title)
    }

    /// What was graded, on one line. Empty if that is unknown.
    pub(crate) fn origin(&self) -> String {
        let Some(Assignment { id, sha256, .. }) = &self.assignment else {
            return String::new();
        };
        let kind = if self.is_pack() { "Pack" } else { "Lab" };
        let version = &self.kubedrill_version;
        format!("{kind} {id}, sha256 {sha256:.12}, kubedrill {version}")
    }

    /// What a student's score is made of: the tasks of a lab, or the labs of a pack.
    pub(crate) fn parts<'a>(&self, student: &'a Student) -> Vec<Part<'a>> {
        let labs = student.labs.iter();
        match self.is_pack() {
            true => labs.map(Part::of_lab).collect(),
            false => labs.flat_map(LabGrade::tasks).map(Part::of_task).collect(),
        }
    }
}

/// One student's grade.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Student {
    /// The name of the student's folder, or of their file without its extension.
    pub student: String,
    /// The worst status of the student's labs.
    pub status: Status,
    /// Null unless the status is `graded`.
    pub score: Option<Score>,
    /// In the order of the pack.
    pub labs: Vec<LabGrade>,
    /// The entries of the student's folder that belong to none of the labs; at most 20.
    pub ignored_files: Vec<String>,
}

/// A complete grade.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
pub struct Score {
    /// The points that were earned, out of `max_points`.
    pub points: Hundredths,
    /// The lab's points, or 100 for a pack.
    pub max_points: u32,
    /// Rounded down.
    pub percent: Hundredths,
    /// Whether a pack's pass mark was reached. Null for a single lab.
    pub passed: Option<bool>,
}

/// One student's grade for one lab.
#[derive(Debug, Serialize, JsonSchema)]
pub struct LabGrade {
    /// The lab's name.
    pub lab: String,
    /// The lab's percentage of the assignment.
    pub weight: u32,
    /// Whether the lab has a grade, or why not.
    pub status: Status,
    /// How much of its weight the lab earned. Null unless the status is `graded`.
    pub earned_weight: Option<Hundredths>,
    /// As `grade` saved it. Null unless the status is `graded` or `no_grade`.
    pub result: Option<Graded>,
}

impl LabGrade {
    /// The lab's report, if it counts.
    pub(crate) fn report(&self) -> Option<&Report> {
        let report = self.result.as_ref()?.report.as_ref();
        report.filter(|_| self.status == Status::Graded)
    }

    pub(crate) fn tasks(&self) -> &[TaskReport] {
        self.report().map_or(&[], |report| &report.tasks)
    }
}

/// Whether there is a grade, or why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// There is a grade.
    Graded,
    /// No result was found.
    Missing,
    /// Grading failed, or the points depend on a check that could not be made.
    NoGrade,
    /// No manifest lists the result.
    Unlisted,
    /// It was graded with another version of the lab, of kubedrill or of the submission.
    OtherVersion,
    /// Results or manifests disagree.
    Conflict,
}

impl fmt::Display for Status {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(match self {
            Self::Graded => "graded",
            Self::Missing => "missing",
            Self::NoGrade => "no grade",
            Self::Unlisted => "unlisted",
            Self::OtherVersion => "other version",
            Self::Conflict => "conflict",
        })
    }
}

/// A number with at most two decimals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
pub struct Hundredths(#[schemars(with = "f64")] pub u32);

impl Serialize for Hundredths {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0 % 100 {
            0 => to.serialize_u32(self.0 / 100),
            _ => to.serialize_f64(f64::from(self.0) / 100.0),
        }
    }
}

impl fmt::Display for Hundredths {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.pad(&grade::verdict::points(self.0))
    }
}

/// A task of a lab, or a lab of a pack.
pub(crate) struct Part<'a> {
    pub name: &'a str,
    /// `None` if it has no grade.
    pub points: Option<Hundredths>,
    pub max_points: u32,
    pub is_solved: bool,
}

impl<'a> Part<'a> {
    pub(crate) fn of_task(task: &'a TaskReport) -> Self {
        Self {
            name: &task.id,
            points: Some(Hundredths(task.earned_hundredths)),
            max_points: task.points,
            is_solved: task.solved(),
        }
    }

    pub(crate) fn of_lab(lab: &'a LabGrade) -> Self {
        Self {
            name: &lab.lab,
            points: lab.earned_weight,
            max_points: lab.weight,
            is_solved: lab.report().is_some_and(Report::solved),
        }
    }
}
