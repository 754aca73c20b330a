//! Requests over rtnetlink(7) and sock_diag(7). Numbers are in the host's byte order.

use nix::{libc, sys::socket::SockProtocol};
use sandbox::netlink::transport::Socket;
pub(crate) use sandbox::netlink::transport::{Messages, Record, word};

pub(crate) const INET: u8 = libc::AF_INET as u8;
pub(crate) const INET6: u8 = libc::AF_INET6 as u8;

/// Lists all objects of a type. Family 0 stands for all.
pub(crate) fn dump(kind: u16, family: u8, head_bytes: usize) -> nix::Result<Vec<Record>> {
    let mut head = vec![0; head_bytes];
    head[0] = family;
    request(kind, libc::NLM_F_DUMP, &head, &[])
}

/// Carries out a command such as `add`. `kind` is the object's `RTM_NEW…`.
pub(crate) fn change(kind: u16, command: &str, head: &[u8], attributes: &[u8]) -> nix::Result<()> {
    let (kind, flags) = match command {
        "add" => (kind, libc::NLM_F_CREATE | libc::NLM_F_EXCL),
        "replace" => (kind, libc::NLM_F_CREATE | libc::NLM_F_REPLACE),
        "change" => (kind, libc::NLM_F_REPLACE),
        "delete" => (kind + 1, 0),
        _ => (kind, 0),
    };
    request(kind, flags, head, attributes).map(drop)
}

/// Sends an rtnetlink request, whose replies start with the same struct.
pub(crate) fn request(
    kind: u16,
    flags: i32,
    head: &[u8],
    attributes: &[u8],
) -> nix::Result<Vec<Record>> {
    let mut request = Messages::default();
    request.message(kind, flags, &[head, attributes].concat(), &|_| {});
    Socket::open(SockProtocol::NetlinkRoute)?.request(&request, head.len())
}

/// Lists sockets. Each reply starts with a struct of `head_bytes`.
pub(crate) fn diagnose(head: &[u8], head_bytes: usize) -> nix::Result<Vec<Record>> {
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    let mut request = Messages::default();
    request.message(SOCK_DIAG_BY_FAMILY, libc::NLM_F_DUMP, head, &|_| {});
    Socket::open(SockProtocol::NetlinkSockDiag)?.request(&request, head_bytes)
}
