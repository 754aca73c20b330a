//! The name server at the nodes' gateway, which stands in for a site's resolver. It knows the nodes,
//! the sandbox's sites and a few other public names, and asks only kubedrill about the rest.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::os::fd::AsFd as _;
use std::time::Duration;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::CloneFlags;
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, RCODE, ResourceRecord};

use super::sites::{self, Launcher};
use crate::{spec::SandboxSpec, sys};

/// Their addresses are reserved for documentation (RFC 5737), and have no route.
const PUBLIC_HOSTS: [(&str, Ipv4Addr); 3] = [
    ("example.com", Ipv4Addr::new(203, 0, 113, 10)),
    ("www.example.com", Ipv4Addr::new(203, 0, 113, 10)),
    ("kubernetes.io", Ipv4Addr::new(203, 0, 113, 20)),
];
const TTL_SECS: u32 = 300;
/// How long a silent TCP client holds up the others.
const TCP_TIMEOUT: Duration = Duration::from_secs(2);

/// Serves in a child process, because the sandbox's own blocks while a node reboots. That process
/// also starts the sites' server.
pub(super) fn start(spec: &SandboxSpec) -> io::Result<()> {
    let address = (spec.subnet.gateway(), 53);
    let (socket, listener) = (UdpSocket::bind(address)?, TcpListener::bind(address)?);
    socket.set_nonblocking(true)?;
    listener.set_nonblocking(true)?;
    let mut launcher = (spec.sites.as_ref().zip(spec.nodes.first()))
        .map(|(sites, node)| Launcher::listen(sites, node))
        .transpose()?;
    if sys::fork_into(CloneFlags::empty())?.is_some() {
        return Ok(());
    }
    let nodes = spec
        .nodes
        .iter()
        .map(|node| (node.name.as_str(), node.address));
    let served = spec.sites.iter().flat_map(|sites| &sites.hosts);
    let served = served.map(|host| (host.as_str(), sites::ADDRESS));
    let mut hosts: Vec<_> = nodes.chain(served).collect();
    let balancer = spec.balancer.as_ref();
    hosts.extend(balancer.map(|balancer| (balancer.name.as_str(), balancer.address)));
    loop {
        let mut fds = Vec::from(
            [socket.as_fd(), listener.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN)),
        );
        fds.extend(launcher.iter().flat_map(Launcher::events));
        let _ = poll(&mut fds, PollTimeout::NONE);
        if let Some(launcher) = &mut launcher {
            launcher.advance();
        }
        let mut buffer = [0; 1500];
        if let Ok((size, client)) = socket.recv_from(&mut buffer)
            && let Some(reply) = respond(&hosts, launcher.as_ref(), &buffer[..size])
        {
            let _ = socket.send_to(&reply, client);
        }
        let _ = serve_connection(&hosts, launcher.as_ref(), &listener);
    }
}

/// Answers one query.
fn serve_connection(
    hosts: &[(&str, Ipv4Addr)],
    sites: Option<&Launcher>,
    listener: &TcpListener,
) -> io::Result<()> {
    let (mut stream, mut length) = (listener.accept()?.0, [0; 2]);
    stream.set_read_timeout(Some(TCP_TIMEOUT))?;
    stream.read_exact(&mut length)?;
    let mut query = vec![0; u16::from_be_bytes(length).into()];
    stream.read_exact(&mut query)?;
    let reply = respond(hosts, sites, &query).ok_or(io::ErrorKind::InvalidData)?;
    stream.write_all(&[&(reply.len() as u16).to_be_bytes(), &reply[..]].concat())
}

fn respond(hosts: &[(&str, Ipv4Addr)], sites: Option<&Launcher>, bytes: &[u8]) -> Option<Vec<u8>> {
    let query = Packet::parse(bytes)
        .ok()
        .filter(|query| !query.has_flags(PacketFlag::RESPONSE))?;
    let question = query.questions.first()?;
    let name = question.qname.to_string().to_ascii_lowercase();
    let is_real = hosts.iter().all(|(host, _)| *host != name)
        && sites.is_some_and(|sites| sites.serves(&name).unwrap_or(false));
    let real = is_real.then_some((name.as_str(), sites::ADDRESS));
    let mut all = hosts.iter().chain(&real).chain(&PUBLIC_HOSTS);
    let data = all.find_map(|&(host, ip)| {
        let reversed = Ipv4Addr::from(ip.to_bits().swap_bytes());
        match name == format!("{reversed}.in-addr.arpa") {
            true => Some(RData::PTR(Name::new_unchecked(host).into())),
            false => (name == host).then(|| RData::A(ip.into())),
        }
    });
    let mut reply = Packet::new_reply(query.id());
    reply.set_flags(PacketFlag::RECURSION_DESIRED | PacketFlag::RECURSION_AVAILABLE);
    reply.questions.push(question.clone());
    if data.is_none() && !name.is_empty() {
        *reply.rcode_mut() = RCODE::NameError;
    }
    let record =
        data.map(|data| ResourceRecord::new(question.qname.clone(), CLASS::IN, TTL_SECS, data));
    reply
        .answers
        .extend(record.filter(|record| record.match_qtype(question.qtype)));
    reply.build_bytes_vec().ok()
}
