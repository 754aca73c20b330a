//! ServiceAccount: gives a Pod its account's token and image pull secrets.

use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{at, list, set, text};
use kube_api::resources::SERVICE_ACCOUNTS;
use serde_json::{Value, json};

use super::{Request, Verdict, append_unique, spec_items};
use crate::references;
use crate::status::Failure;

const TOKEN_PATH: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

pub(crate) async fn mutate(request: &Request<'_>, pod: &mut Value) -> Verdict {
    if references::is_mirror(pod) {
        return check_mirror(request, pod);
    }
    let names = ["spec.serviceAccountName", "spec.serviceAccount"];
    let name = names
        .iter()
        .map(|path| text(pod, path))
        .find(|name| !name.is_empty())
        .unwrap_or("default")
        .to_owned();
    for path in names {
        set(pod, path, json!(name));
    }
    let account = account(request, &name).await?;
    if list(pod, "spec.imagePullSecrets").is_empty() {
        for secret in list(&account, "imagePullSecrets") {
            append_unique(pod, "spec.imagePullSecrets", secret.clone());
        }
    }
    if at(pod, "spec.automountServiceAccountToken")
        .as_bool()
        .or(account["automountServiceAccountToken"].as_bool())
        != Some(false)
    {
        mount_token(pod);
    }
    Ok(())
}

async fn account(request: &Request<'_>, name: &str) -> Result<Arc<Value>, Failure> {
    // The controller may not have created a new namespace's default account yet.
    for attempt in 0..if name == "default" { 30 } else { 1 } {
        if attempt > 0 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        if let Some(account) = request.find(&SERVICE_ACCOUNTS, name).await? {
            return Ok(account);
        }
    }
    Err(request.forbidden(format!(
        "error looking up service account {}/{name}: serviceaccount {} not found",
        request.namespace,
        go::quote(name)
    )))
}

fn check_mirror(request: &Request<'_>, pod: &Value) -> Verdict {
    let mut sources = list(pod, "spec.volumes")
        .iter()
        .flat_map(|volume| list(volume, "projected.sources"));
    let action = if !text(pod, "spec.serviceAccountName").is_empty() {
        "reference service accounts"
    } else if !references::secrets(pod).is_empty() {
        "reference secrets"
    } else if sources.any(|source| source["serviceAccountToken"].is_object()) {
        "use ServiceAccountToken volume projections"
    } else {
        return Ok(());
    };
    Err(request.forbidden(format!("a mirror pod may not {action}")))
}

/// Mounts the projected token volume into every container that has nothing at its path.
fn mount_token(pod: &mut Value) {
    let existing = list(pod, "spec.volumes")
        .iter()
        .map(|volume| text(volume, "name"))
        .find(|name| name.starts_with("kube-api-access-"))
        .map(str::to_owned);
    let name = existing
        .clone()
        .unwrap_or_else(|| format!("kube-api-access-{}", component::random_suffix(5)));
    let mut used = false;
    for field in ["initContainers", "containers"] {
        for container in spec_items(pod, field) {
            if list(container, "volumeMounts")
                .iter()
                .all(|mount| mount["mountPath"] != TOKEN_PATH)
            {
                append_unique(
                    container,
                    "volumeMounts",
                    json!({"name": name, "readOnly": true, "mountPath": TOKEN_PATH}),
                );
                used = true;
            }
        }
    }
    if used && existing.is_none() {
        let volume = json!({"name": name, "projected": {"defaultMode": 420, "sources": [
            {"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
            {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
            {"downwardAPI": {"items": [{"path": "namespace",
                "fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"}}]}}]}});
        append_unique(pod, "spec.volumes", volume);
    }
}
