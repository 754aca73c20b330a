//! A minimal rtnetlink(7) client for bridges, veth pairs, addresses and routes. It is synchronous
//! and spawns no threads, because its callers still have to fork.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};

use nix::sys::socket::{
    AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, bind, recv, send,
    socket,
};

use crate::spec::Subnet;

const NLMSG_ERROR: u16 = 2;
const RTM_NEWLINK: u16 = 16;
const RTM_DELLINK: u16 = 17;
const RTM_NEWADDR: u16 = 20;
const RTM_NEWROUTE: u16 = 24;
const RTM_DELROUTE: u16 = 25;

const NLM_F_REQUEST: u16 = 1;
const NLM_F_ACK: u16 = 4;
const NLM_F_REPLACE: u16 = 0x100;
const NLM_F_EXCL: u16 = 0x200;
const NLM_F_CREATE: u16 = 0x400;

const IFLA_ADDRESS: u16 = 1;
const IFLA_IFNAME: u16 = 3;
const IFLA_MASTER: u16 = 10;
const IFLA_LINKINFO: u16 = 18;
const IFLA_NET_NS_PID: u16 = 19;
const IFLA_NET_NS_FD: u16 = 28;
const IFLA_INFO_KIND: u16 = 1;
const IFLA_INFO_DATA: u16 = 2;
const VETH_INFO_PEER: u16 = 1;
const IFA_ADDRESS: u16 = 1;
const IFA_LOCAL: u16 = 2;
const RTA_DST: u16 = 1;
const RTA_OIF: u16 = 4;
const RTA_GATEWAY: u16 = 5;
const IFF_UP: u32 = 1;

/// Builds a message with nested attributes.
struct Message(Vec<u8>);

impl Message {
    fn new(kind: u16, flags: u16) -> Self {
        let mut bytes = vec![0; 16];
        bytes[4..6].copy_from_slice(&kind.to_ne_bytes());
        bytes[6..8].copy_from_slice(&(flags | NLM_F_REQUEST | NLM_F_ACK).to_ne_bytes());
        bytes[8..12].copy_from_slice(&1u32.to_ne_bytes());
        Message(bytes)
    }

    /// Appends a `struct ifinfomsg`. Index 0 means unspecified.
    fn link(&mut self, index: u32, up: bool) {
        let flags = if up { IFF_UP } else { 0 };
        self.0.extend([libc::AF_UNSPEC as u8, 0, 0, 0]);
        self.0.extend(index.to_ne_bytes());
        self.0.extend(flags.to_ne_bytes());
        self.0.extend(flags.to_ne_bytes());
    }

    /// Appends a route in the main table.
    fn route(&mut self, destination: Ipv4Addr, prefix: u8, gateway: Option<Ipv4Addr>) {
        // struct rtmsg: family, lengths, tos, table, protocol, scope, type, flags.
        let scope = gateway.map_or(libc::RT_SCOPE_LINK, |_| libc::RT_SCOPE_UNIVERSE);
        self.0.extend([libc::AF_INET as u8, prefix, 0, 0]);
        self.0
            .extend([libc::RT_TABLE_MAIN, libc::RTPROT_BOOT, scope]);
        self.0.extend([libc::RTN_UNICAST, 0, 0, 0, 0]);
        self.attribute(RTA_DST, &destination.octets());
        if let Some(gateway) = gateway {
            self.attribute(RTA_GATEWAY, &gateway.octets());
        }
    }

    fn address(&mut self, link_index: u32, address: Ipv4Addr, prefix: u8) {
        // struct ifaddrmsg: family, prefix, flags, scope, index.
        self.0.extend([libc::AF_INET as u8, prefix, 0, 0]);
        self.0.extend(link_index.to_ne_bytes());
        self.attribute(IFA_LOCAL, &address.octets());
        self.attribute(IFA_ADDRESS, &address.octets());
    }

    fn attribute(&mut self, kind: u16, value: &[u8]) {
        self.nest(kind, |message| message.0.extend(value));
    }

    fn nest(&mut self, kind: u16, fill: impl FnOnce(&mut Self)) {
        let start = self.0.len();
        self.0.extend([0; 4]);
        fill(self);
        // The caller never writes more than a few hundred bytes.
        let length = (self.0.len() - start) as u16;
        self.0[start..start + 2].copy_from_slice(&length.to_ne_bytes());
        self.0[start + 2..start + 4].copy_from_slice(&kind.to_ne_bytes());
        self.0.resize(self.0.len().next_multiple_of(4), 0);
    }

    /// Makes the link a veth pair. `place` adds the attributes of the peer.
    fn veth(&mut self, peer: &str, place: impl FnOnce(&mut Self)) {
        self.nest(IFLA_LINKINFO, |info| {
            info.attribute(IFLA_INFO_KIND, b"veth\0");
            info.nest(IFLA_INFO_DATA, |data| {
                data.nest(VETH_INFO_PEER, |other| {
                    other.link(0, false);
                    other.name(peer);
                    place(other);
                });
            });
        });
    }

