//! A condition on one field.

use changes::value::{FieldKind, requirements, selector_as_text};
use kube_api::jsonpath::{JsonPath, JsonPathError, expand_relaxed, to_text};
use kube_api::quantity::Quantity;
use lab_format::Table;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{cel, path};
use crate::{
    probe::Result,
    probes::effective::{Effective, Related},
    verdict::Outcome,
};

/// The keys that say what a field must be.
const KEYS: [&str; 8] = [
    "value", "one_of", "values", "contains", "matches", "set", "min", "max",
];

/// How much of a value a report shows.
const MAX_SHOWN_CHARS: usize = 200;

// A doc comment would become part of the probes' descriptions.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct Condition {
    /// A JSONPath, such as `.data.name`. Requires one of `value`, `one_of`, `values`, `contains`,
    /// `matches` and `set`, or `min` and/or `max`.
    #[serde(default, rename = "field")]
    path: String,
    /// Instead of `field`, a [CEL expression](lab-format.md#expressions) about the object `self`. It
    /// must be true or, with `label`, have a value that is compared like a field's.
    #[serde(default)]
    cel: String,
    /// Instead of `field`, a value that [follows from the settings](lab-format.md#effective-values).
    pub effective: Option<Effective>,
    /// The variable, path, taint, key or listener that `effective` is about.
    #[serde(default)]
    of: String,
    /// What a failure says instead of the values. `cel` and `matches` need this, or the check's
    /// `name`, because reports never show them.
    #[serde(default)]
    message: String,
    /// What reports call the field, such as `the number of retries`. By default it is derived from
    /// the path.
    #[serde(default)]
    label: String,
    /// The value that `field` must have; `""` if it must be absent. Paths, quantities, schedules,
    /// images and selectors are [compared by meaning](lab-format.md#fields).
    #[serde(default)]
    value: String,
    /// The values that `field`, or each of its items, may have. With `""`, it may be absent.
    #[serde(default)]
    #[schemars(length(min = 1))]
    one_of: Vec<String>,
    /// Exactly the items that `field` must have, in any order. Those of a map are `key=value`.
    values: Option<Vec<String>>,
    /// Items that a list or map must have, or substrings that a plain string must have.
    #[serde(default)]
    #[schemars(length(min = 1))]
    contains: Vec<String>,
    /// A regular expression that must match somewhere in `field`. Items are joined by spaces.
    matches: Option<String>,
    /// If true, `field` can have any value, but must have one.
    #[serde(default)]
    set: bool,
    /// The lowest number or quantity that `field` may have, such as `250m`.
    #[serde(default)]
    min: String,
    /// The highest number or quantity that `field` may have. `0%` counts as 0, and other
    /// percentages fail.
    #[serde(default)]
    max: String,
}

/// What a path selects in an object.
struct Selection {
    meaning: FieldKind,
    /// As `kubectl get -o jsonpath` prints it.
    text: String,
    /// Each value, with lists flattened.
    elements: Vec<String>,
    /// The same, except that a single map is split into its entries.
    items: Vec<String>,
    is_list: bool,
    is_string: bool,
}

impl Selection {
    fn new(field: &str, results: &[Value]) -> Self {
        let keys = path::keys(field);
        let meaning = FieldKind::of(&Vec::from_iter(keys.iter().map(String::as_str)));
        let as_selector =
            |value| selector_as_text(value).filter(|_| meaning == FieldKind::Selector);
        let elements: Vec<String> = results
            .iter()
            .flat_map(|one| one.as_array().map_or(std::slice::from_ref(one), |all| all))
            .map(|one| as_selector(one).unwrap_or_else(|| to_text(one)))
            .collect();
        let is_list = path::is_list(field) || matches!(results, [Value::Array(_)] | [_, _, ..]);
        let items = match results {
            [one @ Value::Object(map)] if !is_list => match as_selector(one) {
                Some(text) => requirements(&text).into_iter().map(String::from).collect(),
                None => Vec::from_iter(map.iter().map(|(k, v)| format!("{k}={}", to_text(v)))),
            },
            _ => elements.clone(),
        };
        Self {
            meaning,
            text: Vec::from_iter(results.iter().map(to_text)).join(" "),
            elements,
            items,
            is_list,
            is_string: !is_list && matches!(results, [Value::String(_)]),
        }
    }

