//! Keeps a deleted ServiceCIDR until no Service needs it, and reports whether it is ready.
//! (`pkg/controller/servicecidrs`, 1.37.)

use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;
use kube_api::object::{self, list, strings, text};
use kube_api::resources::{IP_ADDRESSES, SERVICE_CIDRS};
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::{Shared, adoption, views::has_finalizer};

const FINALIZER: &str = "networking.k8s.io/service-cidr-finalizer";

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    for kind in [&SERVICE_CIDRS, &IP_ADDRESSES] {
        let (queue, ranges) = (Arc::clone(&queue), shared.store(&SERVICE_CIDRS));
        // Any change can release any range, and there are few of them.
        shared.store(kind).on_change(move |_, _| {
            for range in ranges.all() {
                queue.add(object::key(&range));
            }
        });
    }
    shared.work("service-cidr", &queue, 1, sync);
}

async fn sync(shared: Arc<Shared>, key: String) -> Result<()> {
    let ranges = shared.store(&SERVICE_CIDRS);
    let Some(range) = ranges.get(&key) else {
        return Ok(());
    };
    let ready = if object::is_deleting(&range) {
        // The informer may not have an address that was allocated a moment ago.
        let addresses = shared.client.list(&IP_ADDRESSES, "", "").await?;
        if !is_needed(&range, &ranges.all(), list(&addresses, "items")) {
            return adoption::remove_finalizer(&shared, &ranges, &range, FINALIZER).await;
        }
        let message = "There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR";
        ["False", "Terminating", message]
    } else if !has_finalizer(&range, FINALIZER) {
        let finalizers = [list(&range, "metadata.finalizers"), &[json!(FINALIZER)]].concat();
        let version = object::resource_version(&range);
        let metadata = json!({"finalizers": finalizers, "resourceVersion": version});
        return adoption::patch(&shared, &ranges, &range, metadata)
            .await
            .map(drop);
    } else {
        ["True", "", "Kubernetes Service CIDR is ready"]
    };
    let [status, reason, message] = ready;
    if object::condition(&range, "Ready").is_none_or(|old| text(old, "status") != status) {
        let mut new = Value::clone(&range);
        let condition = json!({"type": "Ready", "status": status, "reason": reason, "message": message,
            "lastTransitionTime": shared.clock.rfc3339()});
        object::set_condition(&mut new, condition);
        ranges.observe(&shared.client.update(&SERVICE_CIDRS, &new, "status").await?);
    }
    Ok(())
}

/// Whether a Service's address lies in `range`, and in no range that stays.
fn is_needed(range: &Value, ranges: &[Arc<Value>], addresses: &[Value]) -> bool {
    let contains = |range: &Value, address: IpAddr| {
        let mut networks = strings(range, "spec.cidrs").flat_map(str::parse::<IpNet>);
        networks.any(|network| network.contains(&address))
    };
    addresses
        .iter()
        .filter(|one| kube_api::addresses::is_allocated(one))
        .flat_map(|one| object::name(one).parse())
        .filter(|address| contains(range, *address))
        .any(|address| {
            !ranges
                .iter()
                .any(|other| !object::is_deleting(other) && contains(other, address))
        })
}
