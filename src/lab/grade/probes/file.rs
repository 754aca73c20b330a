//! The `file` probe.

use std::os::unix::fs::PermissionsExt;

use lab_format::{Cluster, Table, defaults};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    node::Entry,
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks a file.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct FileProbe {
    /// The path of the file.
    #[serde(rename = "file")]
    path: String,
    /// If false, the file must not exist.
    #[serde(default = "defaults::yes")]
    exists: bool,
    /// The permissions that it must have, in octal, such as `0600`.
    #[serde(default)]
    mode: String,
    /// Lines that it must contain, ignoring surrounding whitespace. A failed check shows the
    /// missing line, so use `answer` or `command` for anything that learners have to find out.
    #[serde(default)]
    lines: Vec<String>,
}

impl Probe for FileProbe {
    const KEY: &str = "file";

    fn default_name(&self) -> String {
        match self.exists {
            true => format!("{} is correct", self.path),
            false => format!("{} is gone", self.path),
        }
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        if !self.mode.is_empty() && u32::from_str_radix(&self.mode, 8).is_err() {
            let message = format!("`{}` is not a file mode", self.mode);
            let label = "expected permissions in octal, such as \"0600\"";
            table.error("mode", "lab::mode", &message, label);
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = context.node.location(&self.path);
        let metadata = match context.node.entry(&self.path)? {
            Entry::Missing if self.exists => {
                return Err(Outcome::failed(location, "no such file", "a file"));
            }
            Entry::Missing => return Ok(Outcome::passed("no such file")),
            _ if !self.exists => {
                return Err(Outcome::failed(
                    location,
                    "it exists",
                    "nothing at this path",
                ));
            }
            Entry::Other(what) => return Err(Outcome::failed(location, what, "a file")),
            Entry::File(_, metadata) => metadata,
        };
        if let Ok(wanted) = u32::from_str_radix(&self.mode, 8) {
            let mode = metadata.permissions().mode() & 0o7777;
            if mode != wanted {
                let found = format!("the mode {mode:04o}");
                return Err(Outcome::failed(
                    location,
                    found,
                    format!("the mode {wanted:04o}"),
                ));
            }
        }
        if !self.lines.is_empty() {
            let text = context.node.required_text(&self.path, "a text file")?;
            let missing = self
                .lines
                .iter()
                .find(|wanted| !text.lines().any(|line| line.trim() == wanted.trim()));
            if let Some(line) = missing {
                return Err(Outcome::failed(
                    location,
                    format!("no line `{line}`"),
                    "that line",
                ));
            }
        }
        Ok(Outcome::passed(""))
    }
}
