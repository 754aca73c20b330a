//! The grader's requests to the Kubernetes API.

use std::net::Ipv4Addr;

use bytes::Bytes;
use http::{Method, StatusCode};
use kube_client::{Client, Config, Error};
use net::{ErrorKind, tls::ClientConfig};
use serde_json::Value;

use super::{
    TIMEOUT,
    exec::{self, ExecOutput},
    tls,
};
use crate::{request::Certificates, substitutes::Substitutes};

/// What a GET found.
#[derive(Debug, Clone)]
pub(crate) enum Found {
    Object(Box<Value>),
    Missing,
}

/// The size limit for responses. A learner may have replaced the server with anything.
const MAX_BODY_BYTES: usize = 16 << 20;

/// How much of an error response is shown.
const MAX_ERROR_CHARS: usize = 500;

/// A client of one of the lab's API servers.
#[derive(Clone)]
pub(crate) struct Api {
    config: ClientConfig,
    address: Ipv4Addr,
    pub substitutes: Substitutes,
}

impl Api {
    /// # Errors
    /// The grader's certificates are missing.
    pub(crate) fn new(certificates: &Certificates, address: Ipv4Addr) -> Result<Self, String> {
        Ok(Self {
            config: tls::config(certificates, "api")?,
            address,
            substitutes: Substitutes::default(),
        })
    }

    /// Gets the object at `path`.
    ///
    /// # Errors
    /// The API does not answer, or answers with anything but the object or 404.
    pub(crate) async fn get(&self, path: &str) -> Result<Found, String> {
        let (status, body) = self.send_request(Method::GET, path, Bytes::new()).await?;
        match status {
            StatusCode::OK => Ok(match self.substitutes.apply(parse(&body)?) {
                Some(object) => Found::Object(Box::new(object)),
                None => Found::Missing,
            }),
            StatusCode::NOT_FOUND => Ok(Found::Missing),
            other => Err(error_response(other, &body)),
        }
    }

    /// Gets the items of the collection at `path`.
    ///
    /// # Errors
    /// The API does not answer, or not with a list.
    pub(crate) async fn list(&self, path: &str) -> Result<Vec<Value>, String> {
        if let Found::Object(mut list) = self.get(path).await?
            && let Some(Value::Array(items)) = list.get_mut("items")
        {
            return Ok(std::mem::take(items));
        }
        Err(format!("the API server has no list at {path}"))
    }

    /// Gets plain text, such as a log.
    ///
    /// # Errors
    /// The API does not answer, or refuses.
    pub(crate) async fn text(&self, path: &str) -> Result<String, String> {
        match self.send_request(Method::GET, path, Bytes::new()).await? {
            (StatusCode::OK, body) => Ok(String::from_utf8_lossy(&body).into_owned()),
            (other, body) => Err(error_response(other, &body)),
        }
    }

    /// Runs a command in a container. `path` is the Pod's `exec` subresource with its query.
    ///
    /// # Errors
    /// The API does not answer or refuses, or the command doesn't end in time.
    pub(crate) async fn exec(&self, path: &str) -> Result<ExecOutput, String> {
        let dialer = tls::dialer(&self.config, self.address, 6443);
        let client = Client::new(Config::new(dialer, "kubedrill"));
        tokio::time::timeout(TIMEOUT, exec::run(&client, path))
            .await
            .map_err(|_| format!("the command did not end within {} s", TIMEOUT.as_secs()))?
    }

    /// The address of the API server.
    pub(crate) fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// The client of the API server at another address.
    pub(crate) fn with_address(&self, address: Ipv4Addr) -> Self {
        Self {
            address,
            ..self.clone()
        }
    }

    /// Asks whether it is ready to serve.
    ///
    /// # Errors
    /// It does not answer, or says that it is not.
    pub(crate) async fn ready(&self) -> Result<(), String> {
        match self
            .send_request(Method::GET, "/readyz", Bytes::new())
            .await?
        {
            (StatusCode::OK, _) => Ok(()),
            (other, body) => {
                Err(failed_health_checks(&body).unwrap_or_else(|| error_response(other, &body)))
            }
        }
    }

    /// Submits a review, such as a SubjectAccessReview, which the server doesn't store.
    ///
    /// # Errors
    /// The API does not answer, or not with the object.
    pub(crate) async fn review(&self, path: &str, review: &Value) -> Result<Value, String> {
        let body = Bytes::from(review.to_string());
        match self.send_request(Method::POST, path, body).await? {
            (StatusCode::OK | StatusCode::CREATED, body) => parse(&body),
            (other, body) => Err(error_response(other, &body)),
        }
    }

