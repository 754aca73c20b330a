//! NodeRestriction: a kubelet may change only its own Node and Pods, and not in ways that would
//! attract other Pods or reveal Secrets.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube_api::object::{self, at, flag, list, map, text};
use kube_api::resources::{NODES, PODS, Resource};
use serde_json::Value;

use super::{Operation, Request, Verdict, certificates};
use crate::references;
use crate::status::Failure;

/// The labels in Kubernetes' domains that a kubelet may set.
const KUBELET_LABELS: [&str; 10] = [
    "beta.kubernetes.io/arch",
    "beta.kubernetes.io/instance-type",
    "beta.kubernetes.io/os",
    "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone",
    "kubernetes.io/arch",
    "kubernetes.io/hostname",
    "kubernetes.io/os",
    "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
];

pub(crate) async fn check(request: &Request<'_>, new: &Value) -> Verdict {
    let Some(node) = request
        .user
        .node()
        .filter(|_| request.resource.is_builtin())
    else {
        return Ok(());
    };
    let foreign = request.name != node;
    let why = match (request.resource.plural.as_str(), request.subresource) {
        _ if node.is_empty() => {
            format!("could not determine node from user {:?}", request.user.name)
        }
        ("pods", "") if request.is_create() => return mirror_pod(request, node, new).await,
        ("pods", _) => return pod(request, node, new).await,
        ("nodes", _) if foreign => format!(
            "node {node:?} is not allowed to modify node {:?}",
            request.name
        ),
        ("nodes", _) if !new.is_null() => return own_node(request, node, new),
        ("persistentvolumeclaims", "") => "may only update PVC status".into(),
        ("persistentvolumeclaims", _)
            if without_resize_fields(request.old) != without_resize_fields(new) =>
        {
            format!(
                "node {node:?} is not allowed to update fields other than status.quantity and status.conditions"
            )
        }
        ("serviceaccounts", "token") => return token(request, node, new).await,
        ("leases", _) if request.namespace != "kube-node-lease" => {
            "can only access leases in the \"kube-node-lease\" system namespace".into()
        }
        ("leases", _) if foreign => {
            "can only access node lease with the same name as the requesting node".into()
        }
        ("csinodes", _) if foreign => {
            "can only access CSINode with the same name as the requesting node".into()
        }
        ("certificatesigningrequests", _)
            if request.is_create() && is_for_other_node(request, new) =>
        {
            format!("can only create a node CSR with CN=system:node:{node}")
        }
        _ => return Ok(()),
    };
    Err(request.forbidden(why))
}

async fn get(request: &Request<'_>, kind: &Resource, name: &str) -> Result<Arc<Value>, Failure> {
    request
        .find(kind, name)
        .await?
        .ok_or_else(|| Failure::not_found(kind, name))
}

fn is_for_other_node(request: &Request<'_>, csr: &Value) -> bool {
    matches!(
        text(csr, "spec.signerName"),
        "kubernetes.io/kubelet-serving" | "kubernetes.io/kube-apiserver-client-kubelet"
    ) && certificates::parse(csr).is_some_and(|csr| csr.common_name != request.user.name)
}

/// A claim without the fields that a kubelet updates when it resizes the volume.
fn without_resize_fields(claim: &Value) -> Value {
    let mut claim = claim.clone();
    for path in [
        "metadata.resourceVersion",
        "metadata.managedFields",
        "status.capacity",
        "status.conditions",
        "status.allocatedResources",
        "status.allocatedResourceStatuses",
    ] {
        object::remove(&mut claim, path);
    }
    claim
}

async fn pod(request: &Request<'_>, node: &str, new: &Value) -> Verdict {
    let own = |pod: &Value| text(pod, "spec.nodeName") == node;
    let why = match request.subresource {
        "" if request.operation == Operation::Update => format!(
            "unexpected operation \"UPDATE\", node {node:?} can only create and delete mirror pods"
        ),
        "" if !own(request.old) => {
            format!("node {node:?} can only delete pods with spec.nodeName set to itself")
        }
        "status" if !own(request.old) => format!(
            "node {node:?} can only update pod status for pods with spec.nodeName set to itself"
        ),
        "status" if !changed_labels(request.old, new).is_empty() => {
            format!("node {node:?} cannot update labels through pod status")
        }
        "eviction" if !own(&*get(request, &PODS, &request.name).await?) => {
            format!("node {node} can only evict pods with spec.nodeName set to itself")
        }
        "" | "status" | "eviction" => return Ok(()),
        other => format!(
            "unexpected pod subresource {other:?}, only 'status' and 'eviction' are allowed"
        ),
    };
    Err(request.forbidden(why))
}

