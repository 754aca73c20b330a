//! Allocates a Pod CIDR to each node. (`pkg/controller/nodeipam`, 1.32.)

use std::net::Ipv4Addr;
use std::sync::Arc;

use kube_api::object::text;
use kube_api::resources;
use kube_client::Result;
use serde_json::json;

use super::Shared;

/// The cluster's Pod network and the size of a node's part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ClusterCidr {
    base: u32,
    count: u32,
    bits: u32,
}

impl ClusterCidr {
    /// Parses `--cluster-cidr`; `bits` is `--node-cidr-mask-size`.
    pub(crate) fn parse(cidr: &str, bits: i64) -> std::result::Result<ClusterCidr, String> {
        let invalid = || {
            format!(
                "invalid argument \"{cidr}\" for \"--cluster-cidr\" flag: invalid CIDR address: {cidr}"
            )
        };
        let network: ipnet::Ipv4Net = cidr.parse().map_err(|_| invalid())?;
        let length = u32::from(network.prefix_len());
        let bits = u32::try_from(bits).map_err(|_| invalid())?;
        if !(1..=30).contains(&length) || bits < length || bits > 30 || bits - length > 16 {
            return Err(format!(
                "--node-cidr-mask-size {bits} does not fit --cluster-cidr {cidr}"
            ));
        }
        Ok(ClusterCidr {
            base: network.network().into(),
            count: 1 << (bits - length),
            bits,
        })
    }

    fn subnet(self, index: u32) -> String {
        let address = Ipv4Addr::from(self.base + (index << (32 - self.bits)));
        format!("{address}/{}", self.bits)
    }
}

/// Starts the controller.
pub(crate) fn start(shared: &Arc<Shared>) {
    let Some(range) = shared.settings.cluster_cidr else {
        return;
    };
    let unassigned = |node: &serde_json::Value| text(node, "spec.podCIDR").is_empty();
    let sync =
        move |shared: Arc<Shared>, name: String| async move { assign(&shared, range, &name).await };
    shared.reconcile("node-ipam", &resources::NODES, unassigned, sync);
}

async fn assign(shared: &Shared, range: ClusterCidr, name: &str) -> Result<()> {
    let nodes = shared.store(&resources::NODES);
    nodes.synced().await;
    let Some(node) = nodes
        .get(name)
        .filter(|n| text(n, "spec.podCIDR").is_empty())
    else {
        return Ok(());
    };
    let all = nodes.all();
    let taken: Vec<&str> = all.iter().map(|n| text(n, "spec.podCIDR")).collect();
    let free = (0..range.count)
        .map(|i| range.subnet(i))
        .find(|subnet| !taken.contains(&subnet.as_str()));
    let Some(subnet) = free else {
        let events = shared.events.for_component("cidrAllocator");
        let node = nodes.resource.with_type_meta(&node);
        events.normal(
            &node,
            "CIDRNotAvailable",
            format!("Node {name} status is now: CIDRNotAvailable"),
        );
        return Ok(());
    };
    let patch = json!({"spec": {"podCIDR": subnet, "podCIDRs": [subnet]}});
    let written = shared
        .client
        .patch(&nodes.resource, "", name, "", &patch)
        .await?;
    nodes.observe(&written);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_get_consecutive_subnets() {
        let range = ClusterCidr::parse("10.244.0.0/16", 24).expect("a range");
        assert_eq!(
            (range.count, range.subnet(0), range.subnet(2)),
            (
                256,
                "10.244.0.0/24".to_string(),
                "10.244.2.0/24".to_string()
            )
        );
        assert!(ClusterCidr::parse("10.244.0.0", 24).is_err());
        assert!(ClusterCidr::parse("10.244.0.0/24", 16).is_err());
    }
}
