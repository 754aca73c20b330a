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
pub(crate) struct AccessProbe {
    /// The user who makes the request.
    #[serde(rename = "access")]
    user: String,
    /// The user's groups. Those of a service account are added automatically.
    #[serde(default)]
    groups: Vec<String>,
    /// One or more verbs, such as `get`, `list` or `create`. Each is tried on each resource.
    #[schemars(length(min = 1))]
    verb: Vec<String>,
    /// One or more resources in the plural, with their API group unless it is the core group:
    /// `secrets`, `pods/log`, `deployments.apps`, `deployments.apps/scale`.
    #[schemars(length(min = 1))]
    resource: Vec<String>,
    /// The namespace. If empty, all namespaces.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// The name of one object. If empty, all objects.
    #[serde(default)]
    object_name: String,
    /// If false, every request must be denied.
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
        let is_cluster_scoped = |resource: &String| {
            let plural = resource.split(['.', '/']).next().unwrap_or_default();
            Registry::builtin()
                .by_name(plural)
                .is_some_and(|resource| !resource.namespaced)
        };
        let (verbs, resources) = (self.verb.join(", "), self.resource.join(", "));
        let scope = match self.namespace.as_str() {
            _ if self.resource.iter().all(is_cluster_scoped) => String::new(),
            "" => " in all namespaces".to_owned(),
            namespace => format!(" in namespace {namespace}"),
        };
        let what = match self.object_name.as_str() {
            "" => resources,
            name => format!("{resources} named {name}"),
        };
        format!("{who} {may} {verbs} {what}{scope}")
    }

    fn validate(&self, table: &Table<'_>, cluster: Cluster) {
        cluster.require_kubernetes(table, Self::KEY);
        validate_verbs(table, "verb", &self.verb);
        validate_resources(table, "resource", &self.resource);
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        for resource in &self.resource {
            for verb in &self.verb {
                self.check_request(context, verb, resource).await?;
            }
        }
        Ok(Outcome::passed(""))
    }
}

fn words(allowed: bool) -> &'static str {
    if allowed { "allowed" } else { "denied" }
}

impl AccessProbe {
    async fn check_request(
        &self,
        context: &ProbeContext<'_>,
        verb: &str,
        resource: &str,
    ) -> Result<()> {
        let what = match self.object_name.as_str() {
            "" => format!("{verb} {resource}"),
            name => format!("{verb} {resource} {name}"),
        };
        let location = match self.namespace.as_str() {
            "" => format!("the API server: {} {what}", self.user),
            namespace => format!("the API server: {} {what} in {namespace}", self.user),
        };
        let (resource, group) = split_group(resource);
        let (resource, subresource) = resource.split_once('/').unwrap_or((&resource, ""));
        let review = json!({
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SubjectAccessReview",
            "spec": {
                "user": self.user,
                "groups": groups(&self.user, &self.groups),
                "resourceAttributes": {
                    "group": group,
                    "resource": resource,
                    "subresource": subresource,
                    "verb": verb,
                    "namespace": self.namespace,
                    "name": self.object_name,
                },
            },
        });
        let path = resources::SUBJECT_ACCESS_REVIEWS.path("", "");
        let answer = context.api.review(&path, &review).await;
        let answer = answer.map_err(|reason| Outcome::error(&location, reason))?;
        let allowed = answer["status"]["allowed"] == true;
        if allowed != self.allowed {
            return Err(Outcome::failed(
                location,
                words(allowed),
                words(self.allowed),
            ));
        }
        Ok(())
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

/// Splits `deployments.apps/scale` or `deployments/scale.apps` into `deployments/scale` and `apps`.
pub(crate) fn split_group(resource: &str) -> (String, &str) {
    let (name, group) = resource.split_once('.').unwrap_or((resource, ""));
    match group.split_once('/') {
        Some((group, subresource)) => (format!("{name}/{subresource}"), group),
        None => (name.to_owned(), group),
    }
}

/// Reports misspelt verbs in the value of `key`.
pub(crate) fn validate_verbs(table: &Table<'_>, key: &str, verbs: &[String]) {
    // Controllers can define their own verbs, so report only likely typos.
    for verb in verbs.iter().filter(|verb| !VERBS.contains(&verb.as_str())) {
        if let Some(near) = nearest(verb, &VERBS) {
            table.error(
                key,
                "lab::access",
                &format!("`{verb}` is not an API verb"),
                &format!("did you mean `{near}`?"),
            );
        }
    }
}

/// Reports misspelt resources in the value of `key`.
pub(crate) fn validate_resources(table: &Table<'_>, key: &str, resources: &[String]) {
    for resource in resources {
        validate_resource(table, key, resource);
    }
}

fn validate_resource(table: &Table<'_>, key: &str, resource: &str) {
    let plural = resource.split(['.', '/']).next().unwrap_or_default();
    // Authorization also knows resources that the API doesn't serve.
    if matches!(plural, "*" | "" | "users" | "groups" | "signers") {
        return;
    }
    if lab_format::kube_names::is_custom(resource) && Registry::builtin().by_name(plural).is_none()
    {
        return;
    }
    let (name, group) = split_group(resource);
    let kinds = Registry::builtin()
        .iter()
        .filter(|one| one.plural == plural);
    let groups: Vec<&str> = kinds.map(|one| one.group.as_str()).collect();
    if let Some(usual) = groups.first() {
        // In the wrong group a request is simply denied, and `allowed = false` would pass.
        if group != "*" && !groups.contains(&group) {
            let expected = format!("{name}.{usual}");
            table.error(
                key,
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
        key,
        "lab::access",
        &format!("`{plural}` is not an API resource"),
        &label,
    );
}

/// The `given` groups, and those that a service account is in by its name
/// (apiserver 1.32 `authentication/serviceaccount/util.go`).
pub(crate) fn groups(user: &str, given: &[String]) -> Vec<String> {
    let mut groups = given.to_vec();
    let account = user.strip_prefix("system:serviceaccount:");
    if let Some((namespace, _)) = account.and_then(|rest| rest.split_once(':')) {
        groups.push("system:serviceaccounts".into());
        groups.push(format!("system:serviceaccounts:{namespace}"));
        groups.push("system:authenticated".into());
    }
    groups
}
