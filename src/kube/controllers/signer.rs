//! Signs approved CertificateSigningRequests with the cluster CA.
//! (`pkg/controller/certificates/signer`, 1.32.)

use std::sync::Arc;

use base64::Engine as _;
use component::random;
use kube_api::object::{self, int, list, set, text};
use kube_api::resources;
use kube_client::{Error, Result};
use pki::certificate::Validity;
use pki::signing::{self, Request};
use serde_json::{Value, json};

use super::Shared;

/// The CA's files and the maximum certificate lifetime.
pub(crate) struct Authority {
    /// `--cluster-signing-cert-file`.
    pub cert: String,
    /// `--cluster-signing-key-file`.
    pub key: String,
    /// `--cluster-signing-duration`, in seconds.
    pub seconds: i64,
}

/// Clocks of other machines may be behind.
const BACKDATE_S: i64 = 5 * 60;
/// Certificates with a shorter lifetime (in seconds) are not backdated.
const MIN_BACKDATED_S: i64 = 8 * 3600;

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    shared.reconcile(
        "certificate",
        &resources::CERTIFICATE_SIGNING_REQUESTS,
        needs_signing,
        sync,
    );
}

/// Whether a request is approved, and neither issued nor failed.
fn needs_signing(request: &Value) -> bool {
    object::is_condition_true(request, "Approved")
        && !object::is_condition_true(request, "Denied")
        && !object::is_condition_true(request, "Failed")
        && text(request, "status.certificate").is_empty()
}

async fn sync(shared: Arc<Shared>, name: String) -> Result<()> {
    let Some(authority) = &shared.settings.signing else {
        return Ok(());
    };
    let store = shared.store(&resources::CERTIFICATE_SIGNING_REQUESTS);
    let Some(current) = store.get(&name).filter(|r| needs_signing(r)) else {
        return Ok(());
    };
    let Some(updated) = process(authority, &current, shared.clock.now())? else {
        return Ok(());
    };
    let written = shared.client.update(&store.resource, &updated, "status");
    store.observe(&written.await?);
    Ok(())
}

/// Returns the request with its certificate or a failure condition; `None` for an external signer.
///
/// # Errors
/// The CA files are unusable. A later retry may succeed.
fn process(authority: &Authority, current: &Value, now: i64) -> Result<Option<Value>> {
    let base64 = base64::engine::general_purpose::STANDARD;
    let mut updated = current.clone();
    let usages = Vec::from_iter(object::strings(current, "spec.usages"));
    let pem = base64.decode(text(current, "spec.request"));
    let request = pem
        .map_err(|e| e.to_string())
        .and_then(|pem| Request::parse(&pem));
    let accepted = request.and_then(|request| {
        let own = request.accepted(text(current, "spec.signerName"), &usages)?;
        Ok(own.then_some(request))
    });
    match accepted {
        Ok(None) => return Ok(None),
        Ok(Some(request)) => match sign(authority, current, &request, &usages, now) {
            Ok(pem) => set(
                &mut updated,
                "status.certificate",
                json!(base64.encode(pem)),
            ),
            Err(error) => return Err(Error::Config(error)),
        },
        Err(why) => {
            let time = kube_api::time::rfc3339(now);
            let mut conditions = list(current, "status.conditions").to_vec();
            conditions.push(json!({"type": "Failed", "status": "True",
                "reason": "SignerValidationFailure", "message": why,
                "lastUpdateTime": time, "lastTransitionTime": time}));
            set(&mut updated, "status.conditions", json!(conditions));
        }
    }
    Ok(Some(updated))
}

fn sign(
    authority: &Authority,
    current: &Value,
    request: &Request,
    usages: &[&str],
    now: i64,
) -> std::result::Result<String, String> {
    let read = |path: &str| {
        std::fs::read_to_string(path)
            .map_err(|e| format!("error reading {path}: {}", go::errno(&e)))
    };
    let (cert, key) = (read(&authority.cert)?, read(&authority.key)?);
    let requested = int(current, "spec.expirationSeconds");
    let validity = validity(authority.seconds, requested, now);
    signing::issue(request, usages, &cert, &key, validity, random()).map_err(|e| e.to_string())
}

/// The requested duration, clamped between ten minutes and the CA's maximum.
fn validity(most: i64, requested: Option<i64>, now: i64) -> Validity {
    let seconds = requested.map_or(most, |requested| requested.max(600).min(most));
    Validity {
        from: if seconds < MIN_BACKDATED_S {
            now
        } else {
            now - BACKDATE_S
        },
        until: now + seconds,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_requested_duration_is_clamped() {
        const YEAR: i64 = 365 * 24 * 3600;
        let now = 1_800_000_000;
        for (requested, from, seconds) in [
            (None, now - BACKDATE_S, YEAR),
            (Some(3600), now, 3600),
            (Some(86_400), now - BACKDATE_S, 86_400),
            (Some(2 * YEAR), now - BACKDATE_S, YEAR),
            (Some(1), now, 600),
        ] {
            let got = validity(YEAR, requested, now);
            assert_eq!(
                (got.from, got.until),
                (from, now + seconds),
                "{requested:?}"
            );
        }
    }

    #[test]
    fn only_approved_requests_wait_for_a_certificate() {
        let with = |kinds: &[&str]| {
            let conditions: Vec<Value> = kinds
                .iter()
                .map(|kind| json!({"type": kind, "status": "True"}))
                .collect();
            json!({"status": {"conditions": conditions}})
        };
        assert!(needs_signing(&with(&["Approved"])));
        assert!(!needs_signing(&with(&[])));
        assert!(!needs_signing(&with(&["Denied"])));
        assert!(!needs_signing(&with(&["Approved", "Failed"])));
        let mut issued = with(&["Approved"]);
        set(&mut issued, "status.certificate", json!("x"));
        assert!(!needs_signing(&issued));
    }
}
