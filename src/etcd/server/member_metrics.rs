//! The member's metrics, named as etcd's dashboards and alerts expect. The storage crates have no
//! clock, so they are timed from here.

use std::{
    collections::HashMap,
    sync::OnceLock,
    time::{Duration, Instant},
};

use metrics::{Cell, Histogram, counter, exponential_buckets, gauge, histogram};
use mvcc::Response;
use parking_lot::Mutex;
use wire::etcdserverpb::InternalRaftRequest;

/// The process-wide metrics.
pub struct Metrics {
    pub(crate) wal_fsync: Histogram,
    pub(crate) wal_write: Histogram,
    pub(crate) wal_write_bytes: Cell,
    pub(crate) backend_commit: Histogram,
    pub(crate) backend_defrag: Histogram,
    /// How long it took to send a snapshot to a client.
    pub backend_snapshot: Histogram,
    pub(crate) defrag_inflight: Cell,
    pub(crate) hash: Histogram,
    pub(crate) hash_rev: Histogram,
    pub(crate) snap_save: Histogram,
    pub(crate) proposals_pending: Cell,
    pub(crate) proposals_failed: Cell,
    pub(crate) slow_reads: Cell,
    pub(crate) failed_reads: Cell,
    leases_granted: Cell,
    lease_ttl: Histogram,
    leases_revoked: Cell,
    pub(crate) leases_renewed: Cell,
    pub(crate) leases_expired: Cell,
    pub(crate) promotions: Cell,
    pub(crate) snapshot_in_progress: Cell,
    pub(crate) snap_db_save: Histogram,
    slow_applies: Cell,
    /// Keyed by operation and success. Only the apply thread takes this lock.
    applies: Mutex<HashMap<(&'static str, bool), Histogram>>,
    pub(crate) compaction_pause: Histogram,
    pub(crate) compaction_total: Histogram,
    pub(crate) compaction_last: Cell,
    pub(crate) events: Cell,
    pub(crate) events_pending: Cell,
}

/// Returns the metrics, registering them on first use.
pub fn member_metrics() -> &'static Metrics {
    static METRICS: OnceLock<Metrics> = OnceLock::new();
    METRICS.get_or_init(Metrics::new)
}

impl Metrics {
    fn new() -> Self {
        let count = |name, help| counter(name, help, &[]);
        let level = |name, help| gauge(name, help, &[]);
        let times = |name, help, start, buckets| {
            histogram(name, help, exponential_buckets(start, buckets), &[])
        };
        // Register these before the first health check.
        count(
            "etcd_server_health_success",
            "The total number of successful health checks",
        );
        count(
            "etcd_server_health_failures",
            "The total number of failed health checks",
        );
        Self {
            wal_fsync: times(
                "etcd_disk_wal_fsync_duration_seconds",
                "The latency distributions of fsync called by WAL.",
                0.001,
                14,
            ),
            wal_write: times(
                "etcd_disk_wal_write_duration_seconds",
                "The latency distributions of write called by WAL.",
                0.001,
                14,
            ),
            wal_write_bytes: level(
                "etcd_disk_wal_write_bytes_total",
                "Total number of bytes written in WAL.",
            ),
            backend_commit: times(
                "etcd_disk_backend_commit_duration_seconds",
                "The latency distributions of commit called by backend.",
                0.001,
                14,
            ),
            backend_defrag: times(
                "etcd_disk_backend_defrag_duration_seconds",
                "The latency distribution of backend defragmentation.",
                0.1,
                13,
            ),
            backend_snapshot: times(
                "etcd_disk_backend_snapshot_duration_seconds",
                "The latency distribution of backend snapshots.",
                0.01,
                17,
            ),
            defrag_inflight: level(
                "etcd_disk_defrag_inflight",
                "Whether or not defrag is active on the member. 1 means active, 0 means not.",
            ),
            hash: times(
                "etcd_mvcc_hash_duration_seconds",
                "The latency distribution of storage hash operation.",
                0.01,
                15,
            ),
            hash_rev: times(
                "etcd_mvcc_hash_rev_duration_seconds",
                "The latency distribution of storage hash by revision operation.",
                0.01,
                15,
            ),
            snap_save: times(
                "etcd_debugging_snap_save_total_duration_seconds",
                "The total latency distributions of save called by snapshot.",
                0.001,
                14,
            ),
            proposals_pending: level(
                "etcd_server_proposals_pending",
                "The current number of pending proposals to commit.",
            ),
            proposals_failed: count(
                "etcd_server_proposals_failed_total",
                "The total number of failed proposals seen.",
            ),
            slow_reads: count(
                "etcd_server_slow_read_indexes_total",
                "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
            ),
            failed_reads: count(
                "etcd_server_read_indexes_failed_total",
                "The total number of failed read indexes seen.",
            ),
            leases_granted: count(
                "etcd_debugging_lease_granted_total",
                "The total number of granted leases.",
            ),
            lease_ttl: times(
                "etcd_debugging_lease_ttl_total",
                "Bucketed histogram of lease TTLs.",
                1.0,
                24,
            ),
            leases_revoked: count(
                "etcd_debugging_lease_revoked_total",
                "The total number of revoked leases.",
            ),
            leases_renewed: count(
                "etcd_debugging_lease_renewed_total",
                "The number of renewed leases seen by the leader.",
            ),
            leases_expired: count(
                "etcd_debugging_server_lease_expired_total",
                "The total number of expired leases.",
            ),
            promotions: count(
                "etcd_server_learner_promote_successes",
                "The total number of successful learner promotions while this member is leader.",
            ),
            snapshot_in_progress: level(
                "etcd_server_snapshot_apply_in_progress_total",
                "1 if the server is applying the incoming snapshot. 0 if none.",
            ),
            snap_db_save: times(
                "etcd_snap_db_save_total_duration_seconds",
                "The total latency distributions of v3 snapshot save",
                0.1,
                10,
            ),
            slow_applies: count(
                "etcd_server_slow_apply_total",
                "The total number of slow apply requests (likely overloaded from slow disk).",
            ),
            applies: Mutex::default(),
            compaction_pause: times(
                "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
                "Bucketed histogram of db compaction pause duration.",
                1.0,
                13,
            ),
            compaction_total: times(
                "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
                "Bucketed histogram of db compaction total duration.",
                100.0,
                14,
            ),
            compaction_last: level(
                "etcd_debugging_mvcc_db_compaction_last",
                "The unix time of the last db compaction. Resets to 0 on start.",
            ),
            events: count(
                "etcd_debugging_mvcc_events_total",
                "Total number of events sent by this member.",
            ),
            events_pending: level(
                "etcd_debugging_mvcc_pending_events_total",
                "Total number of pending events to be sent.",
            ),
        }
    }

