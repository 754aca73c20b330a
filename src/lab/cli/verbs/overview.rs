//! `kubedrill` without a command: shows the student's level in each domain and what to do next.

use std::cmp::Reverse;

use engine::{
    course::{
        catalog::{Catalog, Entry, Kind, State, Status},
        readiness::{DomainLevel, GOAL_PERCENT, Readiness},
    },
    exam::minutes,
};
use jiff::Timestamp;
use serde::Serialize;

use super::start::ago;
use crate::{
    args::Format,
    error::{Error, status},
    find,
    fit::{Part, excerpt, fit},
    page::Page,
};

/// How many unfinished labs and exams are listed individually.
const MAX_LISTED: usize = 3;
const BAR_COLUMNS: u32 = 10;

#[derive(Debug, Serialize)]
struct Count {
    all: usize,
    /// For exams: passed.
    solved: usize,
}

#[derive(Debug, Serialize)]
struct Overview<'a> {
    #[serde(flatten)]
    readiness: Readiness,
    labs: Count,
    drills: Count,
    exams: Count,
    /// Running labs and exams.
    running: Vec<&'a str>,
    /// Labs and exams that can be resumed.
    interrupted: Vec<&'a str>,
}

pub(crate) fn run(format: Format) -> Result<u8, Error> {
    // Ignore an invalid `order.toml`; `list` reports it.
    let catalog = find::catalog()?;
    let now = Timestamp::now();
    match format {
        Format::Json => print!("{}", crate::render::json(&overview(&catalog, now))?),
        Format::Text => print!("{}", render_text(&catalog, now, Page::for_stdout())),
    }
    Ok(status::DONE)
}

fn overview(catalog: &Catalog, now: Timestamp) -> Overview<'_> {
    let count = |kind| {
        let entries = catalog.of_kind(kind);
        Count {
            all: entries.clone().count(),
            solved: entries.filter(|one| one.status == Status::Solved).count(),
        }
    };
    let named = |state| {
        let entries = catalog.entries.iter().filter(|one| one.state == state);
        entries.map(|entry| entry.name.as_str()).collect()
    };
    Overview {
        readiness: Readiness::new(catalog, now),
        labs: count(Kind::Lab),
        drills: count(Kind::Drill),
        exams: count(Kind::Exam),
        running: named(State::Running),
        interrupted: named(State::Interrupted),
    }
}

fn render_text(catalog: &Catalog, now: Timestamp, page: Page) -> String {
    let (paint, overview) = (page.paint, overview(catalog, now));
    let wrap = |message: &str| page.wrap_hanging("", "", message);
    let Readiness { level, next, .. } = &overview.readiness;
    let head = format!(
        "{}\n{}",
        paint.bold(&format!("CKA readiness: {level} %")),
        paint.dim(&wrap(
            "From your recent results without hints or solutions. It is not a forecast."
        ))
    );
    let [labs, drills, exams] = [&overview.labs, &overview.drills, &overview.exams]
        .map(|count| format!("{} of {}", count.solved, count.all));
    let counts = format!("Solved: {labs} labs, {drills} drills. Passed: {exams} exams.");
    let next = match next.command.as_str() {
        "" => wrap(&format!("{}.", next.why)),
        command => {
            let why = page.wrap_hanging("      ", "      ", &format!("{}.", next.why));
            format!("Next: {}\n{why}", paint.bold(&format!("`{command}`")))
        }
    };
    let message = "`kubedrill list` shows all labs, `kubedrill --help` all commands.";
    let parts = vec![
        Part::fixed(head),
        Part::fixed(domain_table(&overview.readiness.domains, page)),
        Part::fixed(wrap(&counts)),
        Part::flexible(unfinished_lines(catalog, page), "…"),
        Part::fixed(next),
        Part::fixed(paint.dim(&wrap(message))),
    ];
    fit(parts, page)
}

