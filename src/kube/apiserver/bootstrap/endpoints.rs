//! The endpoints of the Service `kubernetes`: the addresses of the API servers that are running.
//! Each of them keeps an expiring key in etcd.
//!
//! Source: `pkg/controlplane/reconcilers/lease.go` (1.37).

use kube_api::resources::{ENDPOINT_SLICES, ENDPOINTS};
use serde_json::{Value, json};

use super::{Repair, ensure, replace_paths, with_server_fields};
use crate::app::App;
use crate::etcd::EtcdError;

const PREFIX: &str = "/registry/masterleases/";
const TTL_SECONDS: i64 = 15;

/// Renews this server's key, and updates the Endpoints and the EndpointSlice. Errors are logged.
pub(crate) async fn reconcile(app: &App) {
    if let Err(error) = Box::pin(try_reconcile(app)).await {
        component::log::error(
            "controller.go",
            &format!("unable to sync kubernetes service: {error}"),
        );
    }
}

async fn try_reconcile(app: &App) -> Result<(), EtcdError> {
    let (etcd, address) = (&app.etcd, app.settings.advertise.to_string());
    let key = format!("{PREFIX}{address}");
    let own = json!({"metadata": {}, "subsets": [{"addresses": [{"ip": address}]}]});
    let lease = etcd.grant(TTL_SECONDS).await?;
    let revision = etcd.get(&key).await?.0.map_or(0, |kv| kv.mod_revision);
    etcd.put(
        &key,
        app.encode(&ENDPOINTS, &ENDPOINTS.with_type_meta(&own)),
        revision,
        lease,
    )
    .await?;
    // Look again after writing, so as not to drop a server that started in the meantime.
    let mut published = Vec::new();
    loop {
        let keys = etcd.list(PREFIX, "", 0, 0).await?.items;
        let addresses: Vec<String> = keys
            .iter()
            .map(|kv| String::from_utf8_lossy(&kv.key[PREFIX.len()..]).into())
            .collect();
        if addresses.is_empty() || addresses == published {
            return Ok(());
        }
        publish(app, &addresses).await?;
        published = addresses;
    }
}

async fn publish(app: &App, addresses: &[String]) -> Result<(), EtcdError> {
    let each = |item: fn(&String) -> Value| Value::from_iter(addresses.iter().map(item));
    let meta = |labels| json!({"name": "kubernetes", "namespace": "default", "labels": labels});
    let ports = json!([{"name": "https", "port": app.settings.port, "protocol": "TCP"}]);
    let endpoints = json!({
        "metadata": meta(json!({"endpointslice.kubernetes.io/skip-mirror": "true"})),
        "subsets": [{"addresses": each(|ip| json!({"ip": ip})), "ports": ports}],
    });
    let slice = json!({
        "metadata": meta(json!({"kubernetes.io/service-name": "kubernetes"})),
        "addressType": "IPv4",
        "endpoints": each(|ip| json!({"addresses": [ip], "conditions": {"ready": true}})),
        "ports": ports,
    });
    let repair: Repair = |old, new| replace_paths(old, new, &["subsets", "endpoints", "ports"]);
    for (resource, object) in [(&ENDPOINTS, endpoints), (&ENDPOINT_SLICES, slice)] {
        ensure(app, resource, &with_server_fields(resource, object), repair).await?;
    }
    Ok(())
}
