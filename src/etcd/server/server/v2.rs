//! The v2 API: requests that go through the log, reads, watches, expiry
//! (`etcdserver/v2_server.go`, `server.go`).

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use mvcc::{Response, Wake, v2};
use prost::Message as _;
use wire::etcdserverpb as pb;

use super::{EtcdError, Server};
use crate::progress::Outcome;
use crate::raft::events::Event;
use crate::rt;

/// How often the leader proposes a SYNC entry with the current time (`SyncTicker`).
const SYNC_INTERVAL: Duration = Duration::from_millis(500);

/// Why a v2 request failed.
#[derive(Debug)]
pub enum Refused {
    /// The v2 store returned an error.
    Store(v2::Error),
    /// The request didn't reach the store, or its outcome is unknown.
    Server(EtcdError),
}

impl From<v2::Error> for Refused {
    fn from(error: v2::Error) -> Self {
        Self::Store(error)
    }
}

impl Server {
    /// The body of `/v2/stats/self`.
    pub fn v2_self_stats(&self) -> String {
        self.0.v2_stats.self_json(&self.0.config.name)
    }

    /// The body of `/v2/stats/leader`; `None` unless this member is the leader.
    pub fn v2_leader_stats(&self) -> Option<String> {
        let stats = &self.0.v2_stats;
        self.is_leader()
            .then(|| stats.leader_json(self.transport().follower_stats()))
    }

    /// The wall clock as entries of the v2 API carry it.
    pub fn v2_now(&self) -> v2::Nanos {
        i64::try_from(self.0.clock.wall() * 1_000_000).unwrap_or(i64::MAX)
    }

    /// Handles any v2 request except a watch. `HEAD` and non-quorum `GET` are served locally;
    /// everything else is proposed.
    pub async fn do_v2(&self, mut request: pb::Request) -> Result<Arc<v2::Event>, Refused> {
        if request.method == "GET" && request.quorum {
            request.method = "QGET".into();
        }
        if matches!(request.method.as_str(), "GET" | "HEAD") {
            let path = String::from_utf8_lossy(&request.path);
            let now = self.v2_now();
            return Ok(Arc::new(self.0.store.v2_get(
                &path,
                request.recursive,
                now,
            )?));
        }
        match self.propose_v2_for_answer(request).await {
            Ok(Response::V2(done)) => Ok(done?),
            Ok(other) => Err(Refused::Server(EtcdError::Storage(format!(
                "unexpected response type from the v2 store: {other:?}"
            )))),
            Err(error) => Err(Refused::Server(error)),
        }
    }

    /// Begins a watch of the v2 store.
    pub fn watch_v2(
        &self,
        request: &pb::Request,
        wake: Arc<dyn Wake>,
    ) -> Result<v2::Watcher, v2::Error> {
        let path = String::from_utf8_lossy(&request.path);
        self.0.store.v2_watch(
            &path,
            request.recursive,
            request.stream,
            request.since,
            wake,
        )
    }

    /// Proposes a v2 request, which is how 3.5 publishes attributes and versions, and waits until
    /// it is applied here.
    pub(crate) async fn propose_v2(&self, request: pb::Request) -> Result<(), EtcdError> {
        self.propose_v2_for_answer(request).await.map(drop)
    }

    async fn propose_v2_for_answer(&self, mut request: pb::Request) -> Result<Response, EtcdError> {
        let id = self.0.ids.next();
        request.id = id;
        let data = Bytes::from(request.encode_to_vec());
        let waiter = self.0.waiters.register(id);
        match self.wait_for(waiter, Event::Propose { id, data }).await? {
            Outcome::Applied(result) => result.map_err(EtcdError::from),
            Outcome::Dropped(error) => Err(error),
            Outcome::Changed(_) => Err(EtcdError::Stopped),
        }
    }

    /// On the leader, proposes the current time while any v2 key has a TTL, so that all members
    /// expire the same keys at the same entry.
    pub(crate) async fn sync_v2(self) {
        loop {
            rt::tick(SYNC_INTERVAL).await;
            if !self.is_leader() || !self.0.store.v2_has_expiring() {
                continue;
            }
            let request = pb::Request {
                method: "SYNC".into(),
                time: self.v2_now(),
                ..pb::Request::default()
            };
            // Other errors are ignored; the next tick retries.
            if let Err(EtcdError::Stopped) = self.propose_v2(request).await {
                return;
            }
        }
    }
}
