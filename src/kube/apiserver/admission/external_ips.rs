//! DenyServiceExternalIPs: Services may keep their external IPs, but not get new ones.

use kube_api::object::list;
use serde_json::Value;

use super::{Request, Verdict};

pub(crate) async fn validate(request: &Request<'_>, service: &Value) -> Verdict {
    let before = list(request.old, "spec.externalIPs");
    if list(service, "spec.externalIPs")
        .iter()
        .any(|ip| !before.contains(ip))
    {
        return Err(request.forbidden("Use of external IPs is denied by admission control"));
    }
    Ok(())
}
