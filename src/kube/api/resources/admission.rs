//! The kinds that configure admission: webhooks, policies and their bindings.

use k8s_openapi::api::admissionregistration::v1 as api;

use super::builder::from_type;
use super::{Resource, Subresource};
use crate::strategy::status_only;
use crate::table::{self, AGE, integer, string};
use crate::validate::{policy, webhook};

pub(super) fn mutating_policies() -> Resource {
    let columns = [integer("Mutations"), string("ParamKind"), AGE];
    common(from_type::<api::MutatingAdmissionPolicy>())
        .rules(policy::mutating)
        .table(table::policy::policy, &columns)
}

pub(super) fn mutating_bindings() -> Resource {
    bindings(from_type::<api::MutatingAdmissionPolicyBinding>()).rules(policy::mutating_binding)
}

pub(super) fn mutating_webhooks() -> Resource {
    webhooks(from_type::<api::MutatingWebhookConfiguration>())
}

pub(super) fn validating_policies() -> Resource {
    let columns = [integer("Validations"), string("ParamKind"), AGE];
    common(from_type::<api::ValidatingAdmissionPolicy>())
        .subresources(&[Subresource::STATUS])
        .strategy(status_only)
        .rules(policy::validating)
        .status_rules(policy::status)
        .table(table::policy::policy, &columns)
}

pub(super) fn validating_bindings() -> Resource {
    bindings(from_type::<api::ValidatingAdmissionPolicyBinding>()).rules(policy::validating_binding)
}

pub(super) fn validating_webhooks() -> Resource {
    webhooks(from_type::<api::ValidatingWebhookConfiguration>())
}

fn common(kind: Resource) -> Resource {
    kind.category("api-extensions")
        .generation()
        .conditional_updates()
        .any_finalizers()
}

fn bindings(kind: Resource) -> Resource {
    let columns = [string("PolicyName"), string("ParamRef"), AGE];
    common(kind).table(table::policy::binding, &columns)
}

fn webhooks(kind: Resource) -> Resource {
    common(kind)
        .rules(webhook::configuration)
        .table(table::rows::webhooks, &[integer("Webhooks"), AGE])
}
