//! The `packages` probe.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks that Debian packages are installed.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct PackagesProbe {
    /// Their names.
    #[schemars(length(min = 1))]
    packages: Vec<String>,
    /// The version that each must have, with or without its revision: `1.37.2` or `1.37.2-1.1`.
    #[serde(default)]
    version: String,
    /// Each must be held.
    #[serde(default)]
    held: bool,
}

impl Probe for PackagesProbe {
    const KEY: &str = "packages";

    fn default_name(&self) -> String {
        format!("{}: installed as required", self.packages.join(", "))
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let status = context
            .node
            .required_text("/var/lib/dpkg/status", "the list of packages")?;
        let location = format!("the packages on {}", context.node.name);
        match self
            .packages
            .iter()
            .find_map(|name| self.mismatch(&status, name))
        {
            Some((found, expected)) => Err(Outcome::failed(location, found, expected)),
            None => Ok(Outcome::passed("")),
        }
    }
}

impl PackagesProbe {
    /// What dpkg's status file says about a package, and what was expected instead.
    fn mismatch(&self, status: &str, name: &str) -> Option<(String, &str)> {
        let heading = format!("Package: {name}");
        let entry = status.lines().skip_while(|line| *line != heading);
        let entry = entry.take_while(|line| !line.is_empty());
        let field = |key| {
            entry
                .clone()
                .find_map(|line| line.strip_prefix(key))
                .unwrap_or_default()
        };
        let (state, version) = (field("Status: "), field("Version: "));
        let upstream = version.rsplit_once('-').map_or(version, |parts| parts.0);
        if !state.ends_with(" ok installed") {
            Some((format!("{name} is not installed"), "the package"))
        } else if !["", version, upstream].contains(&self.version.as_str()) {
            Some((format!("{name} has the version {version}"), &self.version))
        } else {
            let lacks_hold = self.held && !state.starts_with("hold ");
            lacks_hold.then(|| (format!("{name} is not held"), "a held package"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_and_version_come_from_the_packages_own_entry() {
        let status = "Package: a\nStatus: install ok installed\nVersion: 1.20-1\n\n\
                      Package: b\nStatus: hold ok installed\nVersion: 2\n\n\
                      Package: c\nStatus: hold ok not-installed\n";
        for (name, version, held, passes) in [
            ("a", "1.20", false, true),
            ("a", "1.20-1", false, true),
            ("a", "1.2", false, false),
            ("a", "", true, false),
            ("b", "2", true, true),
            ("c", "", true, false),
            ("d", "", false, false),
        ] {
            let probe = PackagesProbe {
                packages: Vec::new(),
                version: version.into(),
                held,
            };
            assert_eq!(
                probe.mismatch(status, name).is_none(),
                passes,
                "{name} {probe:?}"
            );
        }
    }
}
