//! Each kind is a function over a `field::Field`, with about one line per rule. The expected errors
//! are recorded from kube-apiserver by the test `kube::apiserver::validation`.

use serde_json::Value;

use kube_api::names;
use kube_api::quantity::Quantity;
use kube_api::resources::Resource;

mod address;
mod annotation;
mod api_service;
mod autoscaler;
mod budget;
mod claim;
mod class;
mod config;
mod container;
mod custom;
mod endpoints;
mod env;
mod event;
mod field;
mod flow_control;
mod format;
mod ingress;
mod internal;
mod job;
mod job_status;
mod kinds;
mod metadata;
mod mount;
mod namespace;
mod network_policy;
mod node;
mod os;
mod persistent_volume;
mod pod;
mod pod_status;
mod pod_update;
mod policy;
mod probe;
mod projection;
mod quota;
mod rbac;
mod resources;
mod scheduling;
mod security;
mod service;
mod service_cidr;
mod signing;
mod status;
mod storage;
pub mod unified_diff;
mod volume;
mod volume_source;
mod warnings;
mod webhook;
mod workload;

use field::Rules;
use field::check;
use kinds::Validation;
use metadata::metadata;
use names::path_segment;
pub use names::{dns_1035_label, dns_label, dns_subdomain, label_value, qualified_name};
pub use security::allow_privileged;

/// Lists what is wrong with a name; empty if it is valid.
type NameFormat = fn(&str) -> Vec<String>;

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
                format!("Invalid value: {}", format_value(value))
            } else {
                format!("Invalid value: {}: {detail}", format_value(value))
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
            message: format!("Duplicate value: {}", format_value(value)),
        }
    }
}

/// A value as Go's error texts show it.
fn format_value(value: &Value) -> String {
    match value {
        Value::String(text) => go::quote(text),
        other => go::json::compact(other),
    }
}

/// Lists what is wrong with an object that went through [`Resource::prepare`]. `old` is `None` on
/// creation, and `subresource` is empty for the object itresource.
pub fn validate(
    resource: &Resource,
    object: &Value,
    old: Option<&Value>,
    subresource: &str,
) -> Vec<FieldError> {
    let validation = &Validation::of(resource);
    check(object, old, &|object| {
        metadata(validation, object, subresource);
        if let (Some(kind), Some(schema)) = (&resource.custom, resource.structural()) {
            return custom::object(kind.replica_paths(), schema, object, subresource);
        }
        match validation
            .subresources
            .iter()
            .find(|(name, _)| *name == subresource)
        {
            Some((_, rules)) => rules(object),
            None if subresource == "status" => {}
            None => (validation.rules)(object),
        }
    })
}

/// The texts of the `Warning` headers for writing a valid object.
pub fn warnings(
    resource: &Resource,
    object: &Value,
    old: Option<&Value>,
    subresource: &str,
) -> Vec<String> {
    if !subresource.is_empty() {
        return Vec::new();
    }
    let found = check(object, old, &Validation::of(resource).warnings);
    let mut warnings: Vec<String> = found.into_iter().map(|one| one.message).collect();
    let kind = match resource.is_builtin() {
        true => resource.kind.to_string(),
        false => format!("{}.{}", resource.kind, resource.group),
    };
    warnings.extend(kube_api::ignored::object_warnings(&kind, object, old));
    warnings
}

/// Lists what is wrong with a Binding.
pub fn binding(binding: &Value) -> Vec<FieldError> {
    check(binding, None, &|binding| {
        let (kind, name) = (binding.at("target.kind"), binding.at("target.name"));
        if matches!(kind.text(), "" | "Node") {
            name.required_as(dns_subdomain);
        } else {
            kind.unsupported(&["Node", "<empty>"]);
            name.required("");
        }
    })
}

/// Lists what is wrong with a Service's cluster IPs and IP families, which has to be known before
/// an address is allocated.
pub fn cluster_ips(service: &Value) -> Vec<FieldError> {
    check(service, None, &|service| {
        service::cluster_ips(&service.at("spec"))
    })
}

fn quantity(value: &Value) -> Option<Quantity> {
    Quantity::parse(value.as_str()?)
}

#[cfg(test)]
mod tests;
