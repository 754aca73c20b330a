//! Approves the kubelets' requests for client certificates, and deletes old requests.
//! (`pkg/controller/certificates/approver` and `cleaner`, 1.37.)

use std::sync::Arc;
use std::time::Duration;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use kube_api::object::{self, list, set, text};
use kube_api::resources::CERTIFICATE_SIGNING_REQUESTS as REQUESTS;
use kube_client::{Queue, Result};
use pki::signing::{KUBELET_CLIENT, Request};
use serde_json::{Value, json};

use super::Shared;

const HOUR_S: i64 = 3600;
const DAY_S: i64 = 24 * HOUR_S;

/// Starts `certificatesigningrequest-approving-controller`.
pub(crate) fn start_approver(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    shared.store(&REQUESTS).on_change(move |_, new| {
        if let Some(request) = new.filter(|request| is_undecided(request)) {
            wake.add(object::key(request));
        }
    });
    let again = Arc::clone(&queue);
    shared.work("certificate-csrapproving", &queue, 1, move |shared, key| {
        approve(shared, again.clone(), key)
    });
}

fn is_undecided(request: &Value) -> bool {
    text(request, "status.certificate").is_empty()
        && object::condition(request, "Approved").is_none()
        && object::condition(request, "Denied").is_none()
}

/// The subresources of which the requester must be allowed to create one, each with its name in
/// the condition's message. Empty unless the request is for a kubelet's client certificate.
fn permissions(request: &Value) -> &'static [(&'static str, &'static str)] {
    const ALL: [(&str, &str); 2] = [
        ("selfnodeclient", "self kubelet"),
        ("nodeclient", "kubelet"),
    ];
    let usages = Vec::from_iter(object::strings(request, "spec.usages"));
    let pem = STANDARD.decode(text(request, "spec.request"));
    let parsed = Request::parse(&pem.unwrap_or_default())
        .ok()
        .filter(|parsed| {
            text(request, "spec.signerName") == KUBELET_CLIENT
                && parsed.accepted(KUBELET_CLIENT, &usages) == Ok(true)
        });
    match parsed {
        Some(parsed) if parsed.common_name == text(request, "spec.username") => &ALL,
        Some(_) => &ALL[1..],
        None => &[],
    }
}

async fn is_allowed(shared: &Shared, request: &Value, subresource: &str) -> Result<bool> {
    let spec = &request["spec"];
    let review = json!({"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": {
        "user": spec["username"], "uid": spec["uid"], "groups": spec["groups"], "extra": spec["extra"],
        "resourceAttributes": {"group": "certificates.k8s.io", "version": "*", "verb": "create",
            "resource": "certificatesigningrequests", "subresource": subresource},
    }});
    let path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
    let answer = shared.client.post_path(path, &review).await?;
    Ok(object::flag(&answer, "status.allowed"))
}

async fn approve(shared: Arc<Shared>, queue: Arc<Queue>, name: String) -> Result<()> {
    let store = shared.store(&REQUESTS);
    let Some(request) = store.get(&name).filter(|request| is_undecided(request)) else {
        return Ok(());
    };
    let permissions = permissions(&request);
    for (subresource, whose) in permissions {
        if is_allowed(&shared, &request, subresource).await? {
            let message =
                format!("Auto approving {whose} client certificate after SubjectAccessReview.");
            let mut conditions = list(&request, "status.conditions").to_vec();
            conditions.push(json!({"type": "Approved", "status": "True",
                "reason": "AutoApproved", "message": message}));
            let mut approved = (*request).clone();
            set(&mut approved, "status.conditions", json!(conditions));
            store.observe(
                &shared
                    .client
                    .update(&REQUESTS, &approved, "approval")
                    .await?,
            );
            return Ok(());
        }
    }
    if !permissions.is_empty() {
        // The permission may come later: `kubeadm init` grants it after the kubelet has asked.
        let created = kube_api::time::parse(text(&request, "metadata.creationTimestamp"));
        let age_ms = created.map_or(0, |created| (shared.clock.now() - created) * 1000);
        let pause_ms = (age_ms / 4).clamp(200, 30_000).unsigned_abs();
        queue.add_after(name, Duration::from_millis(pause_ms));
    }
    Ok(())
}

/// Starts `certificatesigningrequest-cleaner-controller`, which looks once an hour.
pub(crate) fn start_cleaner(shared: &Arc<Shared>) {
    let (shared, store) = (Arc::clone(shared), shared.store(&REQUESTS));
    tokio::spawn(async move {
        store.synced().await;
        loop {
            for request in store.all() {
                if is_obsolete(&request, shared.clock.now())
                    && let Err(error) = shared.delete(&REQUESTS, &request, "").await
                {
                    let name = object::name(&request);
                    component::log::error(
                        "cleaner.go",
                        &format!("unable to delete CSR {name:?}: {error}"),
                    );
                }
            }
            tokio::time::sleep(Duration::from_secs(HOUR_S.unsigned_abs())).await;
        }
    });
}

fn is_obsolete(request: &Value, now: i64) -> bool {
    let is_older = |time: &str, age_s| kube_api::time::parse(time).is_some_and(|t| now - t > age_s);
    let certificate = text(request, "status.certificate");
    let pem = STANDARD.decode(certificate).unwrap_or_default();
    let is_expired = pki::certificate::expiry(&pem).is_ok_and(|expiry| now > expiry);
    let conditions = list(request, "status.conditions");
    if conditions.is_empty() {
        return is_older(text(request, "metadata.creationTimestamp"), DAY_S);
    }
    conditions.iter().any(|condition| {
        let updated = text(condition, "lastUpdateTime");
        match text(condition, "type") {
            "Approved" if certificate.is_empty() => is_older(updated, DAY_S),
            "Approved" => is_expired || is_older(updated, HOUR_S),
            "Denied" | "Failed" => is_older(updated, HOUR_S),
            _ => false,
        }
    })
}

#[cfg(test)]
mod tests {
    use kube_testkit::FakeApi;

    use super::*;
    use crate::timing_tests::{names, start};

    #[tokio::test(start_paused = true)]
    async fn decided_requests_stay_for_an_hour_and_pending_ones_for_a_day() {
        let api = FakeApi::default();
        let now = api.clock().rfc3339();
        for (name, condition, certificate) in [
            ("approved", "Approved", "''"),
            ("denied", "Denied", "''"),
            ("failed", "Failed", "''"),
            ("issued", "Approved", "YQ=="),
        ] {
            let conditions = format!("[{{type: {condition}, lastUpdateTime: '{now}'}}]");
            let status =
                format!("status: {{conditions: {conditions}, certificate: {certificate}}}");
            api.create(&REQUESTS, name, &status);
        }
        api.create(&REQUESTS, "pending", "spec: {}");
        start(&api, "certificatesigningrequest-cleaner");
        for (hours, left) in [
            (1.9, "approved denied failed issued pending"),
            (2.1, "approved pending"),
            (24.9, "approved pending"),
            (25.1, ""),
        ] {
            api.run_until(hours * 3600.0).await;
            assert_eq!(names(&api, &REQUESTS).join(" "), left, "{hours}");
        }
    }
}
