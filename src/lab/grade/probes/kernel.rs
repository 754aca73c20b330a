//! The `kernel` probe.

use lab_format::{Cluster, Table};
use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{command, flags};
use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks a node's kernel modules, settings and swap. Requires at least one of them.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct KernelProbe {
    /// When it must be so.
    #[serde(rename = "kernel")]
    period: Period,
    /// Modules that must be loaded, as `lsmod` names them.
    #[serde(default)]
    modules: Vec<String>,
    /// Settings and their values, such as `net.ipv4.ip_forward=1`.
    #[serde(default)]
    sysctl: Vec<String>,
    /// Whether swap must be on or off.
    swap: Option<bool>,
}

#[derive(Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Period {
    /// At the time of the check.
    Now,
    /// Also after the next boot, according to `/etc/fstab`, `modules-load.d`, `sysctl.d`, and plain
    /// commands such as `modprobe` in enabled units and their scripts.
    Permanent,
}

impl Probe for KernelProbe {
    const KEY: &str = "kernel";

    fn default_name(&self) -> String {
        match self.period {
            Period::Now => "the kernel is set up as required".into(),
            Period::Permanent => "the kernel is set up as required, also after a reboot".into(),
        }
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        if !["modules", "sysctl", "swap"]
            .iter()
            .any(|key| table.has(key))
        {
            let label = "expected `modules`, `sysctl` or `swap`";
            table.error("", "lab::missing-key", "there is nothing to check", label);
        }
        flags::require_values(table, "sysctl", &self.sysctl);
    }

    fn command(&self) -> Option<(Exec, u32)> {
        let names = self.settings().map(|(name, _)| name);
        Some((Exec::new(["kernel-report"].into_iter().chain(names)), 10))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let report = command::output(context).await?;
        let location = format!("the kernel of {}", context.node.name);
        if let Some((found, expected)) = self.difference(report, "now") {
            return Err(Outcome::failed(location, found, expected));
        }
        match self.difference(report, "boot") {
            Some((found, expected)) if self.period == Period::Permanent => {
                let found = format!("after a reboot, {found}");
                Err(Outcome::failed(
                    location,
                    found,
                    expected
                        + ", permanently: through a configuration file, or a plain command in a unit",
                ))
            }
            _ => Ok(Outcome::passed("")),
        }
    }
}

impl KernelProbe {
    fn settings(&self) -> impl Iterator<Item = (&str, &str)> {
        let pairs = self.sysctl.iter().filter_map(|one| one.split_once('='));
        pairs.map(|(name, value)| (name.trim(), value.trim()))
    }

    /// What is found and what was expected, in the lines of `kernel-report` for one time.
    fn difference(&self, report: &str, time: &str) -> Option<(String, String)> {
        let after = |start: &str| {
            let start = format!("{time} {start}");
            Vec::from_iter(report.lines().filter_map(|line| line.strip_prefix(&start)))
        };
        let loaded = after("module ");
        if let Some(name) = self.modules.iter().find(|name| !loaded.contains(&&***name)) {
            let found = format!("the module {name} is not loaded");
            return Some((found, "it to be loaded".into()));
        }
        for (name, wanted) in self.settings() {
            let found = match after(&format!("sysctl {name}=")).first() {
                Some(value) if *value == wanted => continue,
                Some(value) => format!("{name} is {value}"),
                None => format!("{name} is not set"),
            };
            return Some((found, format!("the value {wanted}")));
        }
        match (self.swap, after("swap ").first()) {
            (Some(false), Some(path)) => Some((format!("{path} is swap"), "no swap".into())),
            (Some(true), None) => Some(("there is no swap".into(), "a swap area".into())),
            _ => None,
        }
    }
}
