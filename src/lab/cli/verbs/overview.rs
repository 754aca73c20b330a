//! `kubedrill` without a command: shows the student's progress and what to do next.

use std::{cmp::Reverse, time::Duration};

use engine::exam::minutes;
use grade::verdict::points;
use lab_format::Order;
use serde::Serialize;

use super::{
    list::{EXAM, LAB, Row, rows},
    start::ago,
};
use crate::{
    args::Format,
    error::{Error, status},
    find,
    fit::{Part, excerpt, fit},
    page::Page,
};

/// The totals for a group of labs.
#[derive(Debug, Default, Serialize)]
struct Totals {
    about: String,
    labs: usize,
    solved: usize,
    points: u32,
    /// The sum of each lab's best score, in hundredths of a point.
    earned_hundredths: u32,
}

impl Totals {
    fn from_rows<'a>(about: &str, rows: impl Iterator<Item = &'a Row>) -> Self {
        let mut tally = Self {
            about: about.to_owned(),
            ..Self::default()
        };
        for row in rows {
            tally.labs += 1;
            tally.points = tally.points.saturating_add(row.points.unwrap_or(0));
            if let Some(best) = &row.best {
                tally.solved += usize::from(best.solved);
                tally.earned_hundredths = tally
                    .earned_hundredths
                    .saturating_add(best.earned_hundredths);
            }
        }
        tally
    }
}

/// The suggested next step.
#[derive(Debug, Serialize)]
struct NextStep {
    /// The command to type; empty if nothing is left to do.
    command: String,
    why: String,
}

#[derive(Debug, Serialize)]
struct Overview {
    all: Totals,
    groups: Vec<Totals>,
    /// Running labs and exams.
    running: Vec<String>,
    /// Labs and exams that can be resumed.
    interrupted: Vec<String>,
    next: NextStep,
}

pub fn run(format: Format) -> Result<u8, Error> {
    let rows = rows()?;
    // Ignore an invalid `order.toml`; `list` reports it.
    let order = find::order().unwrap_or_default();
    let overview = overview(&rows, &order);
    match format {
        Format::Json => print!("{}", crate::render::json(&overview)?),
        Format::Text => print!("{}", render_text(&overview, &rows, Page::for_stdout())),
    }
    Ok(status::DONE)
}

fn overview(rows: &[Row], order: &Order) -> Overview {
    let labs = || rows.iter().filter(|row| row.kind == LAB);
    // Several directories may define the same groups. Count each lab once.
    let mut left: Vec<&Row> = labs().collect();
    let mut groups = Vec::new();
    for group in &order.groups {
        let (inside, others) = left
            .into_iter()
            .partition(|row| group.labs.iter().any(|lab| *lab == *row.lab));
        left = others;
        let inside: Vec<&Row> = inside;
        groups.push(Totals::from_rows(&group.about, inside.into_iter()));
    }
    groups.push(Totals::from_rows("others", left.into_iter()));
    groups.retain(|group| group.labs > 0);
    let named = |state: &str| {
        let rows = rows.iter().filter(|row| row.state == state);
        rows.map(|row| row.lab.clone()).collect()
    };
    Overview {
        all: Totals::from_rows("all", labs()),
        groups,
        running: named("running"),
        interrupted: named("interrupted"),
        next: next(rows, order),
    }
}

fn is_solved(row: &Row) -> bool {
    row.best.as_ref().is_some_and(|best| best.solved)
}

/// Suggests an unfinished exam, a running lab, an interrupted one or a new one, in this order.
fn next(rows: &[Row], order: &Order) -> NextStep {
    let about = |row: &Row| match row.minutes {
        Some(minutes) => format!("{}, about {minutes} minutes", row.title),
        None => row.title.clone(),
    };
    let in_state = |kind, state| {
        let mut rows = rows.iter();
        rows.find(|row| row.kind == kind && row.state == state)
    };
    let exam = in_state(EXAM, "running");
    // An interrupted exam comes first because its clock is running.
    if let (None, Some(row)) = (exam, in_state(EXAM, "interrupted")) {
        return NextStep {
            command: format!("kubedrill exam {}", row.lab),
            why: format!("Continues the exam: {}", exam_time_left(row)),
        };
    }
    if let Some(row) = exam.or_else(|| in_state(LAB, "running")) {
        let which = match row.kind == LAB {
            true => format!(" --lab {}", row.lab),
            false => String::new(),
        };
        return NextStep {
            command: format!("kubedrill shell{which}"),
            why: format!("Opens another shell in {}, which is running", row.lab),
        };
    }
    let is_left = |row: &&Row| row.kind == LAB && row.state == "interrupted" && !is_solved(row);
    let left = rows.iter().filter(is_left);
    if let Some(row) = left.max_by_key(|row| &row.started_at) {
        return NextStep {
            command: format!("kubedrill start {}", row.lab),
            why: format!("Continues where you left off: {}", about(row)),
        };
    }
    let labs = order.groups.iter().flat_map(|group| &group.labs);
    let mut labs = labs.filter_map(|name| {
        let mut rows = rows.iter();
        rows.find(|row| row.kind == LAB && *name == *row.lab)
    });
    let mut others = rows.iter().filter(|row| row.kind == LAB);
    let is_open = |row: &&Row| !is_solved(row) && row.has_users;
    if let Some(row) = labs.find(is_open).or_else(|| others.find(is_open)) {
        return NextStep {
            command: format!("kubedrill start {}", row.lab),
            why: about(row),
        };
    }
    let mut exams = rows.iter().filter(|row| row.kind == EXAM);
    match exams.find(is_open) {
        Some(row) => NextStep {
            command: format!("kubedrill exam {}", row.lab),
            why: about(row),
        },
        None if rows.iter().any(|row| !is_solved(row)) => NextStep {
            command: "kubedrill doctor".into(),
            why: "Shows what this machine needs for the remaining labs".into(),
        },
        None => NextStep {
            command: String::new(),
            why: "You have solved everything. `kubedrill start LAB --again` repeats a lab with \
                 new values."
                .into(),
        },
    }
}

