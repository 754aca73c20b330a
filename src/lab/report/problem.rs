//! What is wrong with a set of results.

use grade::verdict::escape_controls;
use schemars::JsonSchema;
use serde::Serialize;

/// Something that is wrong with the results, or worth knowing about them.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct Problem {
    /// The category, for programs to act on.
    pub kind: ProblemKind,
    /// Null if it doesn't concern one student.
    pub student: Option<String>,
    /// The explanation, for people to read.
    pub message: String,
}

impl Problem {
    pub(crate) fn new(kind: ProblemKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            student: None,
            message: escape_controls(message),
        }
    }

    pub(crate) fn of_student(kind: ProblemKind, student: &str, message: &str) -> Self {
        Self {
            student: Some(student.to_owned()),
            ..Self::new(kind, format!("{student}: {message}"))
        }
    }
}

/// The kinds of problems. The last three are harmless.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProblemKind {
    /// A shard's manifest is missing, so its students are unknown.
    MissingShard,
    /// Shards were cut from different lists of students.
    OtherClass,
    /// A shard or result belongs to another version of the lab, of kubedrill or of the submission.
    OtherVersion,
    /// Results or manifests disagree about a student.
    Conflict,
    /// A manifest lists a result that wasn't found.
    MissingResult,
    /// A result has no grade.
    NoGrade,
    /// No manifest lists a result.
    Unlisted,
    /// A file or directory could not be read. A result that is lost this way is also missing.
    Unreadable,
    /// Results were graded with different limits or replaced programs.
    OtherSettings,
    /// A result was found more than once, but with only one grade.
    Duplicate,
}

impl ProblemKind {
    /// Whether the gradebook is complete in spite of it.
    pub fn is_harmless(self) -> bool {
        matches!(
            self,
            Self::Unreadable | Self::OtherSettings | Self::Duplicate
        )
    }

    /// A heading, and what to do.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::MissingShard => (
                "Missing shards",
                "Run `kubedrill grade --results DIR` for them, or add their directories.",
            ),
            Self::OtherClass => (
                "Shards of another class",
                "Students were added or removed between the shards. Grade all shards again, and \
                 delete manifests that are left over.",
            ),
            Self::OtherVersion => (
                "From another version",
                "Grade these again with the same files and the same kubedrill, and delete what is \
                 outdated.",
            ),
            Self::Conflict => (
                "Conflicts",
                "Neither side counts. Delete the files that are wrong.",
            ),
            Self::MissingResult => (
                "Missing results",
                "Run the same `kubedrill grade` again: it continues where it stopped.",
            ),
            Self::NoGrade => (
                "Results without a grade",
                "Run the same `kubedrill grade` again: it retries these.",
            ),
            Self::Unlisted => (
                "Results that no manifest lists",
                "Add their shard's manifest, grade the whole class again, or delete them.",
            ),
            Self::Unreadable => ("Unreadable files", "They were left out."),
            Self::OtherSettings => (
                "Different settings",
                "The grades count, but the conditions weren't the same for all.",
            ),
            Self::Duplicate => ("Duplicates", "They don't disagree, and count once."),
        }
    }
}

/// The problems of one kind, shortened for people.
#[derive(Serialize)]
pub(crate) struct Group {
    /// With the number of problems.
    pub heading: String,
    pub advice: &'static str,
    pub is_harmless: bool,
    pub lines: Vec<String>,
}

/// Groups sorted problems, and names at most `limit` of each kind.
pub(crate) fn groups(problems: &[Problem], limit: usize) -> Vec<Group> {
    let group = |same: &[Problem]| {
        let (heading, advice) = same[0].kind.words();
        let named = same.iter().take(limit);
        let mut lines: Vec<_> = named.map(|one| one.message.clone()).collect();
        if same.len() > limit {
            let more = same.len() - limit;
            lines.push(format!("and {more} more, which `--format json` lists"));
        }
        Group {
            heading: format!("{heading} ({})", same.len()),
            advice,
            is_harmless: same[0].kind.is_harmless(),
            lines,
        }
    };
    let kinds = problems.chunk_by(|one, next| one.kind == next.kind);
    kinds.map(group).collect()
}
