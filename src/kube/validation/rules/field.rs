//! A cursor into the object being validated, which lets most rules fit on one line.
//!
//! Since 1.36, some rules are declared in the API schema. Their errors come after those of the
//! handwritten rules.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;

use serde_json::Value;

use super::{FieldError, NameFormat, format_value, internal, quantity};
use kube_api::object::{at, int, list, map, text};
use kube_api::quantity::Quantity;

/// Further errors are dropped, so that a huge object can't cause a far larger response.
const MAX_ERRORS: usize = 1000;
/// Likewise for their total size: each error may quote a whole list.
const MAX_ERROR_BYTES: usize = 1 << 20;

#[derive(Default)]
struct Findings {
    written: RefCell<Vec<FieldError>>,
    declared: RefCell<Vec<FieldError>>,
    size_bytes: Cell<usize>,
}

impl Findings {
    fn has_room(&self) -> bool {
        self.written.borrow().len() + self.declared.borrow().len() < MAX_ERRORS
            && self.size_bytes.get() < MAX_ERROR_BYTES
    }
}

/// Runs `rules` on the whole object and returns the errors that they find. `old` is the stored object
/// on update. Duplicate errors are dropped.
pub(crate) fn check(
    object: &Value,
    old: Option<&Value>,
    rules: &dyn Fn(&Field<'_>),
) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let found = Findings::default();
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
    errors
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
    pub(super) path: String,
    found: &'a Findings,
    declared: bool,
}

