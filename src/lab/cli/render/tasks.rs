//! Renders a lab's tasks. A terminal gets one screen with the first task and what to type next; a
//! pipe or file gets everything.

use std::{fmt::Write, time::Duration};

use engine::course::view::{LabView, Progress, TaskView};
use grade::verdict::points;
use unicode_width::UnicodeWidthStr as _;

use super::par::minutes_and_seconds;
use crate::{
    fit::{Part, excerpt, fit},
    page::Page,
};

/// A lab as presented to the student.
pub(crate) struct LabScreen<'a> {
    pub lab: &'a LabView,
    pub progress: Progress,
    pub page: Page,
}

impl LabScreen<'_> {
    /// The opening screen: the introduction, the first unsolved task, and the names of the rest.
    pub(crate) fn opening_screen(&self) -> String {
        if self.page.rows.is_none() {
            return self.full_text();
        }
        let first = self.unsolved_tasks().next();
        let task = first.map_or_else(String::new, |task| self.task(task));
        let id = first.map_or("", |task| task.id.as_str());
        let rest = |word: &str| self.page.paint.dim(&format!("… `{word}` shows the rest."));
        fit(
            vec![
                Part::fixed(format!("{}{}", self.heading(), self.earlier_progress())),
                Part::flexible(self.intro(), rest("task")),
                Part::flexible(task, format!("   {}", rest(&format!("task {id}")))),
                Part::fixed(format!("{}{}", self.next_tasks(), self.command_hints())),
            ],
            self.page,
        )
    }

    /// The introduction, and a line for each task.
    pub(crate) fn overview(&self) -> String {
        if self.page.rows.is_none() {
            return self.full_text();
        }
        let rest = self.page.paint.dim("… `task all` shows the rest.");
        let message =
            "`task TASK` shows one with its docs, `hint` and `solution` help, `check` grades.";
        fit(
            vec![
                Part::fixed(self.heading()),
                Part::flexible(self.intro(), rest),
                Part::fixed(self.table()),
                Part::fixed(self.page.paint.dim(&self.page.text("", message))),
            ],
            self.page,
        )
    }

    /// The whole assignment and the available commands, never truncated.
    pub(crate) fn full_text(&self) -> String {
        format!("{}\n{}\n", self.assignment(), self.command_hints())
    }

    /// The whole assignment, without the list of commands.
    pub(crate) fn assignment(&self) -> String {
        let mut parts = vec![Part::fixed(self.heading()), Part::fixed(self.intro())];
        let tasks = self.lab.tasks.iter().map(|task| self.task_with_docs(task));
        parts.extend(tasks.map(Part::fixed));
        fit(parts, self.page.unlimited())
    }

    /// One task in full, with its links. Each has a line of its own, so that it can be opened.
    pub(crate) fn task_with_docs(&self, task: &TaskView) -> String {
        self.task(task) + &super::exam::links(&task.docs, self.page)
    }

    /// One task's heading and text.
    pub(crate) fn task(&self, task: &TaskView) -> String {
        let paint = self.page.paint;
        let number = self.lab.tasks.iter().position(|one| one.id == task.id);
        let noun = if task.points == 1 { "point" } else { "points" };
        // Don't name a node if the task spans several.
        let place = match task.spans_nodes {
            true => String::new(),
            false => format!(", on {}", task.node),
        };
        format!(
            "{} {}\n{}\n",
            paint.bold(&format!("{}. {}", number.unwrap_or(0) + 1, task.id)),
            paint.dim(&format!("({} {noun}{place})", task.points)),
            self.page.text("   ", &task.text)
        )
    }

    fn intro(&self) -> String {
        self.page.text("", &self.lab.intro)
    }

    /// The title, the points and the time left.
    fn heading(&self) -> String {
        let paint = self.page.paint;
        let time = time_left(self.lab, self.progress.worked);
        let about = match self.lab.is_drill {
            true => time,
            false => format!("{} points, {time}", self.lab.points()),
        };
        let wide = self.lab.title.width() + 2 + about.width();
        let gap = match self.page.columns {
            Some(columns) if columns < wide => "\n",
            _ => "  ",
        };
        format!("{}{gap}{}", paint.bold(&self.lab.title), paint.dim(&about))
    }

    /// The tasks that were unsolved at the last check.
    fn unsolved_tasks(&self) -> impl Iterator<Item = &TaskView> {
        let tasks = self.lab.tasks.iter();
        tasks.filter(|task| !self.progress.solved_after.contains_key(&task.id))
    }

    /// A line about the progress made in an earlier run; empty if no task is solved.
    fn earlier_progress(&self) -> String {
        let all = self.lab.tasks.len();
        let solved = all - self.unsolved_tasks().count();
        if solved == 0 {
            return String::new();
        }
        let (earned, points) = (points(self.progress.earned_hundredths), self.lab.points());
        format!("\nSo far: {solved} of {all} tasks solved, {earned} of {points} points.")
    }

    /// A line that names the unsolved tasks after the first; empty if there are none.
    fn next_tasks(&self) -> String {
        let names = self.unsolved_tasks().skip(1);
        let names: Vec<String> = names.map(|task| format!("`{}`", task.id)).collect();
        match names.is_empty() {
            true => String::new(),
            false => {
                self.page
                    .wrap_hanging("Then: ", "      ", &names.join(", "))
                    + "\n"
            }
        }
    }

    /// What to type next.
    fn command_hints(&self) -> String {
        let message = match self.lab.is_drill {
            true => {
                "`check` grades, `hint` and `solution` help, `next` or `skip` go on, `exit` ends."
            }
            false => {
                "`task` lists tasks, `hint` and `solution` help, `check` grades, `exit` leaves."
            }
        };
        self.page.paint.dim(&self.page.text("", message))
    }

    /// One line per task.
    fn table(&self) -> String {
        let tasks = &self.lab.tasks;
        let names = tasks.iter().map(|task| task.id.len());
        let width = names.max().unwrap_or(0);
        let any = tasks
            .iter()
            .any(|task| self.progress.solved_after.contains_key(&task.id));
        let mut text = String::new();
        for (at, task) in tasks.iter().enumerate() {
            let noun = if task.points == 1 { "point" } else { "points" };
            let state = match (any, self.progress.solved_after.contains_key(&task.id)) {
                (false, _) => "",
                (true, true) => "solved  ",
                (true, false) => "        ",
            };
            let line = format!(
                "{:>2}  {:<width$}  {:>3} {noun:<6}  {state}",
                at + 1,
                task.id,
                task.points
            );
            let left = self.page.columns.unwrap_or(80);
            let left = left.saturating_sub(line.width());
            let gist = self.page.paint.dim(&excerpt(&task.text, left));
            let _ = writeln!(text, "{}", format!("{line}{gist}").trim_end());
        }
        text
    }
}

