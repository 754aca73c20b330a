//! Logs to systemd's journal with its native datagram protocol.

use std::{io, os::unix::net::UnixDatagram};

use super::Level;

const SOCKET: &str = "/run/systemd/journal/socket";

pub(super) fn send(level: Level, caller: &str, line: &str) -> io::Result<()> {
    let priority = match level {
        Level::Debug => 7,
        Level::Info => 6,
        Level::Warn => 4,
        Level::Error => 3,
        Level::Panic | Level::Fatal => 2,
    };
    let package = caller.rsplit_once('/').map_or(".", |(package, _)| package);
    // A value that contains a newline is preceded by its length.
    let datagram = [
        format!("PRIORITY={priority}\nMESSAGE\n").as_bytes(),
        &(line.len() as u64).to_le_bytes(),
        format!("{line}\nPACKAGE={package}\nSYSLOG_IDENTIFIER=etcd\n").as_bytes(),
    ]
    .concat();
    UnixDatagram::unbound()?
        .send_to(&datagram, SOCKET)
        .map(drop)
}
