//! Bootstrap tokens: their format, their Secrets, and the signatures made with them.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use ring::hmac;
use serde_json::{Value, json};

use crate::config::BootstrapToken;
pub(crate) use crate::config::secrets::{PATTERN, is_part, split};
use crate::error::Result;

/// A token made of random bytes.
pub(crate) fn generate(random: [u8; 88]) -> String {
    let digits = random
        .chunks(4)
        .filter_map(|bytes| char::from_digit(u32::from_le_bytes(bytes.try_into().ok()?) % 36, 36));
    let mut token = String::from_iter(digits);
    token.insert(6, '.');
    token
}

/// The Secret of a token that is created at `now`, in Unix seconds.
pub(crate) fn secret(token: &BootstrapToken, now: i64) -> Result<Value> {
    let (id, secret) = split(&token.token)?;
    let expiration = (token.ttl.0 > 0).then(|| kube_api::time::rfc3339(now + token.ttl.seconds()));
    let fields = [
        ("token-id", id),
        ("token-secret", secret),
        ("description", &token.description),
        ("expiration", &expiration.unwrap_or_default()),
        ("auth-extra-groups", &token.groups.join(",")),
    ]
    .map(|(key, text)| (key.to_owned(), go::base64::encode(text)));
    let usages = token.usages.iter().map(|usage| {
        (
            format!("usage-bootstrap-{usage}"),
            go::base64::encode("true"),
        )
    });
    let data = Value::from_iter(
        fields
            .into_iter()
            .filter(|(_, text)| !text.is_empty())
            .chain(usages),
    );
    Ok(json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": { "name": format!("bootstrap-token-{id}"), "namespace": "kube-system" },
        "type": "bootstrap.kubernetes.io/token",
        "data": data,
    }))
}

/// The detached JSON web signature of `content`, as `cluster-info` has one for each token.
pub(crate) fn signature(content: &str, id: &str, secret: &str) -> String {
    let header = URL_SAFE_NO_PAD.encode(format!(r#"{{"alg":"HS256","kid":"{id}"}}"#));
    let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(content));
    let tag = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()),
        signed.as_bytes(),
    );
    format!("{header}..{}", URL_SAFE_NO_PAD.encode(tag))
}
