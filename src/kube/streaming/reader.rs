//! Sends the body of a response through a WebSocket, for clients such as browsers.

use bytes::Bytes;
use futures_util::StreamExt as _;
use http::{Request, Response};
use net::http::{Body, Incoming};

use crate::link::{Encoding, Link};
use crate::upgrade::{self, Protocol};

/// Sends a container's log, after an empty message.
pub fn log(request: &mut Request<Incoming>, body: Body) -> Response<Body> {
    let protocols = [
        ("binary.k8s.io", Encoding::Binary),
        ("base64.binary.k8s.io", Encoding::Base64),
        ("", Encoding::Binary),
    ];
    serve(request, &protocols, Some(Bytes::new()), body)
}

/// Sends each event of a watch in JSON as a message.
pub fn watch(request: &mut Request<Incoming>, body: Body) -> Response<Body> {
    serve(request, &[("", Encoding::Text)], None, body)
}

fn serve(
    request: &mut Request<Incoming>,
    protocols: &[Protocol],
    first: Option<Bytes>,
    body: Body,
) -> Response<Body> {
    let send = |Link { outgoing, .. }| async move {
        let mut chunks = futures_util::stream::iter(first.map(Ok)).chain(body.into_data_stream());
        loop {
            tokio::select! {
                chunk = chunks.next() => match chunk {
                    Some(Ok(data)) => drop(outgoing.send(data).await),
                    _ => return,
                },
                () = outgoing.closed() => return,
            }
        }
    };
    upgrade::accept(request, protocols, Box::new(|link, _| Box::pin(send(link))))
}
