//! The apply task: applies committed entries in order and notifies their waiters.
//!
//! Most entries take less time than waking a thread would, so only slow work leaves the runtime.

use std::{
    path::PathBuf,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use mvcc::{ConfChanged, Store};
use prost::Message as _;
use raft::eraftpb as lib;
use tokio::sync::{
    mpsc::{UnboundedReceiver, UnboundedSender},
    oneshot,
};
use wire::{
    etcdserverpb::{InternalRaftRequest, Request},
    raftpb as pb,
};

use super::{
    EtcdError, Server,
    auth::{hash_old_entry, log_change},
    background::commit,
    cluster_log,
    maintenance::log_alarms,
    snapshots::{self, DbSource},
};
use crate::progress::Outcome;
use crate::rt;
use crate::{
    member_metrics::{GaugeGuard, Latency, member_metrics},
    raft::{
        convert,
        disk::Job,
        events::{ApplyJob, Done},
    },
};

/// Other tasks get their turn after this many entries.
const YIELD_ENTRIES: u64 = 128;

/// How far the log is applied.
pub(crate) struct Applied {
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) conf_state: pb::ConfState,
    /// Index of the newest snapshot.
    pub(crate) snapshot: u64,
}

/// Applies log entries to the state machine.
pub(crate) struct Applier {
    pub(crate) server: Server,
    pub(crate) applied: Applied,
    pub(crate) done: UnboundedSender<Done>,
    pub(crate) disk: UnboundedSender<Job>,
    pub(crate) db_path: PathBuf,
}

impl Applier {
    /// Runs until the raft loop drops the sender. A fatal error stops the member.
    pub(crate) async fn run(mut self, mut jobs: UnboundedReceiver<ApplyJob>) {
        while let Some(job) = jobs.recv().await {
            let outcome = match job {
                ApplyJob::Entries(entries) => self.entries(entries).await,
                ApplyJob::Install(snapshot) => rt::block_in_place(|| self.install(snapshot)),
                ApplyJob::SendSnapshot(message) => {
                    rt::block_in_place(|| self.send_snapshot(message))
                }
            };
            if let Err(error) = outcome {
                // The raft loop may have ended already.
                let _ = self.done.send(Done::Failed(error.to_string()));
                return;
            }
        }
    }

    fn store(&self) -> &Arc<Store> {
        self.server.store()
    }

    async fn entries(&mut self, entries: Vec<lib::Entry>) -> Result<(), EtcdError> {
        let before = self.store().membership();
        for entry in entries {
            // After a snapshot was installed, raft may name entries that it covers.
            if entry.index <= self.applied.index {
                continue;
            }
            match entry.get_entry_type() {
                lib::EntryType::EntryNormal => self.normal(&entry)?,
                lib::EntryType::EntryConfChange => self.change(&entry).await?,
                lib::EntryType::EntryConfChangeV2 => {
                    return Err(EtcdError::Storage(format!(
                        "log entry {} is of a type that etcd 3.5 never writes: EntryConfChangeV2",
                        entry.index
                    )));
                }
            }
            self.applied.index = entry.index;
            self.applied.term = entry.term;
            self.publish();
            if entry.index.is_multiple_of(YIELD_ENTRIES) {
                rt::yield_now().await;
            }
        }
        let _ = self.done.send(Done::Applied(self.applied.index));
        let downgraded = self.server.follow_version(&before)?;
        self.maybe_snapshot(downgraded)
    }

    fn publish(&self) {
        let progress = &self.server.0.progress;
        progress.term.store(self.applied.term, Ordering::Release);
        progress.applied.send_replace(self.applied.index);
    }

