//! The Node mode: a kubelet may read only what its own Pods need. The NodeRestriction admission
//! plugin limits what it may write.
//!
//! Source: `plugin/pkg/auth/authorizer/node` (1.37). That keeps a graph up to date; with a few
//! hundred Pods, walking the caches on demand is fast enough.

use std::sync::LazyLock;

use kube_api::object::{self, entries, text};
use kube_api::resources::{PERSISTENT_VOLUMES, PODS, VOLUME_ATTACHMENTS};
use kube_api::selector::FieldSelector;
use serde_json::Value;

use super::{Attributes, Decision, policy, rbac};
use crate::caches::Caches;
use crate::references;
use crate::user::User;

/// What every node may do. Edits to the stored role have no effect here.
static ROLE: LazyLock<Value> = LazyLock::new(|| policy::cluster_role("system:node"));

pub(crate) async fn authorize(caches: &Caches, user: &User, wanted: &Attributes) -> Decision {
    let node = match user.node() {
        None => return Decision::default(),
        Some("") => return Decision::no_opinion(format!("unknown node for user {:?}", user.name)),
        Some(node) => node,
    };
    match static_decision(node, wanted) {
        Some(decision) => decision,
        None if wanted.name.is_empty() => Decision::no_opinion("No Object name found"),
        None if is_related(caches, node, wanted).await => Decision::allow(),
        None => Decision::no_opinion(format!(
            "no relationship found between node '{node}' and this object"
        )),
    }
}

/// The decision; `None` if it depends on whether the object is related to the node.
fn static_decision(node: &str, wanted: &Attributes) -> Option<Decision> {
    let (verb, sub, name) = (
        wanted.verb.as_str(),
        wanted.subresource.as_str(),
        wanted.name.as_str(),
    );
    let single = matches!(verb, "get" | "create" | "update" | "patch" | "delete");
    let foreign = verb != "create" && name != node;
    let reason = match (wanted.group.as_str(), wanted.resource.as_str()) {
        ("", "secrets" | "configmaps") => match sub {
            _ if !wanted.is_read() => "can only read resources of this type",
            "" if wanted.namespace.is_empty() => "can only read namespaced object of this type",
            "" => return None,
            _ => "cannot read subresource",
        },
        ("", "persistentvolumeclaims") if sub == "status" => match verb {
            "update" | "patch" => return None,
            _ => "can only get/update/patch this type",
        },
        ("", "persistentvolumeclaims" | "persistentvolumes")
        | ("storage.k8s.io", "volumeattachments") => match (verb, sub) {
            ("get", "") => return None,
            ("get", _) => "cannot get subresource",
            _ => "can only get individual resources of this type",
        },
        ("", "serviceaccounts") => match (verb, sub) {
            ("get", "") => return None,
            _ if verb != "create" || name.is_empty() => {
                "can only create tokens for individual service accounts"
            }
            (_, "token") => return None,
            _ => "can only create token subresource of serviceaccount",
        },
        ("coordination.k8s.io", "leases") => match wanted.namespace.as_str() {
            _ if !single => "can only get, create, update, patch, or delete a node lease",
            "kube-node-lease" if !foreign => return Some(Decision::allow()),
            "kube-node-lease" => {
                "can only access node lease with the same name as the requesting node"
            }
            _ => "can only access leases in the \"kube-node-lease\" system namespace",
        },
        ("storage.k8s.io", "csinodes") => match sub {
            "" if !single => "can only get, create, update, patch, or delete a CSINode",
            "" if foreign => "can only access CSINode with the same name as the requesting node",
            "" => return Some(Decision::allow()),
            _ => "cannot authorize CSINode subresources",
        },
        ("", "nodes" | "pods") if sub.is_empty() && wanted.is_read() => {
            return decide_own_read(node, wanted);
        }
        _ if rbac::allows(&ROLE, wanted) => return Some(Decision::allow()),
        _ => "",
    };
    Some(Decision::no_opinion(reason))
}

/// Like [`static_decision`], for reading Nodes and Pods.
fn decide_own_read(node: &str, wanted: &Attributes) -> Option<Decision> {
    let selector = FieldSelector::parse(&wanted.field_selector);
    let selected =
        selector.is_ok_and(|selector| selector.required_value("spec.nodeName") == Some(node));
    Some(match (wanted.resource.as_str(), wanted.name.as_str()) {
        ("nodes", name) if name == node => Decision::allow(),
        ("nodes", "") => Decision::no_opinion(format!(
            "node '{node}' cannot read all nodes, only its own Node object"
        )),
        ("nodes", name) => Decision::no_opinion(format!(
            "node '{node}' cannot read '{name}', only its own Node object"
        )),
        _ if wanted.verb == "get" => return None,
        _ if selected => Decision::allow(),
        (_, "") => {
            Decision::no_opinion("can only list/watch pods with spec.nodeName field selector")
        }
        _ => return None,
    })
}

/// Whether the object can be reached from the node: through its Pods, their claims and volumes.
async fn is_related(caches: &Caches, node: &str, wanted: &Attributes) -> bool {
    let (resource, name) = (wanted.resource.as_str(), wanted.name.as_str());
    if let Some(kind) = [&PODS, &VOLUME_ATTACHMENTS]
        .into_iter()
        .find(|kind| kind.plural == resource)
    {
        let found = caches.find(kind, &wanted.namespace, name).await;
        return found.is_some_and(|found| text(&found, "spec.nodeName") == node);
    }
    let all = caches.synced(&PODS).await.list_cached("").items;
    // Pods are parsed only until one matches.
    let any_pod = |namespace: &str, refers: &dyn Fn(&Value) -> bool| {
        all.iter()
            .filter(|pod| pod.node() == node && pod.namespace() == namespace)
            .map(|pod| pod.value())
            // A node creates mirror Pods itself, so their references grant nothing.
            .any(|pod| !references::is_mirror(&pod) && refers(&pod))
    };
    let claimed = |namespace: &str, claim: &str| {
        any_pod(namespace, &|pod| {
            kube_api::volumes::claim_names(pod).any(|own| own == claim)
        })
    };
    let local = |refers: &dyn Fn(&Value) -> bool| any_pod(&wanted.namespace, refers);
    match resource {
        "configmaps" => return local(&|pod| references::config_maps(pod).contains(&name)),
        "serviceaccounts" => return local(&|pod| text(pod, "spec.serviceAccountName") == name),
        "persistentvolumeclaims" => return claimed(&wanted.namespace, name),
        "secrets" if local(&|pod| references::secrets(pod).contains(&name)) => return true,
        _ => {}
    }
    let volumes = caches
        .list(&PERSISTENT_VOLUMES, "")
        .await
        .unwrap_or_default();
    volumes.iter().any(|volume| {
        let is_wanted = match resource {
            "secrets" => needs_secret(volume, &wanted.namespace, name),
            _ => object::name(volume) == name,
        };
        let claim = object::at(volume, "spec.claimRef");
        is_wanted && claimed(text(claim, "namespace"), text(claim, "name"))
    })
}

/// Whether a kubelet needs this Secret to mount the PersistentVolume.
fn needs_secret(volume: &Value, namespace: &str, name: &str) -> bool {
    let fields = [
        "secretRef",
        "nodePublishSecretRef",
        "nodeStageSecretRef",
        "nodeExpandSecretRef",
    ];
    let default = text(volume, "spec.claimRef.namespace");
    entries(volume, "spec")
        .flat_map(|(_, source)| fields.map(|field| &source[field]))
        .any(|secret| {
            secret["name"] == name && secret["namespace"].as_str().unwrap_or(default) == namespace
        })
}
