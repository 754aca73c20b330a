//! The maintenance API: status, hashes, snapshots, defragmentation, alarms and leadership transfer.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use mvcc::{Response, Store};
use wire::etcdserverpb::{self as pb, AlarmType, InternalRaftRequest};

use super::{Caller, EtcdError, Server};
use crate::rt;
use crate::{
    member_metrics::{GaugeGuard, member_metrics, timed},
    raft::events::Event,
};

impl Server {
    /// Status of this member.
    pub fn status(&self) -> pb::StatusResponse {
        let progress = &self.0.progress;
        let leader = progress.lead();
        let mut errors = Vec::new();
        if leader == 0 {
            errors.push(EtcdError::NoLeader.to_string());
        }
        errors.extend(self.0.store.alarms().iter().map(alarm_text));
        pb::StatusResponse {
            header: Some(self.header_at(self.0.store.revision())),
            version: etcd_version::version().to_owned(),
            db_size: self.0.store.size_bytes() as i64,
            leader,
            raft_index: progress.committed(),
            raft_term: progress.term(),
            raft_applied_index: progress.applied(),
            errors,
            db_size_in_use: self.0.store.in_use_bytes() as i64,
            is_learner: self.is_learner(),
            ..self.status_since_3_6()
        }
    }

    fn status_since_3_6(&self) -> pb::StatusResponse {
        if !etcd_version::since_3_6() {
            return pb::StatusResponse::default();
        }
        let mvcc::Downgrade {
            enabled,
            target_version,
        } = self.membership().downgrade.clone();
        pb::StatusResponse {
            storage_version: self.0.store.storage_version().unwrap_or_default(),
            db_size_quota: match self.0.config.quota_backend_bytes {
                0 => mvcc::DEFAULT_QUOTA,
                bytes => bytes,
            },
            downgrade_info: Some(pb::DowngradeInfo {
                enabled,
                target_version,
            }),
            ..Default::default()
        }
    }

    /// `Maintenance.Hash`.
    pub async fn hash(&self) -> Result<pb::HashResponse, EtcdError> {
        let (hash, revision) = self
            .blocking(|store| timed(&member_metrics().hash, || store.hash()))
            .await?;
        Ok(pb::HashResponse {
            header: Some(self.header_at(revision)),
            hash,
        })
    }

    /// `Maintenance.HashKV`; revision 0 is the newest.
    pub async fn hash_kv(&self, revision: i64) -> Result<pb::HashKvResponse, EtcdError> {
        let (found, current) = self
            .blocking(move |store| timed(&member_metrics().hash_rev, || store.hash_kv(revision)))
            .await?;
        Ok(pb::HashKvResponse {
            header: Some(self.header_at(current)),
            hash: found.hash,
            compact_revision: found.compact_revision,
            hash_revision: if etcd_version::since_3_6() {
                found.revision
            } else {
                0
            },
        })
    }

    /// Rewrites the database without its free pages. Waits for pending compactions first, because
    /// `compact` returns before the space is actually freed.
    pub async fn defragment(&self) -> Result<(), EtcdError> {
        self.compacted_up_to(i64::MAX).await?;
        let options = self.0.bolt_options.clone();
        let path = self.0.config.data_dir.join("member/snap/db");
        let _inflight = GaugeGuard::new(&member_metrics().defrag_inflight);
        self.blocking(move |store| {
            timed(&member_metrics().backend_defrag, || {
                let open = |path: &Path| bolt::Db::open(path, options.clone());
                defragment(store, &path, &open)
            })
        })
        .await
    }

    /// A snapshot of the db as it is now, for `Maintenance.Snapshot`.
    pub async fn snapshot(&self) -> Result<bolt::ReadTx, EtcdError> {
        self.blocking(|store| store.snapshot()).await
    }

    /// Lists, raises or disarms alarms.
    pub async fn alarm(
        &self,
        caller: &Caller,
        request: pb::AlarmRequest,
    ) -> Result<pb::AlarmResponse, EtcdError> {
        let request = InternalRaftRequest {
            alarm: Some(request),
            ..Default::default()
        };
        match self.propose(caller, request).await? {
            Response::Alarm(mut response) => {
                self.fill(&mut response.header);
                Ok(response)
            }
            _ => Err(EtcdError::Stopped),
        }
    }

    /// Transfers leadership to another voter and waits for completion.
    pub async fn move_leader(&self, target: u64) -> Result<(), EtcdError> {
        if !self.is_leader() {
            return Err(EtcdError::NotLeader);
        }
        if !self.voting_ids().contains(&target) {
            return Err(EtcdError::BadLeaderTransferee);
        }
        let (id, target_id) = (format!("{:x}", self.id()), format!("{target:x}"));
        let old_leader = format!("{:x}", self.leader());
        crate::info!("etcdserver/server.go:1503", "leadership transfer starting",
            "local-member-id" => id,
            "current-leader-member-id" => old_leader,
            "transferee-member-id" => target_id);
        let begun = Instant::now();
        let mut lead = self.0.progress.lead.subscribe();
        self.send(Event::TransferLeader { target }).await?;
        let moved = lead.wait_for(|lead| *lead == target);
        match rt::timeout(self.request_timeout(), moved).await {
            Ok(Ok(_)) => {
                crate::info!("etcdserver/server.go:1520", "leadership transfer finished",
                    "local-member-id" => id,
                    "old-leader-member-id" => old_leader,
                    "new-leader-member-id" => target_id,
                    "took" => go::duration(begun.elapsed()));
                Ok(())
            }
            Ok(Err(_)) => Err(EtcdError::Stopped),
            Err(_) => Err(EtcdError::TimeoutLeaderTransfer),
        }
    }

