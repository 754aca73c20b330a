//! Signs the ConfigMap `cluster-info` with each bootstrap token, so that a joining node can trust
//! it, and deletes expired tokens. (`pkg/controller/bootstrap`, 1.37.)

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use kube_api::object;
use kube_api::resources::{CONFIG_MAPS, SECRETS};
use kube_client::{Queue, Result};
use ring::hmac;
use serde_json::{Value, json};

use super::Shared;

const CLUSTER_INFO: &str = "kube-public/cluster-info";
/// A signature's key in `cluster-info` is this and the token's ID.
const SIGNATURE_PREFIX: &str = "jws-kubeconfig-";

fn is_token(secret: &Value) -> bool {
    object::namespace(secret) == "kube-system" && secret["type"] == "bootstrap.kubernetes.io/token"
}

/// An entry of a Secret; empty if it is missing.
fn entry(secret: &Value, key: &str) -> String {
    let bytes = STANDARD.decode(secret["data"][key].as_str().unwrap_or_default());
    String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
}

/// The seconds until a token expires; `None` if it never does. An invalid time has passed.
fn seconds_left(secret: &Value, now: i64) -> Option<u64> {
    let expiration = Some(entry(secret, "expiration")).filter(|time| !time.is_empty())?;
    let left = kube_api::time::parse(&expiration).map_or(0, |time| time - now);
    Some(left.try_into().unwrap_or(0))
}

/// The ID and the secret of a token that may sign.
fn signing_token(secret: &Value, now: i64) -> Option<(String, String)> {
    let (id, key) = (entry(secret, "token-id"), entry(secret, "token-secret"));
    let is_id = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    let may_sign = is_token(secret)
        && object::name(secret).strip_prefix("bootstrap-token-") == Some(&id)
        && id.len() == 6
        && id.bytes().all(is_id)
        && !key.is_empty()
        && seconds_left(secret, now) != Some(0)
        && entry(secret, "usage-bootstrap-signing") == "true";
    may_sign.then_some((id, key))
}

/// A JSON web signature without its content (RFC 7515, appendix F).
fn signature(content: &str, id: &str, secret: &str) -> String {
    let header = URL_SAFE_NO_PAD.encode(json!({"alg": "HS256", "kid": id}).to_string());
    let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(content));
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let tag = hmac::sign(&key, signed.as_bytes());
    format!("{header}..{}", URL_SAFE_NO_PAD.encode(tag))
}

/// Starts `bootstrap-signer-controller`.
pub(crate) fn start_signer(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    shared.store(&SECRETS).on_change(move |old, new| {
        if new.or(old).is_some_and(is_token) {
            wake.add(CLUSTER_INFO);
        }
    });
    let wake = Arc::clone(&queue);
    shared.store(&CONFIG_MAPS).on_change(move |_, new| {
        if new.is_some_and(|map| object::key(map) == CLUSTER_INFO) {
            wake.add(CLUSTER_INFO);
        }
    });
    shared.work("bootstrap-signer", &queue, 1, |shared, _| sign(shared));
}

async fn sign(shared: Arc<Shared>) -> Result<()> {
    let (secrets, maps) = (shared.store(&SECRETS), shared.store(&CONFIG_MAPS));
    secrets.synced().await;
    let Some(current) = maps.get(CLUSTER_INFO) else {
        return Ok(());
    };
    let mut data = object::map(&current, "data").cloned().unwrap_or_default();
    let Some(content) = current["data"]["kubeconfig"].as_str() else {
        return Ok(());
    };
    data.retain(|key, _| !key.starts_with(SIGNATURE_PREFIX));
    for secret in secrets.in_namespace("kube-system") {
        if let Some((id, key)) = signing_token(&secret, shared.clock.now()) {
            let signed = signature(content, &id, &key);
            data.insert(format!("{SIGNATURE_PREFIX}{id}"), signed.into());
        }
    }
    let mut new = (*current).clone();
    new["data"] = data.into();
    if new != *current {
        maps.observe(&shared.client.update(&CONFIG_MAPS, &new, "").await?);
    }
    Ok(())
}

/// Starts `token-cleaner-controller`.
pub(crate) fn start_cleaner(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    shared.store(&SECRETS).on_change(move |_, new| {
        if let Some(token) = new.filter(|secret| is_token(secret)) {
            wake.add(object::key(token));
        }
    });
    let again = Arc::clone(&queue);
    shared.work("token-cleaner", &queue, 1, move |shared, key| {
        clean(shared, again.clone(), key)
    });
}

async fn clean(shared: Arc<Shared>, queue: Arc<Queue>, key: String) -> Result<()> {
    let secret = shared.store(&SECRETS).get(&key);
    let Some(token) = secret.filter(|secret| is_token(secret)) else {
        return Ok(());
    };
    match seconds_left(&token, shared.clock.now()) {
        Some(0) => shared.delete(&SECRETS, &token, "").await?,
        Some(left) => queue.add_after(key, Duration::from_secs(left)),
        None => {}
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use kube_testkit::FakeApi;

    use super::*;
    use crate::timing_tests::{names, start};

    fn create_token(api: &FakeApi, name: &str, id: &str, signing: &str, expiration: &str) {
        let [id, secret, signing, expiration] =
            [id, "0123456789abcdef", signing, expiration].map(|text| STANDARD.encode(text));
        let fields = format!(
            "metadata: {{namespace: kube-system}}, type: bootstrap.kubernetes.io/token, \
             data: {{token-id: '{id}', token-secret: '{secret}', \
             usage-bootstrap-signing: '{signing}', expiration: '{expiration}'}}"
        );
        api.create(&SECRETS, &format!("bootstrap-token-{name}"), &fields);
    }

    #[test]
    fn the_signature_is_a_detached_hs256() {
        assert_eq!(
            signature("kind: Config", "abcdef", "0123456789abcdef"),
            "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..5IxTJZuUi-RG4VduNRNzZYa2uID5-Tra1OrvgeNVHM4"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn valid_tokens_sign_until_they_expire() {
        let api = FakeApi::default();
        let in_two_days = kube_api::time::rfc3339(api.clock().now() + 172_800);
        create_token(&api, "aaaaaa", "aaaaaa", "true", &in_two_days);
        create_token(&api, "bbbbbb", "bbbbbb", "true", "");
        create_token(&api, "cccccc", "cccccc", "false", "");
        create_token(&api, "dddddd", "eeeeee", "true", "");
        create_token(&api, "ffffff", "ffffff", "true", "tomorrow");
        let fields = "metadata: {namespace: kube-public}, \
            data: {kubeconfig: a, jws-kubeconfig-zzzzzz: old}";
        api.create(&CONFIG_MAPS, "cluster-info", fields);
        start(&api, "bootstrap-signer token-cleaner");
        let signers = || {
            let map = api.get(&CONFIG_MAPS, "cluster-info").unwrap();
            let keys = object::map(&map, "data").unwrap().keys();
            Vec::from_iter(keys.filter_map(|key| key.strip_prefix(SIGNATURE_PREFIX))).join(" ")
        };
        api.run_until(172_799.5).await;
        assert_eq!(signers(), "aaaaaa bbbbbb");
        assert_eq!(names(&api, &SECRETS).len(), 4);
        api.run_until(172_800.5).await;
        assert_eq!(signers(), "bbbbbb");
        assert_eq!(names(&api, &SECRETS).len(), 3);
    }
}
