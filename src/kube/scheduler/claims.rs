//! Holds back Pods whose claims are missing, unbound or being deleted, and finds their volumes.
//! (`pkg/scheduler/framework/plugins/volumebinding`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, list, strings, text};
use kube_api::volumes::{
    best_match, check_owner, claim_name, claim_names, is_reserved, is_usable_on, reserve,
    waits_for_pod,
};
use kube_client::{Node, Pod};
use serde_json::Value;

const UNBOUND: &str = "pod has unbound immediate PersistentVolumeClaims";

/// Why a Pod can't have its volumes on a node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum VolumeConflict {
    NodeAffinity,
    NoVolume,
    Lost,
    InUse,
}

impl VolumeConflict {
    pub fn message(self) -> &'static str {
        match self {
            Self::NodeAffinity => "node(s) didn't match PersistentVolume's node affinity",
            Self::NoVolume => "node(s) didn't find available persistent volumes to bind",
            Self::Lost => {
                "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
            }
            Self::InUse => {
                "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod \
                 access mode already in-use by another pod"
            }
        }
    }
}

/// The Pod's claims, or why they make it unschedulable on any node. `claim` looks one up by
/// `namespace/name`, and `class` looks up a StorageClass.
pub fn for_pod(
    pod: Pod<'_>,
    claim: impl Fn(&str) -> Option<Arc<Value>>,
    class: impl Fn(&str) -> Option<Arc<Value>>,
) -> Result<Vec<Arc<Value>>, String> {
    let mut claims = Vec::new();
    for volume in list(pod.json(), "spec.volumes") {
        let Some(name) = claim_name(pod.json(), volume) else {
            continue;
        };
        let (what, is_ephemeral) = (
            format!("persistentvolumeclaim \"{name}\""),
            volume["ephemeral"].is_object(),
        );
        let Some(claim) = claim(&format!("{}/{name}", pod.namespace())) else {
            return Err(match is_ephemeral {
                true => format!("waiting for ephemeral volume controller to create the {what}"),
                false => format!("{what} not found"),
            });
        };
        if text(&claim, "status.phase") == "Lost" {
            let volume = text(&claim, "spec.volumeName");
            return Err(format!(
                "{what} bound to non-existent persistentvolume {volume:?}"
            ));
        }
        if object::is_deleting(&claim) {
            return Err(format!("{what} is being deleted"));
        }
        if is_ephemeral {
            check_owner(pod.json(), &claim)?;
        }
        if !claims.contains(&claim) {
            claims.push(claim);
        }
    }
    let is_usable = |claim: &Arc<Value>| {
        is_bound(claim)
            || waits_for_pod(
                claim,
                class(text(claim, "spec.storageClassName")).as_deref(),
            )
    };
    match claims.iter().all(is_usable) {
        true => Ok(claims),
        false => Err(UNBOUND.to_owned()),
    }
}

/// Whether `other` uses one of these claims that allows only one Pod.
pub fn is_taken_by(claims: &[Arc<Value>], other: Pod<'_>) -> bool {
    claims.iter().any(|claim| {
        strings(claim, "spec.accessModes").any(|mode| mode == "ReadWriteOncePod")
            && other.namespace() == object::namespace(claim)
            && claim_names(other.json()).any(|name| name == object::name(claim))
    })
}

/// The volumes to update so that each of a Pod's claims has one on the node, or why that can't be.
pub fn reservations(
    claims: &[Arc<Value>],
    volumes: &[Arc<Value>],
    node: Node<'_>,
) -> Result<Vec<Value>, VolumeConflict> {
    let mut free = volumes.to_vec();
    free.retain(|volume| is_reserved(volume) || is_usable_on(volume, node.json()));
    let mut updates = Vec::new();
    for claim in claims {
        if is_bound(claim) {
            let name = text(claim, "spec.volumeName");
            let volume = volumes.iter().find(|volume| object::name(volume) == name);
            if !is_usable_on(volume.ok_or(VolumeConflict::Lost)?, node.json()) {
                return Err(VolumeConflict::NodeAffinity);
            }
            continue;
        }
        let volume = best_match(claim, &free).filter(|volume| is_usable_on(volume, node.json()));
        let volume = volume.ok_or(VolumeConflict::NoVolume)?;
        free.retain(|other| !Arc::ptr_eq(other, &volume));
        if !is_reserved(&volume) {
            updates.push(reserve(&volume, claim));
        }
    }
    Ok(updates)
}