    /// Transfers leadership before shutdown, to avoid an election timeout.
    pub async fn transfer_leadership(&self) {
        let others: Vec<_> = self
            .voting_ids()
            .into_iter()
            .filter(|id| *id != self.id())
            .collect();
        let skipped = if !self.is_leader() {
            Some((
                "etcdserver/server.go:1534",
                "skipped leadership transfer; local server is not leader",
            ))
        } else if others.is_empty() {
            Some((
                "etcdserver/server.go:1543",
                "skipped leadership transfer for single voting member cluster",
            ))
        } else {
            None
        };
        if let Some((caller, message)) = skipped {
            crate::info!(caller, message,
                "local-member-id" => format!("{:x}", self.id()),
                "current-leader-member-id" => format!("{:x}", self.leader()));
            return;
        }
        let transport = self.transport();
        let longest = others
            .into_iter()
            .filter_map(|id| transport.active_since(id).map(|since| (since, id)))
            .min();
        let Some((_, id)) = longest else {
            self.log_failed_transfer(&EtcdError::Unhealthy);
            return;
        };
        // Stop waiting if the target goes down too, as happens when the whole cluster stops.
        let gone = async {
            while transport.active_since(id).is_some() {
                rt::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::select! {
            biased;
            // The others elect someone anyway if this fails.
            moved = self.move_leader(id) => match moved {
                // Proposals that arrived meanwhile are still on their way to the new leader.
                Ok(()) => rt::sleep(Duration::from_millis(self.0.config.heartbeat_ms)).await,
                Err(error) => self.log_failed_transfer(&error),
            },
            () = gone => {}
            () = self.0.stopping.cancelled() => {}
        }
    }

    fn log_failed_transfer(&self, error: &EtcdError) {
        crate::warn!("etcdserver/server.go:1582", "leadership transfer failed",
            "local-member-id" => format!("{:x}", self.id()), "error" => error.to_string());
    }
}

/// Runs [`Store::defragment`] and logs the sizes before and after.
pub(super) fn defragment(
    store: &Store,
    path: &Path,
    open: &dyn Fn(&Path) -> bolt::Result<bolt::Db>,
) -> mvcc::Result<()> {
    let begun = Instant::now();
    let sizes = || (store.size_bytes() as i64, store.in_use_bytes() as i64);
    let shown = |size: i64| go::humanize::bytes(size as u64);
    let (size_before, in_use_before) = sizes();
    crate::info!("backend/backend.go:509", "defragmenting",
        "path" => path.display().to_string(),
        "current-db-size-bytes" => size_before,
        "current-db-size" => shown(size_before),
        "current-db-size-in-use-bytes" => in_use_before,
        "current-db-size-in-use" => shown(in_use_before));
    store.defragment(open)?;
    let (size, in_use) = sizes();
    crate::info!("backend/backend.go:561", "finished defragmenting directory",
        "path" => path.display().to_string(),
        "current-db-size-bytes-diff" => size - size_before,
        "current-db-size-bytes" => size,
        "current-db-size" => shown(size),
        "current-db-size-in-use-bytes-diff" => in_use - in_use_before,
        "current-db-size-in-use-bytes" => in_use,
        "current-db-size-in-use" => shown(in_use),
        "took" => go::duration(begun.elapsed()));
    Ok(())
}

/// Logs alarm types that were raised on their first member or cleared on their last.
pub(super) fn log_alarms(before: &[pb::AlarmMember], now: &[pb::AlarmMember]) {
    let news = |old: &[pb::AlarmMember], new: &[pb::AlarmMember], caller, message: &str| {
        let is_old = |alarm: &pb::AlarmMember| old.iter().any(|old| old.alarm == alarm.alarm);
        for alarm in new.iter().filter(|alarm| !is_old(alarm)) {
            crate::warn!(caller, message,
                "alarm" => alarm.alarm().as_str_name(),
                "from" => format!("{:x}", alarm.member_id));
        }
    };
    news(before, now, "etcdserver/apply.go:752", "alarm raised");
    news(now, before, "etcdserver/apply.go:775", "alarm disarmed");
}

/// As Go prints an `AlarmMember`.
fn alarm_text(alarm: &pb::AlarmMember) -> String {
    let mut text = String::new();
    if alarm.member_id != 0 {
        text += &format!("memberID:{} ", alarm.member_id);
    }
    if alarm.alarm != AlarmType::None as i32 {
        text += &format!("alarm:{} ", alarm.alarm().as_str_name());
    }
    if etcd_version::since_3_7() {
        text.pop();
    }
    text
}
