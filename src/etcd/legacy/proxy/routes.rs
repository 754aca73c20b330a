//! What the gRPC proxy serves.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use crate::pprof;
use bytes::Bytes;
use etcd_server::answer;
use futures_util::{StreamExt as _, stream};
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use net::http::{Body, Pool};
use tonic::{Code, Status};
use wire::etcdserverpb as pb;

use super::{
    grpc::{self, Messages, Outbox, Replies, Result, decode},
    kv::Kv,
    members::Registry,
    upstream::{Settings, Upstream},
    watch::Watches,
};

/// grpc-go's default, which etcd's proxy keeps.
const REQUEST_LIMIT_BYTES: usize = 4 << 20;
/// The metadata that members look at.
const FORWARDED: [&str; 4] = ["authorization", "client-api-version", "hasleader", "token"];
/// The services whose calls pass through unchanged. As in etcd, locks and elections ignore the
/// namespace.
const TRANSPARENT: [&str; 6] = [
    "etcdserverpb.Auth",
    "etcdserverpb.Cluster",
    "etcdserverpb.Lease",
    "etcdserverpb.Maintenance",
    "v3electionpb.Election",
    "v3lockpb.Lock",
];
const METRICS_TYPE: &str = "text/plain; version=0.0.4";

pub(crate) struct Proxy {
    pub kv: Arc<Kv>,
    pub watches: Arc<Watches>,
    pub registry: Registry,
    /// How `/proxy/health` connects to the advertised address, and that connection.
    pub loopback: (Settings, OnceLock<Arc<Upstream>>),
    pub pprof: bool,
}

