//! Holds back Pods whose claims are missing or being deleted.
//! (`pkg/scheduler/framework/plugins/volumebinding`, 1.37.)

use std::sync::Arc;

use kube_api::object::{self, list, text};
use serde_json::Value;

/// Why the Pod's claims make it unschedulable, if they do. `claim` looks one up by
/// `namespace/name`.
pub fn trouble(pod: &Value, claim: impl Fn(&str) -> Option<Arc<Value>>) -> Option<String> {
    let volumes = list(pod, "spec.volumes").iter();
    let mut names = volumes.map(|volume| text(volume, "persistentVolumeClaim.claimName"));
    names.find_map(|name| {
        if name.is_empty() {
            return None;
        }
        let what = format!("persistentvolumeclaim \"{name}\"");
        match claim(&format!("{}/{name}", object::namespace(pod))) {
            None => Some(format!("{what} not found")),
            Some(claim) if object::deleting(&claim) => Some(format!("{what} is being deleted")),
            Some(_) => None,
        }
    })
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
            (json!({}), None),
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
            assert_eq!(trouble(&pod, found).as_deref(), expected);
        }
    }
}
