//! The client's side, for kubectl and crictl. Like current kubectl, it always uses WebSocket.

pub mod command;
pub mod port_forward;
mod terminal;

use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode, header};
use net::http::{Body, Incoming, Pool};
use net::{BoxFuture, Dialer};
use tokio_tungstenite::tungstenite::handshake::client::generate_key;

use crate::link::{Link, Role, spawn};

pub use terminal::DetachKeys;

/// The request headers that open a WebSocket with a subprotocol.
pub fn handshake(protocol: &str) -> [(&'static str, String); 5] {
    [
        ("connection", "Upgrade".to_owned()),
        ("upgrade", "websocket".to_owned()),
        ("sec-websocket-version", "13".to_owned()),
        ("sec-websocket-key", generate_key()),
        ("sec-websocket-protocol", protocol.to_owned()),
    ]
}

/// Sends a request to a runtime's streaming server, which doesn't use TLS.
pub fn request(
    url: &str,
    mut headers: HeaderMap,
) -> BoxFuture<'_, Result<Response<Incoming>, String>> {
    Box::pin(async move {
        let invalid = || format!("invalid streaming URL {url:?}");
        let mut request = Request::get(url)
            .body(Body::empty())
            .map_err(|_| invalid())?;
        let server = Pool::new(Dialer::tcp(
            request.uri().authority().ok_or_else(invalid)?.as_str(),
            None,
        ));
        headers.remove(header::HOST);
        *request.headers_mut() = headers;
        server
            .send(request)
            .await
            .map_err(|error| error.to_string())
    })
}

/// Opens a WebSocket to a runtime's streaming server.
pub async fn connect(url: &str, protocol: &str) -> Result<Link, String> {
    let headers = handshake(protocol).into_iter().filter_map(|(name, value)| {
        Some((
            HeaderName::from_static(name),
            HeaderValue::try_from(value).ok()?,
        ))
    });
    let mut response = request(url, headers.collect()).await?;
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        return Err(format!(
            "unable to upgrade connection: {}",
            response.status()
        ));
    }
    let stream = net::http::upgrade(response.extensions_mut())
        .await
        .map_err(|error| error.to_string())?;
    Ok(Link::websocket(stream, Role::Client).await)
}

/// For proxies: passes a backend's response on. After an upgrade, the two connections are joined,
/// so any protocol works.
pub fn relay(request: &mut http::Extensions, mut response: Response<Incoming>) -> Response<Body> {
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let client = net::http::upgrade(request);
        let backend = net::http::upgrade(response.extensions_mut());
        spawn(Box::pin(async move {
            if let (Ok(mut client), Ok(mut backend)) = (client.await, backend.await) {
                let _ = tokio::io::copy_bidirectional(&mut client, &mut backend).await;
            }
        }));
    }
    response.map(Body::new)
}
