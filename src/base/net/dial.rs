//! Opens connections.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use tokio::net::{TcpStream, UnixStream};
use tokio::time::timeout;

use crate::{BoxFuture, Cause, Error, ErrorKind, Result, Stream, tls};

/// Where a server listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Address {
    /// `host:port`, validated when it is dialled. An empty host means the local machine.
    Tcp(String),
    /// The path of a Unix socket.
    Unix(String),
}

impl Address {
    /// The value of the `Host` header.
    pub(crate) fn authority(&self) -> &str {
        match self {
            Self::Tcp(address) => address.trim_start_matches(':'),
            Self::Unix(_) => "localhost",
        }
    }

    /// The name that the server's certificate must have; for a socket, its file name.
    pub(crate) fn host(&self) -> &str {
        match self {
            Self::Tcp(address) => split_host_port(address).map_or(address, |(host, _)| host),
            Self::Unix(path) => path.rsplit('/').next().unwrap_or(path),
        }
    }

    pub(crate) fn timed_out(&self) -> Error {
        let network = match self {
            Self::Tcp(_) => "tcp",
            Self::Unix(_) => "unix",
        };
        let message = format!("dial {network} {self}: i/o timeout");
        let mut error = Error::new(ErrorKind::Dial, message);
        error.cause = Some(Cause::DialTimeout);
        error
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Tcp(text) | Self::Unix(text)) = self;
        f.write_str(text)
    }
}

/// How to connect to one server.
#[derive(Clone)]
pub struct Dialer {
    /// Where the server listens.
    pub address: Address,
    /// `None` connects without TLS.
    pub tls: Option<tls::ClientConfig>,
    /// The name to verify instead of the address's host.
    pub server_name: Option<String>,
    /// The limit for resolving and connecting. With HTTP/2, it includes the handshakes.
    pub timeout: Duration,
    /// The limit for the TLS handshake.
    pub handshake_timeout: Duration,
    /// Replaces the connection to `address`, for example with one in memory.
    pub connect: Option<Arc<dyn Fn() -> Stream + Send + Sync>>,
}

impl Dialer {
    /// A dialer for `host:port`, with the timeouts of Go's `http.DefaultTransport`.
    pub fn tcp(address: &str, tls: Option<tls::ClientConfig>) -> Self {
        Self {
            address: Address::Tcp(address.to_owned()),
            tls,
            server_name: None,
            timeout: Duration::from_secs(30),
            handshake_timeout: Duration::from_secs(10),
            connect: None,
        }
    }

    /// `https` with TLS, otherwise `http`.
    pub fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }

    /// Connects, and completes the TLS handshake if there is one.
    pub fn dial(&self) -> BoxFuture<'_, Result<Stream>> {
        Box::pin(async { Ok(self.open(None).await?.0) })
    }

    /// Also returns both ends as Go's errors show them: `tcp 127.0.0.1:41212->127.0.0.1:2379`.
    pub(crate) async fn open(&self, alpn: Option<&str>) -> Result<(Stream, String)> {
        let connected = match &self.connect {
            Some(connect) => Ok(Ok((connect(), self.address.to_string()))),
            None => timeout(self.timeout, connect(&self.address)).await,
        };
        let (stream, ends) = connected.map_err(|_| self.address.timed_out())??;
        let Some(config) = &self.tls else {
            return Ok((stream, ends));
        };
        let name = self.server_name.as_deref().unwrap_or(self.address.host());
        let handshake = timeout(
            self.handshake_timeout,
            tls::connect(config, name, alpn, stream),
        );
        let too_slow = |_| Error::new(ErrorKind::Handshake, "net/http: TLS handshake timeout");
        Ok((handshake.await.map_err(too_slow)??, ends))
    }
}

async fn connect(address: &Address) -> Result<(Stream, String)> {
    match address {
        Address::Tcp(address) => connect_tcp(address).await,
        Address::Unix(path) => match UnixStream::connect(path).await {
            Ok(stream) => Ok((Box::new(stream), format!("unix @->{path}"))),
            Err(error) => Err(connect_error(&format!("unix {path}"), &error)),
        },
    }
}

