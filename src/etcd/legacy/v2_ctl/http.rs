//! Sends one HTTP/1.1 request, with the error messages of Go's `http.Transport`.

use std::time::Duration;

use net::http::{Body, Incoming, Pool};
use net::tls::ClientConfig;
use net::{Cause, Dialer, ErrorKind};
use tokio::time::timeout;

use super::client::Failure;
use go::url::Url;

/// An HTTP request.
#[derive(Clone, Debug, Default)]
pub(crate) struct Request {
    pub method: &'static str,
    /// Decoded, below the endpoint's own path.
    pub path: String,
    /// Encoded; may be empty.
    pub query: String,
    pub content_type: Option<&'static str>,
    pub body: Option<String>,
    /// Whether this is a long poll.
    pub waits: bool,
}

/// An HTTP response.
#[derive(Debug)]
pub(crate) struct HttpResponse {
    pub status: u16,
    /// `X-Etcd-Index`; empty if absent.
    pub index: String,
    /// `Location`; empty if absent.
    pub location: String,
    pub body: Vec<u8>,
}

/// How connections are made.
#[derive(Clone)]
pub(crate) struct Transport {
    pub tls: ClientConfig,
    pub dial_timeout: Duration,
    /// The timeout for receiving the response headers.
    pub header_timeout: Option<Duration>,
    /// The value of `Authorization`, if any.
    pub authorization: Option<String>,
    /// The name to verify instead of the URL's host.
    pub server_name: Option<String>,
}

impl Transport {
    /// Sends the request to `url`, which already includes its path and query.
    pub(crate) async fn ask(&self, url: &Url, request: &Request) -> Result<HttpResponse, Failure> {
        let head = self.send(url, request);
        let limit = self.header_timeout.filter(|_| !request.waits);
        let response = match limit {
            None => head.await?,
            Some(limit) => timeout(limit, head).await.map_err(|_| {
                let endpoint = url.with("", "");
                Failure::Other(format!(
                    "client: endpoint {endpoint} exceeded header timeout"
                ))
            })??,
        };
        let header = |name: &str| {
            let value = response.headers().get(name);
            let text = value.and_then(|value| value.to_str().ok());
            text.unwrap_or_default().to_owned()
        };
        Ok(HttpResponse {
            status: response.status().as_u16(),
            index: header("x-etcd-index"),
            location: header("location"),
            body: net::http::read(response.into_body(), usize::MAX)
                .await
                .map_err(|_| Failure::Other("unexpected EOF".to_owned()))?
                .to_vec(),
        })
    }

    async fn send(
        &self,
        url: &Url,
        request: &Request,
    ) -> Result<http::Response<Incoming>, Failure> {
        let other = |text: &str| Failure::Other(text.to_owned());
        if !matches!(url.scheme.as_str(), "http" | "https") {
            let scheme = go::quote(url.scheme.as_bytes());
            return Err(Failure::Other(format!(
                "unsupported protocol scheme {scheme}"
            )));
        }
        if url.host.is_empty() {
            return Err(other("http: no Host in request URL"));
        }
        let mut builder = http::Request::builder()
            .method(request.method)
            .uri(url.target())
            .header("Host", &url.host)
            .header("User-Agent", "Go-http-client/1.1");
        if let Some(kind) = request.content_type {
            builder = builder.header("Content-Type", kind);
        }
        if let Some(authorization) = &self.authorization {
            builder = builder.header("Authorization", authorization);
        }
        let body = request.body.clone().unwrap_or_default();
        let request = builder
            .body(Body::from(body))
            .map_err(|error| Failure::Other(error.to_string()))?;
        let tls = (url.scheme == "https").then(|| self.tls.clone());
        let pool = Pool::new(Dialer {
            server_name: self.server_name.clone(),
            timeout: self.dial_timeout,
            ..Dialer::tcp(&url.address(), tls)
        });
        pool.send(request).await.map_err(failure)
    }
}

fn failure(error: net::Error) -> Failure {
    let text = error.to_string();
    match error.kind {
        ErrorKind::Refused | ErrorKind::Dial => Failure::Connection(text),
        _ if error.cause == Some(Cause::NotTls) => {
            Failure::Other("http: server gave HTTP response to HTTPS client".to_owned())
        }
        _ => Failure::Other(text),
    }
}
