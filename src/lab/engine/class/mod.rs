//! Grades a class: each lab of each student in its own cluster, with resource limits.

mod assignment;
mod batch;
mod exported;
mod manifest;
mod overload;
mod roster;
mod saved;
mod script;
mod values;

use std::collections::BTreeMap;

use grade::{Provenance, Report};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    error::{grade_status, status},
    run::limits::Limits,
};

pub use assignment::{LoadedAssignment, Part, Target, pack_variables};
pub use batch::{BatchEvent, BatchRequest, BatchResult, run};
pub use exported::import_manifest;
pub use manifest::{Assignment, AssignmentKind, Class, LabEntry, Manifest, Shard, StudentEntry};
pub use roster::{Roster, Student, shown};
pub use saved::default_results_dir;
pub use values::{Code, Secret, Values};

/// The result for one lab of one student.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Graded {
    /// The name of the student's folder, or of their file without its extension.
    pub student: String,
    /// The path of the lab's file, or else of the student's folder.
    pub submission: String,
    /// The SHA-256 of its contents, in hexadecimal; empty if it was rejected unread.
    pub submission_sha256: String,
    /// The lab's name.
    pub lab: String,
    /// The seed that the variables were drawn from.
    pub seed: u64,
    /// The variables that weren't drawn from the seed: those in the lab's text, and those of `--set`.
    #[serde(default)]
    pub given: BTreeMap<String, String>,
    /// The lab that was graded, and kubedrill's version.
    pub provenance: Provenance,
    /// The limits that applied to the run.
    pub limits: Limits,
    /// The SHA-256 of each program that replaced a built-in one, such as `etcd`. Usually empty.
    pub programs: BTreeMap<String, String>,
    /// How long the run took; 0 if there was none.
    pub seconds: f64,
    /// Absent if there is no grade.
    pub report: Option<Report>,
    /// Why there is no grade, which a person should look into; empty if there is one.
    pub error: String,
    /// The last lines of its standard output and standard error, after any earlier lines that look
    /// like errors. Empty if it printed nothing.
    #[serde(default)]
    pub output: String,
}

impl Graded {
    /// The exit status for this result alone.
    pub fn status(&self) -> u8 {
        self.report
            .as_ref()
            .map_or(status::COULD_NOT_CHECK, grade_status)
    }
}
