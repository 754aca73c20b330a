//! etcd's peer protocol (`server/etcdserver/api/rafthttp`), so that a cluster
//! may mix our members with upstream's.

mod client;
pub(crate) mod codec;
mod connect;
mod handler;
mod peer;
mod pipeline;
mod probe;
mod status;
mod stream;

#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use axum_core::body::Body;
use http::{HeaderValue, Method, Request};
use http_body_util::{BodyExt, Limited};
use metrics::Cell;
use net::http::Incoming;
use parking_lot::RwLock;
use tokio::{runtime::Handle, sync::watch};
use tokio_util::sync::CancellationToken;
use wire::raftpb::Message;

use crate::server::{
    BoxFuture, EtcdError, FollowerStats, Identity, Network, PeerClient, RaftInbox, SnapshotSource,
    Transport,
};
pub use client::{LeaseInternalRequest, LeaseInternalResponse};
use connect::HttpClient;
use peer::Peer;

/// The response body that signals incompatible versions.
const INCOMPATIBLE_VERSION: &str = "incompatible version";
/// The oldest cluster version that this server supports.
const MIN_CLUSTER_VERSION: &str = "3.0.0";
/// The response body that signals a different cluster.
const CLUSTER_ID_MISMATCH: &str = "cluster ID mismatch";
/// The response to a removed member.
const REMOVED: &str = "the member has been permanently removed from the cluster";
/// Maximum number of bytes to read from an error response.
const SMALL_BODY: usize = 64 * 1024;

/// How to reach peers.
#[derive(Clone, Debug)]
pub struct Settings {
    /// For peers with `https`; `None` if no peer has it.
    pub tls: Option<net::tls::ClientConfig>,
    /// This member's peer URLs, sent with every request.
    pub peer_urls: Vec<String>,
    /// The connect timeout (in etcd, one second plus the election timeout).
    pub dial_timeout: Duration,
    /// `--raft-read-timeout`.
    pub read_timeout: Duration,
    /// `--raft-write-timeout`.
    pub write_timeout: Duration,
}

/// The peer clients and, once the member has an identity, the raft transport. Clones share the same
/// state.
#[derive(Clone)]
pub struct PeerNetwork {
    settings: Settings,
    client: HttpClient,
    runtime: Handle,
    cluster_id: Arc<OnceLock<u64>>,
    started: Arc<OnceLock<Arc<RaftTransport>>>,
    removed: Arc<watch::Sender<bool>>,
}

impl PeerNetwork {
    /// Must be called on a tokio runtime, which all its tasks will run on.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self {
            client: HttpClient::new(settings.tls.clone(), settings.dial_timeout),
            runtime: Handle::current(),
            cluster_id: Arc::default(),
            started: Arc::default(),
            removed: Arc::new(watch::Sender::new(false)),
            settings,
        }
    }

    /// Becomes true when a peer says that this member has been removed from the cluster.
    #[must_use]
    pub fn removed(&self) -> watch::Receiver<bool> {
        self.removed.subscribe()
    }

    /// The raft transport, once the member has started it.
    #[must_use]
    pub fn transport(&self) -> Option<Arc<RaftTransport>> {
        self.started.get().cloned()
    }
}

impl Network for PeerNetwork {
    fn peer_client(&self) -> Arc<dyn PeerClient> {
        Arc::new(client::Requests {
            cluster_id: Arc::clone(&self.cluster_id),
            client: self.client.clone(),
        })
    }

    fn start(
        &self,
        identity: Identity,
        inbox: Arc<dyn RaftInbox>,
    ) -> Result<Arc<dyn Transport>, EtcdError> {
        self.cluster_id.get_or_init(|| identity.cluster_id);
        let shared = Shared {
            identity,
            peer_urls: self.settings.peer_urls.join(","),
            client: self.client.clone(),
            inbox,
            read_timeout: self.settings.read_timeout,
            write_timeout: self.settings.write_timeout,
            runtime: self.runtime.clone(),
            removed: Arc::clone(&self.removed),
            cancel: CancellationToken::new(),
        };
        let transport = Arc::new(RaftTransport {
            shared: Arc::new(shared),
            peers: RwLock::default(),
        });
        if self.started.set(Arc::clone(&transport)).is_err() {
            return Err(EtcdError::Start(
                "the peer transport was started twice; this is a bug".into(),
            ));
        }
        Ok(transport)
    }
}

