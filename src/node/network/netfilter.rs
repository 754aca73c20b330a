//! The netlink transport that nftables and conntrack share. Numbers in attributes are big-endian.

use std::{
    io,
    os::fd::{AsRawFd, OwnedFd},
};

use nix::{
    errno::Errno,
    libc,
    sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, sockopt},
};

pub const IPV4: u8 = libc::NFPROTO_IPV4 as u8;
/// The request for tracked connections (`linux/netfilter/nfnetlink_conntrack.h`).
pub const CONNTRACK_GET: u16 = 0x101;
const NESTED: u16 = libc::NLA_F_NESTED as u16;
/// The size of `nlmsghdr`, which four bytes of `nfgenmsg` follow.
const HEADER_BYTES: usize = 16;

/// Encoded requests.
#[derive(Default)]
pub struct Messages(pub Vec<u8>);

impl Messages {
    /// Appends a request, to which `fill` adds the attributes.
    pub fn message(&mut self, kind: u16, flags: i32, family: u8, fill: &dyn Fn(&mut Self)) {
        let start = self.0.len();
        let [k0, k1] = kind.to_ne_bytes();
        let [f0, f1] = ((flags | libc::NLM_F_REQUEST) as u16).to_ne_bytes();
        // Only the delimiters of a batch look at the resource ID.
        let resource = libc::NFNL_SUBSYS_NFTABLES as u8;
        self.0.extend_from_slice(&[0, 0, 0, 0, k0, k1, f0, f1]);
        self.0
            .extend_from_slice(&[0, 0, 0, 0, 0, 0, 0, 0, family, 0, 0, resource]);
        fill(self);
        let length = (self.0.len() - start) as u32;
        self.0[start..start + 4].copy_from_slice(&length.to_ne_bytes());
    }

    /// Appends an attribute that contains others, up to 64 KiB of them.
    pub fn nest(&mut self, kind: u16, fill: &dyn Fn(&mut Self)) {
        let start = self.0.len();
        let [k0, k1] = (kind | NESTED).to_ne_bytes();
        self.0.extend_from_slice(&[0, 0, k0, k1]);
        fill(self);
        [self.0[start], self.0[start + 1]] = ((self.0.len() - start) as u16).to_ne_bytes();
    }

    pub fn bytes(&mut self, kind: u16, value: &[u8]) {
        self.padded(kind, value, value.len());
    }

    pub fn text(&mut self, kind: u16, value: &str) {
        self.padded(kind, value.as_bytes(), value.len() + 1);
    }

    pub fn number(&mut self, kind: u16, value: u32) {
        self.bytes(kind, &value.to_be_bytes());
    }

    fn padded(&mut self, kind: u16, value: &[u8], length: usize) {
        let ([l0, l1], [k0, k1]) = ((length as u16 + 4).to_ne_bytes(), kind.to_ne_bytes());
        self.0.extend_from_slice(&[l0, l1, k0, k1]);
        self.0.extend_from_slice(value);
        self.0
            .extend_from_slice(&[0; 4][..length.next_multiple_of(4) - value.len()]);
    }
}

/// The value of a received attribute. A missing one reads as empty or zero.
#[derive(Clone, Copy, Default)]
pub struct Attribute<'a>(pub &'a [u8]);

impl<'a> Attribute<'a> {
    /// The nested attributes, with their types.
    pub fn children(mut self) -> impl Iterator<Item = (u16, Attribute<'a>)> {
        std::iter::from_fn(move || {
            let &[l0, l1, k0, k1] = self.0.first_chunk()?;
            let length = usize::from(u16::from_ne_bytes([l0, l1]));
            let value = Attribute(self.0.get(4..length)?);
            self.0 = self.0.get(length.next_multiple_of(4)..).unwrap_or_default();
            Some((
                u16::from_ne_bytes([k0, k1]) & libc::NLA_TYPE_MASK as u16,
                value,
            ))
        })
    }

    pub fn at(self, kind: u16) -> Self {
        self.children()
            .find(|child| child.0 == kind)
            .unwrap_or_default()
            .1
    }

    pub fn exists(self) -> bool {
        !self.0.is_empty()
    }

    pub fn text(self) -> String {
        String::from_utf8_lossy(self.0.strip_suffix(&[0]).unwrap_or(self.0)).into_owned()
    }

