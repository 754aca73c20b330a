//! Holds back Pods whose claims are missing, unbound or being deleted.
//! (`pkg/scheduler/framework/plugins/volumebinding`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, list, text};
use serde_json::Value;

const UNBOUND: &str = "pod has unbound immediate PersistentVolumeClaims";

/// Why the Pod's claims make it unschedulable, if they do. `claim` looks one up by
/// `namespace/name`, and `class` looks up a StorageClass.
pub fn trouble(
    pod: &Value,
    claim: impl Fn(&str) -> Option<Arc<Value>>,
    class: impl Fn(&str) -> Option<Arc<Value>>,
) -> Option<String> {
    let waits_for_pod = |claim: &Value| {
        text(claim, "spec.volumeName").is_empty()
            && class(text(claim, "spec.storageClassName"))
                .is_some_and(|class| class["volumeBindingMode"] == "WaitForFirstConsumer")
    };
    let volumes = list(pod, "spec.volumes").iter();
    let names = volumes.map(|volume| text(volume, "persistentVolumeClaim.claimName"));
    let mut unbound = false;
    for name in names.filter(|name| !name.is_empty()) {
        let what = format!("persistentvolumeclaim \"{name}\"");
        let Some(claim) = claim(&format!("{}/{name}", object::namespace(pod))) else {
            return Some(format!("{what} not found"));
        };
        if object::deleting(&claim) {
            return Some(format!("{what} is being deleted"));
        }
        unbound |= !is_bound(&claim) && !waits_for_pod(&claim);
    }
    unbound.then(|| UNBOUND.to_owned())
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
            (Value::Null, Some("persistentvolumeclaim \"c\" not found")),
        ] {
            let found = |key: &str| {
                assert_eq!(key, "a/c");
                claim.is_object().then(|| Arc::new(claim.clone()))
            };
            let late = Arc::new(json!({"volumeBindingMode": "WaitForFirstConsumer"}));
            let class = |name: &str| (name == "late").then(|| Arc::clone(&late));
            assert_eq!(trouble(&pod, found, class).as_deref(), expected);
        }
    }
}
