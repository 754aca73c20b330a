//! Hints, and what they cost.

use engine::course::view::{HintStatus, HintView};

use crate::page::Page;

/// One line per task, with the cost of its next hint.
pub(crate) fn overview(all: &[HintStatus]) -> String {
    let mut text = String::from("`hint TASK` shows the next hint for a task:\n\n");
    for HintStatus {
        task,
        taken,
        total,
        next_cost_percent,
    } in all
    {
        let next = match next_cost_percent {
            None => String::new(),
            Some(0) => "; the next is free".into(),
            Some(cost) => format!("; the next costs {cost} % of the task's points"),
        };
        text += &format!("  {task:<12} {taken} of {total} used{next}\n");
    }
    text
}

/// Guesses from its punctuation whether a hint is a command rather than prose. Commands are wrapped
/// with backslashes, so that they can be copied.
fn is_command(text: &str) -> bool {
    let ends_as_words_do = text
        .trim()
        .ends_with(['.', '?', '!', ':', ';', ')', '`', '…']);
    !ends_as_words_do && !text.contains(", ")
}

/// Renders the hint that was just taken, or says that the task has none.
pub(crate) fn hint(status: &HintStatus, hint: Option<&HintView>, page: Page) -> String {
    let Some(hint) = hint else {
        return format!(
            "The task {0} has no hints. `solution {0}` shows the way.\n",
            status.task
        );
    };
    let cost = match hint.cost_percent {
        None => "shown again, at no further cost".to_owned(),
        Some(0) => "free".to_owned(),
        Some(percent) => format!("costs {percent} % of the task's points"),
    };
    let next = match status.next_cost_percent {
        None => format!(
            "That was the last hint. `solution {}` shows the way.",
            status.task
        ),
        Some(0) => "The next one is free.".to_owned(),
        Some(percent) => format!("The next one costs {percent} % of the task's points."),
    };
    let text = match is_command(&hint.text) {
        true => {
            let lines = hint.text.trim().lines();
            let lines: Vec<String> = lines.map(|line| page.command("  ", line)).collect();
            lines.join("\n")
        }
        false => page.text("  ", &hint.text),
    };
    format!(
        "Hint {} of {} for {} ({cost}):\n\n{text}\n\n{}\n",
        status.taken,
        status.total,
        status.task,
        page.paint.dim(&page.text("", &next))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_in_hints_are_not_reflowed() {
        for (text, is_one) in [
            ("sudo apt install etcd-client\n", true),
            ("nohup etcd --name solo >/var/log/etcd.log 2>&1 &", true),
            (
                "--name and --data-dir. Both can be changed by a restart.",
                false,
            ),
            ("Which option says where etcd is?", false),
            (
                "etcdctl snapshot restore a, then in etcd.yaml: path: b",
                false,
            ),
            ("`etcdctl --endpoints=… member list -w table`", false),
        ] {
            assert_eq!(is_command(text), is_one, "{text}");
        }
    }
}