fn domain_table(domains: &[DomainLevel], page: Page) -> String {
    let width = domains.iter().map(|one| one.title.len()).max().unwrap_or(0);
    let has_weakest = domains.iter().any(|domain| weakest(domain).is_some());
    let last = if has_weakest { "WEAKEST" } else { "" };
    let heading = format!("{:<width$}  WEIGHT  {:<16}  {last}", "DOMAIN", "LEVEL");
    let mut text = page.paint.dim(heading.trim_end()) + "\n";
    for domain in domains {
        let filled = domain.level * BAR_COLUMNS / 100;
        let bar = String::from_iter((0..BAR_COLUMNS).map(|at| if at < filled { '█' } else { '·' }));
        let bar = match domain.level >= GOAL_PERCENT {
            true => page.paint.green(&bar),
            false => bar,
        };
        let (title, weight, level) = (domain.title, domain.weight, domain.level);
        let room = page.columns.unwrap_or(usize::MAX);
        let room = room.saturating_sub(heading.len() - last.len());
        let weakest = excerpt(weakest(domain).unwrap_or_default(), room);
        text += format!("{title:<width$}  {weight:>4} %  {bar} {level:>3} %  {weakest}").trim_end();
        text.push('\n');
    }
    text
}

/// The title of the competency with the lowest level, unless all have the same.
fn weakest(domain: &DomainLevel) -> Option<&'static str> {
    let weakest = domain.competencies.iter().min_by_key(|one| one.level)?;
    let mut all = domain.competencies.iter();
    all.any(|one| one.level > weakest.level)
        .then_some(weakest.title)
}

/// One line for each running or unfinished lab and exam.
fn unfinished_lines(catalog: &Catalog, page: Page) -> String {
    let begun = catalog.entries.iter().filter(|one| one.is_unfinished());
    let mut begun: Vec<&Entry> = begun.collect();
    // Exams first, since their clocks are running; then running labs; then the newest.
    begun.sort_by_key(|one| Reverse((one.kind == Kind::Exam, one.state, &one.started_at)));
    let mut text = String::new();
    for entry in begun.iter().take(MAX_LISTED) {
        let since = entry.started_at.as_deref().map_or(String::new(), ago);
        let name = &entry.name;
        let line = match (entry.kind, entry.state, entry.time_left.map(minutes)) {
            (.., Some(left)) => format!("Exam `{name}`: {left} left, the clock is running."),
            (Kind::Exam, ..) => format!("Exam `{name}` has ended, and is not graded yet."),
            (_, State::Running, _) => format!("{name} is running, started {since}."),
            _ => format!("{name} is unfinished, started {since}."),
        };
        text += &excerpt(&line, page.columns.unwrap_or(usize::MAX));
        text.push('\n');
    }
    if begun.len() > MAX_LISTED {
        let more = begun.len() - MAX_LISTED;
        text += &format!("… and {more} more; see `kubedrill list --state started`.\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use std::{path::Path, time::Duration};

    use engine::course::{
        catalog::SearchPath,
        progress::{Attempt, Best},
    };

    use super::*;
    use crate::paint::Paint;

    #[test]
    fn the_overview_fits_the_screen() {
        let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../labs");
        let mut catalog = Catalog::without_results(&SearchPath::new([labs]));
        let now = Timestamp::now();
        for entry in &mut catalog.entries {
            entry.set_running(false);
            entry.started_at = Some(now.to_string());
            entry.time_left = (entry.kind == Kind::Exam).then_some(Duration::from_secs(600));
            if entry.trains("troubleshooting/services") {
                continue;
            }
            entry.attempts.push(Attempt {
                started_at: now.to_string(),
                seed: 1,
                worked_seconds: 600,
                helped: Vec::new(),
                hinted_hundredths: 0,
                competencies: Vec::new(),
                result: Best {
                    points: 1,
                    earned_hundredths: 100,
                    solved: true,
                    at: now.to_string(),
                },
            });
        }
        let page = Page {
            paint: Paint { on: false },
            columns: Some(80),
            rows: Some(24),
        };
        let text = render_text(&catalog, now, page);
        assert!(text.lines().count() < 24, "{text}");
        assert!(text.lines().all(|one| one.chars().count() <= 80), "{text}");
        for words in [
            "  broken Services\n",
            "Storage                     10 %  █",
            "the clock is running",
            " more; see `kubedrill list",
            "Next: `kubedrill exam ",
        ] {
            assert!(text.contains(words), "{words}: {text}");
        }
    }
}