/// How much of the lab's suggested time is left.
pub(crate) fn time_left(lab: &LabView, worked: Duration) -> String {
    if lab.is_drill {
        return match worked.as_secs() {
            ..5 => format!("par {}:00", lab.minutes),
            _ => format!(
                "{} so far, par {}:00",
                minutes_and_seconds(worked),
                lab.minutes
            ),
        };
    }
    let worked = worked.as_secs() / 60;
    match u64::from(lab.minutes) {
        planned if worked == 0 => format!("about {planned} minutes"),
        planned if worked < planned => {
            format!("about {} of {planned} minutes left", planned - worked)
        }
        planned => format!("{worked} minutes so far (target: {planned})"),
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use engine::course::catalog::SearchPath;

    use super::*;
    use crate::{fit::rows, paint::Paint};

    fn labs() -> Vec<LabView> {
        let labs_dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs");
        let dirs = SearchPath::new([labs_dir]).labs().into_iter();
        // Several seeds, to get both long and short values.
        let load = |dir: PathBuf| {
            [1, 2, 3].map(|seed| LabView::new(&grade::load(&dir, seed).expect("a lab")))
        };
        dirs.flat_map(load).collect()
    }

    fn page(columns: usize, rows: usize) -> Page {
        Page {
            paint: Paint { on: false },
            columns: Some(columns),
            rows: Some(rows),
        }
    }

    /// Panics if `text` doesn't fit above the prompt, or has a long line that could be wrapped.
    #[track_caller]
    fn expect_in_view(what: &str, text: &str, page: Page) {
        let taken: usize = text.lines().map(|line| rows(line, page)).sum();
        assert!(Some(taken) < page.rows, "{what}: {taken} rows\n{text}");
        let columns = page.columns.expect("a width");
        let mut words = text.lines().filter(|line| line.contains(' '));
        let wide = words.find(|line| line.chars().count() > columns);
        assert_eq!(wide, None, "{what}\n{text}");
    }

    #[test]
    fn every_labs_opening_screen_fits_the_terminal() {
        let all = labs();
        assert!(all.len() > 60);
        for lab in &all {
            let asked = |page| LabScreen {
                lab,
                progress: Progress::default(),
                page,
            };
            let name = lab.id.to_string();
            let page = page(80, 24);
            let (opening, overview) = (asked(page).opening_screen(), asked(page).overview());
            expect_in_view(&name, &opening, page);
            expect_in_view(&name, &overview, page);
            // The first task is shown in full, along with what to type next.
            let first = &lab.tasks[0];
            assert!(
                opening.contains(asked(page).task(first).trim_end()),
                "{opening}"
            );
            let (time, command) = match lab.is_drill {
                true => (format!("par {}:00", lab.minutes), "`check"),
                false => (format!("about {} minutes", lab.minutes), "`task"),
            };
            for text in [&opening, &overview] {
                assert!(text.contains(&time) && text.contains(command), "{text}");
            }
            for task in &lab.tasks {
                assert!(overview.contains(&format!("  {} ", task.id)), "{overview}");
            }
            // Without a terminal, everything is shown.
            let whole = asked(page.unlimited()).opening_screen();
            assert!(
                lab.tasks
                    .iter()
                    .all(|task| whole.contains(&asked(page).task(task)))
            );
        }
    }

    #[test]
    fn a_long_first_task_is_truncated_with_a_notice() {
        let mut lab = labs().remove(0);
        lab.tasks[0].text = "One more line of words.\n\n".repeat(30);
        let asked = LabScreen {
            lab: &lab,
            progress: Progress::default(),
            page: page(80, 24),
        };
        let opening = asked.opening_screen();
        expect_in_view("long", &opening, asked.page);
        let pointer = format!("… `task {}` shows the rest.", lab.tasks[0].id);
        assert!(opening.contains(&pointer), "{opening}");
    }

    #[test]
    fn a_resumed_lab_shows_the_first_unsolved_task() {
        let labs = labs();
        let lab = labs.iter().find(|lab| lab.id == "ha-restore").expect("it");
        let asked = LabScreen {
            lab,
            progress: Progress {
                solved_after: [("restore".to_owned(), Duration::ZERO)].into(),
                earned_hundredths: 400,
                ..Progress::default()
            },
            page: page(80, 24),
        };
        let opening = asked.opening_screen();
        expect_in_view("ha-restore", &opening, asked.page);
        for words in [
            "\nSo far: 1 of 3 tasks solved, 4 of 10 points.\n",
            "\n2. run ",
            "\nThen: `outcome`\n",
        ] {
            assert!(opening.contains(words), "{words:?}: {opening}");
        }
        assert!(!opening.contains("1. restore"), "{opening}");
    }

    #[test]
    fn the_time_left_is_shown_in_minutes() {
        let lab = labs().remove(0);
        let planned = lab.minutes;
        for (seconds, text) in [
            (59, format!("about {planned} minutes")),
            (
                60,
                format!("about {} of {planned} minutes left", planned - 1),
            ),
            (
                u64::from(planned) * 60,
                format!("{planned} minutes so far (target: {planned})"),
            ),
        ] {
            assert_eq!(time_left(&lab, Duration::from_secs(seconds)), text);
        }
    }

    #[test]
    fn tasks_of_several_nodes_name_none() {
        let labs = labs();
        let lab = labs.iter().find(|lab| lab.id == "ha-restore").expect("it");
        let asked = LabScreen {
            lab,
            progress: Progress::default(),
            page: page(80, 24).unlimited(),
        };
        let task = lab.tasks.iter().find(|task| task.spans_nodes).expect("one");
        assert!(!asked.task(task).contains(", on controlplane)"));
    }
}
