//! Tells kubelets how long to cache ConfigMaps and Secrets: not at all in a cluster of up to 100
//! nodes. (`pkg/controller/ttl`, 1.37.)

use std::sync::Arc;

use kube_api::{object, resources};
use serde_json::json;

use super::Shared;

const TTL: &str = "node.alpha.kubernetes.io/ttl";

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    shared.reconcile(
        "ttl",
        &resources::NODES,
        |node| object::annotation(node, TTL) != "0",
        |shared, name| async move {
            let patch = json!({"metadata": {"annotations": {TTL: "0"}}});
            let path = resources::NODES.path("", &name);
            match shared.client.patch_path(&path, &patch).await {
                Err(error) if !error.is_not_found() => Err(error),
                _ => Ok(()),
            }
        },
    );
}
