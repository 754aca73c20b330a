//! `list`: shows all labs and exams with their state and best result.

use std::{ffi::OsStr, path::Path};

use engine::{
    exam::ExamState,
    host,
    progress::{self, Attempt, Best, History, Kind},
    session::{Grade, Session},
};
use grade::verdict::{escape_controls, points};
use lab_format::{Name, Order, Summaries, Summary};
use serde::Serialize;

use crate::{
    args::{Format, List},
    error::{self, Error, status},
    find,
    page::Page,
};

#[derive(Debug, Serialize)]
pub struct Row {
    /// `lab` or `exam`.
    pub kind: &'static str,
    /// The name of the lab or of the exam.
    pub lab: String,
    pub title: String,
    pub minutes: Option<u32>,
    pub points: Option<u32>,
    /// `running`, `interrupted`, or empty.
    pub state: &'static str,
    /// Whether this machine can map all users that the lab or exam requires.
    pub has_users: bool,
    pub started_at: Option<String>,
    pub seed: Option<u64>,
    /// The latest grade, if the run still exists.
    pub grade: Option<Grade>,
    /// The best result so far; `None` if it was never graded.
    pub best: Option<Best>,
    /// Every run that was graded, oldest first.
    pub attempts: Vec<Attempt>,
}

pub fn run(args: &List) -> Result<u8, Error> {
    let rows = rows()?;
    if args.format == Format::Json {
        print!("{}", crate::render::json(&rows)?);
        return Ok(status::DONE);
    }
    // List the labs even if `order.toml` is invalid.
    let order = find::order().unwrap_or_else(|error| {
        error::show(&error);
        Order::default()
    });
    print!("{}", table(&rows, &order, Page::for_stdout()));
    Ok(status::DONE)
}

pub const LAB: &str = "lab";
pub const EXAM: &str = "exam";

/// Lists the labs by group, then ungrouped labs, then exams.
fn table(rows: &[Row], order: &Order, page: Page) -> String {
    let width = rows.iter().map(|row| row.lab.len()).max();
    let width = width.unwrap_or(0).max(4);
    let states = rows.iter().map(|row| row.state_text().len()).max();
    let states = states.unwrap_or(0).max(5);
    let line = |name: &str, minutes: &str, state: &str, title: &str| {
        let before = format!("{name:<width$}  {minutes:<7}  {state:<states$}  ");
        let line = page.wrap_hanging(&before, &" ".repeat(before.len()), title);
        format!("{}\n", line.trim_end())
    };
    let print = |row: &Row| {
        let minutes = row.minutes.map_or(String::new(), |all| all.to_string());
        line(&row.lab, &minutes, &row.state_text(), &row.title)
    };
    let mut left: Vec<&Row> = rows.iter().filter(|row| row.kind == LAB).collect();
    let mut text = line("LAB", "MINUTES", "STATE", "TITLE");
    for group in &order.groups {
        let found: Vec<usize> = group
            .labs
            .iter()
            .filter_map(|lab| left.iter().position(|row| *lab == *row.lab))
            .collect();
        if !found.is_empty() {
            let heading = page.paint.bold(&capitalize(&group.about));
            text += &format!("\n{heading}\n");
            for at in &found {
                text += &print(left[*at]);
            }
            let taken: Vec<String> = found.iter().map(|at| left[*at].lab.clone()).collect();
            left.retain(|row| !taken.contains(&row.lab));
        }
    }
    if !left.is_empty() && left.len() < rows.iter().filter(|row| row.kind == LAB).count() {
        text += &format!("\n{}\n", page.paint.bold("Others"));
    }
    text.extend(left.into_iter().map(print));
    let mut exams = rows.iter().filter(|row| row.kind == EXAM).peekable();
    if exams.peek().is_some() {
        text.push('\n');
        text += &line("EXAM", "MINUTES", "STATE", "TITLE");
    }
    text.extend(exams.map(print));
    text
}

fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or(String::new(), |first| {
        first.to_uppercase().chain(letters).collect()
    })
}

/// Formats a result as `solved` or `4.4 of 10`; empty for zero points.
pub fn result(best: &Best) -> String {
    match (best.solved, best.earned_hundredths) {
        (true, _) => "solved".into(),
        (false, 0) => String::new(),
        (false, earned) => format!("{} of {}", points(earned), best.points),
    }
}

impl Row {
    /// The text of the STATE column. For a lab, a result replaces `interrupted`.
    pub fn state_text(&self) -> String {
        let best = self
            .best
            .as_ref()
            .map_or(String::new(), |best| match self.kind == EXAM {
                true if best.solved => format!("passed, {} %", points(best.earned_hundredths)),
                true => format!("{} %", points(best.earned_hundredths)),
                false => result(best),
            });
        let best = self.with_help(best);
        let says_more = self.kind == LAB && self.state == "interrupted" && !best.is_empty();
        let state = if says_more { "" } else { self.state };
        let lack = if self.has_users { "" } else { "needs uidmap" };
        let parts = [best.as_str(), state, lack].into_iter();
        let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
        parts.join(", ")
    }

    /// Adds to `best` that `solution` was used, until the lab is solved without it.
    fn with_help(&self, best: String) -> String {
        let mut helped = self.attempts.iter().filter(|one| !one.helped.is_empty());
        if helped.clone().next().is_none() || self.best.as_ref().is_some_and(|best| best.solved) {
            return best;
        }
        match (helped.any(|one| one.result.solved), best.is_empty()) {
            (true, _) => "solved with help".into(),
            (false, true) => "helped".into(),
            (false, false) => format!("{best}, helped"),
        }
    }
}

impl Row {
    /// The row of a lab or an exam that was never started. `summary` is `None` if it is unreadable.
    fn new(kind: &'static str, name: &OsStr, summary: Option<&Summary>) -> Self {
        let unreadable = match kind {
            LAB => "(errors in lab.toml)",
            _ => "(errors in the pack)",
        };
        Self {
            kind,
            lab: escape_controls(name.to_string_lossy()),
            title: summary.map_or(unreadable.into(), |one| one.title.clone()),
            minutes: summary.map(|one| one.minutes),
            points: summary.filter(|_| kind == LAB).map(|one| one.points),
            state: "",
            has_users: true,
            started_at: None,
            seed: None,
            grade: None,
            best: None,
            attempts: Vec::new(),
        }
    }

    fn with_history(self, history: Option<History>) -> Self {
        let Some(History { best, attempts }) = history else {
            return self;
        };
        Self {
            best: Some(best),
            attempts,
            ..self
        }
    }
}

/// The row of the exam pack in `file`.
fn exam(home: &Path, file: &Path, summary: Option<&Summary>, maps_users: bool) -> Row {
    let mut row = Row::new(EXAM, file.file_stem().unwrap_or_default(), summary);
    row.has_users = maps_users || summary.is_none_or(|pack| !pack.users);
    let Ok(name) = Name::from_file_stem(file) else {
        return row;
    };
    let room = Session::for_exam(home, &name);
    let state = ExamState::load(&room).ok().flatten();
    row.state = match &state {
        _ if room.is_running() => "running",
        Some(_) => "interrupted",
        None => "",
    };
    row.seed = state.as_ref().map(|state| state.seed);
    row.started_at = state.map(|state| state.started_at);
    row.with_history(progress::history(home, Kind::Exam, file))
}

