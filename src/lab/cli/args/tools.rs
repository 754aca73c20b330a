//! The arguments of `tools`.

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

fn parse_tool(name: &str) -> Result<Tool, String> {
    let found = Tool::ALL.into_iter().find(|tool| tool.name() == name);
    found.ok_or_else(|| format!("expected {}", Tool::ALL.map(Tool::name).join(" or ")))
}