    fn name(&mut self, name: &str) {
        let mut value = name.as_bytes().to_vec();
        value.push(0);
        self.attribute(IFLA_IFNAME, &value);
    }
}

/// A socket tied to the network namespace in which it was opened.
pub(crate) struct Netlink(OwnedFd);

impl Netlink {
    pub(crate) fn open() -> io::Result<Self> {
        let socket = socket(
            AddressFamily::Netlink,
            SockType::Raw,
            SockFlag::SOCK_CLOEXEC,
            SockProtocol::NetlinkRoute,
        )?;
        bind(socket.as_raw_fd(), &NetlinkAddr::new(0, 0))?;
        Ok(Netlink(socket))
    }

    fn request(&self, mut message: Message) -> io::Result<()> {
        let length = message.0.len() as u32;
        message.0[..4].copy_from_slice(&length.to_ne_bytes());
        send(self.0.as_raw_fd(), &message.0, MsgFlags::empty())?;
        let mut answer = [0u8; 4096];
        let read = recv(self.0.as_raw_fd(), &mut answer, MsgFlags::empty())?;
        let kind = u16::from_ne_bytes([answer[4], answer[5]]);
        if read < 20 || kind != NLMSG_ERROR {
            return Err(io::Error::other("unexpected response from rtnetlink"));
        }
        match i32::from_ne_bytes([answer[16], answer[17], answer[18], answer[19]]) {
            0 => Ok(()),
            error => Err(io::Error::from_raw_os_error(-error)),
        }
    }

    /// Creates a bridge, initially down.
    pub(crate) fn add_bridge(&self, name: &str) -> io::Result<()> {
        let mut message = Message::new(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
        message.link(0, false);
        message.name(name);
        message.nest(IFLA_LINKINFO, |info| {
            info.attribute(IFLA_INFO_KIND, b"bridge\0")
        });
        self.request(message)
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
        let mut message = Message::new(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
        message.link(0, true);
        message.name(name);
        message.attribute(IFLA_MASTER, &index_of(bridge)?.to_ne_bytes());
        message.veth(peer, |other| {
            other.attribute(IFLA_ADDRESS, &peer_address);
            other.attribute(IFLA_NET_NS_PID, &(peer_pid as u32).to_ne_bytes());
        });
        self.request(message)
    }

    /// Creates a veth pair without a bridge, initially down. `peer` is in `namespace`.
    pub(crate) fn add_routed_veth(
        &self,
        name: &str,
        peer: &str,
        namespace: BorrowedFd<'_>,
    ) -> io::Result<()> {
        let mut message = Message::new(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
        message.link(0, false);
        message.name(name);
        message.veth(peer, |other| {
            other.attribute(IFLA_NET_NS_FD, &namespace.as_raw_fd().to_ne_bytes())
        });
        self.request(message)
    }

    /// Removes a link; its peer goes with it.
    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        let mut message = Message::new(RTM_DELLINK, 0);
        message.link(index_of(name)?, false);
        self.request(message)
    }

    /// Brings a link up.
    pub(crate) fn up(&self, name: &str) -> io::Result<()> {
        let mut message = Message::new(RTM_NEWLINK, 0);
        message.link(index_of(name)?, true);
        self.request(message)
    }

    /// Gives a link an address.
    pub(crate) fn add_address(&self, name: &str, address: Ipv4Addr, prefix: u8) -> io::Result<()> {
        let mut message = Message::new(RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL);
        message.address(index_of(name)?, address, prefix);
        self.request(message)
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
        let mut message = Message::new(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL);
        message.route(destination, prefix, gateway);
        message.attribute(RTA_OIF, &index_of(name)?.to_ne_bytes());
        self.request(message)
    }
}

/// Routes a network via `gateway` in the caller's network namespace, replacing any route to it.
pub fn replace_route(network: Subnet, gateway: Ipv4Addr) -> io::Result<()> {
    let mut message = Message::new(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE);
    message.route(network.host(0), network.prefix, Some(gateway));
    Netlink::open()?.request(message)
}

/// Undoes [`replace_route`]. Fails if there is no such route.
pub fn delete_route(network: Subnet, gateway: Ipv4Addr) -> io::Result<()> {
    let mut message = Message::new(RTM_DELROUTE, 0);
    message.route(network.host(0), network.prefix, Some(gateway));
    Netlink::open()?.request(message)
}

/// Adds a /32 address to a link in the caller's network namespace.
pub fn add_host_address(link: &str, address: Ipv4Addr) -> io::Result<()> {
    Netlink::open()?.add_address(link, address, 32)
}

/// Undoes [`add_host_address`].
pub fn remove_host_address(link: &str, address: Ipv4Addr) -> io::Result<()> {
    let mut message = Message::new(libc::RTM_DELADDR, 0);
    message.address(index_of(link)?, address, 32);
    Netlink::open()?.request(message)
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
