//! Deletes the contents of terminating namespaces, then finalizes them.
//! (`pkg/controller/namespace`, 1.32.)

use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, list, set, text};
use kube_api::resources::{self, Resource};
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::Shared;

/// How long a deleted namespace keeps its contents (`namespaceDeletionGracePeriod`). Clients rely on
/// it: `kubectl delete -f` deletes a file's Namespace first, and then expects to find the rest.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// Starts the controller.
pub fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    let store = shared.store(&resources::NAMESPACES);
    let wake = Arc::clone(&queue);
    store.on_change(move |_, new| {
        if let Some(namespace) = new.filter(|n| object::is_deleting(n)) {
            // With the UID, a late wake-up can't shorten the wait of a successor of the same name.
            let (name, uid) = (object::name(namespace), object::uid(namespace));
            wake.add_after(format!("{name}/{uid}"), GRACE_PERIOD);
        }
    });
    let again = Arc::clone(&queue);
    shared.work("namespace", &queue, 2, move |shared, key| {
        let again = Arc::clone(&again);
        async move {
            let (name, uid) = key.split_once('/').unwrap_or_default();
            if sync(&shared, name, uid).await? {
                // The remaining objects are terminating; check again later.
                again.add_after(key, Duration::from_millis(250));
            }
            Ok(())
        }
    });
}

/// Returns whether objects remain.
async fn sync(shared: &Shared, name: &str, uid: &str) -> Result<bool> {
    let store = shared.store(&resources::NAMESPACES);
    let current = match shared.client.get(&store.resource, "", name).await {
        Ok(current) => current,
        Err(error) if error.is_not_found() => return Ok(false),
        Err(error) => return Err(error),
    };
    if object::uid(&current) != uid {
        return Ok(false);
    }
    let (mut left, mut stuck): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
    let kinds = shared.client.discover().await?.preferred();
    for resource in kinds
        .iter()
        .filter(|kind| kind.namespaced && kind.supports("deletecollection"))
    {
        let items = shared.client.list(resource, name, "").await?;
        if list(&items, "items").is_empty() {
            continue;
        }
        shared.client.delete_all(resource, name).await?;
        let items = shared.client.list(resource, name, "").await?;
        let remaining = list(&items, "items");
        if remaining.is_empty() {
            continue;
        }
        let Resource { plural, group, .. } = &**resource;
        let count = remaining.len();
        left.push(format!("{plural}.{group} has {count} resource instances"));
        for item in remaining {
            stuck.extend(object::strings(item, "metadata.finalizers").map(String::from));
        }
    }
    if !left.is_empty() {
        report_remaining(shared, current, &left, &stuck).await?;
        return Ok(true);
    }
    let mut done = current;
    let finalizers: Vec<Value> = list(&done, "spec.finalizers")
        .iter()
        .filter(|f| *f != "kubernetes")
        .cloned()
        .collect();
    set(&mut done, "spec.finalizers", json!(finalizers));
    let finalized = shared.client.update(&store.resource, &done, "finalize");
    match finalized.await {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(false),
    }
}

/// Records in the status what is blocking the deletion.
async fn report_remaining(
    shared: &Shared,
    mut namespace: Value,
    left: &[String],
    stuck: &[String],
) -> Result<()> {
    let store = shared.store(&resources::NAMESPACES);
    let time = shared.clock.rfc3339();
    let mut wanted = vec![(
        "NamespaceContentRemaining",
        "SomeResourcesRemain",
        format!("Some resources are remaining: {}", left.join(", ")),
    )];
    if !stuck.is_empty() {
        let mut counts: std::collections::BTreeMap<&str, usize> = std::collections::BTreeMap::new();
        for finalizer in stuck {
            *counts.entry(finalizer).or_default() += 1;
        }
        let parts: Vec<String> = counts
            .iter()
            .map(|(f, n)| format!("{f} in {n} resource instances"))
            .collect();
        wanted.push((
            "NamespaceFinalizersRemaining",
            "SomeFinalizersRemain",
            format!(
                "Some content in the namespace has finalizers remaining: {}",
                parts.join(", ")
            ),
        ));
    }
    let mut changed = false;
    let mut all = list(&namespace, "status.conditions").to_vec();
    for (kind, reason, message) in wanted {
        let same = all
            .iter()
            .any(|c| text(c, "type") == kind && text(c, "message") == message);
        if same {
            continue;
        }
        all.retain(|c| text(c, "type") != kind);
        all.push(json!({"type": kind, "status": "True", "reason": reason, "message": message, "lastTransitionTime": time}));
        changed = true;
    }
    if changed {
        set(&mut namespace, "status.conditions", json!(all));
        shared
            .client
            .update(&store.resource, &namespace, "status")
            .await?;
    }
    Ok(())
}
