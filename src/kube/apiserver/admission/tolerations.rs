//! DefaultTolerationSeconds and ExtendedResourceToleration.

use kube_api::object::{list, text};
use serde_json::{Value, json};

use super::{Request, Verdict, append_unique};

/// Lets a Pod stay for a while on a node that is not ready or unreachable.
pub(crate) async fn defaults(request: &Request<'_>, pod: &mut Value) -> Verdict {
    let settings = &request.app.admission;
    for (key, seconds) in [
        ("node.kubernetes.io/not-ready", settings.not_ready_seconds),
        (
            "node.kubernetes.io/unreachable",
            settings.unreachable_seconds,
        ),
    ] {
        let covers = |own: &Value| {
            ["", key].contains(&text(own, "key")) && matches!(text(own, "effect"), "" | "NoExecute")
        };
        if !list(pod, "spec.tolerations").iter().any(covers) {
            let toleration = json!({"key": key, "operator": "Exists", "effect": "NoExecute",
                "tolerationSeconds": seconds});
            append_unique(pod, "spec.tolerations", toleration);
        }
    }
    Ok(())
}

/// Tolerates the taints that are named after the extended resources that a Pod requests.
pub(crate) async fn extended_resources(pod: &mut Value) -> Verdict {
    for name in kube_api::pod_resources::requests(pod)
        .keys()
        .filter(|name| kube_api::quota::is_extended(name))
    {
        append_unique(
            pod,
            "spec.tolerations",
            json!({"key": name, "operator": "Exists", "effect": "NoSchedule"}),
        );
    }
    Ok(())
}
