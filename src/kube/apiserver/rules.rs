//! The part of validation that needs CEL: rules of custom objects, and the expressions in
//! definitions, policies and webhook configurations.

use kube_api::resources::{self, Resource};
use kube_cel::{admission, rules};
use serde_json::Value;
use tokio::runtime::{Handle, RuntimeFlavor};
use validation::FieldError;

use crate::notes::Notes;

/// Runs work that may take seconds, without holding up other requests.
pub(crate) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Adds to the `errors` that the kind's own validation has found. `old` is `None` on creation.
pub(crate) fn validate(
    kind: &Resource,
    new: &Value,
    old: Option<&Value>,
    errors: &mut Vec<FieldError>,
    notes: &Notes,
) {
    let changes = |field: &str| old.is_none_or(|old| old[field] != new[field]);
    let found = if let Some(schema) = kind.structural().filter(|schema| rules::has_rules(schema)) {
        let findings = blocking(|| rules::validate(schema, new, old, errors));
        findings
            .warnings
            .into_iter()
            .for_each(|text| notes.warn(text));
        findings.errors
    } else if kind.is(&resources::CUSTOM_RESOURCE_DEFINITIONS) && changes("spec") {
        let are_valid = !errors.iter().any(|e| e.field.contains("openAPIV3Schema"));
        blocking(|| rules::check_definition(new, are_valid))
    } else if kind.group != resources::VALIDATING_ADMISSION_POLICIES.group {
        return;
    } else if changes("webhooks") && new.get("webhooks").is_some() {
        blocking(|| admission::check_webhooks(new))
    } else if changes("spec") {
        blocking(|| admission::check_policy(new))
    } else {
        return;
    };
    errors.extend(found);
}
