//! HTTP requests that follow redirects, and use the proxy in the environment.

use std::io::{self, Read};
use std::net::IpAddr;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use std::{env, fs};

use http::{Method, Request, Uri};
use ureq::tls::{PemItem, RootCerts, TlsConfig};
use ureq::{Agent, Proxy, unversioned::transport::DefaultConnector};

use crate::{address::PublicAddresses, fail};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a server may take for each [`PROGRESS_BYTES`] of a body.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
const PROGRESS_BYTES: usize = 64 << 10;

static RECEIVED_BYTES: AtomicU64 = AtomicU64::new(0);

static SYSTEM_ROOTS: LazyLock<RootCerts> = LazyLock::new(|| {
    let chosen = env::var_os("SSL_CERT_FILE").into_iter();
    let mut files = chosen.chain(net::tls::SYSTEM_BUNDLES.map(Into::into));
    let pem = files.find_map(|it| fs::read(it).ok()).unwrap_or_default();
    RootCerts::from(ureq::tls::parse_pem(&pem).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(certificate),
        _ => None,
    }))
});

/// Which servers a client may contact, also after a redirect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// Any. As in containerd and Docker, those on this machine need no valid certificate.
    Any,
    /// Those with a valid certificate, which the user's own services lack.
    Certified,
    /// Those on the internet, at the ports of HTTP and HTTPS.
    Public,
}

/// Sends requests. It has no cookies and no credentials of its own.
pub struct Client {
    reach: Reach,
    /// How long a server may take to begin its answer.
    pub timeout: Duration,
}

/// Reads as its body.
pub struct Response {
    /// The status and the headers.
    pub head: http::response::Parts,
    /// Where the redirects have led.
    pub uri: Uri,
    /// Whether that is another scheme, host or port.
    pub is_foreign: bool,
    body: ureq::BodyReader<'static>,
    /// The bytes that have arrived, and the time spent waiting for them, since the last progress.
    received_bytes: usize,
    waited: Duration,
}

/// How much this process has downloaded so far, for progress lines.
pub fn received_bytes() -> u64 {
    RECEIVED_BYTES.load(Ordering::Relaxed)
}

/// Downloads a file that the user has asked for.
pub fn bytes(url: &str, max_bytes: u64) -> io::Result<Vec<u8>> {
    let response = Client::for_url(url)?.send(&Method::GET, url, &[], &[])?;
    if !response.head.status.is_success() {
        return fail(format!("{url}: {}", response.head.status));
    }
    let mut bytes = Vec::new();
    (response.take(max_bytes.saturating_add(1))).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return fail(format!("{url}: more than {max_bytes} bytes"));
    }
    Ok(bytes)
}

