//! The `command` probe.

use lab_format::defaults;
use lab_format::model::Check;
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    run::CommandOutput,
    verdict::Outcome,
};

/// Runs a command on the node as root, and checks its result. Exit status 125 means that it could
/// not check, for the reason on its standard error.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct CommandProbe {
    /// A bash script.
    #[serde(rename = "command")]
    script: String,
    /// The required exit status.
    #[serde(default)]
    #[schemars(range(min = 0, max = 255))]
    status: i32,
    /// Strings that must each appear in a line of its standard output.
    #[serde(default)]
    prints: Vec<String>,
    /// The time limit. After that the script is killed and the check fails.
    #[serde(default = "defaults::number::<15>")]
    #[schemars(range(min = 1, max = 60))]
    seconds: u32,
}

impl Probe for CommandProbe {
    const KEY: &str = "command";

    fn default_name(&self) -> String {
        let first = self.script.trim().lines().next().unwrap_or_default();
        format!("`{first}` works")
    }

    fn command(&self) -> Option<(Exec, u32)> {
        Some((Exec::bash(&self.script), self.seconds))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let first = self.script.trim().lines().next().unwrap_or_default();
        let location = format!("`{first}` on {}", context.node.name);
        let (status, stdout, stderr) = match context.ran {
            Some(CommandOutput::Exited {
                status,
                stdout,
                stderr,
            }) => (*status, stdout, stderr),
            Some(CommandOutput::TimedOut(seconds)) => {
                let found = format!("it was still running after {seconds} s");
                return Err(Outcome::failed(location, found, "it to finish"));
            }
            Some(CommandOutput::NotRun(reason)) => return Err(Outcome::error(location, reason)),
            None => return Err(Outcome::error(location, "it was not run")),
        };
        if status != self.status {
            let found = match last_line(stderr).or_else(|| last_line(stdout)) {
                Some(words) => format!("exit status {status}: {words}"),
                None => format!("exit status {status}"),
            };
            let expected = format!("exit status {}", self.status);
            return Err(Outcome::failed(location, found, expected));
        }
        let missing = self
            .prints
            .iter()
            .find(|wanted| !stdout.lines().any(|line| line.contains(wanted.as_str())));
        if let Some(wanted) = missing {
            let found = match last_line(stdout) {
                Some(words) => format!("it printed `{words}`"),
                None => "it printed nothing".to_owned(),
            };
            let expected = format!("a line with `{wanted}`");
            return Err(Outcome::failed(location, found, expected));
        }
        Ok(Outcome::passed("it gave the expected result"))
    }
}

/// The script of a `command` check. `None` for other probes.
pub fn script_of(check: &Check) -> Option<&str> {
    check.probe[CommandProbe::KEY][CommandProbe::KEY].as_str()
}

/// The last non-blank line, truncated.
pub fn last_line(text: &str) -> Option<String> {
    let line = text.lines().rfind(|line| !line.trim().is_empty())?.trim();
    Some(line.chars().take(200).collect())
}
