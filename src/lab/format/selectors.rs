//! Finds the variables that select a lab's fault.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::{read::Document, vars};

/// The variables that a `when` depends on or that a solution sets, with their possible values.
pub(crate) fn find(document: &Document<'_>) -> BTreeMap<String, Vec<String>> {
    let tables = |key| match document.peek(key) {
        Value::Array(tables) => tables,
        _ => Vec::new(),
    };
    let mut names = BTreeSet::new();
    for table in [tables("setup"), tables("fault")].concat() {
        names.extend(words(table["when"].as_str().unwrap_or_default()));
    }
    for solution in tables("solution") {
        let given = solution["with"].as_object().into_iter().flatten();
        names.extend(given.map(|(name, _)| name.clone()));
    }
    let definitions = document.peek("vars");
    let with_values = names.into_iter().filter_map(|name| {
        let values = vars::few_values(definitions.get(&name)?)?;
        Some((name, values))
    });
    with_values.collect()
}

/// The words of a template that aren't in quotes.
fn words(template: &str) -> Vec<String> {
    let mut quote = None;
    let is_separator = |letter: char| {
        match quote {
            None if matches!(letter, '\'' | '"') => quote = Some(letter),
            None => return !letter.is_ascii_alphanumeric() && letter != '_',
            Some(open) if open == letter => quote = None,
            Some(_) => {}
        }
        true
    };
    template.split(is_separator).map(str::to_owned).collect()
}
