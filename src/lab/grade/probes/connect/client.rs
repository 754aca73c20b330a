//! One attempt to reach a server. This code blocks, and runs in the client's network namespace.

use std::fmt;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use net::http::{Body, Pool};
use net::tls::{Certificate, ClientConfig, Policy, Trust};
use rustls::version::{TLS12, TLS13};
use sandbox::NetworkView;

use super::keys::{ConnectProbe, Expect, Scheme, TlsVersion, Url};
use super::resolve::{self, Lookup};

/// Between veth pairs, the kernel completes a TCP handshake without scheduling any process, so this
/// is ample even under load.
const DROP_TIMEOUT: Duration = Duration::from_millis(150);
/// Covers one retransmission. A Service without endpoints refuses by ICMP, which the kernel limits
/// to one message a second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1300);
/// The limit for anything that the server's process has to do.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_BODY_BYTES: usize = 1 << 20;

/// What the client saw.
pub(crate) enum Observation {
    Answer(Reply),
    Refused,
    Silence(SocketAddr),
    TlsRejected(String),
    /// According to this name server.
    UnknownName(Ipv4Addr),
    /// A failure that no check can expect.
    Broken(String),
}

/// An answer. What the protocol doesn't have, or the check doesn't need, is empty or zero.
#[derive(Default)]
pub(crate) struct Reply {
    pub addresses: Vec<String>,
    pub tls_version: &'static str,
    pub certificate: Option<Certificate>,
    pub status: u16,
    pub location: String,
    pub body: String,
}

impl fmt::Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Answer(reply) => reply.fmt(f),
            Self::Refused => f.write_str("connection refused"),
            Self::Silence(_) => f.write_str("no answer (packets are dropped)"),
            Self::TlsRejected(reason) => write!(f, "the TLS handshake failed: {reason}"),
            Self::UnknownName(server) => write!(f, "the name server {server} knows no such name"),
            Self::Broken(reason) => f.write_str(reason),
        }
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.location.is_empty() {
            write!(f, "status {}, a redirect to {}", self.status, self.location)
        } else if self.status != 0 {
            write!(f, "status {}", self.status)
        } else if !self.tls_version.is_empty() {
            write!(f, "a TLS {} handshake succeeded", self.tls_version)
        } else if !self.addresses.is_empty() {
            write!(f, "it resolves to {}", self.addresses.join(", "))
        } else {
            f.write_str("the connection succeeded")
        }
    }
}

/// Contacts `address`, or else the URL's host. An error is the grader's own, not the lab's.
pub(crate) fn observe(
    probe: &ConnectProbe,
    url: &Url,
    network: &NetworkView,
    address: Option<SocketAddr>,
) -> io::Result<Observation> {
    let known = url
        .host
        .parse()
        .ok()
        .or_else(|| resolve::look_up_in_hosts(&network.hosts, &url.host));
    let address = match address.or(known.map(|ip| (ip, url.port).into())) {
        Some(address) if url.scheme != Scheme::Dns => address,
        _ => match resolve::look_up_in_dns(&network.resolv_conf, &url.host)? {
            Lookup::Found(ips) if url.scheme == Scheme::Dns => {
                let addresses = ips.iter().map(Ipv4Addr::to_string).collect();
                return Ok(Observation::Answer(Reply {
                    addresses,
                    ..Reply::default()
                }));
            }
            Lookup::Found(ips) => (ips[0], url.port).into(),
            Lookup::Unknown(server) => return Ok(Observation::UnknownName(server)),
            Lookup::Failed(reason) => return Ok(Observation::Broken(reason)),
        },
    };
    if url.scheme == Scheme::Udp {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        return match resolve::exchange_datagram(&socket, address, probe.send.as_bytes()) {
            Ok(bytes) => Ok(raw_answer(&bytes)),
            Err(error) => classify(error, address),
        };
    }
    let timeout = match probe.expect {
        Expect::Dropped => DROP_TIMEOUT,
        _ => CONNECT_TIMEOUT,
    };
    let mut stream = match TcpStream::connect_timeout(&address, timeout) {
        Ok(stream) => DeadlineStream(stream, Instant::now() + RESPONSE_TIMEOUT),
        Err(error) => return classify(error, address),
    };
    if matches!(probe.expect, Expect::Dropped | Expect::Refused) {
        return Ok(raw_answer(&[]));
    }
    if url.scheme == Scheme::Tcp {
        return Ok(exchange_text(probe, &mut stream));
    }
    let tls = (url.scheme == Scheme::Https)
        .then(|| tls_config(probe))
        .transpose()?;
    let reply = match &tls {
        None => Reply::default(),
        Some(config) => match handshake(config, &url.host, &mut stream)? {
            Observation::Answer(reply) if probe.expect == Expect::Answers => reply,
            other => return Ok(other),
        },
    };
    // `net` doesn't expose the details of a handshake, so the request gets its own connection.
    drop(stream);
    get(
        probe,
        url,
        net::Dialer::tcp(&address.to_string(), tls),
        reply,
    )
}

