//! Blocking HTTP requests that follow redirects.

use std::cell::OnceCell;
use std::io::{self, Cursor, Read};
use std::net::IpAddr;
use std::time::Duration;

use http::{Method, Request, Uri};
use net::http::{Body, Incoming, Pool};
use net::{BoxFuture, Dialer, tls};
use tokio::runtime::{Builder, Runtime};

use crate::error::{Error, Result};
use crate::oci;

/// How long a server may send nothing.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
const DOCKER_TYPES: &str = "application/vnd.docker.distribution.manifest.v2+json, \
                            application/vnd.docker.distribution.manifest.list.v2+json";

pub(super) struct Transport {
    runtime: Runtime,
    tls: OnceCell<tls::ClientConfig>,
}

/// Reads as its body.
pub(super) struct Response<'a> {
    transport: &'a Transport,
    pub inner: http::Response<Incoming>,
    /// Whether a redirect led to another scheme, host or port.
    pub is_foreign: bool,
    chunk: Cursor<Vec<u8>>,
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
    pub fn new() -> Result<Self> {
        Ok(Self {
            runtime: Builder::new_current_thread().enable_all().build()?,
            tls: OnceCell::new(),
        })
    }

    /// `authorization` is sent only to the origin of `url`.
    pub fn send(
        &self,
        method: &Method,
        url: &str,
        authorization: Option<&str>,
    ) -> Result<Response<'_>> {
        let mut uri = parse_url(url)?;
        let home = origin(&uri);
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
        let tls = (uri.scheme_str() == Some("https")).then(|| match is_loopback(uri) {
            // As containerd and Docker do.
            true => tls::client(tls::Trust::Any, None),
            false => self.tls.get_or_init(system).clone(),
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
        self.wait(Pool::new(Dialer::tcp(&address(uri), tls)).send(request))
    }

    fn wait<T>(&self, future: BoxFuture<'_, net::Result<T>>) -> io::Result<T> {
        match self
            .runtime
            .block_on(async { tokio::time::timeout(STALL_TIMEOUT, future).await })
        {
            Ok(result) => result.map_err(|error| io::Error::other(error.to_string())),
            Err(_) => Err(io::Error::other("i/o timeout")),
        }
    }
}

impl Response<'_> {
    /// Empty if it is missing.
    pub fn header(&self, name: &str) -> &str {
        let value = self.inner.headers().get(name);
        value
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default()
    }
}

impl Read for Response<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.position() == self.chunk.get_ref().len() as u64 {
            match self
                .transport
                .wait(Box::pin(net::http::chunk(self.inner.body_mut())))?
            {
                Some(chunk) => self.chunk = Cursor::new(chunk.into()),
                None => break,
            }
        }
        self.chunk.read(buffer)
    }
}
