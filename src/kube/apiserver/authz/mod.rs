//! Authorization. `system:masters` may do anything; for everyone else, the first authorizer that
//! allows or denies a request decides.

use std::sync::Arc;

use go::quote;
use kube_api::flags::Flags;
pub(crate) use kube_api::rbac::path_covers;
use serde_json::{Value, json};

use crate::caches::Caches;
use crate::config_file::aggregate;
use crate::reloading::Reloading;
use crate::request::{Query, RequestInfo};
use crate::status::Failure;
use crate::user::User;

mod abac;
mod config;
mod node;
pub(crate) mod policy;
pub(crate) mod rbac;
mod webhook;

/// The request to authorize.
#[derive(Clone, Default)]
pub(crate) struct Attributes {
    pub verb: String,
    /// Empty for the core group.
    pub group: String,
    pub version: String,
    /// The plural name; empty for non-resource paths.
    pub resource: String,
    pub subresource: String,
    /// Empty for the whole cluster.
    pub namespace: String,
    /// Empty for collections.
    pub name: String,
    /// Empty selects everything.
    pub field_selector: String,
    /// The path, for requests that name no resource.
    pub path: String,
}

impl Attributes {
    /// An action on an object.
    pub(crate) fn for_object(
        verb: &str,
        group: &str,
        resource: &str,
        namespace: &str,
        name: &str,
    ) -> Self {
        Self {
            verb: verb.into(),
            group: group.into(),
            resource: resource.into(),
            namespace: namespace.into(),
            name: name.into(),
            ..Self::default()
        }
    }

    pub(crate) fn from_request(info: &RequestInfo, query: &Query) -> Self {
        Self {
            version: info.version.clone(),
            subresource: info.subresource.clone(),
            field_selector: query
                .get("fieldSelector")
                .filter(|_| info.is_collection)
                .unwrap_or("")
                .to_owned(),
            path: info.path.clone(),
            ..Self::for_object(
                &info.verb,
                &info.group,
                &info.resource,
                &info.namespace,
                &info.name,
            )
        }
    }

    /// `pods` or `pods/log`.
    pub(crate) fn full_resource(&self) -> String {
        match self.subresource.as_str() {
            "" => self.resource.clone(),
            subresource => format!("{}/{subresource}", self.resource),
        }
    }

    fn is_read(&self) -> bool {
        matches!(self.verb.as_str(), "get" | "list" | "watch")
    }

    /// The 403 for this request. `reason` may be empty.
    pub(crate) fn forbidden(&self, user: &User, reason: &str) -> Failure {
        let Self {
            verb,
            group,
            resource,
            name,
            ..
        } = self;
        let what = format!(
            "resource {} in API group {}",
            quote(&self.full_resource()),
            quote(group)
        );
        let target = match self.namespace.as_str() {
            _ if resource.is_empty() => format!("path {}", quote(&self.path)),
            "" => format!("{what} at the cluster scope"),
            namespace => format!("{what} in the namespace {}", quote(namespace)),
        };
        let dot = if group.is_empty() { "" } else { "." };
        let subject = match name.as_str() {
            _ if resource.is_empty() => String::new(),
            "" => format!("{resource}{dot}{group} is "),
            name => format!("{resource}{dot}{group} {} is ", quote(name)),
        };
        let colon = if reason.is_empty() { "" } else { ": " };
        let message = format!(
            "{subject}forbidden: User {} cannot {verb} {target}{colon}{reason}",
            quote(&user.name)
        );
        Failure {
            details: non_empty(&[("name", name), ("group", group), ("kind", resource)]),
            ..Failure::new(403, "Forbidden", message)
        }
    }
}

/// An object with those of the fields that aren't empty.
pub(crate) fn non_empty(fields: &[(&str, &str)]) -> Value {
    fields
        .iter()
        .copied()
        .filter(|(_, value)| !value.is_empty())
        .collect()
}

/// An authorization decision. If it neither allows nor denies, the next authorizer is asked.
#[derive(Default)]
pub(crate) struct Decision {
    pub allowed: bool,
    pub denied: bool,
    /// May be empty.
    pub reason: String,
    /// Why an authorizer couldn't decide; empty if all could.
    pub error: String,
}