    fn equals(&self, wanted: &str) -> bool {
        let same = |(found, wanted): (&String, &str)| self.meaning.same(found, wanted);
        let words = wanted.split(' ');
        self.text == wanted
            || match &self.elements[..] {
                [one] => same((one, wanted)),
                all => all.len() == words.clone().count() && all.iter().zip(words).all(same),
            }
    }

    fn is_one_of(&self, allowed: &[String]) -> bool {
        let is_allowed = |found: &str| allowed.iter().any(|one| self.meaning.same(found, one));
        match self.elements.is_empty() {
            true => is_allowed(""),
            false => self.elements.iter().all(|one| is_allowed(one)),
        }
    }

    fn contains(&self, wanted: &str) -> bool {
        let has = |wanted: &str| self.items.iter().any(|one| self.meaning.same(one, wanted));
        match self.meaning {
            FieldKind::Text if self.is_string => self.text.contains(wanted),
            FieldKind::Selector if !self.is_list && !self.text.is_empty() => {
                requirements(wanted).into_iter().all(has)
            }
            _ => has(wanted),
        }
    }

    fn has_exactly(&self, wanted: &[String]) -> bool {
        let mut wanted = Vec::from_iter(wanted);
        // An image with any tag must not take the item that a specific one needs.
        wanted.sort_by_key(|one| one.ends_with(":*"));
        let mut left = Vec::from_iter(&self.items);
        let take = |wanted: &&String| {
            let at = left.iter().position(|one| self.meaning.same(one, wanted));
            at.map(|at| left.swap_remove(at)).is_some()
        };
        wanted.iter().all(take) && left.is_empty()
    }

    fn shown(&self) -> String {
        let all = self.items.join(", ");
        match all.char_indices().nth(MAX_SHOWN_CHARS) {
            _ if self.text.is_empty() => "not set".into(),
            _ if all.is_empty() => "empty".into(),
            _ if all.trim().contains('\n') => format!("a text of {} lines", all.lines().count()),
            Some((end, _)) => format!("{}…", &all[..end]),
            None => all,
        }
    }
}

