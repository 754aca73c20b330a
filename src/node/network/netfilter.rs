//! Requests to nftables and conntrack. Numbers in attributes are big-endian.

use std::io;

use nix::{libc, sys::socket::SockProtocol};
use sandbox::netlink::transport;
pub use sandbox::netlink::transport::{Attribute, Messages, Record};

/// The protocol family that nft calls `ip`.
pub const IPV4: u8 = libc::NFPROTO_IPV4 as u8;
/// The request for tracked connections (`linux/netfilter/nfnetlink_conntrack.h`).
pub const CONNTRACK_GET: u16 = 0x101;

/// The `nfgenmsg` that starts every message. Only the delimiters of a batch look at its resource ID.
pub fn head(family: u8) -> [u8; 4] {
    [family, 0, 0, libc::NFNL_SUBSYS_NFTABLES as u8]
}

/// A socket tied to the network namespace in which it was opened.
pub struct Socket(transport::Socket);

impl Socket {
    /// Opens a netfilter socket in the current network namespace.
    pub fn open() -> io::Result<Self> {
        Ok(Self(transport::Socket::open(
            SockProtocol::NetlinkNetFilter,
        )?))
    }

    /// Asks for room for a transaction of `bytes`, and returns how many fit.
    pub fn reserve(&self, bytes: usize) -> io::Result<usize> {
        Ok(self.0.reserve(bytes)?)
    }

    /// Sends nftables requests, of which the kernel carries out all or none.
    pub fn transaction(&self, requests: &[u8]) -> io::Result<()> {
        let mut batch = Messages::default();
        batch.message(libc::NFNL_MSG_BATCH_BEGIN as u16, 0, &head(0), &|_| {});
        batch.0.extend_from_slice(requests);
        batch.message(libc::NFNL_MSG_BATCH_END as u16, 0, &head(0), &|_| {});
        self.request(&batch).map(drop)
    }

    /// Lists objects. Family 0 stands for all, and `filter` adds the request's attributes.
    pub fn dump(
        &self,
        kind: u16,
        family: u8,
        filter: &dyn Fn(&mut Messages),
    ) -> io::Result<Vec<Record>> {
        let mut request = Messages::default();
        request.message(kind, libc::NLM_F_DUMP, &head(family), filter);
        self.request(&request)
    }

    /// Sends requests and returns the replies, or the first error.
    pub fn request(&self, requests: &Messages) -> io::Result<Vec<Record>> {
        Ok(self.0.request(requests, head(0).len())?)
    }
}
