//! Finishes the deletion of Pods that have no kubelet to do it. Until then, a Job or StatefulSet
//! may not replace them. (`pkg/controller/podgc`, 1.37.)

use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, text};
use kube_api::resources::{NODES, PODS};
use kube_client::{Pod, Queue, Result};
use serde_json::json;

use super::{Shared, views::deleted_at};

/// How long a missing node gets to register again.
const QUARANTINE_SECONDS: i64 = 40;

pub(crate) fn start(shared: &Arc<Shared>) {
    let (queue, pods) = (Queue::new(), shared.store(&PODS));
    let wake = Arc::clone(&queue);
    pods.on_change(move |_, new| {
        if let Some(pod) = new.filter(|pod| object::is_deleting(pod)) {
            wake.add(object::key(pod));
        }
    });
    let wake = Arc::clone(&queue);
    shared.store(&NODES).on_change(move |_, new| {
        if new.is_none() {
            pods.all().iter().for_each(|pod| wake.add(object::key(pod)));
        }
    });
    let again = Arc::clone(&queue);
    shared.work("podgc", &queue, 1, move |shared, key| {
        sync(shared, again.clone(), key)
    });
}

async fn sync(shared: Arc<Shared>, queue: Arc<Queue>, key: String) -> Result<()> {
    let nodes = shared.store(&NODES);
    nodes.synced().await;
    let Some(pod) = shared.store(&PODS).get(&key) else {
        return Ok(());
    };
    let node = text(&pod, "spec.nodeName");
    let Some(deleted) = deleted_at(&pod).filter(|_| nodes.get(node).is_none()) else {
        return Ok(());
    };
    let left = deleted + QUARANTINE_SECONDS - shared.clock.now();
    if !node.is_empty() && left > 0 {
        queue.add_after(key, Duration::from_secs(left.unsigned_abs()));
        return Ok(());
    }
    let path = PODS.path(object::namespace(&pod), object::name(&pod));
    let same = json!({"uid": object::uid(&pod)});
    if !Pod(&pod).is_finished() && !object::list(&pod, "metadata.finalizers").is_empty() {
        let patch = json!({"metadata": same, "status": {"phase": "Failed"}});
        shared
            .client
            .patch_path(&format!("{path}/status"), &patch)
            .await?;
    }
    if object::int(&pod, "metadata.deletionGracePeriodSeconds") != Some(0) {
        let options = json!({"gracePeriodSeconds": 0, "preconditions": same});
        shared.client.delete_path(&path, &options).await?;
    }
    Ok(())
}
