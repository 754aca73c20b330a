//! PersistentVolumeClaimResize: a claim can grow only if its StorageClass allows it.

use kube_api::object::{flag, text};
use kube_api::quantity::Quantity;
use kube_api::resources::STORAGE_CLASSES;
use serde_json::Value;

use super::{Request, Verdict};

pub(crate) async fn validate(request: &Request<'_>, claim: &Value) -> Verdict {
    let size = |claim| Quantity::parse(text(claim, "spec.resources.requests.storage"));
    if size(claim) <= size(request.old) {
        return Ok(());
    }
    if text(request.old, "status.phase") != "Bound" {
        return Err(request.forbidden("Only bound persistent volume claims can be expanded"));
    }
    let class = request
        .find(&STORAGE_CLASSES, kube_api::quota::storage_class(claim))
        .await?;
    if class.is_some_and(|class| flag(&class, "allowVolumeExpansion")) {
        return Ok(());
    }
    Err(request.forbidden("only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"))
}
