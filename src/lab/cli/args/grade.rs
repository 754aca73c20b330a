//! The arguments of `grade`.

use std::{num::NonZeroUsize, path::PathBuf};

use clap::{Args as Group, ValueEnum};
use engine::{class::Shard, run::limits::Limits};

use super::{BinaryOverrides, Job, name_and_value};

/// The default limits of a submission.
pub(crate) const GRADE_LIMITS: Limits = Limits {
    time_limit: 600,
    output_limit: 16,
    memory_limit: 4096,
    disk_limit: 4096,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum GradeFormat {
    /// A table of students, or the full report for a single one
    Text,
    /// A list of submissions with their reports
    Json,
    /// One test suite per submission, one test case per task
    Junit,
    /// GitHub Actions annotations on the submitted files
    Github,
}

#[derive(Debug, Group)]
pub(crate) struct Grade {
    /// Name of a lab or exam pack that is built in or in KUBEDRILL_LABS, or its path, such as
    /// ./labs/NAME
    #[arg(value_name = "LAB_OR_PACK")]
    pub lab: String,
    /// One student's submission: a bash script, a manifest (.yaml, .yml, .json), or a folder with
    /// LAB.sh or LAB.yaml for each lab
    #[arg(value_name = "PATH", required_unless_present = "class")]
    pub submissions: Vec<PathBuf>,
    /// A directory in which each file or folder is one student's submission
    #[arg(long, value_name = "DIR")]
    pub class: Option<PathBuf>,
    /// Give each student their own values, derived from the secret in this file; see `kubedrill
    /// codes` [default: the variable KUBEDRILL_SECRET]
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Seed for the variables that the lab's text doesn't use [default: derived from the secret, or
    /// else from the lab, so that students can work it out]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Set one of the lab's variables, or LAB.NAME in a pack; can be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = name_and_value)]
    pub given: Vec<(String, String)>,
    /// Number of labs to run in parallel, if memory and disk allow [default: 2 per processor]
    #[arg(long)]
    pub jobs: Option<NonZeroUsize>,
    /// Grade only every Nth student by name, starting with the Ith, to split the work across machines
    #[arg(long, value_name = "I/N")]
    pub shard: Option<Shard>,
    /// Save each result in this directory, and reuse those that still hold [default for several
    /// students or a pack: a directory in KUBEDRILL_HOME]
    #[arg(long, value_name = "DIR")]
    pub results: Option<PathBuf>,
    /// Exit with 0 even if tasks are unsolved, provided that every submission has a grade
    #[arg(long)]
    pub no_fail: bool,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: GradeFormat,
    /// Maximum run time of a submission; 0 for no limit
    #[arg(long, value_name = "SECONDS", default_value_t = GRADE_LIMITS.time_limit)]
    pub time_limit: u64,
    /// Maximum output of a submission; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = GRADE_LIMITS.output_limit)]
    pub output_limit: u64,
    /// Maximum memory of the whole lab; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = GRADE_LIMITS.memory_limit)]
    pub memory_limit: u64,
    /// Maximum size of the nodes' files; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = GRADE_LIMITS.disk_limit)]
    pub disk_limit: u64,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
    #[command(flatten)]
    pub job: Job,
}
