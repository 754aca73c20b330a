//! The arguments of `exam`.

use clap::Args as Group;
use engine::class::Code;

use super::{BinaryOverrides, Format, name_and_value};

#[derive(Debug, Group)]
pub(crate) struct Exam {
    /// Name or file of the exam pack
    pub pack: String,
    /// Seed for the labs' variables [default: random]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Get the labs and the text that `grade` uses, with your practice code if you have one
    #[arg(long, value_name = "CODE", conflicts_with = "seed")]
    pub assignment: Option<Option<Code>>,
    /// Set a variable of one lab; can be repeated
    #[arg(long = "set", value_name = "LAB.NAME=VALUE", value_parser = name_and_value)]
    pub given: Vec<(String, String)>,
    /// Continue an unfinished exam; its clock has kept running
    #[arg(long, conflicts_with_all = ["again", "seed", "given"])]
    pub resume: bool,
    /// Delete an unfinished exam and start over
    #[arg(long)]
    pub again: bool,
    /// Show the report of your last finished attempt, or with `=TASK` or `=all` its details
    #[arg(
        long,
        value_name = "TASK",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "",
        conflicts_with_all = ["resume", "again", "seed", "assignment", "given"]
    )]
    pub report: Option<String>,
    /// The task of `--report TASK`, typed without its `=`
    #[arg(hide = true)]
    pub reported: Option<String>,
    /// Do a task of your last finished attempt again, as a lab with the same values
    #[arg(
        long,
        value_name = "TASK",
        conflicts_with_all = ["report", "seed", "assignment", "given", "resume"]
    )]
    pub retry: Option<String>,
    /// Take the exam in your browser, as `kubedrill desk` does
    #[arg(long, conflicts_with = "report")]
    pub browser: bool,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
}
