//! gRPC dispatch, and the KV, Watch and Lease services (`server/etcdserver/api/v3rpc`).

mod access;
mod backlog;
mod counts;
mod framing;
mod health;
mod kv;
mod lease;
mod range_stream;
mod routes;
mod watch;

use std::{sync::Arc, time::Duration};

use metrics::Cell;
use parking_lot::RwLock;
use tonic::{Code, Request, Status, metadata::MetadataMap};

pub use access::Access;
pub use backlog::Backlog;
pub use counts::time_calls;
pub use framing::{Responses, decode};
pub use health::Serving;
pub use routes::{Handler, METHODS, Method, Services};
pub use watch::Waker;

use crate::server::{Caller, EtcdError, Server};

/// Allowance in bytes for gRPC overhead, on top of `--max-request-bytes`.
const GRPC_OVERHEAD: usize = 512 * 1024;
/// Election timeouts without a leader after which streams that need one are ended.
const MAX_NO_LEADER: u32 = 3;

#[cfg(test)]
pub(crate) static CORE_SERVICES: Services = &[&METHODS];

/// What every service needs; clones share it.
#[derive(Clone)]
pub struct Context {
    /// The member.
    pub server: Server,
    services: Services,
    /// Counts how often streams that need a leader must end.
    leader_losses: Arc<tokio::sync::watch::Sender<u64>>,
    watch_progress: Duration,
    request_limit: usize,
    requests: Arc<RequestCounts>,
    /// The status that the health service reports.
    pub serving: Serving,
    /// The budgets of the connection that the call came in on.
    pub backlog: Backlog,
    /// Cancelled when watch and keep-alive streams must end.
    closing: tokio_util::sync::CancellationToken,
}

/// The counters of requests by kind and the version that the client names, looked
/// up in the registry once each.
#[derive(Default)]
struct RequestCounts {
    known: RwLock<Vec<(&'static str, String, Cell)>>,
}

impl RequestCounts {
    /// Maximum number of distinct client versions, to bound the number of series.
    const MOST: usize = 64;

    fn count(&self, kind: &'static str, version: &str) {
        let known = self.known.read();
        if let Some((_, _, cell)) = known.iter().find(|(k, v, _)| *k == kind && v == version) {
            cell.inc();
            return;
        }
        let version = if known.len() < Self::MOST {
            version
        } else {
            "unknown"
        };
        drop(known);
        let cell = metrics::counter(
            "etcd_server_client_requests_total",
            "The total number of client requests per client version.",
            &[("type", kind), ("client_api_version", version)],
        );
        cell.inc();
        let mut known = self.known.write();
        if known.len() < Self::MOST {
            known.push((kind, version.to_owned(), cell));
        }
    }
}

impl Context {
    /// Starts monitoring the leader. `watch_progress` is the progress notification interval.
    #[must_use]
    pub fn new(server: Server, watch_progress: Duration, services: Services) -> Self {
        let leader_losses = Arc::new(tokio::sync::watch::Sender::new(0));
        let config = server.config();
        let request_limit = config.max_request_bytes.saturating_add(GRPC_OVERHEAD);
        let election = Duration::from_millis(config.election_ms);
        crate::rt::spawn(monitor_leader(
            server.clone(),
            Arc::clone(&leader_losses),
            election,
        ));
        Self {
            closing: server.stopping().child_token(),
            server,
            services,
            leader_losses,
            watch_progress,
            request_limit,
            requests: Arc::default(),
            serving: Serving::new(),
            backlog: Backlog::default(),
        }
    }

    /// Ends all watch and keep-alive streams, so that their connections can close.
    pub fn close_streams(&self) {
        self.closing.cancel();
    }

    /// A clone that charges unread responses to one connection.
    pub fn for_connection(&self, backlog: Backlog) -> Self {
        Self {
            backlog,
            ..self.clone()
        }
    }

    /// The checks of etcd's unary interceptor. `learner` is whether a learner may serve the
    /// request.
    pub fn admit_unary(&self, metadata: &MetadataMap, learner: bool) -> Result<(), Status> {
        self.admit("unary", metadata, learner).map(drop)
    }

    /// The same for a stream; true if it must end when there is no leader.
    pub fn admit_stream(&self, metadata: &MetadataMap, learner: bool) -> Result<bool, Status> {
        self.admit("stream", metadata, learner)
    }

    fn admit(
        &self,
        kind: &'static str,
        metadata: &MetadataMap,
        learner: bool,
    ) -> Result<bool, Status> {
        if !learner && self.server.is_learner() {
            return Err(status(&EtcdError::NotSupportedForLearner));
        }
        let text = |key| metadata.get(key).and_then(|value| value.to_str().ok());
        let version = text("client-api-version").unwrap_or("unknown");
        self.requests.count(kind, version);
        let needs_leader = text("hasleader") == Some("true");
        if needs_leader && self.server.leader() == 0 {
            return Err(status(&EtcdError::NoLeader));
        }
        Ok(needs_leader)
    }

    /// Completes with an error when the server ends a stream.
    fn interrupted(&self, needs_leader: bool) -> net::BoxFuture<'static, Status> {
        let (context, stopping) = (self.clone(), self.closing.child_token());
        Box::pin(async move {
            tokio::select! {
                biased;
                () = stopping.cancelled() => status(&EtcdError::Stopped),
                () = context.leader_lost(needs_leader) => status(&EtcdError::NoLeader),
            }
        })
    }

    /// Completes when streams that require a leader must be closed.
    pub async fn leader_lost(&self, needed: bool) {
        if needed {
            let mut losses = self.leader_losses.subscribe();
            if losses.changed().await.is_ok() {
                return;
            }
        }
        std::future::pending().await
    }
}

/// A request extension: the common name in the client's verified certificate.
#[derive(Clone)]
pub(crate) struct CommonName(pub(crate) String);

/// Identifies the caller from a request's metadata and connection.
pub fn caller<T>(request: &Request<T>) -> Caller {
    let metadata = request.metadata();
    // etcd accepts both names: one from its own clients, the other from HTTP.
    let token = metadata
        .get("token")
        .or_else(|| metadata.get("authorization"));
    let name = request.extensions().get::<CommonName>();
    Caller::client(
        token.map(|token| String::from_utf8_lossy(token.as_encoded_bytes()).into_owned()),
        name.map(|name| name.0.clone()),
    )
}

/// Converts the result of a unary call.
pub fn respond<T>(result: Result<T, EtcdError>) -> Result<tonic::Response<T>, Status> {
    result
        .map(tonic::Response::new)
        .map_err(|error| status(&error))
}

/// Converts an error to a gRPC status.
pub fn status(error: &EtcdError) -> Status {
    Status::new(Code::from_i32(error.code()), error.to_string())
}

/// Closes streams that require a leader, but only after a grace period, because they are more
/// expensive to retry than unary requests.
async fn monitor_leader(
    server: Server,
    losses: Arc<tokio::sync::watch::Sender<u64>>,
    election: Duration,
) {
    let stopping = server.stopping();
    let mut missing = 0;
    loop {
        tokio::select! {
            biased;
            () = stopping.cancelled() => return,
            () = crate::rt::sleep(election) => {}
        }
        missing = if server.leader() == 0 { missing + 1 } else { 0 };
        if missing >= MAX_NO_LEADER {
            losses.send_modify(|losses| *losses += 1);
        }
    }
}
