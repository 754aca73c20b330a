//! Checks for the host programs that nodes rely on, which a minimal installation may lack.

use std::{collections::BTreeSet, path::Path};

use lab_format::Lab;

/// Package managers, with the command that installs packages.
const MANAGERS: [(&str, &str); 3] = [
    ("apt", "sudo apt install"),
    ("dnf", "sudo dnf install"),
    ("pacman", "sudo pacman -S"),
];

/// Who needs a program, from the most to the least urgent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd)]
pub enum Need {
    /// No lab starts without it.
    EveryLab,
    /// Learners need it for many tasks.
    Learners,
    /// Some labs need it, or learners expect it because the exam has it.
    Expected,
    /// Only an instructor's own scripts may need it.
    Scripts,
}

/// A program's name or a file's path, and its package for each of [`MANAGERS`].
type Tool = (Need, &'static str, [&'static str; 3]);

const TOOLS: &[Tool] = &[
    (Need::EveryLab, "bash", ["bash"; 3]),
    (Need::EveryLab, "awk", ["mawk", "gawk", "gawk"]),
    (Need::EveryLab, "grep", ["grep"; 3]),
    (Need::EveryLab, "sed", ["sed"; 3]),
    (Need::Learners, "vim", ["vim", "vim-enhanced", "vim"]),
    (Need::Learners, "less", ["less"; 3]),
    // kubeadm refuses to run without this package.
    (
        Need::Learners,
        "losetup",
        ["mount", "util-linux", "util-linux"],
    ),
    (Need::Learners, "openssl", ["openssl"; 3]),
    (
        Need::Expected,
        "/usr/share/bash-completion/bash_completion",
        ["bash-completion"; 3],
    ),
    (Need::Expected, "/usr/share/zoneinfo", ["tzdata"; 3]),
    (
        Need::Expected,
        "column",
        ["bsdextrautils", "util-linux", "util-linux"],
    ),
    // Our own curl, ip, iptables and wget pass their rarer options on to the host's.
    (Need::Expected, "curl", ["curl"; 3]),
    (Need::Expected, "ip", ["iproute2", "iproute", "iproute2"]),
    (
        Need::Expected,
        "iptables",
        ["iptables", "iptables-nft", "iptables-nft"],
    ),
    (Need::Expected, "wget", ["wget"; 3]),
    (Need::Expected, "diff", ["diffutils"; 3]),
    (
        Need::Expected,
        "envsubst",
        ["gettext-base", "gettext", "gettext"],
    ),
    (Need::Expected, "find", ["findutils"; 3]),
    (
        Need::Expected,
        "hostname",
        ["hostname", "hostname", "inetutils"],
    ),
    (Need::Expected, "jq", ["jq"; 3]),
    (
        Need::Expected,
        "lsb_release",
        ["lsb-release", "lsb_release", "lsb-release"],
    ),
    (Need::Expected, "man", ["man-db"; 3]),
    (Need::Expected, "nano", ["nano"; 3]),
    (Need::Expected, "netstat", ["net-tools"; 3]),
    (
        Need::Expected,
        "newuidmap",
        ["uidmap", "shadow-utils", "shadow"],
    ),
    (Need::Expected, "tar", ["tar"; 3]),
    (Need::Expected, "tmux", ["tmux"; 3]),
    (
        Need::Expected,
        "useradd",
        ["passwd", "shadow-utils", "shadow"],
    ),
    (
        Need::Expected,
        "watch",
        ["procps", "procps-ng", "procps-ng"],
    ),
    (Need::Scripts, "python3", ["python3", "python3", "python"]),
];

/// Whether nodes would have it. They don't see the host's `/usr/local`, or where else a link may lead.
/// Debian's `vim` is such a link, which nodes bypass for `vim.basic`.
fn is_installed(program: &str) -> bool {
    let is_visible = |path: &Path| {
        ["/usr", "/bin", "/sbin"]
            .iter()
            .any(|dir| path.starts_with(dir))
            && !path.starts_with("/usr/local")
    };
    ["/usr/bin", "/usr/sbin", "/bin", "/sbin"]
        .iter()
        .flat_map(|dir| {
            [program, &format!("{program}.basic")].map(|name| Path::new(dir).join(name))
        })
        .flat_map(|path| path.canonicalize())
        .any(|path| is_visible(&path))
}

