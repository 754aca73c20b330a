//! Background tasks: commits, compaction, lease expiry and publishing the member's attributes.

use std::time::Duration;

use wire::etcdserverpb::{self as pb, InternalRaftRequest};
use wire::membershippb::{Attributes, ClusterMemberAttrSetRequest};

use super::{AutoCompaction, Caller, EtcdError, Server};
use crate::log::{self, Level};
use crate::member_metrics::member_metrics;
use crate::rt;

/// How often expired leases are looked for, and how many are revoked at once
/// (`lease/lessor.go`).
const LEASE_INTERVAL: Duration = Duration::from_millis(500);
const LEASES_AT_ONCE: usize = 16;
const LEASES_PER_ROUND: usize = 500;
/// Maximum number of checkpoints per log entry (`maxLeaseCheckpointBatchSize`).
const CHECKPOINTS_AT_ONCE: usize = 1000;
/// Pause between two steps of a compaction.
const COMPACTION_PAUSE: Duration = Duration::from_millis(10);
/// How often unsynced watches catch up.
const WATCH_INTERVAL: Duration = Duration::from_millis(100);
/// How often an idle member looks for work that nothing announces.
const IDLE_INTERVAL: Duration = LEASE_INTERVAL;

impl Server {
    /// Commits the pending batch every `--backend-batch-interval`.
    pub(crate) async fn commit_regularly(self) {
        let interval = match self.0.config.backend_batch_interval {
            Duration::ZERO => Duration::from_millis(100),
            interval => interval,
        };
        let mut applied = self.0.progress.applied.subscribe();
        loop {
            applied.mark_unchanged();
            if !self.0.store.needs_commit() {
                tokio::select! {
                    biased;
                    Ok(()) = applied.changed() => {}
                    () = rt::tick(IDLE_INTERVAL) => continue,
                }
            }
            rt::tick(interval).await;
            if self.0.store.needs_commit()
                && let Err(error) = self.blocking(|store| commit(store)).await
            {
                return self.fail(error);
            }
        }
    }

    /// Does scheduled compactions in small steps, so that writes aren't held up.
    pub(crate) async fn compact_regularly(self) {
        let pause = match self.0.config.compaction_sleep {
            Duration::ZERO => COMPACTION_PAUSE,
            given => given,
        };
        loop {
            let Some(revision) = self.0.store.compaction_pending() else {
                self.0.compaction.notified().await;
                continue;
            };
            crate::info!("mvcc/index.go:214", "compact tree index", "revision" => revision);
            let begun = std::time::Instant::now();
            while self.0.store.compaction_pending() == Some(revision) {
                let step = std::time::Instant::now();
                match self.blocking(|store| store.compact_step()).await {
                    Ok(_) => {
                        // This series counts milliseconds where others count seconds.
                        member_metrics()
                            .compaction_pause
                            .observe(step.elapsed() * 1000);
                        rt::sleep(pause).await;
                    }
                    Err(error) => return self.fail(error),
                }
            }
            member_metrics()
                .compaction_total
                .observe(begun.elapsed() * 1000);
            member_metrics()
                .compaction_last
                .set(self.0.clock.wall() / 1000);
            self.log_compaction(revision, begun.elapsed());
        }
    }

    fn log_compaction(&self, revision: i64, took: Duration) {
        let store = &self.0.store;
        let (size, in_use) = (store.size_bytes(), store.in_use_bytes());
        crate::info!("mvcc/kvstore_compaction.go:72", "finished scheduled compaction",
            "compact-revision" => revision,
            "took" => go::duration(took),
            "hash" => store.last_compaction_hash(),
            "current-db-size-bytes" => size,
            "current-db-size" => go::humanize::bytes(size),
            "current-db-size-in-use-bytes" => in_use,
            "current-db-size-in-use" => go::humanize::bytes(in_use));
        if let Some(stored) = store.compaction_hashes().pop()
            && stored.revision == revision
        {
            crate::info!("mvcc/hash.go:151", "storing new hash",
                "hash" => stored.hash, "revision" => revision,
                "compact-revision" => stored.compact_revision);
        }
    }

    pub(crate) fn note_new_watch(&self) {
        self.0.watch_created.notify_one();
    }

    /// Catches up watches that started in the past or fell behind.
    pub(crate) async fn feed_watches(self) {
        loop {
            while !self.0.store.has_unsynced_watches() {
                // A watch whose client is slow also catches up whenever that client reads.
                tokio::select! {
                    biased;
                    () = self.0.watch_created.notified() => rt::tick(WATCH_INTERVAL).await,
                    () = rt::tick(IDLE_INTERVAL) => {}
                }
            }
            match self.blocking(|store| store.watch_sync_step()).await {
                Ok(true) => rt::yield_now().await,
                Ok(false) => rt::sleep(WATCH_INTERVAL).await,
                Err(error) => return self.fail(error),
            }
        }
    }

    /// On the leader, proposes the revocation of expired leases.
    pub(crate) async fn expire_leases(self) {
        loop {
            rt::tick(LEASE_INTERVAL).await;
            let term = self.0.progress.leader_term();
            if term == 0 || !self.0.store.lease_is_primary() {
                continue;
            }
            let now = self.0.clock.monotonic();
            let expired = self.0.store.lease_expired(now, LEASES_PER_ROUND);
            if !expired.is_empty() && self.ensure_leadership().await {
                member_metrics().leases_expired.add(expired.len() as u64);
                self.revoke(expired, term).await;
            }
            if self.0.config.lease_checkpoint {
                let due = self.0.store.lease_checkpoints(now, CHECKPOINTS_AT_ONCE);
                if !due.is_empty() {
                    self.propose_checkpoints(due).await;
                }
            }
        }
    }

