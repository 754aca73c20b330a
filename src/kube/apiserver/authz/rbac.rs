//! Role-based access control.
//!
//! Source: `plugin/pkg/auth/authorizer/rbac` and `pkg/registry/rbac/validation` (1.37).

use std::sync::Arc;

use go::quote;
use kube_api::object::{self, list, text};
use kube_api::rbac::{has, path_matches};
use kube_api::resources::{CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES};
use serde_json::{Value, json};

use super::{Attributes, Decision};
use crate::caches::Caches;
use crate::config_file::aggregate;
use crate::user::User;

/// Resolves roles and bindings.
pub(crate) struct Rbac(pub(super) Arc<Caches>);

/// A role that a binding refers to but that doesn't exist.
#[derive(Debug, thiserror::Error)]
#[error("{kind} {name:?} not found")]
pub(crate) struct MissingRole {
    kind: String,
    pub name: String,
}

/// A binding and its role.
type Grant = (Arc<Value>, Arc<Value>);

impl Rbac {
    async fn grants(&self, user: &User, namespace: &str) -> (Vec<Grant>, Vec<MissingRole>) {
        let (roles, cluster_roles) = (
            &self.0.synced(&ROLES).await,
            &self.0.synced(&CLUSTER_ROLES).await,
        );
        let mut all = self
            .0
            .list(&CLUSTER_ROLE_BINDINGS, "")
            .await
            .unwrap_or_default();
        if !namespace.is_empty() {
            all.extend(
                self.0
                    .list(&ROLE_BINDINGS, namespace)
                    .await
                    .unwrap_or_default(),
            );
        }
        let (mut grants, mut missing) = (Vec::new(), Vec::new());
        for binding in all
            .into_iter()
            .filter(|binding| subject(binding, user).is_some())
        {
            let (kind, cache) = match text(&binding, "roleRef.kind") {
                "Role" => (&ROLES, roles),
                _ => (&CLUSTER_ROLES, cluster_roles),
            };
            let name = text(&binding, "roleRef.name");
            match cache.get(&kind.key(object::namespace(&binding), name)) {
                Some(role) => grants.push((binding, role)),
                None => missing.push(MissingRole {
                    kind: kind.qualified_singular(),
                    name: name.to_owned(),
                }),
            }
        }
        (grants, missing)
    }

    /// The rules that apply to a user in a namespace, or cluster-wide if it is empty.
    pub(crate) async fn rules(
        &self,
        user: &User,
        namespace: &str,
    ) -> (Vec<Value>, Vec<MissingRole>) {
        let (grants, missing) = self.grants(user, namespace).await;
        (
            grants
                .iter()
                .flat_map(|(_, role)| list(role, "rules"))
                .cloned()
                .collect(),
            missing,
        )
    }

    pub(super) async fn authorize(&self, user: &User, wanted: &Attributes) -> Decision {
        let (grants, missing) = self.grants(user, &wanted.namespace).await;
        match (
            grants.iter().find(|(_, role)| allows(role, wanted)),
            aggregate(&missing),
        ) {
            (Some((binding, _)), _) => Decision {
                reason: describe(binding, user),
                ..Decision::allow()
            },
            (None, Err(errors)) => Decision::no_opinion(format!("RBAC: {errors}")),
            (None, Ok(())) => Decision::default(),
        }
    }
}

/// The rules of `cluster-admin`.
pub(crate) fn cluster_admin_rules() -> [Value; 2] {
    [
        json!({"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}),
        json!({"nonResourceURLs": ["*"], "verbs": ["*"]}),
    ]
}

/// Whether one of a role's rules allows the request.
pub(super) fn allows(role: &Value, wanted: &Attributes) -> bool {
    let full = wanted.full_resource();
    list(role, "rules").iter().any(|rule| {
        if !has(rule, "verbs", &wanted.verb) {
            return false;
        }
        if wanted.resource.is_empty() {
            return path_matches(rule, &wanted.path);
        }
        let names = list(rule, "resourceNames");
        has(rule, "apiGroups", &wanted.group)
            && (has(rule, "resources", &full)
                || !wanted.subresource.is_empty()
                    && has(rule, "resources", &format!("*/{}", wanted.subresource)))
            && (names.is_empty() || names.iter().any(|name| *name == wanted.name))
    })
}

/// The binding's first subject that stands for the user.
fn subject<'a>(binding: &'a Value, user: &User) -> Option<&'a Value> {
    let account = user.service_account();
    binding["subjects"].as_array()?.iter().find(|subject| {
        let name = subject["name"].as_str().unwrap_or("");
        match (subject["kind"].as_str(), account) {
            (Some("User"), _) => name == user.name,
            (Some("Group"), _) => user.in_group(name),
            (Some("ServiceAccount"), Some((namespace, own))) if own == name => {
                match text(subject, "namespace") {
                    "" => namespace == object::namespace(binding),
                    given => namespace == given,
                }
            }
            _ => false,
        }
    })
}

fn describe(binding: &Value, user: &User) -> String {
    let name = object::name(binding);
    let source = match object::namespace(binding) {
        "" => format!("ClusterRoleBinding {}", quote(name)),
        namespace => format!("RoleBinding {}", quote(&format!("{name}/{namespace}"))),
    };
    let subject = subject(binding, user).unwrap_or(&Value::Null);
    let who = match (text(subject, "kind"), user.service_account()) {
        ("ServiceAccount", Some((namespace, name))) => {
            format!("ServiceAccount \"{name}/{namespace}\"")
        }
        (kind, _) => format!("{kind} {}", quote(text(subject, "name"))),
    };
    format!(
        "RBAC: allowed by {source} of {} {} to {who}",
        text(binding, "roleRef.kind"),
        quote(text(binding, "roleRef.name"))
    )
}
