//! Writes the latest status of each Pod to the API, retrying on failure.

use std::{collections::VecDeque, time::Duration};

use kube_api::object;
use kube_client::Client;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::state::RESIZE_CONDITIONS;

/// A pending status update.
pub(crate) struct StatusUpdate {
    /// `/api/v1/namespaces/<ns>/pods/<name>`.
    pub path: String,
    pub uid: String,
    pub status: Value,
    /// Whether the Pod has been torn down, so that its deletion can be completed.
    pub is_final: bool,
}

/// While the API server is down, the pause between attempts grows slowly from one to the other.
const FIRST_RETRY: Duration = Duration::from_millis(200);
const LAST_RETRY: Duration = Duration::from_secs(1);

/// Writes updates until the sender is dropped.
pub(crate) async fn run(client: Client, mut updates: mpsc::UnboundedReceiver<StatusUpdate>) {
    let mut queue: VecDeque<StatusUpdate> = VecDeque::new();
    let mut pause = FIRST_RETRY;
    loop {
        if queue.is_empty() {
            queue.extend(updates.recv().await);
        }
        while let Ok(update) = updates.try_recv() {
            match queue.iter_mut().find(|queued| queued.uid == update.uid) {
                Some(queued) => *queued = update,
                None => queue.push_back(update),
            }
        }
        let Some(update) = queue.pop_front() else {
            return;
        };
        let Err(error) = write(&client, &update).await else {
            pause = FIRST_RETRY;
            continue;
        };
        match error.code().map(|code| code.as_u16()) {
            // The Pod is gone, and with it the node's right to read it.
            Some(403 | 404) => {}
            Some(409) => queue.push_back(update),
            Some(400 | 422) => component::log::info_s(
                "status_manager.go",
                "Failed to update status for pod",
                &[("podUID", &update.uid), ("err", &error.to_string())],
            ),
            _ => {
                queue.push_back(update);
                tokio::time::sleep(pause).await;
                pause = (pause * 21 / 20).min(LAST_RETRY);
            }
        }
    }
}

async fn write(client: &Client, update: &StatusUpdate) -> kube_client::Result<()> {
    let pod = client.get_path(&update.path).await?;
    if object::uid(&pod) != update.uid {
        return Ok(());
    }
    // Keep the conditions that others own, such as DisruptionTarget and readiness gates.
    let ours = object::list(&update.status, "conditions");
    let mut conditions = object::list(&pod, "status.conditions").to_vec();
    conditions.retain(|theirs| ours.iter().all(|our| our["type"] != theirs["type"]));
    conditions.retain(|old| !RESIZE_CONDITIONS.contains(&object::text(old, "type")));
    conditions.extend_from_slice(ours);
    let mut patch = json!({"metadata": {"resourceVersion": object::resource_version(&pod)}, "status": update.status});
    patch["status"]["conditions"] = conditions.into();
    let patched = client
        .patch_path(&format!("{}/status", update.path), &patch)
        .await;
    // A status that is invalid must not leave the Pod terminating forever.
    let is_settled = patched
        .as_ref()
        .err()
        .is_none_or(|error| error.code().is_some_and(|code| code == 422));
    if is_settled && update.is_final && object::is_deleting(&pod) {
        client
            .delete_path(&update.path, &delete_options(&update.uid))
            .await?;
    }
    patched.map(drop)
}

/// The options that delete exactly this Pod, at once.
pub(crate) fn delete_options(uid: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
}
