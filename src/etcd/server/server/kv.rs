//! The KV API: reads, and writes proposed through raft.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use mvcc::{Membership, Response};
use prost::Message;
use wire::{
    etcdserverpb::{self as pb, AlarmType, InternalRaftRequest, alarm_request::AlarmAction},
    raftpb::ConfChange,
};

use super::{BoxFuture, Caller, EtcdError, Server};
use crate::progress::{Outcome, Waiter};
use crate::rt;
use crate::{
    log,
    member_metrics::{GaugeGuard, Latency, member_metrics},
    raft::events::Event,
};

/// Entries that may be committed and not yet applied before writes are refused
/// (`v3_server.go`, `maxGapBetweenApplyAndCommitIndex`).
const MAX_APPLY_GAP: u64 = 5000;

impl Server {
    /// Reads a range of keys. Linearizable unless the request says otherwise.
    pub async fn range(
        &self,
        caller: &Caller,
        request: pb::RangeRequest,
    ) -> Result<pb::RangeResponse, EtcdError> {
        mvcc::check_range_request(&request)?;
        let begun = Instant::now();
        let outcome = self.read_range(caller, &request).await;
        log::read_range(&request, &outcome, self.took(begun));
        let mut response = outcome?;
        self.fill(&mut response.header);
        Ok(response)
    }

    async fn read_range(
        &self,
        caller: &Caller,
        request: &pb::RangeRequest,
    ) -> Result<pb::RangeResponse, EtcdError> {
        if !request.serializable {
            self.linearizable_read_notify().await?;
        }
        let who = self.identify(caller).await?;
        // Reading one key takes less time than waking a thread.
        if request.range_end.is_empty() {
            return Ok(self.0.store.range(&who, request)?);
        }
        let request = request.clone();
        self.blocking(move |store| store.range(&who, &request))
            .await
    }

    fn took(&self, begun: Instant) -> Latency {
        Latency {
            elapsed: begun.elapsed(),
            threshold: self.0.config.warning_apply_duration,
        }
    }

