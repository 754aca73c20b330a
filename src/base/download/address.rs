//! Tells the internet from this machine and its networks.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};

use ipnet::IpNet;
use nix::sys::socket::SockaddrStorage;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

/// IANA's special-purpose ranges, all of IPv6 outside `2000::/3`, and Azure's metadata service.
const RESERVED: &str = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 \
    172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 \
    198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 2001::/23 2001:db8::/32 2002::/16 3fff::/20 \
    ::/3 4000::/2 8000::/1 168.63.129.16/32";
/// As many as ureq takes.
const MAX_ADDRESSES: usize = 16;

/// A name's addresses, all public. As a resolver it gives only these, so that no second answer from
/// DNS can replace them.
#[derive(Debug)]
pub struct PublicAddresses(Vec<SocketAddr>);

impl PublicAddresses {
    /// Looks `host` up, and fails if any of its addresses is not public.
    pub fn of(host: &str, port: u16) -> io::Result<Self> {
        let found = Vec::from_iter((host.trim_matches(['[', ']']), port).to_socket_addrs()?);
        let reserved = RESERVED.split(' ').filter_map(|range| range.parse().ok());
        // This machine and its neighbours may have public addresses, as is usual with IPv6.
        let attached = nix::ifaddrs::getifaddrs()?
            .filter_map(|link| IpNet::with_netmask(ip(link.address?)?, ip(link.netmask?)?).ok());
        let mut closed = reserved.chain(attached);
        if closed.any(|range| found.iter().any(|one| range.contains(&one.ip()))) {
            return crate::fail(format!("refusing {host}, which is local or private"));
        }
        Ok(Self(found))
    }
}

fn ip(address: SockaddrStorage) -> Option<IpAddr> {
    let v4 = address.as_sockaddr_in().map(|it| it.ip().into());
    v4.or(address.as_sockaddr_in6().map(|it| it.ip().into()))
}

impl Resolver for PublicAddresses {
    fn resolve(
        &self,
        _: &http::Uri,
        _: &ureq::config::Config,
        _: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let mut all = self.empty();
        for address in self.0.iter().take(MAX_ADDRESSES) {
            all.push(*address);
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_addresses_pass_in_any_spelling() {
        assert!(RESERVED.split(' ').all(|it| it.parse::<IpNet>().is_ok()));
        let local = "localhost 127.1 2130706433 0.0.0.0 10.1.1.1 172.31.0.1 192.168.0.1 \
            169.254.169.254 100.100.100.200 255.255.255.255 [::] [::1] [::ffff:127.0.0.1] \
            [64:ff9b::a00:1] [2002:7f00:1::] [fd00::1] [fe80::1]";
        for host in local.split(' ') {
            let error = PublicAddresses::of(host, 80).unwrap_err();
            assert!(error.to_string().starts_with("refusing"), "{host}: {error}");
        }
        for host in ["9.9.9.9", "[2620:fe::fe]"] {
            PublicAddresses::of(host, 80).unwrap();
        }
    }
}
