//! Adoption and release: a controller adopts orphans that match its selector, and releases children
//! that no longer do. (`pkg/controller/controller_ref_manager.go`, 1.32.)

use std::sync::Arc;

use kube_api::object::{self, at, list, text};
use kube_api::selector::LabelSelector;
use kube_client::{Result, Store};
use serde_json::{Value, json};

use super::{Shared, owned_by, owner};

/// Adopts and releases the objects in `all` for `set`, and returns its children. Only objects that
/// satisfy `counts` are considered.
pub(super) async fn claim(
    shared: &Shared,
    sets: &Store,
    all: &Store,
    set: &Value,
    counts: fn(&Value) -> bool,
) -> Result<Vec<Arc<Value>>> {
    let selector = LabelSelector::from_object(at(set, "spec.selector"));
    let mut mine = Vec::new();
    for child in all.in_namespace(object::namespace(set)) {
        if !counts(&child) {
            continue;
        }
        let matches = selector.matches(at(&child, "metadata.labels"));
        if owned_by(&child, object::uid(set)) {
            if matches {
                mine.push(child);
            } else if !object::deleting(set) {
                // Its labels no longer match, so release it.
                let mut owners = list(&child, "metadata.ownerReferences").to_vec();
                owners.retain(|owner| text(owner, "uid") != object::uid(set));
                set_owners(shared, all, &child, json!(owners)).await?;
            }
        } else if matches
            && object::controller_of(&child).is_none()
            && !object::deleting(set)
            && !object::deleting(&child)
        {
            let mut owners = list(&child, "metadata.ownerReferences").to_vec();
            owners.push(owner(set, &sets.resource));
            set_owners(shared, all, &child, json!(owners)).await?;
            mine.push(child);
        }
    }
    Ok(mine)
}

async fn set_owners(shared: &Shared, all: &Store, child: &Value, owners: Value) -> Result<()> {
    let patch = json!({"metadata": {"uid": object::uid(child), "ownerReferences": owners}});
    let (namespace, name) = (object::namespace(child), object::name(child));
    let done = shared
        .client
        .patch(&all.resource, namespace, name, "", &patch);
    match done.await {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}