/// What every part of the transport needs.
struct Shared {
    identity: Identity,
    peer_urls: String,
    client: HttpClient,
    inbox: Arc<dyn RaftInbox>,
    read_timeout: Duration,
    write_timeout: Duration,
    runtime: Handle,
    removed: Arc<watch::Sender<bool>>,
    cancel: CancellationToken,
}

impl Shared {
    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        // Boxed, so that tokio's task code is compiled once.
        let task: BoxFuture<'static, ()> = Box::pin(task);
        self.runtime.spawn(task);
    }

    /// Builds a request with the headers that identify this member.
    fn request(
        &self,
        method: Method,
        url: &str,
        path: &str,
        body: Body,
    ) -> Result<Request<Body>, String> {
        Request::builder()
            .method(method)
            .uri(format!("{}{path}", url.trim_end_matches('/')))
            .header("X-Server-From", hex_header(self.identity.member_id))
            .header("X-Server-Version", etcd_version::version())
            .header("X-Min-Cluster-Version", MIN_CLUSTER_VERSION)
            .header("X-Etcd-Cluster-ID", hex_header(self.identity.cluster_id))
            .header("X-PeerURLs", &self.peer_urls)
            .body(body)
            .map_err(|error| format!("failed to make http request to {url} ({error})"))
    }

    fn report_removed(&self) {
        self.removed.send_replace(true);
    }
}

/// An ID as headers and paths have it.
fn hex_header(id: u64) -> HeaderValue {
    // Hexadecimal digits are always a valid value.
    HeaderValue::from_str(&format!("{id:x}")).unwrap_or_else(|_| HeaderValue::from_static("0"))
}

/// Reads a short text response, ignoring errors.
async fn small_body(body: Incoming) -> String {
    match Limited::new(body, SMALL_BODY).collect().await {
        Ok(body) => String::from_utf8_lossy(&body.to_bytes()).into_owned(),
        Err(_) => String::new(),
    }
}

fn sent_bytes(to: u64) -> Cell {
    metrics::counter(
        "etcd_network_peer_sent_bytes_total",
        "The total number of bytes sent to peers.",
        &[("To", &format!("{to:x}"))],
    )
}

fn sent_failures(to: u64) -> Cell {
    metrics::counter(
        "etcd_network_peer_sent_failures_total",
        "The total number of send failures from peers.",
        &[("To", &format!("{to:x}"))],
    )
}

fn received_bytes(from: u64) -> Cell {
    metrics::counter(
        "etcd_network_peer_received_bytes_total",
        "The total number of bytes received from peers.",
        &[("From", &format!("{from:x}"))],
    )
}

fn received_failures(from: &str) -> Cell {
    metrics::counter(
        "etcd_network_peer_received_failures_total",
        "The total number of receive failures from peers.",
        &[("From", from)],
    )
}

const MAX_REMOTES: usize = 64;

/// Peers and remotes by ID.
#[derive(Default)]
struct Peers {
    members: HashMap<u64, Arc<Peer>>,
    remotes: HashMap<u64, Arc<Peer>>,
    stopped: bool,
}

/// Sends raft messages to peers and receives theirs.
pub struct RaftTransport {
    shared: Arc<Shared>,
    peers: RwLock<Peers>,
}

impl RaftTransport {
    fn find(&self, id: u64) -> Option<Arc<Peer>> {
        let peers = self.peers.read();
        peers
            .members
            .get(&id)
            .or_else(|| peers.remotes.get(&id))
            .cloned()
    }

