//! Bootstrap tokens: `ID.SECRET`, stored in the Secret `kube-system/bootstrap-token-ID`.

use kube_api::object::{self, text};
use kube_api::resources::SECRETS;
use sha2::{Digest, Sha256};

use crate::caches::Caches;
use crate::user::User;

/// The token's user; `None` if it is unknown, expired or not meant for authentication.
pub(crate) async fn authenticate(caches: &Caches, token: &str) -> Option<User> {
    let (id, password) = token.split_once('.')?;
    let plain = |part: &str| {
        part.bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit())
    };
    if id.len() != 6 || password.len() != 16 || !plain(id) || !plain(password) {
        return None;
    }
    let secret = caches
        .find(&SECRETS, "kube-system", &format!("bootstrap-token-{id}"))
        .await?;
    let field = |key: &str| {
        let bytes = go::base64::decode(text(&secret["data"], key)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    };
    let (expiration, extra_groups) = (field("expiration"), field("auth-extra-groups"));
    let mut groups: Vec<String> = extra_groups
        .split_terminator(',')
        .map(str::to_owned)
        .collect();
    let valid = secret["type"] == "bootstrap.kubernetes.io/token"
        && !object::is_deleting(&secret)
        && field("token-id") == id
        // Comparing digests doesn't leak the secret through timing.
        && Sha256::digest(field("token-secret")) == Sha256::digest(password)
        && field("usage-bootstrap-authentication") == "true"
        && (expiration.is_empty() || kube_api::time::parse(&expiration) > Some(component::now()))
        && groups.iter().all(|group| group.starts_with("system:bootstrappers:"));
    groups.push("system:bootstrappers".to_owned());
    groups.sort();
    groups.dedup();
    valid.then(|| User {
        name: format!("system:bootstrap:{id}"),
        groups,
        ..User::default()
    })
}
