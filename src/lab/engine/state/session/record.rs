//! What a session saves in `session.json`.

use std::{collections::BTreeMap, path::PathBuf};

use lab_format::{Lab, Name};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Programs from the host that replace the built-in ones.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BinaryOverrides {
    /// Maps a name such as `etcd` or `kubectl` to a path on the host.
    pub binaries: BTreeMap<String, PathBuf>,
}

/// The programs that `--control-plane` replaces, all from one directory.
pub const CONTROL_PLANE_PROGRAMS: [&str; 3] = [
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
];

/// The saved state of a session.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Record {
    /// The lab's directory.
    pub lab_dir: PathBuf,
    /// The lab's name.
    pub lab: Name,
    /// The hash of the lab that set this run up.
    pub lab_sha256: String,
    /// The lab's title.
    pub title: String,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// The variables that were set explicitly instead of drawn.
    #[serde(default)]
    pub given: BTreeMap<String, String>,
    /// RFC 3339, UTC.
    pub started_at: String,
    /// The host's programs that replace built-in ones.
    #[serde(alias = "engine")]
    pub overrides: BinaryOverrides,
    /// Whether the setup finished. If not, the session starts over.
    pub ready: bool,
    /// The included tasks. An exam may include only some of a lab's tasks.
    #[serde(default)]
    pub tasks: Vec<String>,
    /// How many hints of each task were taken.
    pub hints: BTreeMap<String, usize>,
    /// The tasks whose solution was shown.
    #[serde(default)]
    pub helped: Vec<String>,
    /// The latest grade, if any.
    #[serde(default)]
    pub grade: Option<Grade>,
    /// Time spent in the lab, excluding breaks.
    #[serde(default)]
    pub worked_seconds: u64,
    /// The tasks solved at the latest grading, each with `worked_seconds` when it first passed.
    #[serde(default)]
    pub solved_after: BTreeMap<String, u64>,
}

impl Record {
    /// The record of a run that starts now.
    pub fn new(lab: &Lab, overrides: BinaryOverrides) -> Self {
        Self {
            lab_dir: lab.dir.clone(),
            lab: lab.id.clone(),
            lab_sha256: lab.sha256.clone(),
            title: lab.title.clone(),
            seed: lab.seed,
            given: lab.given.clone(),
            started_at: jiff::Timestamp::now().to_string(),
            overrides,
            ready: false,
            tasks: lab.tasks.iter().map(|task| task.id.clone()).collect(),
            hints: BTreeMap::new(),
            helped: Vec::new(),
            grade: None,
            worked_seconds: 0,
            solved_after: BTreeMap::new(),
        }
    }
}

/// The saved summary of a grade.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Grade {
    /// What all tasks together are worth.
    pub points: u32,
    /// The score in hundredths of a point, less the hints' cost.
    pub earned_hundredths: u32,
    /// Whether every task was solved, hints or not.
    pub solved: bool,
}
