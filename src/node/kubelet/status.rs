//! Writes the latest status of each Pod to the API, retrying on failure.

use std::{collections::VecDeque, time::Duration};

use kube_api::object;
use kube_client::Client;
use serde_json::{Value, json};
use tokio::sync::mpsc;

/// A pending status update.
pub struct StatusUpdate {
    /// `/api/v1/namespaces/<ns>/pods/<name>`.
    pub path: String,
    pub uid: String,
    pub status: Value,
    /// Whether the Pod has been torn down, so that its deletion can be completed.
    pub is_final: bool,
}

/// Pushes until the sender is gone.
pub async fn run(client: Client, mut pushes: mpsc::UnboundedReceiver<StatusUpdate>) {
    let mut queue: VecDeque<StatusUpdate> = VecDeque::new();
    loop {
        if queue.is_empty() {
            queue.extend(pushes.recv().await);
        }
        while let Ok(push) = pushes.try_recv() {
            match queue.iter_mut().find(|queued| queued.uid == push.uid) {
                Some(queued) => *queued = push,
                None => queue.push_back(push),
            }
        }
        let Some(push) = queue.pop_front() else {
            return;
        };
        let Err(error) = write(&client, &push).await else {
            continue;
        };
        match error.code().map(|code| code.as_u16()) {
            // The Pod is gone, and with it the node's right to read it.
            Some(403 | 404) => {}
            Some(409) => queue.push_back(push),
            Some(400 | 422) => go::klog::info_s(
                "Failed to update status for pod",
                &[("podUID", &push.uid), ("err", &error.to_string())],
            ),
            _ => {
                queue.push_back(push);
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
    }
}

async fn write(client: &Client, push: &StatusUpdate) -> kube_client::Result<()> {
    let pod = client.get_path(&push.path).await?;
    if object::uid(&pod) != push.uid {
        return Ok(());
    }
    // Keep the conditions that others own, such as DisruptionTarget and readiness gates.
    let ours = object::list(&push.status, "conditions");
    let mut conditions = object::list(&pod, "status.conditions").to_vec();
    conditions.retain(|theirs| ours.iter().all(|our| our["type"] != theirs["type"]));
    conditions.extend_from_slice(ours);
    let mut patch = json!({"metadata": {"resourceVersion": object::resource_version(&pod)}, "status": push.status});
    patch["status"]["conditions"] = conditions.into();
    let patched = client
        .patch_path(&format!("{}/status", push.path), &patch)
        .await;
    // A status that is invalid must not leave the Pod terminating forever.
    let is_settled = patched
        .as_ref()
        .err()
        .is_none_or(|error| error.code().is_some_and(|code| code == 422));
    if is_settled && push.is_final && object::is_deleting(&pod) {
        client
            .delete_path(&push.path, &delete_options(&push.uid))
            .await?;
    }
    patched.map(drop)
}

/// The options that delete exactly this Pod, at once.
pub fn delete_options(uid: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
}
