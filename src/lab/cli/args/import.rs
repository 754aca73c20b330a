//! The arguments of `import`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::Format;

#[derive(Debug, Subcommand)]
pub(crate) enum Import {
    /// Import a Killercoda scenario, and list what could not be carried over
    Killercoda(Killercoda),
}

#[derive(Debug, Args)]
pub(crate) struct Killercoda {
    /// The scenario's directory, which contains index.json
    pub dir: PathBuf,
    /// The directory to create. Its name is the lab's id [default: labs/NAME]
    #[arg(long, value_name = "DIR")]
    pub output: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}
