//! The PersistentVolumeClaimResize admission plugin.

use kube_api::object::{annotation, flag, name, text};
use kube_api::quantity::Quantity;
use kube_api::resources::{self, Resource};
use serde_json::Value;

use super::Context;
use crate::status::Failure;

/// Rejects expanding a claim unless its StorageClass allows it.
pub async fn check(
    context: &Context,
    resource: &Resource,
    old: &Value,
    new: &Value,
) -> Result<(), Failure> {
    const WHY: &str = "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize";
    let size = |claim| Quantity::parse(text(claim, "spec.resources.requests.storage"));
    if !resource.is(&resources::PERSISTENT_VOLUME_CLAIMS) || size(new) <= size(old) {
        return Ok(());
    }
    if text(old, "status.phase") != "Bound" {
        let why = "Only bound persistent volume claims can be expanded";
        return Err(Failure::forbidden(resource, name(new), why));
    }
    let class = match annotation(new, "volume.beta.kubernetes.io/storage-class") {
        "" => text(new, "spec.storageClassName"),
        class => class,
    };
    let found = match class {
        "" => None,
        _ => {
            context
                .app
                .lookup(&resources::STORAGE_CLASSES, "", class)
                .await?
        }
    };
    if found.is_some_and(|class| flag(&class, "allowVolumeExpansion")) {
        return Ok(());
    }
    Err(Failure::forbidden(resource, name(new), WHY))
}
