//! The framing of netlink(7), which rtnetlink, sock_diag, nftables and conntrack share.

use std::os::fd::{AsRawFd as _, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, sockopt};

const NESTED: u16 = libc::NLA_F_NESTED as u16;
/// The size of `nlmsghdr`.
const HEADER_BYTES: usize = 16;

/// Encoded requests, or the attributes of one.
#[derive(Default)]
pub struct Messages(pub Vec<u8>);

impl Messages {
    /// Appends a request that starts with the struct `head`, to which `fill` adds the attributes.
    pub fn message(&mut self, kind: u16, flags: i32, head: &[u8], fill: &dyn Fn(&mut Self)) {
        let start = self.0.len();
        let [k0, k1] = kind.to_ne_bytes();
        let [f0, f1] = ((flags | libc::NLM_F_REQUEST) as u16).to_ne_bytes();
        self.0.extend_from_slice(&[0, 0, 0, 0, k0, k1, f0, f1]);
        self.0.resize(start + HEADER_BYTES, 0);
        self.0.extend_from_slice(head);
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

    /// Appends an attribute of the type `kind`, with padding.
    pub fn bytes(&mut self, kind: u16, value: &[u8]) {
        self.padded(kind, value, value.len());
    }

    /// Appends a string attribute, with its terminating NUL.
    pub fn text(&mut self, kind: u16, value: &str) {
        self.padded(kind, value.as_bytes(), value.len() + 1);
    }

    /// A big-endian number, as netfilter has them.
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

    /// The first nested attribute of the type `kind`; an empty one if there is none.
    pub fn at(self, kind: u16) -> Self {
        self.children()
            .find(|child| child.0 == kind)
            .unwrap_or_default()
            .1
    }

    /// Whether there is a payload. An attribute without one looks like a missing attribute.
    pub fn exists(self) -> bool {
        !self.0.is_empty()
    }

    /// The payload without its terminating NUL. Invalid UTF-8 is replaced.
    pub fn text(self) -> String {
        String::from_utf8_lossy(self.0.strip_suffix(&[0]).unwrap_or(self.0)).into_owned()
    }

    /// A big-endian number, as netfilter has them.
    pub fn number(self) -> u32 {
        self.number_u64() as u32
    }

    /// The payload as a big-endian number; 0 if the attribute is missing.
    pub fn number_u64(self) -> u64 {
        self.0
            .iter()
            .fold(0, |number, byte| number << 8 | u64::from(*byte))
    }
}

/// A reply: a struct that depends on its type, and attributes.
pub struct Record {
    /// The bytes of the struct.
    pub head: Vec<u8>,
    /// The encoded attributes, which [`Self::at`] searches.
    pub attributes: Vec<u8>,
}

impl Record {
    /// The first attribute of the type `kind`; an empty one if there is none.
    pub fn at(&self, kind: u16) -> Attribute<'_> {
        Attribute(&self.attributes).at(kind)
    }

    /// A number in the host's byte order, as rtnetlink has them.
    pub fn number(&self, kind: u16) -> Option<u32> {
        self.at(kind).exists().then(|| word(self.at(kind).0, 0))
    }

    /// The address or protocol family.
    pub fn family(&self) -> u8 {
        self.head[0]
    }

    /// The interface of a link, an address or a neighbour.
    pub fn index(&self) -> u32 {
        word(&self.head, 1)
    }
}

/// The 32-bit word with that index, in the host's byte order; zero beyond the end.
pub fn word(bytes: &[u8], index: usize) -> u32 {
    let word = bytes.as_chunks().0.get(index);
    word.map_or(0, |word| u32::from_ne_bytes(*word))
}

/// A socket tied to the network namespace in which it was opened.
pub struct Socket(OwnedFd);

impl Socket {
    /// Opens a socket in the current network namespace. It is closed on `exec`.
    pub fn open(protocol: SockProtocol) -> nix::Result<Self> {
        let flags = SockFlag::SOCK_CLOEXEC;
        socket::socket(AddressFamily::Netlink, SockType::Raw, flags, protocol).map(Self)
    }

    /// Resizes the send buffer and returns how many bytes of requests then fit into it. In a user
    /// namespace the host's `net.core.wmem_max` applies, which usually allows 416 KiB.
    pub fn reserve(&self, bytes: usize) -> nix::Result<usize> {
        const OVERHEAD_BYTES: usize = 128;
        socket::setsockopt(&self.0, sockopt::SndBuf, &bytes)?;
        Ok(socket::getsockopt(&self.0, sockopt::SndBuf)? - OVERHEAD_BYTES)
    }

    /// Sends requests and returns the replies, whose structs have `head_bytes`, or the first error.
    /// The kernel works during our system calls, so an empty queue means that it has finished.
    pub fn request(&self, requests: &Messages, head_bytes: usize) -> nix::Result<Vec<Record>> {
        socket::send(self.0.as_raw_fd(), &requests.0, MsgFlags::empty())?;
        let mut buffer = vec![0; 1 << 16];
        let (mut records, mut outcome) = (Vec::new(), Ok(()));
        loop {
            match socket::recv(self.0.as_raw_fd(), &mut buffer, MsgFlags::MSG_DONTWAIT) {
                Ok(size) => outcome = outcome.and(parse(&buffer[..size], head_bytes, &mut records)),
                // Too many errors to queue; the first ones are still there.
                Err(Errno::ENOBUFS) => {}
                Err(Errno::EAGAIN) => return outcome.map(|()| records),
                Err(error) => return Err(error),
            }
        }
    }
}

fn parse(mut datagram: &[u8], head_bytes: usize, records: &mut Vec<Record>) -> nix::Result<()> {
    while let Some(&[_, _, _, _, k0, k1]) = datagram.first_chunk() {
        let length = word(datagram, 0) as usize;
        let payload = datagram.get(HEADER_BYTES..length).ok_or(Errno::EBADMSG)?;
        if let libc::NLMSG_ERROR | libc::NLMSG_DONE = u16::from_ne_bytes([k0, k1]).into() {
            return match word(payload, 0).cast_signed() {
                0.. => Ok(()),
                code => Err(Errno::from_raw(-code)),
            };
        }
        let (head, attributes) = payload.split_at_checked(head_bytes).ok_or(Errno::EBADMSG)?;
        let (head, attributes) = (head.to_vec(), attributes.to_vec());
        records.push(Record { head, attributes });
        datagram = datagram
            .get(length.next_multiple_of(4)..)
            .unwrap_or_default();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_read_back_up_to_an_error() {
        let mut out = Messages::default();
        out.message(16, 0, &[2, 0, 0, 0], &|out| {
            out.text(1, "eth0");
            out.nest(2, &|inner| inner.number(3, 80));
        });
        // 16 + 4 bytes of headers, 4 + 8 of padded text, and 4 + 8 of the nested number.
        assert_eq!(out.0.len(), 44);
        let error = (-libc::EEXIST).to_ne_bytes();
        out.message(libc::NLMSG_ERROR as u16, 0, &error, &|_| {});
        let mut records = Vec::new();
        assert_eq!(parse(&out.0, 4, &mut records), Err(Errno::EEXIST));
        let [record] = &records[..] else {
            panic!("expected one record")
        };
        assert_eq!((record.family(), record.at(1).text()), (2, "eth0".into()));
        assert_eq!(record.at(2).at(3).number(), 80);
        assert_eq!(parse(&out.0[..40], 4, &mut records), Err(Errno::EBADMSG));
    }
}
