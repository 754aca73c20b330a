//! Loopback ports for the servers that tests start.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::ops::Range;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::Mutex;

/// Below the ephemeral range, so that a server that restarts finds its port still free.
const PORTS: Range<u16> = 10_000..32_000;
const BLOCK_SIZE: u16 = 50;

/// The blocks of ports that belong to this process.
#[derive(Default)]
struct Allocator {
    /// A block belongs to whoever has bound the abstract socket named after it. Like ports, such
    /// names are shared by all users of a network namespace, and freed when their process ends.
    claims: Vec<UnixDatagram>,
    unused: Range<u16>,
}

impl Allocator {
    fn next(&mut self) -> u16 {
        loop {
            // Probe by connecting, not by listening: a process that another thread spawns at that
            // moment would inherit the listener and hold it until its `exec`.
            let free = self.unused.find(|port| {
                TcpStream::connect(("127.0.0.1", *port))
                    .is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
            });
            match free {
                Some(port) => return port,
                None => self.claim_block(),
            }
        }
    }

    fn claim_block(&mut self) {
        let claimed = PORTS.step_by(BLOCK_SIZE.into()).find_map(|first| {
            let name = SocketAddr::from_abstract_name(format!("kubedrill-test-ports-{first}"));
            Some((first, UnixDatagram::bind_addr(&name.ok()?).ok()?))
        });
        let (first, claim) = claimed.expect("an unclaimed block of ports");
        self.claims.push(claim);
        self.unused = first..first + BLOCK_SIZE;
    }
}

/// A loopback port that nothing listens on, and that no other test gets, in this process or in
/// another one.
///
/// # Panics
/// If all ports from 10000 to 31999 are taken.
pub fn free_port() -> u16 {
    static ALLOCATOR: Mutex<Option<Allocator>> = Mutex::new(None);
    let mut allocator = ALLOCATOR.lock().expect("ports are left");
    allocator.get_or_insert_default().next()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn independent_allocators_never_share_a_port() {
        let mut allocators = [Allocator::default(), Allocator::default()];
        let ports: BTreeSet<u16> = (0..240).map(|turn| allocators[turn % 2].next()).collect();
        assert_eq!(ports.len(), 240);
    }
}
