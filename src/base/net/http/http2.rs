//! The HTTP/2 client. [`Connection`] and [`Channel`] are also transports for tonic's clients.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use axum_core::BoxError;
use bytes::Bytes;
use http::uri::{Authority, PathAndQuery};
use http::{Request, Response, Uri};
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::preface::{Failure, Preface, Watched};
use super::{Body, Incoming};
use crate::{BoxFuture, Dialer, Error, ErrorKind, Result};

type ResponseFuture = BoxFuture<'static, Result<Response<Incoming>>>;

/// Each unread response holds up to 2 MiB of this. With hyper's 5 MiB, three would block all others.
const CONNECTION_WINDOW_BYTES: u32 = 128 << 20;

/// HTTP/2 pings that detect a dead peer.
#[derive(Debug, Clone, Copy)]
pub struct Keepalive {
    /// The silence after which a ping is sent.
    pub interval: Duration,
    /// The connection is closed if the reply takes longer.
    pub timeout: Duration,
}

impl Default for Keepalive {
    /// What the API server uses for etcd.
    fn default() -> Self {
        Self {
            interval: Duration::from_secs(30),
            timeout: Duration::from_secs(10),
        }
    }
}

/// One HTTP/2 connection; clones share it.
#[derive(Clone)]
pub struct Connection {
    sender: SendRequest<Body>,
    scheme: &'static str,
    authority: Authority,
    preface: Preface,
    /// The sender is dropped when the connection ends.
    alive: watch::Receiver<()>,
    timeout: Option<Duration>,
}

impl Connection {
    /// Connects and, like grpc-go, waits for the server's settings. With TLS 1.3, a rejected
    /// client certificate shows only then.
    pub fn open(dialer: &Dialer, keepalive: Keepalive) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            let opening = tokio::time::timeout(dialer.timeout, Self::handshake(dialer, keepalive));
            opening.await.map_err(|_| dialer.address.timed_out())?
        })
    }

    async fn handshake(dialer: &Dialer, keepalive: Keepalive) -> Result<Self> {
        let (stream, ends) = dialer.open(Some("h2")).await?;
        let authority = dialer.address.authority().parse().map_err(|_| {
            Error::new(
                ErrorKind::Dial,
                format!("invalid address {}", dialer.address),
            )
        })?;
        let (stream, preface) = Watched::new(stream, ends);
        let failure = || match preface.failure() {
            Failure::Read(why) => Error::new(ErrorKind::Preface, why),
            Failure::Write(why) => Error::new(ErrorKind::Transfer, why),
        };
        let (sender, driver) = Builder::new(TokioExecutor::new())
            .timer(TokioTimer::new())
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .keep_alive_interval(keepalive.interval)
            .keep_alive_timeout(keepalive.timeout)
            .handshake(TokioIo::new(stream))
            .await
            .map_err(|_| failure())?;
        let (running, mut alive) = watch::channel(());
        tokio::spawn(async move {
            // Its errors are reported by the requests in flight.
            let _ = driver.await;
            drop(running);
        });
        tokio::select! {
            () = preface.seen() => {}
            _ = alive.changed() => {}
        }
        if !preface.was_seen() {
            return Err(failure());
        }
        if preface.looks_wrong() {
            return Err(Error::new(ErrorKind::Preface, "http2: frame too large"));
        }
        Ok(Self {
            sender,
            scheme: dialer.scheme(),
            authority,
            preface,
            alive,
            timeout: None,
        })
    }

    /// Limits the time until the headers of each response arrive. By default there is no limit.
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self {
            timeout: Some(timeout),
            ..self
        }
    }

    /// Whether the connection has ended, so that it takes no more requests.
    pub fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// Waits until the connection ends.
    pub async fn closed(mut self) {
        let _ = self.alive.changed().await;
    }

    fn send(&mut self, mut request: Request<Body>) -> ResponseFuture {
        let target = request.uri().path_and_query().cloned();
        let uri = Uri::builder()
            .scheme(self.scheme)
            .authority(self.authority.clone())
            .path_and_query(target.unwrap_or(PathAndQuery::from_static("/")));
        *request.uri_mut() = uri.build().expect("all parts are already parsed");
        let response = self.sender.send_request(request);
        let too_slow = |_| Error::new(ErrorKind::Transfer, "context deadline exceeded");
        match self
            .timeout
            .map(|limit| tokio::time::Instant::now() + limit)
        {
            None => Box::pin(async { Ok(response.await?) }),
            Some(deadline) => Box::pin(async move {
                Ok(tokio::time::timeout_at(deadline, response)
                    .await
                    .map_err(too_slow)??)
            }),
        }
    }
}

