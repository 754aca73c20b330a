//! The plugin `calico`. It links a Pod as `ptp` does, and returns once calico-node has installed
//! the Pod's rules. Until then, the link's name makes the node drop its traffic.

use kube_api::object::{set, text};
use serde_json::{Value, json};

use super::{Call, address, ptp, variable};
use crate::{felix, policy::LINK_PREFIX};

pub(super) fn run(mut call: Call) -> Result<Value, String> {
    let link = format!("{LINK_PREFIX}{:.11}", call.container_id);
    // Connect first: the socket exists only when the rule that drops unknown Pods does.
    let connection = call.is_add.then(felix::connect).transpose()?;
    if text(&call.config, "ipam.subnet") == "usePodCidr" {
        // Releasing an address needs no particular subnet.
        let subnet = if call.is_add {
            felix::pod_cidr()?
        } else {
            "0.0.0.0/0".into()
        };
        set(&mut call.config, "ipam.subnet", subnet.into());
    }
    let result = ptp::run(&call, link)?;
    if let Some(connection) = connection {
        let pod = json!({
            "namespace": argument("K8S_POD_NAMESPACE")?,
            "name": argument("K8S_POD_NAME")?,
            "containerID": call.container_id,
            "address": address(&result),
        });
        felix::send_request(connection, &json!({ "add": pod }))?;
    }
    Ok(result)
}

fn argument(key: &str) -> Result<String, String> {
    let arguments = variable("CNI_ARGS")?;
    let value = arguments
        .split(';')
        .find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='));
    value
        .map(str::to_owned)
        .ok_or_else(|| format!("{key} is missing from CNI_ARGS"))
}
