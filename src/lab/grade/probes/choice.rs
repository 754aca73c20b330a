//! The `choice` probe.

use std::collections::BTreeSet;

use lab_format::{Cluster, Table, model::choice_letter};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks the answer to a multiple-choice question, whose options are the task's `choices`. The
/// learner writes their letters or their text, in any case and order.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct ChoiceProbe {
    /// The path of the file that the learner writes.
    #[serde(rename = "choice")]
    path: String,
    /// The right choices, each as its text or its letter. The answer must have all of them and no
    /// others.
    #[schemars(length(min = 1))]
    right: Vec<String>,
    /// The task's, which the format adds to the keys of its checks.
    #[serde(default)]
    #[schemars(skip)]
    choices: Vec<String>,
}

impl Probe for ChoiceProbe {
    const KEY: &str = "choice";

    fn default_name(&self) -> String {
        format!("the answer in {} is right", self.path)
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        let error =
            |key, message: &str, label: &str| table.error(key, "lab::choices", message, label);
        if self.choices.is_empty() {
            let label = "expected `choices` in its [[task]]";
            return error(Self::KEY, "the task has no choices", label);
        }
        let texts = BTreeSet::from_iter(self.choices.iter().map(|one| plain(one)));
        let is_letter = |text: &String| text.len() == 1 && text.starts_with(char::is_alphabetic);
        if texts.len() < self.choices.len() || texts.contains("") || texts.iter().any(is_letter) {
            let message = "the task's choices can't be told apart in an answer";
            let label = "expected different texts, none of them empty or a single letter";
            return error(Self::KEY, message, label);
        }
        match self.right_choices() {
            Err(unknown) => {
                let message = format!("`{unknown}` is not one of the task's choices");
                error("right", &message, "expected a choice's text or letter");
            }
            Ok(right) if right.len() == self.choices.len() => {
                error("right", "every choice is right", "expected a wrong one too");
            }
            Ok(right) if right.is_empty() => {
                error("right", "no choice is right", "expected at least one");
            }
            Ok(_) => {}
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let (node, path) = (&context.node, &self.path);
        let answer = node.required_text(path, "a file with your answer")?;
        self.judge(&node.location(path), &answer)
    }
}

impl ChoiceProbe {
    /// The indexes of the right choices, or the item of `right` that is not a choice.
    fn right_choices(&self) -> std::result::Result<BTreeSet<usize>, &String> {
        let is_named = |name: &str, at: usize| {
            name == plain(&self.choices[at]) || name == choice_letter(at).to_string()
        };
        let index = |name: &String| (0..self.choices.len()).find(|at| is_named(&plain(name), *at));
        self.right.iter().map(|one| index(one).ok_or(one)).collect()
    }

    /// A failure is the same however close the answer is.
    fn judge(&self, location: &str, answer: &str) -> Result {
        let failed = |found: String, expected| Outcome::failed(location, found, expected);
        let last = choice_letter(self.choices.len().saturating_sub(1));
        let form = format!("letters from a to {last}, or the text of the choices");
        let chosen = parse(answer, &self.choices)
            .map_err(|word| failed(format!("`{word:.40}`, which is not a choice"), &*form))?;
        if chosen.is_empty() {
            return Err(failed("an empty answer".into(), &form));
        }
        let letters = Vec::from_iter(chosen.iter().map(|at| choice_letter(*at).to_string()));
        let found = format!("you chose {}", letters.join(", "));
        match self.right_choices() == Ok(chosen) {
            true => Ok(Outcome::passed(found)),
            false => Err(failed(found, "every right choice, and no other")),
        }
    }
}

/// Lower case, with single spaces, and without quotes or a final full stop.
fn plain(text: &str) -> String {
    let text = text.to_lowercase().replace(['`', '"', '\''], "");
    let words = Vec::from_iter(text.split_whitespace());
    words.join(" ").trim_end_matches('.').to_owned()
}

/// The indexes of the choices in `answer`, or its first word that is not one.
fn parse(answer: &str, choices: &[String]) -> std::result::Result<BTreeSet<usize>, String> {
    let texts = Vec::from_iter(choices.iter().map(|one| plain(one)));
    let index = |letter| (0..texts.len()).find(|at| choice_letter(*at) == letter);
    let (answer, mut chosen) = (plain(answer), BTreeSet::new());
    let mut rest = answer.as_str();
    while let Some(first) = rest.chars().next() {
        let begins = |(_, text): &(usize, &String)| {
            let after = rest.strip_prefix(*text).filter(|_| !text.is_empty());
            after.is_some_and(|after| !after.starts_with(char::is_alphanumeric))
        };
        let beginnings = texts.iter().enumerate().filter(begins);
        if let Some((at, text)) = beginnings.max_by_key(|(_, text)| text.len()) {
            chosen.insert(at);
            rest = &rest[text.len()..];
        } else if first.is_alphanumeric() {
            let end = rest.find(|letter: char| !letter.is_alphanumeric());
            let word;
            (word, rest) = rest.split_at(end.unwrap_or(rest.len()));
            // Letters may be written without spaces, as in `ac`.
            if word != "and" {
                let letters: Option<Vec<usize>> = word.chars().map(index).collect();
                chosen.extend(letters.ok_or(word)?);
            }
        } else {
            rest = &rest[first.len_utf8()..];
        }
    }
    Ok(chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exactly_the_right_choices_pass() {
        let probe = ChoiceProbe {
            path: "/answer".into(),
            right: vec!["c".into(), "A Pod".into()],
            choices: Vec::from(
                ["a Pod, or two", "A Pod", "`--force`.", "the node"].map(String::from),
            ),
        };
        for answer in [
            "b c",
            "C,B\n",
            "bc",
            "(b) and c)",
            "--FORCE\na  pod",
            "b) A Pod\nc) `--force`.",
        ] {
            assert!(probe.judge("here", answer).is_ok(), "{answer}");
        }
        for (answer, told) in [
            ("b", "you chose b"),
            ("a b c d", "you chose a, b, c, d"),
            ("a pod, or two; c", "you chose a, c"),
            ("b c e", "`e`, which is not a choice"),
            ("b, not c", "`not`, which is not a choice"),
            (" \n", "an empty answer"),
        ] {
            let outcome = probe.judge("here", answer);
            let is_told = matches!(&outcome, Err(Outcome::Failed { found, .. }) if found == told);
            assert!(is_told, "{answer}: {outcome:?}");
        }
    }
}
