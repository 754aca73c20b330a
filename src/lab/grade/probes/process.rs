//! The `process` probe.

use lab_format::defaults;
use sandbox::NodeProcess;
use schemars::JsonSchema;
use serde::Deserialize;

use super::flags;
use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks a process on the node.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ProcessProbe {
    /// The name of the process, as for `ps -C`.
    #[serde(rename = "process")]
    name: String,
    /// If false, no such process may be running.
    #[serde(default = "defaults::yes")]
    running: bool,
    /// Arguments that it must have. `--name=value` also matches `--name value`, and the last
    /// occurrence counts.
    #[serde(default)]
    flags: Vec<String>,
    /// The name of another process that must have started earlier.
    #[serde(default)]
    started_after: String,
}

impl Probe for ProcessProbe {
    const KEY: &str = "process";

    fn default_name(&self) -> String {
        match self.running {
            true => format!("{} is running as required", self.name),
            false => format!("{} is not running", self.name),
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("the processes on {}", context.node.name);
        let all = all(context, &location)?;
        let found = newest(&all, &self.name);
        let process = match (found, self.running) {
            (None, false) => return Ok(Outcome::passed(format!("{} is not running", self.name))),
            (None, true) => {
                let found = format!("{} is not running", self.name);
                return Err(Outcome::failed(location, found, "it to be running"));
            }
            (Some(_), false) => {
                let found = format!("{} is running", self.name);
                return Err(Outcome::failed(location, found, "none"));
            }
            (Some(process), true) => process,
        };
        let words = arguments(process);
        if let Some(flag) = self.flags.iter().find(|flag| !flags::has(&words, flag)) {
            let name = flag.split('=').next().unwrap_or(flag);
            let found = flags::value_of(&words, name).map_or_else(
                || format!("{} is running without {name}", self.name),
                |value| format!("{} is running with {name}={value}", self.name),
            );
            return Err(Outcome::failed(location, found, flag.clone()));
        }
        if !self.started_after.is_empty() {
            let Some(other) = newest(&all, &self.started_after) else {
                let found = format!("{} is not running", self.started_after);
                return Err(Outcome::failed(location, found, "it to be running"));
            };
            let started = |one| {
                context
                    .baseline
                    .suspensions
                    .started_at(context.node.name, one)
            };
            if started(process) < started(other) {
                let found = format!(
                    "this {} has been running since before {} was started",
                    self.name, self.started_after
                );
                let expected = format!("one that was started after {}", self.started_after);
                return Err(Outcome::failed(location, found, expected));
            }
        }
        Ok(Outcome::passed(format!("{} is running", self.name)))
    }
}

/// Every process of the check's node.
///
/// # Errors
/// The grader can't see them.
pub(crate) fn all(context: &ProbeContext<'_>, location: &str) -> Result<Vec<NodeProcess>> {
    let seen = context.node.sandbox.node_processes(context.node.name);
    seen.map_err(|error| Outcome::sandbox_error(location, &error))
}

/// The process of that name that was started last.
pub(crate) fn newest<'a>(all: &'a [NodeProcess], name: &str) -> Option<&'a NodeProcess> {
    all.iter()
        .filter(|process| process.name() == name)
        .max_by_key(|process| process.started_at)
}

/// The arguments of a process.
pub(crate) fn arguments(process: &NodeProcess) -> Vec<&str> {
    process.argv.iter().map(String::as_str).collect()
}
