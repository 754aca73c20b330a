//! Listeners and connections: optional TLS, and automatic detection of HTTP/1.1 or HTTP/2.

use std::{
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use axum_core::{body::Body, extract::Request, response::Response};
use go::url::Url;
use http::{Method, header};
use hyper::body::Body as _;
use net::http::Server;
use net::tls::{Certificate, ServerConfig};
use net::{BoxFuture, Stream};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::{TcpListener, TcpSocket, UnixListener};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::{
    rpc,
    tls::{PeerCheck, TlsError, TlsInfo},
};

/// Queue of connections that are not accepted yet.
const BACKLOG: u32 = 1024;

/// Socket options set by flags.
#[derive(Clone, Copy, Debug, Default)]
pub struct SocketOptions {
    /// `--socket-reuse-port`.
    pub reuse_port: bool,
    /// `--socket-reuse-address`. Rust sets it on every listener, as Go does.
    pub reuse_address: bool,
}

/// A listening socket.
pub enum Listener {
    /// TCP.
    Tcp(TcpListener),
    /// A Unix socket, whose file is removed on drop.
    Unix(UnixListener, PathBuf),
}

impl Listener {
    /// The address as logs show it.
    #[must_use]
    pub fn address(&self) -> String {
        match self {
            Self::Tcp(listener) => listener
                .local_addr()
                .map(|address| address.to_string())
                .unwrap_or_default(),
            Self::Unix(_, path) => path.display().to_string(),
        }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        if let Self::Unix(_, path) = self {
            // It may have been removed already.
            let _ = std::fs::remove_file(path);
        }
    }
}

/// Listens at a URL.
///
/// # Errors
/// Go's message, such as: `listen tcp 127.0.0.1:2379: bind: address already in use`.
pub async fn bind(url: &Url, options: SocketOptions) -> io::Result<Listener> {
    if url.is_unix() {
        let path = format!("{}{}", url.host, url.path);
        // A socket left behind by a process that was killed.
        let _ = std::fs::remove_file(&path);
        let listener = UnixListener::bind(Path::new(&path)).map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("listen unix {path}: bind: {}", go::errno(&error)),
            )
        })?;
        return Ok(Listener::Unix(listener, PathBuf::from(path)));
    }
    let wrapped = |step: &str, error: &io::Error| {
        io::Error::new(
            error.kind(),
            format!("listen tcp {}: {step}: {}", url.host, go::errno(error)),
        )
    };
    let mut addresses: Vec<SocketAddr> = tokio::net::lookup_host(&url.host)
        .await
        .map_err(|error| wrapped("lookup", &error))?
        .collect();
    // Prefer IPv4 for "localhost", as Go does.
    addresses.sort_by_key(SocketAddr::is_ipv6);
    let address = *addresses
        .first()
        .ok_or_else(|| wrapped("lookup", &io::ErrorKind::NotFound.into()))?;
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    };
    let listen = |socket: TcpSocket| {
        socket.set_reuseaddr(true)?;
        if options.reuse_port {
            socket.set_reuseport(true)?;
        }
        socket.bind(address)?;
        socket.listen(BACKLOG)
    };
    socket
        .and_then(listen)
        .map(Listener::Tcp)
        .map_err(|error| wrapped("bind", &error))
}

/// A listener's TLS configuration and client certificate checks.
#[derive(Clone)]
pub struct TlsEndpoint {
    config: ServerConfig,
    check: Arc<PeerCheck>,
    /// `client` or `peer`, for logging.
    what: &'static str,
    /// Whether the port also serves clients without TLS.
    pub optional: bool,
}

impl TlsEndpoint {
    /// `what` is `client` or `peer`; `san` as in [`TlsInfo::peer_check`].
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(info: &TlsInfo, what: &'static str, san: bool) -> Result<Self, TlsError> {
        Ok(Self {
            config: info.server_config()?,
            check: Arc::new(info.peer_check(san)),
            what,
            optional: false,
        })
    }
}

pub use net::http::ServerOptions as Http2;

