//! `kubectl describe` for every kind, with both fully populated and minimal objects.
//!
//! Both programs describe the same objects, so their output must match exactly.

use std::fs;

use testkit::Transcript;

use super::{Session, is_age, mask_dates, mask_word, read};
use crate::support::side::{SIDES, Side};

/// A server with all objects, their states and their events.
fn populated() -> Session {
    let server = Session::start();
    let ours = |line: &str| {
        let (out, err, code) = server.raw(Side::Ours, line, None);
        assert_eq!(code, Some(0), "{line}: {err}");
        out
    };
    let write = |name: &str, text: &str| {
        fs::write(server.dir().join(name), text).expect("written");
    };
    for name in ["full.yaml", "volumes.yaml", "workloads.yaml", "bare.yaml"] {
        write(name, &read(&format!("describe/{name}")));
        ours(&format!("create -f {name}"));
    }
    write("status.yaml", &read("describe/status.yaml"));
    ours("apply --server-side --force-conflicts --subresource=status -f status.yaml");
    let mut related = String::new();
    for line in read("describe/related.yaml").lines() {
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
fn described(server: &Session, side: Side, row: &str) -> String {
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
    let said = server.anonymous(testkit::outcome(code, &out, &err));
    Vec::from_iter(said.lines().map(ageless)).join("\n")
}

fn unpadded(line: &str) -> String {
    Vec::from_iter(line.split_whitespace()).join(" ")
}

/// A description without what differs between servers and days: generated values, and the
/// padding of the event table, whose ages grow.
fn portable(description: &str) -> String {
    let text = mask_dates(description);
    let mut generated = vec![
        "Created on:",
        "  Creation Timestamp:",
        "  Resource Version:",
    ];
    // The server writes an APIService's condition when it starts.
    if text.contains(" APIService\n") {
        generated.push("    Last Transition Time:");
    }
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

#[test]
fn every_kind_is_described() {
    let (server, rows) = (populated(), read("describe/kinds.rows"));
    testkit::compare_masked("kubectl/describe", portable, SIDES, |side| {
        let mut pages = Transcript::default();
        for row in rows
            .lines()
            .filter(|row| !row.is_empty() && !row.starts_with('#'))
        {
            pages.add(row, described(&server, side, row));
        }
        pages
    });
}
