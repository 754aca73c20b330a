//! Storage protection: removes the finalizer from a deleted claim or volume once it is no longer in
//! use. (`pkg/controller/volume/pvcprotection` and `pvprotection`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, list, set, text};
use kube_api::resources::{self, Resource};
use kube_api::volumes::claim_names;
use kube_client::{Pod, Queue, Result};
use serde_json::{Value, json};

use super::{Shared, views::has_finalizer};

const CLAIMS: &str = "kubernetes.io/pvc-protection";
const VOLUMES: &str = "kubernetes.io/pv-protection";

/// Starts the controller of claims.
pub(crate) fn start_claims(shared: &Arc<Shared>) {
    let queue = Queue::new();
    watch(shared, &queue, &resources::PERSISTENT_VOLUME_CLAIMS, CLAIMS);
    let wake = Arc::clone(&queue);
    shared.store(&resources::PODS).on_change(move |old, new| {
        let replaced = old.map(object::uid) != new.map(object::uid);
        // A scheduled Pod that still exists releases no claims.
        let gone = old.filter(|_| replaced);
        let idle = new.filter(|pod| Pod(pod).node_name().is_none());
        for pod in gone.into_iter().chain(idle) {
            for claim in claim_names(pod) {
                wake.add(format!("{}/{claim}", object::namespace(pod)));
            }
        }
    });
    shared.work("pvcprotection", &queue, 2, |shared, key| {
        sync(shared, &resources::PERSISTENT_VOLUME_CLAIMS, CLAIMS, key)
    });
}

/// Starts the controller of volumes.
pub(crate) fn start_volumes(shared: &Arc<Shared>) {
    let queue = Queue::new();
    watch(shared, &queue, &resources::PERSISTENT_VOLUMES, VOLUMES);
    shared.work("pvprotection", &queue, 1, |shared, key| {
        sync(shared, &resources::PERSISTENT_VOLUMES, VOLUMES, key)
    });
}

fn watch(shared: &Shared, queue: &Arc<Queue>, kind: &Arc<Resource>, finalizer: &'static str) {
    let wake = Arc::clone(queue);
    shared.store(kind).on_change(move |_, new| {
        if let Some(object) = new.filter(|o| object::is_deleting(o) == has_finalizer(o, finalizer))
        {
            wake.add(object::key(object));
        }
    });
}

/// Removes the finalizer from a deleted, unused object, and adds it to older objects that lack it.
async fn sync(
    shared: Arc<Shared>,
    kind: &Arc<Resource>,
    finalizer: &str,
    key: String,
) -> Result<()> {
    let store = shared.store(kind);
    let Some(current) = store.get(&key) else {
        return Ok(());
    };
    let deleting = object::is_deleting(&current);
    if deleting != has_finalizer(&current, finalizer)
        || deleting && in_use(&shared, &current).await?
    {
        return Ok(());
    }
    let mut finalizers = list(&current, "metadata.finalizers").to_vec();
    if deleting {
        finalizers.retain(|f| f != finalizer);
    } else {
        finalizers.push(json!(finalizer));
    }
    let mut new = (*current).clone();
    set(&mut new, "metadata.finalizers", json!(finalizers));
    match shared.client.update(&store.resource, &new, "").await {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}

async fn in_use(shared: &Shared, object: &Value) -> Result<bool> {
    if object::namespace(object).is_empty() {
        return Ok(text(object, "status.phase") == "Bound");
    }
    let uses = |pod: &Value| {
        Pod(pod).node_name().is_some() && claim_names(pod).any(|name| name == object::name(object))
    };
    let (pods, namespace) = (shared.store(&resources::PODS), object::namespace(object));
    if pods.in_namespace(namespace).iter().any(|pod| uses(pod)) {
        return Ok(true);
    }
    // The local copy may not have the newest Pod yet.
    let now = shared.client.list(&pods.resource, namespace, "").await?;
    Ok(list(&now, "items").iter().any(uses))
}
