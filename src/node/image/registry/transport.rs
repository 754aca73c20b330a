//! Blocking HTTP requests that follow redirects.

use std::cell::OnceCell;
use std::io::{self, Cursor, Read};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use http::{Method, Request, Uri};
use net::http::{Body, Incoming, Pool};
use net::{BoxFuture, Dialer, tls};
use tokio::runtime::{Builder, Runtime};

use crate::error::{Error, Result};
use crate::oci;

/// How long a server may take for a response's head, and for each [`PROGRESS_BYTES`] of its body.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
const PROGRESS_BYTES: usize = 64 << 10;
const DOCKER_TYPES: &str = "application/vnd.docker.distribution.manifest.v2+json, \
                            application/vnd.docker.distribution.manifest.list.v2+json";

pub(super) struct Transport {
    runtime: Runtime,
    tls: OnceCell<tls::ClientConfig>,
    /// Whether the user named a registry on this machine, or one without TLS. Others must not send
    /// us to a server without a valid certificate, such as the user's own services.
    is_insecure: bool,
}

/// Reads as its body.
pub(super) struct Response<'a> {
    transport: &'a Transport,
    pub inner: http::Response<Incoming>,
    /// Whether a redirect led to another scheme, host or port.
    pub is_foreign: bool,
    chunk: Cursor<Vec<u8>>,
    /// The bytes that have arrived, and the time spent waiting for them, since the last progress.
    received_bytes: usize,
    waited: Duration,
}

pub(super) fn is_loopback(uri: &Uri) -> bool {
    let host = uri.host().unwrap_or_default();
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

pub(super) fn parse_url(url: &str) -> Result<Uri> {
    let uri = url.parse::<Uri>().ok();
    uri.filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")))
        .ok_or_else(|| Error::other(format!("invalid URL {url:?}")))
}

fn origin(uri: &Uri) -> String {
    format!(
        "{}://{}",
        uri.scheme_str().unwrap_or_default(),
        address(uri)
    )
}

fn address(uri: &Uri) -> String {
    let default = if uri.scheme_str() == Some("https") {
        443
    } else {
        80
    };
    format!(
        "{}:{}",
        uri.host().unwrap_or_default(),
        uri.port_u16().unwrap_or(default)
    )
}

impl Transport {
    pub(crate) fn new(registry: &Uri) -> Result<Self> {
        Ok(Self {
            runtime: Builder::new_current_thread().enable_all().build()?,
            tls: OnceCell::new(),
            is_insecure: is_loopback(registry) || registry.scheme_str() == Some("http"),
        })
    }

    /// `authorization` is sent only to the origin of `url`.
    pub(crate) fn send(
        &self,
        method: &Method,
        url: &str,
        authorization: Option<&str>,
    ) -> Result<Response<'_>> {
        let mut uri = parse_url(url)?;
        let home = origin(&uri);
        if !self.is_insecure && uri.scheme_str() != Some("https") {
            return Err(Error::other(format!(
                "refusing to contact {home} without TLS"
            )));
        }
        for _ in 0..10 {
            let is_foreign = origin(&uri) != home;
            let verb = if method == Method::HEAD {
                "Head"
            } else {
                "Get"
            };
            let inner = self.send_once(method, &uri, authorization.filter(|_| !is_foreign));
            let inner =
                inner.map_err(|error| Error::other(format!("{verb} \"{uri}\": {error}")))?;
            let response = Response {
                transport: self,
                inner,
                is_foreign,
                chunk: Cursor::default(),
                received_bytes: 0,
                waited: Duration::ZERO,
            };
            if !response.inner.status().is_redirection() {
                return Ok(response);
            }
            let next = match response.header("location") {
                path if path.starts_with('/') => parse_url(&(origin(&uri) + path))?,
                url => parse_url(url)?,
            };
            if uri.scheme_str() == Some("https") && next.scheme() != uri.scheme() {
                return Err(Error::other(format!(
                    "refusing a redirect from HTTPS to {}",
                    origin(&next)
                )));
            }
            uri = next;
        }
        Err(Error::other("stopped after 10 redirects"))
    }

    fn send_once(
        &self,
        method: &Method,
        uri: &Uri,
        authorization: Option<&str>,
    ) -> io::Result<http::Response<Incoming>> {
        let system = || tls::client(tls::Trust::Roots(tls::Roots::system()), None);
        let tls = (uri.scheme_str() == Some("https")).then(|| {
            match self.is_insecure && is_loopback(uri) {
                // As containerd and Docker do.
                true => tls::client(tls::Trust::Any, None),
                false => self.tls.get_or_init(system).clone(),
            }
        });
        let mut request = Request::builder()
            .method(method)
            .uri(uri)
            .header(
                "host",
                uri.authority().map_or("", |authority| authority.as_str()),
            )
            .header(
                "user-agent",
                concat!("kubedrill/", env!("CARGO_PKG_VERSION")),
            )
            .header(
                "accept",
                format!("{DOCKER_TYPES}, {}, {}, */*", oci::MANIFEST, oci::INDEX),
            );
        if let Some(authorization) = authorization {
            request = request.header("authorization", authorization);
        }
        let request = request.body(Body::empty()).map_err(io::Error::other)?;
        self.wait(
            Pool::new(Dialer::tcp(&address(uri), tls)).send(request),
            Duration::ZERO,
        )
    }

    /// `waited` is the part of the timeout that is already used up.
    fn wait<T>(&self, future: BoxFuture<'_, net::Result<T>>, waited: Duration) -> io::Result<T> {
        let timeout = || io::Error::other("i/o timeout");
        let left = STALL_TIMEOUT.checked_sub(waited).ok_or_else(timeout)?;
        match self
            .runtime
            .block_on(async { tokio::time::timeout(left, future).await })
        {
            Ok(result) => result.map_err(|error| io::Error::other(error.to_string())),
            Err(_) => Err(timeout()),
        }
    }
}

impl Response<'_> {
    /// Empty if it is missing.
    pub(crate) fn header(&self, name: &str) -> &str {
        let value = self.inner.headers().get(name);
        value
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default()
    }
}

impl Read for Response<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.position() == self.chunk.get_ref().len() as u64 {
            let (start, next) = (Instant::now(), net::http::chunk(self.inner.body_mut()));
            let Some(chunk) = self.transport.wait(Box::pin(next), self.waited)? else {
                break;
            };
            self.waited += start.elapsed();
            self.received_bytes += chunk.len();
            if self.received_bytes >= PROGRESS_BYTES {
                (self.received_bytes, self.waited) = (0, Duration::ZERO);
            }
            self.chunk = Cursor::new(chunk.into());
        }
        self.chunk.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_remote_registry_cannot_point_to_local_services() {
        let remote = Transport::new(&parse_url("https://registry.example").unwrap()).unwrap();
        let sent = remote.send(&Method::GET, "http://127.0.0.1:1/token", None);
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
        let transport = Transport::new(&parse_url(&url).unwrap()).unwrap();
        let mut response = transport.send(&Method::GET, &url, None).unwrap();
        response.waited = STALL_TIMEOUT - Duration::from_millis(200);
        let error = io::copy(&mut response, &mut io::sink()).unwrap_err();
        assert_eq!(error.to_string(), "i/o timeout");
    }
}
