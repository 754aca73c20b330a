//! The server's side of port-forward, which has two forms.
//!
//! - SPDY, plain or tunnelled through a WebSocket. For each TCP connection, the client opens an
//!   error stream and a data stream with the same request ID.
//! - The channels of a WebSocket. The request names the ports, and each gets one TCP connection,
//!   a data channel and an error channel.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{Either, select};
use http::header::SEC_WEBSOCKET_PROTOCOL;
use http::{Request, Response};
use net::BoxFuture;
use net::http::{Body, Incoming};
use tokio::sync::mpsc;

use crate::link::{
    Encoding, Framing, Link, QUEUE_LENGTH, Reader, Writer, copy_and_shut_down, spawn,
};
use crate::{spdy, upgrade};

/// How long the Pod may keep sending after the client has finished, as in containerd.
const HALF_CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_UNPAIRED_STREAMS: usize = 1024;
/// Keeps the channels' numbers within ASCII in base64's messages.
const MAX_PORTS: usize = 40;

const TUNNEL: &str = "SPDY/3.1+portforward.k8s.io";
const OVER_SPDY: [upgrade::Protocol; 1] = [("portforward.k8s.io", Encoding::Binary)];
const OVER_WEBSOCKET: [upgrade::Protocol; 4] = [
    (TUNNEL, Encoding::Binary),
    ("v4.channel.k8s.io", Encoding::Binary),
    ("v4.base64.channel.k8s.io", Encoding::Base64Channel),
    ("", Encoding::Binary),
];

/// An attempt to connect to a port. The error is sent to the client.
pub type Connecting = BoxFuture<'static, Result<net::Stream, String>>;

type Connect = Box<dyn Fn(u16) -> Connecting + Send>;

/// Whether the client asks for channels, and so must name its ports in the request.
pub fn uses_channels(request: &Request<Incoming>) -> bool {
    let mut offered = request.headers().get_all(SEC_WEBSOCKET_PROTOCOL).iter();
    upgrade::is_websocket(request)
        && !offered.any(|names| names.to_str().is_ok_and(|names| names.contains(TUNNEL)))
}

/// Reads the values of the kubelet's parameter `port`, each a list with commas.
///
/// # Errors
/// There are no ports or too many, or one is invalid.
pub fn parse_ports(values: &[&str]) -> Result<Vec<u16>, String> {
    let mut ports = Vec::new();
    for value in values {
        for port in value.split(',') {
            ports.push(match port.parse() {
                Ok(0) => return Err(format!("port {value:?} must be > 0")),
                Ok(port) => port,
                Err(_) => return Err(format!("unable to parse {value:?} as a port")),
            });
        }
    }
    match ports.len() {
        0 => Err("query parameter \"port\" is required".into()),
        1..=MAX_PORTS => Ok(ports),
        _ => Err(format!("at most {MAX_PORTS} ports can share a WebSocket")),
    }
}

/// Upgrades the connection, and forwards until the client disconnects. Only channels use `ports`;
/// their connection also ends once all ports have closed.
pub fn serve(mut request: Request<Incoming>, ports: Vec<u16>, connect: Connect) -> Response<Body> {
    let is_websocket = upgrade::is_websocket(&request);
    upgrade::accept(
        &mut request,
        if is_websocket {
            &OVER_WEBSOCKET[..]
        } else {
            &OVER_SPDY[..]
        },
        Box::new(
            move |link, protocol| match is_websocket && protocol != TUNNEL {
                true => Box::pin(serve_channels(link, ports, connect)),
                false => Box::pin(pair_streams(link, connect)),
            },
        ),
    )
}

async fn serve_channels(link: Link, ports: Vec<u16>, connect: Connect) {
    let Link {
        mut incoming,
        outgoing,
    } = link;
    let mut inputs = BTreeMap::new();
    for (number, port) in (0..u8::MAX).step_by(2).zip(ports) {
        let [data, errors] = [number, number + 1].map(|number| Writer {
            outgoing: outgoing.clone(),
            framing: Framing::Channel(number),
        });
        // Each channel begins with its port.
        data.send(&port.to_le_bytes()).await;
        errors.send(&port.to_le_bytes()).await;
        let (input, reader) = mpsc::channel(QUEUE_LENGTH);
        inputs.insert(number, input);
        spawn(Box::pin(forward(connect(port), reader, data, errors)));
    }
    drop(outgoing);
    while let Some(message) = incoming.recv().await {
        if let Some(input) = message.first().and_then(|number| inputs.get(number)) {
            let _ = input.send(message.slice(1..)).await;
        }
    }
}

async fn pair_streams(link: Link, connect: Connect) {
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
        spawn(Box::pin(forward(
            connecting,
            data.reader,
            data.writer,
            errors.writer,
        )));
    }
}

async fn forward(connecting: Connecting, mut input: Reader, output: Writer, errors: Writer) {
    match connecting.await {
        Ok(socket) => {
            let (mut source, mut sink) = tokio::io::split(socket);
            let (up, down) = (
                copy_and_shut_down(&mut input, &mut sink),
                output.send_all(&mut source),
            );
            if let Either::Left(((), down)) = select(up, down).await {
                let _ = tokio::time::timeout(HALF_CLOSE_TIMEOUT, down).await;
            }
        }
        Err(message) => drop(errors.send(message.as_bytes()).await),
    }
    output.close().await;
    errors.close().await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_read_from_lists() {
        assert_eq!(parse_ports(&["80,81", "65535"]), Ok(vec![80, 81, 65535]));
        for values in [
            &[][..],
            &[""],
            &["0"],
            &["80,"],
            &["65536"],
            &["1"; MAX_PORTS + 1],
        ] {
            assert!(parse_ports(values).is_err(), "{values:?}");
        }
    }
}