/// Stops a server in two steps: `graceful` lets requests in flight finish, `now` closes every
/// connection.
#[derive(Clone, Debug, Default)]
pub struct Stop {
    /// Stops accepting connections and requests.
    pub graceful: CancellationToken,
    /// Closes all connections.
    pub now: CancellationToken,
}

/// Details of a request's connection, stored in its extensions.
#[derive(Clone, Debug, Default)]
pub struct Remote {
    /// The client's address; empty for a socket.
    pub address: String,
    /// Whether the connection uses TLS.
    pub secure: bool,
    /// The common name in the verified client certificate; empty if it has none. `None` without a
    /// certificate.
    pub common_name: Option<String>,
}

/// What a listener without TLS does when a client starts a TLS handshake.
#[derive(Clone, Copy, PartialEq)]
pub enum UnexpectedTls {
    /// Closes the connection, like etcd's client port, where it matches no protocol.
    Close,
    /// Answers `400 Bad Request`, like any HTTP server in Go.
    BadRequest,
}

/// The first byte of a TLS handshake record.
const TLS_HANDSHAKE: u8 = 0x16;

/// Answers HTTP requests. Their extensions hold a [`Remote`] and an [`rpc::Backlog`].
pub type Handler = Arc<dyn Fn(Request) -> BoxFuture<'static, Response> + Send + Sync>;

/// Boxes an async function as a [`Handler`].
pub fn handler<F>(handle: impl Fn(Request) -> F + Send + Sync + 'static) -> Handler
where
    F: Future<Output = Response> + Send + 'static,
{
    Arc::new(move |request| Box::pin(handle(request)))
}

/// Adds `Content-Length` to the response if its size is known, and omits the body for `HEAD`.
async fn respond(handler: Handler, request: Request) -> Response {
    let is_head = request.method() == Method::HEAD;
    let mut response = handler(request).await;
    if let Some(size) = response.size_hint().exact() {
        let length = response.headers_mut().entry(header::CONTENT_LENGTH);
        length.or_insert(size.into());
    }
    if is_head {
        *response.body_mut() = Body::empty();
    }
    response
}

/// What a listener serves.
pub struct Routes {
    /// A member's gRPC services. With `None`, gRPC calls go to `http` too.
    pub grpc: Option<rpc::Context>,
    /// Answers all other requests.
    pub http: Handler,
}

impl Routes {
    fn handler(&self, remote: Remote) -> net::http::Handler {
        let backlog = rpc::Backlog::default();
        // One reference count per connection, instead of several that all threads share.
        let grpc = self
            .grpc
            .as_ref()
            .map(|grpc| grpc.for_connection(backlog.clone()));
        let (grpc, http) = (grpc.map(Arc::new), self.http.clone());
        Arc::new(move |request| {
            let mut request = request.map(Body::new);
            if let Some(grpc) = grpc.clone()
                && is_grpc(&request)
            {
                if let Some(name) = remote.common_name.clone() {
                    request.extensions_mut().insert(rpc::CommonName(name));
                }
                return Box::pin(async move { grpc.call(request).await });
            }
            request.extensions_mut().insert(remote.clone());
            request.extensions_mut().insert(backlog.clone());
            Box::pin(respond(http.clone(), request))
        })
    }
}

/// Whether a request is a gRPC call.
#[must_use]
pub fn is_grpc(request: &Request) -> bool {
    request.version() == http::Version::HTTP_2
        && request
            .headers()
            .get(header::CONTENT_TYPE)
            .and_then(|value| value.to_str().ok())
            .is_some_and(|value| value.starts_with("application/grpc"))
}

/// Serves connections until `stop.graceful`, then waits for those that are open.
///
/// The future is boxed so that the request path is compiled in this crate, which is optimised.
pub fn serve(
    listener: Listener,
    tls: Option<TlsEndpoint>,
    unexpected_tls: UnexpectedTls,
    http2: Http2,
    routes: Routes,
    stop: Stop,
) -> BoxFuture<'static, ()> {
    let server = Arc::new(Connections {
        tls,
        unexpected_tls,
        server: Server::new(http2).with_inline_handlers(),
        routes,
        stop,
    });
    Box::pin(accept_until_stopped(listener, server))
}

