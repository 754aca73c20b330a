//! `ssh` between nodes. Root has a key for all accounts on all nodes. Others need a [`USER_KEY`].
//! This is not the SSH protocol: the server sends its host key, and the client one line of JSON
//! that says what to run, followed by frames.

mod client;
mod config;
mod copy;
pub mod gateway;
mod host_keys;
mod server;

use std::io::{self, Read, Write};
use std::net::TcpStream;

use sandbox::guest::SSH_KEY as KEY;
use serde::{Deserialize, Serialize};

pub use client::run;
pub use copy::run as run_copy;
pub use host_keys::run_keyscan;
pub(crate) use server::serve;
pub use server::start;

/// A file in `~/.ssh`. Its owner can log in to every account that has the same.
pub const USER_KEY: &str = "id_kubedrill";

/// Where every node listens.
const PORT: u16 = 22;

/// The client's opening message.
#[derive(Debug, Serialize, Deserialize)]
struct Hello {
    user: String,
    /// The contents of [`KEY`], if the client can read it, or else of its [`USER_KEY`].
    key: Option<String>,
    /// A command for the user's shell; `None` starts a login shell.
    command: Option<String>,
    tty: bool,
    term: String,
    columns: u16,
    rows: u16,
}

/// Frame types. A frame is a type byte, a big-endian 32-bit length, and the payload.
const INPUT: u8 = b'i';
const INPUT_END: u8 = b'e';
const WINDOW: u8 = b'w';
const OUTPUT: u8 = b'o';
const ERROR: u8 = b'r';
/// Its four bytes are the exit status, big-endian.
const EXIT: u8 = b'x';

/// The maximum frame size, which bounds what a broken peer can make us allocate.
const MAX_FRAME_BYTES: u32 = 1 << 20;

fn write_frame(mut stream: &TcpStream, kind: u8, bytes: &[u8]) -> io::Result<()> {
    // The cast is safe: a payload comes from a single read.
    let length = bytes.len() as u32;
    let mut frame = Vec::with_capacity(bytes.len() + 5);
    frame.push(kind);
    frame.extend(length.to_be_bytes());
    frame.extend(bytes);
    stream.write_all(&frame)
}

/// The next frame; `None` when the peer has closed.
fn read_frame(stream: &mut impl Read) -> io::Result<Option<(u8, Vec<u8>)>> {
    let mut head = [0; 5];
    match stream.read_exact(&mut head) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        outcome => outcome?,
    }
    let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]);
    if length > MAX_FRAME_BYTES {
        return Err(io::Error::other("a frame is too long"));
    }
    let mut bytes = vec![0; length as usize];
    stream.read_exact(&mut bytes)?;
    Ok(Some((head[0], bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_round_trip() {
        let mut bytes: &[u8] = b"o\0\0\0\x02hix\0\0\0\x04\0\0\0\x07";
        assert_eq!(
            read_frame(&mut bytes).expect("read"),
            Some((OUTPUT, b"hi".to_vec()))
        );
        assert_eq!(
            read_frame(&mut bytes).expect("read"),
            Some((EXIT, vec![0, 0, 0, 7]))
        );
        assert_eq!(read_frame(&mut bytes).expect("read"), None);
        let mut huge: &[u8] = b"o\xff\xff\xff\xff";
        assert!(read_frame(&mut huge).is_err());
        let mut torn: &[u8] = b"o\0\0\0\x09hi";
        assert!(read_frame(&mut torn).is_err());
    }
}
