//! Watches the API for this node's Pods.

use std::time::Duration;

use kube_api::resources;
use kube_client::Client;
use tokio::sync::mpsc;

pub use kube_client::Change;

/// Sends changes until the receiver is dropped. While the API is down, retries with a back-off of
/// up to one second.
pub async fn watch(client: Client, node: String, changes: mpsc::UnboundedSender<Change>) {
    let query = format!(
        "{}?fieldSelector=spec.nodeName%3D{node}",
        resources::PODS.path("", "")
    );
    let mut pause = Duration::from_millis(20);
    let mut told = String::new();
    let report = |change| drop(changes.send(change));
    loop {
        match client.list_and_watch(&query, &report).await {
            Ok(()) => {
                pause = Duration::from_millis(20);
                told.clear();
            }
            Err(error) => {
                let error = format!("failed to list *v1.Pod: {error}");
                if told != error {
                    go::klog::error_s("Unhandled Error", &[("err", &error)]);
                    told = error;
                }
                pause = (pause * 5 / 4).min(Duration::from_secs(1));
            }
        }
        if changes.is_closed() {
            return;
        }
        tokio::time::sleep(pause).await;
    }
}
