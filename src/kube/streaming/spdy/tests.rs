use super::*;
use crate::Role;

#[test]
fn header_blocks_from_zlib_are_decoded() {
    // Compressed by zlib at level 9. The first refers to the dictionary, the second to the first.
    let mut decoder = headers::Decoder::new();
    for (hex, kind) in [
        (
            "78f9e3c6a7c202e50e703a2b294a4dcc851625aca9a080c65a5271219c07000000ffff",
            "error",
        ),
        ("c2aeb5b824052c85572b000000ffff", "stdin"),
    ] {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex");
        let block: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
        let expected = [("streamtype", kind), ("content-length", "text/plain")];
        assert_eq!(
            decoder.decode(&block).expect("headers"),
            expected.map(|(name, value)| (name.into(), value.into()))
        );
    }
}

#[tokio::test]
async fn streams_are_tunnelled_through_a_websocket() {
    let (near, far) = tokio::io::duplex(7);
    let mut client = Session::new(Link::websocket(Box::new(near), Role::Client).await);
    let mut server = Session::new(Link::websocket(Box::new(far), Role::Server).await);
    let mut ours = client.open(&[("port", "80")]).await.expect("open");
    let mut theirs = server.accept().await.expect("accept");
    assert_eq!(theirs.header("port"), "80");
    ours.writer.close().await;
    assert_eq!(theirs.reader.recv().await, None);
    assert!(theirs.writer.send(b"half open").await);
    drop((theirs, server));
    assert_eq!(ours.reader.recv().await.expect("data"), "half open");
    assert_eq!(ours.reader.recv().await, None);
}

#[tokio::test]
async fn pings_are_answered_and_malformed_frames_end_the_session() {
    let huge = headers::Encoder::default().encode(&[("a", &"b".repeat(70_000))]);
    for payload in [
        &[][..],
        &[0; 5],
        &[0xff; 40],
        &[&[0; 10][..], &huge].concat(),
    ] {
        let (near, far) = tokio::io::duplex(4096);
        let mut client = Link::raw(Box::new(near));
        let mut server = Session::new(Link::raw(Box::new(far)));
        let ping = spdy_frame(PING, 0, &[0, 0, 0, 1]);
        client.outgoing.send(ping.clone()).await.expect("send");
        assert_eq!(client.incoming.recv().await, Some(ping));
        client
            .outgoing
            .send(spdy_frame(SYN_STREAM, 0, payload))
            .await
            .expect("send");
        assert!(server.accept().await.is_none());
    }
}
