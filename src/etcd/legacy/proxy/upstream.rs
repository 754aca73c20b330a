//! The connections to the members.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request, header};
use net::{
    Address, BoxFuture, Dialer,
    http::{Body, Connection, Keepalive},
    tls::{ClientConfig, Roots, Trust},
};
use prost::Message;
use tokio::sync::watch;
use tonic::Status;
use tower::ServiceExt as _;

use super::grpc::{self, Messages, Result};

/// The pause before connecting or calling again.
pub(crate) const RETRY_DELAY: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(crate) struct Settings {
    /// `None` uses TLS only for `https://` and `unixs://`, with the system's CAs.
    pub tls: Option<ClientConfig>,
    pub keepalive: Keepalive,
    pub max_send_bytes: usize,
    pub max_receive_bytes: usize,
}

impl Settings {
    pub(crate) fn dialer(&self, endpoint: &str) -> Dialer {
        let (scheme, address) = go::url::split_scheme(endpoint);
        let tls = match (scheme, self.tls.clone()) {
            (Some("http"), _) => None,
            (Some("https" | "unixs"), None) => {
                Some(net::tls::client(Trust::Roots(Roots::system()), None))
            }
            (_, tls) => tls,
        };
        let mut dialer = Dialer::tcp(address.trim_end_matches('/'), tls);
        dialer.timeout = Duration::from_secs(5);
        if scheme.is_some_and(|scheme| scheme.starts_with("unix")) {
            dialer.address = Address::Unix(address.into());
        }
        dialer
    }
}

/// Balances calls over the members that are connected. Like etcd's client, a call waits while
/// there is none.
pub(crate) struct Upstream {
    pub settings: Settings,
    endpoints: watch::Sender<BTreeMap<String, Option<Connection>>>,
    turn: AtomicUsize,
}

impl Upstream {
    pub(crate) fn new(settings: Settings, endpoints: &[String]) -> Arc<Self> {
        let upstream = Arc::new(Self {
            settings,
            endpoints: watch::Sender::default(),
            turn: 0.into(),
        });
        upstream.set_endpoints(endpoints);
        upstream
    }

    /// Calls in flight to removed endpoints continue.
    pub(crate) fn set_endpoints(self: &Arc<Self>, wanted: &[String]) {
        self.endpoints.send_modify(|endpoints| {
            endpoints.retain(|endpoint, _| wanted.contains(endpoint));
            for endpoint in wanted {
                endpoints.entry(endpoint.clone()).or_insert_with(|| {
                    tokio::spawn(Arc::clone(self).stay_connected(endpoint.clone()));
                    None
                });
            }
        });
    }

    async fn stay_connected(self: Arc<Self>, endpoint: String) {
        let dialer = self.settings.dialer(&endpoint);
        let reconnect = async {
            let mut reported = false;
            loop {
                match Connection::open(&dialer, self.settings.keepalive).await {
                    Ok(connection) => {
                        reported = false;
                        self.endpoints.send_modify(|all| {
                            if let Some(slot) = all.get_mut(&endpoint) {
                                *slot = Some(connection.clone());
                            }
                        });
                        connection.closed().await;
                    }
                    Err(_) if reported => {}
                    Err(error) => {
                        reported = true;
                        etcd_server::warn!("zapgrpc/zapgrpc.go:191", "failed to connect to endpoint",
                            "endpoint" => endpoint, "error" => error.to_string());
                    }
                }
                tokio::time::sleep(RETRY_DELAY).await;
            }
        };
        let mut endpoints = self.endpoints.subscribe();
        tokio::select! {
            () = reconnect => {}
            _ = endpoints.wait_for(|all| !all.contains_key(&endpoint)) => {}
        }
    }

    /// The endpoints with an open connection, sorted.
    pub(crate) fn connected(&self) -> Vec<(String, Connection)> {
        let all = self.endpoints.borrow();
        all.iter()
            .filter_map(|(endpoint, connection)| Some((endpoint.clone(), connection.clone()?)))
            .filter(|(_, connection)| !connection.is_closed())
            .collect()
    }

    async fn pick(&self) -> (String, Connection) {
        let mut changes = self.endpoints.subscribe();
        loop {
            let mut all = self.connected();
            if !all.is_empty() {
                return all.swap_remove(self.turn.fetch_add(1, Ordering::Relaxed) % all.len());
            }
            // The sender lives as long as `self`.
            let _ = changes.changed().await;
        }
    }

    /// Starts a call. The responses must be read promptly, unless it is a snapshot, which gets a
    /// connection of its own.
    pub(crate) fn stream<'a>(
        &'a self,
        path: &'a str,
        metadata: &'a HeaderMap,
        body: Body,
    ) -> BoxFuture<'a, Result<Messages>> {
        Box::pin(async move {
            let unavailable = |error: net::Error| Status::unavailable(error.to_string());
            let (endpoint, mut connection) = self.pick().await;
            if path.ends_with("/Snapshot") {
                let dialer = self.settings.dialer(&endpoint);
                connection = Connection::open(&dialer, self.settings.keepalive)
                    .await
                    .map_err(unavailable)?;
            }
            let mut request = Request::post(path)
                .body(body)
                .map_err(|error| Status::internal(error.to_string()))?;
            let headers = request.headers_mut();
            headers.clone_from(metadata);
            headers.insert(header::CONTENT_TYPE, grpc::CONTENT_TYPE);
            headers.insert(header::TE, HeaderValue::from_static("trailers"));
            let response = connection.oneshot(request).await.map_err(unavailable)?;
            grpc::check(response.headers())?;
            Ok(Messages::new(
                Body::new(response.into_body()),
                self.settings.max_receive_bytes,
            ))
        })
    }

    pub(crate) async fn unary(
        &self,
        path: &str,
        metadata: &HeaderMap,
        request: Bytes,
    ) -> Result<Bytes> {
        let (length, limit) = (request.len(), self.settings.max_send_bytes);
        if length > limit {
            return Err(Status::resource_exhausted(format!(
                "trying to send message larger than max ({length} vs. {limit})"
            )));
        }
        self.stream(path, metadata, grpc::frame(&request).into())
            .await?
            .single()
            .await
    }

    /// Calls a method of `etcdserverpb`, such as `KV/Range`.
    pub(crate) async fn call<R: Message + Default>(
        &self,
        method: &str,
        metadata: &HeaderMap,
        request: &impl Message,
    ) -> Result<R> {
        let path = format!("/etcdserverpb.{method}");
        grpc::decode(self.unary(&path, metadata, grpc::encode(request)).await?)
    }
}
