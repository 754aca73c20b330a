//! The server's side of the HTTP upgrade, with the choice of a subprotocol.

use http::header::{CONNECTION, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, UPGRADE};
use http::{HeaderValue, Request, Response, StatusCode};
use net::BoxFuture;
use net::http::{Body, Incoming};
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

use crate::link::{Encoding, Link, Role, spawn};

/// A response with an error in plain text.
pub fn refuse(status: StatusCode, text: &str) -> Response<Body> {
    let mut response = Response::new(Body::from(format!("{text}\n")));
    *response.status_mut() = status;
    response
}

fn upgrades_to(request: &Request<Incoming>, name: &str) -> bool {
    request
        .headers()
        .get(UPGRADE)
        .is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(name.as_bytes()))
}

/// Whether the client asks for a WebSocket.
pub fn is_websocket(request: &Request<Incoming>) -> bool {
    upgrades_to(request, "websocket")
}

/// A subprotocol's name, and its encoding in a WebSocket. An empty name is for clients that offer none.
pub(crate) type Protocol = (&'static str, Encoding);

/// Serves a connection, given the name of its subprotocol.
type Serve = Box<dyn FnOnce(Link, &'static str) -> BoxFuture<'static, ()> + Send>;

/// Accepts the client's first choice among `supported`, and runs `serve` in a new task.
pub(crate) fn accept(
    request: &mut Request<Incoming>,
    supported: &[Protocol],
    serve: Serve,
) -> Response<Body> {
    let key = request
        .headers()
        .get(SEC_WEBSOCKET_KEY)
        .filter(|_| is_websocket(request));
    let proof = key.and_then(|key| HeaderValue::try_from(derive_accept_key(key.as_bytes())).ok());
    let (transport, header) = match proof {
        Some(_) => ("websocket", "sec-websocket-protocol"),
        None => ("SPDY/3.1", "x-stream-protocol-version"),
    };
    if !upgrades_to(request, transport) {
        return refuse(
            StatusCode::BAD_REQUEST,
            "unable to upgrade: missing upgrade headers in request",
        );
    }
    let values = request
        .headers()
        .get_all(header)
        .iter()
        .flat_map(HeaderValue::to_str);
    let offered: Vec<&str> = values
        .flat_map(|value| value.split(','))
        .map(str::trim)
        .collect();
    let Some(&(protocol, encoding)) = offered
        .iter()
        .chain(offered.is_empty().then_some(&""))
        .find_map(|name| supported.iter().find(|ours| ours.0 == *name))
    else {
        let supported = Vec::from_iter(supported.iter().map(|ours| ours.0));
        let (offered, supported) = (offered.join(" "), supported.join(" "));
        let text = format!(
            "unable to upgrade: unable to negotiate protocol: client supports [{offered}], server \
             accepts [{supported}]"
        );
        return refuse(StatusCode::FORBIDDEN, &text);
    };
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let headers = response.headers_mut();
    headers.insert(CONNECTION, HeaderValue::from_static("Upgrade"));
    headers.insert(UPGRADE, HeaderValue::from_static(transport));
    if !protocol.is_empty() {
        headers.insert(header, HeaderValue::from_static(protocol));
    }
    let is_websocket = proof.is_some();
    if let Some(proof) = proof {
        headers.insert(SEC_WEBSOCKET_ACCEPT, proof);
    }
    let upgrade = net::http::upgrade(request.extensions_mut());
    spawn(Box::pin(async move {
        match upgrade.await {
            Ok(stream) if is_websocket => {
                serve(
                    Link::encoded(stream, Role::Server, encoding).await,
                    protocol,
                )
                .await
            }
            Ok(stream) => serve(Link::raw(stream), protocol).await,
            // The client has left.
            Err(_) => {}
        }
    }));
    response
}
