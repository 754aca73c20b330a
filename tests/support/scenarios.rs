//! The scenarios of tables whose rows share one cluster, and so one test.
//!
//! A comment at the start of a paragraph of rows names a scenario, which lasts until the next one.
//! Failures name their scenario. `KUBEDRILL_SCENARIO=TEXT` selects those with TEXT in their name, and
//! `KUBEDRILL_SCENARIO=..TEXT` also all earlier ones. The rows before the first scenario always run.

use std::env;

use testkit::Transcript;

const SELECTION: &str = "KUBEDRILL_SCENARIO";

/// A line of a table that is neither empty nor a comment.
#[derive(Clone, Copy)]
pub struct Line<'a> {
    /// Empty before the first scenario.
    pub scenario: &'a str,
    pub number: usize,
    pub text: &'a str,
}

/// The lines of a table.
pub fn lines(table: &str) -> Vec<Line<'_>> {
    let (mut lines, mut scenario) = (Vec::new(), "");
    let (mut heading, mut is_in_paragraph) = (None, false);
    for (number, text) in (1..).zip(table.lines()) {
        match text.strip_prefix('#') {
            _ if text.is_empty() => heading = None,
            Some(comment) if !is_in_paragraph => heading = Some(comment.trim()),
            Some(_) => {}
            None => {
                scenario = heading.take().unwrap_or(scenario);
                lines.push(Line {
                    scenario,
                    number,
                    text,
                });
            }
        }
        is_in_paragraph = !text.is_empty();
    }
    lines
}

/// For each of the rows with these scenarios, whether it is selected.
///
/// # Panics
/// If the selection matches no scenario.
pub fn selected(scenarios: &[&str]) -> Vec<bool> {
    select(scenarios, &env::var(SELECTION).unwrap_or_default())
}

fn select(scenarios: &[&str], selection: &str) -> Vec<bool> {
    let (text, with_earlier) = match selection.strip_prefix("..") {
        Some(text) => (text.to_lowercase(), true),
        None => (selection.to_lowercase(), false),
    };
    let matches = |scenario: &&str| scenario.to_lowercase().contains(&text);
    let Some(last) = scenarios.iter().rposition(matches) else {
        let mut names = scenarios.to_vec();
        names.dedup();
        let names = names.join("\n");
        panic!("{SELECTION}={selection} matches none of this test's scenarios:\n{names}");
    };
    let is_selected = |(at, scenario): (usize, &&str)| {
        at <= last && (with_earlier || scenario.is_empty() || matches(scenario))
    };
    scenarios.iter().enumerate().map(is_selected).collect()
}

/// Compares a recording, which has an entry for each row, with the answers that `run` gives to the
/// first so many rows. An answer depends on all earlier rows, so these run even if they aren't
/// selected.
#[track_caller]
pub fn compare(scenarios: &[&str], theirs: &Transcript, run: impl FnOnce(usize) -> Transcript) {
    let selected = selected(scenarios);
    let count = selected.iter().rposition(|is| *is).map_or(0, |at| at + 1);
    let named = |transcript: &Transcript, count: usize| -> Transcript {
        let text = transcript.to_string();
        let entries = Vec::from_iter(text.split("\n$ ").skip(1));
        let advice = "one entry for each row; if the rows changed, run `.ci/record` for this test";
        assert_eq!(entries.len(), count, "{advice}");
        let rows = entries.into_iter().enumerate();
        let rows = rows.filter(|(at, _)| selected[*at]).map(|(at, entry)| {
            let (question, answer) = entry.split_once('\n').expect("an answer");
            (format!("[{}] {question}", scenarios[at]), answer)
        });
        rows.collect()
    };
    named(&run(count), count).assert_matches(&named(theirs, scenarios.len()));
}

#[test]
fn a_scenario_begins_with_the_comment_of_a_paragraph() {
    let table = "# About\n\na\n\n# One\n# more\nb\n# aside\nc\n\nd\n\n# Two\ne\n\n# Three\nf\n";
    let scenarios = Vec::from_iter(lines(table).iter().map(|line| line.scenario));
    assert_eq!(scenarios, ["", "One", "One", "One", "Two", "Three"]);
    for (selection, rows) in [("", "abcdef"), ("two", "ae"), ("..two", "abcde")] {
        let all = lines(table).into_iter().zip(select(&scenarios, selection));
        let texts = all.filter_map(|(line, is_selected)| is_selected.then_some(line.text));
        assert_eq!(texts.collect::<String>(), rows);
    }
}

#[test]
#[should_panic(expected = "$ [Two] b\n- | old\n+ | new")]
fn a_difference_names_its_scenario() {
    let answers = |last| Transcript::from_iter([("a", "same"), ("b", last)]);
    compare(&["One", "Two"], &answers("old"), |_| answers("new"));
}