/// Tries all addresses of the host. Like Go, reports the first failure.
async fn connect_tcp(address: &str) -> Result<(Stream, String)> {
    let (host, port) = split_host_port(address)?;
    let mut first = None;
    for remote in resolve(host, parse_port(port)?).await {
        match TcpStream::connect(remote).await {
            Ok(stream) => {
                // A failure here only costs latency.
                let _ = stream.set_nodelay(true);
                let local = stream.local_addr().map_or("?".into(), |a| a.to_string());
                return Ok((Box::new(stream), format!("tcp {local}->{remote}")));
            }
            Err(error) => {
                first.get_or_insert_with(|| connect_error(&format!("tcp {remote}"), &error));
            }
        }
    }
    Err(first
        .unwrap_or_else(|| bad_address(format!("lookup {host}{}: no such host", name_server()))))
}

fn connect_error(target: &str, error: &io::Error) -> Error {
    let kind = match error.kind() {
        io::ErrorKind::ConnectionRefused => ErrorKind::Refused,
        _ => ErrorKind::Dial,
    };
    Error::new(
        kind,
        format!("dial {target}: connect: {}", go::errno(error)),
    )
}

fn bad_address(reason: String) -> Error {
    Error::new(ErrorKind::Dial, format!("dial tcp: {reason}"))
}

/// The addresses of a host; empty if the lookup fails.
async fn resolve(host: &str, port: u16) -> Vec<SocketAddr> {
    if host.is_empty() {
        return vec![(Ipv4Addr::LOCALHOST, port).into()];
    }
    if let Ok(ip) = host.parse::<IpAddr>() {
        return vec![(ip, port).into()];
    }
    let found = tokio::net::lookup_host((host, port)).await;
    found.map(Iterator::collect).unwrap_or_default()
}

/// ` on 10.0.0.53:53`: Go names the server that it queried.
fn name_server() -> String {
    let text = std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default();
    let server = text
        .lines()
        .find_map(|line| line.trim().strip_prefix("nameserver"));
    server.map_or_else(String::new, |server| format!(" on {}:53", server.trim()))
}

/// Like Go's `net.SplitHostPort`.
fn split_host_port(address: &str) -> Result<(&str, &str)> {
    let fail = |why: &str| bad_address(format!("address {address}: {why}"));
    let parts = address.rsplit_once(':').filter(|_| !address.ends_with(']'));
    let (host, port) = parts.ok_or_else(|| fail("missing port in address"))?;
    if let Some(inner) = host.strip_prefix('[') {
        let inner = inner.strip_suffix(']');
        return Ok((inner.ok_or_else(|| fail("missing ']' in address"))?, port));
    }
    if host.contains(':') {
        return Err(fail("too many colons in address"));
    }
    Ok((host, port))
}

fn parse_port(text: &str) -> Result<u16> {
    let port = match text.parse::<u64>() {
        Ok(number) => u16::try_from(number).map_err(|_| format!("address {text}: invalid port")),
        Err(_) if text.is_empty() => Ok(0),
        Err(_) => Err(format!("lookup tcp/{text}: unknown port")),
    };
    port.map_err(bad_address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn dial_errors_match_go() {
        for (address, text) in [
            ("127.0.0.1:1", " 127.0.0.1:1: connect: connection refused"),
            ("a", ": address a: missing port in address"),
            ("[::1]", ": address [::1]: missing port in address"),
            ("a:b:1", ": address a:b:1: too many colons in address"),
            ("a:70000", ": address 70000: invalid port"),
            ("a:x", ": lookup tcp/x: unknown port"),
        ] {
            let error = Dialer::tcp(address, None).dial().await.err().unwrap();
            assert_eq!(error.to_string(), format!("dial tcp{text}"));
        }
    }
}
