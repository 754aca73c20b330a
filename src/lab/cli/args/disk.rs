//! The arguments of `disk`.

use super::Format;

#[derive(Debug, clap::Args)]
pub(crate) struct Disk {
    /// The lab or exam
    pub lab: String,
    /// Delete this file or directory, while the nodes are switched off
    #[arg(long, value_name = "NODE:PATH", conflicts_with = "format")]
    pub delete: Option<String>,
    /// The output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}