/// Whether a URL names this machine.
pub fn is_loopback(uri: &Uri) -> bool {
    let host = uri.host().unwrap_or_default();
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// Accepts only HTTP and HTTPS.
pub fn parse_url(url: &str) -> io::Result<Uri> {
    match url.parse::<Uri>() {
        Ok(uri) if matches!(uri.scheme_str(), Some("http" | "https")) => Ok(uri),
        _ => fail(format!("invalid URL {url:?}")),
    }
}

/// Whether a URL has TLS, its host and its port.
fn origin(uri: &Uri) -> (bool, &str, u16) {
    let is_tls = uri.scheme_str() == Some("https");
    let port = uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
    (is_tls, uri.host().unwrap_or_default(), port)
}

impl Client {
    /// A client with the usual timeout.
    pub fn new(reach: Reach) -> Self {
        let timeout = STALL_TIMEOUT;
        Self { reach, timeout }
    }

    /// A client for a server that the user has named. Only `http` and this machine do without TLS.
    pub fn for_url(url: &str) -> io::Result<Self> {
        match is_loopback(&parse_url(url)?) || url.starts_with("http:") {
            true => Ok(Self::new(Reach::Any)),
            false => Ok(Self::new(Reach::Certified)),
        }
    }

    /// Empty headers are left out, and `authorization` is sent only to the origin of `url`.
    pub fn send(
        &self,
        method: &Method,
        url: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> io::Result<Response> {
        let (first, mut uri) = (parse_url(url)?, parse_url(url)?);
        for _ in 0..10 {
            let is_foreign = origin(&uri) != origin(&first);
            let mut request = Request::builder().method(method).uri(&uri);
            for &(name, value) in headers {
                if !(value.is_empty() || is_foreign && name == "authorization") {
                    request = request.header(name, value);
                }
            }
            let agent = self.agent(&uri)?;
            let sent = match body {
                [] => agent.run(request.body(()).map_err(io::Error::other)?),
                _ => agent.run(request.body(body).map_err(io::Error::other)?),
            };
            let (head, answer) = sent.map_err(|it| explain(method, &uri, it))?.into_parts();
            let response = Response {
                head,
                uri,
                is_foreign,
                body: answer.into_reader(),
                received_bytes: 0,
                waited: Duration::ZERO,
            };
            if !matches!(response.head.status.as_u16(), 301..=303 | 307 | 308) {
                return Ok(response);
            }
            uri = parse_url(&resolve(&response.uri, response.header("location")))?;
            if origin(&response.uri).0 && !origin(&uri).0 {
                return fail(format!("refusing a redirect from HTTPS to {uri}"));
            }
            // A repository may have moved, but a body is meant for one kind of endpoint.
            if !body.is_empty() && uri.path().rsplit('/').next() != url.rsplit('/').next() {
                return fail(format!("refusing to send data on to {uri}"));
            }
        }
        fail("stopped after 10 redirects")
    }

    /// An agent for one request to `uri`, if that is within reach.
    fn agent(&self, uri: &Uri) -> io::Result<Agent> {
        let (is_tls, host, port) = origin(uri);
        let proxy = Proxy::try_from_env().filter(|it| !it.is_no_proxy(uri) && !is_loopback(uri));
        let (is_public, is_proxied) = (self.reach == Reach::Public, proxy.is_some());
        // A proxy looks the name up again, so only a certificate shows where it has connected.
        if !is_tls && (self.reach == Reach::Certified || is_public && is_proxied) {
            return fail(format!("refusing to contact {host}:{port} without TLS"));
        }
        if is_public && !matches!((is_tls, port), (true, 443) | (false, 80)) {
            return fail(format!("refusing the unusual port {port} of {host}"));
        }
        let checked = is_public.then(|| PublicAddresses::of(host, port));
        let tls = TlsConfig::builder()
            .unversioned_rustls_crypto_provider(net::tls::provider().into())
            .root_certs(SYSTEM_ROOTS.clone())
            .disable_verification(self.reach == Reach::Any && is_loopback(uri));
        let config = Agent::config_builder()
            .tls_config(tls.build())
            .proxy(proxy)
            .http_status_as_error(false)
            .max_redirects(0)
            .user_agent(concat!("kubedrill/", env!("CARGO_PKG_VERSION")))
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .timeout_send_body(Some(STALL_TIMEOUT))
            .timeout_recv_response(Some(self.timeout))
            .timeout_per_read(Some(self.timeout))
            .build();
        Ok(match checked.transpose()?.filter(|_| !is_proxied) {
            Some(addresses) => Agent::with_parts(config, DefaultConnector::default(), addresses),
            None => config.into(),
        })
    }
}

/// Words an error as Go's client does.
fn explain(method: &Method, uri: &Uri, error: ureq::Error) -> io::Error {
    let (_, host, port) = origin(uri);
    let cause = match error {
        ureq::Error::Timeout(_) => "i/o timeout".into(),
        ureq::Error::Io(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
            format!("dial tcp {host}:{port}: connect: connection refused")
        }
        other => go::errno(&other.into_io()),
    };
    let (initial, rest) = method.as_str().split_at(1);
    let rest = rest.to_lowercase();
    io::Error::other(format!("{initial}{rest} \"{uri}\": {cause}"))
}

/// The URL that a `Location` header refers to.
fn resolve(base: &Uri, location: &str) -> String {
    let scheme = base.scheme_str().unwrap_or_default();
    let authority = base.authority().map_or("", |all| all.as_str());
    let (directory, _) = base.path().rsplit_once('/').unwrap_or_default();
    match location.as_bytes() {
        [b'/', b'/', ..] => format!("{scheme}:{location}"),
        [b'/', ..] => format!("{scheme}://{authority}{location}"),
        _ if location.contains("://") => location.into(),
        _ => format!("{scheme}://{authority}{directory}/{location}"),
    }
}

impl Response {
    /// Empty if it is missing.
    pub fn header(&self, name: &str) -> &str {
        let value = self.head.headers.get(name);
        value.and_then(|it| it.to_str().ok()).unwrap_or_default()
    }
}

impl Read for Response {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let start = Instant::now();
        let count = self.body.read(buffer)?;
        RECEIVED_BYTES.fetch_add(count as u64, Ordering::Relaxed);
        self.waited += start.elapsed();
        self.received_bytes += count;
        if self.received_bytes >= PROGRESS_BYTES {
            (self.received_bytes, self.waited) = (0, Duration::ZERO);
        } else if self.waited > STALL_TIMEOUT {
            return fail("i/o timeout");
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_remote_registry_cannot_point_to_local_services() {
        let remote = Client::for_url("https://registry.example").unwrap();
        let sent = remote.send(&Method::GET, "http://127.0.0.1:1/token", &[], &[]);
        assert!(sent.err().unwrap().to_string().contains("without TLS"));
    }

    #[test]
    fn a_very_slow_response_times_out() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
            while stream.write_all(b" ").is_ok() {
                std::thread::sleep(Duration::from_millis(10));
            }
        });
        let client = Client::for_url(&url).unwrap();
        let mut response = client.send(&Method::GET, &url, &[], &[]).unwrap();
        response.waited = STALL_TIMEOUT - Duration::from_millis(200);
        let error = io::copy(&mut response, &mut io::sink()).unwrap_err();
        assert_eq!(error.to_string(), "i/o timeout");
    }
}
