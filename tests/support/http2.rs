//! A bare HTTP/2 client.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use testkit::TIMEOUT;

pub const DATA: u8 = 0;
pub const HEADERS: u8 = 1;
pub const RST_STREAM: u8 = 3;
pub const SETTINGS: u8 = 4;
pub const PING: u8 = 6;
pub const GOAWAY: u8 = 7;
pub const WINDOW_UPDATE: u8 = 8;
pub const CONTINUATION: u8 = 9;
pub const END_STREAM: u8 = 1;
pub const END_HEADERS: u8 = 4;
/// Includes empty settings.
pub const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

/// Connects and sends as much as the member takes.
pub fn send(port: u16, bytes: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    // A member may stop reading from a hostile client.
    stream
        .set_write_timeout(Some(Duration::from_secs(10)))
        .unwrap();
    let _ = stream.write_all(bytes);
    stream
}

pub fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [
        &(payload.len() as u32).to_be_bytes()[1..],
        &[kind, flags],
        &stream.to_be_bytes(),
        payload,
    ]
    .concat()
}

/// The headers of a gRPC call, as HPACK literals.
pub fn headers(stream: u32, flags: u8, method: &str) -> Vec<u8> {
    let path = format!("/etcdserverpb.{method}");
    let mut block = Vec::new();
    for (name, value) in [
        (":method", "POST"),
        (":scheme", "http"),
        (":authority", "a"),
        (":path", &path),
        ("content-type", "application/grpc"),
    ] {
        block.extend(
            [
                &[0, name.len() as u8],
                name.as_bytes(),
                &[value.len() as u8],
                value.as_bytes(),
            ]
            .concat(),
        );
    }
    frame(HEADERS, flags, stream, &block)
}

/// A connection's first bytes, with `count` identical calls.
pub fn calls(count: u32, method: &str, request: &[u8]) -> Vec<u8> {
    let message = [&[0][..], &(request.len() as u32).to_be_bytes(), request].concat();
    let mut bytes = PREFACE.to_vec();
    for stream in (1..2 * count).step_by(2) {
        bytes.extend(headers(stream, END_HEADERS, method));
        bytes.extend(frame(DATA, END_STREAM, stream, &message));
    }
    bytes
}

/// Skips to the next frame of a kind, and returns its flags and payload. It never opens the
/// flow control window, so responses stall after 64 KiB.
pub fn await_frame(stream: &mut TcpStream, kind: u8) -> (u8, Vec<u8>) {
    loop {
        let mut head = [0; 9];
        stream.read_exact(&mut head).unwrap();
        let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
        stream.read_exact(&mut payload).unwrap();
        if head[3] == kind {
            return (head[4], payload);
        }
    }
}

/// Waits until a call ends, which for these clients means an error.
pub fn await_refusal(stream: &mut TcpStream) {
    while await_frame(stream, HEADERS).0 & END_STREAM == 0 {}
}

/// Lets the server send a gibibyte.
pub fn open_windows() -> Vec<u8> {
    [
        frame(SETTINGS, 0, 0, &[0, 4, 64, 0, 0, 0]),
        frame(WINDOW_UPDATE, 0, 0, &[64, 0, 0, 0]),
    ]
    .concat()
}

/// Waits until `count` calls have succeeded. A refused one would end without having begun.
pub fn await_responses(stream: &mut TcpStream, count: usize) {
    let mut headers_and_trailers = [0, 0];
    while headers_and_trailers[1] < count {
        headers_and_trailers[usize::from(await_frame(stream, HEADERS).0 & END_STREAM)] += 1;
    }
    assert_eq!(headers_and_trailers, [count; 2]);
}
