//! Renders a solution. All but its commands are comments, so any part of it can be pasted.

use engine::course::walkthrough::{Command, Step, Walkthrough};

use crate::page::Page;

/// The note above a command that a script passes to `eventually`.
pub(crate) const REPEAT_NOTE: &str = "# Repeat until it works:";

/// The whole text of `solution`.
pub(crate) fn solution(walkthrough: &Walkthrough, page: Page) -> String {
    let mut text = comment(&format!("Solution: {}", walkthrough.title), page);
    for step in &walkthrough.steps {
        text += &format!("\n{}", step_comments(step, page));
        for command in &step.commands {
            if command.repeats {
                text += &format!("{}\n", page.paint.dim(REPEAT_NOTE));
            }
            text += &format!("{}\n", page.paint.bold(&typed(command, page)));
        }
    }
    text
}

/// The lines above a step's commands: the tasks whose part starts there, and the reason.
pub(crate) fn step_comments(step: &Step, page: Page) -> String {
    let heading = match step.starts.as_slice() {
        [] => String::new(),
        [task] => format!("--- Task {task} ---"),
        tasks => format!("--- Tasks {} ---", tasks.join(", ")),
    };
    comment(&heading, page) + &comment(&step.reason, page)
}

fn comment(words: &str, page: Page) -> String {
    match words {
        "" => String::new(),
        _ => page.wrap_hanging("# ", "# ", &words.replace('\n', " ")) + "\n",
    }
}

/// Wraps a command with backslashes, unless that might change what it does.
fn typed(command: &Command, page: Page) -> String {
    let text = &command.typed;
    let lines: Vec<&str> = text.split(" \\\n").map(str::trim).collect();
    let is_closed = |line: &&str| ['\'', '"'].map(|one| line.matches(one).count() % 2) == [0, 0];
    let line = lines.join(" ");
    let is_delicate = ["\n", " #", "\\\"", "\\ "]
        .iter()
        .any(|one| line.contains(one))
        || line.contains('"') && line.contains("$(");
    match page.columns.is_some() && lines.iter().all(is_closed) && !is_delicate {
        true => page.command("", &line),
        false => text.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::paint::Paint;

    #[test]
    fn only_simple_commands_are_wrapped() {
        let page = Page {
            paint: Paint { on: false },
            columns: Some(24),
            rows: None,
        };
        let shown = |text: &str| {
            let command = Command {
                typed: text.into(),
                repeats: false,
                source: String::new(),
            };
            typed(&command, page)
        };
        assert_eq!(
            shown("kubectl get \\\n  pods -l 'a in (b)'"),
            "kubectl get pods -l \\\n  'a in (b)'"
        );
        for text in [
            "cat <<END\na line that is longer than the page\nEND",
            "echo \"$(grep \"some words and some more\" file)\"",
            "true # a comment that is longer than the page",
            "echo 'one \\\n  two'",
        ] {
            assert_eq!(shown(text), text);
        }
    }
}
