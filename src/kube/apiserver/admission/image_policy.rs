//! ImagePolicyWebhook: asks another server whether a Pod's images are allowed.

use std::time::Duration;

use kube_api::object::{entries, flag, list, text};
use serde_json::{Value, json};

use super::{Request, Verdict};
use crate::webhook::Webhook;

const PREFIX: &str = "imagepolicywebhook.image-policy.k8s.io";

pub(crate) fn connect(config: &Value) -> Result<Webhook, String> {
    if config.is_null() {
        return Err("no config specified".into());
    }
    let ttl =
        |field: &str, default_seconds| match config["imagePolicy"][field].as_i64().unwrap_or(0) {
            -1 => Ok(Duration::ZERO),
            0 => Ok(Duration::from_secs(default_seconds)),
            seconds @ 1..=1800 => Ok(Duration::from_secs(seconds.unsigned_abs())),
            other => Err(format!(
                "valid value is between 1s and 30m0s, got {}",
                go::signed_duration(other.saturating_mul(1_000_000_000))
            )),
        };
    let ttls = [ttl("allowTTL", 300)?, ttl("denyTTL", 30)?];
    Webhook::from_kubeconfig(
        text(config, "imagePolicy.kubeConfigFile"),
        Duration::from_secs(30),
        ttls,
    )
}

pub(crate) async fn validate(request: &Request<'_>, pod: &Value) -> Verdict {
    let settings = &request.app.admission;
    let Some(webhook) = &settings.image_policy else {
        return Ok(());
    };
    let fields: &[&str] = if request.subresource.is_empty() {
        &["containers", "initContainers"]
    } else {
        &["ephemeralContainers"]
    };
    let images: Value = fields
        .iter()
        .flat_map(|field| list(&pod["spec"], field))
        .map(|container| json!({"image": container["image"]}))
        .collect();
    let mut review = json!({"apiVersion": "imagepolicy.k8s.io/v1alpha1", "kind": "ImageReview", "metadata": {},
        "spec": {"containers": images, "namespace": request.namespace}, "status": {"allowed": false}});
    for (key, value) in entries(pod, "metadata.annotations") {
        if key.contains(".image-policy.k8s.io/") {
            review["spec"]["annotations"][key] = value.clone();
        }
    }
    let status = match webhook.review(&review, "allowed").await {
        Ok(status) => status,
        Err(_)
            if flag(
                &settings.configs,
                "ImagePolicyWebhook.imagePolicy.defaultAllow",
            ) =>
        {
            request
                .notes
                .annotate(&format!("{PREFIX}/failed-open"), "true");
            return Ok(());
        }
        Err(error) => return Err(request.forbidden(error)),
    };
    for (key, value) in entries(&status, "auditAnnotations") {
        request
            .notes
            .annotate(&format!("{PREFIX}/{key}"), value.as_str().unwrap_or(""));
    }
    match text(&status, "reason") {
        _ if flag(&status, "allowed") => Ok(()),
        "" => Err(request.forbidden("one or more images rejected by webhook backend")),
        reason => Err(request.forbidden(format!(
            "image policy webhook backend denied one or more images: {reason}"
        ))),
    }
}