impl Proxy {
    pub(crate) async fn handle(self: Arc<Self>, request: Request<Body>) -> Response<Body> {
        let content_type = request.headers().get(header::CONTENT_TYPE);
        if content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/grpc")) {
            self.grpc(request)
                .await
                .map_or_else(Status::into_http, grpc::respond)
        } else if self.pprof && request.uri().path().starts_with(pprof::PATH) {
            pprof::handle(request.into_parts().0.uri).await
        } else {
            self.monitoring(request).await
        }
    }

    async fn grpc(&self, request: Request<Body>) -> Result<Replies> {
        let (head, body) = request.into_parts();
        let mut metadata = HeaderMap::new();
        for name in FORWARDED {
            if let Some(value) = head.headers.get(name) {
                metadata.insert(name, value.clone());
            }
        }
        let (path, upstream) = (head.uri.path(), &self.kv.upstream);
        match path {
            "/etcdserverpb.Watch/Watch" => {
                Ok(Arc::clone(&self.watches)
                    .serve(metadata, Messages::new(body, REQUEST_LIMIT_BYTES)))
            }
            "/etcdserverpb.Maintenance/Snapshot" => {
                Ok(upstream.stream(path, &metadata, body).await?.into_replies())
            }
            "/etcdserverpb.Lease/LeaseKeepAlive" | "/v3electionpb.Election/Observe" => {
                Ok(relay(upstream.stream(path, &metadata, body).await?))
            }
            _ => {
                let request = Messages::new(body, REQUEST_LIMIT_BYTES).single().await?;
                let response = self.unary(path, &metadata, request).await?;
                Ok(stream::iter([Ok(response)]).boxed())
            }
        }
    }

    async fn unary(&self, path: &str, metadata: &HeaderMap, request: Bytes) -> Result<Bytes> {
        const KV: &str = "etcdserverpb.KV";
        let kv = &self.kv;
        match path
            .trim_start_matches('/')
            .split_once('/')
            .unwrap_or_default()
        {
            (KV, "Range") => kv.range(metadata, decode(request)?).await,
            (KV, "Put") => kv.put(metadata, decode(request)?).await,
            (KV, "DeleteRange") => kv.delete(metadata, decode(request)?).await,
            (KV, "Txn") => kv.txn(metadata, decode(request)?).await,
            (KV, "Compact") => kv.compact(metadata, decode(request)?).await,
            (KV, method) => Err(Status::unimplemented(format!(
                "unknown method {method} for service {KV}"
            ))),
            ("etcdserverpb.Lease", "LeaseTimeToLive") => {
                kv.time_to_live(metadata, decode(request)?).await
            }
            ("etcdserverpb.Cluster", "MemberList") if !self.registry.address.is_empty() => {
                self.registry.list().await
            }
            (service, _) if TRANSPARENT.contains(&service) => {
                kv.upstream.unary(path, metadata, request).await
            }
            (service, _) => Err(Status::unimplemented(format!("unknown service {service}"))),
        }
    }

    /// Health and metrics: the cluster's, and under `/proxy` the proxy's own.
    pub(crate) async fn monitoring(self: Arc<Self>, request: Request<Body>) -> Response<Body> {
        let (head, _) = request.into_parts();
        match head.uri.path() {
            "/health" | "/proxy/health" if head.method != Method::GET => {
                answer::wrong_method("GET")
            }
            "/health" => health(&self.kv.upstream).await,
            "/proxy/health" if self.registry.address.is_empty() => {
                unhealthy("no connection to proxy")
            }
            "/proxy/health" => {
                let (settings, upstream) = &self.loopback;
                let own = std::slice::from_ref(&self.registry.address);
                health(upstream.get_or_init(|| Upstream::new(settings.clone(), own))).await
            }
            "/metrics" => match self.member_metrics().await {
                Some(body) => answer::ok(METRICS_TYPE, body),
                None => answer::error(StatusCode::INTERNAL_SERVER_ERROR, "Internal server error"),
            },
            "/proxy/metrics" => {
                let set =
                    |name, help, value: usize| metrics::gauge(name, help, &[]).set(value as u64);
                set(
                    "etcd_grpc_proxy_cache_keys_total",
                    "Responses in the cache.",
                    self.kv.cache.lock().len(),
                );
                set(
                    "etcd_grpc_proxy_watchers_coalescing_total",
                    "Watchers that share another's watch on a member.",
                    self.watches.coalesced(),
                );
                answer::ok(METRICS_TYPE, metrics::render())
            }
            _ => answer::not_found(),
        }
    }

    async fn member_metrics(&self) -> Option<Body> {
        let (endpoint, _) = self.kv.upstream.connected().into_iter().next()?;
        let pool = Pool::new(self.kv.upstream.settings.dialer(&endpoint));
        let request = Request::get("/metrics").body(Body::empty()).ok()?;
        Some(Body::new(pool.send(request).await.ok()?.into_body()))
    }
}

/// Forwards a stream without ever making the member wait.
fn relay(mut responses: Messages) -> Replies {
    let (outbox, replies) = Outbox::new();
    tokio::spawn(async move {
        let copy = async {
            while let Some(response) = responses.next().await? {
                outbox.send(response);
            }
            Ok(())
        };
        outbox.fill(copy).await;
    });
    replies
}

async fn health(upstream: &Upstream) -> Response<Body> {
    let request = pb::RangeRequest {
        key: "a".into(),
        ..Default::default()
    };
    let anonymous = HeaderMap::new();
    let read = upstream.call::<pb::RangeResponse>("KV/Range", &anonymous, &request);
    match tokio::time::timeout(Duration::from_secs(1), read).await {
        Err(_) => unhealthy("GET ERROR:context deadline exceeded"),
        Ok(Err(status)) if status.code() != Code::PermissionDenied => {
            unhealthy(&format!("GET ERROR:{}", status.message()))
        }
        Ok(_) => answer::ok(
            "text/plain; charset=utf-8",
            r#"{"health":"true","reason":""}"#,
        ),
    }
}

fn unhealthy(reason: &str) -> Response<Body> {
    let body = serde_json::json!({"health": "false", "reason": reason});
    answer::error(StatusCode::SERVICE_UNAVAILABLE, &body.to_string())
}
