//! The ranges of cluster IPs, which ServiceCIDRs define, and an IPAddress object for each one in use.
//!
//! Kubernetes allocates an address by creating its object. Here the Services say which addresses
//! are in use, and the objects follow them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ipnet::Ipv4Net;
use kube_api::object::{self, strings, text};
use kube_api::resources::{IP_ADDRESSES, SERVICE_CIDRS, SERVICES};
use serde_json::{Value, json};

use super::{RENEW_INTERVAL, ensure, with_server_fields};
use crate::app::App;
use crate::status::Failure;

const MANAGED_BY: &str = "ipaddress.kubernetes.io/managed-by";
const ALLOCATOR: &str = "ipallocator.k8s.io";

/// The networks that new Services get their addresses from.
pub async fn networks(app: &App) -> Vec<Ipv4Net> {
    let mut ranges = app
        .caches
        .list(&SERVICE_CIDRS, "")
        .await
        .unwrap_or_default();
    if ranges.is_empty() {
        // The default one is about to be created.
        return vec![app.settings.service_network];
    }
    ranges.retain(|range| !object::is_deleting(range));
    let blocks = ranges.iter().flat_map(|range| strings(range, "spec.cidrs"));
    blocks.flat_map(str::parse).collect()
}

/// The addresses that others have claimed with an IPAddress.
pub async fn reserved(app: &App) -> Vec<String> {
    let all = app.caches.list(&IP_ADDRESSES, "").await.unwrap_or_default();
    let foreign = all.iter().filter(|one| !is_ours(one));
    foreign.map(|one| object::name(one).to_owned()).collect()
}

fn is_ours(address: &Value) -> bool {
    object::label(address, MANAGED_BY) == ALLOCATOR
}

/// Keeps the IPAddress objects in step with the Services, forever.
pub async fn maintain(app: Arc<App>) {
    let services = app.caches.synced(&SERVICES).await;
    let mut progress = services.subscribe();
    loop {
        let revision = services.revision();
        if reconcile(&app).await.is_err() {
            tokio::time::sleep(Duration::from_secs(1)).await;
            continue;
        }
        let is_unchanged =
            || matches!(services.events_after(revision), Ok((events, _)) if events.is_empty());
        let change = async { while is_unchanged() && progress.changed().await.is_ok() {} };
        let _ = tokio::time::timeout(RENEW_INTERVAL * 6, change).await;
    }
}

async fn reconcile(app: &App) -> Result<(), Failure> {
    // In this order, an object that another server has just created has its Service in the list.
    let prefix = IP_ADDRESSES.key_prefix("");
    let existing = app.synced_cache(&IP_ADDRESSES).await?.list(&prefix).items;
    let prefix = SERVICES.key_prefix("");
    let services = app.synced_cache(&SERVICES).await?.list(&prefix).items;
    let mut missing = BTreeMap::new();
    for service in &services {
        let parent = json!({"resource": "services", "namespace": object::namespace(service), "name": object::name(service)});
        missing.insert(text(service, "spec.clusterIP"), parent);
    }
    missing.retain(|address, _| !matches!(*address, "" | "None"));
    for address in &existing {
        let name = object::name(address);
        let is_owner = |parent: &Value| {
            ["namespace", "name"]
                .iter()
                .all(|key| parent[key] == address["spec"]["parentRef"][key])
        };
        if !is_ours(address) || missing.get(name).is_some_and(is_owner) {
            missing.remove(name);
        } else if let Ok(revision) = text(address, "metadata.resourceVersion").parse() {
            app.etcd
                .delete(&IP_ADDRESSES.key("", name), revision)
                .await?;
        }
    }
    for (name, parent) in missing {
        let labels = json!({"ipaddress.kubernetes.io/ip-family": "IPv4", MANAGED_BY: ALLOCATOR});
        let address =
            json!({"metadata": {"name": name, "labels": labels}, "spec": {"parentRef": parent}});
        let address = with_server_fields(&IP_ADDRESSES, address);
        ensure(app, &IP_ADDRESSES, &address, |_, _| None).await?;
    }
    Ok(())
}
