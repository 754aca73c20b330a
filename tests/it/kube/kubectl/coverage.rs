//! Every command and output format of upstream kubectl, and every kind that we serve, has a row.

use kube_api::resources::Registry;
use testkit::Transcript;

use super::{kubectl, read};
use crate::support::side::Side;

/// The commands that have subcommands.
const GROUPS: &str = ",apply,auth,certificate,cluster-info,config,create,create secret,create service,kuberc,plugin,rollout,set,top";

fn output(side: Side, line: &str) -> String {
    let output = kubectl(side)
        .args(line.split_whitespace())
        .env_clear()
        .output()
        .expect("kubectl runs");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

fn inventory() -> Transcript {
    let mut commands = Vec::new();
    for group in GROUPS.split(',') {
        for section in output(Side::Theirs, &format!("{group} --help")).split("\n\n") {
            let mut lines = section.lines();
            if lines.next().is_some_and(|title| title.contains("Commands")) {
                let names = lines.filter_map(|line| line.split_whitespace().next());
                commands.extend(names.map(|name| format!("{group} {name}").trim().to_owned()));
            }
        }
    }
    let mut answers = Transcript::of("commands", commands.join("\n"));
    let refusal = output(Side::Theirs, "config view -o unknown");
    let (_, formats) = refusal.trim().rsplit_once(": ").expect("a list of formats");
    answers.add("formats", formats);
    answers
}

#[test]
fn every_verb_and_format_has_a_row() {
    let inventory = testkit::recorded("kubectl/inventory", inventory);
    let rows = ["objects", "files", "generators", "verbs", "kustomize"]
        .map(|name| read(&format!("{name}.rows")))
        .concat()
        + &read("../../../system/kube/streams/kubectl.rows").replace("\nk ", "\n");
    let rows = rows
        .replace("-n NS ", "")
        .replace("PATH=DIR ", "")
        .replace('=', " ");
    let rows = Vec::from_iter(rows.lines().map(|row| format!("{row} ")));
    let commands = Vec::from_iter(inventory.answer("commands").lines());
    assert!(commands.len() > 90, "{commands:?}");
    let mut untested = Vec::new();
    for command in commands {
        if !rows
            .iter()
            .any(|row| row.starts_with(&format!("{command} ")))
        {
            untested.push(command);
        }
    }
    let only_for_get = ["wide", "custom-columns", "custom-columns-file"];
    for format in inventory.answer("formats").split(',').chain(only_for_get) {
        if !rows
            .iter()
            .any(|row| row.starts_with("get ") && row.contains(&format!(" -o {format} ")))
        {
            untested.push(format);
        }
    }
    assert!(untested.is_empty(), "no row for {untested:?}");
}

/// How many of upstream's examples have no counterpart, and why.
const OMITTED_EXAMPLES: [(&str, usize); 4] = [
    // Homebrew, and further ways to install the same scripts.
    ("completion", 6),
    // These are refused: `--proxy-url`, `--section credentialplugin` and `--www`.
    ("config set-cluster", 1),
    ("kuberc set", 1),
    ("proxy", 2),
];

/// The description at the start of a command's help, and the number of its examples.
fn help_of(side: Side, command: &str) -> (String, usize) {
    let text = output(side, &format!("{command} --help"));
    let lines = Vec::from_iter(text.lines().map(str::trim));
    let headings = ["Aliases:", "Examples:", "Available Commands:", "Usage:"];
    let end = lines.iter().position(|line| headings.contains(line));
    let examples = lines.windows(2).filter(|pair| {
        pair[0].starts_with('#') && !pair[1].starts_with('#') && !pair[1].is_empty()
    });
    (lines[..end.expect(command)].join("\n"), examples.count())
}

#[test]
fn help_has_as_many_examples_and_descriptions() {
    /// From this many words on, upstream's description says more than its summary.
    const LONG: usize = 30;
    const COLUMNS: &str = "command, words of description, examples";
    let counts = testkit::recorded("kubectl/help", || {
        let inventory = inventory();
        let rows = inventory.answer("commands").lines().map(|command| {
            let (about, examples) = help_of(Side::Theirs, command);
            format!(
                "{command}, {}, {examples}",
                about.split_whitespace().count()
            )
        });
        Transcript::of(COLUMNS, Vec::from_iter(rows).join("\n"))
    });
    let rows = Vec::from_iter(counts.answer(COLUMNS).lines());
    assert!(rows.len() > 90, "{rows:?}");
    for row in rows {
        let cells = Vec::from_iter(row.split(", "));
        let theirs = |column: usize| cells[column].parse::<usize>().expect(row);
        let (about, examples) = help_of(Side::Ours, cells[0]);
        assert!(theirs(1) < LONG || about.trim().contains("\n\n"), "{row}");
        match OMITTED_EXAMPLES.iter().find(|entry| entry.0 == cells[0]) {
            Some((_, omitted)) => assert_eq!(examples + omitted, theirs(2), "{row}"),
            None => assert!(examples >= theirs(2), "{row}: we have {examples}"),
        }
    }
}

#[test]
fn every_kind_has_a_row() {
    let (registry, rows) = (Registry::builtin(), read("describe/kinds.rows"));
    let described = Vec::from_iter(
        rows.lines()
            .filter_map(|row| registry.by_name(row.split(' ').next()?)),
    );
    let mut untested = registry.preferred();
    untested.retain(|kind| kind.supports("get") && !described.contains(&kind));
    let untested = Vec::from_iter(untested.iter().map(|kind| kind.qualified()));
    assert!(untested.is_empty(), "no row for {untested:?}");
}
