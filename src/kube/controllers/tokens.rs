//! Fills in Secrets of the type `kubernetes.io/service-account-token`, and deletes those whose
//! account is gone (`pkg/controller/serviceaccount/tokens_controller.go`, 1.37).

use std::sync::Arc;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use component::token::{LEGACY_ISSUER, LEGACY_PREFIX};
use kube_api::object::{self, annotation, text};
use kube_api::resources::{SECRETS, SERVICE_ACCOUNTS};
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::Shared;

const ACCOUNT_UID: &str = "kubernetes.io/service-account.uid";

fn is_token(secret: &Value) -> bool {
    secret["type"] == "kubernetes.io/service-account-token"
}

/// Starts the controller. It does nothing without a signing key.
pub(crate) fn start(shared: &Arc<Shared>) {
    let (queue, secrets) = (Queue::new(), shared.store(&SECRETS));
    let wake = Arc::clone(&queue);
    secrets.on_change(move |_, new| {
        if let Some(secret) = new.filter(|secret| is_token(secret)) {
            wake.add(object::key(secret));
        }
    });
    let wake = Arc::clone(&queue);
    shared.store(&SERVICE_ACCOUNTS).on_change(move |old, _| {
        for secret in old
            .iter()
            .flat_map(|account| secrets.in_namespace(object::namespace(account)))
        {
            wake.add(object::key(&secret));
        }
    });
    shared.work("serviceaccount-token", &queue, 1, sync);
}

async fn sync(shared: Arc<Shared>, key: String) -> Result<()> {
    let secret = shared
        .store(&SECRETS)
        .get(&key)
        .filter(|secret| is_token(secret));
    let Some((secret, tokens)) = secret.zip(shared.settings.tokens.as_ref()) else {
        return Ok(());
    };
    let (client, namespace) = (&shared.client, object::namespace(&secret));
    let name = annotation(&secret, "kubernetes.io/service-account.name");
    let account = match client.get(&SERVICE_ACCOUNTS, namespace, name).await {
        Ok(account) if ["", object::uid(&account)].contains(&annotation(&secret, ACCOUNT_UID)) => {
            account
        }
        Err(error) if !error.is_not_found() => return Err(error),
        _ => return shared.delete(&SECRETS, &secret, "").await,
    };
    let mut claims =
        json!({"iss": LEGACY_ISSUER, "sub": format!("system:serviceaccount:{namespace}:{name}")});
    for (claim, value) in [
        ("namespace", namespace),
        ("secret.name", object::name(&secret)),
        ("service-account.name", name),
        ("service-account.uid", object::uid(&account)),
    ] {
        claims[format!("{LEGACY_PREFIX}{claim}")] = json!(value);
    }
    let token = tokens
        .sign(&claims)
        .filter(|_| text(&secret, "data.token").is_empty());
    let mut new = (*secret).clone();
    object::set_annotation(&mut new, ACCOUNT_UID, object::uid(&account));
    for (field, value) in [
        ("ca.crt", shared.settings.root_ca.as_deref()),
        ("namespace", Some(namespace)),
        ("token", token.as_deref()),
    ] {
        if let Some(value) = value {
            new["data"][field] = json!(STANDARD.encode(value));
        }
    }
    if new != *secret {
        client.update(&SECRETS, &new, "").await?;
    }
    Ok(())
}
