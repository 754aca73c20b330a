//! Listeners and connections, with a site that can be replaced while they run.

use std::io::{self, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::time::Duration;

use net::tls::{self, KeyPair, ServerConfig};
use nix::sys::socket::{
    self, AddressFamily, Backlog, SockFlag, SockType, SockaddrStorage, sockopt,
};
use nix::unistd::{self, User};
use parking_lot::{Mutex, RwLock};

use super::{Request, Response};
use crate::process;

const IDLE_TIMEOUT: Duration = Duration::from_secs(65);
/// The first byte of a TLS connection.
const HANDSHAKE: u8 = 0x16;

pub(crate) trait Stream: Read + Write {}
impl<T: Read + Write> Stream for T {}

/// What a server serves.
pub(crate) trait Site: Send + Sync {
    fn respond(&self, request: &Request) -> Response;

    /// The TLS settings for an address and a server name, which may be empty.
    fn tls(&self, _local: SocketAddr, _name: &str) -> Option<ServerConfig> {
        None
    }

    /// Whose permissions apply to files, if the server runs as root.
    fn user(&self) -> Option<&User> {
        None
    }
}

impl<F: Fn(&Request) -> Response + Send + Sync> Site for F {
    fn respond(&self, request: &Request) -> Response {
        match request.fault {
            Some(status) => Response::text(
                status,
                "text/plain",
                format!("{status} {}", super::reason(status)),
            ),
            None => self(request),
        }
    }
}

/// `None` unless `protocols` includes `TLSv1.2` or `TLSv1.3`; rustls has no older ones.
pub(crate) fn tls_config(identity: KeyPair, protocols: &[String]) -> Option<ServerConfig> {
    let known = [
        ("TLSv1.2", &rustls::version::TLS12),
        ("TLSv1.3", &rustls::version::TLS13),
    ];
    let allowed = known.into_iter().filter(|(name, _)| {
        protocols
            .iter()
            .any(|given| given.eq_ignore_ascii_case(name))
    });
    let policy = tls::Policy {
        versions: allowed.map(|(_, version)| version).collect(),
        cipher_suites: Vec::new(),
    };
    let identity = Arc::new(rustls::sign::SingleCertAndKey::from(identity));
    let mut config = policy.server(identity, tls::ClientAuth::None).ok()?;
    Arc::make_mut(&mut config).alpn_protocols = vec![b"http/1.1".into(), b"http/1.0".into()];
    Some(config)
}

#[derive(Default)]
pub(crate) struct Server {
    listeners: Vec<(SocketAddr, TcpListener)>,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    site: Mutex<Option<Arc<dyn Site>>>,
    /// Each request in flight holds a read lock.
    busy: RwLock<()>,
}

impl Server {
    /// Serves `site` on exactly these addresses from now on. If one can't be bound, nothing changes.
    pub(crate) fn serve(
        &mut self,
        addresses: &[SocketAddr],
        site: Arc<dyn Site>,
    ) -> Result<(), (SocketAddr, io::Error)> {
        let mut added: Vec<(SocketAddr, [TcpListener; 2])> = Vec::new();
        for &address in addresses {
            let is_covered = addresses.iter().any(|other| {
                *other != address
                    && other.ip().is_unspecified()
                    && (other.port(), other.is_ipv4()) == (address.port(), address.is_ipv4())
            });
            let is_bound = self.listeners.iter().any(|old| old.0 == address)
                || added.iter().any(|new| new.0 == address);
            if !is_covered && !is_bound {
                added.push((address, bind(address).map_err(|error| (address, error))?));
            }
        }
        if let Some(user) = site.user() {
            // This fails if we aren't root, or only one user is mapped.
            let _ = unistd::setgroups(&[user.gid]);
        }
        *self.shared.site.lock() = Some(site);
        self.close_except(addresses);
        for (address, [kept, listener]) in added {
            let shared = self.shared.clone();
            self.listeners.push((address, kept));
            process::accept(
                listener,
                Arc::new(move |stream| drop(shared.connection(stream))),
            );
        }
        Ok(())
    }

    /// Stops listening, and waits for the requests in flight.
    pub(crate) fn drain(&mut self) {
        self.close_except(&[]);
        drop(self.shared.busy.write());
    }

    fn close_except(&mut self, keep: &[SocketAddr]) {
        for (_, listener) in self
            .listeners
            .extract_if(.., |(address, _)| !keep.contains(address))
        {
            let _ = socket::shutdown(listener.as_raw_fd(), socket::Shutdown::Both);
        }
    }
}

/// Returns two handles: one to accept with, and one to shut it down.
fn bind(address: SocketAddr) -> io::Result<[TcpListener; 2]> {
    let family = if address.is_ipv4() {
        AddressFamily::Inet
    } else {
        AddressFamily::Inet6
    };
    let fd = socket::socket(family, SockType::Stream, SockFlag::SOCK_CLOEXEC, None)?;
    socket::setsockopt(&fd, sockopt::ReuseAddr, &true)?;
    if address.is_ipv6() {
        socket::setsockopt(&fd, sockopt::Ipv6V6Only, &true)?;
    }
    socket::bind(fd.as_raw_fd(), &SockaddrStorage::from(address))?;
    socket::listen(&fd, Backlog::MAXCONN)?;
    Ok([fd.try_clone()?.into(), fd.into()])
}

impl Shared {
    fn site(&self) -> Arc<dyn Site> {
        self.site.lock().clone().expect("set before listening")
    }

    fn connection(&self, mut tcp: TcpStream) -> io::Result<()> {
        tcp.set_read_timeout(Some(IDLE_TIMEOUT))?;
        tcp.set_write_timeout(Some(IDLE_TIMEOUT))?;
        tcp.set_nodelay(true)?;
        let (site, ends, mut first) = (self.site(), [tcp.peer_addr()?, tcp.local_addr()?], [0]);
        if let Some(user) = site.user() {
            // These affect only this thread, which stands in for a worker process.
            unistd::setfsgid(user.gid);
            unistd::setfsuid(user.uid);
        }
        tcp.peek(&mut first)?;
        if first != [HANDSHAKE] {
            return self.requests(&mut tcp, ends, "");
        }
        let hello = client_hello(&mut tcp)?;
        let Some(config) = site.tls(
            ends[1],
            hello.client_hello().server_name().unwrap_or_default(),
        ) else {
            return tcp.write_all(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
        };
        let mut session = match hello.into_connection(config) {
            Ok(session) => session,
            Err((_, mut alert)) => return alert.write_all(&mut tcp),
        };
        let is_old = session.protocol_version() == Some(rustls::ProtocolVersion::TLSv1_2);
        let mut stream = rustls::Stream::new(&mut session, &mut tcp);
        self.requests(
            &mut stream,
            ends,
            if is_old { "TLSv1.2" } else { "TLSv1.3" },
        )?;
        stream.conn.send_close_notify();
        stream.flush()
    }

    fn requests(
        &self,
        stream: &mut dyn Stream,
        ends: [SocketAddr; 2],
        tls_version: &'static str,
    ) -> io::Result<()> {
        let mut stream = BufReader::new(stream);
        loop {
            let mut request = Request::read(&mut stream, ends, tls_version)?;
            let _busy = self.busy.read_recursive();
            if request.headers.get("Expect") == "100-continue" {
                stream
                    .get_mut()
                    .write_all(b"HTTP/1.1 100 Continue\r\n\r\n")?;
            }
            request.read_body(&mut stream);
            if !send(&request, self.site().respond(&request), stream.get_mut())? {
                return Ok(());
            }
        }
    }
}

fn client_hello(tcp: &mut TcpStream) -> io::Result<rustls::server::Accepted> {
    let mut acceptor = rustls::server::Acceptor::default();
    while acceptor.read_tls(tcp)? > 0 {
        match acceptor.accept() {
            Ok(Some(hello)) => return Ok(hello),
            Ok(None) => {}
            Err((error, mut alert)) => {
                return alert.write_all(tcp).and(Err(io::Error::other(error)));
            }
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}

/// Returns whether the connection can take another request.
fn send(request: &Request, mut response: Response, to: &mut dyn Write) -> io::Result<bool> {
    let headers = &mut response.headers;
    if headers.0.is_empty() {
        (response.on_sent)(0);
        return Ok(false);
    }
    let has_body = request.method != "HEAD" && !matches!(response.status, 204 | 304);
    let is_chunked =
        has_body && headers.get("Content-Length").is_empty() && request.version == "HTTP/1.1";
    if is_chunked {
        let at = headers
            .0
            .iter()
            .take_while(|(name, _)| name != "Connection")
            .count();
        headers
            .0
            .insert(at, ("Transfer-Encoding".into(), "chunked".into()));
    }
    if !request.keeps_alive() && headers.get("Connection").is_empty() {
        headers.add("Connection", "close");
    }
    let sent = headers
        .write(
            &format!("HTTP/1.1 {} {}", response.status, response.reason),
            to,
        )
        .and_then(|()| {
            if is_chunked {
                copy_chunked(&mut response.body, to)
            } else if has_body {
                io::copy(&mut response.body, to)
            } else {
                Ok(0)
            }
        });
    (response.on_sent)(*sent.as_ref().unwrap_or(&0));
    sent.and_then(|_| to.flush())?;
    Ok(headers.get("Connection") != "close")
}

/// Returns the size including the framing, which is what nginx logs.
fn copy_chunked(from: &mut dyn Read, to: &mut dyn Write) -> io::Result<u64> {
    let (mut buffer, mut total) = ([0; 8192], 0);
    loop {
        let size = from.read(&mut buffer)?;
        let chunk = [format!("{size:x}\r\n").as_bytes(), &buffer[..size], b"\r\n"].concat();
        to.write_all(&chunk)?;
        total += chunk.len() as u64;
        if size == 0 {
            return Ok(total);
        }
    }
}
