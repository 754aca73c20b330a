//! The arguments of `grade`.

use std::path::PathBuf;

use clap::{Args as Group, ValueEnum};
use engine::submissions::Shard;

use super::{BinaryOverrides, name_and_value};

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum GradeFormat {
    /// Human-readable
    Text,
    /// A list of submissions with their reports
    Json,
    /// One test suite per submission, one test case per task
    Junit,
    /// GitHub Actions annotations on the submitted files
    Github,
}

#[derive(Debug, Group)]
pub struct Grade {
    /// Name of a lab that is built in or in KUBEDRILL_LABS, or its directory, such as ./labs/NAME
    pub lab: String,
    /// A bash script that attempts the lab; can be repeated
    #[arg(long = "submission", value_name = "FILE", required = true)]
    pub submissions: Vec<PathBuf>,
    /// Seed for the variables that the lab's text doesn't use [default: derived from the lab, so that
    /// all shards and runs agree; students can work it out, so pass a secret one where marks matter]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Set one of the lab's variables; can be repeated
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = name_and_value)]
    pub given: Vec<(String, String)>,
    /// Number of submissions to grade in parallel
    #[arg(long, default_value_t = 1)]
    pub jobs: usize,
    /// Grade only every Nth submission, starting with the Ith, to split the work across machines
    #[arg(long, value_name = "I/N")]
    pub shard: Option<Shard>,
    /// Save each result in this directory, and reuse those of the same lab, submission, seed, limits
    /// and version
    #[arg(long, value_name = "DIR")]
    pub results: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: GradeFormat,
    /// Maximum run time of a submission; 0 for no limit
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    pub time_limit: u64,
    /// Maximum output of a submission; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = 16)]
    pub output_limit: u64,
    /// Maximum memory of the whole lab; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = 4096)]
    pub memory_limit: u64,
    /// Maximum size of the nodes' files; 0 for no limit
    #[arg(long, value_name = "MIB", default_value_t = 4096)]
    pub disk_limit: u64,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
}