/// Navigation.
impl<'a> Field<'a> {
    /// The field below this one; `path` may have several steps.
    pub(crate) fn at(&self, path: &str) -> Field<'a> {
        Field {
            old: self.old.map(|old| at(old, path)),
            ..self.child(at(self.value, path), &format!(".{path}"))
        }
    }

    /// The items of the list at `path`.
    pub(crate) fn items(&self, path: &str) -> Vec<Field<'a>> {
        let items = list(self.value, path).iter().enumerate();
        items
            .map(|(index, value)| self.child(value, &format!(".{path}[{index}]")))
            .collect()
    }

    /// Like [`Field::items`], and whether an earlier item has the same values at `keys`. Without
    /// keys, whole items are compared.
    pub(crate) fn items_with_duplicates(
        &self,
        path: &str,
        keys: &[&str],
    ) -> Vec<(Field<'a>, bool)> {
        let mut seen = HashSet::new();
        let repeats = list(self.value, path).iter().map(|item| {
            !seen.insert(match keys {
                [] => vec![item],
                _ => keys.iter().map(|key| at(item, key)).collect(),
            })
        });
        self.items(path).into_iter().zip(repeats).collect()
    }

    /// The entry of this map, whose `key` may contain dots.
    pub(crate) fn key(&self, key: &str) -> Field<'a> {
        Field {
            old: self.old.map(|old| at_key(old, key)),
            ..self.child(at_key(self.value, key), &format!("[{key}]"))
        }
    }

    /// The stored value; null if there is none.
    pub(crate) fn old_value(&self) -> &'a Value {
        self.old.unwrap_or(&Value::Null)
    }

    /// Keys and fields of the map at `path`, by key.
    pub(crate) fn entries(&self, path: &str) -> Vec<(&'a str, Field<'a>)> {
        let entries = map(self.value, path).into_iter().flatten();
        entries
            .map(|(key, value)| (key.as_str(), self.child(value, &format!(".{path}[{key}]"))))
            .collect()
    }

    /// The same value, reported under another path. Some upstream errors don't use the field's real
    /// path.
    pub(crate) fn with_path(&self, path: &str) -> Field<'a> {
        Field {
            path: path.to_string(),
            ..self.clone()
        }
    }

    /// Another value, reported under this field's path.
    pub(crate) fn with_value(&self, value: &'a Value) -> Field<'a> {
        Field {
            value,
            ..self.clone()
        }
    }

    /// How many errors were found so far, in the whole object.
    pub(crate) fn error_count(&self) -> usize {
        self.found.written.borrow().len()
    }

    /// The same field for a rule that the schema declares.
    pub(crate) fn declared(&self) -> Field<'a> {
        Field {
            declared: true,
            ..self.clone()
        }
    }

    /// A value below this one. `step` is `.name` or `[key]`.
    pub(super) fn child(&self, value: &'a Value, step: &str) -> Field<'a> {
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
        self.old.is_some_and(|old| old != self.value)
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
    pub(super) fn add(&self, error: FieldError) {
        let list = if self.declared {
            &self.found.declared
        } else {
            &self.found.written
        };
        if self.found.has_room() {
            let size = &self.found.size_bytes;
            size.set(size.get() + error.field.len() + error.message.len());
            list.borrow_mut().push(error);
        }
    }

    pub(super) fn add_text(&self, reason: &'static str, message: String) {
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
        if self.found.has_room() {
            self.add(FieldError::invalid(self.path.as_str(), value, detail));
        }
    }

    /// Reports an invalid value, already formatted as `shown`.
    pub(crate) fn invalid_text(&self, shown: &str, detail: &str) {
        self.add_text("FieldValueInvalid", join(["Invalid value", shown, detail]));
    }

    /// Reports an invalid value, shown as the type `kind` of `internal.txt`.
    pub(crate) fn invalid_typed(&self, kind: &str, detail: &str) {
        if self.found.has_room() {
            self.invalid_text(&internal::json(kind, self.value), detail);
        }
    }

    /// Adds a warning about this field.
    pub(crate) fn warn(&self, text: &str) {
        self.warn_plain(&format!("{}: {text}", self.path));
    }

    /// Adds a warning without a path.
    pub(crate) fn warn_plain(&self, text: &str) {
        self.with_path("").add_text("", text.to_owned());
    }

    /// Reports that a check could not be made.
    pub(crate) fn internal_error(&self, detail: &str) {
        self.add_text("InternalError", format!("Internal error: {detail}"));
    }

    /// Reports a value longer than `max` bytes.
    pub(crate) fn too_long(&self, max: usize) {
        let message = format!("Too long: may not be more than {max} bytes");
        self.add_text("FieldValueTooLong", message);
    }

    /// Reports a list or map of `count` items, where `max` are allowed.
    pub(crate) fn too_many(&self, count: usize, max: usize) {
        let items = if max == 1 { "item" } else { "items" };
        self.add_text(
            "FieldValueTooMany",
            format!("Too many: {count}: must have at most {max} {items}"),
        );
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
        let value = go::quote(self.text());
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
            value => self.unsupported_text(&format_value(value), allowed),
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

    /// Requires a string of that format.
    pub(crate) fn required_as(&self, format: NameFormat) {
        if self.required("") {
            self.format(format);
        }
    }

    /// If it is set, the string must have that format.
    pub(crate) fn optional(&self, format: NameFormat) {
        if self.is_set() {
            self.format(format);
        }
    }

    /// Requires each of the fields below this one.
    pub(crate) fn require_fields(&self, fields: &[&str]) {
        for field in fields {
            self.at(field).required("");
        }
    }

    /// Forbids each of the fields below this one.
    pub(crate) fn forbid_fields(&self, fields: &[&str], detail: &str) {
        for field in fields
            .iter()
            .filter(|field| !at(self.value, field).is_null())
        {
            self.at(field).forbidden(detail);
        }
    }

    /// Like [`Field::immutable`], showing the value as the type `kind` of `internal.txt`.
    pub(crate) fn immutable_typed(&self, kind: &str) {
        if self.changed() {
            self.invalid_typed(kind, "field is immutable");
        }
    }

    /// If it is set, it must be one of `allowed`.
    pub(crate) fn one_of(&self, allowed: &[&str]) {
        if self.is_set() && !allowed.contains(&self.text()) {
            self.unsupported(allowed);
        }
    }

    /// It must be one of `allowed`; a missing one counts as an empty string.
    pub(crate) fn required_one_of(&self, allowed: &[&str]) {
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

    /// If it is set, the number must not be below `min`.
    pub(crate) fn at_least(&self, min: i64) {
        if self.value.as_i64().is_some_and(|number| number < min) {
            self.invalid(&format!("must be greater than or equal to {min}"));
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

    /// A text must not be longer than `max` bytes.
    pub(crate) fn max_length(&self, max: usize) {
        if self.text().len() > max {
            self.too_long(max);
        }
    }

    /// Allows at most `max` items, and returns whether the list complies.
    pub(crate) fn at_most_items(&self, max: usize) -> bool {
        let count = self.value.as_array().map_or(0, Vec::len);
        if count > max {
            self.too_many(count, max);
        }
        count <= max
    }

    /// Forbids changes on update.
    pub(crate) fn immutable(&self) {
        if self.changed() {
            const MESSAGE: &str = "field is immutable";
            // Declared rules do not show the value.
            if self.declared {
                self.invalid_text("null", MESSAGE);
            } else {
                self.invalid_as(self.value, MESSAGE);
            }
        }
    }

    /// The declarative rule "immutable" and other `rules`. If the field has changed, their
    /// handwritten twins apply instead.
    pub(crate) fn immutable_with(&self, rules: Rules) {
        if self.changed() {
            rules(self);
            self.declared().immutable();
        } else {
            rules(&self.declared());
        }
    }

    /// A map of labels.
    pub(crate) fn labels(&self) {
        for (key, value) in self.value.as_object().into_iter().flatten() {
            for problem in super::qualified_name(key) {
                self.invalid_as(&key.as_str().into(), &problem);
            }
            self.with_value(value).format(super::label_value);
        }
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
