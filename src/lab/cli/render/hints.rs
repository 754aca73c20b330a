//! Hints, and what they cost.

use lab_format::model::Task;

use crate::page::Page;

/// A suffix with the cost of the task's next hint; empty if all are used.
pub fn next_hint(task: &Task, taken: usize) -> String {
    match task.hints.get(taken) {
        None => String::new(),
        Some(hint) if hint.cost == 0 => "; the next is free".into(),
        Some(hint) => format!("; the next costs {} % of the task's points", hint.cost),
    }
}

/// Guesses from its punctuation whether a hint is a command rather than prose. Commands are wrapped
/// with backslashes, so that they can be copied.
fn is_command(text: &str) -> bool {
    let ends_as_words_do = text
        .trim()
        .ends_with(['.', '?', '!', ':', ';', ')', '`', '…']);
    !ends_as_words_do && !text.contains(", ")
}

/// Renders hint number `taken`, starting at 1, or says that the task has none. `again` means that
/// it was shown before.
pub fn hint(task: &Task, taken: usize, again: bool, page: Page) -> String {
    let Some(hint) = taken.checked_sub(1).and_then(|at| task.hints.get(at)) else {
        return format!("The task {} has no hints.\n", task.id);
    };
    let cost = match hint.cost {
        _ if again => "shown again, at no further cost".to_owned(),
        0 => "free".to_owned(),
        percent => format!("costs {percent} % of the task's points"),
    };
    let next = match task.hints.get(taken) {
        None => "That was the last hint.".to_owned(),
        Some(next) if next.cost == 0 => "The next one is free.".to_owned(),
        Some(next) => format!("The next one costs {} % of the task's points.", next.cost),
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
        "Hint {taken} of {} for {} ({cost}):\n\n{text}\n\n{}\n",
        task.hints.len(),
        task.id,
        page.paint.dim(&next)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_among_hints_stay_in_one_piece() {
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
