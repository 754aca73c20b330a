//! The Webhook mode, which sends a SubjectAccessReview to another server.

use kube_api::object::{flag, set_nonempty, text};
use serde_json::json;

use super::{Attributes, Decision, non_empty};
use crate::user::User;
use crate::webhook::Webhook;

pub(crate) struct Remote {
    pub webhook: Webhook,
    /// `v1` or `v1beta1`.
    pub version: String,
    /// Whether a failed call denies the request instead of passing it on.
    pub deny_on_error: bool,
}

impl Remote {
    pub(crate) async fn authorize(&self, user: &User, wanted: &Attributes) -> Decision {
        let mut spec = non_empty(&[("user", &user.name), ("uid", &user.uid)]);
        spec[if self.version == "v1" {
            "groups"
        } else {
            "group"
        }] = json!(user.groups);
        set_nonempty(&mut spec, "extra", json!(user.extra));
        if wanted.resource.is_empty() {
            spec["nonResourceAttributes"] =
                non_empty(&[("path", &wanted.path), ("verb", &wanted.verb)]);
        } else {
            spec["resourceAttributes"] = non_empty(&[
                ("namespace", &wanted.namespace),
                ("verb", &wanted.verb),
                ("group", &wanted.group),
                ("version", &wanted.version),
                ("resource", &wanted.resource),
                ("subresource", &wanted.subresource),
                ("name", &wanted.name),
            ]);
        }
        let review = json!({"apiVersion": format!("authorization.k8s.io/{}", self.version),
            "kind": "SubjectAccessReview", "metadata": {}, "spec": spec, "status": {"allowed": false}});
        let status = match self.webhook.review(&review, "allowed").await {
            Ok(status) => status,
            Err(error) => {
                component::log::error(
                    "webhook.go",
                    &format!("Failed to make webhook authorizer request: {error}"),
                );
                return Decision {
                    denied: self.deny_on_error,
                    error,
                    ..Decision::default()
                };
            }
        };
        let (allowed, denied) = (flag(&status, "allowed"), flag(&status, "denied"));
        let error = if allowed && denied {
            "webhook subject access review returned both allowed and denied response"
        } else {
            ""
        };
        Decision {
            allowed: allowed && !denied,
            denied,
            reason: text(&status, "reason").to_owned(),
            error: error.to_owned(),
        }
    }
}
