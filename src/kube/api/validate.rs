//! Object validation, with the same field paths, messages and order as Kubernetes (apimachinery's
//! `validation` and `pkg/apis/*/validation`, 1.37).
//!
//! Each kind is a function over a `field::Field`, with about one line per rule. The expected errors
//! were recorded from a real API server and are in `cases/` and `kinds/cases.txt`.

use serde_json::Value;

use crate::names;
use crate::quantity::Quantity;

mod address;
pub(crate) mod autoscaler;
pub(crate) mod budget;
pub(crate) mod claim;
pub(crate) mod class;
pub(crate) mod config;
mod container;
mod cron;
pub(crate) mod endpoints;
mod env;
pub(crate) mod event;
mod field;
pub(crate) mod flow;
mod format;
pub(crate) mod ingress;
mod internal;
pub(crate) mod job;
mod metadata;
mod mount;
pub(crate) mod network_policy;
pub(crate) mod node;
pub(crate) mod persistent_volume;
pub(crate) mod pod;
mod pod_update;
mod probe;
pub(crate) mod quota;
pub(crate) mod rbac;
mod resources;
mod scheduling;
mod security;
pub(crate) mod service;
pub(crate) mod signing;
pub(crate) mod storage;
mod unified;
mod volume;
pub(crate) mod webhook;
pub(crate) mod workload;

pub(crate) use field::Rules;
use field::check;
pub(crate) use names::path_segment;
pub use names::{dns_1035_label, dns_label, dns_subdomain, label_value, qualified_name};

/// Lists what is wrong with a name; empty if it is valid.
pub(crate) type NameFormat = fn(&str) -> Vec<String>;

/// What is wrong with one field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FieldError {
    /// The machine-readable reason, e.g. `FieldValueInvalid`.
    pub reason: &'static str,
    /// The path, e.g. `spec.containers[0].image`.
    pub field: String,
    /// The text after the path, e.g. `Required value`.
    pub message: String,
}

impl std::fmt::Display for FieldError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.field, self.message)
    }
}

impl FieldError {
    /// An invalid value.
    pub fn invalid(field: impl Into<String>, value: &Value, detail: &str) -> FieldError {
        FieldError {
            reason: "FieldValueInvalid",
            field: field.into(),
            message: if detail.is_empty() {
                format!("Invalid value: {}", shown(value))
            } else {
                format!("Invalid value: {}: {detail}", shown(value))
            },
        }
    }
    /// A missing required value.
    pub fn required(field: impl Into<String>, detail: &str) -> FieldError {
        FieldError {
            reason: "FieldValueRequired",
            field: field.into(),
            message: if detail.is_empty() {
                "Required value".to_string()
            } else {
                format!("Required value: {detail}")
            },
        }
    }
    /// A value outside a fixed set.
    pub fn unsupported(field: impl Into<String>, value: &str, allowed: &[&str]) -> FieldError {
        let allowed: Vec<String> = allowed.iter().map(|v| format!("\"{v}\"")).collect();
        FieldError {
            reason: "FieldValueNotSupported",
            field: field.into(),
            message: format!(
                "Unsupported value: \"{value}\": supported values: {}",
                allowed.join(", ")
            ),
        }
    }
    /// A value that may not be changed or set here.
    pub fn forbidden(field: impl Into<String>, detail: &str) -> FieldError {
        FieldError {
            reason: "FieldValueForbidden",
            field: field.into(),
            message: format!("Forbidden: {detail}"),
        }
    }
    /// A value that occurs twice.
    pub fn duplicate(field: impl Into<String>, value: &Value) -> FieldError {
        FieldError {
            reason: "FieldValueDuplicate",
            field: field.into(),
            message: format!("Duplicate value: {}", shown(value)),
        }
    }
}

/// A value as Go's error texts show it.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => go::quote(text),
        other => go::json::compact(other),
    }
}

/// Checks a map of labels.
fn labels(labels: &Value, path: &str, errors: &mut Vec<FieldError>) {
    for (key, value) in labels.as_object().into_iter().flatten() {
        for problem in qualified_name(key) {
            errors.push(FieldError::invalid(
                path,
                &Value::from(key.as_str()),
                &problem,
            ));
        }
        for problem in label_value(value.as_str().unwrap_or("")) {
            errors.push(FieldError::invalid(path, value, &problem));
        }
    }
}

/// Checks an object that was decoded and defaulted. `old` is the stored object on
/// update.
pub(crate) fn object(
    name_format: NameFormat,
    rules: Rules,
    object: &Value,
    old: Option<&Value>,
) -> Vec<FieldError> {
    let mut errors = Vec::new();
    check(object, old, &mut errors, |object| {
        metadata::metadata(name_format, object);
        rules(object);
    });
    errors
}

fn quantity(value: &Value) -> Option<Quantity> {
    Quantity::parse(value.as_str()?)
}

#[cfg(test)]
mod kinds_tests;
#[cfg(test)]
mod tests;
