//! Service account tokens, which are valid as long as the account and the bound object exist.

use component::token::{LEGACY_ISSUER, LEGACY_PREFIX, Tokens};
use kube_api::object::{self, text};
use kube_api::resources::{NODES, PODS, SECRETS, SERVICE_ACCOUNTS};
use serde_json::{Value, json};

use super::CREDENTIAL_ID;
use crate::caches::Caches;
use crate::user::{User, service_account_groups};

/// The token's user and its share of the `wanted` audiences; `None` if we didn't issue it.
pub(crate) async fn authenticate(
    tokens: &Tokens,
    caches: &Caches,
    token: &str,
    wanted: &[String],
) -> Result<Option<(User, Vec<String>)>, String> {
    let Some((claims, audiences)) = tokens.claims(token, wanted, component::now())? else {
        return Ok(None);
    };
    let bound = if claims["iss"] == LEGACY_ISSUER {
        &check_secret(caches, &claims, token).await?
    } else {
        &claims["kubernetes.io"]
    };
    let (namespace, name) = (text(bound, "namespace"), text(bound, "serviceaccount.name"));
    let account = caches
        .find(&SERVICE_ACCOUNTS, namespace, name)
        .await
        .ok_or_else(|| format!("serviceaccounts {name:?} not found"))?;
    let (uid, claimed) = (object::uid(&account), text(bound, "serviceaccount.uid"));
    if uid != claimed {
        return Err(format!(
            "service account UID ({uid}) does not match claim ({claimed})"
        ));
    }
    if is_past_deletion_grace(&account) {
        return Err(format!(
            "service account {namespace}/{name} has been deleted"
        ));
    }
    check_bound_object(caches, bound).await?;
    let mut user = User {
        name: format!("system:serviceaccount:{namespace}:{name}"),
        uid: uid.to_owned(),
        groups: service_account_groups(namespace),
        ..User::default()
    };
    if let Some(id) = claims["jti"].as_str() {
        user.extra
            .insert(CREDENTIAL_ID.to_owned(), vec![format!("JTI={id}")]);
    }
    for path in ["pod.name", "pod.uid", "node.name", "node.uid"] {
        if !text(bound, path).is_empty() {
            let key = format!("authentication.kubernetes.io/{}", path.replace('.', "-"));
            user.extra.insert(key, vec![text(bound, path).to_owned()]);
        }
    }
    Ok(Some((user, audiences)))
}

/// Checks that a legacy token is still in its Secret, and returns its claims in the current form.
async fn check_secret(caches: &Caches, claims: &Value, token: &str) -> Result<Value, String> {
    let claim = |name: &str| {
        claims[format!("{LEGACY_PREFIX}{name}")]
            .as_str()
            .unwrap_or("")
    };
    let secret = caches
        .find(&SECRETS, claim("namespace"), claim("secret.name"))
        .await;
    let secret = secret
        .filter(|secret| !object::is_deleting(secret))
        .ok_or("Token has been invalidated")?;
    if text(&secret, "data.token") != go::base64::encode(token) {
        return Err("Token does not match server's copy".into());
    }
    Ok(json!({"namespace": claim("namespace"), "serviceaccount":
        {"name": claim("service-account.name"), "uid": claim("service-account.uid")}}))
}

async fn check_bound_object(caches: &Caches, bound: &Value) -> Result<(), String> {
    // A Pod's token names the node too, but only for information.
    let Some(kind) = [&SECRETS, &PODS, &NODES]
        .into_iter()
        .find(|kind| bound[&kind.singular].is_object())
    else {
        return Ok(());
    };
    let (noun, reference) = (&kind.singular, &bound[&kind.singular]);
    let found = caches
        .find(kind, text(bound, "namespace"), text(reference, "name"))
        .await;
    let found = found
        .filter(|found| !is_past_deletion_grace(found))
        .ok_or("service account token has been invalidated")?;
    let (uid, claimed) = (object::uid(&found), text(reference, "uid"));
    if uid != claimed {
        return Err(format!(
            "{noun} UID ({uid}) does not match service account {noun} ref claim ({claimed})"
        ));
    }
    Ok(())
}

/// Tokens outlive the deletion timestamp by a minute.
fn is_past_deletion_grace(object: &Value) -> bool {
    kube_api::time::parse(text(object, "metadata.deletionTimestamp"))
        .is_some_and(|time| time + 60 < component::now())
}
