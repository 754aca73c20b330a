//! Requests over rtnetlink(7) and sock_diag(7). Numbers are in the host's byte order.

use std::os::fd::AsRawFd as _;

use nix::errno::Errno;
use nix::libc;
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType};

use crate::netfilter::Attribute;

pub const INET: u8 = libc::AF_INET as u8;
pub const INET6: u8 = libc::AF_INET6 as u8;
/// The size of `nlmsghdr`.
const HEADER_BYTES: usize = 16;

/// A message's payload: a struct that depends on its type, and attributes.
pub struct Record {
    pub head: Vec<u8>,
    pub attributes: Vec<u8>,
}

impl Record {
    pub fn at(&self, kind: u16) -> Attribute<'_> {
        Attribute(&self.attributes).at(kind)
    }

    pub fn number(&self, kind: u16) -> Option<u32> {
        self.at(kind).exists().then(|| word(self.at(kind).0, 0))
    }

    /// The interface of a link, an address or a neighbour.
    pub fn index(&self) -> u32 {
        word(&self.head, 1)
    }
}

/// The 32-bit word with that index; zero beyond the end.
pub fn word(bytes: &[u8], index: usize) -> u32 {
    bytes
        .as_chunks()
        .0
        .get(index)
        .map_or(0, |word| u32::from_ne_bytes(*word))
}

/// Lists all objects of a type. Family 0 stands for all.
pub fn dump(kind: u16, family: u8, head_bytes: usize) -> nix::Result<Vec<Record>> {
    let mut head = vec![0; head_bytes];
    head[0] = family;
    request(kind, libc::NLM_F_DUMP, &head, &[])
}

/// Carries out a command such as `add`. `kind` is the object's `RTM_NEW…`.
pub fn change(kind: u16, command: &str, head: &[u8], attributes: &[u8]) -> nix::Result<()> {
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
pub fn request(kind: u16, flags: i32, head: &[u8], attributes: &[u8]) -> nix::Result<Vec<Record>> {
    exchange(
        SockProtocol::NetlinkRoute,
        [kind, flags as u16],
        &[head, attributes].concat(),
        head.len(),
    )
}

/// Lists sockets. Each reply starts with a struct of `head_bytes`.
pub fn diagnose(request: &[u8], head_bytes: usize) -> nix::Result<Vec<Record>> {
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    exchange(
        SockProtocol::NetlinkSockDiag,
        [SOCK_DIAG_BY_FAMILY, libc::NLM_F_DUMP as u16],
        request,
        head_bytes,
    )
}

fn exchange(
    protocol: SockProtocol,
    [kind, flags]: [u16; 2],
    payload: &[u8],
    head_bytes: usize,
) -> nix::Result<Vec<Record>> {
    let socket = socket::socket(
        AddressFamily::Netlink,
        SockType::Raw,
        SockFlag::SOCK_CLOEXEC,
        protocol,
    )?;
    let length = (HEADER_BYTES + payload.len()) as u32;
    let flags = flags | (libc::NLM_F_REQUEST | libc::NLM_F_ACK) as u16;
    let message = [
        &length.to_ne_bytes()[..],
        &kind.to_ne_bytes(),
        &flags.to_ne_bytes(),
        &[0; 8],
        payload,
    ];
    socket::send(socket.as_raw_fd(), &message.concat(), MsgFlags::empty())?;
    let (mut buffer, mut records) = (vec![0; 1 << 16], Vec::new());
    loop {
        let received = socket::recv(socket.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
        let mut rest = &buffer[..received];
        while !rest.is_empty() {
            let length = word(rest, 0) as usize;
            let payload = rest.get(HEADER_BYTES..length).ok_or(Errno::EBADMSG)?;
            if let libc::NLMSG_ERROR | libc::NLMSG_DONE =
                u16::from_ne_bytes([rest[4], rest[5]]).into()
            {
                return match word(payload, 0).cast_signed() {
                    0.. => Ok(records),
                    code => Err(Errno::from_raw(-code)),
                };
            }
            let (head, attributes) = payload.split_at_checked(head_bytes).ok_or(Errno::EBADMSG)?;
            records.push(Record {
                head: head.to_vec(),
                attributes: attributes.to_vec(),
            });
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}