    /// Revokes leases that expired in `term`. A later leader may already have renewed them.
    async fn revoke(&self, expired: Vec<i64>, term: u64) {
        for some in expired.chunks(LEASES_AT_ONCE) {
            let mut revoking = Vec::new();
            for &id in some {
                let server = self.clone();
                revoking.push(async move {
                    let request = pb::InternalRaftRequest {
                        lease_revoke: Some(pb::LeaseRevokeRequest { id }),
                        ..Default::default()
                    };
                    let revoked = server
                        .submit(&Caller::member(), 0, Box::new(request), Some(term))
                        .await;
                    if let Err(error) = revoked {
                        crate::warn!("etcdserver/server.go:1201", "failed to revoke lease",
                            "lease-id" => format!("{id:016x}"), "error" => error.to_string());
                    }
                });
            }
            futures_util::future::join_all(revoking).await;
        }
    }

    /// Proposes this member's name and client URLs, retrying until it succeeds.
    pub(crate) async fn publish(self) {
        let config = &self.0.config;
        let attributes = super::bootstrap::attributes_json(&config.name, &config.client_urls);
        let path = format!("/0/members/{:x}/attributes", self.id());
        let shown = format!(
            "{{Name:{} ClientURLs:[{}]}}",
            self.0.config.name,
            self.0.config.client_urls.join(" ")
        );
        loop {
            let request = InternalRaftRequest {
                cluster_member_attr_set: Some(ClusterMemberAttrSetRequest {
                    member_id: self.id(),
                    member_attributes: Some(Attributes {
                        name: config.name.clone(),
                        client_urls: config.client_urls.clone(),
                    }),
                }),
                ..Default::default()
            };
            match self
                .propose_metadata(request, path.clone(), attributes.clone())
                .await
            {
                Ok(()) => {
                    crate::info!("etcdserver/server.go:2140",
                        "published local member to cluster through raft",
                        "local-member-id" => format!("{:x}", self.id()),
                        "local-member-attributes" => shown,
                        "request-path" => path,
                        "cluster-id" => format!("{:x}", self.cluster_id()),
                        "publish-timeout" => format!("{}s", self.request_timeout().as_secs()));
                    self.0.ready.send_replace(true);
                    return;
                }
                Err(EtcdError::Stopped) => return,
                Err(error) => crate::warn!("etcdserver/server.go:2152",
                    "failed to publish local member to cluster through raft",
                    "local-member-id" => format!("{:x}", self.id()),
                    "error" => error.to_string()),
            }
        }
    }

    /// Runs auto-compaction on the leader (`--auto-compaction-mode`).
    pub(crate) async fn auto_compact(self) {
        match self.0.config.auto_compaction {
            AutoCompaction::Off => {}
            AutoCompaction::Revision(keep) => {
                // v3compactor/revision.go: every five minutes.
                loop {
                    rt::sleep(Duration::from_secs(300)).await;
                    self.auto_compact_to(self.0.store.revision() - keep).await;
                }
            }
            AutoCompaction::Periodic(period) => {
                // As in v3compactor/periodic.go: sample the revision ten times per cycle (at most
                // an hour), and compact once per cycle.
                let cycle = period.min(Duration::from_secs(3600));
                let pause = cycle / 10;
                let keep = (period.as_secs_f64() / pause.as_secs_f64()).round() as usize + 1;
                let mut samples = std::collections::VecDeque::new();
                let mut since = rt::now();
                let mut wait = period;
                loop {
                    samples.push_back(self.0.store.revision());
                    if samples.len() > keep {
                        samples.pop_front();
                    }
                    rt::sleep(pause).await;
                    if rt::now() - since < wait {
                        continue;
                    }
                    since = rt::now();
                    wait = cycle;
                    if let Some(&revision) = samples.front() {
                        self.auto_compact_to(revision).await;
                    }
                }
            }
        }
    }

    async fn auto_compact_to(&self, revision: i64) {
        if !self.is_leader() || revision <= self.0.store.compact_revision() || revision <= 0 {
            return;
        }
        let request = pb::CompactionRequest {
            revision,
            physical: false,
        };
        let (mode, lines, retention) = match self.0.config.auto_compaction {
            AutoCompaction::Off => return,
            AutoCompaction::Periodic(period) => (
                "periodic",
                [134, 142, 150],
                ("compact-period", go::duration(period).into()),
            ),
            AutoCompaction::Revision(keep) => (
                "revision",
                [86, 94, 101],
                ("revision-compaction-retention", keep.into()),
            ),
        };
        let report = |level, line: u32, step: &str, extra: Option<(&str, String)>| {
            let mut fields = vec![("revision", log::field(revision)), retention.clone()];
            fields.extend(extra.map(|(name, value)| (name, value.into())));
            let caller = format!("v3compactor/{mode}.go:{line}");
            let message = format!("{step} auto {mode} compaction");
            log::write(level, None, &caller, &message, &fields);
        };
        report(Level::Info, lines[0], "starting", None);
        let begun = std::time::Instant::now();
        let outcome = self.compact(&Caller::nobody(), request).await;
        let took = go::duration(begun.elapsed());
        match outcome.map_err(|error| error.to_string()) {
            Ok(_) => report(Level::Info, lines[1], "completed", Some(("took", took))),
            Err(error) => report(Level::Warn, lines[2], "failed", Some(("error", error))),
        }
    }
}

/// Writes what was applied to the db; false if there was nothing to write.
pub(crate) fn commit(store: &mvcc::Store) -> mvcc::Result<bool> {
    let begun = std::time::Instant::now();
    let written = store.commit()?;
    if written {
        member_metrics().backend_commit.observe(begun.elapsed());
    }
    Ok(written)
}