async fn mirror_pod(request: &Request<'_>, node: &str, pod: &Value) -> Verdict {
    let only = |what: &str| format!("node {node:?} can only create pods with {what} set to itself");
    let why = match list(pod, "metadata.ownerReferences") {
        _ if !references::is_mirror(pod) => format!(
            "pod does not have \"kubernetes.io/config.mirror\" annotation, node {node:?} can only create mirror pods"
        ),
        _ if text(pod, "spec.nodeName") != node => only("spec.nodeName"),
        [_, _, ..] => only("a single owner reference"),
        [] => only("an owner reference"),
        [owner]
            if ["apiVersion", "kind", "name"].map(|field| text(owner, field))
                != ["v1", "Node", node] =>
        {
            only("an owner reference")
        }
        [owner] if !flag(owner, "controller") => only("a controller owner reference"),
        [owner] if flag(owner, "blockOwnerDeletion") => {
            format!("node {node:?} must not set blockOwnerDeletion on an owner reference")
        }
        [owner] => {
            let stored = get(request, &NODES, node).await?;
            let (claimed, uid) = (text(owner, "uid"), object::uid(&stored));
            match referenced_kind(pod) {
                _ if claimed != uid => {
                    format!("node {node} UID mismatch: expected {claimed} got {uid}")
                }
                Some(kind) => format!("node {node:?} can not create pods that reference {kind}"),
                None => return Ok(()),
            }
        }
    };
    Err(request.forbidden(why))
}

fn referenced_kind(pod: &Value) -> Option<&'static str> {
    let volume = |source: &str| {
        list(pod, "spec.volumes")
            .iter()
            .any(|volume| volume[source].is_object())
    };
    [
        (
            "serviceaccounts",
            !text(pod, "spec.serviceAccountName").is_empty(),
        ),
        ("secrets", !references::secrets(pod).is_empty()),
        ("configmaps", !references::config_maps(pod).is_empty()),
        (
            "resourceclaims",
            !list(pod, "spec.resourceClaims").is_empty(),
        ),
        ("csidrivers (via CSI volumes)", volume("csi")),
        ("persistentvolumeclaims", volume("persistentVolumeClaim")),
        (
            "persistentvolumeclaims (via ephemeral volumes)",
            volume("ephemeral"),
        ),
    ]
    .into_iter()
    .find_map(|(kind, used)| used.then_some(kind))
}

fn own_node(request: &Request<'_>, node: &str, new: &Value) -> Verdict {
    let labels: Vec<&str> = changed_labels(request.old, new)
        .into_iter()
        .filter(|key| is_reserved(key))
        .collect();
    let changed = |path: &str| !request.is_create() && list(request.old, path) != list(new, path);
    Err(request.forbidden(match labels.join(", ").as_str() {
        _ if changed("spec.taints") => format!("node {node:?} is not allowed to modify taints"),
        _ if changed("metadata.ownerReferences") => {
            format!("node {node:?} is not allowed to modify ownerReferences")
        }
        "" => return Ok(()),
        labels if request.is_create() => {
            format!("node {node:?} is not allowed to set the following labels: {labels}")
        }
        labels => format!("is not allowed to modify labels: {labels}"),
    }))
}

fn changed_labels<'a>(old: &'a Value, new: &'a Value) -> BTreeSet<&'a str> {
    let path = "metadata.labels";
    let keys = [old, new]
        .into_iter()
        .filter_map(|object| map(object, path))
        .flat_map(|labels| labels.keys());
    keys.map(String::as_str)
        .filter(|key| at(old, path)[key] != at(new, path)[key])
        .collect()
}

fn is_reserved(label: &str) -> bool {
    let domain = format!(
        ".{}",
        label.split_once('/').map_or("", |(domain, _)| domain)
    );
    let under = |parents: [&str; 2]| parents.iter().any(|parent| domain.ends_with(parent));
    under([".kubernetes.io", ".k8s.io"])
        && !under([".kubelet.kubernetes.io", ".node.kubernetes.io"])
        && !KUBELET_LABELS.contains(&label)
}

/// The handler checks that the Pod has the given UID.
async fn token(request: &Request<'_>, node: &str, body: &Value) -> Verdict {
    let bound = at(body, "spec.boundObjectRef");
    if bound["apiVersion"] != "v1" || bound["kind"] != "Pod" || text(bound, "name").is_empty() {
        return Err(request.forbidden("node requested token not bound to a pod"));
    }
    if text(bound, "uid").is_empty() {
        return Err(request.forbidden("node requested token with a pod binding without a uid"));
    }
    let pod = get(request, &PODS, text(bound, "name")).await?;
    if text(&pod, "spec.nodeName") != node {
        return Err(
            request.forbidden("node requested token bound to a pod scheduled on a different node")
        );
    }
    Ok(())
}