    fn normal(&mut self, entry: &lib::Entry) -> Result<(), EtcdError> {
        let (index, term) = (entry.index, entry.term);
        if entry.data.is_empty() {
            self.store().advance(index, term);
            self.server
                .0
                .progress
                .first_commits
                .send_modify(|count| *count += 1);
            // The previous term is fully applied, so this leader can take over lease expiry.
            if self.server.0.progress.leader_term() == term {
                let now = self.server.0.clock.monotonic();
                self.store()
                    .lease_promote(now, self.server.0.config.election_ms);
                #[cfg(test)]
                if crate::testing::Bug::DropLeases.is_planted() {
                    self.store().lease_promote(0, 0);
                }
            }
            return Ok(());
        }
        // Entries don't say whether they are v3 or v2 requests. Like etcd, try v3 and fall back to
        // v2.
        let Ok(mut request) = InternalRaftRequest::decode(entry.data.clone()) else {
            let request = Request::decode(entry.data.clone()).map_err(|error| {
                EtcdError::Storage(format!("log entry {index} can't be read: {error}"))
            })?;
            let id = request.id;
            let now = self.server.v2_now();
            let apply = || self.store().apply_v2(index, term, &request, now);
            let result = self.apply_and_track_version(apply);
            return self.respond(id, result);
        };
        let known = index <= self.store().consistent_index();
        let id = match (&request.v2, request.id) {
            (Some(v2), _) => v2.id,
            // The database is ahead of a recreated log, so this entry is skipped and must not be
            // acknowledged. ID 0 has no waiter.
            _ if known => 0,
            (None, 0) => request.header.as_ref().map_or(0, |header| header.id),
            (None, id) => id,
        };
        hash_old_entry(&mut request, self.server.0.config.bcrypt_cost)?;
        let now = self.server.0.clock.monotonic();
        let enabled = self.store().auth_enabled();
        let alarms = request.alarm.as_ref().map(|_| self.store().alarms());
        let begun = Instant::now();
        let apply = || self.store().apply(index, term, &request, now);
        let applied = if request.v2.is_some() || request.cluster_version_set.is_some() {
            self.apply_and_track_version(apply)
        } else if may_be_slow(&request) {
            rt::block_in_place(apply)
        } else {
            apply()
        };
        let took = Latency {
            elapsed: begun.elapsed(),
            threshold: self.server.0.config.warning_apply_duration,
        };
        if matches!(&applied.response, Ok(response) if *response != mvcc::Response::None) {
            log_change(&request, enabled);
        }
        if let Some(change) = applied.tokens {
            self.server.change_tokens(change);
        }
        if applied.batch_full {
            rt::block_in_place(|| commit(self.store()))?;
        }
        member_metrics().applied(&request, &applied.response, took);
        if !known {
            crate::log::applied(&request, &applied.response, took);
        }
        if let Some(before) = alarms {
            log_alarms(&before, &self.store().alarms());
        }
        if applied.compaction_scheduled {
            self.server.0.compaction.notify_one();
        }
        if applied.raise_nospace {
            return self.raise_nospace_then_respond(id, applied.response);
        }
        self.respond(id, applied.response)
    }

    /// Applies an entry that may set the cluster version.
    fn apply_and_track_version<T>(&self, apply: impl FnOnce() -> T) -> T {
        let before = self.store().membership();
        let applied = apply();
        let now = self.store().membership();
        let identity = self.server.0.identity;
        cluster_log::version(identity, before.version.as_deref(), now.version.as_deref());
        applied
    }

    fn respond(
        &self,
        id: u64,
        result: Result<mvcc::Response, mvcc::Error>,
    ) -> Result<(), EtcdError> {
        let fatal = result
            .as_ref()
            .err()
            .filter(|error| error.is_fatal())
            .cloned();
        self.server.0.waiters.notify(id, Outcome::Applied(result));
        fatal.map_or(Ok(()), |error| Err(error.into()))
    }

    /// Raises the NOSPACE alarm, and only then responds to the request that exceeded the quota.
    fn raise_nospace_then_respond(
        &self,
        id: u64,
        result: Result<mvcc::Response, mvcc::Error>,
    ) -> Result<(), EtcdError> {
        crate::warn!("etcdserver/server.go:2345", "message exceeded backend quota; raising alarm",
            "quota-size-bytes" => self.server.0.config.quota_backend_bytes);
        let server = self.server.clone();
        rt::spawn(async move {
            server.clone().raise_nospace().await;
            server.0.waiters.notify(id, Outcome::Applied(result));
        });
        Ok(())
    }

