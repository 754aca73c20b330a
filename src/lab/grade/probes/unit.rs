//! The `unit` probe.

use lab_format::{Cluster, Table};
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    run::CommandOutput,
    verdict::Outcome,
};

/// Checks a systemd unit. Requires `active`, `enabled` or both.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct UnitProbe {
    /// The unit's full name, such as `etcd.service`.
    #[serde(rename = "unit")]
    name: String,
    /// Whether it must be active or inactive.
    active: Option<bool>,
    /// Whether it must be enabled or disabled.
    enabled: Option<bool>,
}

impl Probe for UnitProbe {
    const KEY: &str = "unit";

    fn default_name(&self) -> String {
        let states = [(self.active, "active"), (self.enabled, "enabled")];
        let states = states.into_iter().filter_map(|(wanted, state)| {
            Some(format!("{}{state}", if wanted? { "" } else { "not " }))
        });
        format!("{} is {}", self.name, Vec::from_iter(states).join(" and "))
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        if !table.has("active") && !table.has("enabled") {
            let message = "`unit` requires a state to check";
            table.error(
                "",
                "lab::missing-key",
                message,
                "expected `active` or `enabled`",
            );
        }
    }

    fn command(&self) -> Option<(Exec, u32)> {
        let script = format!(
            "exec 2>&1; systemctl show '{}' \
             --property=LoadState,ActiveState,UnitFileState",
            self.name.replace('\'', r"'\''")
        );
        Some((Exec::new(["/bin/sh", "-c", &script]), 10))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("the unit {} on {}", self.name, context.node.name);
        let text = match context.ran {
            Some(CommandOutput::Exited {
                status: 0, stdout, ..
            }) => stdout,
            Some(CommandOutput::Exited { stdout, .. }) => {
                return Err(Outcome::error(location, stdout.trim()));
            }
            Some(CommandOutput::TimedOut(_)) => {
                return Err(Outcome::error(location, "systemd did not answer"));
            }
            Some(CommandOutput::NotRun(reason)) => return Err(Outcome::error(location, reason)),
            Some(CommandOutput::NotStarted(reason)) => {
                return Err(Outcome::grader_error(location, reason));
            }
            None => return Err(Outcome::grader_error(location, "systemctl was not run")),
        };
        let state = |name: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(name));
            line.and_then(|rest| rest.strip_prefix('='))
                .unwrap_or_default()
        };
        if state("LoadState") != "loaded" {
            let found = format!(
                "{} (no such unit file, or a broken one)",
                state("LoadState")
            );
            return Err(Outcome::failed(location, found, "a unit that is loaded"));
        }
        let active = state("ActiveState");
        if let Some(wanted) = self.active
            && (active == "active") != wanted
        {
            let expected = if wanted { "active" } else { "not active" };
            return Err(Outcome::failed(location, active, expected));
        }
        let file = state("UnitFileState");
        if let Some(wanted) = self.enabled
            && (file == "enabled") != wanted
        {
            let found = match file {
                "" => "not enabled",
                file => file,
            };
            let expected = match wanted {
                true => "enabled, so that it starts with the node",
                false => "not enabled",
            };
            return Err(Outcome::failed(location, found, expected));
        }
        Ok(Outcome::passed(format!("{active}, {file}")))
    }
}
