//! A solution as a person would type it in one particular run, with the reason for each step.

mod values;

use lab_format::{Lab, model::Script, task_marker};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::script::{self, eventually};
use values::Values;

/// A solution, or the part of it that one task needs.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Walkthrough {
    /// The solution's title.
    pub title: String,
    /// The ids of the tasks that it gives away.
    pub tasks: Vec<String>,
    /// The steps, in the script's order.
    pub steps: Vec<Step>,
}

/// Commands, and why they are typed.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Step {
    /// The tasks whose part starts here. Empty if the previous part continues.
    pub starts: Vec<String>,
    /// One paragraph. May be empty.
    pub reason: String,
    /// The commands, in the order in which they are typed.
    pub commands: Vec<Command>,
}

/// One command, which may span lines.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Command {
    /// With the run's values in place of the lab's variables, and without `eventually`.
    pub typed: String,
    /// Whether it may have to be repeated until it succeeds.
    pub repeats: bool,
    /// As the script has it.
    #[serde(skip)]
    pub source: String,
}

/// The index of the first solution whose `with` matches the values of this run.
pub fn matching_solution(lab: &Lab) -> Option<usize> {
    lab.solutions.iter().position(|solution| {
        let mut given = solution.given.iter();
        given.all(|(name, value)| lab.vars.get(name) == Some(value))
    })
}

impl Walkthrough {
    /// The steps of `solution` for `task`, including those before the first `# task:` comment. All
    /// steps if there is no `task`, or if no such comment names it.
    pub fn new(lab: &Lab, solution: &Script, task: Option<&str>) -> Self {
        let mut values = Values::new(&lab.vars, &solution.text);
        let steps = script::steps(&solution.text);
        let names = |ids: &[String], task: &str| ids.iter().any(|id| id == task);
        let task = task.filter(|task| steps.iter().any(|step| names(&marked(step), task)));
        let (mut shown, mut is_wanted) = (Vec::new(), true);
        for step in &steps {
            let starts = marked(step);
            if !starts.is_empty() {
                is_wanted = task.is_none_or(|task| names(&starts, task));
            }
            if is_wanted {
                let commands = step.commands.iter().map(|one| command(one, &mut values));
                shown.push(Step {
                    starts,
                    commands: commands.collect(),
                    reason: values.in_prose(&step.reason()),
                });
            }
        }
        if let Some(export) = values.export() {
            let step = Step {
                reason: "The commands below use these values.".into(),
                commands: vec![Command {
                    typed: export.clone(),
                    repeats: false,
                    source: export,
                }],
                ..Step::default()
            };
            shown.insert(0, step);
        }
        let mut tasks: Vec<String> = lab.tasks.iter().map(|task| task.id.clone()).collect();
        tasks.retain(|id| task.is_none() || shown.iter().any(|step| names(&step.starts, id)));
        Self {
            title: solution.title.clone(),
            tasks,
            steps: shown,
        }
    }
}

/// The tasks that the step's `# task:` comments name.
fn marked(step: &script::Step) -> Vec<String> {
    let ids = step.words.iter().filter_map(|line| task_marker(line));
    ids.flatten().map(str::to_owned).collect()
}

fn command(source: &str, values: &mut Values<'_>) -> Command {
    // Like bash, expand the argument of `eventually`, and then the command that this gives.
    let outer = values.in_command(source);
    let repeated = eventually::repeated(&outer);
    let repeats = repeated.is_some();
    let inner = repeated.unwrap_or_else(|| eventually::as_loops(&outer));
    let typed = match inner == outer {
        true => outer,
        false => values.in_command(&inner),
    };
    values.note_remaining(&typed);
    Command {
        typed,
        repeats,
        source: source.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn lab(fault: &str) -> Lab {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs/pod-wont-start");
        let mut lab = grade::load(&dir, 1).unwrap();
        lab.vars.insert("fault".into(), fault.into());
        lab
    }

    #[test]
    fn the_solution_is_that_of_the_drawn_fault() {
        for fault in ["image", "limit", "probe"] {
            let lab = lab(fault);
            let solution = &lab.solutions[matching_solution(&lab).unwrap()];
            assert_eq!(solution.given["fault"], fault);
        }
        assert_eq!(matching_solution(&lab("other")), None);
    }

    #[test]
    fn a_task_gets_its_own_part_and_the_common_start() {
        let lab = lab("image");
        let parts = "cd\n# task: diagnose\n# It is\n# $fault.\n# optional: it only\n# looks\n\
                     eventually 'grep $fault a'\n# task: repair\necho ${fault%e}\n";
        for (text, task, tasks, lines) in [
            (
                parts,
                Some("diagnose"),
                "diagnose",
                ": cd|It is image.: grep image a",
            ),
            (
                parts,
                Some("repair"),
                "repair",
                "The commands below use these values.: export fault=image|: cd|: echo ${fault%e}",
            ),
            ("# All.\na", Some("repair"), "diagnose repair", "All.: a"),
            ("# task: repair\na", None, "diagnose repair", ": a"),
        ] {
            let solution = Script {
                text: text.into(),
                ..lab.solutions[0].clone()
            };
            let shown = Walkthrough::new(&lab, &solution, task);
            let line = |step: &Step| format!("{}: {}", step.reason, step.commands[0].typed);
            let found: Vec<String> = shown.steps.iter().map(line).collect();
            assert_eq!(found.join("|"), lines);
            assert_eq!(shown.tasks.join(" "), tasks);
        }
    }
}
