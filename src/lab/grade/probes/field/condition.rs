//! A condition on one field.

use changes::value::{FieldKind, requirements, selector_as_text};
use kube_api::jsonpath::{JsonPath, JsonPathError, expand_relaxed, to_text};
use kube_api::quantity::Quantity;
use lab_format::Table;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::path;
use crate::{probe::Result, verdict::Outcome};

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
    pub path: String,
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
            Some((end, _)) => format!("{}…", &all[..end]),
            None => all,
        }
    }
}

impl Condition {
    /// Reports a missing, malformed or contradictory condition.
    pub(crate) fn validate(&self, table: &Table<'_>) {
        let error =
            |key, message: &str, label: &str| table.error(key, "lab::object", message, label);
        let path = &self.path;
        let given: Vec<_> = KEYS.into_iter().filter(|key| table.has(key)).collect();
        if path.is_empty() {
            if let Some(key) = given.first().or(table.has("label").then_some(&"label")) {
                let label = "expected `field` too, as in field = \".data.name\"";
                error(key, &format!("`{key}` requires `field`"), label);
            }
            return;
        }
        match given[..] {
            [] => {
                let label = "expected `value` too, or another condition; use \"\" if the field \
                             must be empty";
                error("field", "`field` requires `value`", label);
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
        if let Err(reason) = expand_relaxed(path).and_then(|template| JsonPath::parse(&template)) {
            let message = format!("`{path}` is not a valid JSONPath: {reason}");
            let label = "expected a path as for `kubectl get -o jsonpath`, such as .data.name";
            error("field", &message, label);
        }
    }

    /// What reports call the field.
    pub(crate) fn label(&self) -> String {
        match self.label.as_str() {
            "" => path::describe(&self.path),
            label => label.to_owned(),
        }
    }

    /// Completes a sentence about the field, as in `is at least 3`.
    pub(crate) fn predicate(&self) -> String {
        match &self.matches {
            Some(pattern) => format!("matches `{pattern}`"),
            None if self.contains.is_empty() => format!("is {}", self.expected()),
            None => format!("includes {}", self.contains.join(" and ")),
        }
    }

    /// What the field must be, such as `at least 3`.
    fn expected(&self) -> String {
        let or_unset = |value: &String| match value.as_str() {
            "" => "not set".to_owned(),
            value => value.to_owned(),
        };
        if let Some(pattern) = &self.matches {
            return format!("a match for `{pattern}`");
        }
        match (self.values.as_deref(), &*self.min, &*self.max) {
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
    pub(crate) fn check(&self, location: &str, object: &Value) -> Result<String> {
        let label = self.label();
        let found = self
            .select(object)
            .map_err(|reason| Outcome::error(location, format!("{label}: {reason}")))?;
        let subject = label.split(" of ").next().unwrap_or_default();
        let verb = match subject.ends_with('s') && (found.is_list || found.items.len() > 1) {
            true => "are",
            false => "is",
        };
        let seen = format!("{label} {verb} {}", found.shown());
        match (self.accepts(&found), self.set) {
            (true, true) => Ok(format!("{label} {verb} set")),
            (true, false) => Ok(seen),
            (false, true) => Err(Outcome::failed(location, seen, "any value")),
            (false, false) => Err(Outcome::failed(location, seen, self.expected())),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each row: a condition, then values of `.spec.KEY` that meet it, then values that don't.
    /// `null` leaves the key out.
    const ROWS: &str = r#"
        a | "value": "1" | 1; "1" | "1000m"; null
        a | "value": "" | null; "" | 0
        a | "set": true | 0 | null
        a | "min": "250m" | "0.25" | "249m"
        a | "min": "1Mi", "max": "1Gi" | "1024Mi" | "1025Mi"
        a | "max": "0" | 0 | null
        a | "max": "30" | "0%" | "25%"
        a | "one_of": ["", "false"] | null; false; [false, false] | true; [false, true]
        a | "one_of": ["x", "y"] | "y" | null; "xy"; []
        a | "values": ["x", "y"] | ["y", "x"] | ["x"]; ["x", "y", "z"]; ["x", "y", "y"]; null
        a | "values": [] | null; [] | ["x"]
        a | "contains": ["get"] | ["list", "get"]; "forget it" | ["forget"]; null
        a | "contains": ["80"] | 80; [80] | 8080
        a | "contains": ["k=v"] | {"k": "v", "l": "w"} | {"k": "vv"}
        a[*] | "contains": ["delete"] | ["delete"] | ["deletecollection"]
        a | "matches": "^sleep \\d+$" | ["sleep", "9"]; "sleep 1" | "sleep x"; null
        a[1] | "value": "y" | ["x", "y"] | ["x"]; null
        a[1] | "value": "" | ["x"] | ["x", "y"]
        mountPath | "contains": ["/data"] | "/data/" | "/data2"
        image[*] | "value": "a b" | ["a:latest", "b"] | ["b", "a"]; ["a"]
        image | "values": ["a:*", "a:1"] | ["a:1", "a:2"] | ["a:2", "a:3"]
        limits | "values": ["cpu=0.5"] | {"cpu": "500m"} | {"cpu": "500m", "memory": "1"}
        selector | "value": "a=b" | {"a": "b"}; {"matchLabels": {"a": "b"}} | {"a": "b", "c": "d"}; {}
        selector | "value": "a=b" | {"matchExpressions": [{"key": "a", "operator": "In", "values": ["b"]}]} | null
        selector | "value": "{}" | {}; {"matchLabels": {}} | null; {"a": "b"}
        selector | "value": "" | null | {}
        selector | "contains": ["a=b,c=d"] | {"a": "b", "c": "d", "e": "f"} | {"a": "b"}; null
    "#;

    fn condition(field: &str, keys: &str) -> Condition {
        serde_json::from_str(&format!(r#"{{"field": "{field}", {keys}}}"#)).expect(keys)
    }

    #[test]
    fn conditions_accept_and_reject() {
        for row in ROWS.trim().lines() {
            let cells: Vec<&str> = row.trim().split(" | ").collect();
            let condition = condition(&format!(".spec.{}", cells[0]), cells[1]);
            let key = cells[0].split('[').next().unwrap();
            for (values, passes) in [(cells[2], true), (cells[3], false)] {
                for value in values.split("; ") {
                    let object = match serde_json::from_str(value).expect(value) {
                        Value::Null => json!({"spec": {}}),
                        value => json!({"spec": {key: value}}),
                    };
                    match condition.check("here", &object) {
                        Ok(_) if passes => {}
                        Err(Outcome::Failed { .. }) if !passes => {}
                        other => panic!("{value} in {row}: {other:?}"),
                    }
                }
            }
        }
    }

    #[test]
    fn a_short_list_does_not_hide_the_items_of_another() {
        let object = json!({"a": [{"b": [1]}, {"b": [1, 2]}]});
        let outcome = condition(".a[*].b[1]", r#""value": """#).check("here", &object);
        assert!(matches!(outcome, Err(Outcome::Error { .. })), "{outcome:?}");
    }

    #[test]
    fn failures_are_told_in_plain_words() {
        let object = json!({"spec": {"backoffLimit": 7, "modes": ["a", "b"]}});
        for (field, keys, found, expected) in [
            (
                ".spec.backoffLimit",
                r#""one_of": ["", "6"]"#,
                "the backoffLimit is 7",
                "not set or 6",
            ),
            (
                ".spec.modes",
                r#""values": ["a"]"#,
                "the modes are a, b",
                "exactly a",
            ),
            (
                ".spec.x",
                r#""set": true, "label": "the deadline""#,
                "the deadline is not set",
                "any value",
            ),
        ] {
            let outcome = condition(field, keys).check("here", &object);
            assert_eq!(outcome, Err(Outcome::failed("here", found, expected)));
        }
    }
}
