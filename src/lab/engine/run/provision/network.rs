//! The Pod network of Kubernetes machines, and the load balancer in front of the API servers.

use std::net::Ipv4Addr;

use lab_format::model::{Cluster, Network};
use sandbox::{Balancer, File, NodeSpec, SandboxSpec, Subnet};

/// The Pod CIDR that a kubelet registers its node with, if the file exists.
pub const POD_CIDR_FILE: &str = "/var/lib/kubedrill/pod-cidr";

/// The name of the load balancer.
pub(crate) const BALANCER: &str = "cluster-endpoint";
/// The last octet of the load balancer's address.
const BALANCER_HOST: u32 = 100;
const API_PORT: u16 = 6443;

/// Puts a load balancer in front of `servers`, and its name into every `/etc/hosts`.
pub(crate) fn add_balancer(sandbox: &mut SandboxSpec, servers: Vec<Ipv4Addr>) {
    let address = sandbox.subnet.host(BALANCER_HOST);
    for node in &mut sandbox.nodes {
        node.hosts.push((address, vec![BALANCER.into()]));
    }
    sandbox.balancer = Some(Balancer {
        name: BALANCER.into(),
        address,
        port: API_PORT,
        servers,
    });
}

/// The Pod CIDR of the node with this index: what it would get if the nodes joined in order.
fn pod_subnet(index: u8) -> Subnet {
    Subnet {
        address: Ipv4Addr::new(10, 244, index, 0),
        prefix: 24,
    }
}

/// Plans the Pod CIDRs of the nodes that have joined. With `ptp`, all machines get one, a network
/// configuration and routes to the others' Pods, so that those work that join later.
pub(crate) fn install(machines: &mut [NodeSpec], cluster: Cluster) {
    let joined = cluster.joined_nodes();
    let is_static = cluster.network == Network::Ptp;
    let mut planned: Vec<&mut NodeSpec> = (machines.iter_mut())
        .filter(|node| is_static || joined.contains(&node.name))
        .collect();
    let routes: Vec<_> = (planned.iter().zip(0..))
        .map(|(node, index)| (pod_subnet(index), node.address))
        .collect();
    for (node, (subnet, _)) in planned.iter_mut().zip(&routes) {
        node.files
            .push(File::new(POD_CIDR_FILE, format!("{subnet}\n")));
        if is_static {
            let config = include_str!("ptp.conflist").replace("@SUBNET@", &subnet.to_string());
            node.files
                .push(File::new("/etc/cni/net.d/10-ptp.conflist", config));
            node.routes.clone_from(&routes);
        }
    }
}
