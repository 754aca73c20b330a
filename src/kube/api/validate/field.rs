//! A cursor into the object being validated, which lets most rules fit on one line.
//!
//! Since 1.36, some rules are declared in the API schema. Their errors come after those of the
//! handwritten rules.

use std::cell::RefCell;

use serde_json::Value;

use super::{FieldError, labels, quantity, shown};
use crate::object::{at, int, list, map, text};
use crate::quantity::Quantity;

#[derive(Default)]
struct Found {
    written: RefCell<Vec<FieldError>>,
    declared: RefCell<Vec<FieldError>>,
}

/// Runs `rules` on the whole object and adds what they find to `errors`. `old` is the stored object
/// on update. Duplicate errors are dropped.
pub(super) fn check(
    object: &Value,
    old: Option<&Value>,
    errors: &mut Vec<FieldError>,
    rules: impl Fn(&Field<'_>),
) {
    let found = Found::default();
    rules(&Field {
        value: object,
        old,
        path: String::new(),
        found: &found,
        declared: false,
    });
    let written = found.written.into_inner().into_iter();
    for error in written.chain(found.declared.into_inner()) {
        if !errors.contains(&error) {
            errors.push(error);
        }
    }
}

/// The rules of one field.
pub(crate) type Rules = fn(&Field<'_>);

/// A field: its value (null if it is missing) and its path.
#[derive(Clone)]
pub(crate) struct Field<'a> {
    pub(super) value: &'a Value,
    /// The value in the stored object on update; none on create and in lists, whose
    /// items may have moved.
    pub(super) old: Option<&'a Value>,
    path: String,
    found: &'a Found,
    declared: bool,
}

/// Navigation.
impl<'a> Field<'a> {
    /// The field below this one; `path` may have several steps.
    pub(crate) fn at(&self, path: &str) -> Field<'a> {
        Field {
            old: self.old.map(|old| at(old, path)),
            ..self.with(at(self.value, path), &format!(".{path}"))
        }
    }

    /// The items of the list at `path`.
    pub(crate) fn items(&self, path: &str) -> Vec<Field<'a>> {
        let items = list(self.value, path).iter().enumerate();
        items
            .map(|(index, value)| self.with(value, &format!(".{path}[{index}]")))
            .collect()
    }

    /// Keys and fields of the map at `path`, by key.
    pub(crate) fn entries(&self, path: &str) -> Vec<(&'a str, Field<'a>)> {
        let entries = map(self.value, path).into_iter().flatten();
        entries
            .map(|(key, value)| (key.as_str(), self.with(value, &format!(".{path}[{key}]"))))
            .collect()
    }

    /// The same value, reported under another path. Some upstream errors don't use the field's real
    /// path.
    pub(crate) fn called(&self, path: &str) -> Field<'a> {
        Field {
            path: path.to_string(),
            ..self.clone()
        }
    }

    /// Another value, reported under this field's path.
    pub(crate) fn of(&self, value: &'a Value) -> Field<'a> {
        Field {
            value,
            ..self.clone()
        }
    }

    /// How many errors were found so far, in the whole object.
    pub(crate) fn errors(&self) -> usize {
        self.found.written.borrow().len()
    }

    /// The same field for a rule that the schema declares.
    pub(crate) fn declared(&self) -> Field<'a> {
        Field {
            declared: true,
            ..self.clone()
        }
    }

    fn with(&self, value: &'a Value, step: &str) -> Field<'a> {
        let path = format!("{}{step}", self.path);
        Field {
            value,
            old: None,
            path: path.trim_start_matches('.').to_string(),
            ..self.clone()
        }
    }

    /// Whether the field is present, even if empty.
    pub(crate) fn is_set(&self) -> bool {
        !self.value.is_null()
    }

    /// Whether the field is missing, or an empty string, list or map.
    pub(crate) fn is_empty(&self) -> bool {
        empty(self.value)
    }

    /// Whether an update changes it.
    pub(crate) fn changed(&self) -> bool {
        self.old.is_some_and(|old| !same(old, self.value))
    }

    /// The text; empty if there is none.
    pub(crate) fn text(&self) -> &'a str {
        self.value.as_str().unwrap_or("")
    }

    /// The text at `path` below; empty if there is none.
    pub(crate) fn text_at(&self, path: &str) -> &'a str {
        text(self.value, path)
    }

    /// The number at `path` below; zero if there is none.
    pub(crate) fn int_at(&self, path: &str) -> i64 {
        int(self.value, path).unwrap_or(0)
    }

    /// The quantity, if it is one.
    pub(crate) fn quantity(&self) -> Option<Quantity> {
        quantity(self.value)
    }
}