    async fn send_request(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> Result<(StatusCode, Bytes), String> {
        let dialer = tls::dialer(&self.config, self.address, 6443);
        send(
            "the API server",
            &Config::new(dialer, "kubedrill"),
            method,
            path,
            body,
        )
        .await
    }
}

/// Sends a request with a time limit. Messages call the other side `server`.
pub(crate) async fn send(
    server: &str,
    config: &Config,
    method: Method,
    path: &str,
    body: Bytes,
) -> Result<(StatusCode, Bytes), String> {
    match tokio::time::timeout(TIMEOUT, exchange(server, config, method, path, body)).await {
        Ok(answer) => answer,
        Err(_) => Err(format!(
            "{server} gave no answer within {} s",
            TIMEOUT.as_secs()
        )),
    }
}

/// Sends a request on a new connection, because the server may have been replaced.
async fn exchange(
    server: &str,
    config: &Config,
    method: Method,
    path: &str,
    body: Bytes,
) -> Result<(StatusCode, Bytes), String> {
    let client = Client::new(config.clone());
    let headers = [("content-type", "application/json")];
    let response = client.send(method, path, &headers, body).await;
    let response = response.map_err(|error| match error {
        Error::NoResponse { cause, .. } => format!(
            "{server} can't be reached: {}",
            tls::explain(&config.dialer, &cause)
        ),
        other => other.to_string(),
    })?;
    let status = response.status();
    match net::http::read(response.into_body(), MAX_BODY_BYTES).await {
        Ok(body) => Ok((status, body)),
        Err(error) if error.kind == ErrorKind::TooLarge => Err(format!(
            "{server} sent more than {} MiB",
            MAX_BODY_BYTES >> 20
        )),
        Err(error) => Err(error.to_string()),
    }
}

fn parse(body: &[u8]) -> Result<Value, String> {
    go::json::from_slice(body).map_err(|error| format!("the API server sent no JSON: {error}"))
}

/// The failed checks in a response from `/readyz`, which also lists all that passed.
fn failed_health_checks(body: &[u8]) -> Option<String> {
    let body = String::from_utf8_lossy(body);
    let failed = body.lines().filter_map(|line| line.strip_prefix("[-]"));
    let failed = Vec::from_iter(failed.map(|line| line.trim_end_matches(": reason withheld")));
    let failed = Some(failed.join(", ")).filter(|failed| !failed.is_empty())?;
    Some(format!(
        "the API server is not ready: {failed:.MAX_ERROR_CHARS$}"
    ))
}

fn error_response(status: StatusCode, body: &[u8]) -> String {
    format!("the API server answered {status}: {}", message(body))
}

/// The message of a Status object, or else the raw body.
fn message(body: &[u8]) -> String {
    serde_json::from_slice::<Value>(body)
        .ok()
        .and_then(|status| Some(status.get("message")?.as_str()?.to_owned()))
        .unwrap_or_else(|| String::from_utf8_lossy(body).trim().to_owned())
        .chars()
        .take(MAX_ERROR_CHARS)
        .collect()
}

#[cfg(test)]
mod tests {
    use net::Dialer;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[test]
    fn only_failed_health_checks_are_shown() {
        let body = b"[+]ping ok\n[-]etcd failed: reason withheld\n[+]log ok\nreadyz check failed\n";
        let told = failed_health_checks(body).unwrap();
        assert_eq!(told, "the API server is not ready: etcd failed");
        assert_eq!(failed_health_checks(b"Unauthorized"), None);
    }

    #[tokio::test]
    async fn an_endless_response_is_abandoned() {
        // Unlike TCP, a Unix socket has small buffers, so what is sent is what is read.
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("socket").display().to_string();
        let listener = tokio::net::UnixListener::bind(&path).unwrap();
        let dialer = Dialer {
            address: net::Address::Unix(path),
            ..Dialer::tcp("", None)
        };
        let server = tokio::spawn(async move {
            let (mut theirs, _) = listener.accept().await.unwrap();
            let _ = theirs.read(&mut [0; 4096]).await;
            let mut sent = 0;
            let mut piece = b"HTTP/1.1 200 OK\r\n\r\n".to_vec();
            while theirs.write_all(&piece).await.is_ok() {
                sent += piece.len();
                piece = vec![b'x'; 1 << 16];
            }
            sent
        });
        let said = exchange(
            "the API server",
            &Config::new(dialer, ""),
            Method::GET,
            "/",
            Bytes::new(),
        )
        .await
        .map(|(status, _)| status);
        assert_eq!(said, Err("the API server sent more than 16 MiB".to_owned()));
        let sent = server.await.expect("no panic");
        assert!(sent < MAX_BODY_BYTES + (1 << 20), "{sent} bytes were taken");
    }
}