    async fn change(&mut self, entry: &lib::Entry) -> Result<(), EtcdError> {
        let (index, term) = (entry.index, entry.term);
        let change = pb::ConfChange::decode(convert::data_of(entry).clone()).map_err(|error| {
            EtcdError::Storage(format!("log entry {index} can't be read: {error}"))
        })?;
        if let Err(error) = self.store().validate_conf_change(&change) {
            self.store().advance(index, term);
            self.server
                .0
                .waiters
                .notify(change.id, Outcome::Changed(Err(error)));
            return Ok(());
        }
        let (reply, answer) = oneshot::channel();
        let asked = Done::Change {
            index,
            change: change.clone(),
            reply,
        };
        let gone = || EtcdError::Stopped;
        self.done.send(asked).map_err(|_| gone())?;
        self.applied.conf_state = answer.await.map_err(|_| gone())?.map_err(|error| {
            EtcdError::Storage(format!("log entry {index} can't be applied: {error}"))
        })?;
        let before = self.store().membership();
        let changed =
            self.store()
                .apply_conf_change(index, term, &change, &self.applied.conf_state)?;
        cluster_log::changed(self.server.0.identity, &before, &changed);
        self.follow(changed);
        let members = self.store().membership();
        self.server
            .0
            .waiters
            .notify(change.id, Outcome::Changed(Ok(members)));
        Ok(())
    }

    /// Tells the transport about a change.
    fn follow(&self, changed: ConfChanged) {
        let own = self.server.id();
        let transport = self.server.transport();
        match changed {
            ConfChanged::Added(member) if member.id != own => {
                transport.add_peer(member.id, member.peer_urls);
            }
            ConfChanged::Updated(member) if member.id != own => {
                transport.update_peer(member.id, member.peer_urls);
            }
            ConfChanged::Removed(id) if id == own => {
                // Others must still hear that the removal is committed.
                let server = self.server.clone();
                rt::spawn(async move {
                    rt::sleep(Duration::from_secs(1)).await;
                    server.fail(EtcdError::Removed);
                });
            }
            ConfChanged::Removed(id) => transport.remove_peer(id),
            ConfChanged::Added(_) | ConfChanged::Updated(_) | ConfChanged::Promoted(_) => {}
        }
    }

    /// Installs a snapshot from the leader, whose db file has already been received.
    fn install(&mut self, snapshot: pb::Snapshot) -> Result<(), EtcdError> {
        let metadata = snapshot.metadata.clone();
        if metadata.index <= self.applied.index {
            return Ok(());
        }
        let _in_progress = GaugeGuard::new(&member_metrics().snapshot_in_progress);
        crate::info!("etcdserver/raft.go:287", "applied incoming Raft snapshot", "snapshot-index" => metadata.index);
        self.log_install("etcdserver/server.go:1304", "applying snapshot", &metadata);
        let install_error = |what: &str, error: &dyn std::fmt::Display| {
            EtcdError::Storage(format!(
                "cannot apply the leader's snapshot: {what}: {error}"
            ))
        };
        let path = self
            .server
            .0
            .snapshotter
            .db_path(metadata.index)
            .map_err(|error| install_error("failed to find database snapshot file", &error))?;
        crate::info!("etcdserver/server.go:1357", "restoring mvcc store");
        let replace = || {
            vfs::fs().rename(&path, &self.db_path).map_err(|error| {
                mvcc::Error::Unavailable(format!("failed to rename it: {error}"))
            })?;
            let db = bolt::Db::open(&self.db_path, self.server.0.bolt_options.clone())?;
            *self.server.0.db.lock() = db.clone();
            Ok(db)
        };
        self.store()
            .restore_from(&replace)
            .map_err(|error| install_error("database file", &error))?;
        super::bootstrap::log_restored(self.store());
        crate::info!("etcdserver/server.go:1364", "restored mvcc store",
            "consistent-index" => self.store().consistent_index());
        // The leader may have been in the middle of a compaction.
        if self.store().compaction_pending().is_some() {
            self.server.0.compaction.notify_one();
        }
        let mut membership = mvcc::v2::read_membership(snapshot.data())
            .map_err(|error| install_error("its members", &error))?;
        membership.downgrade = self.store().membership().downgrade.clone();
        self.store().set_membership(membership);
        crate::info!("etcdserver/server.go:1400", "restoring v2 store");
        snapshots::recover_v2(self.server.config(), self.store(), &snapshot)
            .map_err(|error| install_error("v2 store", &error))?;
        crate::info!("etcdserver/server.go:1409", "restored v2 store");
        super::versions::adopt(self.store())?;

        self.reconnect();
        self.applied = Applied {
            index: metadata.index,
            term: metadata.term,
            conf_state: metadata.conf_state,
            snapshot: metadata.index,
        };
        self.publish();
        let _ = self.done.send(Done::Applied(metadata.index));
        self.log_install(
            "etcdserver/server.go:1312",
            "applied snapshot",
            &snapshot.metadata,
        );
        Ok(())
    }

