//! The plugin `ptp`: a routed veth pair for each Pod.

use kube_api::object::text;
use sandbox::container::PodLink;
use serde_json::{Value, json};

use super::{Call, address, delegate, variable};

/// `link` is the name of the node's end.
pub(super) fn run(call: &Call, link: String) -> Result<Value, String> {
    let link = PodLink(link);
    let ipam = || delegate(text(&call.config, "ipam.type"), &call.config);
    if !call.is_add {
        link.remove().map_err(|error| error.to_string())?;
        return ipam();
    }
    let netns = variable("CNI_NETNS")?;
    let lease = ipam()?;
    let (address, gateway) = address(&lease)
        .zip(text(&lease["ips"][0], "gateway").parse().ok())
        .ok_or("IPAM plugin returned missing IP config")?;
    link.create(netns.as_ref(), &call.interface, address, gateway)
        .map_err(|error| error.to_string())?;
    Ok(json!({
        "cniVersion": call.config["cniVersion"],
        "interfaces": [{"name": link.0}, {"name": call.interface, "sandbox": netns}],
        "ips": [{"version": "4", "interface": 1, "address": format!("{address}/32"), "gateway": gateway}],
        "routes": [{"dst": "0.0.0.0/0"}],
    }))
}
