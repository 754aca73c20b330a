//! The `survives_reboot` probe.

use std::collections::BTreeMap;

use sandbox::Exec;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{command, flags};
use crate::{
    probe::{Probe, ProbeContext, Result},
    shell::quote,
    verdict::Outcome,
};

/// Checks, without rebooting, that units run now and would run in the same way after a reboot.
/// With the kubelet among them, a reboot must neither turn swap on nor stop the forwarding of packets.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct RebootProbe {
    /// The units, such as `["containerd", "kubelet"]`.
    #[serde(rename = "survives_reboot")]
    #[schemars(length(min = 1))]
    units: Vec<String>,
}

/// What `unit-report` says about a unit.
#[derive(Deserialize)]
pub(super) struct UnitReport {
    is_active: bool,
    pub obstacle: Option<String>,
    now: Invocation,
    at_boot: Invocation,
    pub periods: Vec<std::result::Result<u64, String>>,
}

#[derive(Deserialize)]
struct Invocation {
    argv: Vec<String>,
    environment: BTreeMap<String, String>,
    configuration: Option<(String, u64)>,
}

/// Parses the first line of a command's output, which must describe `count` units.
pub(super) fn reports(output: &str, count: usize, location: &str) -> Result<Vec<UnitReport>> {
    let parsed = serde_json::from_str::<Vec<_>>(output.lines().next().unwrap_or_default());
    let complete = parsed.ok().filter(|all| all.len() == count);
    complete.ok_or_else(|| Outcome::error(location, "systemd's answer can't be read"))
}

impl Probe for RebootProbe {
    const KEY: &str = "survives_reboot";

    fn default_name(&self) -> String {
        format!("{} will work after a reboot too", self.units.join(" and "))
    }

    fn command(&self) -> Option<(Exec, u32)> {
        let units = Vec::from_iter(self.units.iter().map(|unit| quote(unit))).join(" ");
        let settings = "net.ipv4.ip_forward net.bridge.bridge-nf-call-iptables";
        let script = format!("unit-report {units} && kernel-report {settings}");
        Some((Exec::bash(&script), 10))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("node {}", context.node.name);
        let output = command::output(context).await?;
        let failed = |found| {
            Err(Outcome::failed(
                &location,
                found,
                "a state that outlasts a reboot",
            ))
        };
        for (name, report) in self
            .units
            .iter()
            .zip(reports(output, self.units.len(), &location)?)
        {
            if !report.is_active {
                return failed(format!("{name} is not running"));
            }
            if let Some(obstacle) = report.obstacle {
                return failed(obstacle);
            }
            let read = |path: &str| context.node.required_text(path, "etcd's configuration");
            let settings = |one: &Invocation| flags::settings(&one.argv, &one.environment, &read);
            if let Some(change) = difference(&settings(&report.now)?, &settings(&report.at_boot)?) {
                return failed(format!("after a reboot, {name} would run {change}"));
            }
            let (loaded, saved) = (report.now.configuration, report.at_boot.configuration);
            if loaded != saved
                && let Some((path, _)) = saved.or(loaded)
            {
                return failed(format!("{path} has changed since {name} read it"));
            }
            if let Some(change) = kernel_change(output).filter(|_| name.starts_with("kubelet")) {
                return failed(change);
            }
        }
        Ok(Outcome::passed(""))
    }
}

/// The first setting that changes, other than the log level and those for a member's first start.
fn difference(now: &flags::Settings, then: &flags::Settings) -> Option<String> {
    let matters = |name: &&String| {
        !name.starts_with("--initial-") && !matches!(name.as_str(), "--v" | "--log-level")
    };
    let mut names = then.keys().chain(now.keys()).filter(matters);
    let name = names.find(|name| now.get(*name) != then.get(*name))?;
    Some(match then.get(name).map(String::as_str) {
        None => format!("without {name}"),
        Some("true") => format!("with {name}"),
        Some(value) => format!("with {name}={value}"),
    })
}

/// What a reboot would break for the kubelet, according to the lines of `kernel-report`.
fn kernel_change(report: &str) -> Option<String> {
    let lacks = |line: String| !report.lines().any(|other| other == line);
    report.lines().find_map(|line| {
        if let Some(path) = line.strip_prefix("boot swap ") {
            let found = format!("swap is turned on at boot ({path})");
            return lacks(format!("now swap {path}")).then_some(found);
        }
        let name = line.strip_prefix("now sysctl ")?.strip_suffix("=1")?;
        lacks(format!("boot sysctl {name}=1")).then(|| format!("a reboot turns {name} off"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_with_a_lasting_effect_differ() {
        let settings = |line: &str| {
            let argv = Vec::from_iter(line.split(' ').map(String::from));
            flags::settings(&argv, &BTreeMap::new(), &|_| Ok(String::new())).unwrap()
        };
        for (now, then, expected) in [
            ("etcd --a=1 --b 2", "etcd -b=2 --a 1", None),
            ("etcd --initial-cluster-state=existing", "etcd", None),
            ("etcd --a=1", "etcd --a=2", Some("with --a=2")),
            ("kubelet --a=1", "kubelet", Some("without --a")),
            ("/a/kubelet", "/b/kubelet", Some("with /b/kubelet")),
        ] {
            let found = difference(&settings(now), &settings(then));
            assert_eq!(found.as_deref(), expected, "{now}, {then}");
        }
    }

    #[test]
    fn new_swap_and_lost_settings_are_changes() {
        for (report, changes) in [
            ("boot swap /a", true),
            ("now swap /a\nboot swap /a", false),
            ("now sysctl a=1\nboot sysctl a=0", true),
            ("now sysctl a=1", true),
            ("now sysctl a=0\nboot sysctl a=1", false),
        ] {
            assert_eq!(kernel_change(report).is_some(), changes, "{report}");
        }
    }
}