    /// Counts an applied entry, and what it did.
    pub(crate) fn applied(&self, request: &InternalRaftRequest, outcome: &Outcome, took: Latency) {
        let (operation, success) = (operation(request), outcome.is_ok());
        self.applies
            .lock()
            .entry((operation, success))
            .or_insert_with(|| applies(operation, success))
            .observe(took.elapsed);
        if took.is_too_long() {
            self.slow_applies.inc();
        }
        let Ok(response) = outcome else { return };
        match response {
            Response::LeaseGrant(answer) => {
                self.leases_granted.inc();
                let seconds = Duration::from_secs(u64::try_from(answer.ttl).unwrap_or(0));
                self.lease_ttl.observe(seconds);
            }
            Response::LeaseRevoke(_) => self.leases_revoked.inc(),
            _ => {}
        }
    }
}

fn applies(operation: &str, success: bool) -> Histogram {
    let success = if success { "true" } else { "false" };
    histogram(
        "etcd_server_apply_duration_seconds",
        "The latency distributions of v2 apply called by backend.",
        exponential_buckets(0.0001, 20),
        &[("version", "v3"), ("op", operation), ("success", success)],
    )
}

/// The result of applying an entry.
type Outcome = Result<Response, mvcc::Error>;

/// How long an entry took, and the warning threshold (zero for none).
#[derive(Debug, Clone, Copy)]
pub(crate) struct Latency {
    pub(crate) elapsed: Duration,
    pub(crate) threshold: Duration,
}

impl Latency {
    pub(crate) fn is_too_long(self) -> bool {
        !self.threshold.is_zero() && self.elapsed > self.threshold
    }
}

/// etcd's name for an entry's operation (`apply.go`).
fn operation(request: &InternalRaftRequest) -> &'static str {
    let names = [
        (request.range.is_some(), "Range"),
        (request.put.is_some(), "Put"),
        (request.delete_range.is_some(), "DeleteRange"),
        (request.txn.is_some(), "Txn"),
        (request.compaction.is_some(), "Compaction"),
        (request.lease_grant.is_some(), "LeaseGrant"),
        (request.lease_revoke.is_some(), "LeaseRevoke"),
        (request.lease_checkpoint.is_some(), "LeaseCheckpoint"),
        (request.alarm.is_some(), "Alarm"),
        (request.authenticate.is_some(), "Authenticate"),
        (request.auth_enable.is_some(), "AuthEnable"),
        (request.auth_disable.is_some(), "AuthDisable"),
        (request.auth_user_add.is_some(), "AuthUserAdd"),
        (request.auth_user_delete.is_some(), "AuthUserDelete"),
        (
            request.auth_user_change_password.is_some(),
            "AuthUserChangePassword",
        ),
        (request.auth_user_grant_role.is_some(), "AuthUserGrantRole"),
        (
            request.auth_user_revoke_role.is_some(),
            "AuthUserRevokeRole",
        ),
        (request.auth_role_add.is_some(), "AuthRoleAdd"),
        (request.auth_role_delete.is_some(), "AuthRoleDelete"),
        (
            request.auth_role_grant_permission.is_some(),
            "AuthRoleGrantPermission",
        ),
        (
            request.auth_role_revoke_permission.is_some(),
            "AuthRoleRevokePermission",
        ),
        (request.cluster_version_set.is_some(), "ClusterVersionSet"),
        (
            request.cluster_member_attr_set.is_some(),
            "ClusterMemberAttrSet",
        ),
        (request.downgrade_info_set.is_some(), "DowngradeInfoSet"),
    ];
    names
        .iter()
        .find(|(asked, _)| *asked)
        .map_or("unknown", |(_, name)| name)
}

/// Runs `work` and records its duration.
pub(crate) fn timed<T>(histogram: &Histogram, work: impl FnOnce() -> T) -> T {
    let begun = Instant::now();
    let done = work();
    histogram.observe(begun.elapsed());
    done
}

/// A guard that increments a gauge until it is dropped.
pub(crate) struct GaugeGuard(Cell);

impl GaugeGuard {
    pub(crate) fn new(cell: &Cell) -> Self {
        cell.add(1);
        Self(cell.clone())
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.dec();
    }
}

#[cfg(test)]
mod tests {
    use wire::etcdserverpb::TxnRequest;

    use super::*;

    #[test]
    fn entries_are_labelled_by_operation() {
        let request = InternalRaftRequest {
            txn: Some(TxnRequest::default()),
            ..Default::default()
        };
        assert_eq!(operation(&request), "Txn");
        assert_eq!(operation(&InternalRaftRequest::default()), "unknown");
    }
}
