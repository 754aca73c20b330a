//! Server-side tables: the columns `kubectl get` shows, equal to the real server's.
//!
//! Source of columns and cells: `pkg/printers/internalversion/printers.go` of 1.37.

use std::borrow::Cow;

use serde_json::{Value, json};

use crate::jsonpath::{JsonPath, JsonPathError};
use crate::object::{self, at, int, list, set_nonempty, text};

pub(crate) mod autoscaler;
pub(crate) mod flow_control;
pub(crate) mod pod;
pub(crate) mod policy;
pub(crate) mod rows;
pub(crate) mod storage;
pub(crate) mod workload;

/// A column of a table.
#[derive(Clone)]
pub struct Column {
    /// The header as the server spells it, e.g. `Ready`.
    name: Cow<'static, str>,
    /// `string`, `integer`, `number`, `boolean` or `date`.
    kind: Cow<'static, str>,
    /// 0 is always shown, 1 only with `-o wide`.
    priority: u8,
    source: Source,
}

/// Where a column's cells come from.
#[derive(Clone, PartialEq)]
enum Source {
    Name,
    Age,
    Created,
    /// A JSONPath without the braces.
    Path(String),
    /// An entry of `additionalPrinterColumns`.
    Custom(Value),
    /// The kind's [`Cells`].
    Computed,
}

impl Column {
    /// A column with a header and an OpenAPI type such as `integer`. A `date` is shown as an age.
    pub fn new(name: &str, kind: &str) -> Column {
        Column {
            name: name.to_owned().into(),
            kind: kind.to_owned().into(),
            priority: 0,
            source: Source::Computed,
        }
    }

    /// A column of a CustomResourceDefinition; `None` if its path is invalid.
    pub(crate) fn custom(entry: &Value) -> Option<Column> {
        parse_path(text(entry, "jsonPath")).ok()?;
        let mut column = Column::new(text(entry, "name"), text(entry, "type"));
        column.priority = int(entry, "priority")
            .unwrap_or(0)
            .try_into()
            .unwrap_or(u8::MAX);
        column.source = Source::Custom(entry.clone());
        Some(column)
    }

    /// Takes the cells from a JSONPath such as `.spec.size`. A missing field gives null.
    pub fn at(mut self, path: &str) -> Column {
        self.source = Source::Path(path.to_owned());
        self
    }

    /// Shows the column only with `-o wide`.
    pub const fn wide(mut self) -> Column {
        self.priority = 1;
        self
    }

    fn definition(&self) -> Value {
        let format = match &self.source {
            Source::Custom(entry) => text(entry, "format"),
            source if *source == Source::Name || self.name == "Attacher" => "name",
            _ => "",
        };
        let mut known = include_str!("descriptions.txt").lines();
        let description = match &self.source {
            Source::Path(path) => Some(format!("The value of {path}.")),
            Source::Custom(entry) => Some(match text(entry, "description") {
                "" => format!(
                    "Custom resource definition column (in JSONPath format): {}",
                    text(entry, "jsonPath")
                ),
                given => given.to_owned(),
            }),
            _ => known.find_map(|line| {
                Some(
                    line.strip_prefix(&*self.name)?
                        .strip_prefix(": ")?
                        .to_owned(),
                )
            }),
        };
        json!({"name": self.name, "type": self.kind, "format": format,
            "description": description.unwrap_or_default(), "priority": self.priority})
    }

    fn cell(&self, object: &Value, now: i64) -> Option<Value> {
        Some(match &self.source {
            Source::Name => json!(object::name(object)),
            Source::Age => age(object, now),
            Source::Created => at(object, "metadata.creationTimestamp").clone(),
            Source::Path(path) => {
                let found = parse_path(path).ok()?.find(object).ok()?;
                match found.first()?.first()? {
                    Value::String(time) if self.kind == "date" => {
                        json!(crate::time::age(time, now))
                    }
                    value => value.clone(),
                }
            }
            Source::Custom(entry) => {
                let found = parse_path(text(entry, "jsonPath"))
                    .ok()?
                    .find(object)
                    .ok()?;
                match (&*self.kind, found.first()?.first()?) {
                    ("string", value) => crate::jsonpath::to_text(value).into(),
                    ("integer", value) => value.as_i64().unwrap_or(value.as_f64()? as i64).into(),
                    ("number", value @ Value::Number(_)) | ("boolean", value @ Value::Bool(_)) => {
                        value.clone()
                    }
                    ("date", Value::String(time)) => match crate::time::parse(time) {
                        Some(_) => crate::time::age(time, now).into(),
                        None => "<invalid>".into(),
                    },
                    _ => return None,
                }
            }
            Source::Computed => return None,
        })
    }
}

fn parse_path(path: &str) -> Result<JsonPath, JsonPathError> {
    Ok(JsonPath::parse(&format!("{{{path}}}"))?.allow_missing_keys(true))
}

const fn column(name: &'static str, kind: &'static str, source: Source) -> Column {
    Column {
        name: Cow::Borrowed(name),
        kind: Cow::Borrowed(kind),
        priority: 0,
        source,
    }
}

pub(crate) const fn string(name: &'static str) -> Column {
    column(name, "string", Source::Computed)
}

pub(crate) const fn integer(name: &'static str) -> Column {
    column(name, "integer", Source::Computed)
}

pub(crate) const fn boolean(name: &'static str) -> Column {
    column(name, "boolean", Source::Computed)
}

pub(crate) const fn wide(name: &'static str) -> Column {
    string(name).wide()
}

pub(crate) const NAME: Column = column("Name", "string", Source::Name);
pub(crate) const AGE: Column = column("Age", "string", Source::Age);

