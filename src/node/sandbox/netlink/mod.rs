//! A minimal rtnetlink(7) client for bridges, veth pairs, addresses and routes. It is synchronous
//! and spawns no threads, because its callers still have to fork.

pub mod transport;

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd as _, BorrowedFd};

use ipnet::Ipv4Net;
use libc::{
    IFA_ADDRESS, IFA_LOCAL, IFLA_ADDRESS, IFLA_IFNAME, IFLA_INFO_DATA, IFLA_INFO_KIND,
    IFLA_LINKINFO, IFLA_MASTER, IFLA_NET_NS_FD, IFLA_NET_NS_PID, RTA_DST, RTA_GATEWAY, RTA_OIF,
    RTM_DELADDR, RTM_DELLINK, RTM_DELROUTE, RTM_NEWADDR, RTM_NEWLINK, RTM_NEWROUTE,
};
use nix::sys::socket::SockProtocol;

use transport::{Messages, Socket};

const VETH_INFO_PEER: u16 = 1;
/// The flags of a request that fails if its object exists.
const CREATE: i32 = libc::NLM_F_CREATE | libc::NLM_F_EXCL;

/// A `struct ifinfomsg`. Index 0 means unspecified.
fn link(index: u32, up: bool) -> Vec<u8> {
    let flags = if up { libc::IFF_UP as u32 } else { 0 };
    [0, index, flags, flags].map(u32::to_ne_bytes).concat()
}

/// A `struct ifaddrmsg` with its attributes.
fn address(name: &str, address: Ipv4Addr, prefix: u8) -> io::Result<Vec<u8>> {
    // Family, prefix, flags and scope, then the link.
    let head = [
        [libc::AF_INET as u8, prefix, 0, 0],
        index_of(name)?.to_ne_bytes(),
    ];
    let mut out = Messages(head.concat());
    out.bytes(IFA_LOCAL, &address.octets());
    out.bytes(IFA_ADDRESS, &address.octets());
    Ok(out.0)
}

/// A `struct rtmsg` for the main table, with its attributes.
fn route(destination: Ipv4Addr, prefix: u8, gateway: Option<Ipv4Addr>) -> Messages {
    let scope = gateway.map_or(libc::RT_SCOPE_LINK, |_| libc::RT_SCOPE_UNIVERSE);
    // Family, lengths and tos; table, protocol, scope and type; flags.
    let head = [
        [libc::AF_INET as u8, prefix, 0, 0],
        [
            libc::RT_TABLE_MAIN,
            libc::RTPROT_BOOT,
            scope,
            libc::RTN_UNICAST,
        ],
        [0; 4],
    ];
    let mut out = Messages(head.concat());
    out.bytes(RTA_DST, &destination.octets());
    if let Some(gateway) = gateway {
        out.bytes(RTA_GATEWAY, &gateway.octets());
    }
    out
}

/// A link to create, to which more attributes can be added.
fn new_link(name: &str, up: bool) -> Messages {
    let mut out = Messages(link(0, up));
    out.text(IFLA_IFNAME, name);
    out
}

/// A socket tied to the network namespace in which it was opened.
pub(crate) struct Netlink(Socket);

impl Netlink {
    pub(crate) fn open() -> io::Result<Self> {
        Ok(Self(Socket::open(SockProtocol::NetlinkRoute)?))
    }

    fn request(&self, kind: u16, flags: i32, payload: &[u8]) -> io::Result<()> {
        let mut request = Messages::default();
        request.message(kind, flags, payload, &|_| {});
        Ok(self.0.request(&request, 0).map(drop)?)
    }

    /// Creates a bridge, initially down. Without a MAC address of its own, it would take the lowest of
    /// its ports', and change it when ports come and go.
    pub(crate) fn add_bridge(&self, name: &str, address: [u8; 6]) -> io::Result<()> {
        let mut bridge = new_link(name, false);
        bridge.bytes(IFLA_ADDRESS, &address);
        bridge.nest(IFLA_LINKINFO, &|info| info.text(IFLA_INFO_KIND, "bridge"));
        self.request(RTM_NEWLINK, CREATE, &bridge.0)
    }

    /// Creates a veth pair. `name` is attached to `bridge` and up; `peer` is in the network
    /// namespace of `peer_pid`, with the given MAC address.
    pub(crate) fn add_veth(
        &self,
        name: &str,
        bridge: &str,
        peer: &str,
        peer_pid: i32,
        peer_address: [u8; 6],
    ) -> io::Result<()> {
        let (mut own, mut peer) = (new_link(name, true), new_link(peer, false));
        own.bytes(IFLA_MASTER, &index_of(bridge)?.to_ne_bytes());
        peer.bytes(IFLA_ADDRESS, &peer_address);
        peer.bytes(IFLA_NET_NS_PID, &peer_pid.to_ne_bytes());
        self.add_pair(own, &peer)
    }

