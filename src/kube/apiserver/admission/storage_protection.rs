//! StorageObjectInUseProtection: adds a finalizer, which a controller removes once a deleted claim
//! or volume is unused.

use serde_json::{Value, json};

use super::{Request, Verdict, append_unique};

pub(crate) async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let kind = if request.resource.namespaced {
        "pvc"
    } else {
        "pv"
    };
    append_unique(
        object,
        "metadata.finalizers",
        json!(format!("kubernetes.io/{kind}-protection")),
    );
    Ok(())
}