/// Missing programs, and how to get them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Missing {
    /// The names of the commands that were not found.
    pub programs: Vec<&'static str>,
    /// Installs them all. `None` if nothing is missing, or the package manager is unknown.
    pub command: Option<String>,
}

impl Missing {
    fn find(is_wanted: &dyn Fn(&Tool) -> bool, is_installed: &dyn Fn(&str) -> bool) -> Self {
        let manager = MANAGERS.iter().position(|(name, _)| is_installed(name));
        let (mut programs, mut packages) = (Vec::new(), BTreeSet::new());
        for tool @ (_, program, names) in TOOLS {
            if is_wanted(tool) && !is_installed(program) {
                programs.extend(program.rsplit('/').next());
                packages.extend(manager.map(|at| names[at]));
            }
        }
        let packages = Vec::from_iter(packages).join(" ");
        let manager = manager.filter(|_| !packages.is_empty());
        let command = manager.map(|at| format!("{} {packages}", MANAGERS[at].1));
        Self { programs, command }
    }

    /// Lists the programs, followed by the command that installs them.
    pub fn advice(&self) -> String {
        let list = self.programs.join(", ");
        match &self.command {
            Some(command) => format!("{list} (`{command}`)"),
            None => format!("{list} (in /usr/bin or /bin)"),
        }
    }
}

/// The missing tools whose need is at least this urgent.
pub fn missing(need: Need) -> Missing {
    Missing::find(&|tool| tool.0 <= need, &is_installed)
}

/// The missing tools that every lab needs, or that these scripts use.
pub fn missing_for<'a>(scripts: impl IntoIterator<Item = &'a str>) -> Missing {
    // The other names are also ordinary words, or commands for containers.
    const RECOGNISED: [&str; 4] = ["jq", "openssl", "python3", "useradd"];
    let used = scripts.into_iter().flat_map(words);
    let used = BTreeSet::from_iter(used.filter(|word| RECOGNISED.contains(word)));
    Missing::find(
        &|tool| tool.0 == Need::EveryLab || used.contains(tool.1),
        &is_installed,
    )
}

/// The words of a script that could be program names.
fn words(script: &str) -> impl Iterator<Item = &str> {
    let lines = script
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split(|c: char| c.is_whitespace() || "|&;()`'\"$".contains(c)))
}

/// The scripts needed to set up and grade a lab.
pub fn scripts(lab: &Lab) -> impl Iterator<Item = &str> {
    let checks = lab.tasks.iter().flat_map(|task| &task.checks);
    let checks = checks.filter_map(grade::script_of);
    let setup = lab.setup.iter().map(|setup| setup.run.as_str());
    setup.chain(checks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_found_where_a_script_runs_them() {
        let found = |script| words(script).any(|word| word == "jq");
        for script in [
            "jq .x f",
            "a=$(jq .x f)",
            "cat f|jq .",
            "ssh n 'jq . f'",
            "x &&jq .",
        ] {
            assert!(found(script), "{script}");
        }
        for script in ["# jq reads it", "cat a.jq", "--jq=x"] {
            assert!(!found(script), "{script}");
        }
    }

    #[test]
    fn the_debian_package_brings_every_expected_tool() {
        let essential = "bash diffutils findutils grep hostname mawk sed tar";
        let control = include_str!("../../../../.ci/debian/control");
        let depends = control
            .lines()
            .filter_map(|line| line.strip_prefix("Depends: "));
        let brought = Vec::from_iter(
            depends
                .flat_map(|list| list.split(", "))
                .chain(essential.split(' ')),
        );
        for (need, _, [package, ..]) in TOOLS {
            assert!(
                *need > Need::Expected || brought.contains(package),
                "{package}"
            );
        }
    }

    #[test]
    fn advice_has_one_command_for_the_hosts_package_manager() {
        for (absent, advice) in [
            ("vim watch", "vim, watch (`sudo apt install procps vim`)"),
            (
                "apt newuidmap useradd",
                "newuidmap, useradd (`sudo dnf install shadow-utils`)",
            ),
            (
                "apt dnf /usr/share/zoneinfo",
                "zoneinfo (`sudo pacman -S tzdata`)",
            ),
            ("apt dnf pacman bash", "bash (in /usr/bin or /bin)"),
        ] {
            let is_installed = |name: &str| absent.split(' ').all(|one| one != name);
            assert_eq!(Missing::find(&|_| true, &is_installed).advice(), advice);
        }
        assert_eq!(Missing::find(&|_| true, &|_| true), Missing::default());
    }
}
