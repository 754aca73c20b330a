//! Gives every namespace its `default` service account and the root CA ConfigMap.

use std::sync::Arc;

use kube_api::object::{self, at, set};
use kube_api::resources;
use kube_client::{Queue, Result};
use serde_json::json;

use super::Shared;

const ROOT_CA: &str = "kube-root-ca.crt";

/// The accounts that the controller manager of a kubeadm cluster creates in `kube-system`.
pub(crate) const CONTROLLER_ACCOUNTS: &str = "\
    attachdetach-controller bootstrap-signer certificate-controller \
    clusterrole-aggregation-controller cronjob-controller daemon-set-controller \
    deployment-controller device-taint-eviction-controller disruption-controller \
    endpoint-controller endpointslice-controller endpointslicemirroring-controller \
    ephemeral-volume-controller expand-controller generic-garbage-collector \
    horizontal-pod-autoscaler job-controller kube-apiserver-serving-clustertrustbundle-publisher \
    legacy-service-account-token-cleaner namespace-controller node-controller \
    persistent-volume-binder pod-garbage-collector podcertificaterequestcleaner \
    pv-protection-controller pvc-protection-controller replicaset-controller \
    replication-controller resource-claim-controller resourcequota-controller \
    root-ca-cert-publisher selinux-warning-controller service-account-controller \
    service-cidrs-controller statefulset-controller storage-version-migrator-controller \
    token-cleaner ttl-after-finished-controller ttl-controller \
    validatingadmissionpolicy-status-controller volumeattributesclass-protection-controller";

/// Creates the controllers' missing accounts. A controller doesn't wait for this: it creates its
/// own on first use.
pub(crate) async fn create_for_controllers(shared: Arc<Shared>) {
    let store = shared.store(&resources::SERVICE_ACCOUNTS);
    store.synced().await;
    let names = shared.accounts.iter().map(|(name, _)| name);
    let missing = names.filter(|name| store.get(&format!("kube-system/{name}")).is_none());
    let creations = missing.map(|name| shared.manager.ensure_service_account(name));
    if let Some(error) = futures_util::future::join_all(creations)
        .await
        .into_iter()
        .find_map(Result::err)
    {
        component::log::error(
            "client_builder_dynamic.go",
            &format!("failed to create service account: {error}"),
        );
    }
}

/// Starts both controllers; without a root certificate only the first.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let wake = Arc::clone(&queue);
    shared
        .store(&resources::NAMESPACES)
        .on_change(move |_, new| {
            if let Some(namespace) = new.filter(|n| !object::is_deleting(n)) {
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
    shared.work("serviceaccount", &queue, 2, sync);
}

async fn sync(shared: Arc<Shared>, namespace: String) -> Result<()> {
    let (client, namespace) = (&shared.client, namespace.as_str());
    let (accounts, maps) = (
        shared.store(&resources::SERVICE_ACCOUNTS),
        shared.store(&resources::CONFIG_MAPS),
    );
    accounts.synced().await;
    maps.synced().await;
    let alive = shared
        .store(&resources::NAMESPACES)
        .get(namespace)
        .is_some_and(|n| !object::is_deleting(&n));
    if !alive {
        return Ok(());
    }
    if accounts.get(&format!("{namespace}/default")).is_none() {
        let account = json!({"metadata": {"name": "default", "namespace": namespace}});
        match client.create(&accounts.resource, namespace, account).await {
            Ok(_) => {}
            Err(error) if error.is_conflict() || error.is_terminating() => {}
            Err(error) => return Err(error),
        }
    }
    let Some(root_ca) = &shared.settings.root_ca else {
        return Ok(());
    };
    let publisher = shared.client_for("root-ca-cert-publisher");
    let data = json!({"ca.crt": root_ca});
    match maps.get(&format!("{namespace}/{ROOT_CA}")) {
        Some(map) if at(&map, "data") == &data => Ok(()),
        Some(map) => {
            let mut new = (*map).clone();
            set(&mut new, "data", data);
            publisher.update(&maps.resource, &new, "").await.map(drop)
        }
        None => {
            let about = "Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.";
            let map = json!({"metadata": {"name": ROOT_CA, "namespace": namespace,
                "annotations": {"kubernetes.io/description": about}}, "data": data});
            match publisher.create(&maps.resource, namespace, map).await {
                Err(error) if !error.is_conflict() && !error.is_terminating() => Err(error),
                _ => Ok(()),
            }
        }
    }
}