/// An HTTP/2 connection that is opened on demand, and again after it breaks. Clones share it.
/// Requests are never repeated.
#[derive(Clone)]
pub struct Channel {
    shared: Arc<Shared>,
    timeout: Option<Duration>,
}

struct Shared {
    dialer: Box<dyn Fn() -> Dialer + Send + Sync>,
    keepalive: Keepalive,
    connecting: tokio::sync::Mutex<()>,
    /// The latest attempt to connect, and when it finished.
    latest: Mutex<Option<(Result<Connection>, Instant)>>,
    /// An attempt during which this changes isn't kept: its settings may be out of date.
    resets: AtomicU64,
}

impl Channel {
    /// `dialer` is called for each connection, so it can pick up renewed certificates.
    pub fn new(dialer: Box<dyn Fn() -> Dialer + Send + Sync>, keepalive: Keepalive) -> Self {
        let shared = Arc::new(Shared {
            dialer,
            keepalive,
            connecting: tokio::sync::Mutex::default(),
            latest: Mutex::default(),
            resets: AtomicU64::default(),
        });
        Self {
            shared,
            timeout: None,
        }
    }

    /// See [`Connection::with_timeout`].
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self {
            timeout: Some(timeout),
            ..self
        }
    }

    /// Sends a request, connecting first if necessary.
    pub fn send(&self, request: Request<Body>) -> ResponseFuture {
        let channel = self.clone();
        Box::pin(async move {
            let mut connection = channel.connection().await?;
            connection.timeout = channel.timeout;
            connection.send(request).await
        })
    }

    /// Makes the next request use a new connection. Requests in flight continue.
    pub fn reset(&self) {
        self.shared.resets.fetch_add(1, Ordering::SeqCst);
        *self.shared.latest.lock() = None;
    }

    /// Why there is no connection, as grpc-go reports it. `None` while there is one, and
    /// before the first attempt.
    pub fn grpc_error(&self) -> Option<String> {
        match &self.shared.latest.lock().as_ref()?.0 {
            Err(error) => Some(error.grpc()),
            Ok(connection) if connection.is_closed() => {
                let (Failure::Read(why) | Failure::Write(why)) = connection.preface.failure();
                let description = go::quote(&format!("error reading from server: {why}"));
                Some(format!("connection error: desc = {description}"))
            }
            Ok(_) => None,
        }
    }

    async fn connection(&self) -> Result<Connection> {
        let requested = Instant::now();
        let _turn = self.shared.connecting.lock().await;
        match &*self.shared.latest.lock() {
            Some((Ok(connection), _)) if !connection.is_closed() => return Ok(connection.clone()),
            // Requests that waited for an attempt share its failure.
            Some((Err(error), failed)) if *failed > requested => return Err(error.clone()),
            _ => {}
        }
        let resets = self.shared.resets.load(Ordering::SeqCst);
        let attempt = Connection::open(&(self.shared.dialer)(), self.shared.keepalive).await;
        let mut latest = self.shared.latest.lock();
        if self.shared.resets.load(Ordering::SeqCst) == resets {
            *latest = Some((attempt.clone(), Instant::now()));
        }
        attempt
    }
}

impl<B> tower::Service<Request<B>> for Connection
where
    B: hyper::body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Incoming>;
    type Error = Error;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<()>> {
        self.sender.poll_ready(context).map_err(Error::from)
    }

    fn call(&mut self, request: Request<B>) -> ResponseFuture {
        self.send(request.map(Body::new))
    }
}

impl<B> tower::Service<Request<B>> for Channel
where
    B: hyper::body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response<Incoming>;
    type Error = Error;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<B>) -> ResponseFuture {
        self.send(request.map(Body::new))
    }
}
