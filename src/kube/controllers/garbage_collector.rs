//! Garbage collection: deletes objects whose owners are gone, and handles foreground deletion and
//! orphaning. (`pkg/controller/garbagecollector`, 1.32.)

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use kube_api::object::{self, flag, list, text};
use kube_api::resources::{self, Resource};
use kube_client::{Error, Informer, Queue, Result};
use serde_json::{Value, json};

use super::{Shared, adoption, views::has_finalizer};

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
pub(crate) fn start(shared: &Arc<Shared>) {
    let queue = Queue::new();
    for store in &stores(shared) {
        watch(shared, &queue, store);
    }
    let (all, wake) = (Arc::clone(shared), Arc::clone(&queue));
    shared.custom.on_new(move |store| watch(&all, &wake, store));
    let again = Arc::clone(&queue);
    shared.work("garbage", &queue, 4, move |shared, item| {
        let again = Arc::clone(&again);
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
fn store_for(shared: &Shared, kind: &str) -> Option<Arc<Informer>> {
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

async fn sync(shared: &Arc<Shared>, queue: &Arc<Queue>, item: &str) -> Result<()> {
    let Some((kind, key)) = item.split_once(' ') else {
        return Ok(());
    };
    // An owner can be of a kind that isn't collected.
    let Some(store) = store_for(shared, kind) else {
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
            return delete_dependents(shared, queue, item, &store, &object).await;
        }
        return Ok(());
    }
    collect(shared, &store, &object).await
}

/// What has become of an owner.
#[derive(Clone, Copy, PartialEq)]
enum Owner {
    Present,
    /// It is being deleted in the foreground.
    Waiting,
    Gone,
}

fn waits_for_dependents(object: &Value) -> bool {
    object::is_deleting(object) && has_finalizer(object, "foregroundDeletion")
}

/// Looks in the cache, and then asks the server.
async fn look_up(shared: &Shared, object: &Value, owner: &Value) -> Result<Owner> {
    let Some((resource, key)) = locate(shared, object, owner) else {
        // Assume that an owner of an unknown kind exists.
        return Ok(Owner::Present);
    };
    let (name, uid) = (text(owner, "name"), text(owner, "uid"));
    let cached = store_for(shared, &resource.qualified()).and_then(|store| store.get(&key));
    let classify = |found: &Value| match object::uid(found) == uid {
        true if waits_for_dependents(found) => Owner::Waiting,
        true => Owner::Present,
        false => Owner::Gone,
    };
    if let Some(state @ (Owner::Present | Owner::Waiting)) = cached.as_deref().map(classify) {
        return Ok(state);
    }
    // A 404 without the name can mean that this server doesn't serve the version at the moment.
    let is_final = |status: &Value| {
        resource.is_builtin()
            || text(status, "details.name") == name
            || shared.custom.was_deleted(&resource)
    };
    let found = shared
        .client
        .get(&resource, object::namespace(object), name);
    match found.await {
        Ok(found) => Ok(classify(&found)),
        Err(Error::Status { code, status }) if code == 404 && is_final(&status) => Ok(Owner::Gone),
        Err(error) => Err(error),
    }
}

/// Deletes an object if none of its owners stays; otherwise removes the references to the others.
async fn collect(shared: &Shared, store: &Informer, object: &Value) -> Result<()> {
    let owners = list(object, "metadata.ownerReferences");
    let (mut present, mut is_awaited) = (Vec::new(), false);
    for owner in owners {
        match look_up(shared, object, owner).await? {
            Owner::Present => present.push(owner.clone()),
            Owner::Waiting => is_awaited = true,
            Owner::Gone => {}
        }
    }
    if present.len() == owners.len() {
        return Ok(());
    } else if !present.is_empty() {
        return set_owners(shared, store, object, present).await;
    }
    let mut own = Vec::new();
    if is_awaited {
        own.extend(
            stores(shared)
                .iter()
                .flat_map(|all| dependents(all, object)),
        );
    }
    if own.iter().any(|dependent| waits_for_dependents(dependent)) {
        // This may be a cycle, in which everybody would wait forever.
        let mut unblocked = owners.to_vec();
        for owner in &mut unblocked {
            owner["blockOwnerDeletion"] = json!(false);
        }
        set_owners(shared, store, object, unblocked).await?;
    }
    let policy = if has_finalizer(object, "orphan") {
        "Orphan"
    } else if !own.is_empty() || has_finalizer(object, "foregroundDeletion") {
        "Foreground"
    } else {
        "Background"
    };
    shared.delete(&store.resource, object, policy).await
}

/// The result goes into the cache: with its old owner there, an orphan would be collected.
async fn set_owners(
    shared: &Shared,
    store: &Informer,
    object: &Value,
    owners: Vec<Value>,
) -> Result<()> {
    match adoption::patch(shared, store, object, json!({"ownerReferences": owners})).await {
        Err(error) if !error.is_conflict() => Err(error),
        _ => Ok(()),
    }
}

/// Orphans the dependents, then removes the owner's finalizer.
async fn orphan(shared: &Shared, store: &Informer, owner: &Value) -> Result<()> {
    let uid = object::uid(owner);
    for other in &stores(shared) {
        for item in dependents(other, owner) {
            let mut rest = list(&item, "metadata.ownerReferences").to_vec();
            rest.retain(|other| text(other, "uid") != uid);
            set_owners(shared, other, &item, rest).await?;
        }
    }
    adoption::remove_finalizer(shared, store, owner, "orphan").await
}

/// Deletes the dependents, and releases the owner once the blocking ones are gone.
async fn delete_dependents(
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
            if !object::is_deleting(&dependent) {
                queue.add(format!(
                    "{} {}",
                    other.resource.qualified(),
                    object::key(&dependent)
                ));
            }
        }
    }
    if blocked {
        // A dependent's deletion requeues the owner, but its release doesn't.
        queue.add_after(item, Duration::from_secs(2));
        return Ok(());
    }
    adoption::remove_finalizer(shared, store, owner, "foregroundDeletion").await
}
