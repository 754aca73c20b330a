//! Finds the account behind a TCP connection from this machine. The tables' format is described in
//! the kernel's `Documentation/networking/proc_net_tcp.rst`.

use std::{
    fs,
    net::{IpAddr, SocketAddr, TcpStream},
};

/// The kernel can skip a row if the table changes while it is read.
const TRIES: usize = 3;

/// The user ID of the other end of `stream`; `None` if no process has that end open.
pub(super) fn uid(stream: &TcpStream) -> Option<u32> {
    let ends = [stream.peer_addr().ok()?, stream.local_addr().ok()?];
    let tables = ["/proc/self/net/tcp", "/proc/self/net/tcp6"].repeat(TRIES);
    let mut tables = tables.into_iter().flat_map(fs::read_to_string);
    tables.find_map(|table| table.lines().find_map(|row| owner(row, ends)))
}

fn owner(row: &str, ends: [SocketAddr; 2]) -> Option<u32> {
    let columns = Vec::from_iter(row.split_whitespace());
    let [_, local, remote, _, _, _, _, uid, _, inode, ..] = columns[..] else {
        return None;
    };
    // A closed socket has no inode, and is shown as root's.
    let is_wanted = inode != "0" && [address(local)?, address(remote)?] == ends;
    uid.parse().ok().filter(|_| is_wanted)
}

/// Parses `ADDRESS:PORT` in hexadecimal. The address consists of 32-bit words in native order.
fn address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for at in (0..words.len()).step_by(8) {
        let word = u32::from_str_radix(words.get(at..at + 8)?, 16).ok()?;
        bytes.extend(word.to_ne_bytes());
    }
    let v6 = |_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from);
    let ip = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
    let ip = ip.or_else(v6).ok()?.to_canonical();
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, TcpListener};

    use super::*;

    #[test]
    fn a_connection_belongs_to_its_client() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let own = nix::unistd::Uid::effective().as_raw();
        assert_eq!(uid(&listener.accept().unwrap().0), Some(own));
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn mapped_addresses_match_and_closed_sockets_have_no_owner() {
        let ends = ["127.0.0.1:16", "127.0.0.1:32"].map(|end| end.parse().unwrap());
        for (ip, uid, inode, expected) in [
            ("0100007F", 7, 99, Some(7)),
            ("0000000000000000FFFF00000100007F", 7, 99, Some(7)),
            ("0200007F", 7, 99, None),
            ("0100007F", 0, 0, None),
        ] {
            let row = format!("1: {ip}:0010 {ip}:0020 01 0:0 00:0 0 {uid} 0 {inode} 1");
            assert_eq!(owner(&row, ends), expected, "{row}");
        }
    }
}