fn classify(error: io::Error, address: SocketAddr) -> io::Result<Observation> {
    match error.kind() {
        ErrorKind::ConnectionRefused => Ok(Observation::Refused),
        ErrorKind::TimedOut => Ok(Observation::Silence(address)),
        ErrorKind::HostUnreachable
        | ErrorKind::NetworkUnreachable
        | ErrorKind::ConnectionReset
        | ErrorKind::PermissionDenied => Ok(Observation::Broken(go::errno(&error))),
        _ => Err(error),
    }
}

/// A connection with a deadline, so that a server can't stall the grader by trickling data.
struct DeadlineStream(TcpStream, Instant);

impl io::Read for DeadlineStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = self.1.checked_duration_since(Instant::now());
        self.0
            .set_read_timeout(Some(left.ok_or(ErrorKind::TimedOut)?))?;
        self.0.read(buffer)
    }
}

impl io::Write for DeadlineStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.set_write_timeout(Some(RESPONSE_TIMEOUT))?;
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn raw_answer(bytes: &[u8]) -> Observation {
    Observation::Answer(Reply {
        body: String::from_utf8_lossy(bytes).into(),
        ..Reply::default()
    })
}

/// Reads until the expected text has arrived, or nothing more does.
fn exchange_text(probe: &ConnectProbe, stream: &mut DeadlineStream) -> Observation {
    if let Err(error) = stream.write_all(probe.send.as_bytes()) {
        return Observation::Broken(go::errno(&error));
    }
    let (mut bytes, mut buffer) = (Vec::new(), [0; 4096]);
    while bytes.len() < MAX_BODY_BYTES
        && !probe
            .contains
            .iter()
            .all(|text| String::from_utf8_lossy(&bytes).contains(text))
        && let Ok(size @ 1..) = stream.read(&mut buffer)
    {
        bytes.extend(&buffer[..size]);
    }
    raw_answer(&bytes)
}

fn tls_config(probe: &ConnectProbe) -> io::Result<ClientConfig> {
    let versions = match probe.tls {
        Some(TlsVersion::V12) => vec![&TLS12],
        Some(TlsVersion::V13) => vec![&TLS13],
        None => vec![&TLS13, &TLS12],
    };
    let policy = Policy {
        versions,
        ..Policy::default()
    };
    policy.client(Trust::Any, None).map_err(io::Error::other)
}

fn handshake(
    config: &ClientConfig,
    host: &str,
    stream: &mut DeadlineStream,
) -> io::Result<Observation> {
    let name = host.to_owned().try_into().map_err(io::Error::other)?;
    let mut session =
        rustls::ClientConnection::new(config.clone(), name).map_err(io::Error::other)?;
    while session.is_handshaking() {
        let Err(error) = session.complete_io(stream) else {
            continue;
        };
        return Ok(
            match error.get_ref().and_then(|inner| inner.downcast_ref()) {
                Some(rustls::Error::AlertReceived(alert)) => {
                    Observation::TlsRejected(format!("the server sent the alert {alert:?}"))
                }
                Some(rustls::Error::InvalidMessage(_)) => {
                    Observation::Broken("the server doesn't speak TLS".into())
                }
                _ if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                    response_timeout()
                }
                _ => Observation::Broken(format!("the TLS handshake failed: {error}")),
            },
        );
    }
    let is_old = session.protocol_version() == Some(TLS12.version);
    Ok(Observation::Answer(Reply {
        tls_version: if is_old { "1.2" } else { "1.3" },
        certificate: session
            .peer_certificates()
            .and_then(|chain| chain.first().cloned()),
        ..Reply::default()
    }))
}

fn response_timeout() -> Observation {
    Observation::Broken(format!(
        "a connection, but no response within {} s",
        RESPONSE_TIMEOUT.as_secs()
    ))
}

/// Adds the response to a GET request to `reply`.
fn get(
    probe: &ConnectProbe,
    url: &Url,
    mut dialer: net::Dialer,
    mut reply: Reply,
) -> io::Result<Observation> {
    dialer.server_name = Some(url.host.clone());
    dialer.timeout = CONNECT_TIMEOUT;
    let mut request = http::Request::get(&url.uri);
    for (name, value) in probe.headers.iter().filter_map(|line| line.split_once(':')) {
        request = request.header(name, value.trim());
    }
    let mut request = request.body(Body::empty()).map_err(io::Error::other)?;
    if let Some(host) = url
        .uri
        .authority()
        .and_then(|host| host.as_str().parse().ok())
    {
        request.headers_mut().entry("host").or_insert(host);
    }
    let exchange = async {
        let response = Pool::new(dialer).send(request).await?;
        reply.status = response.status().as_u16();
        if let Some(location) = response.headers().get("location") {
            reply.location = String::from_utf8_lossy(location.as_bytes()).into();
        }
        let body = net::http::read(response.into_body(), MAX_BODY_BYTES).await?;
        reply.body = String::from_utf8_lossy(&body).into();
        net::Result::Ok(reply)
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    Ok(
        match runtime.block_on(async { tokio::time::timeout(RESPONSE_TIMEOUT, exchange).await }) {
            Ok(Ok(reply)) => Observation::Answer(reply),
            Ok(Err(error)) => Observation::Broken(error.to_string()),
            Err(_) => response_timeout(),
        },
    )
}
