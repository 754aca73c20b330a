//! The cases that prove a lab: scripts, and the grades that they must get.

use std::collections::BTreeMap;

use lab_format::{Lab, model::Script};

use super::{expectation::Expectation, read_only};
use crate::script;

/// A test case: a script and the grade it must get.
#[derive(Debug, Clone)]
pub(crate) struct Scenario {
    pub name: String,
    pub script: String,
    pub expectation: Expectation,
    /// Text that the report must contain; empty matches any report.
    pub says: String,
    /// Variables with fixed instead of random values.
    pub given: BTreeMap<String, String>,
}

impl Scenario {
    /// The case that runs no script.
    pub(crate) fn untouched() -> Self {
        Self {
            name: "untouched".into(),
            script: String::new(),
            expectation: Expectation::Untouched,
            says: String::new(),
            given: BTreeMap::new(),
        }
    }

    /// Whether it must get full marks.
    pub(crate) fn is_solution(&self) -> bool {
        matches!(&self.expectation, Expectation::Loses(tasks) if tasks.is_empty())
    }
}

/// A command that `--incomplete` doesn't leave out, and why.
pub struct Optional {
    /// The lab's name.
    pub lab: String,
    /// The name of the case that would have left the command out.
    pub scenario: String,
    /// The reason that the solution's comment gives.
    pub why: String,
}

/// One scenario per command of each solution, with that command left out. Optional commands are
/// added to `aside` instead.
pub(crate) fn incomplete(lab: &Lab, aside: &mut Vec<Optional>) -> Vec<Scenario> {
    let mut scenarios = Vec::new();
    for solution in &lab.solutions {
        let steps = script::steps(&solution.text);
        let commands: Vec<(&String, Option<String>)> = steps
            .iter()
            .flat_map(|step| {
                let reason = |command: &str| {
                    let mechanical = read_only::read_only_reason(command).map(str::to_owned);
                    step.optional().or(mechanical)
                };
                step.commands.iter().map(move |one| (one, reason(one)))
            })
            .collect();
        for (left_out, (command, optional)) in commands.iter().enumerate() {
            let shown = first_line(command);
            // Repeats are matched by name, so names must be unique.
            let alike = commands[..left_out]
                .iter()
                .filter(|(earlier, _)| first_line(earlier) == shown)
                .count();
            let nth = match alike {
                0 => String::new(),
                _ => format!(" ({})", alike + 1),
            };
            let file = scenario_name(solution);
            let name = format!("{file}{LEFT_OUT}{shown}{nth}");
            if let Some(why) = optional {
                aside.push(Optional {
                    lab: lab.id.to_string(),
                    scenario: name,
                    why: why.clone(),
                });
                continue;
            }
            let kept: Vec<&str> = commands
                .iter()
                .enumerate()
                .filter(|(at, _)| *at != left_out)
                .map(|(_, (command, _))| command.as_str())
                .collect();
            scenarios.push(Scenario {
                name,
                script: kept.join("\n") + "\n",
                expectation: Expectation::LosesSomething,
                says: String::new(),
                given: solution.given.clone(),
            });
        }
    }
    scenarios
}

/// A command's first line, joined with its backslash continuations.
fn first_line(command: &str) -> String {
    let mut shown = String::new();
    for line in command.lines() {
        let line = line.trim();
        match line.strip_suffix('\\') {
            Some(begun) => {
                shown += begun.trim_end();
                shown += " ";
            }
            None => return shown + line,
        }
    }
    shown
}

/// Separates the solution from the omitted command in a scenario's name.
pub const LEFT_OUT: &str = " without: ";

/// The untouched case, then the solutions, then the wrong turns.
pub(crate) fn scenarios(lab: &Lab) -> Vec<Scenario> {
    let mut scenarios = vec![Scenario::untouched()];
    scenarios.extend(lab.solutions.iter().map(|solution| Scenario {
        name: scenario_name(solution),
        script: solution.text.clone(),
        expectation: Expectation::Loses(Vec::new()),
        says: String::new(),
        given: solution.given.clone(),
    }));
    scenarios.extend(lab.wrong.iter().map(|wrong| Scenario {
        name: scenario_name(&wrong.script),
        script: exports(lab, &wrong.script) + &wrong.script.text,
        expectation: Expectation::Loses(wrong.loses.clone()),
        says: wrong.says.clone(),
        given: wrong.script.given.clone(),
    }));
    scenarios
}

/// Commands that give a wrong turn all variables, so that it can miss the answer on purpose. They take
/// no line of their own.
fn exports(lab: &Lab, script: &Script) -> String {
    let values = lab.vars.iter().chain(&script.given);
    let export = |(name, value): (_, &String)| format!("export {name}={}; ", grade::quote(value));
    values.map(export).collect()
}

/// A scenario's name: the script, its changes, and its fixed variables.
pub(crate) fn scenario_name(script: &Script) -> String {
    let mut name = script.file.clone();
    if script.changed {
        name += &format!(" but {}", script.title);
    }
    name + &with(&script.given)
}

/// The end of a name, which shows the fixed variables.
pub(crate) fn with(given: &BTreeMap<String, String>) -> String {
    let values = given.iter();
    let values: Vec<String> = values
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    match values.is_empty() {
        true => String::new(),
        false => format!(" with {}", values.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::first_line;

    #[test]
    fn a_continued_command_is_named_whole() {
        for (command, shown) in [
            ("kubectl get pods", "kubectl get pods"),
            (
                "etcdctl --a=b \\\n  --c=d \\\n  get x",
                "etcdctl --a=b --c=d get x",
            ),
            ("cat >file <<END\ntext\nEND", "cat >file <<END"),
            ("", ""),
        ] {
            assert_eq!(first_line(command), shown);
        }
    }
}
