//! The ranges of cluster IPs, which ServiceCIDRs define, and an IPAddress object for each one in use.
//!
//! Kubernetes allocates an address by creating its object. Here the Services say which addresses
//! are in use, and the objects follow them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ipnet::Ipv4Net;
use kube_api::addresses::{cluster_ip, for_service, is_allocated};
use kube_api::object::{self, strings, text};
use kube_api::resources::{IP_ADDRESSES, SERVICE_CIDRS, SERVICES};
use serde_json::Value;
use tokio::time::timeout;

use super::{RENEW_INTERVAL, ensure, with_server_fields};
use crate::app::App;
use crate::cache::Event;
use crate::status::Failure;

/// The networks that new Services get their addresses from.
pub(crate) async fn networks(app: &App) -> Vec<Ipv4Net> {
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
pub(crate) async fn reserved(app: &App) -> Vec<String> {
    let all = app.caches.list(&IP_ADDRESSES, "").await.unwrap_or_default();
    let foreign = all.iter().filter(|one| !is_allocated(one));
    foreign.map(|one| object::name(one).to_owned()).collect()
}

/// Keeps the IPAddress objects in step with the Services, forever. It follows each change, and now
/// and then compares them all.
pub(crate) async fn maintain(app: Arc<App>) {
    let services = app.caches.synced(&SERVICES).await;
    let mut progress = services.subscribe();
    loop {
        let mut revision = services.revision();
        let follow = async {
            while let Ok((events, reached)) = services.events_after(revision, None) {
                for (ip, service) in events.iter().flat_map(affected) {
                    sync(&app, &ip, &service).await?;
                }
                revision = reached;
                if progress.changed().await.is_err() {
                    break;
                }
            }
            Ok(())
        };
        let outcome = match reconcile(&app).await {
            Ok(()) => timeout(RENEW_INTERVAL * 6, follow).await.unwrap_or(Ok(())),
            failed => failed,
        };
        if outcome.is_err() {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}

/// The addresses that a Service has given up or taken.
fn affected(event: &Event) -> Vec<(String, Arc<Value>)> {
    let [before, after] = [&event.before, &event.after].map(|service| {
        let service = service.as_ref()?.value();
        let ip = cluster_ip(&service)?.to_owned();
        Some((ip, service))
    });
    match before.as_ref().map(|(ip, _)| ip) == after.as_ref().map(|(ip, _)| ip) {
        true => Vec::new(),
        false => before.into_iter().chain(after).collect(),
    }
}

/// Updates the object for one address, which `service` has or had. Another server may be further
/// ahead, so this goes by what etcd has now.
async fn sync(app: &App, ip: &str, service: &Value) -> Result<(), Failure> {
    if let Some((address, revision)) = app.read(&IP_ADDRESSES, "", ip).await? {
        if !is_allocated(&address) || has_ip(app, &address["spec"]["parentRef"], ip).await? {
            return Ok(());
        }
        app.etcd.delete(&IP_ADDRESSES.key("", ip), revision).await?;
    }
    if has_ip(app, &service["metadata"], ip).await? {
        create(app, ip, service).await?;
    }
    Ok(())
}

/// Whether the Service with the `namespace` and `name` in `reference` has this cluster IP.
async fn has_ip(app: &App, reference: &Value, ip: &str) -> Result<bool, Failure> {
    let (namespace, name) = (text(reference, "namespace"), text(reference, "name"));
    let service = app.read(&SERVICES, namespace, name).await?;
    Ok(service.is_some_and(|(service, _)| cluster_ip(&service) == Some(ip)))
}

async fn create(app: &App, ip: &str, service: &Value) -> Result<(), Failure> {
    let address = with_server_fields(&IP_ADDRESSES, for_service(ip, service));
    Ok(ensure(app, &IP_ADDRESSES, &address, |_, _| None).await?)
}

async fn reconcile(app: &App) -> Result<(), Failure> {
    // In this order, an object that another server has just created has its Service in the list.
    let prefix = IP_ADDRESSES.key_prefix("");
    let existing = app.synced_cache(&IP_ADDRESSES).await?.list(&prefix).items;
    let prefix = SERVICES.key_prefix("");
    let services = app.synced_cache(&SERVICES).await?.list(&prefix).items;
    let mut missing = BTreeMap::new();
    for service in &services {
        missing.extend(cluster_ip(service).map(|ip| (ip, service)));
    }
    for address in &existing {
        let name = object::name(address);
        let is_owner = |service: &&Arc<Value>| {
            ["namespace", "name"]
                .iter()
                .all(|key| service["metadata"][key] == address["spec"]["parentRef"][key])
        };
        if !is_allocated(address) || missing.get(name).is_some_and(is_owner) {
            missing.remove(name);
        } else if let Ok(revision) = text(address, "metadata.resourceVersion").parse() {
            app.etcd
                .delete(&IP_ADDRESSES.key("", name), revision)
                .await?;
        }
    }
    for (ip, service) in missing {
        create(app, ip, service).await?;
    }
    Ok(())
}
