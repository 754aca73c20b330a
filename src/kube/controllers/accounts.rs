//! Gives every namespace its `default` service account and the root CA ConfigMap.

use std::sync::Arc;

use kube_api::object::{self, at, set};
use kube_api::resources;
use kube_client::{Queue, Result, work};
use serde_json::json;

use super::Shared;

const ROOT_CA: &str = "kube-root-ca.crt";

/// Starts both controllers; without a root certificate only the first.
pub fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    shared
        .store(&resources::NAMESPACES)
        .on_change(move |_, new| {
            if let Some(namespace) = new.filter(|n| !object::deleting(n)) {
                wake.add(object::name(namespace));
            }
        });
    for (kind, name) in [
        (&resources::SERVICE_ACCOUNTS, "default"),
        (&resources::CONFIG_MAPS, ROOT_CA),
    ] {
        let wake = Arc::clone(&queue);
        shared.store(kind).on_change(move |old, new| {
            if let Some(object) = new.or(old).filter(|o| object::name(o) == name) {
                wake.add(object::namespace(object));
            }
        });
    }
    let shared = Arc::clone(shared);
    work("serviceaccount", &queue, 2, move |namespace| {
        let shared = Arc::clone(&shared);
        async move { sync(&shared, &namespace, shared.settings.root_ca.as_deref()).await }
    });
}

async fn sync(shared: &Shared, namespace: &str, root_ca: Option<&str>) -> Result<()> {
    let (accounts, maps) = (
        shared.store(&resources::SERVICE_ACCOUNTS),
        shared.store(&resources::CONFIG_MAPS),
    );
    accounts.synced().await;
    maps.synced().await;
    let alive = shared
        .store(&resources::NAMESPACES)
        .get(namespace)
        .is_some_and(|n| !object::deleting(&n));
    if !alive {
        return Ok(());
    }
    if accounts.get(&format!("{namespace}/default")).is_none() {
        let account = json!({"metadata": {"name": "default", "namespace": namespace}});
        match shared
            .client
            .create(&accounts.resource, namespace, account)
            .await
        {
            Ok(_) => {}
            Err(error) if error.is_conflict() || error.is_terminating() => {}
            Err(error) => return Err(error),
        }
    }
    let Some(root_ca) = root_ca else {
        return Ok(());
    };
    let data = json!({"ca.crt": root_ca});
    match maps.get(&format!("{namespace}/{ROOT_CA}")) {
        Some(map) if at(&map, "data") == &data => Ok(()),
        Some(map) => {
            let mut new = (*map).clone();
            set(&mut new, "data", data);
            shared
                .client
                .update(&maps.resource, &new, "")
                .await
                .map(drop)
        }
        None => {
            let about = "Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.";
            let map = json!({"metadata": {"name": ROOT_CA, "namespace": namespace,
                "annotations": {"kubernetes.io/description": about}}, "data": data});
            match shared.client.create(&maps.resource, namespace, map).await {
                Err(error) if !error.is_conflict() && !error.is_terminating() => Err(error),
                _ => Ok(()),
            }
        }
    }
}
