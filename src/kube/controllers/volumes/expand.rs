//! Reports claims that ask for more than their volume has (`pkg/controller/volume/expand`, 1.37).
//! Only an external resizer can expand a volume, and local-path has none.

use std::sync::Arc;

use kube_api::object::text;
use kube_api::quantity::Quantity;
use kube_api::resources::PERSISTENT_VOLUME_CLAIMS;
use serde_json::Value;

use crate::Shared;

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let events = shared.events.for_component("volume_expand");
    shared
        .store(&PERSISTENT_VOLUME_CLAIMS)
        .on_change(move |old, new| {
            let request =
                |claim: &Value| Quantity::parse(text(claim, "spec.resources.requests.storage"));
            if let Some(claim) = new
                && text(claim, "status.phase") == "Bound"
                && request(claim) > old.and_then(request)
                && request(claim) > Quantity::parse(text(claim, "status.capacity.storage"))
            {
                let claim = PERSISTENT_VOLUME_CLAIMS.with_type_meta(claim);
                let message = "waiting for an external controller to expand this PVC";
                events.normal(&claim, "ExternalExpanding", message);
            }
        });
}
