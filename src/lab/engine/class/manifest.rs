//! The manifest of a shard: which results a directory should hold once the shard has finished.

use std::{collections::BTreeMap, fmt, str::FromStr};

use lab_format::standard;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What one shard grades. It is saved before grading starts, so that missing results can be named.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Manifest {
    /// The lab or pack that the class was given.
    pub assignment: Assignment,
    /// The version of the kubedrill that graded.
    pub kubedrill_version: String,
    /// A SHA-256, in hexadecimal, that changes with the secret, `--seed` and `--set`.
    pub values_sha256: String,
    /// The part of the class that this run grades.
    pub shard: Shard,
    /// The whole class, of which the shard is a part.
    pub class: Class,
    /// The students of this shard, sorted by name.
    pub students: Vec<StudentEntry>,
}

/// The lab or exam pack that the class was given.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Assignment {
    /// Whether this is a lab or a pack.
    pub kind: AssignmentKind,
    /// The name of the lab or pack.
    pub id: String,
    /// The title of the lab or pack.
    pub title: String,
    /// The SHA-256 of `lab.toml`, or of a pack and its labs, in hexadecimal.
    pub sha256: String,
    /// The percentage needed to pass a pack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pass_percent: Option<u32>,
}

/// Whether an assignment is one lab or an exam pack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AssignmentKind {
    /// A single lab, graded in points.
    Lab,
    /// An exam pack, graded in percent.
    Pack,
}

/// The whole class, over all shards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Class {
    /// The number of students.
    pub size: usize,
    /// The SHA-256 of their sorted names, each followed by a newline, in hexadecimal.
    pub sha256: String,
}

impl Class {
    /// The class of the students with these sorted names.
    pub(super) fn of<'a>(names: impl ExactSizeIterator<Item = &'a String>) -> Self {
        let size = names.len();
        let lines = String::from_iter(names.flat_map(|name| [name, "\n"]));
        let sha256 = standard::sha256(lines.as_bytes());
        Self { size, sha256 }
    }
}

/// What one student is graded on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StudentEntry {
    /// The name of the student's folder, or of their file without its extension.
    pub student: String,
    /// The path of the file or folder that was handed in. It may differ from machine to machine.
    pub submission: String,
    /// The entries of the folder that belong to none of the labs; at most 20.
    #[serde(default)]
    pub ignored_files: Vec<String>,
    /// One entry for each lab that the student was given.
    pub labs: Vec<LabEntry>,
}

/// One result that a student should have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LabEntry {
    /// The lab's name.
    pub lab: String,
    /// The SHA-256 of `lab.toml`, in hexadecimal.
    pub sha256: String,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// As in the result: the variables that weren't drawn from the seed.
    pub given: BTreeMap<String, String>,
    /// As in the result: empty if no file was read.
    pub submission_sha256: String,
    /// The lab's percentage of the assignment; 100 for a single lab.
    pub weight: u32,
    /// The ids of the tasks that count. The result's report has only these.
    pub tasks: Vec<String>,
    /// The name of the result's file, in the manifest's directory.
    pub result: String,
}

/// Shard number `index` of `count`, starting at 1.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Shard {
    /// From 1 to `count`.
    pub index: usize,
    /// How many shards the class is divided into.
    pub count: usize,
}

impl Shard {
    /// The only shard of a class that isn't split.
    pub const WHOLE: Self = Self { index: 1, count: 1 };

    /// The name of this shard's manifest.
    pub fn file_name(self) -> String {
        format!("shard-{}-of-{}.json", self.index, self.count)
    }

    /// The shard whose manifest has this name. No result has such a name.
    pub fn from_file_name(name: &str) -> Option<Self> {
        let numbers = name.strip_prefix("shard-")?.strip_suffix(".json")?;
        Self::from_numbers(numbers.split_once("-of-")?)
    }

    fn from_numbers((index, count): (&str, &str)) -> Option<Self> {
        let (index, count) = (index.parse().ok()?, count.parse().ok()?);
        (1..=count)
            .contains(&index)
            .then_some(Self { index, count })
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.split_once('/')
            .and_then(Self::from_numbers)
            .ok_or_else(|| "expected I/N with I from 1 to N, such as 2/4".to_owned())
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}/{}", self.index, self.count)
    }
}
