//! Checks a value against an OpenAPI schema, with the messages of `kube-openapi`.

use std::collections::HashMap;

use serde_json::Value;

use super::format;
use crate::rules::field::{Field, check};
use crate::rules::format_value;
use kube_api::jsonpath::to_text;
use kube_api::object::{flag, list, strings, text};
use kube_api::schema::structural::{self, INT_OR_STRING, LIST_TYPE};

/// Checks `root`. On update, the parts that haven't changed are exempt.
pub(super) fn validate(schema: &Value, root: &Field<'_>) {
    Node {
        schema,
        field: root.clone(),
        root,
    }
    .check();
}

/// A value and its schema.
struct Node<'a> {
    schema: &'a Value,
    field: Field<'a>,
    /// Where validation started. Messages name a field relative to it.
    root: &'a Field<'a>,
}

impl<'a> Node<'a> {
    fn name(&self) -> &str {
        let path = &self.field.path;
        path.strip_prefix(&self.root.path)
            .unwrap_or(path)
            .trim_start_matches('.')
    }

    fn report(&self, value: &Value, what: &str) {
        self.field
            .invalid_as(value, &format!("{} in body should {what}", self.name()));
    }

    fn wrong_type(&self, expected: &str, found: &str) {
        let (name, found) = (self.name(), go::quote(found));
        let message =
            format!("Invalid value: {found}: {name} in body must be of type {expected}: {found}");
        self.field.add_text("FieldValueTypeInvalid", message);
    }

    /// Reports an error that Kubernetes doesn't attribute to a field.
    fn general_error(&self, message: &str) {
        let path = if self.root.path.is_empty() {
            "<nil>"
        } else {
            &self.root.path
        };
        self.field.with_path(path).invalid_text("\"\"", message);
    }

    fn limit(&self, keyword: &str) -> Option<usize> {
        self.schema[keyword].as_u64()?.try_into().ok()
    }

    fn descend(&self, schema: &'a Value, mut field: Field<'a>, old: Option<&'a Value>) {
        field.old = old;
        Node {
            schema,
            field,
            root: self.root,
        }
        .check();
    }

    fn check(&self) {
        let value = self.field.value;
        if !self.schema.is_object() || self.field.old == Some(value) {
            return;
        }
        self.check_type();
        if !value.is_null() {
            self.alternatives();
        }
        match value {
            Value::String(string) => self.string(string),
            Value::Number(number) => self.number(number.as_f64().unwrap_or_default()),
            Value::Array(items) => self.items(items),
            Value::Object(fields) => self.fields(fields),
            _ => {}
        }
        let allowed = list(self.schema, "enum");
        if !allowed.is_empty() && !allowed.contains(value) {
            let allowed: Vec<String> = allowed.iter().map(to_text).collect();
            self.field.unsupported_text(
                &format_value(value),
                &Vec::from_iter(allowed.iter().map(String::as_str)),
            );
        }
    }

    fn check_type(&self) {
        let expected = match text(self.schema, "type") {
            _ if flag(self.schema, INT_OR_STRING) => "integer,string",
            "" => return,
            other => other,
        };
        // If the schema has a format, most values are described by the format of their Go type.
        let (found, found_format) = match self.field.value {
            Value::Null if flag(self.schema, "nullable") => return,
            Value::Number(_) if expected == "number" => return,
            Value::Number(n) if n.as_f64().is_some_and(|n| n.fract() != 0.0) => {
                ("number", Some("float64"))
            }
            Value::Number(_) => ("integer", Some("int64")),
            Value::Bool(_) => ("boolean", Some("")),
            Value::Object(_) => ("object", Some("")),
            Value::Array(_) => ("array", None),
            Value::String(_) => ("string", None),
            Value::Null => ("null", None),
        };
        match (text(self.schema, "format"), found_format) {
            _ if expected.contains(found) => {}
            ("", _) | (_, None) => self.wrong_type(expected, found),
            (format, Some(found)) => self.wrong_type(format, found),
        }
    }

