//! Deletes the contents of terminating namespaces, then finalizes them.
//! (`pkg/controller/namespace`, 1.37.)

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kube_api::object::{self, list, set, text};
use kube_api::resources::{self, Resource};
use kube_client::{Queue, Result};
use serde_json::{Value, json};

use super::{Shared, views::time_at};

/// How long a deleted namespace keeps its contents (`namespaceDeletionGracePeriod`). Clients rely on
/// it: `kubectl delete -f` deletes a file's Namespace first, and then expects to find the rest.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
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
    shared.work("namespace", &queue, 4, move |shared, key| {
        let again = Arc::clone(&again);
        async move {
            let (name, uid) = key.split_once('/').unwrap_or_default();
            if let Some(delay) = sync(&shared, name, uid).await? {
                again.add_after(key, delay);
            }
            Ok(())
        }
    });
}

/// What keeps a namespace from going.
#[derive(Default)]
struct RemainingContent {
    /// `GROUP/VERSION: ERROR` for each API whose kinds are unknown.
    undiscovered: Vec<String>,
    errors: Vec<String>,
    /// The number of objects, by `PLURAL.GROUP`.
    objects: BTreeMap<String, usize>,
    /// The number of objects, by finalizer.
    finalizers: BTreeMap<String, usize>,
}

/// Returns when to look again, if something remains.
async fn sync(shared: &Shared, name: &str, uid: &str) -> Result<Option<Duration>> {
    let kind = &resources::NAMESPACES;
    let mut namespace = match shared.client.get(kind, "", name).await {
        Ok(current) if object::uid(&current) == uid => current,
        Err(error) if !error.is_not_found() => return Err(error),
        _ => return Ok(None),
    };
    let (kinds, undiscovered) = shared.client.discover_available().await?;
    let mut obstacles = RemainingContent::default();
    for (version, _) in undiscovered {
        let problem = format!("{version}: stale GroupVersion discovery: {version}");
        obstacles.undiscovered.push(problem);
    }
    // Pods go first, so that none runs without its NetworkPolicies. Kubernetes doesn't count them.
    let has_pods = !delete_all(shared, &resources::PODS, name).await?.is_empty();
    let is_content = |kind: &&Arc<Resource>| kind.namespaced && kind.supports("deletecollection");
    for kind in kinds
        .preferred()
        .iter()
        .filter(is_content)
        .filter(|_| !has_pods)
    {
        match delete_all(shared, kind, name).await {
            Ok(remaining) => obstacles.count(kind, &remaining),
            Err(error) => obstacles.errors.push(error.to_string()),
        }
    }
    let conditions = obstacles.conditions();
    let is_blocked = has_pods || conditions.iter().any(|one| one["status"] == "True");
    let before = namespace["status"].clone();
    for mut condition in conditions {
        let old = object::condition(&namespace, text(&condition, "type"));
        if old.is_none_or(|old| old["message"] != condition["message"]) {
            condition["lastTransitionTime"] = shared.clock.rfc3339().into();
            object::set_condition(&mut namespace, condition);
        }
    }
    if namespace["status"] != before {
        namespace = shared.client.update(kind, &namespace, "status").await?;
    }
    if is_blocked {
        let deleted = time_at(&namespace, "metadata.deletionTimestamp").unwrap_or(0);
        let age_s = (shared.clock.now() - deleted).clamp(5, 100).unsigned_abs();
        return Ok(Some(Duration::from_millis(50 * age_s)));
    }
    let mut finalizers = list(&namespace, "spec.finalizers").to_vec();
    finalizers.retain(|finalizer| finalizer != "kubernetes");
    set(&mut namespace, "spec.finalizers", json!(finalizers));
    match shared.client.update(kind, &namespace, "finalize").await {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(None),
    }
}

/// Deletes a namespace's objects of one kind, and returns those that are still there.
async fn delete_all(shared: &Shared, kind: &Resource, namespace: &str) -> Result<Vec<Value>> {
    let mut found = shared.client.list(kind, namespace, "").await?;
    if !list(&found, "items").iter().all(object::is_deleting) {
        shared.client.delete_all(kind, namespace).await?;
        found = shared.client.list(kind, namespace, "").await?;
    }
    Ok(list(&found, "items").to_vec())
}

impl RemainingContent {
    fn count(&mut self, kind: &Resource, remaining: &[Value]) {
        for object in remaining {
            let name = format!("{}.{}", kind.plural, kind.group);
            *self.objects.entry(name).or_default() += 1;
            for finalizer in object::strings(object, "metadata.finalizers") {
                *self.finalizers.entry(finalizer.to_owned()).or_default() += 1;
            }
        }
    }

    /// The five conditions of a terminating namespace, without their times.
    fn conditions(&self) -> [Value; 5] {
        let condition = |kind: &str, fine: [&str; 2], problem: [&str; 2], details: &[String]| {
            let (status, reason, message) = match details {
                [] => ("False", fine[0], fine[1].to_owned()),
                _ => (
                    "True",
                    problem[0],
                    format!("{}: {}", problem[1], details.join(", ")),
                ),
            };
            json!({"type": kind, "status": status, "reason": reason, "message": message})
        };
        let counted = |counts: &BTreeMap<String, usize>, word: &str| {
            let line = |(name, count)| format!("{name} {word} {count} resource instances");
            Vec::from_iter(counts.iter().map(line))
        };
        let discovery = format!(
            "Discovery failed for some groups, {} failing: unable to retrieve the complete list of server APIs",
            self.undiscovered.len()
        );
        let deletion = format!(
            "Failed to delete all resource types, {} remaining",
            self.errors.len()
        );
        [
            condition(
                "NamespaceDeletionDiscoveryFailure",
                [
                    "ResourcesDiscovered",
                    "All resources successfully discovered",
                ],
                ["DiscoveryFailed", &discovery],
                &self.undiscovered,
            ),
            condition(
                "NamespaceDeletionGroupVersionParsingFailure",
                [
                    "ParsedGroupVersions",
                    "All legacy kube types successfully parsed",
                ],
                ["", ""],
                &[],
            ),
            condition(
                "NamespaceDeletionContentFailure",
                [
                    "ContentDeleted",
                    "All content successfully deleted, may be waiting on finalization",
                ],
                ["ContentDeletionFailed", &deletion],
                &self.errors,
            ),
            condition(
                "NamespaceContentRemaining",
                ["ContentRemoved", "All content successfully removed"],
                ["SomeResourcesRemain", "Some resources are remaining"],
                &counted(&self.objects, "has"),
            ),
            condition(
                "NamespaceFinalizersRemaining",
                [
                    "ContentHasNoFinalizers",
                    "All content-preserving finalizers finished",
                ],
                [
                    "SomeFinalizersRemain",
                    "Some content in the namespace has finalizers remaining",
                ],
                &counted(&self.finalizers, "in"),
            ),
        ]
    }
}
