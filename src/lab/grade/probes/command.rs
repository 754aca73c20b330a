//! The `command` probe.

use lab_format::model::Check;
use lab_format::{Cluster, Table, defaults};
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    run::CommandOutput,
    verdict::Outcome,
};

/// Runs a command on the node as root, and checks its result. Exit status 125 means that the
/// cluster kept it from looking: the check fails with the reason on its standard error. The check
/// needs a `name`. Reports never show the script, only the last line that it printed, so make that a
/// sentence for the learner.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct CommandProbe {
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

impl CommandProbe {
    /// Judges another probe's command, which must exit with 0.
    pub(super) fn succeeds() -> Self {
        Self {
            script: String::new(),
            status: 0,
            prints: Vec::new(),
            seconds: 0,
        }
    }
}

impl Probe for CommandProbe {
    const KEY: &str = "command";

    fn default_name(&self) -> String {
        String::new()
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        if self.status == 125 {
            let message = "exit status 125 means that the command could not look";
            table.error(
                "status",
                "lab::out-of-range",
                message,
                "expected another status",
            );
        }
        if !table.has("name") {
            let label = "expected `name` too: what passing means, in one phrase";
            table.error(
                Self::KEY,
                "lab::missing-key",
                "`command` requires `name`",
                label,
            );
        }
    }

    fn command(&self) -> Option<(Exec, u32)> {
        Some((Exec::bash(&self.script), self.seconds))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("node {}", context.node.name);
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
            Some(CommandOutput::NotStarted(reason)) => {
                return Err(Outcome::grader_error(location, reason));
            }
            None => return Err(Outcome::grader_error(location, "it was not run")),
        };
        if status != self.status {
            let found = match last_line(stderr).or_else(|| last_line(stdout)) {
                Some(words) => without_script_line(&words).to_owned(),
                None => format!("the test ended with exit status {status}"),
            };
            // The check's name says what was expected.
            return Err(Outcome::failed(location, found, ""));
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
        Ok(Outcome::passed(""))
    }
}

/// The standard output of another probe's command, which must exit with 0.
pub(super) async fn output<'a>(context: &ProbeContext<'a>) -> Result<&'a str> {
    CommandProbe::succeeds().check(context).await?;
    match context.ran {
        Some(CommandOutput::Exited { stdout, .. }) => Ok(stdout),
        _ => Ok(""),
    }
}

/// Drops the `bash: line 3: ` with which the shell begins its own messages.
fn without_script_line(message: &str) -> &str {
    let parts = message.split_once("bash: line ");
    let rest = parts.and_then(|(_, rest)| rest.split_once(": "));
    rest.map_or(message, |(_, words)| words)
}

/// The script of a `command` or `verifier` check. `None` for other probes.
pub fn script_of(check: &Check) -> Option<&str> {
    let command = check.probe[CommandProbe::KEY][CommandProbe::KEY].as_str();
    command.or(check.probe[lab_format::VERIFIER]["contents"].as_str())
}

/// The last non-blank line, truncated.
pub(crate) fn last_line(text: &str) -> Option<String> {
    let line = text.lines().rfind(|line| !line.trim().is_empty())?.trim();
    Some(line.chars().take(200).collect())
}
