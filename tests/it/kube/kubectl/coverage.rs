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
