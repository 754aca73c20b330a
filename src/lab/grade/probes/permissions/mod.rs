//! The `permissions` probe.

pub(super) mod rbac;

use kube_api::resources::{
    CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES, SUBJECT_ACCESS_REVIEWS,
};
use lab_format::{Cluster, Table, defaults};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use super::access;
use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};
use rbac::{Difference, Grant, Subject};

/// Checks that a user has exactly these permissions, counting every RoleBinding and
/// ClusterRoleBinding. What any authenticated user can do in a new cluster is ignored.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct PermissionsProbe {
    /// The user, such as `jane` or `system:serviceaccount:shop:robot`.
    #[serde(rename = "permissions")]
    user: String,
    /// The user's groups. `system:authenticated` and those of a service account are added
    /// automatically.
    #[serde(default)]
    groups: Vec<String>,
    /// What the user must be allowed to do; `[]` for nothing.
    exactly: Vec<Rule>,
    /// What the user may be allowed to do besides.
    #[serde(default)]
    may: Vec<Rule>,
}

/// Each of these verbs on each of these resources or URLs.
#[derive(Debug, Deserialize, JsonSchema)]
struct Rule {
    /// Verbs such as `get`. A role's `*` matches only `*` here, not a list of all verbs.
    #[schemars(length(min = 1))]
    verbs: Vec<String>,
    /// Resources in the plural, with their API group unless it is the core group: `pods`,
    /// `pods/log`, `deployments.apps`, `deployments.apps/scale`, `*.apps`, `*.*`.
    #[serde(default)]
    resources: Vec<String>,
    /// The namespace. If empty, all namespaces. Built-in resources without one ignore it.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// The names of the objects. If empty, all objects.
    #[serde(default)]
    names: Vec<String>,
    /// Non-resource URLs such as `/metrics`, instead of `resources`.
    #[serde(default)]
    urls: Vec<String>,
}

/// The most verbs, resources and names that a rule may multiply to.
const MAX_COMBINATIONS: usize = 1000;

impl Rule {
    fn validate(&self, table: &Table<'_>) {
        let error = |key, message, label| table.error(key, "lab::access", message, label);
        access::validate_verbs(table, "verbs", &self.verbs);
        access::validate_resources(table, "resources", &self.resources);
        if self.resources.is_empty() == self.urls.is_empty() && table.is_valid("resources") {
            let message = "a rule needs either `resources` or `urls`";
            error("", message, "expected exactly one of them");
        }
        if !self.urls.is_empty() && (table.has("namespace") || table.has("names")) {
            let message = "URLs have neither a namespace nor names";
            error("urls", message, "expected only `verbs` and `urls`");
        }
        if self.verbs.len() * self.resources.len() * self.names.len().max(1) > MAX_COMBINATIONS {
            error("", "this rule is too large", "expected shorter lists");
        }
    }

    fn grants(&self) -> impl Iterator<Item = Grant> {
        let objects = self.resources.iter().map(|resource| {
            let (resource, group) = access::split_group(resource);
            Grant {
                namespace: match rbac::is_cluster_scoped(group, &resource) {
                    true => String::new(),
                    false => self.namespace.clone(),
                },
                rule: json!({
                    "verbs": self.verbs,
                    "apiGroups": [group],
                    "resources": [resource],
                    "resourceNames": self.names,
                }),
            }
        });
        objects.chain(self.urls.iter().map(|url| Grant {
            namespace: String::new(),
            rule: json!({"verbs": self.verbs, "nonResourceURLs": [url]}),
        }))
    }
}

impl Probe for PermissionsProbe {
    const KEY: &str = "permissions";

    fn default_name(&self) -> String {
        format!("{} has the required permissions and no others", self.user)
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        let account = self.user.strip_prefix("system:serviceaccount:");
        if self.user.is_empty() || account.is_some_and(|rest| rest.split(':').count() != 2) {
            let message = format!("`{}` is not the name of a user", self.user);
            let label = "expected a user, or system:serviceaccount:NAMESPACE:NAME";
            table.error(Self::KEY, "lab::access", &message, label);
        }
        if self.groups.iter().any(|group| group == "system:masters") {
            let message = "RBAC does not apply to `system:masters`";
            table.error("groups", "lab::access", message, "expected other groups");
        }
        for (key, rules) in [("exactly", &self.exactly), ("may", &self.may)] {
            for (rule, table) in rules.iter().zip(table.children(key)) {
                rule.validate(&table);
            }
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = format!("the permissions of {}", self.user);
        let cannot_check = |reason| Outcome::error(&location, reason);
        let mut objects = [const { Vec::new() }; 2];
        for (at, resource) in [
            (0, &ROLES),
            (0, &CLUSTER_ROLES),
            (1, &ROLE_BINDINGS),
            (1, &CLUSTER_ROLE_BINDINGS),
        ] {
            let items = context.api.list(&resource.path("", "")).await;
            objects[at].extend(items.map_err(cannot_check)?);
        }
        let [roles, bindings] = objects;
        let grants = |rules: &[Rule]| rules.iter().flat_map(Rule::grants).collect::<Vec<_>>();
        let (required, optional) = (grants(&self.exactly), grants(&self.may));
        let subject = self.subject();
        let (found, expected) =
            match rbac::compare(&subject, &roles, &bindings, &required, &optional) {
                Some(Difference::Missing(what)) => {
                    (format!("it may not {what}"), "that to be allowed")
                }
                Some(Difference::Extra { what, binding }) => (
                    format!("it may also {what}, through {binding}"),
                    "no more than the task asks for",
                ),
                Some(Difference::TooLarge) => {
                    ("too many rules to compare".into(), "a few small roles")
                }
                None if self.is_rbac_bypassed(context).await.map_err(cannot_check)? => (
                    "the API server allows requests that no role allows".into(),
                    "RBAC to decide",
                ),
                None => return Ok(Outcome::passed("it has these permissions and no others")),
            };
        Err(Outcome::failed(location, found, expected))
    }
}

impl PermissionsProbe {
    fn subject(&self) -> Subject<'_> {
        let mut groups = access::groups(&self.user, &self.groups);
        groups.push(match self.user.as_str() {
            "system:anonymous" => "system:unauthenticated".into(),
            _ => "system:authenticated".into(),
        });
        let user = &self.user;
        Subject { user, groups }
    }

    /// Whether an authorizer such as `AlwaysAllow` permits a request that no rule can name.
    async fn is_rbac_bypassed(
        &self,
        context: &ProbeContext<'_>,
    ) -> std::result::Result<bool, String> {
        let mut rules = self.exactly.iter().chain(&self.may);
        if rules.any(|rule| rule.verbs.iter().any(|verb| verb == "*")) {
            return Ok(false);
        }
        let review = json!({
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SubjectAccessReview",
            "spec": {
                "user": self.user,
                "groups": self.subject().groups,
                "resourceAttributes": {"verb": "no-such-verb", "resource": "secrets"},
            },
        });
        let path = SUBJECT_ACCESS_REVIEWS.path("", "");
        Ok(context.api.review(&path, &review).await?["status"]["allowed"] == true)
    }
}
