//! The `unit` probe.

use lab_format::{Cluster, Table};
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{command, flags, reboot};
use crate::{
    probe::{Probe, ProbeContext, Result},
    shell::quote,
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
    /// Whether it must start at boot: because it is enabled, or because a unit that does wants it.
    enabled: Option<bool>,
    /// Lines that `systemctl show` must print, such as `Type=notify`.
    #[serde(default)]
    properties: Vec<String>,
    /// For a timer: the time between its runs, however it is written.
    #[schemars(range(min = 1, max = 10080))]
    every_minutes: Option<u32>,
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
        flags::require_values(table, "properties", &self.properties);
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
        let name = quote(&self.name);
        let script = format!("unit-report {name} && systemctl show {name}");
        Some((Exec::bash(&script), 10))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("the unit {} on {}", self.name, context.node.name);
        let text = command::output(context).await?;
        let report = reboot::reports(text, 1, &location)?.remove(0);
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
        match (self.enabled, report.obstacle) {
            (Some(true), Some(obstacle)) => {
                let expected = "enabled, so that it starts with the node";
                return Err(Outcome::failed(location, obstacle, expected));
            }
            (Some(false), None) => {
                return Err(Outcome::failed(
                    location,
                    "it starts at boot",
                    "not enabled",
                ));
            }
            _ => {}
        }
        for wanted in &self.properties {
            let (name, value) = wanted.split_once('=').unwrap_or((wanted, ""));
            if state(name) != value {
                let found = format!("the unit has {name}={}", state(name));
                return Err(Outcome::failed(location, found, wanted));
            }
        }
        if let Some(minutes) = self.every_minutes
            && let Some(found) = wrong_period(&report.periods, minutes)
        {
            return Err(Outcome::failed(
                location,
                found,
                format!("a run every {minutes} minutes"),
            ));
        }
        Ok(Outcome::passed(format!("{active}, {file}")))
    }
}

/// `periods` are those of the loaded timer and of its files.
fn wrong_period(periods: &[std::result::Result<u64, String>], minutes: u32) -> Option<String> {
    let wanted = Ok(u64::from(minutes) * 60);
    match periods.last() {
        None => Some("it can't be started".into()),
        Some(Err(reason)) => Some(reason.clone()),
        Some(files @ Ok(seconds)) if *files != wanted => {
            Some(format!("it runs every {} minutes", *seconds as f64 / 60.0))
        }
        _ => (periods[0] != wanted)
            .then(|| "an earlier schedule: did you run systemctl daemon-reload?".into()),
    }
}