/// Whether the volume controller has finished binding the claim.
pub fn is_bound(claim: &Value) -> bool {
    text(claim, "status.phase") == "Bound"
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_pod_waits_for_its_claims() {
        let pod = json!({"metadata": {"namespace": "a"}, "spec": {"volumes": [{"name": "v"},
            {"name": "w", "persistentVolumeClaim": {"claimName": "c"}}]}});
        for (claim, expected) in [
            (json!({"status": {"phase": "Bound"}}), None),
            (json!({}), Some(UNBOUND)),
            (json!({"spec": {"storageClassName": "late"}}), None),
            (
                json!({"spec": {"storageClassName": "late", "volumeName": "v"}}),
                Some(UNBOUND),
            ),
            (
                json!({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}),
                Some("persistentvolumeclaim \"c\" is being deleted"),
            ),
            (
                json!({"spec": {"volumeName": "v"}, "status": {"phase": "Lost"}}),
                Some("persistentvolumeclaim \"c\" bound to non-existent persistentvolume \"v\""),
            ),
            (Value::Null, Some("persistentvolumeclaim \"c\" not found")),
        ] {
            let found = |key: &str| {
                assert_eq!(key, "a/c");
                claim.is_object().then(|| Arc::new(claim.clone()))
            };
            let late = Arc::new(json!({"volumeBindingMode": "WaitForFirstConsumer"}));
            let class = |name: &str| (name == "late").then(|| Arc::clone(&late));
            assert_eq!(for_pod(Pod(&pod), found, class).err().as_deref(), expected);
        }
    }

    #[test]
    fn claims_get_volumes_on_the_node() {
        let volume = |name: &str, node: &str, owner: Option<&str>| {
            let term = json!({"matchFields": [{"operator": "In", "values": [node]}]});
            Arc::new(json!({"metadata": {"name": name}, "spec": {
                "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
                "claimRef": owner.map(|name| json!({"name": name}))}}))
        };
        let volumes = [
            volume("a1", "a", None),
            volume("b1", "b", None),
            volume("b2", "b", None),
            volume("b3", "b", Some("owner")),
        ];
        let claim = |name: &str| {
            Arc::new(match name.strip_prefix("bound:") {
                Some(volume) => {
                    json!({"spec": {"volumeName": volume}, "status": {"phase": "Bound"}})
                }
                None => json!({"metadata": {"name": name}}),
            })
        };
        for (claims, node, expected) in [
            ("x", "a", Ok("a1")),
            ("x y", "b", Ok("b1 b2")),
            ("x y", "a", Err(VolumeConflict::NoVolume)),
            ("owner", "b", Ok("")),
            ("owner", "a", Err(VolumeConflict::NoVolume)),
            ("bound:b3", "b", Ok("")),
            ("bound:b3", "a", Err(VolumeConflict::NodeAffinity)),
            ("bound:gone", "a", Err(VolumeConflict::Lost)),
        ] {
            let all: Vec<_> = claims.split(' ').map(claim).collect();
            let names = reservations(&all, &volumes, Node(&json!({"metadata": {"name": node}})))
                .map(|updates| {
                    updates
                        .iter()
                        .map(object::name)
                        .collect::<Vec<_>>()
                        .join(" ")
                });
            assert_eq!(names, expected.map(String::from), "{claims} on {node}");
        }
    }
}
