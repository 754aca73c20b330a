//! Prevents privilege escalation. Writing a role or binding requires the permissions that it
//! grants, or the `escalate` or `bind` verb.
//!
//! Source: `pkg/registry/rbac/*/policybased` (1.37).

use go::quote;
use kube_api::object::{self, list, text};
use kube_api::rbac::cover;
use kube_api::resources::{self, Resource};
use serde_json::Value;

use super::Context;
use crate::authz::{Attributes, rbac};
use crate::status::Failure;

const RBAC: &str = "rbac.authorization.k8s.io";
/// Room for about 50,000 combinations of group, resource, name and verb.
const MAX_EXPANDED_BYTES: usize = 16 << 20;

/// Refuses a Role or binding that would give more than its writer has. `old` is the object before
/// the change; `None` if it is new.
pub(crate) async fn check(
    context: &Context,
    resource: &Resource,
    old: Option<&Value>,
    new: &Value,
) -> Result<(), Failure> {
    if resource.group == resources::VALIDATING_ADMISSION_POLICIES.group {
        return Box::pin(super::policy_params::check(context, resource, old, new)).await;
    }
    let masters = context.user.groups.iter().any(|g| g == "system:masters");
    if resource.group != RBAC || masters || old.is_some_and(|old| changes_only_gc_fields(old, new))
    {
        return Ok(());
    }
    match resource.plural.as_str() {
        "roles" | "clusterroles" => role(context, resource, old, new).await,
        _ => binding(context, resource, new).await,
    }
}

/// Whether an update only touches garbage collection fields, which can't escalate privileges.
fn changes_only_gc_fields(old: &Value, new: &Value) -> bool {
    let rest = |object: &Value| {
        let mut object = object.clone();
        for field in [
            "ownerReferences",
            "finalizers",
            "managedFields",
            "resourceVersion",
        ] {
            object::remove(&mut object, &format!("metadata.{field}"));
        }
        object
    };
    rest(old) == rest(new)
}

async fn role(
    context: &Context,
    resource: &Resource,
    old: Option<&Value>,
    new: &Value,
) -> Result<(), Failure> {
    let info = &context.info;
    if is_allowed(context, "escalate", resource, &info.name).await {
        return Ok(());
    }
    let refuse = |why: &str| Failure::forbidden(resource, object::name(new), why);
    let held = UserRules::resolve(context, resource).await;
    held.require_cover(context, list(new, "rules"))
        .map_err(|why| refuse(&why))?;
    let gathers = |role: &Value| !list(role, "aggregationRule.clusterRoleSelectors").is_empty();
    // An aggregation rule can collect any permission, so it requires all of them.
    let everything = rbac::cluster_admin_rules();
    if (gathers(new) || old.is_some_and(gathers))
        && held.require_cover(context, &everything).is_err()
    {
        return Err(refuse(
            "must have cluster-admin privileges to use the aggregationRule",
        ));
    }
    Ok(())
}

async fn binding(context: &Context, resource: &Resource, new: &Value) -> Result<(), Failure> {
    let (kind, name) = (text(new, "roleRef.kind"), text(new, "roleRef.name"));
    let roles = match kind {
        "Role" => &resources::ROLES,
        "ClusterRole" => &resources::CLUSTER_ROLES,
        // Leave this to validation, whose message is clearer than Kubernetes'.
        _ => return Ok(()),
    };
    let namespace = &context.info.namespace;
    if is_allowed(context, "bind", roles, name).await {
        return Ok(());
    }
    let Some((role, _)) = context.app.read(roles, namespace, name).await? else {
        // The reference names the kind that was asked for, not the one that it looked for.
        return Err(Failure::not_found(resource, name));
    };
    let held = UserRules::resolve(context, resource).await;
    held.require_cover(context, list(&role, "rules"))
        .map_err(|why| Failure::forbidden(resource, object::name(new), &why))
}

async fn is_allowed(context: &Context, verb: &str, kind: &Resource, name: &str) -> bool {
    let wanted = Attributes::for_object(verb, RBAC, &kind.plural, &context.info.namespace, name);
    context
        .app
        .authorizer
        .authorize(&context.user, &wanted)
        .await
        .allowed
}

/// What the user may do in the namespace of the request, by RBAC alone.
struct UserRules {
    rules: Vec<Value>,
    /// Roles that bindings name and that are not there.
    missing: Vec<String>,
}

impl UserRules {
    async fn resolve(context: &Context, asked: &Resource) -> UserRules {
        let (rules, missing) = context
            .app
            .authorizer
            .rbac
            .rules(&context.user, &context.info.namespace)
            .await;
        let missing = missing
            .iter()
            .map(|role| Failure::not_found(asked, &role.name).message)
            .collect();
        UserRules { rules, missing }
    }

    /// Fails with a list of the permissions in `wanted` that the user lacks.
    fn require_cover(&self, context: &Context, wanted: &[Value]) -> Result<(), String> {
        if cover::expanded_bytes(wanted) > MAX_EXPANDED_BYTES {
            return Err("too many RBAC permissions to check; granting them requires the escalate or bind verb".into());
        }
        let lacking = cover::missing(&self.rules, wanted);
        if lacking.is_empty() {
            return Ok(());
        }
        let groups: Vec<String> = context.user.groups.iter().map(quote).collect();
        let mut why = format!(
            "user {} (groups=[{}]) is attempting to grant RBAC permissions not currently held:\n{}",
            quote(&context.user.name),
            groups.join(" "),
            cover::describe(&lacking)
        );
        match self.missing.as_slice() {
            [] => {}
            [one] => why.push_str(&format!("; resolution errors: [{one}]")),
            all => why.push_str(&format!("; resolution errors: [[{}]]", all.join(", "))),
        }
        Err(why)
    }
}
