//! This node's Pods, and the Services that they are told about.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use kube_api::{object, resources};
use kube_client::{Change, Client};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{mpsc, watch};

/// The node's Pods with their current status, for the kubelet's server.
#[derive(Clone, Default)]
pub(crate) struct Pods(Arc<Mutex<BTreeMap<String, Value>>>);

impl Pods {
    pub(crate) fn list(&self) -> Vec<Value> {
        self.0.lock().values().cloned().collect()
    }

    pub(crate) fn insert(&self, pod: Value) {
        self.0.lock().insert(object::uid(&pod).to_owned(), pod);
    }

    pub(crate) fn remove(&self, uid: &str) {
        self.0.lock().remove(uid);
    }
}

/// Sends changes to the Pods that are bound to `node`, forever.
pub(crate) async fn watch_pods(
    client: Client,
    node: String,
    changes: mpsc::UnboundedSender<Change>,
) {
    let path = format!(
        "{}?fieldSelector=spec.nodeName%3D{node}",
        resources::PODS.path("", "")
    );
    reflect(&client, "Pod", &path, &|change| drop(changes.send(change))).await;
}

/// Keeps the list of all Services up to date, forever. It is `None` until the API has answered.
pub(crate) async fn watch_services(client: Client, services: watch::Sender<Option<Vec<Value>>>) {
    let report = |change| {
        services.send_modify(|services| {
            let services = services.get_or_insert_default();
            if let Change::Applied(service) | Change::Deleted(service) = &change {
                services.retain(|other| object::uid(other) != object::uid(service));
            }
            match change {
                Change::Listed(all) => *services = all,
                Change::Applied(service) => services.push(service),
                Change::Deleted(_) => {}
            }
        })
    };
    reflect(
        &client,
        "Service",
        &resources::SERVICES.path("", ""),
        &report,
    )
    .await;
}

/// While the API is down, retries with a back-off of up to one second.
async fn reflect(client: &Client, kind: &str, path: &str, report: &(dyn Fn(Change) + Sync)) {
    let mut pause = Duration::from_millis(20);
    let mut logged = String::new();
    loop {
        match client.list_and_watch(path, report).await {
            Ok(()) => {
                pause = Duration::from_millis(20);
                logged.clear();
            }
            Err(error) => {
                let error = error.to_string();
                if logged != error {
                    component::log::list_failed(kind, &error);
                    logged = error;
                }
                pause = (pause * 5 / 4).min(Duration::from_secs(1));
            }
        }
        tokio::time::sleep(pause).await;
    }
}
