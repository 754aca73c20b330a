//! Garbage collection: deletes objects whose owners are gone, and handles foreground deletion and
//! orphaning. (`pkg/controller/garbagecollector`, 1.32.)

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use kube_api::object::{self, flag, list, text};
use kube_api::resources::{self, Resource};
use kube_client::{Informer, Queue, Result, work};
use serde_json::{Value, json};

use super::Shared;

/// The built-in kinds whose objects are collected. All custom kinds are, too.
static COLLECTED: LazyLock<Vec<Arc<Resource>>> = LazyLock::new(|| {
    let mut kinds = resources::Registry::builtin().stored();
    // Events expire instead.
    kinds.retain(|kind| kind.supports("watch") && !kind.expires);
    kinds
});

fn stores(shared: &Shared) -> Vec<Arc<Informer>> {
    COLLECTED
        .iter()
        .map(|kind| shared.store(kind))
        .chain(shared.custom.stores())
        .collect()
}

/// Starts the controller.
pub fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    for store in &stores(shared) {
        watch(shared, &queue, store);
    }
    let (all, wake) = (Arc::clone(shared), Arc::clone(&queue));
    shared.custom.on_new(move |store| watch(&all, &wake, store));
    let shared = Arc::clone(shared);
    let again = Arc::clone(&queue);
    work("garbage", &queue, 4, move |item| {
        let (shared, again) = (Arc::clone(&shared), Arc::clone(&again));
        async move { sync(&shared, &again, &item).await }
    });
}

fn watch(shared: &Arc<Shared>, queue: &Arc<Queue>, store: &Informer) {
    let (shared, queue, kind) = (
        Arc::clone(shared),
        Arc::clone(queue),
        Arc::clone(&store.resource),
    );
    let wake = move |kind: &Resource, key: String| queue.add(format!("{} {key}", kind.qualified()));
    store.on_change(move |old, new| match (old, new) {
        (_, Some(object)) => {
            if !list(object, "metadata.ownerReferences").is_empty() || object::is_deleting(object) {
                wake(&kind, object::key(object));
            }
        }
        (Some(object), None) => {
            for store in stores(&shared) {
                for item in dependents(&store, object) {
                    wake(&store.resource, object::key(&item));
                }
            }
            // This may unblock an owner that is waiting for its dependents.
            for owner in list(object, "metadata.ownerReferences") {
                if let Some((kind, key)) = locate(&shared, object, owner) {
                    wake(&kind, key);
                }
            }
        }
        (None, None) => {}
    });
}

/// The kind and key of one of an object's owners; `None` if the kind is unknown.
fn locate(shared: &Shared, object: &Value, owner: &Value) -> Option<(Arc<Resource>, String)> {
    let [version, kind, name] = ["apiVersion", "kind", "name"].map(|field| text(owner, field));
    let resource = match resources::Registry::builtin().by_kind(version, kind) {
        Some(builtin) => Arc::clone(builtin),
        None => shared.custom.find(version.split_once('/')?.0, kind)?,
    };
    let key = if resource.namespaced {
        format!("{}/{name}", object::namespace(object))
    } else {
        name.to_owned()
    };
    Some((resource, key))
}

/// The informer of a kind such as `deployments.apps`; `None` if it isn't collected.
fn store_of(shared: &Shared, kind: &str) -> Option<Arc<Informer>> {
    match COLLECTED.iter().find(|one| one.qualified() == kind) {
        Some(builtin) => Some(shared.store(builtin)),
        None => shared
            .custom
            .stores()
            .into_iter()
            .find(|store| store.resource.qualified() == kind),
    }
}

/// The objects of a store that name `owner` as theirs.
fn dependents(store: &Informer, owner: &Value) -> Vec<Arc<Value>> {
    let uid = object::uid(owner);
    let candidates = match object::namespace(owner) {
        "" => store.all(),
        namespace => store.in_namespace(namespace),
    };
    candidates
        .into_iter()
        .filter(|item| {
            list(item, "metadata.ownerReferences")
                .iter()
                .any(|o| text(o, "uid") == uid)
        })
        .collect()
}

fn has_finalizer(object: &Value, name: &str) -> bool {
    list(object, "metadata.finalizers")
        .iter()
        .any(|f| f == name)
}

async fn sync(shared: &Arc<Shared>, queue: &Arc<Queue>, item: &str) -> Result<()> {
    let Some((kind, key)) = item.split_once(' ') else {
        return Ok(());
    };
    // An owner can be of a kind that isn't collected.
    let Some(store) = store_of(shared, kind) else {
        return Ok(());
    };
    // Until then, custom kinds are unknown.
    shared
        .store(&resources::CUSTOM_RESOURCE_DEFINITIONS)
        .synced()
        .await;
    let Some(object) = store.get(key) else {
        return Ok(());
    };
    if object::is_deleting(&object) {
        if has_finalizer(&object, "orphan") {
            return orphan(shared, &store, &object).await;
        }
        if has_finalizer(&object, "foregroundDeletion") {
            return foreground(shared, queue, item, &store, &object).await;
        }
        return Ok(());
    }
    collect(shared, &store, &object).await
}

