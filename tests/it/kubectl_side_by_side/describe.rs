//! `kubectl describe` for every kind, with both fully populated and minimal objects.
//!
//! Both programs describe the same objects, so their output must match exactly. Where 1.32 differs
//! from 1.37, we follow 1.37: `-` and `+` lines below a row give the difference. Those rows are
//! compared ignoring column widths.

use std::fs;

use testkit::Transcript;

use super::{Server, Side, is_age, mask_dates, mask_word};

const OBJECTS: [(&str, &str); 4] = [
    ("full.yaml", include_str!("describe/full.yaml")),
    ("volumes.yaml", include_str!("describe/volumes.yaml")),
    ("workloads.yaml", include_str!("describe/workloads.yaml")),
    ("bare.yaml", include_str!("describe/bare.yaml")),
];

/// A server with all objects, their states and their events.
fn populated() -> Server {
    let server = Server::start();
    let run = |side: Side, line: &str| {
        let (out, err, code) = server.raw(side, line, None);
        assert_eq!(code, Some(0), "{line}: {err}");
        out
    };
    let ours = |line: &str| run(Side::Ours, line);
    let write = |name: &str, text: &str| {
        fs::write(server.dir.path().join(name), text).expect("written");
    };
    for (name, text) in OBJECTS {
        write(name, text);
        ours(&format!("create -f {name}"));
    }
    let states = include_str!("describe/status.yaml");
    if testkit::is_live() {
        write("status.yaml", states);
        let apply = "apply --server-side --force-conflicts --subresource=status -f status.yaml";
        run(Side::Theirs, apply);
    } else {
        // Our `apply` has no `--subresource`.
        for state in states.split("\n---\n") {
            write("status.yaml", state);
            ours("patch -f status.yaml --subresource=status --patch-file status.yaml");
        }
    }
    let mut related = String::new();
    for line in include_str!("describe/related.yaml").lines() {
        let named = line.split_once(" uid: ").map_or("", |(_, rest)| rest);
        let named = named.split([',', '}']).next().unwrap_or_default();
        if named.contains('/') {
            let uid = ours(&format!(
                "get -n full {named} -o jsonpath={{.metadata.uid}}"
            ));
            related.push_str(&line.replace(named, &uid));
        } else {
            related.push_str(line);
        }
        related.push('\n');
    }
    write("related.yaml", &related);
    ours("create -f related.yaml");
    server
}

/// The lines of a description, without ages.
fn described(server: &Server, side: Side, row: &str) -> String {
    let (out, err, code) = server.raw(side, &format!("describe {row}"), None);
    let ageless = |line: &str| {
        let words = line.split_inclusive([' ', ')']).map(|word| {
            let end = word.trim_end_matches([' ', ')']).len();
            if is_age(&word[..end]) {
                format!("#{}", &word[end..])
            } else {
                word.to_owned()
            }
        });
        words.collect::<String>()
    };
    let said = testkit::outcome(code, &out, &err);
    Vec::from_iter(said.lines().map(ageless)).join("\n")
}

fn unpadded(line: &str) -> String {
    Vec::from_iter(line.split_whitespace()).join(" ")
}

/// A description without what differs between servers and days: generated values, and the
/// padding of the event table, whose ages grow.
fn portable(server: &Server, description: &str) -> String {
    let text = mask_dates(&server.anonymous(description.to_owned()));
    let generated = [
        "Created on:",
        "  Creation Timestamp:",
        "  Resource Version:",
    ];
    let mut in_events = false;
    let lines = text.lines().map(|line| {
        if let Some(name) = generated.iter().find(|name| line.starts_with(**name)) {
            return format!("{name} #");
        }
        let ends = [' ', '/', ',', ':', '='];
        let words = line.split_inclusive(ends).map(|part| {
            let word = part.trim_end_matches(ends);
            // Ages are masked already; what is left of that form is a setting.
            mask_word(word)
                .filter(|_| !is_age(word))
                .map_or(part.to_owned(), |mask| mask + &part[word.len()..])
        });
        let line: String = words.collect();
        in_events = line == "Events:" || in_events && line.starts_with(' ');
        if in_events { unpadded(&line) } else { line }
    });
    Vec::from_iter(lines).join("\n")
}

/// Removes one line, which must be there.
fn remove(lines: &mut Vec<String>, line: &str) -> Result<(), String> {
    let at = lines.iter().position(|known| known == line);
    lines.remove(at.ok_or_else(|| format!("no line {line:?}"))?);
    Ok(())
}

fn compare(theirs: &str, ours: &str, changes: &[&str]) -> Result<(), String> {
    let [mut theirs, mut ours] =
        [theirs, ours].map(|text| Vec::from_iter(text.lines().map(String::from)));
    if !changes.is_empty() {
        for line in theirs.iter_mut().chain(&mut ours) {
            *line = unpadded(line);
        }
    }
    for change in changes {
        match change.split_at(2) {
            ("- ", line) => remove(&mut theirs, line)?,
            (_, line) => remove(&mut ours, line)?,
        }
    }
    if theirs == ours {
        return Ok(());
    }
    let (theirs, ours) = (theirs.join("\n"), ours.join("\n"));
    Err(format!("-- theirs:\n{theirs}\n-- ours:\n{ours}"))
}

#[test]
fn every_kind_is_described() {
    let server = populated();
    let lines: Vec<&str> = include_str!("describe/kinds.rows")
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect();
    let is_change = |line: &&str| line.starts_with("+ ") || line.starts_with("- ");
    let (mut wrong, mut pages, mut live) = (Vec::new(), Vec::new(), Transcript::default());
    let mut check = |row: &str, theirs: &str, ours: &str, changes: &[&str]| {
        if let Err(why) = compare(theirs, ours, changes) {
            wrong.push(format!("== {row}\n{why}"));
        }
    };
    for entry in lines.chunk_by(|_, next| is_change(next)) {
        let (row, changes) = (entry[0], &entry[1..]);
        let theirs = testkit::is_live().then(|| described(&server, Side::Theirs, row));
        let ours = described(&server, Side::Ours, row);
        if let Some(theirs) = theirs {
            check(row, &theirs, &ours, changes);
            live.add(row, portable(&server, &theirs));
        }
        pages.push((row, portable(&server, &ours), changes));
    }
    let recorded = testkit::recorded("kubectl/describe", || live);
    for (row, ours, changes) in pages {
        check(row, recorded.answer(row), &ours, changes);
    }
    assert!(
        wrong.is_empty(),
        "{} rows:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}
