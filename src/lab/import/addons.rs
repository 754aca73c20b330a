//! Finds the add-ons that a scenario expects its cluster to have.

use std::sync::LazyLock;

use regex_lite::Regex;

use crate::text::regex;

/// Each add-on, with a pattern for its use and one for its installation.
const ADDONS: [(&str, &str, &str); 2] = [
    (
        "metrics-server",
        r"\b(?:kubectl|k)\b.* top\b",
        r"metrics-server/(?:releases|metrics-server)|/metrics-server:v",
    ),
    (
        "local-path",
        r"\blocal-path\b",
        r"rancher/local-path-provisioner",
    ),
];

static PATTERNS: LazyLock<[[Regex; 2]; ADDONS.len()]> =
    LazyLock::new(|| ADDONS.map(|(_, used, installed)| [regex(used), regex(installed)]));

/// What the code of a scenario does with each add-on.
#[derive(Default)]
pub(crate) struct Addons {
    used: [bool; ADDONS.len()],
    installed: [bool; ADDONS.len()],
}

impl Addons {
    /// Takes note of commands or manifests.
    pub(crate) fn scan(&mut self, code: &str) {
        for (index, [used, installed]) in PATTERNS.iter().enumerate() {
            self.used[index] |= used.is_match(code);
            self.installed[index] |= installed.is_match(code);
        }
    }

    /// Those that the scenario uses without installing them.
    pub(crate) fn expected(&self) -> Vec<&'static str> {
        let indexes = (0..ADDONS.len()).filter(|&index| self.used[index] && !self.installed[index]);
        indexes.map(|index| ADDONS[index].0).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_addon_is_expected_unless_the_scenario_installs_it() {
        for (blocks, expected) in [
            ("top -b", ""),
            (
                "k -n a top pods;storageClassName: local-path",
                "metrics-server local-path",
            ),
            ("kubectl top node;wget metrics-server/releases/latest", ""),
            (
                "image: rancher/local-path-provisioner;k get sc local-path",
                "",
            ),
        ] {
            let mut addons = Addons::default();
            blocks.split(';').for_each(|code| addons.scan(code));
            assert_eq!(addons.expected().join(" "), expected, "{blocks}");
        }
    }
}
