//! One request, with the time limits and the distinct failures that curl and wget report.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs as _};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use super::tls::{self, Tls};
use crate::web::client::{self, Url};
use crate::web::{Headers, Response, Stream};

/// Stands in for "no limit".
const NO_TIMEOUT: Duration = Duration::from_secs(365 * 24 * 3600);

pub(crate) enum Failure {
    UnknownHost,
    ResolveTimeout,
    Connect(io::Error),
    Tls(tls::Failure),
    Transfer(io::Error),
}

/// A step of a request, for verbose output.
pub(crate) enum Step<'a> {
    Resolved(&'a [SocketAddr]),
    Connecting(SocketAddr),
    NotConnected(SocketAddr, &'a io::Error),
    Connected(SocketAddr),
    Secured(&'a rustls::ClientConnection),
    Sending,
}

pub(crate) struct Request {
    pub url: Url,
    pub method: String,
    pub headers: Headers,
    pub body: Vec<u8>,
}

impl Request {
    pub(crate) fn line(&self) -> String {
        format!("{} {} HTTP/1.1", self.method, self.url.target)
    }

    /// Applies `Name: value` lines. They replace the default headers; without a value, they only
    /// remove them.
    pub(crate) fn override_headers(&mut self, lines: &[&str]) {
        let given = lines.iter().filter_map(|line| line.split_once(':'));
        given
            .clone()
            .for_each(|(name, _)| self.headers.remove(name));
        given.for_each(|(name, value)| self.headers.add(name, value.trim()));
        self.headers.sort("Host");
    }

    /// Turns it into the request that follows a redirect. Credentials stay with their origin.
    pub(crate) fn redirect(&mut self, status: u16, url: Url) {
        if (&url.authority, url.is_tls) != (&self.url.authority, self.url.is_tls) {
            self.headers.remove("Authorization Cookie");
        }
        if url.host_and_port().0 != self.url.host_and_port().0
            || self.headers.get("Host") == self.url.authority
        {
            self.override_headers(&[&format!("Host: {}", url.authority)]);
        }
        if status < 307 && self.method == "POST" {
            (self.method, self.body) = ("GET".into(), Vec::new());
            self.headers.remove("Content-Type Content-Length");
        }
        self.url = url;
    }
}

/// A limit of `None` means that there is none.
#[derive(Default)]
pub(crate) struct Client<'a> {
    pub tls: Tls<'a>,
    /// Hosts that aren't looked up if the port matches; `*` is any host.
    pub pinned: Vec<(&'a str, SocketAddr)>,
    /// Applies to resolving, and to each address.
    pub connect_timeout: Option<Duration>,
    pub read_timeout: Option<Duration>,
    pub deadline: Option<Instant>,
}

impl Client<'_> {
    pub(crate) fn send(
        &self,
        request: &Request,
        report: &mut dyn FnMut(Step<'_>),
    ) -> Result<Response, Failure> {
        let mut response = self.exchange(request, report)?;
        if request.method == "HEAD" || matches!(response.status, 204 | 304) {
            response.body = Box::new(io::empty());
        }
        Ok(response)
    }

    fn exchange(
        &self,
        request: &Request,
        report: &mut dyn FnMut(Step<'_>),
    ) -> Result<Response, Failure> {
        let (host, port) = request.url.host_and_port();
        let mut socket = Socket {
            tcp: self.connect(host, port, report)?,
            read_timeout: self.read_timeout,
            deadline: self.deadline,
        };
        let stream: Box<dyn Stream> = if request.url.is_tls {
            let session = self
                .tls
                .handshake(host, &mut socket)
                .map_err(Failure::Tls)?;
            report(Step::Secured(&session));
            Box::new(rustls::StreamOwned::new(session, socket))
        } else {
            Box::new(socket)
        };
        report(Step::Sending);
        client::exchange(
            stream,
            &request.line(),
            request.headers.clone(),
            &request.body,
        )
        .map_err(Failure::Transfer)
    }

    fn connect(
        &self,
        host: &str,
        port: u16,
        report: &mut dyn FnMut(Step<'_>),
    ) -> Result<TcpStream, Failure> {
        let addresses = self.resolve(host, port)?;
        report(Step::Resolved(&addresses));
        let mut failure = Failure::UnknownHost;
        for address in addresses {
            report(Step::Connecting(address));
            let limit = time_left(self.connect_timeout, self.deadline);
            match limit.and_then(|limit| crate::process::connect(address, limit)) {
                Ok(tcp) => {
                    report(Step::Connected(address));
                    return Ok(tcp);
                }
                Err(error) => {
                    report(Step::NotConnected(address, &error));
                    failure = Failure::Connect(error);
                }
            }
        }
        Err(failure)
    }

    fn resolve(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>, Failure> {
        let mut pinned = self
            .pinned
            .iter()
            .filter(|(_, address)| address.port() == port);
        if let Some((_, address)) =
            pinned.rfind(|(name, _)| *name == "*" || name.eq_ignore_ascii_case(host))
        {
            return Ok(vec![*address]);
        }
        if let Ok(ip) = host.parse() {
            return Ok(vec![SocketAddr::new(ip, port)]);
        }
        // getaddrinfo can't be given a time limit.
        let ((sender, receiver), host) = (mpsc::channel(), host.to_owned());
        let lookup = move || drop(sender.send((host, port).to_socket_addrs()));
        std::thread::Builder::new()
            .spawn(lookup)
            .map_err(Failure::Connect)?;
        let found = receiver
            .recv_timeout(time_left(self.connect_timeout, self.deadline).unwrap_or_default());
        let found = found.map_err(|_| Failure::ResolveTimeout)?;
        let mut addresses: Vec<_> = found.map_err(|_| Failure::UnknownHost)?.collect();
        addresses.sort_by_key(SocketAddr::is_ipv6);
        Ok(addresses)
    }
}

fn time_left(timeout: Option<Duration>, deadline: Option<Instant>) -> io::Result<Duration> {
    match deadline.map_or(NO_TIMEOUT, |at| {
        at.saturating_duration_since(Instant::now())
    }) {
        Duration::ZERO => Err(io::ErrorKind::TimedOut.into()),
        left => Ok(left.min(timeout.unwrap_or(NO_TIMEOUT))),
    }
}

struct Socket {
    tcp: TcpStream,
    read_timeout: Option<Duration>,
    deadline: Option<Instant>,
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.tcp
            .set_read_timeout(Some(time_left(self.read_timeout, self.deadline)?))?;
        self.tcp.read(buffer)
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.tcp
            .set_write_timeout(Some(time_left(self.read_timeout, self.deadline)?))?;
        self.tcp.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads the next part of a body; empty at its end.
pub(crate) fn read_some(body: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut buffer = vec![0; 1 << 16];
    let size = body.read(&mut buffer)?;
    buffer.truncate(size);
    Ok(buffer)
}
