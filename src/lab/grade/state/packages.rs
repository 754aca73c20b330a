//! Reads dpkg's list of installed packages.

use changes::{Entries, Stored};
use serde_json::json;

use crate::{node::Node, probe::Result};

pub(crate) fn read(node: &Node<'_>) -> Result<Entries> {
    Ok(parse(&node.required_text(
        "/var/lib/dpkg/status",
        "the list of packages",
    )?))
}

/// Each installed package has the fields `version` and `held`.
pub(crate) fn parse(status: &str) -> Entries {
    let package = |entry: &str| {
        let field = |key| entry.lines().find_map(|line| line.strip_prefix(key));
        let wanted = field("Status: ")?.strip_suffix(" ok installed")?;
        let fields =
            json!({"version": field("Version: ")?, "held": (wanted == "hold").to_string()});
        Some((field("Package: ")?.into(), Stored::Fields(fields)))
    };
    status.split("\n\n").filter_map(package).collect()
}
