//! PodTopologyLabels: a Pod gets the zone and region labels of its node.

use kube_api::object::{at, text};
use kube_api::resources::NODES;
use serde_json::Value;

use super::{Request, Verdict};

/// `object` is a Pod or a Binding, whose labels are copied to the Pod.
pub(crate) async fn mutate(request: &Request<'_>, object: &mut Value) -> Verdict {
    let name = text(
        object,
        if request.subresource.is_empty() {
            "spec.nodeName"
        } else {
            "target.name"
        },
    );
    if name.is_empty() {
        return Ok(());
    }
    let node = request.find(&NODES, name).await?.unwrap_or_default();
    for key in [
        "topology.kubernetes.io/zone",
        "topology.kubernetes.io/region",
    ] {
        if let Some(value) = at(&node, "metadata.labels").get(key) {
            let mut labels = at(object, "metadata.labels")
                .as_object()
                .cloned()
                .unwrap_or_default();
            labels.insert(key.to_owned(), value.clone());
            kube_api::object::set(object, "metadata.labels", labels.into());
        }
    }
    Ok(())
}
