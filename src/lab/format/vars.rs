//! `[vars]`: values that differ from run to run.
//!
//! A value depends only on the seed, the lab and its own name, so adding a variable doesn't change
//! the others.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use crate::table::Table;

/// The longest DNS label, so that a word can name any object.
const MAX_WORD_LENGTH: u32 = 63;

/// The possible values of a variable.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Domain {
    /// One of these strings.
    Pick(#[schemars(length(min = 1))] Vec<String>),
    /// An integer in this inclusive range.
    Number(i64, i64),
    /// This many random lowercase letters and digits, starting with a letter.
    Word(#[schemars(range(min = 1, max = MAX_WORD_LENGTH))] u32),
}

impl Domain {
    /// `None` if the definition is invalid.
    fn from_definition(definition: &Value) -> Option<Self> {
        if let Value::String(fixed) = definition {
            return Some(Self::Pick(vec![fixed.clone()]));
        }
        Self::deserialize(definition)
            .ok()
            .filter(|domain| match domain {
                Self::Pick(words) => !words.is_empty(),
                Self::Number(from, to) => from <= to,
                Self::Word(length) => (1..=MAX_WORD_LENGTH).contains(length),
            })
    }
}

/// The schema of `[vars]`.
pub(crate) fn schema(generator: &mut SchemaGenerator) -> Schema {
    let domain = generator.subschema_for::<Domain>();
    json_schema!({
        "type": "object",
        "additionalProperties": { "anyOf": [{ "type": "string" }, domain] },
    })
}

/// Draws every variable in `[vars]`. An invalid one is empty, so that its uses aren't errors too.
pub(crate) fn draw_all(seed: u64, lab: &str, definitions: &Value) -> BTreeMap<String, String> {
    let mut vars = BTreeMap::new();
    for (name, definition) in definitions.as_object().into_iter().flatten() {
        let value =
            Domain::from_definition(definition).map(|domain| draw(seed, lab, name, &domain));
        vars.insert(name.clone(), value.unwrap_or_default());
    }
    vars
}

/// All values of a `pick`, or of a `number` that has at most eight. `None` if there is no choice.
pub(crate) fn few_values(definition: &Value) -> Option<Vec<String>> {
    let mut values = match Domain::from_definition(definition)? {
        Domain::Pick(words) => words,
        Domain::Number(from, to) if to.abs_diff(from) < 8 => {
            (from..=to).map(|number| number.to_string()).collect()
        }
        Domain::Number(..) | Domain::Word(_) => return None,
    };
    let mut seen = std::collections::BTreeSet::new();
    values.retain(|value| seen.insert(value.clone()));
    (values.len() > 1).then_some(values)
}

/// Reports invalid definitions, and names in `given` that the lab doesn't define.
pub(crate) fn validate(
    root: &Table<'_>,
    definitions: &Map<String, Value>,
    given: &BTreeMap<String, String>,
) {
    const EXPECTED: &str =
        "expected a string, { pick = [\"…\", …] }, { number = [from, to] } or { word = length }";
    for (name, definition) in definitions {
        // Scripts find the variables in their environment.
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
        if !name.starts_with(|first: char| !first.is_ascii_digit()) || !name.bytes().all(is_allowed)
        {
            let message = format!("`{name}` is not a valid name for a variable");
            let label = "expected letters, digits and `_`, not starting with a digit";
            root.child("vars")
                .error(name, "lab::variable", &message, label);
        }
        if Domain::from_definition(definition).is_none() {
            let message = format!("invalid definition of the variable `{name}`");
            root.child("vars")
                .error(name, "lab::variable", &message, EXPECTED);
        }
    }
    let known: Vec<&str> = definitions.keys().map(String::as_str).collect();
    for name in given.keys().filter(|name| !definitions.contains_key(*name)) {
        let message = format!("the lab has no variable `{name}` to set");
        let label = match known.is_empty() {
            true => "it has no variables".to_owned(),
            false => format!("it has {}", known.join(", ")),
        };
        root.error("vars", "lab::variable", &message, &label);
    }
}

/// The value of the variable `name` of the lab `lab` under `seed`.
fn draw(seed: u64, lab: &str, name: &str, domain: &Domain) -> String {
    match domain {
        Domain::Pick(words) => {
            let at = stable_hash(seed, lab, name, 0) % words.len() as u64;
            words[at as usize].clone()
        }
        Domain::Number(from, to) => {
            let span = to.abs_diff(*from).saturating_add(1);
            let offset = stable_hash(seed, lab, name, 0) % span;
            from.wrapping_add_unsigned(offset).to_string()
        }
        Domain::Word(length) => (0..*length)
            .map(|at| {
                let letters: &[u8] = b"abcdefghijklmnopqrstuvwxyz0123456789";
                let choices = if at == 0 { 26 } else { 36 };
                letters[(stable_hash(seed, lab, name, at) % choices) as usize] as char
            })
            .collect(),
    }
}

/// A number that looks random and is the same on every machine and in every release.
pub(crate) fn stable_hash(seed: u64, lab: &str, name: &str, at: u32) -> u64 {
    let mut hash = Sha256::new();
    hash.update(seed.to_be_bytes());
    for part in [lab, name] {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    hash.update(at.to_be_bytes());
    let digest = hash.finalize();
    u64::from_be_bytes(digest[..8].try_into().expect("a digest has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_draws_the_same_value() {
        let domain = Domain::Word(8);
        let first = draw(7, "lab", "app", &domain);
        assert_eq!(first, draw(7, "lab", "app", &domain));
        assert_ne!(first, draw(8, "lab", "app", &domain));
        assert_ne!(first, draw(7, "lab", "other", &domain));
        assert_eq!(first.len(), 8);
        assert!(first.starts_with(|c: char| c.is_ascii_lowercase()));
    }

    #[test]
    fn numbers_stay_in_their_range() {
        for seed in 0..200 {
            let value: i64 = draw(seed, "lab", "n", &Domain::Number(-2, 2))
                .parse()
                .unwrap();
            assert!((-2..=2).contains(&value));
        }
        let wide = Domain::Number(i64::MIN, i64::MAX);
        assert!(draw(1, "lab", "n", &wide).parse::<i64>().is_ok());
    }
}
