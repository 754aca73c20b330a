//! The `access` probe, which sends a SubjectAccessReview.

use kube_api::resources;
use kube_api::resources::Registry;
use lab_format::{
    Cluster, Table, defaults,
    diagnostic::{did_you_mean, nearest},
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Checks whether the API server authorizes a request.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct AccessProbe {
    /// The user who makes the request.
    #[serde(rename = "access")]
    user: String,
    /// The user's groups. Those of a service account are added automatically.
    #[serde(default)]
    groups: Vec<String>,
    /// The verb, such as `get`, `list` or `create`.
    verb: String,
    /// The resource in the plural, such as `secrets`.
    resource: String,
    /// The namespace. If empty, all namespaces.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// The name of one object. If empty, all objects.
    #[serde(default)]
    object_name: String,
    /// If false, the request must be denied.
    #[serde(default = "defaults::yes")]
    allowed: bool,
}

impl Probe for AccessProbe {
    const KEY: &str = "access";

    fn default_name(&self) -> String {
        let may = if self.allowed { "may" } else { "may not" };
        let account = self.user.strip_prefix("system:serviceaccount:");
        let who = match account.and_then(|rest| rest.split_once(':')) {
            Some((_, name)) => format!("the ServiceAccount {name}"),
            None => self.user.clone(),
        };
        let plural = self.resource.split(['.', '/']).next().unwrap_or_default();
        let resource = Registry::builtin().by_name(plural);
        let scope = match self.namespace.as_str() {
            _ if resource.is_some_and(|resource| !resource.namespaced) => String::new(),
            "" => " in all namespaces".to_owned(),
            namespace => format!(" in namespace {namespace}"),
        };
        let what = match self.object_name.as_str() {
            "" => self.resource.clone(),
            name => format!("{} named {name}", self.resource),
        };
        format!("{who} {may} {} {what}{scope}", self.verb)
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        validate_request(table, &self.verb, &self.resource);
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let what = match self.object_name.as_str() {
            "" => format!("{} {}", self.verb, self.resource),
            name => format!("{} {} {name}", self.verb, self.resource),
        };
        let location = match self.namespace.as_str() {
            "" => format!("the API server: {} {what}", self.user),
            namespace => format!("the API server: {} {what} in {namespace}", self.user),
        };
        let (resource, group) = self
            .resource
            .split_once('.')
            .unwrap_or((&self.resource, ""));
        let review = json!({
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SubjectAccessReview",
            "spec": {
                "user": self.user,
                "groups": groups(self),
                "resourceAttributes": {
                    "group": group,
                    "resource": resource,
                    "verb": self.verb,
                    "namespace": self.namespace,
                    "name": self.object_name,
                },
            },
        });
        let path = resources::SUBJECT_ACCESS_REVIEWS.path("", "");
        let answer = context.api.review(&path, &review).await;
        let answer = answer.map_err(|reason| Outcome::error(&location, reason))?;
        let allowed = answer["status"]["allowed"] == true;
        let words = |allowed: bool| if allowed { "allowed" } else { "denied" };
        if allowed != self.allowed {
            return Err(Outcome::failed(
                location,
                words(allowed),
                words(self.allowed),
            ));
        }
        Ok(Outcome::passed(""))
    }
}

/// The verbs that API servers ask RBAC about.
const VERBS: [&str; 15] = [
    "get",
    "list",
    "watch",
    "create",
    "update",
    "patch",
    "delete",
    "deletecollection",
    "impersonate",
    "bind",
    "escalate",
    "approve",
    "sign",
    "use",
    "*",
];

/// Reports a misspelt verb or resource.
fn validate_request(table: &Table<'_>, verb: &str, resource: &str) {
    // Controllers can define their own verbs, so report only likely typos.
    if !VERBS.contains(&verb)
        && let Some(near) = nearest(verb, &VERBS)
    {
        table.error(
            "verb",
            "lab::access",
            &format!("`{verb}` is not an API verb"),
            &format!("did you mean `{near}`?"),
        );
    }
    let plural = resource.split(['.', '/']).next().unwrap_or_default();
    if plural == "*" || plural.is_empty() {
        return;
    }
    if lab_format::kube_names::is_custom(resource) && Registry::builtin().by_name(plural).is_none()
    {
        return;
    }
    let (name, group) = resource.split_once('.').unwrap_or((resource, ""));
    let kinds = Registry::builtin()
        .iter()
        .filter(|one| one.plural == plural);
    let groups: Vec<&str> = kinds.map(|one| one.group.as_str()).collect();
    if let Some(usual) = groups.first() {
        // In the wrong group a request is simply denied, and `allowed = false` would pass.
        if group != "*" && !groups.contains(&group) {
            let expected = format!("{name}.{usual}");
            table.error(
                "resource",
                "lab::access",
                &format!("`{resource}` has the wrong API group"),
                &format!("expected `{}`", expected.trim_end_matches('.')),
            );
        }
        return;
    }
    let label = match Registry::builtin().by_name(plural) {
        Some(one) => format!("expected the plural, `{}`", one.plural),
        None => {
            let known: Vec<&str> = Registry::builtin()
                .iter()
                .map(|one| one.plural.as_str())
                .collect();
            did_you_mean(
                plural,
                &known,
                "expected a name from `kubectl api-resources`, as in pods",
            )
        }
    };
    table.error(
        "resource",
        "lab::access",
        &format!("`{plural}` is not an API resource"),
        &label,
    );
}

/// The groups of the probe, and those that a service account is in by its name
/// (apiserver 1.32 `authentication/serviceaccount/util.go`).
fn groups(probe: &AccessProbe) -> Vec<String> {
    let mut groups = probe.groups.clone();
    let account = probe.user.strip_prefix("system:serviceaccount:");
    if let Some((namespace, _)) = account.and_then(|rest| rest.split_once(':')) {
        groups.push("system:serviceaccounts".into());
        groups.push(format!("system:serviceaccounts:{namespace}"));
        groups.push("system:authenticated".into());
    }
    groups
}