    pub fn number(self) -> u32 {
        self.number_u64() as u32
    }

    pub fn number_u64(self) -> u64 {
        self.0
            .iter()
            .fold(0, |number, byte| number << 8 | u64::from(*byte))
    }
}

/// One object from a dump.
pub struct Object {
    pub family: u8,
    attributes: Vec<u8>,
}

impl Object {
    pub fn at(&self, kind: u16) -> Attribute<'_> {
        Attribute(&self.attributes).at(kind)
    }
}

/// A socket tied to the network namespace in which it was opened.
pub struct Socket(OwnedFd);

impl Socket {
    pub fn open() -> io::Result<Self> {
        let (flags, protocol) = (SockFlag::SOCK_CLOEXEC, SockProtocol::NetlinkNetFilter);
        Ok(Socket(socket::socket(
            AddressFamily::Netlink,
            SockType::Raw,
            flags,
            protocol,
        )?))
    }

    /// Resizes the send buffer and returns how many bytes then fit in a transaction. In a user
    /// namespace the host's `net.core.wmem_max` applies, which usually allows 416 KiB.
    pub fn reserve(&self, bytes: usize) -> io::Result<usize> {
        const OVERHEAD_BYTES: usize = 128;
        socket::setsockopt(&self.0, sockopt::SndBuf, &bytes)?;
        Ok(socket::getsockopt(&self.0, sockopt::SndBuf)? - OVERHEAD_BYTES)
    }

    /// Sends nftables requests, of which the kernel carries out all or none.
    pub fn transaction(&self, requests: &[u8]) -> io::Result<()> {
        let mut batch = Messages::default();
        batch.message(libc::NFNL_MSG_BATCH_BEGIN as u16, 0, 0, &|_| {});
        batch.0.extend_from_slice(requests);
        batch.message(libc::NFNL_MSG_BATCH_END as u16, 0, 0, &|_| {});
        self.request(&batch).map(drop)
    }

    /// Lists objects. Family 0 stands for all, and `filter` adds the request's attributes.
    pub fn dump(
        &self,
        kind: u16,
        family: u8,
        filter: &dyn Fn(&mut Messages),
    ) -> io::Result<Vec<Object>> {
        let mut request = Messages::default();
        request.message(kind, libc::NLM_F_DUMP, family, filter);
        self.request(&request)
    }

    /// Sends requests and returns the replies, or the first error. The kernel works during our
    /// system calls, so an empty queue means that it has finished.
    pub fn request(&self, requests: &Messages) -> io::Result<Vec<Object>> {
        socket::send(self.0.as_raw_fd(), &requests.0, MsgFlags::empty())?;
        let mut buffer = vec![0; 1 << 16];
        let (mut objects, mut outcome) = (Vec::new(), Ok(()));
        loop {
            match socket::recv(self.0.as_raw_fd(), &mut buffer, MsgFlags::MSG_DONTWAIT) {
                Ok(length) => outcome = outcome.and(parse(&buffer[..length], &mut objects)),
                // Too many errors to queue; the first ones are still there.
                Err(Errno::ENOBUFS) => {}
                Err(Errno::EAGAIN) => return outcome.map(|()| objects),
                Err(error) => return Err(error.into()),
            }
        }
    }
}

fn parse(mut datagram: &[u8], objects: &mut Vec<Object>) -> io::Result<()> {
    while let Some(&[l0, l1, l2, l3, k0, k1, .., b0, b1, b2, b3]) =
        datagram.first_chunk::<{ HEADER_BYTES + 4 }>()
    {
        if let libc::NLMSG_ERROR | libc::NLMSG_DONE = u16::from_ne_bytes([k0, k1]).into() {
            return match i32::from_ne_bytes([b0, b1, b2, b3]) {
                0.. => Ok(()),
                code => Err(io::Error::from_raw_os_error(-code)),
            };
        }
        let length = u32::from_ne_bytes([l0, l1, l2, l3]) as usize;
        let attributes = datagram
            .get(HEADER_BYTES + 4..length)
            .ok_or(Errno::EBADMSG)?;
        objects.push(Object {
            family: b0,
            attributes: attributes.to_vec(),
        });
        datagram = datagram
            .get(length.next_multiple_of(4)..)
            .unwrap_or_default();
    }
    Ok(())
}
