//! Whoever writes an admission policy or a binding must be allowed to read its parameters,
//! because a policy's messages can reveal them.

use kube_api::object::{self, at, text};
use kube_api::resources::{self, Resource};
use serde_json::Value;
use validation::FieldError;

use super::Context;
use crate::authz::Attributes;
use crate::status::Failure;

/// `old` is the object before the change; `None` if it is new.
pub(crate) async fn check(
    context: &Context,
    resource: &Resource,
    old: Option<&Value>,
    new: &Value,
) -> Result<(), Failure> {
    let changes = |path| old.is_none_or(|old| at(old, path) != at(new, path));
    let (own, reference) = (at(new, "spec.paramKind"), at(new, "spec.paramRef"));
    let user = &context.user.name;
    let error = if !own.is_null() && changes("spec.paramKind") {
        if may_read(context, own, &Value::Null).await {
            return Ok(());
        }
        let (kind, api_version) = (text(own, "kind"), text(own, "apiVersion"));
        FieldError::forbidden(
            "spec.paramKind",
            &format!(
                "user {user} must have \"get\" permission on all objects of the referenced paramKind (kind={kind}, apiVersion={api_version})"
            ),
        )
    } else if !reference.is_null() && (changes("spec.paramRef") || changes("spec.policyName")) {
        let policies = match resource.is(&resources::MUTATING_ADMISSION_POLICY_BINDINGS) {
            true => &resources::MUTATING_ADMISSION_POLICIES,
            false => &resources::VALIDATING_ADMISSION_POLICIES,
        };
        let policy = context
            .app
            .lookup(policies, "", text(new, "spec.policyName"))
            .await?;
        let kind = policy.as_deref().map(|policy| at(policy, "spec.paramKind"));
        if may_read(context, kind.unwrap_or(&Value::Null), reference).await {
            return Ok(());
        }
        let why = format!(
            "user {user} does not have \"get\" permission on the object referenced by paramRef"
        );
        FieldError::forbidden("spec.paramRef", &why)
    } else {
        return Ok(());
    };
    Err(Failure::invalid(resource, object::name(new), &[error]))
}

/// A kind that isn't served needs permission for all kinds, and a null reference for all objects.
async fn may_read(context: &Context, kind: &Value, reference: &Value) -> bool {
    let kinds = context.app.kinds.current();
    let kind = kinds.by_kind(text(kind, "apiVersion"), text(kind, "kind"));
    let (group, plural) = kind.map_or(("*", "*"), |kind| (&kind.group, &kind.plural));
    let [namespace, name] = ["namespace", "name"].map(|field| text(reference, field));
    let wanted = Attributes::for_object("get", group, plural, namespace, name);
    context
        .app
        .authorizer
        .authorize(&context.user, &wanted)
        .await
        .allowed
}
