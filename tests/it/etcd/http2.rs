//! What busy but well-behaved gRPC clients do.

use std::io::Write as _;
use std::net::TcpStream;

use crate::support::http2::*;
use crate::support::member::Site;
use crate::support::side::Side;

/// Returns once the server has read everything that was sent.
fn ping(stream: &mut TcpStream) {
    stream.write_all(&frame(PING, 0, 0, &[0; 8])).unwrap();
    await_frame(stream, PING);
}

#[test]
fn bursts_of_cancellations_and_keep_alives_keep_the_connection() {
    let site = Site::new();
    let _member = site.start(Side::Ours, "");
    let mut bytes = PREFACE.to_vec();
    for stream in (1..600).step_by(2) {
        bytes.extend(headers(stream, END_HEADERS, "KV/Range"));
        bytes.extend(frame(RST_STREAM, 0, stream, &[0, 0, 0, 8]));
    }
    bytes.extend(headers(601, END_HEADERS, "Lease/LeaseKeepAlive"));
    // Most stay unread, because the responses do. All fit into the initial window.
    bytes.extend(frame(DATA, 0, 601, b"\0\0\0\0\x02\x08\x01").repeat(9000));
    ping(&mut send(site.client.port, &bytes));
}

#[test]
fn a_put_in_flight_survives_sigterm() {
    let site = Site::new();
    let member = site.start(Side::Ours, "--election-timeout=30000");
    let put = [PREFACE, &headers(1, END_HEADERS, "KV/Put")].concat();
    let mut stream = send(site.client.port, &put);
    ping(&mut stream);
    testkit::signal(member.child.id(), "TERM");
    await_frame(&mut stream, GOAWAY);
    stream
        .write_all(&frame(DATA, END_STREAM, 1, b"\0\0\0\0\x03\x0a\x01a"))
        .unwrap();
    await_responses(&mut stream, 1);
}