    /// Writes a key.
    pub async fn put(
        &self,
        caller: &Caller,
        request: pb::PutRequest,
    ) -> Result<pb::PutResponse, EtcdError> {
        mvcc::check_put_request(&request)?;
        let request = InternalRaftRequest {
            put: Some(request),
            ..Default::default()
        };
        match self.propose_within_quota(caller, request).await? {
            Response::Put(mut response) => {
                self.fill(&mut response.header);
                Ok(response)
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Deletes a range of keys.
    pub async fn delete_range(
        &self,
        caller: &Caller,
        request: pb::DeleteRangeRequest,
    ) -> Result<pb::DeleteRangeResponse, EtcdError> {
        mvcc::check_delete_range_request(&request)?;
        let request = InternalRaftRequest {
            delete_range: Some(request),
            ..Default::default()
        };
        match self.propose(caller, request).await? {
            Response::DeleteRange(mut response) => {
                self.fill(&mut response.header);
                Ok(response)
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Runs a transaction. Read-only ones bypass the log.
    pub async fn txn(
        &self,
        caller: &Caller,
        request: pb::TxnRequest,
    ) -> Result<pb::TxnResponse, EtcdError> {
        mvcc::check_txn_request(&request, self.0.config.max_txn_ops)?;
        if mvcc::is_read_only(&request) {
            if !mvcc::is_serializable(&request) {
                self.linearizable_read_notify().await?;
            }
            let (asked, begun) = (request.clone(), Instant::now());
            let who = self.identify(caller).await?;
            let outcome = self
                .blocking(move |store| store.read_txn(&who, &request))
                .await;
            log::read_txn(&asked, &outcome, self.took(begun));
            let mut response = outcome?;
            self.fill(&mut response.header);
            return Ok(response);
        }
        let request = InternalRaftRequest {
            txn: Some(request),
            ..Default::default()
        };
        match self.propose_within_quota(caller, request).await? {
            Response::Txn(mut response) => {
                self.fill(&mut response.header);
                Ok(response)
            }
            other => Err(unexpected(&other)),
        }
    }

    /// Compacts the history. With `physical` it returns after the revisions are gone from the disk.
    pub async fn compact(
        &self,
        caller: &Caller,
        request: pb::CompactionRequest,
    ) -> Result<pb::CompactionResponse, EtcdError> {
        let physical = request.physical;
        let revision = request.revision;
        let request = InternalRaftRequest {
            compaction: Some(request),
            ..Default::default()
        };
        let Response::Compaction(mut response) = self.propose(caller, request).await? else {
            return Err(unexpected(&Response::None));
        };
        if physical {
            self.compacted_up_to(revision).await?;
            // Commit, so that a crash doesn't restart the finished compaction.
            self.blocking(|store| super::background::commit(store))
                .await?;
        }
        response.header.get_or_insert_default().revision = self.0.store.revision();
        self.fill(&mut response.header);
        Ok(response)
    }

    /// Waits until all compactions up to `revision` have finished.
    pub(crate) async fn compacted_up_to(&self, revision: i64) -> Result<(), EtcdError> {
        while self
            .0
            .store
            .compaction_pending()
            .is_some_and(|pending| pending <= revision)
        {
            tokio::select! {
                biased;
                () = rt::sleep(Duration::from_millis(10)) => {}
                () = self.0.stopping.cancelled() => return Err(EtcdError::Stopped),
            }
        }
        Ok(())
    }

    /// Waits until everything that was committed in the cluster when this was called
    /// is applied here. A read after it is linearizable.
    pub async fn linearizable_read_notify(&self) -> Result<(), EtcdError> {
        if self.0.progress.can_read_locally() {
            return Ok(());
        }
        #[cfg(test)]
        if crate::testing::Bug::ReadWithoutIndex.is_planted() && self.is_leader() {
            return Ok(());
        }
        let (sender, receiver) = tokio::sync::oneshot::channel();
        self.0.reads.send(sender).map_err(|_| EtcdError::Stopped)?;
        tokio::select! {
            biased;
            answer = receiver => answer.map_err(|_| EtcdError::Stopped)?,
            () = self.0.stopping.cancelled() => Err(EtcdError::Stopped),
        }
    }

    /// Runs a store operation on a blocking thread.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Arc<mvcc::Store>) -> mvcc::Result<T> + Send + 'static,
    ) -> Result<T, EtcdError> {
        let store = self.0.store.clone();
        match rt::blocking(move || work(&store)).await {
            Ok(result) => Ok(result?),
            Err(error) => Err(EtcdError::from_join_error(error)),
        }
    }

    /// Like [`Server::propose`], but fails and raises the NOSPACE alarm if the request could exceed
    /// the quota (etcd's `quota.go` and `v3rpc/quota.go`).
    pub(crate) fn propose_within_quota(
        &self,
        caller: &Caller,
        request: InternalRaftRequest,
    ) -> impl Future<Output = Result<Response, EtcdError>> {
        self.submit(
            caller,
            mvcc::request_cost(&request),
            Box::new(request),
            None,
        )
    }

    /// Proposes a NOSPACE alarm for this member.
    pub(crate) fn raise_nospace(self) -> BoxFuture<'static, ()> {
        let alarm = pb::AlarmRequest {
            member_id: self.id(),
            action: AlarmAction::Activate.into(),
            alarm: AlarmType::Nospace.into(),
        };
        // If this fails the next write raises it again.
        Box::pin(async move { drop(self.alarm(&Caller::nobody(), alarm).await) })
    }

    /// Proposes a request with the caller's identity, and waits until this member has applied it.
    pub fn propose(
        &self,
        caller: &Caller,
        request: InternalRaftRequest,
    ) -> impl Future<Output = Result<Response, EtcdError>> {
        self.submit(caller, 0, Box::new(request), None)
    }

    /// The request is boxed because it is large, and every enclosing future would hold a copy. With
    /// `leader_term`, it fails unless this member still leads in that term.
    pub(super) async fn submit(
        &self,
        caller: &Caller,
        cost_bytes: u64,
        mut request: Box<InternalRaftRequest>,
        leader_term: Option<u64>,
    ) -> Result<Response, EtcdError> {
        if !self.0.store.within_quota(cost_bytes) {
            // As in etcd, a client that gets this error can already list the alarm.
            self.clone().raise_nospace().await;
            return Err(EtcdError::NoSpace);
        }
        let progress = &self.0.progress;
        if progress.committed() > progress.applied() + MAX_APPLY_GAP {
            return Err(EtcdError::TooManyRequests);
        }
        let id = self.0.ids.next();
        let who = match request.authenticate {
            Some(_) => mvcc::AuthInfo::default(),
            None => self.identify(caller).await?,
        };
        request.header = Some(pb::RequestHeader {
            id,
            username: who.username,
            auth_revision: who.revision,
        });
        let data = Bytes::from(request.encode_to_vec());
        drop(request);
        if data.len() > self.0.config.max_request_bytes {
            return Err(EtcdError::RequestTooLarge);
        }
        let waiter = self.0.waiters.register(id);
        let event = match leader_term {
            Some(term) => Event::ProposeAsLeader { id, data, term },
            None => Event::Propose { id, data },
        };
        match self.wait_for(waiter, event).await? {
            Outcome::Applied(result) => Ok(result?),
            Outcome::Dropped(error) => Err(error),
            Outcome::Changed(_) => Err(EtcdError::Stopped),
        }
    }

    /// Proposes a configuration change and returns the resulting membership.
    pub(crate) async fn propose_change(
        &self,
        mut change: ConfChange,
    ) -> Result<Arc<Membership>, EtcdError> {
        let id = self.0.ids.next();
        change.id = id;
        let waiter = self.0.waiters.register(id);
        match self
            .wait_for(waiter, Event::ProposeChange { id, change })
            .await?
        {
            Outcome::Changed(result) => Ok(result?),
            Outcome::Dropped(error) => Err(error),
            Outcome::Applied(_) => Err(EtcdError::Stopped),
        }
    }

    pub(super) async fn wait_for(
        &self,
        mut waiter: Waiter,
        event: Event,
    ) -> Result<Outcome, EtcdError> {
        let started = self.0.clock.monotonic();
        let _pending = GaugeGuard::new(&member_metrics().proposals_pending);
        let waiting = async {
            self.0
                .inbox
                .send(event)
                .await
                .map_err(|_| EtcdError::Stopped)?;
            (&mut waiter.receiver).await.map_err(|_| EtcdError::Stopped)
        };
        let outcome = tokio::select! {
            biased;
            outcome = waiting => outcome,
            () = rt::sleep(self.request_timeout()) => Err(self.timeout_error(started)),
        };
        if !matches!(outcome, Ok(Outcome::Applied(_) | Outcome::Changed(_))) {
            member_metrics().proposals_failed.inc();
        }
        outcome
    }
}

fn unexpected(response: &Response) -> EtcdError {
    EtcdError::Storage(format!(
        "unexpected response type from the state machine: {response:?}"
    ))
}
