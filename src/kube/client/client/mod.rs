//! Requests by path. A path may include a query.

use std::{path::Path, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use net::http::{Body, Channel, Incoming, Keepalive, Pool};
use net::{BoxFuture, ErrorKind};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;

use crate::{Config, Error, Lines, Result, error::failure, lines::until};

mod account;

const JSON: &str = "application/json";
/// The media type of a JSON patch (RFC 6902).
pub const JSON_PATCH: &str = "application/json-patch+json";
/// The media type of a merge patch (RFC 7386), which replaces lists.
pub const MERGE_PATCH: &str = "application/merge-patch+json";
/// The media type of a strategic merge patch, which merges known lists by key.
pub const STRATEGIC_PATCH: &str = "application/strategic-merge-patch+json";
/// The media type of server-side apply. JSON is valid YAML.
pub const APPLY_PATCH: &str = "application/apply-patch+yaml";

const KEEPALIVE: Keepalive = Keepalive {
    interval: Duration::from_secs(20),
    timeout: Duration::from_secs(10),
};

type Headers<'a> = &'a [(&'a str, &'a str)];

enum Transport {
    Http1(Box<Pool>),
    Http2(Channel),
}

/// A client of one API server. It connects on demand; clones share its connections.
#[derive(Clone)]
pub struct Client(Arc<Shared>, Option<Arc<account::Account>>);

struct Shared {
    config: Config,
    transport: Transport,
    /// What new HTTP/2 connections are opened with.
    dialer: Arc<Mutex<net::Dialer>>,
    warnings: Mutex<Vec<String>>,
}

impl Client {
    /// Creates a client, which connects when it sends its first request.
    pub fn new(config: Config) -> Self {
        let dialer = Arc::new(Mutex::new(config.dialer.clone()));
        let transport = if config.http2 && config.dialer.tls.is_some() {
            let dialer = Arc::clone(&dialer);
            Transport::Http2(Channel::new(
                Box::new(move || dialer.lock().clone()),
                KEEPALIVE,
            ))
        } else {
            Transport::Http1(Box::new(Pool::new(config.dialer.clone())))
        };
        Self(
            Arc::new(Shared {
                config,
                transport,
                dialer,
                warnings: Mutex::default(),
            }),
            None,
        )
    }

    /// Sends further requests over a new connection with other TLS settings, such as a renewed
    /// certificate. Requests in flight continue. Requires HTTP/2.
    pub fn reconnect(&self, tls: net::tls::ClientConfig) {
        self.0.dialer.lock().tls = Some(tls);
        if let Transport::Http2(channel) = &self.0.transport {
            channel.reset();
        }
    }

    /// A client on the same connections that acts as a service account in `kube-system`, which
    /// `issuer` creates on first use. `self` must have no credentials of its own.
    pub fn as_service_account(&self, issuer: &Client, name: &'static str) -> Self {
        let account = account::Account::new(issuer.clone(), name);
        Self(Arc::clone(&self.0), Some(Arc::new(account)))
    }

    /// A client with the settings of [`Config::from_kubeconfig`].
    pub fn from_kubeconfig(path: &Path, agent: &str) -> std::result::Result<Self, String> {
        let config = Config::from_kubeconfig(path, agent);
        config.map(Self::new).map_err(|error| error.to_string())
    }

    /// The server's URL, with its port and without a trailing slash.
    pub fn url(&self) -> String {
        let Config {
            dialer, base_path, ..
        } = &self.0.config;
        format!("{}://{}{base_path}", dialer.scheme(), dialer.address)
    }

    /// Sends a request and returns the response, whatever its status. `Accept` defaults to JSON.
    pub fn send<'a>(
        &'a self,
        method: Method,
        path: &'a str,
        headers: Headers<'a>,
        body: Bytes,
    ) -> BoxFuture<'a, Result<Response<Incoming>>> {
        Box::pin(async move {
            let mut request = self.request(&method, path, headers, body)?;
            if let Some(file) = &self.0.config.token_file
                && let Ok(token) = std::fs::read_to_string(file)
                && let Ok(value) = format!("Bearer {}", token.trim()).parse()
            {
                request.headers_mut().insert(header::AUTHORIZATION, value);
            }
            if let Some(account) = &self.1
                && let Ok(value) = account.authorization().await?.parse()
            {
                request.headers_mut().insert(header::AUTHORIZATION, value);
            }
            let response = match &self.0.transport {
                Transport::Http1(pool) => pool.send(request),
                Transport::Http2(channel) => channel.send(request),
            };
            let response = until(self.deadline(), response).await;
            let response = response
                .unwrap_or_else(|_| Err(self.time_out()))
                .map_err(|cause| {
                    let (first, rest) = method.as_str().split_at(1);
                    let url = go::quote(&(self.url() + path));
                    let request = format!("{first}{} {url}", rest.to_lowercase());
                    Error::NoResponse { request, cause }
                })?;
            self.report_warnings(response.headers());
            if let Some(account) = &self.1
                && response.status() == StatusCode::UNAUTHORIZED
            {
                account.forget().await;
            }
            Ok(response)
        })
    }

    /// The body of a successful response. Any other status is an [`Error::Status`].
    pub fn bytes<'a>(
        &'a self,
        method: Method,
        path: &'a str,
        headers: Headers<'a>,
        body: Bytes,
    ) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let deadline = self.deadline();
            let response = self.send(method, path, headers, body).await?;
            if !response.status().is_success() {
                return Err(status_error(response, deadline).await);
            }
            read(response, deadline).await
        })
    }

    /// Like [`Client::bytes`], parsed as JSON.
    pub fn json<'a>(
        &'a self,
        method: Method,
        path: &'a str,
        headers: Headers<'a>,
        body: Bytes,
    ) -> BoxFuture<'a, Result<Value>> {
        Box::pin(async move {
            serde_json::from_slice(&self.bytes(method, path, headers, body).await?)
                .map_err(|e| Error::Malformed(format!("the server's response is not JSON: {e}")))
        })
    }

    /// Sends a GET request, and decodes the JSON response.
    pub fn get_path<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<Value>> {
        self.json(Method::GET, path, &[], Bytes::new())
    }

    /// Sends `object` in a POST request, and decodes the JSON response.
    pub fn post_path<'a>(&'a self, path: &'a str, object: &Value) -> BoxFuture<'a, Result<Value>> {
        self.write(Method::POST, path, JSON, object)
    }

    /// Sends `object` in a PUT request, and decodes the JSON response.
    pub fn put_path<'a>(&'a self, path: &'a str, object: &Value) -> BoxFuture<'a, Result<Value>> {
        self.write(Method::PUT, path, JSON, object)
    }

    /// Applies a merge patch.
    pub fn patch_path<'a>(&'a self, path: &'a str, patch: &Value) -> BoxFuture<'a, Result<Value>> {
        self.write(Method::PATCH, path, MERGE_PATCH, patch)
    }

    /// `options` is a `DeleteOptions` object.
    pub fn delete_path<'a>(
        &'a self,
        path: &'a str,
        options: &Value,
    ) -> BoxFuture<'a, Result<Value>> {
        self.write(Method::DELETE, path, JSON, options)
    }

    /// Opens a watch or a log. The timeout ends the stream too.
    pub async fn stream(&self, path: &str, accept: &str) -> Result<Lines> {
        let (deadline, headers) = (self.deadline(), [("accept", accept)]);
        let response = self.send(Method::GET, path, &headers, Bytes::new()).await?;
        if !response.status().is_success() {
            return Err(status_error(response, deadline).await);
        }
        Ok(Lines::new(response.into_body(), deadline))
    }

    /// Switches to another protocol, and returns the response's headers and the raw connection.
    /// Requires HTTP/1.1.
    pub async fn upgrade(
        &self,
        path: &str,
        headers: Headers<'_>,
    ) -> Result<(HeaderMap, net::Stream)> {
        let response = self.send(Method::GET, path, headers, Bytes::new()).await?;
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            return Err(status_error(response, self.deadline()).await);
        }
        let (mut head, _) = response.into_parts();
        Ok((
            head.headers,
            net::http::upgrade(&mut head.extensions).await?,
        ))
    }

    fn write<'a>(
        &'a self,
        method: Method,
        path: &'a str,
        media_type: &'a str,
        body: &Value,
    ) -> BoxFuture<'a, Result<Value>> {
        let (headers, body) = ([("content-type", media_type)], body.to_string().into());
        Box::pin(async move { self.json(method, path, &headers, body).await })
    }

    fn request(
        &self,
        method: &Method,
        path: &str,
        headers: Headers<'_>,
        body: Bytes,
    ) -> Result<Request<Body>> {
        let config = &self.0.config;
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", config.base_path));
        for (name, value) in &config.headers {
            request = request.header(*name, value);
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if !headers.iter().any(|(name, _)| header::ACCEPT == *name) {
            request = request.header(header::ACCEPT, JSON);
        }
        request
            .body(body.into())
            .map_err(|e| Error::Malformed(format!("malformed request to {path}: {e}")))
    }

    fn deadline(&self) -> Option<Instant> {
        Instant::now().checked_add(self.0.config.timeout?)
    }

    /// Abandons a connection that did not respond in time, because it may be dead.
    fn time_out(&self) -> net::Error {
        if let Transport::Http2(channel) = &self.0.transport {
            channel.reset();
        }
        net::Error::new(
            ErrorKind::Transfer,
            "net/http: request canceled (Client.Timeout exceeded while awaiting headers)",
        )
    }

    fn report_warnings(&self, headers: &HeaderMap) {
        let Some(report) = self.0.config.on_warning else {
            return;
        };
        let values = headers.get_all(header::WARNING).iter();
        for (_, text) in values.filter_map(|value| value.to_str().ok()?.split_once('"')) {
            let text = text.strip_suffix('"').unwrap_or(text).replace("\\\"", "\"");
            let mut seen = self.0.warnings.lock();
            if !seen.contains(&text) {
                report(&text);
                seen.push(text);
            }
        }
    }
}

async fn read(response: Response<Incoming>, deadline: Option<Instant>) -> Result<Bytes> {
    Ok(until(deadline, net::http::read(response.into_body(), usize::MAX)).await??)
}

async fn status_error(response: Response<Incoming>, deadline: Option<Instant>) -> Error {
    let status = response.status();
    match read(response, deadline).await {
        Ok(body) => failure(status, &body),
        Err(error) => error,
    }
}
