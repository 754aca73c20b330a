//! The arguments of `tools` and `downloads`.

use clap::Subcommand;
use lab_format::model::Tool;

#[derive(Debug, Subcommand)]
pub(crate) enum Tools {
    /// Show where each program is; the default
    List,
    /// Download the official releases of the programs that are missing
    Fetch {
        /// The programs [default: all]
        #[arg(value_parser = parse_tool)]
        names: Vec<Tool>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum Downloads {
    /// List what labs have downloaded with --online
    List {
        /// Output format
        #[arg(long, value_enum, default_value = "text")]
        format: super::Format,
    },
    /// Delete all of that
    Clear,
    /// Print what a started lab has downloaded, for its downloads.lock
    Pin { lab: String },
    /// Download what a lab, or a directory of labs, has pinned
    Fetch { labs: String },
}

fn parse_tool(name: &str) -> Result<Tool, String> {
    let found = Tool::ALL.into_iter().find(|tool| tool.name() == name);
    found.ok_or_else(|| format!("expected {}", Tool::ALL.map(Tool::name).join(" or ")))
}
