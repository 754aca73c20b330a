//! The server's side of port-forward: SPDY, plain or tunnelled through a WebSocket. For each TCP
//! connection, the client opens an error stream and a data stream with the same request ID.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{Either, select};
use http::{Request, Response};
use net::BoxFuture;
use net::http::{Body, Incoming};

use crate::link::{Encoding, Link, Writer, copy_and_shut_down, spawn};
use crate::{spdy, upgrade};

/// How long the Pod may keep sending after the client has finished, as in containerd.
const HALF_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_UNPAIRED_STREAMS: usize = 1024;

/// An attempt to connect to a port. The error is sent to the client.
pub type Connecting = BoxFuture<'static, Result<net::Stream, String>>;

/// Upgrades the connection, and forwards until the client disconnects.
pub fn serve(
    mut request: Request<Incoming>,
    connect: Box<dyn Fn(u16) -> Connecting + Send>,
) -> Response<Body> {
    let protocol = if upgrade::is_websocket(&request) {
        "SPDY/3.1+portforward.k8s.io"
    } else {
        "portforward.k8s.io"
    };
    upgrade::accept(
        &mut request,
        &[(protocol, Encoding::Binary)],
        Box::new(|link, _| Box::pin(pair_streams(link, connect))),
    )
}

async fn pair_streams(link: Link, connect: Box<dyn Fn(u16) -> Connecting + Send>) {
    let mut session = spdy::Session::new(link);
    let mut unpaired = BTreeMap::new();
    while unpaired.len() < MAX_UNPAIRED_STREAMS
        && let Some(stream) = session.accept().await
    {
        let id = stream.header("requestid").to_owned();
        let (data, errors) = match unpaired.remove(&id) {
            Some(other) if stream.header("streamtype") == "data" => (stream, other),
            Some(other) => (other, stream),
            None => {
                unpaired.insert(id, stream);
                continue;
            }
        };
        let port = data.header("port");
        let connecting = match port.parse() {
            Ok(port @ 1..) => connect(port),
            _ => Box::pin(std::future::ready(Err(format!(
                "unable to parse {port:?} as a port"
            )))),
        };
        spawn(Box::pin(forward(connecting, data, errors.writer)));
    }
}

async fn forward(connecting: Connecting, mut data: spdy::Stream, errors: Writer) {
    match connecting.await {
        Ok(socket) => {
            let (mut source, mut sink) = tokio::io::split(socket);
            let (up, down) = (
                copy_and_shut_down(&mut data.reader, &mut sink),
                data.writer.send_all(&mut source),
            );
            if let Either::Left(((), down)) = select(up, down).await {
                let _ = tokio::time::timeout(HALF_CLOSE_TIMEOUT, down).await;
            }
        }
        Err(message) => drop(errors.send(message.as_bytes()).await),
    }
    data.writer.close().await;
    errors.close().await;
}
