//! Copies the hand-written Endpoints of Services without a selector into EndpointSlices, which are
//! all that kube-proxy and CoreDNS read. (`pkg/controller/endpointslicemirroring`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::resources::{ENDPOINTS, SERVICES};
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::slices::{Manager, Slices};
use super::{LEADER, TRIGGER_TIME, enqueue_changes};
use crate::{Shared, owner};

const MANAGER: Manager = Manager {
    name: "endpointslicemirroring-controller.k8s.io",
    max_endpoints: 1000,
};

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    enqueue_changes(&shared.store(&SERVICES), &queue);
    enqueue_changes(&shared.store(&ENDPOINTS), &queue);
    MANAGER.watch(shared, &queue);
    shared.work("endpointslicemirroring", &queue, 1, sync);
}

async fn sync(shared: Arc<Shared>, key: String) -> Result<()> {
    let (services, endpoints) = (shared.store(&SERVICES), shared.store(&ENDPOINTS));
    services.synced().await;
    endpoints.synced().await;
    let wanted = match services.get(&key).zip(endpoints.get(&key)) {
        Some((service, endpoints)) if is_mirrored(&service, &endpoints) => mirror(&endpoints),
        _ => Slices::default(),
    };
    MANAGER.reconcile(&shared, &key, &wanted).await
}

fn is_mirrored(service: &Value, endpoints: &Value) -> bool {
    at(service, "spec.selector").is_null()
        && object::label(endpoints, "endpointslice.kubernetes.io/skip-mirror") != "true"
        && object::annotation(endpoints, LEADER).is_empty()
}

fn mirror(endpoints: &Value) -> Slices {
    let mut annotations = object::map(endpoints, "metadata.annotations")
        .cloned()
        .unwrap_or_default();
    annotations.remove(TRIGGER_TIME);
    annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
    let mut slices = Slices {
        metadata: json!({
            "labels": at(endpoints, "metadata.labels"),
            "annotations": annotations,
            "ownerReferences": [owner(endpoints, &ENDPOINTS)],
        }),
        may_create: !object::is_deleting(endpoints),
        groups: Vec::new(),
    };
    for subset in list(endpoints, "subsets") {
        for (field, ready) in [("addresses", true), ("notReadyAddresses", false)] {
            for address in list(subset, field) {
                let mut endpoint = json!({"conditions": {"ready": ready}});
                for field in ["hostname", "nodeName", "targetRef"] {
                    object::copy(address, &mut endpoint, field);
                }
                slices.add(
                    text(address, "ip"),
                    list(subset, "ports").to_vec(),
                    endpoint,
                );
            }
        }
    }
    slices
}
