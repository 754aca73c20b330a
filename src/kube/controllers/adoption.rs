//! Adoption and release: a controller adopts orphans that match its selector, and releases children
//! that no longer do. (`pkg/controller/controller_ref_manager.go`, 1.32.)

use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::resources::{JOBS, REPLICATION_CONTROLLERS, Resource};
use kube_api::selector::LabelSelector;
use kube_client::{Informer, Result};
use serde_json::{Value, json};

use super::{Shared, owned_by, owner};

/// Keeps a Pod in the API until its Job has counted it.
pub(crate) const JOB_FINALIZER: &str = "batch.kubernetes.io/job-tracking";

/// The selector of a workload. That of a ReplicationController is a plain map.
pub(super) fn selector(kind: &Resource, workload: &Value) -> LabelSelector {
    let selector = at(workload, "spec.selector");
    if kind.is(&REPLICATION_CONTROLLERS) {
        LabelSelector::from_map(selector)
    } else {
        LabelSelector::from_object(selector)
    }
}

/// Adopts and releases the objects in `all` for `set`, and returns its children. Only objects that
/// satisfy `eligible` are considered.
pub(super) async fn claim(
    shared: &Shared,
    sets: &Informer,
    all: &Informer,
    set: &Value,
    eligible: &(dyn Fn(&Value) -> bool + Sync),
) -> Result<Vec<Arc<Value>>> {
    let selector = selector(&sets.resource, set);
    let mut children = Vec::new();
    for child in all.in_namespace(object::namespace(set)) {
        if !eligible(&child) {
            continue;
        }
        let matches = selector.matches(at(&child, "metadata.labels"));
        if owned_by(&child, object::uid(set)) {
            if matches {
                children.push(child);
            } else if !object::is_deleting(set) {
                // Its labels no longer match, so release it.
                let mut owners = list(&child, "metadata.ownerReferences").to_vec();
                owners.retain(|owner| text(owner, "uid") != object::uid(set));
                patch(shared, all, &child, json!({"ownerReferences": owners})).await?;
            }
        } else if matches
            && object::controller_of(&child).is_none()
            && is_live(sets, set)
            && !object::is_deleting(&child)
        {
            let mut owners = list(&child, "metadata.ownerReferences").to_vec();
            owners.push(owner(set, &sets.resource));
            let mut metadata = json!({"ownerReferences": owners});
            if sets.resource.is(&JOBS) {
                let others = object::strings(&child, "metadata.finalizers")
                    .filter(|name| *name != JOB_FINALIZER);
                metadata["finalizers"] = others.chain([JOB_FINALIZER]).collect();
            }
            children.extend(patch(shared, all, &child, metadata).await?.map(Arc::new));
        }
    }
    Ok(children)
}

/// False once an owner's deletion has begun, which can happen during a sync.
pub(super) fn is_live(sets: &Informer, set: &Value) -> bool {
    sets.get(&object::key(set))
        .is_some_and(|now| object::uid(&now) == object::uid(set) && !object::is_deleting(&now))
}

/// Fails if the object has changed since it was read.
pub(super) async fn remove_finalizer(
    shared: &Shared,
    all: &Informer,
    object: &Value,
    name: &str,
) -> Result<()> {
    let mut finalizers = list(object, "metadata.finalizers").to_vec();
    finalizers.retain(|other| other != name);
    let metadata =
        json!({"finalizers": finalizers, "resourceVersion": object::resource_version(object)});
    patch(shared, all, object, metadata).await.map(drop)
}

/// Patches a child's metadata and returns the result; `None` if the child is gone.
pub(super) async fn patch(
    shared: &Shared,
    all: &Informer,
    child: &Value,
    mut metadata: Value,
) -> Result<Option<Value>> {
    metadata["uid"] = json!(object::uid(child));
    let patch = json!({"metadata": metadata});
    let (namespace, name) = (object::namespace(child), object::name(child));
    let done = shared
        .client
        .patch(&all.resource, namespace, name, "", &patch);
    match done.await {
        Ok(child) => {
            all.observe(&child);
            Ok(Some(child))
        }
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(error),
    }
}