    fn log_install(&self, caller: &str, message: &str, incoming: &pb::SnapshotMetadata) {
        crate::info!(caller, message,
            "current-snapshot-index" => self.applied.snapshot,
            "current-applied-index" => self.applied.index,
            "incoming-leader-snapshot-index" => incoming.index,
            "incoming-leader-snapshot-term" => incoming.term);
    }

    /// Replaces the peers by the members of a snapshot that was just installed.
    fn reconnect(&self) {
        crate::info!(
            "etcdserver/server.go:1413",
            "restoring cluster configuration"
        );
        cluster_log::recovered(self.server.0.identity, &self.store().membership());
        crate::info!(
            "etcdserver/server.go:1417",
            "restored cluster configuration"
        );
        crate::info!(
            "etcdserver/server.go:1418",
            "removing old peers from network"
        );
        let transport = self.server.transport();
        transport.remove_all_peers();
        crate::info!(
            "etcdserver/server.go:1423",
            "removed old peers from network"
        );
        crate::info!(
            "etcdserver/server.go:1424",
            "adding peers from new cluster configuration"
        );
        for member in self.store().membership().members.values() {
            if member.id != self.server.id() {
                transport.add_peer(member.id, member.peer_urls.clone());
            }
        }
        crate::info!(
            "etcdserver/server.go:1433",
            "added peers from new cluster configuration"
        );
    }

    fn maybe_snapshot(&mut self, forced: bool) -> Result<(), EtcdError> {
        let applied = &self.applied;
        let count = self.server.0.config.snapshot_count;
        if applied.index - applied.snapshot <= count && !forced {
            return Ok(());
        }
        crate::info!("etcdserver/server.go:1473", "triggering snapshot",
            "local-member-id" => format!("{:x}", self.server.id()),
            "local-member-applied-index" => applied.index,
            "local-member-snapshot-index" => applied.snapshot,
            "local-member-snapshot-count" => count);
        // The db must never be older than the newest snapshot.
        rt::block_in_place(|| commit(self.store()))?;
        let snapshot = snapshots::snapshot(
            self.store(),
            applied.index,
            applied.term,
            applied.conf_state.clone(),
        );
        self.applied.snapshot = snapshot.metadata.index;
        // If the disk thread has exited, it has already reported why.
        let _ = self.disk.send(Job::SaveSnapshot(snapshot));
        Ok(())
    }

    /// Sends a fresh snapshot to a follower at raft's request.
    fn send_snapshot(&self, mut message: pb::Message) -> Result<(), EtcdError> {
        message.snapshot = snapshots::snapshot(
            self.store(),
            self.applied.index,
            self.applied.term,
            self.applied.conf_state.clone(),
        );
        let db = self.store().snapshot()?;
        let in_flight = &self.server.0.progress.snapshots_in_flight;
        in_flight.fetch_add(1, Ordering::Relaxed);
        crate::info!("etcdserver/server.go:2186", "sending merged snapshot",
            "from" => format!("{:x}", self.server.id()),
            "to" => format!("{:x}", message.to),
            "bytes" => db.size_bytes(), "size" => go::humanize::bytes(db.size_bytes()));
        self.server
            .transport()
            .send_snapshot(message, Box::new(DbSource(db)));
        Ok(())
    }
}

/// Whether applying a request may touch any number of keys, or wait for a sync.
fn may_be_slow(request: &InternalRaftRequest) -> bool {
    request.compaction.is_some()
        || request.lease_revoke.is_some()
        || request.range.is_some()
        || matches!(&request.delete_range, Some(delete) if !delete.range_end.is_empty())
        || matches!(&request.txn, Some(txn) if !mvcc::is_point_txn(txn))
}
