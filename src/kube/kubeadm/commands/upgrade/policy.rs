//! Which upgrades the version skew policy allows.

use super::version::Semantic;
use crate::error::{Result, go_list};

/// An upgrade, and the versions that are there.
pub(crate) struct Request<'a> {
    pub target: &'a Semantic,
    pub cluster: &'a Semantic,
    pub kubeadm: &'a Semantic,
    pub kubelets: &'a [Semantic],
    pub allows_experimental: bool,
    pub allows_candidates: bool,
}

/// What speaks against an upgrade.
#[derive(Debug, Default)]
struct Violations {
    fatal: Vec<String>,
    /// Those that `--force` overrides.
    forceable: Vec<String>,
}

impl Request<'_> {
    fn violations(&self) -> Violations {
        let Self {
            target,
            cluster,
            kubeadm,
            ..
        } = *self;
        let upgrade = format!("Specified version to upgrade to \"{target}\" is");
        let (mut skews, mut forceable) = (Vec::new(), Vec::new());
        if target.minor() > cluster.minor().saturating_add(1) {
            skews.push(format!(
                "{upgrade} too high; kubeadm can upgrade only 1 minor version at a time"
            ));
        }
        if target.minor() < cluster.minor().saturating_sub(1) {
            skews.push(format!("Specified version to downgrade to \"{target}\" is too low; kubeadm can downgrade only 1 minor version at a time"));
        }
        let (minor, own_minor) = (target.minor(), kubeadm.minor());
        if kubeadm < target && minor > own_minor {
            skews.push(format!("{upgrade} at least one minor release higher than the kubeadm minor release ({minor} > {own_minor}). Such an upgrade is not supported"));
        } else if kubeadm < target {
            forceable.push(format!("{upgrade} higher than the kubeadm version \"{kubeadm}\". Upgrade kubeadm first using the tool you used to install kubeadm"));
        }
        if kubeadm.major() > target.major() || own_minor > minor {
            forceable.push(format!("Kubeadm version {kubeadm} can only be used to upgrade to Kubernetes version {}.{own_minor}", kubeadm.major()));
        }
        let is_release = target.pre_release().is_empty();
        let is_allowed_candidate = self.allows_candidates && target.pre_release().starts_with("rc");
        if !(is_release || self.allows_experimental || is_allowed_candidate) {
            forceable.push(format!("{upgrade} an unstable version and such upgrades weren't allowed via setting the --allow-*-upgrades flags"));
        }
        let too_old = Vec::from_iter(
            self.kubelets
                .iter()
                .filter(|kubelet| minor > kubelet.minor().saturating_add(3)),
        );
        if !too_old.is_empty() {
            forceable.push(format!(
                "There are kubelets in this cluster that are too old that have these versions {}",
                go_list(too_old)
            ));
        }
        match is_release {
            true => Violations {
                fatal: skews,
                forceable,
            },
            false => Violations {
                fatal: Vec::new(),
                forceable: [skews, forceable].concat(),
            },
        }
    }

    /// Fails unless the upgrade is allowed. Returns what to say about the rules that `force` has
    /// overridden.
    pub(crate) fn enforce(&self, force: bool) -> Result<String> {
        let Violations { fatal, forceable } = self.violations();
        let list = |errors: &[String]| {
            String::from_iter(errors.iter().map(|error| format!("\t- {error}\n")))
        };
        if !fatal.is_empty() {
            return Err(format!(
                "the version argument is invalid due to these fatal errors:\n\n{}\nPlease fix the misalignments highlighted above and try upgrading again",
                list(&fatal)
            ));
        }
        match forceable.len() {
            0 => Ok(String::new()),
            count if force => Ok(format!(
                "[upgrade/preflight] Found {count} potential version compatibility errors but skipping since the --force flag is set: \n\n{}",
                list(&forceable)
            )),
            _ => Err(format!(
                "the version argument is invalid due to these errors:\n\n{}\nCan be bypassed if you pass the --force flag",
                list(&forceable)
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn force_overrides_only_some_rules() {
        // The target, the cluster, kubeadm and a kubelet; then what `--force` says, or its error.
        for (versions, expected) in [
            ("v1.37.2 v1.36.8 v1.37.2 v1.34.0", Ok("")),
            ("v1.37.1 v1.37.2 v1.37.2 v1.37.2", Ok("")),
            (
                "v1.37.2 v1.36.8 v1.37.1 v1.36.8",
                Ok("Upgrade kubeadm first"),
            ),
            (
                "v1.36.8 v1.36.7 v1.37.2 v1.36.7",
                Ok("only be used to upgrade to Kubernetes version 1.37"),
            ),
            (
                "v1.37.2 v1.36.8 v1.37.2 v1.33.9",
                Ok("have these versions [v1.33.9]"),
            ),
            (
                "v1.38.0-rc.0 v1.36.8 v1.37.2 v1.36.8",
                Ok("Found 3 potential"),
            ),
            ("v1.37.2 v1.36.8 v1.36.8 v1.36.8", Err("(37 > 36)")),
            ("v1.37.2 v1.35.0 v1.37.2 v1.35.0", Err("is too high")),
            ("v1.35.0 v1.37.2 v1.37.2 v1.35.0", Err("is too low")),
        ] {
            let all = Vec::from_iter(
                versions
                    .split(' ')
                    .map(|text| Semantic::parse(text).unwrap()),
            );
            let request = Request {
                target: &all[0],
                cluster: &all[1],
                kubeadm: &all[2],
                kubelets: &all[3..],
                allows_experimental: false,
                allows_candidates: false,
            };
            match (request.enforce(true), expected) {
                (Ok(said), Ok(part)) | (Err(said), Err(part)) => {
                    assert!(said.contains(part), "{versions}: {said}")
                }
                (outcome, _) => panic!("{versions}: {outcome:?}"),
            }
            assert_eq!(
                request.enforce(false).is_ok(),
                expected == Ok(""),
                "{versions}"
            );
        }
    }
}