    fn member(&self, id: u64) -> Option<Arc<Peer>> {
        self.peers.read().members.get(&id).cloned()
    }

    fn local(&self) -> String {
        format!("{:x}", self.shared.identity.member_id)
    }
}

impl Transport for RaftTransport {
    fn send(&self, messages: Vec<Message>) {
        for message in messages {
            // A message addressed to 0 was dropped on purpose.
            if message.to == 0 {
                continue;
            }
            match self.find(message.to) {
                Some(peer) => peer.send(message),
                None => crate::debug!(
                    "rafthttp/transport.go:190", "ignored message send request; unknown remote peer target",
                    "type" => message.r#type().as_str_name(),
                    "unknown-target-peer-id" => format!("{:x}", message.to),
                ),
            }
        }
    }

    fn send_snapshot(&self, message: Message, db: Box<dyn SnapshotSource>) {
        match self.member(message.to) {
            Some(peer) => peer.send_snapshot(message, db),
            None => self.shared.inbox.report_snapshot(message.to, false),
        }
    }

    fn add_peer(&self, id: u64, urls: Vec<String>) {
        let mut peers = self.peers.write();
        if peers.stopped || peers.members.contains_key(&id) {
            return;
        }
        let peer = Peer::start(&self.shared, id, urls.clone());
        peers.members.insert(id, Arc::new(peer));
        drop(peers);
        crate::info!(
            "rafthttp/transport.go:317", "added remote peer",
            "local-member-id" => self.local(), "remote-peer-id" => format!("{id:x}"), "remote-peer-urls" => urls,
        );
    }

    fn add_remote(&self, id: u64, urls: Vec<String>) {
        let mut peers = self.peers.write();
        if peers.stopped || peers.members.contains_key(&id) || peers.remotes.contains_key(&id) {
            return;
        }
        // Any request can name a new sender. A real one is added again by its next request.
        if peers.remotes.len() >= MAX_REMOTES {
            peers.remotes.clear();
        }
        peers
            .remotes
            .insert(id, Arc::new(Peer::remote(&self.shared, id, urls.clone())));
        drop(peers);
        crate::info!(
            "rafthttp/transport.go:286", "added new remote peer",
            "local-member-id" => self.local(), "remote-peer-id" => format!("{id:x}"), "remote-peer-urls" => urls,
        );
    }

    fn remove_peer(&self, id: u64) {
        if self.peers.write().members.remove(&id).is_some() {
            crate::info!(
                "rafthttp/transport.go:355", "removed remote peer",
                "local-member-id" => self.local(), "removed-remote-peer-id" => format!("{id:x}"),
            );
        }
    }

    fn remove_all_peers(&self) {
        let ids: Vec<u64> = self.peers.read().members.keys().copied().collect();
        for id in ids {
            self.remove_peer(id);
        }
    }

    fn update_peer(&self, id: u64, urls: Vec<String>) {
        if let Some(peer) = self.member(id) {
            peer.update(urls.clone());
            crate::info!(
                "rafthttp/transport.go:380", "updated remote peer",
                "local-member-id" => self.local(), "updated-remote-peer-id" => format!("{id:x}"),
                "updated-remote-peer-urls" => urls,
            );
        }
    }

    fn active_since(&self, id: u64) -> Option<Instant> {
        self.member(id).and_then(|peer| peer.active_since())
    }

    fn follower_stats(&self) -> Vec<(u64, FollowerStats)> {
        let peers = self.peers.read();
        let stats = |(id, peer): (&u64, &Arc<Peer>)| (*id, peer.append_stats());
        peers.members.iter().map(stats).collect()
    }

    fn stop(&self) {
        self.shared.cancel.cancel();
        let mut peers = self.peers.write();
        peers.stopped = true;
        peers.members.clear();
        peers.remotes.clear();
    }
}

/// A boxed future of a single request.
type Answer<'a, T> = BoxFuture<'a, Result<T, EtcdError>>;