/// Error reporting.
impl Field<'_> {
    fn add(&self, error: FieldError) {
        let list = if self.declared {
            &self.found.declared
        } else {
            &self.found.written
        };
        list.borrow_mut().push(error);
    }

    fn add_text(&self, reason: &'static str, message: String) {
        self.add(FieldError {
            reason,
            field: self.path.clone(),
            message,
        });
    }

    /// Reports an invalid value. A missing one is shown as an empty string.
    pub(crate) fn invalid(&self, detail: &str) {
        let none = Value::from("");
        self.invalid_as(if self.is_set() { self.value } else { &none }, detail);
    }

    /// Reports an invalid value, showing `value`.
    pub(crate) fn invalid_as(&self, value: &Value, detail: &str) {
        self.add(FieldError::invalid(self.path.as_str(), value, detail));
    }

    /// Reports an invalid value, already formatted as `shown`.
    pub(crate) fn invalid_text(&self, shown: &str, detail: &str) {
        self.add_text("FieldValueInvalid", join(["Invalid value", shown, detail]));
    }

    /// Reports a value longer than `most` bytes.
    pub(crate) fn too_long(&self, most: usize) {
        let message = format!("Too long: may not be more than {most} bytes");
        self.add_text("FieldValueTooLong", message);
    }

    /// Reports a missing value.
    pub(crate) fn missing(&self, detail: &str) {
        self.add(FieldError::required(self.path.as_str(), detail));
    }

    /// Reports a field that must not be set or changed.
    pub(crate) fn forbidden(&self, detail: &str) {
        self.add_text("FieldValueForbidden", join(["Forbidden", "", detail]));
    }

    /// Reports a reference to something that doesn't exist.
    pub(crate) fn not_found(&self, detail: &str) {
        let value = shown(self.value);
        self.add_text("FieldValueNotFound", join(["Not found", &value, detail]));
    }

    /// Reports a duplicate value.
    pub(crate) fn duplicate(&self) {
        self.add(FieldError::duplicate(self.path.as_str(), self.value));
    }

    /// Reports a duplicate value, already formatted as `shown`.
    pub(crate) fn duplicate_text(&self, shown: &str, detail: &str) {
        self.add_text(
            "FieldValueDuplicate",
            join(["Duplicate value", shown, detail]),
        );
    }

    /// Reports a value that isn't in `allowed`. A missing one is shown as an empty string.
    pub(crate) fn unsupported(&self, allowed: &[&str]) {
        match self.value {
            Value::Null => self.unsupported_text("\"\"", allowed),
            value => self.unsupported_text(&shown(value), allowed),
        }
    }

    /// Reports a preformatted `value` that isn't in `allowed`.
    pub(crate) fn unsupported_text(&self, value: &str, allowed: &[&str]) {
        let allowed: Vec<String> = allowed.iter().map(|word| format!("{word:?}")).collect();
        self.add_text(
            "FieldValueNotSupported",
            format!(
                "Unsupported value: {value}: supported values: {}",
                allowed.join(", ")
            ),
        );
    }
}