/// Describes the time left in an interrupted exam.
fn exam_time_left(row: &Row) -> String {
    let begun = row
        .started_at
        .as_deref()
        .and_then(|at| at.parse::<jiff::Timestamp>().ok());
    let passed = begun.map(|begun| jiff::Timestamp::now().duration_since(begun));
    let passed = passed.and_then(|passed| Duration::try_from(passed).ok());
    let all = Duration::from_secs(u64::from(row.minutes.unwrap_or(0)) * 60);
    match all.checked_sub(passed.unwrap_or_default()) {
        Some(left) if !left.is_zero() => {
            format!("{} left, the clock is running", minutes(left))
        }
        _ => "time is up, and your work so far will be graded".into(),
    }
}

/// How many unfinished labs and exams are listed individually.
const MAX_LISTED: usize = 3;

fn render_text(overview: &Overview, rows: &[Row], page: Page) -> String {
    let paint = page.paint;
    let all = &overview.all;
    let head = match all.solved {
        0 => format!("{} labs available, none solved yet.", all.labs),
        solved => format!(
            "{solved} of {} labs solved, {} of {} points.",
            all.labs,
            points(all.earned_hundredths),
            all.points
        ),
    };
    let width = overview
        .groups
        .iter()
        .map(|group| group.about.chars().count());
    let width = width.max().unwrap_or(0);
    let groups = overview.groups.iter().map(|group| {
        format!(
            "  {:<width$}  {:>2} of {:>2} solved  {:>5} of {:>3} points\n",
            group.about,
            group.solved,
            group.labs,
            points(group.earned_hundredths),
            group.points
        )
    });
    let exams = rows.iter().filter(|row| row.kind == EXAM);
    let exams = exams.map(|row| {
        let shown = row.state_text();
        let shown = if shown.is_empty() {
            "not taken yet"
        } else {
            &shown
        };
        format!("  exam {:<1$}  {shown}\n", row.lab, width.saturating_sub(5))
    });
    let next = match overview.next.command.as_str() {
        "" => page.wrap_hanging("", "", &overview.next.why),
        command => {
            let first = format!("Next: {}", paint.bold(&format!("`{command}`")));
            let why = page.wrap_hanging("      ", "      ", &format!("{}.", overview.next.why));
            format!("{first}\n{why}")
        }
    };
    let words = "`kubedrill list` shows all labs, `kubedrill --help` all commands.";
    let parts = vec![
        Part::fixed(paint.bold(&head)),
        Part::flexible(groups.collect::<String>(), "  …"),
        Part::flexible(exams.collect::<String>(), "  …"),
        Part::fixed(unfinished_lines(rows, page)),
        Part::fixed(next),
        Part::fixed(paint.dim(&page.wrap_hanging("", "", words))),
    ];
    fit(parts, page)
}

