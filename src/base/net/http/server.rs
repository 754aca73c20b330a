//! The server: HTTP/1.1 with upgrades or HTTP/2, whichever the client starts with.

use std::convert::Infallible;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use http::header::CONTENT_LENGTH;
use http::{Method, Request, Response, Version};
use hyper::body::Body as _;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use tokio::net::TcpListener;

use super::inline::{Executor, Inline};
use super::{Body, Incoming, Keepalive};
use crate::{BoxFuture, Stream, tls};

/// How long a client may take to send the headers of a request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// Requests that a client may cancel before the server has seen them. With h2's default of 20, a
/// few timeouts during a stall would close the connection, and all its watches.
const MAX_EARLY_RESETS: usize = 4096;
const INLINE_STREAM_WINDOW_BYTES: u32 = 512 << 10;
/// h2 closes a connection whose unread data frames, at 256 bytes each, fill half of its window. A
/// stream of the smallest gRPC messages must run out of its own window first.
const INLINE_CONNECTION_WINDOW_BYTES: u32 = 128 * INLINE_STREAM_WINDOW_BYTES;

/// Answers requests.
pub type Handler =
    Arc<dyn Fn(Request<Incoming>) -> BoxFuture<'static, Response<Body>> + Send + Sync>;

/// HTTP/2 settings of a server.
#[derive(Debug, Clone, Copy)]
pub struct ServerOptions {
    /// The limit per connection.
    pub max_concurrent_streams: u32,
    /// `None` sends no pings.
    pub keepalive: Option<Keepalive>,
}

/// Serves connections.
#[derive(Clone)]
pub struct Server {
    options: ServerOptions,
    inline: bool,
}

impl Default for Server {
    /// A server with the defaults of Go's `net/http`.
    fn default() -> Self {
        Self::new(ServerOptions {
            max_concurrent_streams: 250,
            keepalive: None,
        })
    }
}

impl Server {
    /// A server that runs each HTTP/2 request in a task of its own.
    pub fn new(options: ServerOptions) -> Self {
        Self {
            options,
            inline: false,
        }
    }

    /// Runs the requests of an HTTP/2 connection concurrently in one task, instead of in a task
    /// each. That is much cheaper, but a handler that computes for long delays the others.
    #[must_use]
    pub fn with_inline_handlers(self) -> Self {
        Self {
            inline: true,
            ..self
        }
    }

    fn builder(&self, executor: Executor) -> auto::Builder<Executor> {
        let options = self.options;
        let mut builder = auto::Builder::new(executor);
        builder
            .http1()
            .timer(TokioTimer::new())
            // As Go writes them.
            .title_case_headers(true)
            .header_read_timeout(HEADER_TIMEOUT);
        let mut http2 = builder.http2();
        http2
            .timer(TokioTimer::new())
            .max_pending_accept_reset_streams(MAX_EARLY_RESETS)
            .max_concurrent_streams(options.max_concurrent_streams);
        if self.inline {
            http2
                .initial_stream_window_size(INLINE_STREAM_WINDOW_BYTES)
                .initial_connection_window_size(INLINE_CONNECTION_WINDOW_BYTES);
        }
        if let Some(Keepalive { interval, timeout }) = options.keepalive {
            http2
                .keep_alive_interval(interval)
                .keep_alive_timeout(timeout);
        }
        builder
    }

    /// Serves one connection until it ends. Errors concern only the client and are ignored.
    pub fn serve(&self, stream: Stream, handler: Handler) -> BoxFuture<'_, ()> {
        self.serve_until(stream, handler, Box::pin(pending()))
    }

    /// Like [`Server::serve`], but only finishes the requests in flight once `shutdown` is ready.
    pub fn serve_until<'a>(
        &'a self,
        stream: Stream,
        handler: Handler,
        shutdown: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, ()> {
        if !self.inline {
            return self.connection(stream, handler, shutdown, Executor(None));
        }
        let inline = Inline::new(stream);
        let (stream, executor) = (Box::new(inline.clone()), Executor(Some(inline.clone())));
        Box::pin(inline.drive(self.connection(stream, handler, shutdown, executor)))
    }

    fn connection<'a>(
        &self,
        stream: Stream,
        handler: Handler,
        shutdown: BoxFuture<'a, ()>,
        executor: Executor,
    ) -> BoxFuture<'a, ()> {
        let service = service_fn(move |request: Request<Incoming>| {
            // hyper leaves the body out by itself only in HTTP/1.
            let omits_body =
                request.method() == Method::HEAD && request.version() == Version::HTTP_2;
            let response = handler(request);
            async move {
                let mut response = response.await;
                if omits_body {
                    omit_body(&mut response);
                }
                Ok::<_, Infallible>(response)
            }
        });
        let builder = self.builder(executor);
        Box::pin(async move {
            let connection = builder.serve_connection_with_upgrades(TokioIo::new(stream), service);
            let mut connection = pin!(connection);
            tokio::select! {
                _ = &mut connection => return,
                () = shutdown => connection.as_mut().graceful_shutdown(),
            }
            let _ = connection.await;
        })
    }

    /// Serves all connections of a listener, with TLS if it is configured. Never returns.
    pub fn listen(
        self,
        listener: TcpListener,
        tls: Option<tls::ServerConfig>,
        handler: Handler,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            loop {
                let Ok((stream, _)) = listener.accept().await else {
                    // Usually the process is out of file descriptors until a connection closes.
                    tokio::time::sleep(Duration::from_millis(50)).await;
                    continue;
                };
                // A failure here only costs latency.
                let _ = stream.set_nodelay(true);
                let (server, tls, handler) = (self.clone(), tls.clone(), handler.clone());
                tokio::spawn(async move {
                    let mut stream: Stream = Box::new(stream);
                    if let Some(config) = tls {
                        // A rejected client learns the reason from the alert.
                        let Ok(accepted) = tls::accept(config, stream).await else {
                            return;
                        };
                        stream = accepted.stream;
                    }
                    server.serve(stream, handler).await;
                });
            }
        })
    }
}

/// Removes the body of a response to `HEAD`, but still announces its length if that is known.
fn omit_body(response: &mut Response<Body>) {
    let body = std::mem::take(response.body_mut());
    if let Some(length @ 1..) = body.size_hint().exact() {
        let header = response.headers_mut().entry(CONTENT_LENGTH);
        header.or_insert(length.into());
    }
}
