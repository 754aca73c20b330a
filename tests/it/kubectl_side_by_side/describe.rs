//! `kubectl describe` for every kind, with both fully populated and minimal objects.
//!
//! Both programs describe the same objects, so their output must match exactly. Where 1.32 differs
//! from 1.37, we follow 1.37: `-` and `+` lines below a row give the difference. Those rows are
//! compared ignoring column widths.

use super::{Server, Side, is_age};
use std::fs;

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
    write("status.yaml", include_str!("describe/status.yaml"));
    let states = "apply --server-side --force-conflicts --subresource=status -f status.yaml";
    run(Side::Theirs, states);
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
fn described(server: &Server, side: Side, row: &str) -> Vec<String> {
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
    let said = format!("{out}{err}exit status {code:?}");
    said.lines().map(ageless).collect()
}

/// Removes one line, which must be there.
fn remove(lines: &mut Vec<String>, line: &str) -> Result<(), String> {
    let at = lines.iter().position(|known| known == line);
    lines.remove(at.ok_or_else(|| format!("no line {line:?}"))?);
    Ok(())
}

fn compare(server: &Server, row: &str, changes: &[&str]) -> Result<(), String> {
    let mut theirs = described(server, Side::Theirs, row);
    let mut ours = described(server, Side::Ours, row);
    if !changes.is_empty() {
        for line in theirs.iter_mut().chain(&mut ours) {
            *line = line.split_whitespace().collect::<Vec<_>>().join(" ");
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
    let mut wrong = Vec::new();
    for (at, row) in lines.iter().enumerate().filter(|(_, l)| !is_change(l)) {
        let changes: Vec<&str> = lines[at + 1..]
            .iter()
            .copied()
            .take_while(is_change)
            .collect();
        if let Err(why) = compare(&server, row, &changes) {
            wrong.push(format!("== {row}\n{why}"));
        }
    }
    assert!(
        wrong.is_empty(),
        "{} rows:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}
