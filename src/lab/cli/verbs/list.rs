//! `list`: shows the labs, drills and exams with their state and best result.

use std::collections::BTreeSet;

use engine::course::{
    catalog::{Catalog, Domain, Entry, Filter, Kind, State, Status},
    progress::Best,
};
use grade::verdict::points;
use lab_format::Name;
use unicode_width::UnicodeWidthStr as _;

use crate::{
    args::{Format, List, ListState},
    error::{self, Error, status},
    find,
    fit::excerpt,
    page::Page,
};

/// A longer name pushes only its own line aside.
const MAX_NAME_COLUMNS: usize = 30;

pub(crate) fn run(args: &List) -> Result<u8, Error> {
    let mut catalog = find::catalog()?;
    // List the labs even if an `order.toml` is invalid.
    for error in catalog.order_errors.drain(..) {
        error::show(&error.into());
    }
    if let Some(track) = &args.track {
        keep_track(&mut catalog, track)?;
    }
    let (filter, all) = (filter(args), catalog.entries.len());
    catalog.entries.retain(|entry| filter.matches(entry));
    let page = Page::for_stdout();
    match args.format {
        Format::Json => print!("{}", crate::render::json(&catalog.entries)?),
        Format::Text if catalog.entries.is_empty() => {
            eprintln!("Nothing matches; `kubedrill list` shows everything.");
        }
        Format::Text => print!("{}", table(&catalog, page)),
    }
    if args.format == Format::Text && page.rows.is_some() && catalog.entries.len() == all {
        let message =
            "To see less, add a word, --track, --domain, --difficulty, --state or --kind.";
        println!("\n{}", page.paint.dim(&page.wrap_hanging("", "", message)));
    }
    Ok(status::DONE)
}

fn filter(args: &List) -> Filter {
    Filter {
        kind: args.kind,
        track: args.track.clone(),
        domain: args.domain,
        difficulty: args.difficulty,
        statuses: match args.state {
            None => Vec::new(),
            Some(ListState::New) => vec![Status::New],
            Some(ListState::Started) => vec![Status::Started],
            Some(ListState::Unsolved) => vec![Status::New, Status::Started],
            Some(ListState::Solved) => vec![Status::Solved],
        },
        words: args.words.clone(),
    }
}

/// Removes the other tracks, so that shared labs are listed in this one.
fn keep_track(catalog: &mut Catalog, wanted: &Name) -> Result<(), Error> {
    let ids = catalog.tracks.iter().filter_map(|one| one.id.as_deref());
    let ids = Vec::from_iter(ids).join(", ");
    catalog.tracks.retain(|one| one.id.as_ref() == Some(wanted));
    match catalog.tracks.is_empty() {
        true => Err(Error::Usage(format!(
            "there is no track `{wanted}`; choose from {ids}"
        ))),
        false => Ok(()),
    }
}

/// The entries under their headings: labs by group, other labs, drills by domain, and exams. Each
/// appears once.
fn sections(catalog: &Catalog) -> Vec<(String, Vec<&Entry>)> {
    let mut sections: Vec<(String, Vec<&Entry>)> = Vec::new();
    let mut listed = BTreeSet::new();
    for track in &catalog.tracks {
        for group in &track.groups {
            let names = group.labs.iter().filter(|one| listed.insert(one.as_str()));
            let heading = match &track.id {
                Some(id) => format!("Track {id}: {}", group.about),
                None => capitalize(&group.about),
            };
            sections.push((heading, names.filter_map(|one| catalog.lab(one)).collect()));
        }
    }
    let others = catalog.of_kind(Kind::Lab);
    let others = others.filter(|lab| !listed.contains(lab.name.as_str()));
    sections.push(("Others".into(), others.collect()));
    for domain in Domain::ALL.map(Some).into_iter().chain([None]) {
        let topic = domain.map_or("others", Domain::title).to_lowercase();
        let drills = catalog.of_kind(Kind::Drill);
        let drills = drills.filter(|drill| drill.domain == domain);
        sections.push((format!("Drills: {topic}"), drills.collect()));
    }
    sections.push(("Exams".into(), catalog.of_kind(Kind::Exam).collect()));
    sections.retain(|(_, entries)| !entries.is_empty());
    sections
}

/// One line per entry. The state, which few have, takes its room from the title.
fn table(catalog: &Catalog, page: Page) -> String {
    let width = catalog.entries.iter().map(|entry| entry.name.len()).max();
    let width = width.unwrap_or(0).clamp(4, MAX_NAME_COLUMNS);
    let mut text = format!("{:<width$}  MIN  LEVEL   TITLE\n", "NAME");
    for (heading, entries) in sections(catalog) {
        text += &format!("\n{}\n", page.paint.bold(&heading));
        for entry in entries {
            let minutes = entry.minutes.map_or(String::new(), |all| all.to_string());
            let level = entry.difficulty.map_or("", |one| one.name());
            let start = format!("{:<width$}  {minutes:>3}  {level:<6}  ", entry.name);
            let state = state_text(entry);
            let gap = if state.is_empty() { "" } else { "  " };
            let used = start.width() + state.width() + gap.len();
            let room = page.columns.unwrap_or(usize::MAX).saturating_sub(used);
            let state = match entry.status {
                _ if state.is_empty() => state,
                Status::Solved => page.paint.green(&state),
                Status::New | Status::Started => page.paint.yellow(&state),
            };
            text += format!("{start}{state}{gap}{}", excerpt(&entry.title, room)).trim_end();
            text.push('\n');
        }
    }
    text
}

fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or(String::new(), |first| {
        first.to_uppercase().chain(letters).collect()
    })
}

/// Formats a result as `solved` or `4.4 of 10`; empty for zero points.
pub(crate) fn result(best: &Best) -> String {
    match (best.solved, best.earned_hundredths) {
        (true, _) => "solved".into(),
        (false, 0) => String::new(),
        (false, earned) => format!("{} of {}", points(earned), best.points),
    }
}

/// The best result and the state of the run. For a lab, a result replaces `interrupted`.
fn state_text(entry: &Entry) -> String {
    let is_exam = entry.kind == Kind::Exam;
    let best = entry.best.as_ref().map(|best| match is_exam {
        true if best.solved => format!("passed, {} %", points(best.earned_hundredths)),
        true => format!("{} %", points(best.earned_hundredths)),
        false => result(best),
    });
    let best = with_help(entry, best.unwrap_or_default());
    let state = match entry.state {
        State::Running => "running",
        State::Interrupted if is_exam || best.is_empty() => "interrupted",
        State::Interrupted | State::None => "",
    };
    let lack = if entry.has_users { "" } else { "needs uidmap" };
    let parts = [best.as_str(), state, lack].into_iter();
    Vec::from_iter(parts.filter(|part| !part.is_empty())).join(", ")
}

/// Adds to `best` that `solution` was used, until the lab is solved without it.
fn with_help(entry: &Entry, best: String) -> String {
    let mut helped = entry.attempts.iter().filter(|one| !one.helped.is_empty());
    if helped.clone().next().is_none() || entry.status == Status::Solved {
        return best;
    }
    match (helped.any(|one| one.result.solved), best.is_empty()) {
        (true, _) => "solved with help".into(),
        (false, true) => "helped".into(),
        (false, false) => format!("{best}, helped"),
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use engine::course::progress::History;
    use lab_format::{Order, Summary, order::Group};

    use super::*;
    use crate::paint::Paint;

    fn entry(kind: Kind, name: &str, state: State, best: Option<(u32, bool)>) -> Entry {
        let summary = Summary {
            title: format!("Lab {name}"),
            minutes: 4,
            points: 10,
            users: false,
            competencies: vec!["storage/volumes".into()],
            difficulty: None,
        };
        let mut entry = Entry::new(kind, name.as_ref(), PathBuf::new(), Some(&summary));
        if let Some((earned_hundredths, solved)) = best {
            let best = Best {
                points: 10,
                earned_hundredths,
                solved,
                at: String::new(),
            };
            let attempts = Vec::new();
            entry.set_history(History { best, attempts });
        }
        Entry { state, ..entry }
    }

    #[test]
    fn labs_are_listed_in_order_with_their_results() {
        let mut catalog = Catalog {
            entries: vec![
                entry(Kind::Lab, "a", State::Interrupted, Some((440, false))),
                entry(Kind::Lab, "b", State::None, Some((900, true))),
                entry(Kind::Lab, "c", State::Running, Some((900, true))),
                entry(Kind::Lab, "mine", State::Interrupted, Some((0, false))),
                entry(Kind::Drill, "d", State::None, None),
                entry(Kind::Exam, "x", State::Interrupted, Some((7200, true))),
                entry(Kind::Exam, "y", State::None, None),
            ],
            ..Catalog::default()
        };
        catalog.entries[4].title = "A title ".repeat(20);
        catalog.entries[6].has_users = false;
        let group = |about: &str, labs: &[&str]| Group {
            about: about.into(),
            labs: labs.iter().map(|lab| lab.parse().unwrap()).collect(),
        };
        catalog.add_order(Order {
            tracks: Vec::new(),
            groups: vec![
                group("the first", &["b"]),
                group("none", &["gone"]),
                group("more", &["c", "b", "a"]),
            ],
        });
        let page = Page {
            paint: Paint { on: false },
            columns: Some(60),
            rows: None,
        };
        let expected = "\
NAME  MIN  LEVEL   TITLE

The first
b       4  easy    solved  Lab b

More
c       4  easy    solved, running  Lab c
a       4  easy    4.4 of 10  Lab a

Others
mine    4  easy    interrupted  Lab mine

Drills: storage
d       4  medium  A title A title A title A title A title …

Exams
x       4          passed, 72 %, interrupted  Lab x
y       4          needs uidmap  Lab y
";
        assert_eq!(table(&catalog, page), expected);
    }
}