    /// Creates a veth pair without a bridge, initially down. `peer` is in `namespace`.
    pub(crate) fn add_routed_veth(
        &self,
        name: &str,
        peer: &str,
        namespace: BorrowedFd<'_>,
    ) -> io::Result<()> {
        let mut peer = new_link(peer, false);
        peer.bytes(IFLA_NET_NS_FD, &namespace.as_raw_fd().to_ne_bytes());
        self.add_pair(new_link(name, false), &peer)
    }

    fn add_pair(&self, mut own: Messages, peer: &Messages) -> io::Result<()> {
        own.nest(IFLA_LINKINFO, &|info| {
            info.text(IFLA_INFO_KIND, "veth");
            info.nest(IFLA_INFO_DATA, &|data| data.bytes(VETH_INFO_PEER, &peer.0));
        });
        self.request(RTM_NEWLINK, CREATE, &own.0)
    }

    /// Removes a link; its peer goes with it.
    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        self.request(RTM_DELLINK, 0, &link(index_of(name)?, false))
    }

    /// Brings a link up.
    pub(crate) fn up(&self, name: &str) -> io::Result<()> {
        self.request(RTM_NEWLINK, 0, &link(index_of(name)?, true))
    }

    /// Gives a link an address.
    pub(crate) fn add_address(&self, name: &str, ip: Ipv4Addr, prefix: u8) -> io::Result<()> {
        self.request(RTM_NEWADDR, CREATE, &address(name, ip, prefix)?)
    }

    /// Routes a network via `gateway`, replacing any route to it.
    pub(crate) fn replace_route(
        &self,
        to: Ipv4Addr,
        prefix: u8,
        gateway: Ipv4Addr,
    ) -> io::Result<()> {
        let flags = libc::NLM_F_CREATE | libc::NLM_F_REPLACE;
        self.request(RTM_NEWROUTE, flags, &route(to, prefix, Some(gateway)).0)
    }

    /// Adds a default route via `gateway`.
    pub(crate) fn add_default_route(&self, name: &str, gateway: Ipv4Addr) -> io::Result<()> {
        self.add_route(name, Ipv4Addr::UNSPECIFIED, 0, Some(gateway))
    }

    /// Adds a route. Without a gateway, the destination is directly on the link.
    pub(crate) fn add_route(
        &self,
        name: &str,
        destination: Ipv4Addr,
        prefix: u8,
        gateway: Option<Ipv4Addr>,
    ) -> io::Result<()> {
        let mut route = route(destination, prefix, gateway);
        route.bytes(RTA_OIF, &index_of(name)?.to_ne_bytes());
        self.request(RTM_NEWROUTE, CREATE, &route.0)
    }
}

/// The MAC address that goes with `ip`. It stays the same across reboots, because other nodes cache it.
pub(crate) fn mac_address(ip: Ipv4Addr) -> [u8; 6] {
    let [a, b, c, d] = ip.octets();
    [0x02, 0x42, a, b, c, d]
}

/// Routes a network via `gateway` in the caller's network namespace, replacing any route to it.
pub fn replace_route(network: Ipv4Net, gateway: Ipv4Addr) -> io::Result<()> {
    Netlink::open()?.replace_route(network.network(), network.prefix_len(), gateway)
}

/// Undoes [`replace_route`]. Fails if there is no such route.
pub fn delete_route(network: Ipv4Net, gateway: Ipv4Addr) -> io::Result<()> {
    let route = route(network.network(), network.prefix_len(), Some(gateway));
    Netlink::open()?.request(RTM_DELROUTE, 0, &route.0)
}

/// Adds a /32 address to a link in the caller's network namespace.
pub fn add_host_address(link: &str, ip: Ipv4Addr) -> io::Result<()> {
    Netlink::open()?.add_address(link, ip, 32)
}

/// Undoes [`add_host_address`].
pub fn remove_host_address(link: &str, ip: Ipv4Addr) -> io::Result<()> {
    Netlink::open()?.request(RTM_DELADDR, 0, &address(link, ip, 32)?)
}

/// The index of a link in the network namespace of the caller.
fn index_of(name: &str) -> io::Result<u32> {
    Ok(nix::net::if_::if_nametoindex(name)?)
}

/// Makes closed connections in this network namespace give up on an unreachable peer after
/// about 1.5 s instead of 100 s. Each one keeps the namespace alive, and when a lab ends, the
/// links may disappear before the processes do. Does nothing where `/proc/sys` is read-only.
pub(crate) fn limit_orphaned_connections() {
    let _ = std::fs::write("/proc/sys/net/ipv4/tcp_orphan_retries", "2");
}
