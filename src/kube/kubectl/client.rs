//! The API client, with its errors converted to kubectl's.

use crate::error::{Error, Outcome, fail};
use bytes::Bytes;
use http::{HeaderMap, Method};
use kube_client::{Config, Lines};
use serde_json::Value;
use std::sync::atomic::{AtomicUsize, Ordering};

pub(crate) use kube_client::{APPLY_PATCH, JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH};

static WARNINGS: AtomicUsize = AtomicUsize::new(0);

/// Fails if the server has sent any warning.
pub(crate) fn deny_warnings() -> Outcome {
    match WARNINGS.load(Ordering::Relaxed) {
        0 => Ok(()),
        1 => fail("1 warning received"),
        count => fail(format!("{count} warnings received")),
    }
}

/// A [`kube_client::Client`] that prints the server's warnings.
pub(crate) struct Client {
    /// `host:port`, as error messages show it.
    pub host: String,
    /// The underlying client, whose errors are not converted.
    pub api: kube_client::Client,
}

impl Client {
    pub(crate) fn new(mut config: Config) -> Self {
        config.on_warning = Some(|text| {
            WARNINGS.fetch_add(1, Ordering::Relaxed);
            eprintln!("Warning: {text}");
        });
        Self {
            host: config.dialer.address.to_string(),
            api: kube_client::Client::new(config),
        }
    }

    /// The server's URL.
    pub(crate) fn url(&self) -> String {
        self.api.url()
    }

    /// The body of a successful response.
    pub(crate) async fn bytes(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: impl Into<Bytes>,
    ) -> Outcome<Bytes> {
        self.api
            .bytes(method, path, headers, body.into())
            .await
            .map_err(|e| self.error(e))
    }

    pub(crate) async fn get(&self, path: &str) -> Outcome<Value> {
        self.api.get_path(path).await.map_err(|e| self.error(e))
    }

    /// A GET with a custom `Accept` header.
    pub(crate) async fn get_as(&self, path: &str, accept: &str) -> Outcome<Value> {
        self.api
            .json(Method::GET, path, &[("accept", accept)], Bytes::new())
            .await
            .map_err(|e| self.error(e))
    }

    pub(crate) async fn post(&self, path: &str, value: &Value) -> Outcome<Value> {
        self.api
            .post_path(path, value)
            .await
            .map_err(|e| self.error(e))
    }

    /// Creates an object, even one that was exported with its resource version.
    pub(crate) async fn create(&self, path: &str, mut object: Value) -> Outcome<Value> {
        kube_api::object::remove(&mut object, "metadata.resourceVersion");
        self.post(path, &object).await
    }

    pub(crate) async fn put(&self, path: &str, value: &Value) -> Outcome<Value> {
        self.api
            .put_path(path, value)
            .await
            .map_err(|e| self.error(e))
    }

    pub(crate) async fn patch(
        &self,
        path: &str,
        media_type: &str,
        patch: impl Into<Bytes>,
    ) -> Outcome<Value> {
        self.api
            .json(
                Method::PATCH,
                path,
                &[("content-type", media_type)],
                patch.into(),
            )
            .await
            .map_err(|e| self.error(e))
    }

    pub(crate) async fn delete(&self, path: &str, options: &Value) -> Outcome<Value> {
        self.api
            .delete_path(path, options)
            .await
            .map_err(|e| self.error(e))
    }

    /// Opens a watch or a log.
    pub(crate) async fn stream(&self, path: &str, accept: &str) -> Outcome<Lines> {
        self.api
            .stream(path, accept)
            .await
            .map_err(|e| self.error(e))
    }

    /// Switches to another protocol.
    pub(crate) async fn upgrade(
        &self,
        path: &str,
        headers: &[(&str, &str)],
    ) -> Outcome<(HeaderMap, net::Stream)> {
        self.api
            .upgrade(path, headers)
            .await
            .map_err(|e| self.error(e))
    }

    /// For a refused connection, kubectl names the configured host instead of its address.
    fn error(&self, error: kube_client::Error) -> Error {
        match error {
            kube_client::Error::NoResponse { request, cause }
                if cause.kind == net::ErrorKind::Refused =>
            {
                Error::Unreached(request, Box::new(Error::Refused(self.host.clone())))
            }
            other => other.into(),
        }
    }
}
