//! HTTP: the page's files, and the way into the two WebSockets.

mod attach;
mod calls;
mod socket;
mod strangers;

use std::{sync::Arc, time::Duration};

use http::{
    HeaderValue, Method, Request, Response, StatusCode,
    header::{CONNECTION, CONTENT_TYPE, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, UPGRADE},
};
use net::http::{Body, Incoming};
use tokio::net::TcpListener;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

use self::socket::Socket;
pub(crate) use self::strangers::Strangers;
use crate::{
    access::{self, Access},
    files::Files,
    protocol::Hello,
    runs::Runs,
};

/// How long to wait for a file descriptor to become free.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// What all connections share.
pub(crate) struct Server {
    pub access: Access,
    pub files: Files,
    pub runs: Arc<Runs>,
    pub strangers: Strangers,
}

/// The WebSockets of [`crate::protocol`].
#[derive(Clone, Copy)]
enum Endpoint {
    Calls,
    Terminal,
}

impl Server {
    /// Never returns.
    pub(crate) async fn serve(self: Arc<Self>, listener: TcpListener) {
        let server = self.clone();
        let handler: net::http::Handler = Arc::new(move |request| {
            let mut response = server.respond(request);
            for (name, value) in access::HEADERS {
                let value = HeaderValue::from_static(value);
                response.headers_mut().insert(name, value);
            }
            Box::pin(std::future::ready(response))
        });
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            };
            // A failure here only costs latency.
            let _ = stream.set_nodelay(true);
            let handler = handler.clone();
            self.strangers.spawn(async move {
                let http = net::http::Server::default();
                http.serve(Box::new(stream), handler).await;
            });
            // Lets the connection that gave way close before the next is accepted.
            tokio::task::yield_now().await;
        }
    }

    fn respond(self: &Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        let endpoint = match request.uri().path() {
            "/socket" => Some(Endpoint::Calls),
            "/terminal" => Some(Endpoint::Terminal),
            _ => None,
        };
        if let Err(why) = self.access.check(request.headers(), endpoint.is_some()) {
            return refusal(StatusCode::FORBIDDEN, why);
        }
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            return refusal(StatusCode::METHOD_NOT_ALLOWED, "Only GET is allowed.\n");
        }
        if let Some(endpoint) = endpoint {
            return self.upgrade(request, endpoint);
        }
        match self.files.get(request.uri().path()) {
            Some((media_type, contents)) => response(StatusCode::OK, media_type, contents.into()),
            None => refusal(StatusCode::NOT_FOUND, "There is no such file.\n"),
        }
    }

    fn upgrade(
        self: &Arc<Self>,
        mut request: Request<Incoming>,
        endpoint: Endpoint,
    ) -> Response<Body> {
        let key = request.headers().get(SEC_WEBSOCKET_KEY);
        let accept = key.and_then(|key| derive_accept_key(key.as_bytes()).parse().ok());
        let Some(accept) = accept else {
            return refusal(StatusCode::BAD_REQUEST, "This is a WebSocket.\n");
        };
        let (server, stream) = (self.clone(), net::http::upgrade(request.extensions_mut()));
        self.strangers.spawn(async move {
            let Ok(stream) = stream.await else { return };
            let socket = Socket::accept(stream).await;
            match endpoint {
                Endpoint::Calls => {
                    if let Some((stream, _)) = socket.admit::<Hello>(&server.access).await {
                        tokio::spawn(calls::serve(server.runs.clone(), stream));
                    }
                }
                Endpoint::Terminal => {
                    if let Some((stream, attach)) = socket.admit(&server.access).await {
                        tokio::spawn(attach::serve(server.runs.clone(), stream, attach));
                    }
                }
            }
        });
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        response.headers_mut().extend([
            (CONNECTION, HeaderValue::from_static("Upgrade")),
            (UPGRADE, HeaderValue::from_static("websocket")),
            (SEC_WEBSOCKET_ACCEPT, accept),
        ]);
        response
    }
}

fn response(status: StatusCode, media_type: &'static str, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let media_type = HeaderValue::from_static(media_type);
    response.headers_mut().insert(CONTENT_TYPE, media_type);
    response
}

fn refusal(status: StatusCode, why: &'static str) -> Response<Body> {
    response(status, "text/plain; charset=utf-8", why.into())
}