/// One line for each running or unfinished lab and exam.
fn unfinished_lines(rows: &[Row], page: Page) -> String {
    let is_open = |row: &&Row| match row.state {
        "interrupted" => row.kind == EXAM || !is_solved(row),
        state => !state.is_empty(),
    };
    let mut begun: Vec<&Row> = rows.iter().filter(is_open).collect();
    // Exams first, since their clocks are running; then running labs; then the newest.
    begun.sort_by_key(|row| Reverse((row.kind == EXAM, row.state, &row.started_at)));
    let mut text = String::new();
    for row in begun.iter().take(MAX_LISTED) {
        let since = row.started_at.as_deref().map_or(String::new(), ago);
        let line = match row.state {
            "interrupted" if row.kind == EXAM => {
                format!("Exam `{}`: {}.", row.lab, exam_time_left(row))
            }
            "running" if row.kind == EXAM => {
                format!("The exam `{}` is running, started {since}.", row.lab)
            }
            "running" => format!("{} is running, started {since}.", row.lab),
            _ => format!("{} is unfinished, started {since}.", row.lab),
        };
        text += &excerpt(&line, page.columns.unwrap_or(usize::MAX));
        text.push('\n');
    }
    if begun.len() > MAX_LISTED {
        text += &format!(
            "… and {} more; see `kubedrill list`.\n",
            begun.len() - MAX_LISTED
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use engine::progress::Best;
    use lab_format::order::Group;

    use super::*;
    use crate::paint::Paint;

    fn row(kind: &'static str, lab: &str, state: &'static str, solved: Option<bool>) -> Row {
        Row {
            kind,
            lab: lab.into(),
            title: format!("A lab about {lab} with a title that is rather long"),
            minutes: Some(15),
            points: (kind == LAB).then_some(10),
            state,
            has_users: true,
            started_at: (!state.is_empty()).then(|| jiff::Timestamp::now().to_string()),
            seed: None,
            grade: None,
            attempts: Vec::new(),
            best: solved.map(|solved| Best {
                points: 10,
                earned_hundredths: if solved { 1000 } else { 440 },
                solved,
                at: String::new(),
            }),
        }
    }

    fn order(labs: &[&str]) -> Order {
        let group = |lab: &&str| Group {
            about: format!("about {lab}"),
            labs: vec![lab.parse().unwrap()],
        };
        Order {
            groups: labs.iter().map(group).collect(),
        }
    }

    #[test]
    fn the_next_step_depends_on_unfinished_labs() {
        let lab = |name, state, solved| row(LAB, name, state, solved);
        let exam = |state, solved| row(EXAM, "x", state, solved);
        let without_users = |row| Row {
            has_users: false,
            ..row
        };
        for (rows, command) in [
            (
                vec![lab("b", "", None), lab("a", "", None)],
                "kubedrill start a",
            ),
            (
                vec![lab("b", "", None), lab("a", "", Some(true))],
                "kubedrill start b",
            ),
            (
                vec![lab("a", "", Some(false)), lab("b", "", None)],
                "kubedrill start a",
            ),
            (
                vec![lab("a", "", None), lab("b", "interrupted", None)],
                "kubedrill start b",
            ),
            (
                vec![lab("a", "", None), lab("b", "interrupted", Some(true))],
                "kubedrill start a",
            ),
            (
                vec![lab("a", "", None), lab("b", "running", None)],
                "kubedrill shell --lab b",
            ),
            (
                vec![lab("a", "interrupted", None), exam("interrupted", None)],
                "kubedrill exam x",
            ),
            (
                vec![lab("a", "running", None), exam("interrupted", None)],
                "kubedrill exam x",
            ),
            (
                vec![lab("a", "", Some(true)), exam("", None)],
                "kubedrill exam x",
            ),
            (vec![without_users(lab("a", "", None))], "kubedrill doctor"),
            (
                vec![without_users(lab("a", "", None)), lab("b", "", None)],
                "kubedrill start b",
            ),
            (
                vec![lab("mine", "", None), lab("a", "", Some(true))],
                "kubedrill start mine",
            ),
            (vec![lab("a", "", Some(true)), exam("", Some(true))], ""),
            (vec![], ""),
        ] {
            assert_eq!(
                next(&rows, &order(&["a", "b"])).command,
                command,
                "{rows:?}"
            );
        }
    }

    #[test]
    fn the_overview_fits_the_screen() {
        let names = ["one", "two", "three", "four", "five", "six", "seven"];
        let mut rows: Vec<Row> = names.iter().map(|name| row(LAB, name, "", None)).collect();
        rows.extend(
            names.map(|name| row(LAB, &format!("{name}-more"), "interrupted", Some(false))),
        );
        rows.extend(
            names.map(|name| row(EXAM, &format!("exam-{name}"), "interrupted", Some(true))),
        );
        rows[0].best = rows[7].best.clone();
        let page = Page {
            paint: Paint { on: false },
            columns: Some(80),
            rows: Some(24),
        };
        let text = render_text(&overview(&rows, &order(&names)), &rows, page);
        assert!(text.lines().count() < 24, "{text}");
        assert!(
            text.lines().all(|line| line.chars().count() <= 80),
            "{text}"
        );
        for words in [
            "14 labs available, none solved yet.",
            "Next: `kubedrill exam exam-one`",
        ] {
            assert!(text.contains(words), "{text}");
        }
        let whole = render_text(&overview(&rows, &order(&names)), &rows, page.unlimited());
        assert!(
            whole.contains("about seven") && whole.contains("others"),
            "{whole}"
        );
    }
}