impl Condition {
    /// Whether it is about nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.source().is_empty() && self.effective.is_none()
    }

    /// Its JSONPath or expression.
    pub(crate) fn source(&self) -> &str {
        if self.cel.is_empty() {
            &self.path
        } else {
            &self.cel
        }
    }

    /// Whether it is an expression that must be true.
    fn is_assertion(&self) -> bool {
        !self.cel.is_empty() && self.label.is_empty()
    }

    /// Whether only its author can say what it expects.
    pub(crate) fn needs_words(&self) -> bool {
        self.is_assertion() || self.matches.is_some()
    }

    /// Reports a missing, malformed or contradictory condition of `check`, on an object of `kind`.
    pub(crate) fn validate(&self, table: &Table<'_>, check: &Table<'_>, kind: Option<&str>) {
        let error =
            |key, message: &str, label: &str| table.error(key, "lab::object", message, label);
        if self.is_empty() {
            if let Some(key) = KEYS
                .into_iter()
                .chain(["label", "message", "of", "cel"])
                .find(|key| table.has(key))
            {
                let label = "expected `field` too, as in field = \".data.name\"";
                error(key, &format!("`{key}` requires `field`"), label);
            }
            return;
        }
        let subjects = Vec::from_iter(
            ["field", "cel", "effective"]
                .into_iter()
                .filter(|key| table.has(key)),
        );
        let [subject] = subjects[..] else {
            let label = "expected only one of `field`, `cel` and `effective`";
            return error("", "a condition is about one value", label);
        };
        self.validate_comparison(table, subject);
        let path = &self.path;
        if let Some(effective) = self.effective {
            if let Some(label) = effective.argument_error(&self.of) {
                error(subject, "`of` doesn't fit `effective`", label);
            }
            if let Some(kind) = kind.filter(|kind| !effective.applies_to(kind)) {
                error(
                    subject,
                    &format!("a {kind} has no such value"),
                    "expected another kind",
                );
            }
        } else if table.has("of") {
            error("of", "`of` requires `effective`", "expected no `of`");
        } else if subject == "cel" {
            cel::validate(table, subject, &self.cel, check.has("related"));
        } else if let Err(reason) = expand_relaxed(path).and_then(|full| JsonPath::parse(&full)) {
            let message = format!("`{path}` is not a valid JSONPath: {reason}");
            let label = "expected a path as for `kubectl get -o jsonpath`, such as .data.name";
            error("field", &message, label);
        }
        if self.needs_words() && self.message.is_empty() && !check.has("name") {
            let label = "expected `message` too, or a `name` for the check";
            error(subject, "reports don't show patterns or expressions", label);
        }
    }

    fn validate_comparison(&self, table: &Table<'_>, subject: &'static str) {
        let error =
            |key, message: &str, label: &str| table.error(key, "lab::object", message, label);
        let given: Vec<_> = KEYS.into_iter().filter(|key| table.has(key)).collect();
        match given[..] {
            [] if self.is_assertion() => {}
            [key, ..] if self.is_assertion() => {
                error(
                    key,
                    &format!("`cel` with `{key}` requires `label`"),
                    "expected what reports call the value",
                );
            }
            [] => {
                let label = "expected `value` too, or another condition; use \"\" if the field \
                             must be empty";
                error(subject, &format!("`{subject}` requires `value`"), label);
            }
            [_] | ["min", "max"] => {}
            [first, second, ..] => {
                let message = format!("`{second}` can't be combined with `{first}`");
                let label = "expected only one of them; `fields` takes several conditions";
                error(second, &message, label);
            }
        }
        for (key, bound) in [("min", &self.min), ("max", &self.max)] {
            if table.has(key) && Quantity::parse(bound).is_none() {
                let label = "expected a number with an optional suffix, such as 3 or 64Mi";
                error(key, &format!("`{bound}` is not a quantity"), label);
            }
        }
        if let (Some(min), Some(max)) = (Quantity::parse(&self.min), Quantity::parse(&self.max))
            && min > max
        {
            error("max", "`max` is less than `min`", "expected at least `min`");
        }
        let is_blank = self.contains.is_empty() || self.contains.iter().any(String::is_empty);
        if table.has("contains") && is_blank {
            let label = "expected text that the field must contain";
            error("contains", "`contains` is empty", label);
        }
        if table.has("one_of") && self.one_of.is_empty() {
            error("one_of", "`one_of` is empty", "expected the allowed values");
        }
        if let Some(Err(reason)) = self.matches.as_deref().map(kube_api::pattern::compile) {
            let message = format!("`matches` is not a valid regular expression: {reason}");
            error(
                "matches",
                &message,
                "expected a pattern such as '^v[0-9]+$'",
            );
        }
    }

    /// What reports call the field.
    pub(crate) fn label(&self) -> String {
        match (self.label.as_str(), self.effective) {
            ("", Some(effective)) => effective.label().replace("{}", &self.of),
            ("", None) => path::describe(&self.path),
            (label, _) => label.to_owned(),
        }
    }

    /// Completes a sentence about the field, as in `is at least 3`.
    pub(crate) fn predicate(&self) -> String {
        match self.contains.is_empty() {
            true => format!("is {}", self.expected()),
            false => format!("includes {}", self.contains.join(" and ")),
        }
    }

    /// What the field must be, such as `at least 3`.
    fn expected(&self) -> String {
        let or_unset = |value: &String| match value.as_str() {
            "" => "not set".to_owned(),
            value => value.to_owned(),
        };
        match (self.values.as_deref(), &*self.min, &*self.max) {
            // The check's name says it.
            _ if self.matches.is_some() => String::new(),
            _ if self.set => "set".into(),
            _ if !self.one_of.is_empty() => {
                Vec::from_iter(self.one_of.iter().map(or_unset)).join(" or ")
            }
            _ if !self.contains.is_empty() => {
                format!("something that includes {}", self.contains.join(" and "))
            }
            (Some([]), ..) => "empty".into(),
            (Some(values), ..) => format!("exactly {}", values.join(", ")),
            (None, "", "") => or_unset(&self.value),
            (None, min, "") => format!("at least {min}"),
            (None, "", max) => format!("at most {max}"),
            (None, min, max) if min == max => min.into(),
            (None, min, max) => format!("between {min} and {max}"),
        }
    }

    fn accepts(&self, found: &Selection) -> bool {
        if let Some(pattern) = &self.matches {
            let regex = kube_api::pattern::compile(pattern);
            return regex.is_ok_and(|regex| regex.is_match(&found.items.join(" ")));
        }
        if let Some(values) = &self.values {
            return found.has_exactly(values);
        }
        match (Quantity::parse(&self.min), Quantity::parse(&self.max)) {
            _ if self.set => !found.text.is_empty(),
            _ if !self.one_of.is_empty() => found.is_one_of(&self.one_of),
            _ if !self.contains.is_empty() => self.contains.iter().all(|one| found.contains(one)),
            (None, None) => found.equals(&self.value),
            (min, max) => {
                let is_within = |text: &String| {
                    Quantity::parse(if text == "0%" { "0" } else { text }).is_some_and(|amount| {
                        min.is_none_or(|min| amount >= min) && max.is_none_or(|max| amount <= max)
                    })
                };
                !found.elements.is_empty() && found.elements.iter().all(is_within)
            }
        }
    }

    fn select(&self, object: &Value) -> std::result::Result<Selection, JsonPathError> {
        let parsed = JsonPath::parse(&expand_relaxed(&self.path)?)?.allow_missing_keys(true);
        let error = match parsed.find(object) {
            Ok(results) => return Ok(Selection::new(&self.path, &results.concat())),
            Err(error) => error,
        };
        // An item beyond the end of its list is absent. But among several lists, the others might
        // have had one, so that proves no absence.
        let absent = Selection::new(&self.path, &[]);
        let is_unproven = (absent.is_list || self.path.contains('?')) && self.accepts(&absent);
        match error {
            JsonPathError::OutOfBounds { .. } if !is_unproven => Ok(absent),
            _ => Err(error),
        }
    }

    /// Fails unless `object` meets the condition. Returns what was seen, as a sentence.
    pub(crate) fn check_with(
        &self,
        location: &str,
        object: &Value,
        container: &str,
        related: &Related,
    ) -> Result<String> {
        let unmet = |found| Err(Outcome::failed(location, found, ""));
        let compare = |value: Value| {
            let results = Some(value).filter(|value| !value.is_null());
            self.compare(location, &Selection::new("", results.as_slice()))
        };
        let result = match self.effective {
            // The items of a list of Pods have no kind.
            Some(one) if !one.applies_to(object["kind"].as_str().unwrap_or("Pod")) => {
                unmet("another kind of object")
            }
            Some(one) => compare(one.value(&self.of, object, container, related)),
            None if self.cel.is_empty() => match self.select(object) {
                Ok(found) => self.compare(location, &found),
                Err(why) => Err(Outcome::error(location, format!("{}: {why}", self.label()))),
            },
            None => match cel::evaluate(location, &self.cel, object, related)? {
                None => unmet("a required setting is missing"),
                Some(value) if !self.is_assertion() => compare(value),
                Some(Value::Bool(true)) => Ok(String::new()),
                Some(Value::Bool(false)) => unmet("that is not the case"),
                Some(_) => Err(Outcome::grader_error(
                    location,
                    "the lab's `cel` is neither true nor false",
                )),
            },
        };
        match result {
            Err(Outcome::Failed { .. }) if !self.message.is_empty() => unmet(&self.message),
            other => other,
        }
    }

    fn compare(&self, location: &str, found: &Selection) -> Result<String> {
        let label = self.label();
        // The verb agrees with the noun before the first qualifier.
        let is_qualifier =
            |word: &&str| ["of", "in", "at", "for", "on", "with", "that"].contains(word);
        let noun = label
            .split(' ')
            .take_while(|word| !is_qualifier(word))
            .last()
            .unwrap_or_default();
        let is_plural = noun.ends_with('s') && !noun.ends_with("ss") && !noun.ends_with("us");
        let verb = match is_plural && (found.is_list || found.items.len() > 1) {
            true => "are",
            false => "is",
        };
        let seen = format!("{label} {verb} {}", found.shown());
        match (self.accepts(found), self.set) {
            (true, true) => Ok(format!("{label} {verb} set")),
            (true, false) => Ok(seen),
            (false, true) => Err(Outcome::failed(location, seen, "any value")),
            (false, false) => Err(Outcome::failed(location, seen, self.expected())),
        }
    }
}
