//! The kinds that configure admission: webhooks, policies and their bindings.

use super::builder::from_schema;
use super::{Resource, Subresource};
use crate::strategy::status_only;
use crate::table::{self, AGE, integer, string};

pub(super) fn mutating_policies() -> Resource {
    let columns = [integer("Mutations"), string("ParamKind"), AGE];
    common(from_schema(
        "admissionregistration.v1.MutatingAdmissionPolicy",
    ))
    .table(table::policy::policy, &columns)
}

pub(super) fn mutating_bindings() -> Resource {
    bindings(from_schema(
        "admissionregistration.v1.MutatingAdmissionPolicyBinding",
    ))
}

pub(super) fn mutating_webhooks() -> Resource {
    webhooks(from_schema(
        "admissionregistration.v1.MutatingWebhookConfiguration",
    ))
}

pub(super) fn validating_policies() -> Resource {
    let columns = [integer("Validations"), string("ParamKind"), AGE];
    common(from_schema(
        "admissionregistration.v1.ValidatingAdmissionPolicy",
    ))
    .subresources(&[Subresource::STATUS])
    .strategy(status_only)
    .table(table::policy::policy, &columns)
}

pub(super) fn validating_bindings() -> Resource {
    bindings(from_schema(
        "admissionregistration.v1.ValidatingAdmissionPolicyBinding",
    ))
}

pub(super) fn validating_webhooks() -> Resource {
    webhooks(from_schema(
        "admissionregistration.v1.ValidatingWebhookConfiguration",
    ))
}

fn common(kind: Resource) -> Resource {
    kind.category("api-extensions")
        .generation()
        .conditional_updates()
}

fn bindings(kind: Resource) -> Resource {
    let columns = [string("PolicyName"), string("ParamRef"), AGE];
    common(kind).table(table::policy::binding, &columns)
}

fn webhooks(kind: Resource) -> Resource {
    common(kind).table(table::rows::webhooks, &[integer("Webhooks"), AGE])
}
