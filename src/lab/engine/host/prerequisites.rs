//! Checks for the host programs that nodes rely on, which a minimal installation may lack.

use std::path::Path;

use lab_format::Lab;

/// Groups of interchangeable programs, each with the package that provides the first one.
const TOOLS: [(&[&str], &str); 6] = [
    (&["nano", "vim", "vi", "emacs", "micro"], "nano"),
    (&["less"], "less"),
    (&["openssl"], "openssl"),
    (&["jq"], "jq"),
    (&["python3"], "python3"),
    (&["bash"], "bash"),
];

/// How many entries at the start of [`TOOLS`] every student needs. The rest matter only if a script
/// uses them.
const FOR_LEARNERS: usize = 3;

fn is_installed(program: &str) -> bool {
    ["/usr/bin", "/usr/sbin", "/usr/local/bin", "/bin", "/sbin"]
        .iter()
        .any(|dir| Path::new(dir).join(program).exists())
}

/// Missing programs and the packages that provide them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Missing {
    /// The names of the commands that were not found.
    pub programs: Vec<&'static str>,
    packages: Vec<&'static str>,
}

impl Missing {
    fn among(
        tools: impl Iterator<Item = &'static (&'static [&'static str], &'static str)>,
    ) -> Self {
        let mut missing = Self::default();
        for (programs, package) in tools {
            if !programs.iter().any(|program| is_installed(program)) {
                missing.programs.push(programs[0]);
                missing.packages.push(package);
            }
        }
        missing
    }

    /// Lists the programs, followed by the command that installs them.
    pub fn advice(&self) -> String {
        let list = match self.programs.split_last() {
            Some((last, [])) => (*last).to_owned(),
            Some((last, others)) => format!("{} and {last}", others.join(", ")),
            None => String::new(),
        };
        format!(
            "{list} (Debian and Ubuntu: `sudo apt install {}`)",
            self.packages.join(" ")
        )
    }
}

/// The missing tools that every student needs.
pub fn missing_for_learners() -> Missing {
    Missing::among(TOOLS[..FOR_LEARNERS].iter())
}

/// The missing tools that every lab requires.
pub fn missing_for_labs() -> Missing {
    missing_for(["bash"])
}

/// The missing tools that these scripts use.
pub fn missing_for<'a>(scripts: impl IntoIterator<Item = &'a str>) -> Missing {
    let used: Vec<&str> = scripts.into_iter().flat_map(words).collect();
    let is_used = |program: &&str| used.contains(program);
    // Skip the editors, which scripts don't need.
    Missing::among(
        TOOLS[1..]
            .iter()
            .filter(|(programs, _)| programs.iter().any(is_used)),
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
    setup.chain(checks).chain(["bash"])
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
    fn advice_names_programs_and_packages() {
        const TOOLS: [(&[&str], &str); 3] = [
            (&["no-such-ss"], "iproute2"),
            (&["no-such-vi", "sh"], "vim"),
            (&["no-such-less"], "less"),
        ];
        assert_eq!(
            Missing::among(TOOLS.iter()).advice(),
            "no-such-ss and no-such-less (Debian and Ubuntu: `sudo apt install iproute2 less`)"
        );
        assert_eq!(Missing::among(TOOLS[1..2].iter()), Missing::default());
    }
}
