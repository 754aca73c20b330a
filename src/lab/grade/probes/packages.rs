//! The `packages` probe.

use changes::{Entries, Stored};
use kube_api::object::text;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    state::packages,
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
        let installed = packages::read(&context.node)?;
        let location = format!("the packages on {}", context.node.name);
        match self
            .packages
            .iter()
            .find_map(|name| self.mismatch(&installed, name))
        {
            Some((found, expected)) => Err(Outcome::failed(location, found, expected)),
            None => Ok(Outcome::passed("")),
        }
    }
}

impl PackagesProbe {
    /// What dpkg's status file says about a package, and what was expected instead.
    fn mismatch(&self, installed: &Entries, name: &str) -> Option<(String, &str)> {
        let Some(Stored::Fields(package)) = installed.get(name) else {
            return Some((format!("{name} is not installed"), "the package"));
        };
        let version = text(package, "version");
        let upstream = version.rsplit_once('-').map_or(version, |parts| parts.0);
        if !["", version, upstream].contains(&self.version.as_str()) {
            Some((format!("{name} has the version {version}"), &self.version))
        } else {
            let lacks_hold = self.held && package["held"] != "true";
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
                probe.mismatch(&packages::parse(status), name).is_none(),
                passes,
                "{name} {probe:?}"
            );
        }
    }
}