/// Rules.
impl Field<'_> {
    /// Requires a value, and returns whether there is one.
    pub(crate) fn required(&self, detail: &str) -> bool {
        if self.is_empty() {
            self.missing(detail);
        }
        !self.is_empty()
    }

    /// If it is set, it must be one of `allowed`.
    pub(crate) fn one_of(&self, allowed: &[&str]) {
        if self.is_set() && !allowed.contains(&self.text()) {
            self.unsupported(allowed);
        }
    }

    /// It must be one of `allowed`; a missing one counts as an empty string.
    pub(crate) fn must_be(&self, allowed: &[&str]) {
        if !allowed.contains(&self.text()) {
            self.unsupported(allowed);
        }
    }

    /// Reports each problem that `format` finds in the string.
    pub(crate) fn format<P: IntoIterator<Item = String>>(&self, format: impl Fn(&str) -> P) {
        for problem in format(self.text()) {
            self.invalid(&problem);
        }
    }

    /// If it is set, the number must not be below `least`.
    pub(crate) fn at_least(&self, least: i64) {
        if self.value.as_i64().is_some_and(|number| number < least) {
            self.invalid(&format!("must be greater than or equal to {least}"));
        }
    }

    /// If it is set, the number must be between `low` and `high`.
    pub(crate) fn between(&self, low: i64, high: i64) {
        let number = self.value.as_i64();
        if number.is_some_and(|number| !(low..=high).contains(&number)) {
            self.invalid(&format!("must be between {low} and {high}, inclusive"));
        }
    }

    /// The quantity must not be below zero.
    pub(crate) fn not_negative(&self) {
        if self.quantity().is_some_and(Quantity::is_negative) {
            self.invalid("must be greater than or equal to 0");
        }
    }

    /// The quantity must be more than zero.
    pub(crate) fn positive(&self) {
        if self.quantity().is_some_and(|size| size <= Quantity::ZERO) {
            self.invalid("must be greater than zero");
        }
    }

    /// A text must not be longer than `most` bytes.
    pub(crate) fn shorter(&self, most: usize) {
        if self.text().len() > most {
            self.too_long(most);
        }
    }

    /// Allows at most `most` items, and returns whether the list complies.
    pub(crate) fn at_most_items(&self, most: usize) -> bool {
        let count = self.value.as_array().map_or(0, Vec::len);
        if count > most {
            let message = format!("Too many: {count}: must have at most {most} items");
            self.add_text("FieldValueTooMany", message);
        }
        count <= most
    }

    /// Forbids changes on update.
    pub(crate) fn immutable(&self) {
        if self.changed() {
            const WHY: &str = "field is immutable";
            // Declared rules do not show the value.
            if self.declared {
                self.invalid_text("null", WHY);
            } else {
                self.invalid(WHY);
            }
        }
    }

    /// The declarative rules "required" and "immutable".
    pub(crate) fn fixed(&self) {
        if !self.changed() {
            self.declared().required("");
            return;
        }
        self.required("");
        self.declared().immutable();
    }

    /// A map of labels.
    pub(crate) fn labels(&self) {
        labels(self.value, &self.path, &mut self.found.written.borrow_mut());
    }

    /// A label selector.
    pub(crate) fn selector(&self) {
        self.at("matchLabels").labels();
        for rule in self.items("matchExpressions") {
            let values = rule.at("values");
            match rule.text_at("operator") {
                "In" | "NotIn" => {
                    values.required("must be specified when `operator` is 'In' or 'NotIn'");
                }
                "Exists" | "DoesNotExist" => {
                    if !values.is_empty() {
                        values.forbidden(
                            "may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
                        );
                    }
                }
                _ => rule.at("operator").invalid("not a valid selector operator"),
            }
            rule.at("key").format(super::qualified_name);
            for value in rule.items("values") {
                value.format(super::label_value);
            }
        }
    }
}

/// Joins the non-empty parts of a message.
fn join(parts: [&str; 3]) -> String {
    let parts = parts.into_iter().filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(": ")
}

fn at_key<'a>(value: &'a Value, key: &str) -> &'a Value {
    value.get(key).unwrap_or(&Value::Null)
}

fn empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    }
}

/// Semantic equality, in which empty and missing values are equal.
pub(super) fn same(old: &Value, new: &Value) -> bool {
    match (old, new) {
        (Value::Object(a), Value::Object(b)) => {
            let keys = a.keys().chain(b.keys().filter(|key| !a.contains_key(*key)));
            keys.into_iter()
                .all(|key| same(at_key(old, key), at_key(new, key)))
        }
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b))
        }
        _ => old == new || (empty(old) && empty(new)),
    }
}
