//! PodResizeValidator: a Pod can't be resized beyond what its node has.

use kube_api::object::text;
use kube_api::pod_resources;
use kube_api::quantity::Quantity;
use kube_api::resources::NODES;
use serde_json::{Value, json};

use super::{Request, Verdict};

pub(crate) async fn validate(request: &Request<'_>, pod: &Value) -> Verdict {
    let name = text(pod, "spec.nodeName");
    if name.is_empty() || pod["spec"] == request.old["spec"] {
        return Ok(());
    }
    let node = request
        .find(&NODES, name)
        .await?
        .ok_or_else(|| request.forbidden(format!("node {name:?} not found")))?;
    let amounts = [
        pod_resources::requests(pod),
        pod_resources::read(&node, "status.allocatable"),
    ];
    let mut lacking = Vec::new();
    for resource in ["cpu", "memory"] {
        let unit = if resource == "cpu" {
            Quantity::milli
        } else {
            Quantity::value
        };
        let [requested, allocatable] = amounts
            .each_ref()
            .map(|all| all.get(resource).copied().map_or(0, unit));
        if requested > allocatable {
            lacking.push(format!(
                "{resource}, requested: {requested}, allocatable: {allocatable}"
            ));
        }
    }
    if lacking.is_empty() {
        return Ok(());
    }
    let mut failure = request.forbidden(format!(
        "node didn't have enough allocatable resources: {}",
        lacking.join("; ")
    ));
    failure.details["causes"] = json!([{"reason": "NodeCapacity"}]);
    Err(failure)
}