async fn accept_until_stopped(listener: Listener, server: Arc<Connections>) {
    let connections = TaskTracker::new();
    let is_internal = server.unexpected_tls != UnexpectedTls::Close;
    loop {
        let next = async {
            let permit = super::descriptors::acquire(is_internal).await;
            (permit, accept(&listener).await)
        };
        let Some((permit, accepted)) = server.stop.graceful.run_until_cancelled(next).await else {
            break;
        };
        match accepted {
            Ok((stream, address)) => {
                let server = Arc::clone(&server);
                connections.spawn(async move {
                    server.run(stream, address).await;
                    drop(permit);
                });
            }
            Err(error) => {
                crate::warn!("embed/etcd.go:882", "failed to accept a connection", "error" => go::errno(&error));
                // Usually we are out of file descriptors; wait for connections to close.
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
    drop(listener);
    connections.close();
    connections.wait().await;
}

/// The next connection and the client's address, which a Unix socket does not have.
pub async fn accept(listener: &Listener) -> io::Result<(Stream, Option<SocketAddr>)> {
    match listener {
        Listener::Tcp(listener) => {
            let (stream, address) = listener.accept().await?;
            // Only latency suffers from a failure here.
            let _ = stream.set_nodelay(true);
            Ok((Box::new(stream), Some(address)))
        }
        Listener::Unix(listener, _) => Ok((Box::new(listener.accept().await?.0), None)),
    }
}

struct Connections {
    tls: Option<TlsEndpoint>,
    unexpected_tls: UnexpectedTls,
    server: Server,
    routes: Routes,
    stop: Stop,
}

impl Connections {
    async fn run(&self, mut stream: Stream, address: Option<SocketAddr>) {
        let mut tls = self.tls.as_ref();
        if tls.map_or(self.unexpected_tls == UnexpectedTls::Close, |tls| {
            tls.optional
        }) {
            // The buffer holds a whole ClientHello: closing with unread data would send a reset.
            let mut buffered = BufReader::with_capacity(4096, stream);
            let start = self.stop.graceful.run_until_cancelled(buffered.fill_buf());
            match start.await {
                Some(Ok([first, ..])) if *first != TLS_HANDSHAKE => tls = None,
                Some(Ok([_, ..])) if tls.is_some() => {}
                _ => return,
            }
            stream = Box::new(buffered);
        }
        let mut remote = Remote {
            address: address
                .map(|address| address.to_string())
                .unwrap_or_default(),
            secure: tls.is_some(),
            common_name: None,
        };
        if let Some(tls) = tls {
            let client = match net::tls::accept(tls.config.clone(), stream).await {
                Ok(client) => client,
                Err(error) => return tls.rejected(&remote.address, None, &error.to_string()),
            };
            if !tls.check.is_empty()
                && let Err(reason) = tls.check.check(&client.certificates, address).await
            {
                return tls.rejected(&remote.address, client.server_name.as_deref(), &reason);
            }
            remote.common_name = common_name(&client.certificates);
            stream = client.stream;
        }
        let handler = self.routes.handler(remote);
        // Polling a token locks it, so each connection has its own.
        let graceful = Box::pin(self.stop.graceful.child_token().cancelled_owned());
        tokio::select! {
            () = self.server.serve_until(stream, handler, graceful) => {}
            () = self.stop.now.child_token().cancelled_owned() => {}
        }
    }
}

/// The client certificate's common name. If there are several, the last wins, as in Go.
fn common_name(chain: &[Certificate]) -> Option<String> {
    let certificate = chain.first()?;
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let names = certificate.subject().iter_common_name();
    let last = names.filter_map(|name| name.as_str().ok()).last();
    Some(last.unwrap_or_default().to_owned())
}

impl TlsEndpoint {
    fn rejected(&self, remote: &str, server_name: Option<&str>, reason: &str) {
        crate::warn!(
            "embed/config_logging.go:170", format!("rejected connection on {} endpoint", self.what),
            "remote-addr" => remote, "server-name" => server_name.unwrap_or_default(), "error" => reason,
        );
    }
}
