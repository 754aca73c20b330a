//! `list`: shows all labs and exams with their state and best result.

use std::path::Path;

use grade::verdict::points;
use lab_format::{
    Order,
    progress::{self, Best, Kind},
    session::{Grade, Session},
};
use serde::Serialize;

use crate::{
    args::{Format, List},
    error::{Error, status},
    find,
    page::Page,
    sitting::{self, Sitting},
    stage,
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
}

pub fn run(args: &List) -> Result<u8, Error> {
    let rows = rows()?;
    if args.format == Format::Json {
        let text = serde_json::to_string_pretty(&rows)
            .map_err(|error| Error::Failed(error.to_string()))?;
        println!("{text}");
        return Ok(status::DONE);
    }
    // List the labs even if `order.toml` is invalid.
    let order = find::order().unwrap_or_else(|error| {
        error.show();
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
    let states = rows.iter().map(|row| row.shown().len()).max();
    let states = states.unwrap_or(0).max(5);
    let line = |name: &str, minutes: &str, state: &str, title: &str| {
        let before = format!("{name:<width$}  {minutes:<7}  {state:<states$}  ");
        let line = page.hang(&before, &" ".repeat(before.len()), title);
        format!("{}\n", line.trim_end())
    };
    let print = |row: &Row| {
        let minutes = row.minutes.map_or(String::new(), |all| all.to_string());
        line(&row.lab, &minutes, &row.shown(), &row.title)
    };
    let mut left: Vec<&Row> = rows.iter().filter(|row| row.kind == LAB).collect();
    let mut text = line("LAB", "MINUTES", "STATE", "TITLE");
    for group in &order.groups {
        let found: Vec<usize> = group
            .labs
            .iter()
            .filter_map(|lab| left.iter().position(|row| row.lab == *lab))
            .collect();
        if !found.is_empty() {
            let heading = page.paint.bold(&capital(&group.about));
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

fn capital(text: &str) -> String {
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
    pub fn shown(&self) -> String {
        let best = self
            .best
            .as_ref()
            .map_or(String::new(), |best| match self.kind == EXAM {
                true if best.solved => format!("passed, {} %", points(best.earned_hundredths)),
                true => format!("{} %", points(best.earned_hundredths)),
                false => result(best),
            });
        let says_more = self.kind == LAB && self.state == "interrupted" && !best.is_empty();
        let state = if says_more { "" } else { self.state };
        let lack = if self.has_users { "" } else { "needs uidmap" };
        let parts = [best.as_str(), state, lack].into_iter();
        let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
        parts.join(", ")
    }
}

/// Whether the lab in `dir` requires users other than root; false if it is invalid.
fn needs_users(dir: &Path) -> bool {
    grade::load(dir, 0).is_ok_and(|lab| lab.cluster.users)
}

/// One row per exam pack.
fn exams(maps_users: bool) -> Result<Vec<Row>, Error> {
    let home = stage::home()?;
    let mut rows = Vec::new();
    for file in find::all_packs() {
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        let loaded = grade::load_pack(&file).ok();
        let room = sitting::room(&home, &name);
        let sitting = Sitting::load(&room).ok().flatten();
        rows.push(Row {
            kind: EXAM,
            title: loaded
                .as_ref()
                .map_or("(errors in the pack)".into(), |pack| pack.title.clone()),
            minutes: loaded.as_ref().map(|pack| pack.minutes),
            points: None,
            state: match &sitting {
                _ if room.is_running() => "running",
                Some(_) => "interrupted",
                None => "",
            },
            has_users: maps_users
                || loaded.is_none_or(|pack| !pack.items.iter().any(|item| needs_users(&item.dir))),
            started_at: sitting.as_ref().map(|sitting| sitting.started_at.clone()),
            seed: sitting.map(|sitting| sitting.seed),
            grade: None,
            best: progress::best(&home, Kind::Exam, &name),
            lab: name.into_owned(),
        });
    }
    Ok(rows)
}

/// One row per lab and exam, including sessions of labs outside the search path.
///
/// # Errors
/// The sessions can't be listed.
pub fn rows() -> Result<Vec<Row>, Error> {
    let mut rows = Vec::new();
    let maps_users = sandbox::maps_users();
    for dir in find::all() {
        // Invalid labs are listed too; `start` shows their errors.
        let name = dir
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        let loaded = grade::load(&dir, 0).ok();
        rows.push(Row {
            kind: LAB,
            title: loaded
                .as_ref()
                .map_or("(errors in lab.toml)".into(), |l| l.title.clone()),
            minutes: loaded.as_ref().map(|lab| lab.minutes),
            points: loaded.as_ref().map(lab_format::Lab::points),
            has_users: maps_users || loaded.is_none_or(|lab| !lab.cluster.users),
            lab: name,
            state: "",
            started_at: None,
            seed: None,
            grade: None,
            best: None,
        });
    }
    let home = stage::home()?;
    for session in Session::all(&home)? {
        let running = session.is_running();
        let record = session.load().ok();
        let at = rows
            .iter()
            .position(|row| row.lab == session.name)
            .unwrap_or_else(|| {
                rows.push(Row {
                    kind: LAB,
                    lab: session.name.clone(),
                    title: record
                        .as_ref()
                        .map_or("(damaged)".into(), |record| record.title.clone()),
                    minutes: None,
                    points: None,
                    state: "",
                    has_users: true,
                    started_at: None,
                    seed: None,
                    grade: None,
                    best: None,
                });
                rows.len() - 1
            });
        let row = &mut rows[at];
        row.state = if running { "running" } else { "interrupted" };
        row.started_at = record.as_ref().map(|record| record.started_at.clone());
        row.seed = record.as_ref().map(|record| record.seed);
        row.grade = record.and_then(|record| record.grade);
    }
    let best = progress::all(&home, Kind::Lab);
    for row in &mut rows {
        row.best = best.get(&row.lab).cloned();
    }
    rows.extend(exams(maps_users)?);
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
        }
    }

    #[test]
    fn labs_stand_in_their_order_and_say_what_they_came_to() {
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
            labs: labs.iter().map(|&lab| lab.into()).collect(),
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
