//! The sockets of the network namespace. They are listed from `/proc/net`, because sock_diag(7) may
//! be missing from the kernel; where it works, it adds backlogs and peers.

use std::collections::HashMap;
use std::fs;

use nix::libc;

use super::args::show_address;
use super::kernel::{self, INET, Record, word};

pub(crate) const ESTABLISHED: u8 = 1;
pub(crate) const UNCONNECTED: u8 = 7;
pub(crate) const LISTENING: u8 = 10;

pub(crate) struct Socket {
    /// `tcp`, `udp`, `u_str`, `u_dgr` or `u_seq`.
    pub kind: &'static str,
    /// A TCP state, by the kernel's number.
    pub state: u8,
    /// Received and sent bytes; for a listener, waiting connections and the backlog.
    pub queues: [u32; 2],
    /// The local end and the peer.
    pub ends: [Endpoint; 2],
    pub inode: u32,
}

pub(crate) struct Endpoint {
    /// Empty for a Unix socket.
    pub address: Vec<u8>,
    /// The address or path as it is printed, with the separator before the port.
    pub shown: String,
    /// The inode for a Unix socket.
    pub port: u32,
}

fn hex(text: &str) -> Option<u32> {
    u32::from_str_radix(text, 16).ok()
}

/// The replies to a request, by the inode in the head's word `inode_index`.
fn details(request: &[u8], head_bytes: usize, inode_index: usize) -> HashMap<u32, Record> {
    let records = kernel::diagnose(request, head_bytes)
        .unwrap_or_default()
        .into_iter();
    records
        .map(|record| (word(&record.head, inode_index), record))
        .collect()
}

/// A missing file means that the kernel lacks the protocol.
fn table(file: &str, parse: &dyn Fn(&[&str]) -> Option<Socket>) -> Vec<Socket> {
    let bytes = fs::read(format!("/proc/net/{file}")).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    text.lines()
        .skip(1)
        .filter_map(|line| parse(&Vec::from_iter(line.split_whitespace())))
        .collect()
}

/// `kind` is `tcp` or `udp`.
pub(crate) fn internet(kind: &'static str, family: u8) -> Vec<Socket> {
    const INET_DIAG_SKV6ONLY: u16 = 11;
    let protocol = if kind == "tcp" {
        libc::IPPROTO_TCP
    } else {
        libc::IPPROTO_UDP
    };
    // `inet_diag_req_v2` for all states; the replies are `inet_diag_msg`.
    let details = details(
        &[&[family, protocol as u8, 0, 0][..], &[0xff; 4], &[0; 48]].concat(),
        72,
        17,
    );
    table(
        &format!("{kind}{}", if family == INET { "" } else { "6" }),
        &|fields| {
            let (inode, state) = (fields.get(9)?.parse().ok()?, hex(fields[3])? as u8);
            let detail = details.get(&inode);
            let v6_only = detail.is_some_and(|detail| detail.at(INET_DIAG_SKV6ONLY).0 == [1]);
            let backlog = detail
                .filter(|_| state == LISTENING)
                .map(|detail| word(&detail.head, 15));
            let (sent, received) = fields[4].split_once(':')?;
            let ends = [end(fields[1], v6_only)?, end(fields[2], v6_only)?];
            Some(Socket {
                kind,
                state,
                queues: [hex(received)?, backlog.or(hex(sent))?],
                ends,
                inode,
            })
        },
    )
}

fn end(field: &str, v6_only: bool) -> Option<Endpoint> {
    let (digits, port) = field.split_once(':')?;
    let mut address = Vec::new();
    for start in (0..digits.len()).step_by(8) {
        address.extend(hex(digits.get(start..start + 8)?)?.to_ne_bytes());
    }
    let shown = match show_address(&address) {
        any if any == "::" && !v6_only => "*:".to_owned(),
        v6 if address.len() == 16 => format!("[{v6}]:"),
        v4 => v4 + ":",
    };
    Some(Endpoint {
        address,
        shown,
        port: hex(port)?,
    })
}

pub(crate) fn unix() -> Vec<Socket> {
    const SHOW_PEER_AND_QUEUES: u32 = 0x14;
    const UNIX_DIAG_PEER: u16 = 2;
    const UNIX_DIAG_RQLEN: u16 = 4;
    // `unix_diag_req` for all states; the replies are `unix_diag_msg`.
    let mut request = [0, u32::MAX, 0, SHOW_PEER_AND_QUEUES, 0, 0]
        .map(u32::to_ne_bytes)
        .concat();
    request[0] = libc::AF_UNIX as u8;
    let details = details(&request, 16, 1);
    table("unix", &|fields| {
        let inode = fields.get(6)?.parse().ok().filter(|inode| *inode != 0)?;
        let detail = |kind, index| {
            details
                .get(&inode)
                .map_or(0, |detail| word(detail.at(kind).0, index))
        };
        let end = |path: &[&str], port| Endpoint {
            address: Vec::new(),
            shown: if path.is_empty() {
                "* ".to_owned()
            } else {
                path.join(" ") + " "
            },
            port,
        };
        Some(Socket {
            kind: match fields[4] {
                "0001" => "u_str",
                "0002" => "u_dgr",
                _ => "u_seq",
            },
            state: match (fields[3], fields[5]) {
                ("00010000", _) => LISTENING,
                (_, "03") => ESTABLISHED,
                _ => UNCONNECTED,
            },
            queues: [0, 1].map(|index| detail(UNIX_DIAG_RQLEN, index)),
            ends: [
                end(&fields[7..], inode),
                end(&[], detail(UNIX_DIAG_PEER, 0)),
            ],
            inode,
        })
    })
}

/// The visible processes that hold each socket, by inode, as in `("etcd",pid=7,fd=3)`.
pub(crate) fn users() -> HashMap<u32, Vec<String>> {
    let mut users: HashMap<u32, Vec<String>> = HashMap::new();
    for process in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Ok(pid) = process.file_name().to_string_lossy().parse::<u32>() else {
            continue;
        };
        let name = fs::read_to_string(process.path().join("comm")).unwrap_or_default();
        for file in fs::read_dir(process.path().join("fd"))
            .into_iter()
            .flatten()
            .flatten()
        {
            let target = fs::read_link(file.path()).unwrap_or_default();
            let inode = target.to_str().and_then(|text| {
                text.strip_prefix("socket:[")?
                    .strip_suffix(']')?
                    .parse()
                    .ok()
            });
            if let Some(inode) = inode {
                let user = format!(
                    "(\"{}\",pid={pid},fd={})",
                    name.trim_end(),
                    file.file_name().display()
                );
                users.entry(inode).or_default().insert(0, user);
            }
        }
    }
    users
}
