//! A condition on a field of an object, for the probes `object` and `pods`.

use kube_api::jsonpath::{JsonPath, JsonPathError, expand_relaxed};
use kube_api::quantity::Quantity;
use lab_format::Table;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::{probe::Result, verdict::Outcome};

// A doc comment would become part of the probes' descriptions.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct Field {
    /// A JSONPath, such as `.data.name`. Requires `value`, `set`, or `min` and/or `max`.
    #[serde(default, rename = "field")]
    pub path: String,
    /// The exact value that `field` must have.
    #[serde(default)]
    value: String,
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

impl Field {
    /// Reports a missing, malformed or contradictory condition.
    pub fn validate(&self, table: &Table<'_>) {
        let error =
            |key, message: &str, label: &str| table.error(key, "lab::object", message, label);
        let path = &self.path;
        let keys = ["value", "set", "min", "max"];
        let given: Vec<_> = keys.into_iter().filter(|key| table.has(key)).collect();
        match given[..] {
            [] if path.is_empty() => return,
            [key, ..] if path.is_empty() => {
                let label = "expected `field` too, as in field = \".data.name\"";
                return error(key, &format!("`{key}` requires `field`"), label);
            }
            [] => {
                let label = "expected `value` too; use \"\" if the field must be empty";
                error("field", "`field` requires `value`", label);
            }
            [_] | ["min", "max"] => {}
            [first, second, ..] => {
                let message = format!("`{second}` can't be combined with `{first}`");
                error(second, &message, "expected only one of them");
            }
        }
        for (key, bound) in [("min", &self.min), ("max", &self.max)] {
            if table.has(key) && Quantity::parse(bound).is_none() {
                let label = "expected a number with an optional suffix, such as 3 or 64Mi";
                error(key, &format!("`{bound}` is not a quantity"), label);
            }
        }
        if let Err(reason) = expand_relaxed(path).and_then(|template| JsonPath::parse(&template)) {
            let message = format!("`{path}` is not a valid JSONPath: {reason}");
            let label = "expected a path as for `kubectl get -o jsonpath`, such as .data.name";
            error("field", &message, label);
        }
    }

    /// What the field must be, such as `at least 3`.
    pub fn expected(&self) -> String {
        match (self.min.as_str(), self.max.as_str()) {
            _ if self.set => "set".into(),
            ("", "") if self.value.is_empty() => "unset".into(),
            ("", "") => self.value.clone(),
            (min, "") => format!("at least {min}"),
            ("", max) => format!("at most {max}"),
            (min, max) => format!("between {min} and {max}"),
        }
    }

    fn accepts(&self, found: &str) -> bool {
        let amount = Quantity::parse(if found == "0%" { "0" } else { found });
        match (Quantity::parse(&self.min), Quantity::parse(&self.max)) {
            _ if self.set => !found.is_empty(),
            (None, None) => found == self.value,
            (min, max) => amount.is_some_and(|amount| {
                min.is_none_or(|min| amount >= min) && max.is_none_or(|max| amount <= max)
            }),
        }
    }

    /// Fails unless `object` meets the condition. Without a path, every object does.
    pub fn check(&self, location: &str, object: &Value) -> Result<()> {
        let path = &self.path;
        if path.is_empty() {
            return Ok(());
        }
        let found = value_at(object, path)
            .map_err(|reason| Outcome::error(location, format!("{path}: {reason}")))?;
        let found = match found.as_str() {
            found if self.accepts(found) => return Ok(()),
            "" => format!("it has no {path}"),
            found => format!("{path} is {found}"),
        };
        let expected = format!("{path} to be {}", self.expected());
        Err(Outcome::failed(location, found, expected))
    }
}

/// The value at `field`, as `kubectl get -o jsonpath` prints it. Empty if there is none.
///
/// # Errors
/// `field` is not a valid JSONPath.
pub fn value_at(object: &Value, field: &str) -> std::result::Result<String, JsonPathError> {
    JsonPath::parse(&expand_relaxed(field)?)?
        .allow_missing_keys(true)
        .render(object)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn bounds_compare_quantities_and_reject_missing_fields() {
        for (keys, accepted, rejected) in [
            (json!({"value": "1"}), "1", "1000m"),
            (json!({"value": ""}), "", "0"),
            (json!({"set": true}), "0", ""),
            (json!({"min": "250m"}), "0.25", "249m"),
            (json!({"min": "1Mi", "max": "1Gi"}), "1024Mi", "1025Mi"),
            (json!({"max": "0"}), "0", ""),
            (json!({"max": "30"}), "0%", "25%"),
        ] {
            let field = Field::deserialize(&keys).unwrap();
            assert!(field.accepts(accepted), "{keys}");
            assert!(!field.accepts(rejected), "{keys}");
        }
    }
}