/// One row per lab and exam, including sessions of labs outside the search path.
///
/// # Errors
/// The sessions can't be listed.
pub fn rows() -> Result<Vec<Row>, Error> {
    let mut rows = Vec::new();
    let (home, maps_users) = (host::home()?, sandbox::maps_users());
    let mut summaries = Summaries::default();
    for dir in find::all() {
        // Invalid labs are listed too; `start` shows their errors.
        let summary = summaries.lab(&dir);
        let row = Row::new(LAB, dir.file_name().unwrap_or_default(), summary.as_ref());
        let has_users = maps_users || summary.is_none_or(|lab| !lab.users);
        let history = progress::history(&home, Kind::Lab, &dir);
        rows.push(Row {
            has_users,
            ..row.with_history(history)
        });
    }
    for session in Session::all(&home)? {
        let record = session.load().ok();
        let known = rows.iter().position(|row| session.name == *row.lab);
        let at = known.unwrap_or_else(|| {
            let title = record.as_ref().map_or("(damaged)", |record| &record.title);
            let row = Row::new(LAB, OsStr::new(session.name.as_str()), None);
            let title = escape_controls(title);
            let source = record.as_ref().map(|record| &record.lab_dir);
            let history = source.and_then(|source| progress::history(&home, Kind::Lab, source));
            rows.push(Row {
                title,
                ..row.with_history(history)
            });
            rows.len() - 1
        });
        let row = &mut rows[at];
        row.state = match session.is_running() {
            true => "running",
            false => "interrupted",
        };
        row.started_at = record.as_ref().map(|record| record.started_at.clone());
        row.seed = record.as_ref().map(|record| record.seed);
        row.grade = record.and_then(|record| record.grade);
    }
    for path in progress::damaged(&home) {
        eprintln!("kubedrill: ignoring the damaged result {}", path.display());
    }
    for file in find::all_packs() {
        rows.push(exam(
            &home,
            &file,
            summaries.pack(&file).as_ref(),
            maps_users,
        ));
    }
    if summaries.is_exhausted() {
        eprintln!(
            "kubedrill: there are too many labs to read them all; the rest are listed with errors"
        );
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use lab_format::order::Group;

    use super::*;
    use crate::paint::Paint;

    fn row(kind: &'static str, lab: &str, state: &'static str, best: Option<Best>) -> Row {
        Row {
            kind,
            lab: lab.into(),
            title: format!("Lab {lab}"),
            minutes: Some(7),
            points: None,
            state,
            has_users: true,
            started_at: None,
            seed: None,
            grade: None,
            best,
            attempts: Vec::new(),
        }
    }

    #[test]
    fn labs_are_listed_in_order_with_their_results() {
        let best = |earned_hundredths, solved| {
            Some(Best {
                points: 10,
                earned_hundredths,
                solved,
                at: String::new(),
            })
        };
        let rows = [
            row(LAB, "a", "interrupted", best(440, false)),
            // Its run is gone.
            row(LAB, "b", "", best(900, true)),
            row(LAB, "c", "running", best(900, true)),
            row(LAB, "mine", "interrupted", best(0, false)),
            row(EXAM, "x", "interrupted", best(7200, true)),
            Row {
                has_users: false,
                ..row(EXAM, "y", "", None)
            },
        ];
        let group = |about: &str, labs: &[&str]| Group {
            about: about.into(),
            labs: labs.iter().map(|lab| lab.parse().unwrap()).collect(),
        };
        let order = Order {
            groups: vec![
                group("the first", &["b"]),
                group("none", &["gone"]),
                group("more", &["c", "a"]),
            ],
        };
        let page = Page {
            paint: Paint { on: false },
            columns: None,
            rows: None,
        };
        let shown = table(&rows, &order, page);
        let squeezed: Vec<String> = shown
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "))
            .collect();
        let expected = [
            "LAB MINUTES STATE TITLE",
            "",
            "The first",
            "b 7 solved Lab b",
            "",
            "More",
            "c 7 solved, running Lab c",
            "a 7 4.4 of 10 Lab a",
            "",
            "Others",
            "mine 7 interrupted Lab mine",
            "",
            "EXAM MINUTES STATE TITLE",
            "x 7 passed, 72 %, interrupted Lab x",
            "y 7 needs uidmap Lab y",
        ];
        assert_eq!(squeezed, expected);
    }
}
