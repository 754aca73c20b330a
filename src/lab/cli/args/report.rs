//! The arguments of `report`.

use std::path::PathBuf;

use clap::{Args as Group, ValueEnum};

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ReportFormat {
    /// Human-readable
    Text,
    /// Everything; see `kubedrill schema gradebook`
    Json,
    /// A row for each student, for a gradebook
    Csv,
    /// JUnit XML, with points as properties
    Junit,
    /// For the summary of a GitHub Actions step
    Markdown,
    /// Gradescope's results.json, for one student
    Gradescope,
    /// One self-contained page
    Html,
}

#[derive(Debug, Group)]
#[command(
    after_help = "Exit status: 3 if results are missing, conflicting or from another version. The \
         report is still written, and such students have no score."
)]
pub(crate) struct Report {
    /// Directories that `grade --results` wrote, or directories that contain them
    #[arg(value_name = "DIR", required = true)]
    pub dirs: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: ReportFormat,
    /// Report on this student alone
    #[arg(long, value_name = "NAME")]
    pub student: Option<String>,
}