/// Whether an owner is there: in its store, or else on the server.
async fn owner_lives(shared: &Shared, object: &Value, owner: &Value) -> Result<bool> {
    let Some((resource, key)) = locate(shared, object, owner) else {
        // Assume that an owner of an unknown kind exists.
        return Ok(true);
    };
    let (name, uid) = (text(owner, "name"), text(owner, "uid"));
    let cached = store_of(shared, &resource.qualified()).and_then(|store| store.get(&key));
    if cached.is_some_and(|found| object::uid(&found) == uid) {
        return Ok(true);
    }
    // A 404 without the name can mean that this server doesn't serve the version at the moment.
    let is_final = |message: String| {
        resource.is_builtin()
            || message.contains(&go::quote(name))
            || shared.custom.was_deleted(&resource)
    };
    match shared
        .client
        .get(&resource, object::namespace(object), name)
        .await
    {
        Ok(found) => Ok(object::uid(&found) == uid),
        Err(error) if error.is_not_found() && is_final(error.to_string()) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Deletes an object if none of its owners exists.
async fn collect(shared: &Shared, store: &Informer, object: &Value) -> Result<()> {
    let owners = list(object, "metadata.ownerReferences");
    if owners.is_empty() {
        return Ok(());
    }
    let mut living = Vec::new();
    for owner in owners {
        if owner_lives(shared, object, owner).await? {
            living.push(owner.clone());
        }
    }
    let (namespace, name) = (object::namespace(object), object::name(object));
    let done = if living.is_empty() {
        let policy = if has_finalizer(object, "foregroundDeletion") {
            "Foreground"
        } else {
            "Background"
        };
        shared
            .client
            .delete(
                &store.resource,
                namespace,
                name,
                object::uid(object),
                policy,
            )
            .await
    } else if living.len() < owners.len() {
        let patch = json!({"metadata": {"uid": object::uid(object), "ownerReferences": living}});
        shared
            .client
            .patch(&store.resource, namespace, name, "", &patch)
            .await
            .map(drop)
    } else {
        Ok(())
    };
    match done {
        Err(error) if !error.is_not_found() && !error.is_conflict() => Err(error),
        _ => Ok(()),
    }
}

async fn drop_finalizer(
    shared: &Shared,
    store: &Informer,
    object: &Value,
    name: &str,
) -> Result<()> {
    let finalizers: Vec<&Value> = list(object, "metadata.finalizers")
        .iter()
        .filter(|f| *f != name)
        .collect();
    let patch = json!({"metadata": {"resourceVersion": object::resource_version(object), "finalizers": finalizers}});
    let done = shared
        .client
        .patch(
            &store.resource,
            object::namespace(object),
            object::name(object),
            "",
            &patch,
        )
        .await;
    match done {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}

/// Orphans the dependents, then removes the owner's finalizer.
async fn orphan(shared: &Shared, store: &Informer, owner: &Value) -> Result<()> {
    let uid = object::uid(owner);
    for other in &stores(shared) {
        for item in dependents(other, owner) {
            let rest: Vec<&Value> = list(&item, "metadata.ownerReferences")
                .iter()
                .filter(|o| text(o, "uid") != uid)
                .collect();
            let patch = json!({"metadata": {"uid": object::uid(&item), "ownerReferences": rest}});
            let done = shared
                .client
                .patch(
                    &other.resource,
                    object::namespace(&item),
                    object::name(&item),
                    "",
                    &patch,
                )
                .await;
            match done {
                Err(error) if !error.is_not_found() && !error.is_conflict() => return Err(error),
                Err(_) => {}
                // With its old owner still in the cache, the orphan would be collected.
                Ok(orphan) => other.observe(&orphan),
            }
        }
    }
    drop_finalizer(shared, store, owner, "orphan").await
}

/// Deletes the dependents, and releases the owner once the blocking ones are gone.
async fn foreground(
    shared: &Shared,
    queue: &Arc<Queue>,
    item: &str,
    store: &Informer,
    owner: &Value,
) -> Result<()> {
    let uid = object::uid(owner);
    let mut blocked = false;
    for other in &stores(shared) {
        for dependent in dependents(other, owner) {
            let blocks = list(&dependent, "metadata.ownerReferences")
                .iter()
                .any(|o| text(o, "uid") == uid && flag(o, "blockOwnerDeletion"));
            blocked |= blocks;
            if object::is_deleting(&dependent) {
                continue;
            }
            let done = shared
                .client
                .delete(
                    &other.resource,
                    object::namespace(&dependent),
                    object::name(&dependent),
                    object::uid(&dependent),
                    "Foreground",
                )
                .await;
            match done {
                Err(error) if !error.is_not_found() && !error.is_conflict() => return Err(error),
                _ => {}
            }
        }
    }
    if blocked {
        // A dependent's deletion requeues the owner; this timer is a fallback.
        queue.add_after(item, Duration::from_secs(2));
        return Ok(());
    }
    drop_finalizer(shared, store, owner, "foregroundDeletion").await
}
