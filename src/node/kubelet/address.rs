//! Finds the node's address when `--node-ip` doesn't give it.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs as _, UdpSocket};

/// An address of this machine that `node` resolves to, or else that of the default route.
pub(crate) fn detect(node: &str) -> Ipv4Addr {
    let is_own = |ip: &Ipv4Addr| {
        let is_special = ip.is_loopback() || ip.is_link_local() || ip.is_multicast();
        !is_special && !ip.is_unspecified() && UdpSocket::bind((*ip, 0)).is_ok()
    };
    let resolved = (node, 0).to_socket_addrs().into_iter().flatten();
    let found = resolved.filter_map(v4).find(is_own).or_else(default_source);
    found.unwrap_or_else(|| {
        let why = format!(
            "can't get ip address of node {node}. error: no default routes found in \
             \"/proc/net/route\" or \"/proc/net/ipv6_route\""
        );
        let fields = [("err", why.as_str()), ("node", node)];
        component::log::error_s(
            "kubelet_node_status.go",
            "Failed to set some node status fields",
            &fields,
        );
        Ipv4Addr::LOCALHOST
    })
}

/// Connecting a UDP socket chooses a route, and sends nothing.
fn default_source() -> Option<Ipv4Addr> {
    /// Reserved for documentation, so only the default route leads there.
    const ELSEWHERE: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 1);
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((ELSEWHERE, 9)).ok()?;
    v4(socket.local_addr().ok()?)
}

fn v4(address: SocketAddr) -> Option<Ipv4Addr> {
    match address.ip() {
        IpAddr::V4(ip) => Some(ip),
        IpAddr::V6(_) => None,
    }
}
