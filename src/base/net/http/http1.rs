//! The HTTP/1.1 client.

use std::time::{Duration, Instant};

use http::{HeaderValue, Method, Request, Response, Uri, header};
use hyper::body::Body as _;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;

use super::{Body, Incoming};
use crate::{BoxFuture, Dialer, Error, ErrorKind, Result, Stream, tls};

/// Older connections are not reused: etcd closes peer connections after 5 idle seconds.
const MAX_IDLE: Duration = Duration::from_secs(3);

/// HTTP/1.1 connections to one server. A response can outlive its pool.
pub struct Pool {
    dialer: Dialer,
    proxy: Option<Dialer>,
    /// Each with the time of its last response, whose body may still be streaming.
    connections: Mutex<Vec<(SendRequest<Body>, Instant)>>,
}

impl Pool {
    /// An empty pool. The first request opens a connection.
    pub fn new(dialer: Dialer) -> Self {
        Self {
            dialer,
            proxy: None,
            connections: Mutex::default(),
        }
    }

    /// Connects through an HTTP proxy. TLS is tunnelled with `CONNECT`.
    pub fn with_proxy(self, proxy: Dialer) -> Self {
        Self {
            proxy: Some(proxy),
            ..self
        }
    }

    /// Sends a request on an idle or new connection, adding `Host` if it is missing.
    ///
    /// If a reused connection turns out to be closed, the request is repeated when that is
    /// safe: it was never written, or it is a GET without a body.
    pub fn send(&self, mut request: Request<Body>) -> BoxFuture<'_, Result<Response<Incoming>>> {
        let target = request.uri().path_and_query().cloned();
        *request.uri_mut() = target.map(Uri::from).unwrap_or_default();
        if self.proxy.is_some()
            && self.dialer.tls.is_none()
            && let Ok(absolute) = format!("http://{}{}", self.dialer.address, request.uri()).parse()
        {
            *request.uri_mut() = absolute;
        }
        if let Ok(host) = HeaderValue::from_str(self.dialer.address.authority()) {
            request.headers_mut().entry(header::HOST).or_insert(host);
        }
        Box::pin(async move {
            loop {
                let (mut sender, reused) = match self.take_idle() {
                    Some(sender) => (sender, true),
                    None => (self.connect().await?, false),
                };
                let copy = reused.then(|| copy_of_get(&request)).flatten();
                match sender.try_send_request(request).await {
                    Ok(response) => {
                        self.connections.lock().push((sender, Instant::now()));
                        return Ok(response);
                    }
                    Err(mut error) => match error.take_message().or(copy) {
                        Some(again) if reused => request = again,
                        _ => return Err(error.into_error().into()),
                    },
                }
            }
        })
    }

    fn take_idle(&self) -> Option<SendRequest<Body>> {
        let mut all = self.connections.lock();
        all.retain(|(sender, used)| !sender.is_closed() && used.elapsed() < MAX_IDLE);
        let idle = all.iter().rposition(|(sender, _)| sender.is_ready())?;
        Some(all.remove(idle).0)
    }

    async fn connect(&self) -> Result<SendRequest<Body>> {
        let first_hop = self.proxy.as_ref().unwrap_or(&self.dialer);
        let mut sender = start(first_hop.dial().await?).await?;
        let (Some(_), Some(config)) = (&self.proxy, &self.dialer.tls) else {
            return Ok(sender);
        };
        let address = &self.dialer.address;
        let request = Request::connect(address.authority())
            .header(header::HOST, address.authority())
            .body(Body::empty())
            .map_err(|error| Error::new(ErrorKind::Dial, error.to_string()))?;
        let mut response = sender.send_request(request).await?;
        if !response.status().is_success() {
            return Err(Error::new(
                ErrorKind::Dial,
                format!("proxyconnect: {}", response.status()),
            ));
        }
        let tunnel = super::upgrade(response.extensions_mut()).await?;
        let name = self.dialer.server_name.as_deref().unwrap_or(address.host());
        start(tls::connect(config, name, None, tunnel).await?).await
    }
}

async fn start(stream: Stream) -> Result<SendRequest<Body>> {
    let (sender, connection) = handshake(TokioIo::new(stream)).await?;
    // Its errors are reported by the request in flight.
    tokio::spawn(connection.with_upgrades());
    Ok(sender)
}

fn copy_of_get(request: &Request<Body>) -> Option<Request<Body>> {
    (request.method() == Method::GET && request.body().is_end_stream()).then(|| {
        let mut copy = Request::new(Body::empty());
        *copy.uri_mut() = request.uri().clone();
        *copy.headers_mut() = request.headers().clone();
        copy
    })
}
