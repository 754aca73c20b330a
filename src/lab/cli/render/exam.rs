//! What the candidate sees during an exam.

use std::fmt::Write;

use engine::exam::{ExamView, Shown, TaskView, minutes};
use unicode_width::UnicodeWidthStr as _;

use crate::{fit::excerpt, page::Page};

const HOW: &str = "You are on `base`, which has no cluster. Each task has a host of its own: `ssh \
    HOST` logs in, `sudo -i` makes you root there, and `exit` goes back. Hosts keep running, so \
    work in any order. `kubedrill shell` opens another terminal.";

const ONLY_ROOT: &str = "This machine can map only one user, so you are root everywhere. In the \
    real exam you are not, and need `sudo -i`. `kubedrill doctor` says how to change that.";

const COMMANDS: &str =
    "`task` lists the tasks, `task N` shows one, `flag N` marks it, `finish` ends.";

/// The opening screen. `missing_tools` counts the labs that were replaced or left out.
pub(crate) fn welcome(view: &ExamView, missing_tools: usize, page: Page) -> String {
    let count = view.tasks.len();
    let noun = if count == 1 { "task" } else { "tasks" };
    let heading = format!(
        "{}: {count} {noun}, {} minutes, {} % to pass. Seed {}.",
        view.title, view.minutes, view.pass_percent, view.seed
    );
    let mut parts = vec![heading, view.intro.clone(), HOW.into()];
    parts.extend((!view.has_users).then(|| ONLY_ROOT.into()));
    parts.extend((missing_tools > 0).then(|| {
        format!(
            "Programs are missing for {missing_tools} of the tasks, which others replace if \
             possible: see `kubedrill tools`."
        )
    }));
    parts.push(COMMANDS.into());
    parts.retain(|part| !part.trim().is_empty());
    let parts: Vec<_> = parts.iter().map(|part| page.text("", part)).collect();
    parts.join("\n\n") + "\n"
}

/// The answer to a command.
pub(crate) fn shown(view: &ExamView, shown: Shown, page: Page) -> String {
    let find = |number| view.tasks.iter().find(|task| task.number == number);
    match shown {
        Shown::Clock => format!("{} left.\n", minutes(view.time_left())),
        Shown::Overview => overview(view, page),
        Shown::Task(number) => find(number).map_or(String::new(), |one| task(one, page)),
        Shown::All => {
            let tasks: Vec<_> = view.tasks.iter().map(|one| task(one, page)).collect();
            tasks.join("\n")
        }
        Shown::Flag(number) => match find(number).is_some_and(|task| task.flagged) {
            true => format!("Task {number} is flagged.\n"),
            false => format!("Task {number} is no longer flagged.\n"),
        },
    }
}

/// One line per task.
fn overview(view: &ExamView, page: Page) -> String {
    let heading = format!("{} left.", minutes(view.time_left()));
    let mut text = page.paint.bold(&heading) + "\n";
    for task in &view.tasks {
        let state = match (task.flagged, task.visited) {
            (true, _) => "flagged",
            (false, true) => "started",
            (false, false) => "",
        };
        let (number, host, weight) = (task.number, &task.host, task.weight);
        let line = format!("{number:>2}  {host}  {weight:>2} %  {state:<7}  ");
        let left = page.columns.unwrap_or(80).saturating_sub(line.width());
        let _ = writeln!(text, "{line}{}", page.paint.dim(&excerpt(&task.text, left)));
    }
    text + &page.paint.dim(&page.text("", COMMANDS)) + "\n"
}

fn task(task: &TaskView, page: Page) -> String {
    let flag = if task.flagged { ", flagged" } else { "" };
    format!(
        "{} {}  {}\n{}",
        page.paint.bold(&format!("Task {}", task.number)),
        page.paint.dim(&format!("({} %{flag})", task.weight)),
        page.paint.bold(&format!("ssh {}", task.host)),
        text_and_docs(&task.text, &task.docs, page)
    )
}

/// A task's text, and its links. Each has a line of its own, so that it can be opened.
pub(super) fn text_and_docs(text: &str, docs: &[String], page: Page) -> String {
    page.text("   ", text) + "\n" + &links(docs, page)
}

pub(super) fn links(docs: &[String], page: Page) -> String {
    let mut text = String::new();
    if !docs.is_empty() {
        let _ = writeln!(text, "\n   {}", page.paint.dim("Documentation:"));
    }
    for url in docs {
        let _ = writeln!(text, "   {url}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::paint::Paint;

    #[test]
    fn twenty_tasks_fit_a_small_terminal() {
        let task = |number| TaskView {
            number,
            host: format!("host{number:02}"),
            weight: 5,
            text: "Many more words than one line has room for. ".repeat(9),
            docs: Vec::new(),
            flagged: number == 2,
            visited: number <= 2,
        };
        let view = ExamView {
            title: String::new(),
            intro: String::new(),
            seed: 1,
            minutes: 120,
            pass_percent: 66,
            seconds_left: 5400,
            has_users: true,
            tasks: (1..=20).map(task).collect(),
            ending: None,
        };
        let page = Page {
            paint: Paint { on: false },
            columns: Some(80),
            rows: Some(24),
        };
        let text = shown(&view, Shown::Overview, page);
        assert!(text.lines().count() < 24, "{text}");
        assert!(text.lines().all(|line| line.width() <= 80), "{text}");
        for words in [
            "90 minutes left",
            "host01   5 %  started",
            "host02   5 %  flagged",
        ] {
            assert!(text.contains(words), "{words}: {text}");
        }
    }
}