    fn alternatives(&self) {
        let passes = |schema: &&Value| {
            check(self.field.value, None, &|root| validate(schema, root)).is_empty()
        };
        let count = |schemas: &[Value]| schemas.iter().filter(passes).count();
        let must =
            |what: &str| self.general_error(&format!("{} must {what}", go::quote(self.name())));
        let explain = |schema| self.descend(schema, self.field.clone(), None);
        if let all @ [first, ..] = list(self.schema, "anyOf")
            && count(all) == 0
        {
            must("validate at least one schema (anyOf)");
            explain(first);
        }
        if let all @ [first, ..] = list(self.schema, "oneOf") {
            const ONE_OF: &str = "validate one and only one schema (oneOf). Found";
            match count(all) {
                0 => {
                    must(&format!("{ONE_OF} none valid"));
                    explain(first);
                }
                1 => {}
                more => must(&format!("{ONE_OF} {more} valid alternatives")),
            }
        }
        let all = list(self.schema, "allOf");
        let failed = all.iter().filter(|schema| {
            let before = self.field.error_count();
            self.descend(schema, self.field.clone(), None);
            self.field.error_count() > before
        });
        match failed.count() {
            0 => {}
            some if some < all.len() => must("validate all the schemas (allOf)"),
            _ => must("validate all the schemas (allOf). None validated"),
        }
        if self.schema.get("not").as_ref().is_some_and(passes) {
            must("not validate the schema (not)");
        }
    }

    fn string(&self, string: &str) {
        let (length, pattern) = (string.chars().count(), text(self.schema, "pattern"));
        if let Some(most) = self.limit("maxLength").filter(|most| length > *most) {
            self.field.too_long(most);
        } else if let Some(least) = self.limit("minLength").filter(|least| length < *least) {
            self.report(self.field.value, &format!("be at least {least} chars long"));
        } else if !pattern.is_empty() && !format::matches(pattern, string) {
            self.report(self.field.value, &format!("match '{pattern}'"));
        }
        let format = text(self.schema, "format");
        if format::conforms(format, string) == Some(false) {
            self.wrong_type(format, string);
        }
    }

    fn number(&self, number: f64) {
        let (value, format) = (self.field.value, text(self.schema, "format"));
        let most = if format == "int32" {
            i32::MAX.into()
        } else {
            i64::MAX as f64
        };
        if self.schema["type"] == "integer"
            && (number.fract() != 0.0 || !(-most - 1.0..=most).contains(&number))
        {
            let format = match format {
                "" => "(default format)".to_owned(),
                _ => format!("with format {format}"),
            };
            self.general_error(&format!(
                "Checked value must be of type integer {format} in {}",
                self.name()
            ));
        }
        if let Some(factor) = self.schema["multipleOf"].as_f64()
            && (number / factor - (number / factor).round()).abs() > 1e-9
        {
            self.report(value, &format!("be a multiple of {factor}"));
        }
        for (keyword, exclusive, relation, sign) in [
            ("minimum", "exclusiveMinimum", "greater", 1.0),
            ("maximum", "exclusiveMaximum", "less", -1.0),
        ] {
            let Some(bound) = self.schema[keyword].as_f64() else {
                continue;
            };
            let margin = (number - bound) * sign;
            if flag(self.schema, exclusive) && margin <= 0.0 {
                self.report(value, &format!("be {relation} than {bound}"));
            } else if margin < 0.0 {
                self.report(value, &format!("be {relation} than or equal to {bound}"));
            }
        }
    }

    /// `what` is `Items` or `Properties`.
    fn size(&self, what: &str, count: usize) {
        if let Some(least) = self
            .limit(&format!("min{what}"))
            .filter(|least| count < *least)
        {
            self.report(
                &count.into(),
                &format!("have at least {least} {}", what.to_lowercase()),
            );
        }
        if let Some(most) = self
            .limit(&format!("max{what}"))
            .filter(|most| count > *most)
        {
            self.field.too_many(count, most);
        }
    }

    fn items(&self, items: &'a [Value]) {
        let key = |item| structural::item_key(self.schema, item);
        let before = self
            .field
            .old_value()
            .as_array()
            .filter(|_| self.schema[LIST_TYPE] == "map");
        let before: HashMap<_, _> = before
            .into_iter()
            .flatten()
            .map(|old| (key(old), old))
            .collect();
        for (index, item) in items.iter().enumerate() {
            let field = self.field.child(item, &format!("[{index}]"));
            self.descend(
                &self.schema["items"],
                field,
                before.get(&key(item)).copied(),
            );
        }
        self.size("Items", items.len());
    }

    fn fields(&self, fields: &'a serde_json::Map<String, Value>) {
        self.size("Properties", fields.len());
        for (name, value) in fields {
            let schema = structural::field(self.schema, name);
            if *schema == false {
                let why = format!("{}.{name} in body is a forbidden property", self.name());
                self.field.invalid_text(&go::quote(name), &why);
            }
            let field = self.field.child(value, &format!(".{name:.1024}"));
            self.descend(schema, field, self.field.old_value().get(name));
        }
        for name in strings(self.schema, "required").filter(|name| !fields.contains_key(*name)) {
            self.field.at(name).missing("");
        }
    }
}
