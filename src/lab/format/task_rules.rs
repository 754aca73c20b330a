//! Validates a task's choices, rules and partial credit, and its checks' symptoms.

use std::fmt::Write;

use crate::{
    model::{Check, Task, choice_letter},
    table::Table,
};

/// Validates the task, and passes its choices on to its text and its checks.
pub(crate) fn resolve(task: &mut Task, table: &Table<'_>) {
    validate_percent(task, table);
    for (rule, table) in task.rules.drain(..).zip(table.children("rules")) {
        for key in ["percent", crate::VERIFIER]
            .into_iter()
            .filter(|key| table.has(key))
        {
            let message = format!("a rule can't have `{key}`");
            table.error(
                key,
                "lab::rule",
                &message,
                "expected it in a [[task.check]]",
            );
        }
        task.checks.push(Check {
            is_rule: true,
            ..rule
        });
    }
    let tables = table.children("check").chain(table.children("rules"));
    for (check, table) in task.checks.iter().zip(tables) {
        if !table.has("symptom") {
            continue;
        }
        let error = |message, label| table.error("symptom", "lab::symptom", message, label);
        if check.symptom.trim().is_empty() {
            error("`symptom` is empty", "expected what a user would notice");
        } else if !table.has("name") {
            let label = "expected `name` too, because the default would give away the cause";
            error("`symptom` requires `name`", label);
        } else if table.has("expected") {
            let label = "expected only one of them; a symptom replaces all details";
            error("`symptom` can't be combined with `expected`", label);
        }
    }
    if table.has("choices") {
        resolve_choices(task, table);
    }
}

fn validate_percent(task: &Task, table: &Table<'_>) {
    let tables = Vec::from_iter(table.children("check").filter(|one| one.has("percent")));
    let sum: u32 = task.checks.iter().map(|check| check.percent).sum();
    if let Some(last) = tables.last()
        && tables.iter().all(|one| one.is_valid("percent"))
        && sum != 100
    {
        let message = format!("the checks of `{}` add up to {sum} percent", task.id);
        let label = "expected 100 in all; checks without `percent` earn nothing themselves";
        last.error("percent", "lab::percent", &message, label);
    }
}

fn resolve_choices(task: &mut Task, table: &Table<'_>) {
    if !(2..=26).contains(&task.choices.len()) {
        let message = "`choices` has too few or too many items";
        table.error("choices", "lab::choices", message, "expected 2 to 26");
    }
    task.text = format!("{}\n\n", task.text.trim_end());
    for (at, choice) in task.choices.iter().enumerate() {
        let words = Vec::from_iter(choice.split_whitespace()).join(" ");
        let _ = writeln!(task.text, "  {}) {words}", choice_letter(at));
    }
    let probes = task.checks.iter_mut();
    let probes = probes.filter_map(|check| check.probe.as_object_mut());
    for keys in probes.flat_map(|probe| probe.values_mut()) {
        keys["choices"] = task.choices.clone().into();
    }
}