/// Computes an object's cell for each column that its kind declares. The second argument is the
/// current time in seconds since the Unix epoch.
pub(crate) type Cells = fn(&Value, i64) -> Vec<Value>;

/// How the objects of a kind become table rows.
pub struct Printer {
    columns: Vec<Column>,
    /// `None` if each column finds its own cells.
    cells: Option<Cells>,
    pub(crate) conditions: Option<fn(&Value) -> Vec<Value>>,
}

impl Default for Printer {
    fn default() -> Printer {
        Printer::new(&[column("Created At", "date", Source::Created)], None)
    }
}

impl Printer {
    /// The name comes first, unless `columns` has [`NAME`] elsewhere.
    pub(crate) fn new(columns: &[Column], cells: Option<Cells>) -> Printer {
        let mut columns = columns.to_vec();
        if !columns.iter().any(|column| column.source == Source::Name) {
            columns.insert(0, NAME);
        }
        Printer {
            columns,
            cells,
            conditions: None,
        }
    }

    /// Describes the first column that could never show anything.
    pub(crate) fn column_error(&self) -> Option<String> {
        self.columns.iter().find_map(|column| {
            let reason = match &column.source {
                Source::Path(path) => parse_path(path).err()?.to_string(),
                Source::Computed if self.cells.is_none() => "no path".to_owned(),
                _ => return None,
            };
            Some(format!("column {:?}: {reason}", column.name))
        })
    }
}

/// The cells of one object. `now` is in seconds since the Unix epoch.
pub fn cells(printer: &Printer, object: &Value, now: i64) -> Vec<Value> {
    let Printer { columns, cells, .. } = printer;
    let cell = |column: &Column| column.cell(object, now).unwrap_or_default();
    let Some(compute) = cells else {
        return columns.iter().map(cell).collect();
    };
    let mut cells = compute(object, now);
    if columns[0].source == Source::Name {
        cells.insert(0, cell(&NAME));
    }
    cells
}

fn age(object: &Value, now: i64) -> Value {
    crate::time::age(text(object, "metadata.creationTimestamp"), now).into()
}

/// `text`, or a placeholder if it is empty.
fn or(text: &str, placeholder: &str) -> String {
    if text.is_empty() { placeholder } else { text }.to_owned()
}

/// `<none>` for an empty string.
fn or_none(text: &str) -> Value {
    json!(or(text, "<none>"))
}

/// `a=b,c=d`, or `<none>`.
pub fn format_labels(labels: &Value) -> String {
    or(&label_pairs(labels).join(","), "<none>")
}

/// `key=value` for each entry of a map.
pub fn label_pairs(map: &Value) -> Vec<String> {
    let entries = map.as_object().into_iter().flatten();
    entries
        .map(|(key, value)| format!("{key}={}", value.as_str().unwrap_or_default()))
        .collect()
}

/// A label selector as text, or `<none>`.
fn format_selector(selector: &Value) -> String {
    or(&crate::selector::selector_text(selector), "<none>")
}

/// Names and images of a template's containers, comma-separated.
fn containers(spec: &Value) -> (String, String) {
    let join = |field: &str| {
        let items: Vec<&str> = list(spec, "containers")
            .iter()
            .map(|c| text(c, field))
            .collect();
        items.join(",")
    };
    (join("name"), join("image"))
}

fn number(object: &Value, path: &str) -> Value {
    json!(int(object, path).unwrap_or(0))
}

/// The whole `meta.k8s.io/v1` Table of some objects. `include` is the query
/// parameter `includeObject`: `None`, `Metadata` (the default) or `Object`. `list_meta` is `None`
/// for a single object.
pub fn table(
    printer: &Printer,
    objects: &[Value],
    list_meta: Option<Value>,
    include: &str,
    version: &str,
    now: i64,
) -> Value {
    let is_list = list_meta.is_some();
    let list_meta = list_meta.unwrap_or_else(
        || json!({"resourceVersion": objects.first().map(object::resource_version)}),
    );
    let definitions: Vec<Value> = printer.columns.iter().map(Column::definition).collect();
    let mut rows = Vec::new();
    for object in objects {
        let mut row = row(printer, object, include, version, now);
        if is_default_class(object, if is_list { objects } else { &[] }) {
            row["cells"][0] = format!("{} (default)", object::name(object)).into();
        }
        rows.push(row);
    }
    json!({"kind": "Table", "apiVersion": format!("meta.k8s.io/{version}"),
        "metadata": list_meta, "columnDefinitions": definitions, "rows": rows})
}

/// Of the default StorageClasses in a list, only the newest takes effect.
fn is_default_class(class: &Value, list: &[Value]) -> bool {
    match text(class, "kind") {
        "IngressClass" => {
            object::annotation(class, "ingressclass.kubernetes.io/is-default-class") == "true"
        }
        "StorageClass" => crate::volumes::default_class(list.iter()) == Some(class),
        _ => false,
    }
}

fn row(printer: &Printer, object: &Value, include: &str, version: &str, now: i64) -> Value {
    let cells = cells(printer, object, now);
    let mut row = json!({ "cells": cells });
    if let Some(conditions) = printer.conditions {
        let conditions = conditions(object);
        set_nonempty(&mut row, "conditions", conditions);
    }
    match include {
        "None" => row["object"] = Value::Null,
        "Object" => row["object"] = object.clone(),
        _ => {
            row["object"] = json!({"kind": "PartialObjectMetadata",
                "apiVersion": format!("meta.k8s.io/{version}"),
                "metadata": at(object, "metadata")});
        }
    }
    row
}

#[cfg(test)]
mod tests;
