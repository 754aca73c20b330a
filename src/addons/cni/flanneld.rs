//! `flanneld`: routes between the nodes' Pod CIDRs, as with Flannel's `host-gw` backend.

use std::{ffi::OsString, fs, process::ExitCode};

use ipnet::{IpAdd as _, Ipv4Net};
use kube_api::object::text;
use network::nft::{Installer, Table};
use serde_json::Value;

use crate::agent::{self, Agent};

/// Tells the CNI plugin this node's subnet.
pub(crate) const SUBNET_FILE: &str = "/run/flannel/subnet.env";
const CONFIG_FILE: &str = "/etc/kube-flannel/net-conf.json";

/// The `flanneld` program.
pub fn run_flanneld(args: Vec<OsString>) -> ExitCode {
    agent::run(Box::pin(serve(args)))
}

async fn serve(args: Vec<OsString>) -> Result<(), String> {
    let masquerades = parse_flags(&args[1..])?;
    let network = read_network().map_err(|why| format!("Failed to create SubnetManager: {why}"))?;
    let no_lease = |why| format!("Error registering network: failed to acquire lease: {why}");
    let agent = Agent::start("flanneld", "NODE_NAME")
        .await
        .map_err(no_lease)?;
    let subnet = agent.pod_cidr;
    if !network.contains(&subnet) {
        return Err(no_lease(format!(
            "subnet \"{network}\" specified in the flannel net config doesn't contain \"{subnet}\" PodCIDR of the {:?} node",
            agent.node
        )));
    }
    let table = || Table {
        name: "flannel-ipv4",
        chains: Vec::from_iter(masquerades.then(|| agent.masquerade(&[network]))),
        ..Table::default()
    };
    let no_rules = |error| format!("Failed to setup masq rules, {}", go::errno(&error));
    let mut installer = Installer::new().map_err(no_rules)?;
    installer.apply(table()).map_err(no_rules)?;
    let variables = format!(
        "FLANNEL_NETWORK={network}\nFLANNEL_SUBNET={}/{}\nFLANNEL_MTU=1500\nFLANNEL_IPMASQ={masquerades}\n",
        subnet.network().saturating_add(1),
        subnet.prefix_len()
    );
    let temporary = format!("{SUBNET_FILE}.tmp");
    fs::write(&temporary, variables)
        .and_then(|()| fs::rename(&temporary, SUBNET_FILE))
        .map_err(|error| format!("Failed to write subnet file: {}", go::errno(&error)))?;
    component::log::info("main.go", &format!("Wrote subnet file to {SUBNET_FILE}"));
    component::log::info("main.go", "Running backend.");
    loop {
        tokio::time::sleep(Installer::RESYNC_PERIOD).await;
        installer.apply(table()).map_err(no_rules)?;
    }
}

/// Returns whether to masquerade.
fn parse_flags(args: &[OsString]) -> Result<bool, String> {
    let (mut masquerades, mut uses_api) = (false, false);
    for arg in args {
        let arg = arg.to_string_lossy();
        let flag = arg.trim_start_matches('-');
        match flag.split_once('=').unwrap_or((flag, "true")) {
            ("ip-masq", value @ ("true" | "false")) => masquerades = value == "true",
            ("kube-subnet-mgr", "true") => uses_api = true,
            ("iface", "eth0") | ("v", _) => {}
            ("iface", _) if flag != "iface" => {
                return Err("Failed to find interface to use that matches the interfaces and/or regexes provided".into());
            }
            _ => return Err(format!("kubedrill's flanneld does not support {arg}")),
        }
    }
    uses_api
        .then_some(masquerades)
        .ok_or_else(|| "kubedrill's flanneld requires --kube-subnet-mgr".into())
}

fn read_network() -> Result<Ipv4Net, String> {
    let bytes = fs::read(CONFIG_FILE).map_err(|error| {
        format!(
            "failed to read net conf: open {CONFIG_FILE}: {}",
            go::errno(&error)
        )
    })?;
    let config: Value = serde_json::from_slice(&bytes)
        .map_err(|error| format!("error parsing subnet config: {error}"))?;
    match text(&config, "Backend.Type") {
        "host-gw" => {}
        "vxlan" => component::log::warning(
            "vxlan.go",
            "kubedrill routes between nodes directly, without a VXLAN device",
        ),
        other => {
            return Err(format!(
                "kubedrill's flanneld does not support the backend {other:?}"
            ));
        }
    }
    let cidr = text(&config, "Network");
    network::nft::parse_cidr(cidr)
        .ok_or_else(|| format!("error parsing subnet config: invalid CIDR address: {cidr}"))
}
