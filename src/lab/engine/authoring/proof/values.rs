//! The cases that try every value of the variables that select a fault.

use std::collections::{BTreeMap, BTreeSet};

use lab_format::{Lab, model::Script};

use super::{
    cases::{self, Scenario},
    expectation::Expectation,
};

type Values = BTreeMap<String, Vec<String>>;
type Given = BTreeMap<String, String>;

/// Ends the name of a case that leaves and resumes the lab.
const ACROSS_BREAKS: &str = " across breaks";

/// Like [`cases::scenarios`], but for every value in [`Lab::selectors`], and across breaks.
pub(crate) fn scenarios(lab: &Lab) -> Vec<Scenario> {
    let mut plain = cases::scenarios(lab).into_iter();
    let mut all = Vec::new();
    if let Some(untouched) = plain.next() {
        all.extend(rows(&lab.selectors).into_iter().map(|given| Scenario {
            name: untouched.name.clone() + &cases::with(&given),
            given,
            ..untouched.clone()
        }));
    }
    let fixed: Vec<&Given> = lab.solutions.iter().map(|one| &one.given).collect();
    let open = not_fixed(&lab.selectors, &fixed);
    let mut solutions = Vec::new();
    for (script, scenario) in lab.solutions.iter().zip(&mut plain) {
        let mut free = open.clone();
        free.retain(|name, _| !script.given.contains_key(name));
        for mut given in rows(&free) {
            given.extend(script.given.clone());
            let script = Script {
                given,
                ..script.clone()
            };
            solutions.push(Scenario {
                name: cases::scenario_name(&script),
                given: script.given,
                ..scenario.clone()
            });
        }
    }
    let breaks = across_breaks(&lab.selectors, &solutions);
    all.extend(solutions.into_iter().chain(plain).chain(breaks));
    for (name, values) in &open {
        if fixed.iter().all(|given| given.contains_key(name)) {
            all.extend(values.iter().map(|value| unsolved(name, value)));
        }
    }
    all
}

/// As few assignments as have each value at least once; one if there are no variables.
fn rows(values: &Values) -> Vec<Given> {
    let count = values.values().map(Vec::len).max().unwrap_or(1);
    let row = |at| {
        let pairs = values.iter().filter_map(|(name, values)| {
            Some((name.clone(), values.iter().cycle().nth(at)?.clone()))
        });
        pairs.collect()
    };
    (0..count).map(row).collect()
}

/// The values that none of `fixed` has.
fn not_fixed(values: &Values, fixed: &[&Given]) -> Values {
    let mut open = values.clone();
    open.retain(|name, values| {
        values.retain(|value| fixed.iter().all(|given| given.get(name) != Some(value)));
        !values.is_empty()
    });
    open
}

/// A case for the first solution of each value, or just for the first if there are no values.
fn across_breaks(values: &Values, solutions: &[Scenario]) -> Vec<Scenario> {
    let mut seen = BTreeSet::new();
    let mut chosen = Vec::new();
    for solution in solutions {
        let known = seen.len();
        let given = solution.given.iter();
        seen.extend(given.filter(|(name, _)| values.contains_key(*name)));
        if seen.len() > known || values.is_empty() && chosen.is_empty() {
            chosen.push(Scenario {
                name: solution.name.clone() + ACROSS_BREAKS,
                expectation: Expectation::SolvesAcrossBreaks,
                ..solution.clone()
            });
        }
    }
    chosen
}

fn unsolved(name: &str, value: &str) -> Scenario {
    let given = Given::from([(name.to_owned(), value.to_owned())]);
    Scenario {
        name: format!("a solution{}", cases::with(&given)),
        script: String::new(),
        expectation: Expectation::Missing(format!(
            "no solution covers {name}={value}: add one with `with = {{ {name} = {value:?} }}`, \
             or one that doesn't set `{name}`"
        )),
        says: String::new(),
        given,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAB: &str = r#"
        [lab]
        id = "l"
        title = "L"
        [vars]
        cause = { pick = ["a", "b", "c"] }
        place = { number = [1, 2] }
        c = { pick = ["only", "quoted"] }
        [[fault]]
        when = "{{ cause == 'c' and place == '1' }}"
        killed = "etcd"
        [[task]]
        id = "t"
        text = "T"
        [[task.check]]
        file = "/a"
    "#;

    fn names(withs: &[&str]) -> Vec<String> {
        let parent = tempfile::tempdir().expect("a directory");
        let dir = parent.path().join("l");
        std::fs::create_dir(&dir).expect("a directory");
        std::fs::write(dir.join("s"), "true\n").expect("a script");
        let solution = |with| format!("[[solution]]\nscript = \"s\"\nwith = {{ {with} }}\n");
        let solutions: Vec<_> = withs.iter().map(solution).collect();
        std::fs::write(dir.join("lab.toml"), LAB.to_owned() + &solutions.concat()).expect("a lab");
        let all = scenarios(&grade::load(&dir, 1).expect("a valid lab"));
        all.into_iter().map(|one| one.name).collect()
    }

    #[test]
    fn every_value_is_tried_once() {
        let expected = [
            "untouched with cause=a, place=1",
            "untouched with cause=b, place=2",
            "untouched with cause=c, place=1",
            "s with cause=a, place=1",
            "s with cause=b, place=2",
            "s with cause=c, place=1",
            "s with cause=c, place=2",
            "s with cause=a, place=1 across breaks",
            "s with cause=b, place=2 across breaks",
            "s with cause=c, place=1 across breaks",
        ];
        assert_eq!(names(&["", "cause = 'c'"]), expected);
    }

    #[test]
    fn a_value_without_a_solution_is_a_case() {
        let names = names(&["cause = 'a'", "cause = 'c'"]);
        let missing = names.iter().filter(|name| name.starts_with("a solution"));
        assert_eq!(missing.collect::<Vec<_>>(), ["a solution with cause=b"]);
    }
}
