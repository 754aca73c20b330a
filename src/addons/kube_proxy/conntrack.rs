//! Removes the conntrack entries that would keep a UDP client tied to an endpoint that has gone, or
//! to no endpoint at all. TCP needs no such help: its clients reconnect.

use std::{
    collections::BTreeMap,
    io,
    net::{Ipv4Addr, SocketAddrV4},
};

use network::{
    netfilter::{Attribute, CONNTRACK_GET, IPV4, Messages, Socket, head},
    nft::Protocol,
};

use super::services::ServicePort;

// From `linux/netfilter/nfnetlink_conntrack.h`.
const DELETE: u16 = 0x102;
const ORIGINAL: u16 = 1;
const REPLY: u16 = 2;
const TUPLE_IP: u16 = 1;
const TUPLE_PROTOCOL: u16 = 2;
const PROTOCOL_NUMBER: u16 = 1;
/// The attributes of an address and its port.
const SOURCE: (u16, u16) = (1, 2);
const DESTINATION: (u16, u16) = (2, 3);

#[derive(Default)]
pub(crate) struct Cleaner {
    /// The serving endpoints behind each UDP address, as of the last cleanup.
    routes: BTreeMap<SocketAddrV4, Vec<SocketAddrV4>>,
}

impl Cleaner {
    /// Call this after the rules have changed. It does nothing unless UDP Services are affected.
    pub(crate) fn clean(
        &mut self,
        ports: &[ServicePort],
        node_port_ips: &[Ipv4Addr],
    ) -> io::Result<()> {
        let mut routes = BTreeMap::new();
        for port in ports.iter().filter(|port| port.protocol == Protocol::Udp) {
            let serving = port.endpoints.iter().filter(|endpoint| endpoint.serving);
            let serving: Vec<_> = serving.map(|endpoint| endpoint.address).collect();
            let mut add = |ips: &[Ipv4Addr], number| {
                for ip in ips {
                    routes.insert(SocketAddrV4::new(*ip, number), serving.clone());
                }
            };
            add(&[port.cluster_ip], port.port);
            add(&port.external_addresses(), port.port);
            if let Some(number) = port.node_port {
                add(node_port_ips, number);
            }
        }
        // Listing the flows is slow, and a new Service without endpoints has nowhere to send them.
        routes.retain(|_, serving| !serving.is_empty());
        if routes == self.routes {
            return Ok(());
        }
        let socket = Socket::open()?;
        for flow in socket.dump(CONNTRACK_GET, IPV4, &|_| {})? {
            let original = flow.at(ORIGINAL);
            let service = address(original, DESTINATION);
            let is_stale = match routes.get(&service) {
                Some(serving) => !serving.contains(&address(flow.at(REPLY), SOURCE)),
                None => self.routes.contains_key(&service),
            };
            if is_stale
                && original.at(TUPLE_PROTOCOL).at(PROTOCOL_NUMBER).0 == [Protocol::Udp as u8]
            {
                delete(&socket, original)?;
            }
        }
        self.routes = routes;
        Ok(())
    }
}

fn address(tuple: Attribute<'_>, (ip, port): (u16, u16)) -> SocketAddrV4 {
    let port = tuple.at(TUPLE_PROTOCOL).at(port).number() as u16;
    SocketAddrV4::new(tuple.at(TUPLE_IP).at(ip).number().into(), port)
}

fn delete(socket: &Socket, tuple: Attribute<'_>) -> io::Result<()> {
    let mut request = Messages::default();
    request.message(DELETE, 0, &head(IPV4), &|out| {
        out.nest(ORIGINAL, &|out| out.0.extend_from_slice(tuple.0))
    });
    match socket.request(&request) {
        // The entry may have expired in the meantime.
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}
