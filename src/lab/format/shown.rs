//! Which variables a learner can read in a lab's text, and which that text depends on.

use serde_json::Value;

use crate::Lab;

/// Fills in `shown` and `text_vars`. `head` and `tasks` are `[lab]` and `[[task]]` as written.
pub(crate) fn classify(lab: &mut Lab, head: &Value, tasks: &Value) {
    let mut texts = vec![(&head["title"], &lab.title), (&head["intro"], &lab.intro)];
    for (written, task) in tasks.as_array().into_iter().flatten().zip(&lab.tasks) {
        texts.extend([
            (&written["text"], &task.text),
            (&written["node"], &task.node),
        ]);
        // By now, the choices are part of the text.
        let choices = written["choices"].as_array().into_iter().flatten();
        texts.extend(choices.map(|choice| (choice, &task.text)));
    }
    for (template, text) in texts {
        for (is_printed, code) in tags(template.as_str().unwrap_or_default()) {
            let used = names(code).filter(|name| lab.vars.contains_key(*name));
            lab.text_vars.extend(used.map(str::to_owned));
            let name = subject(code);
            if is_printed && lab.vars.get(name).is_some_and(|value| text.contains(value)) {
                lab.shown.insert(name.to_owned());
            }
        }
    }
}

/// The code in each `{{ … }}` (true) and `{% … %}` (false).
fn tags(template: &str) -> Vec<(bool, &str)> {
    let (mut tags, mut rest) = (Vec::new(), template);
    while let Some((_, after)) = rest.split_once('{') {
        rest = after;
        let end = match after.chars().next() {
            Some('{') => "}}",
            Some('%') => "%}",
            Some('#') => "#}",
            _ => continue,
        };
        let (code, after) = split_at_end(&after[1..], end);
        rest = after;
        if end != "#}" {
            tags.push((end == "}}", code));
        }
    }
    tags
}

/// Splits at the first `end` that is not in a string.
fn split_at_end<'a>(text: &'a str, end: &str) -> (&'a str, &'a str) {
    let (mut quote, mut is_escaped) = (None, false);
    for (at, letter) in text.char_indices() {
        match quote {
            None if text[at..].starts_with(end) => return (&text[..at], &text[at + end.len()..]),
            None if end != "#}" && matches!(letter, '"' | '\'') => quote = Some(letter),
            Some(open) if open == letter && !is_escaped => quote = None,
            _ => {}
        }
        is_escaped = letter == '\\' && !is_escaped;
    }
    (text, "")
}

/// Every word that could be a variable.
fn names(code: &str) -> impl Iterator<Item = &str> {
    code.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
}

/// An expression without its filters.
fn subject(code: &str) -> &str {
    let subject = code.split('|').next().unwrap_or_default();
    subject.trim_matches(['-', '+']).trim()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_names_are_told_from_those_that_only_matter() {
        for (template, printed, used) in [
            ("a {{ a }} {b} {{-b|trim-}}", "a b", "a b"),
            ("{{ 'x' if a == '1' else b }}", "", "a b"),
            ("{% if a %}{{ b }}{% endif %}", "b", "a b"),
            ("{# it's {{ a }} #}{{ b }}", "b", "b"),
            ("{{ '}}' ~ a }} b {", "", "a"),
        ] {
            let tags = tags(template);
            let is_variable = |name: &&str| ["a", "b"].contains(name);
            let subjects = tags.iter().filter(|tag| tag.0).map(|tag| subject(tag.1));
            let subjects: Vec<_> = subjects.filter(is_variable).collect();
            let all = tags.iter().flat_map(|tag| names(tag.1));
            let all: Vec<_> = all.filter(is_variable).collect();
            assert_eq!(subjects.join(" "), printed, "{template}");
            assert_eq!(all.join(" "), used, "{template}");
        }
    }
}