impl Decision {
    fn allow() -> Self {
        Self {
            allowed: true,
            ..Self::default()
        }
    }

    fn no_opinion(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            ..Self::default()
        }
    }
}

enum Mode {
    AlwaysAllow,
    AlwaysDeny,
    Abac(abac::Policies),
    Node,
    Rbac,
    Webhook(Box<webhook::Remote>),
}

/// Authorizers with their names.
type Chain = Arc<Vec<(String, Mode)>>;

/// The authorizers of `--authorization-mode` or `--authorization-config`.
pub(crate) struct Authorizer {
    chain: Reloading<Chain>,
    caches: Arc<Caches>,
    /// Escalation checks use RBAC whatever the modes are.
    pub rbac: rbac::Rbac,
}

impl Authorizer {
    /// Fails on inconsistent flags and invalid files.
    pub(crate) fn new(flags: &Flags, caches: Arc<Caches>) -> Result<Self, String> {
        Ok(Self {
            chain: config::load(flags)?,
            rbac: rbac::Rbac(Arc::clone(&caches)),
            caches,
        })
    }

    /// Decides whether the user may make the request.
    pub(crate) fn authorize<'a>(
        &'a self,
        user: &'a User,
        wanted: &'a Attributes,
    ) -> net::BoxFuture<'a, Decision> {
        Box::pin(async move {
            if user.in_group("system:masters") {
                return Decision::allow();
            }
            let (mut reasons, mut errors) = (Vec::new(), Vec::new());
            for (name, mode) in self.chain.current().iter() {
                let decision = match mode {
                    Mode::AlwaysAllow => Decision::allow(),
                    Mode::AlwaysDeny => Decision::no_opinion("Everything is forbidden."),
                    Mode::Abac(policies) => policies.authorize(user, wanted),
                    Mode::Node => node::authorize(&self.caches, user, wanted).await,
                    Mode::Rbac => self.rbac.authorize(user, wanted).await,
                    Mode::Webhook(remote) => remote.authorize(user, wanted).await,
                };
                if decision.allowed || decision.denied {
                    return decision;
                }
                if !decision.reason.is_empty() {
                    reasons.push(format!("{name}: {}", decision.reason));
                }
                if !decision.error.is_empty() {
                    errors.push(decision.error);
                }
            }
            Decision {
                error: aggregate(&errors).err().unwrap_or_default(),
                ..Decision::no_opinion(reasons.join("\n"))
            }
        })
    }

    /// What the user may do in a namespace, as the status of a SelfSubjectRulesReview.
    pub(crate) async fn rules(&self, user: &User, namespace: &str) -> Value {
        let (mut rules, mut errors, mut incomplete) = (Vec::new(), Vec::new(), false);
        for (_, mode) in self.chain.current().iter() {
            match mode {
                Mode::AlwaysAllow => rules.extend(rbac::cluster_admin_rules()),
                Mode::AlwaysDeny => {}
                Mode::Abac(policies) => rules.extend(policies.rules(user, namespace)),
                Mode::Rbac => {
                    let (held, missing) = self.rbac.rules(user, namespace).await;
                    rules.extend(held);
                    errors.extend(missing.iter().map(ToString::to_string));
                }
                Mode::Node if user.node().is_none() => {}
                Mode::Node | Mode::Webhook(_) => {
                    let name = if matches!(mode, Mode::Node) {
                        "node"
                    } else {
                        "webhook"
                    };
                    errors.push(format!(
                        "{name} authorizer does not support user rule resolution"
                    ));
                    incomplete = true;
                }
            }
        }
        let (paths, resources): (Vec<_>, Vec<_>) = rules
            .into_iter()
            .partition(|rule| rule["nonResourceURLs"].is_array());
        let mut status = json!({"resourceRules": resources, "nonResourceRules": paths, "incomplete": incomplete});
        if let Err(error) = aggregate(&errors) {
            status["evaluationError"] = json!(error);
        }
        status
    }
}
