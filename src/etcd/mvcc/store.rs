//! The [`Store`] type, which ties the parts together, and its read operations.

use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use wire::etcdserverpb as pb;
use wire::raftpb::ConfState;

use crate::alarm::Alarms;
use crate::compaction::Compactions;
use crate::counters::OperationCounters;
use crate::kv_hash::KvHasher;
use crate::lease::{Lessor, Renewed};
use crate::lock::Lock;
use crate::open::{self, Cluster, Loaded};
use crate::response::header;
use crate::state::State;
use crate::watch::Hub;
use crate::{
    AuthInfo, Config, Error, KvHash, Membership, Millis, Operations, Result, hash_db, quota, txn,
};

/// Object counts, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Keys that exist at the newest revision.
    pub keys: usize,
    /// Leases.
    pub leases: usize,
    /// Watch streams.
    pub watch_streams: usize,
    /// Watches.
    pub watches: usize,
    /// Unsynced watches.
    pub lagging_watches: usize,
}

/// The state machine of a member. Reads run on any thread at any time; `apply`,
/// `apply_conf_change`, `advance` and `restore_from` are called from one thread,
/// in the order of the log.
///
/// Locks are acquired in field order. Only `commits` may be held while waiting for the disk.
pub struct Store {
    pub(crate) config: Config,
    /// Held by whoever writes the database: commits, compaction, defragmentation.
    pub(crate) commits: Mutex<()>,
    pub(crate) state: Lock<State>,
    pub(crate) lessor: Lock<Lessor>,
    pub(crate) hub: Lock<Hub>,
    pub(crate) alarms: Mutex<Alarms>,
    pub(crate) cluster: Mutex<Cluster>,
    pub(crate) compactions: Mutex<Compactions>,
    /// Index and term of the last entry on disk.
    pub(crate) durable: Mutex<(u64, u64)>,
    pub(crate) db: RwLock<bolt::Db>,
    /// The store of the v2 API, which is not in the database.
    pub(crate) v2: Mutex<crate::v2::Store>,
    pub(crate) counters: OperationCounters,
}

impl Store {
    /// Opens the state on `db`: creates missing buckets, rebuilds the key index, loads leases,
    /// alarms and members, and resumes any unfinished compaction ([`Store::compaction_pending`]).
    pub fn open(db: bolt::Db, config: Config) -> Result<Store> {
        open::prepare(&db)?;
        let loaded = open::load(&db, &config)?;
        Ok(Store {
            commits: Mutex::new(()),
            durable: Mutex::new(loaded.state.position),
            state: Lock::new(loaded.state, config.block),
            lessor: Lock::new(loaded.lessor, config.block),
            hub: Lock::new(Hub::default(), config.block),
            alarms: Mutex::new(loaded.alarms),
            cluster: Mutex::new(Cluster {
                membership: Arc::new(loaded.membership),
                stored: loaded.stored_members,
                conf_state: loaded.conf_state,
            }),
            compactions: Mutex::new(loaded.compactions),
            db: RwLock::new(db),
            v2: Mutex::default(),
            counters: OperationCounters::default(),
            config,
        })
    }

    /// Swaps the whole state for that of another database, after a snapshot from the leader. The
    /// old database is closed; its open read transactions stay usable. Watches resume where they
    /// left off. `replace` puts the file in place and opens it. No defragmentation runs meanwhile,
    /// which would rename a copy of the old database over it.
    pub fn restore_from(&self, replace: &dyn Fn() -> Result<bolt::Db>) -> Result<()> {
        let _commits = self.commits.lock();
        let db = replace()?;
        open::prepare(&db)?;
        let Loaded {
            state,
            lessor,
            alarms,
            membership,
            stored_members,
            compactions,
            conf_state,
        } = open::load(&db, &self.config)?;
        let old = {
            let mut current = self.state.write();
            *self.lessor.lock() = lessor;
            self.hub.lock().unsync_all(current.revision);
            *self.alarms.lock() = alarms;
            *self.cluster.lock() = Cluster {
                membership: Arc::new(membership),
                stored: stored_members,
                conf_state,
            };
            *self.compactions.lock() = compactions;
            *self.durable.lock() = state.position;
            *current = state;
            std::mem::replace(&mut *self.db.write(), db)
        };
        old.close()?;
        Ok(())
    }

    /// Reads a range from the applied state. For a linearizable read, the caller must first wait
    /// for the read index.
    pub fn range(&self, who: &AuthInfo, request: &pb::RangeRequest) -> Result<pb::RangeResponse> {
        let plan = {
            let state = self.state.read();
            let auth = &state.auth;
            auth.permit_range(who, &request.key, &request.range_end)?;
            self.counters.range();
            state.plan_range(request, state.revision)?
        };
        plan.answer(request)
    }

    /// Runs a read-only transaction, which needs no log entry. See [`crate::is_read_only`].
    pub fn read_txn(&self, who: &AuthInfo, request: &pb::TxnRequest) -> Result<pb::TxnResponse> {
        let mut done = Operations::default();
        let plan = {
            let state = self.state.read();
            state.auth.permit_txn(who, request, &self.lessor)?;
            txn::ReadOnly::plan(&state, request, &mut done)
        };
        self.counters.end(done);
        plan?.run()
    }

    /// Operation counts since the store was opened.
    pub fn operations(&self) -> Operations {
        self.counters.sums()
    }

    /// The newest revision; 1 when nothing was written.
    pub fn revision(&self) -> i64 {
        self.state.read().revision
    }

    /// The last compaction's revision; -1 if there was none, as in etcd.
    pub fn compact_revision(&self) -> i64 {
        self.state.read().compacted
    }

    /// CRC32C over all buckets but the consistent index and term
    /// (`Maintenance.Hash`), and the newest revision.
    pub fn hash(&self) -> Result<(u32, i64)> {
        let snapshot = self.snapshot()?;
        let revision = self.revision();
        Ok((hash_db(&snapshot, true)?, revision))
    }

    /// `Maintenance.HashKV`: the hash up to `revision` (0 for the newest), and the
    /// newest revision.
    pub fn hash_kv(&self, revision: i64) -> Result<(KvHash, i64)> {
        let remembered = self.compactions.lock().hash_at(revision);
        if let Some(hash) = remembered {
            return Ok((hash, self.revision()));
        }
        // Everything must be on disk, so that it can be read without a lock.
        self.commit()?;
        let (disk, tail, mut keep, compacted, newest) = {
            let state = self.state.read();
            if revision > 0 && revision < state.compacted {
                return Err(Error::Compacted);
            }
            if revision > state.revision {
                return Err(Error::FutureRevision);
            }
            let upto = if revision == 0 {
                state.revision
            } else {
                revision
            };
            (
                state.view.disk.clone(),
                state.view.tail(),
                state.index.keep(upto),
                state.compacted,
                state.revision,
            )
        };
        keep.sort();
        let upto = if revision == 0 { newest } else { revision };
        let mut hasher = KvHasher::new(compacted, upto);
        crate::view::each_on_disk(&disk, 0, |rev, tombstone, value| {
            hasher.add(rev, tombstone, value, &keep);
            Ok(rev.main <= upto)
        })?;
        for (rev, tombstone, value) in tail {
            hasher.add(rev, tombstone, &value, &keep);
        }
        Ok((hasher.finish(), newest))
    }

    /// Size of the database file in bytes, free pages included.
    pub fn size_bytes(&self) -> u64 {
        self.db.read().size_bytes()
    }

    /// Bytes of the database file that are in use.
    pub fn in_use_bytes(&self) -> u64 {
        self.db.read().in_use_bytes()
    }

    /// The number of open read transactions.
    pub fn open_reads(&self) -> usize {
        self.db.read().open_snapshots()
    }

    /// The index of the last applied entry. Replaying entries up to it only affects state that is
    /// rebuilt from the log.
    pub fn consistent_index(&self) -> u64 {
        self.state.read().position.0
    }

    /// Index and term of the last entry that is in the database file.
    pub fn durable_index(&self) -> (u64, u64) {
        *self.durable.lock()
    }

    /// The configuration that was stored last; `None` in a new database.
    pub fn conf_state(&self) -> Option<ConfState> {
        self.cluster.lock().conf_state.clone()
    }

    /// The current auth revision.
    pub fn auth_revision(&self) -> u64 {
        self.state.read().auth.revision
    }

    /// Whether authentication is enabled.
    pub fn auth_enabled(&self) -> bool {
        self.state.read().auth.enabled
    }

    /// Returns a user's password hash and the current auth revision, so that the caller can do the
    /// slow comparison without holding a lock.
    pub fn auth_password(&self, user: &str) -> Result<(Vec<u8>, u64)> {
        self.state.read().auth.password(user)
    }

    /// Requires the root role.
    pub fn permit_admin(&self, who: &AuthInfo) -> Result<()> {
        self.state.read().auth.permit_admin(who)
    }

    /// Requires read access to a range of keys.
    pub fn permit_range(&self, who: &AuthInfo, key: &[u8], range_end: &[u8]) -> Result<()> {
        self.state.read().auth.permit_range(who, key, range_end)
    }

    /// Requires read access to all of a lease's keys. Succeeds if the lease doesn't exist.
    pub fn permit_lease_keys(&self, who: &AuthInfo, id: i64) -> Result<()> {
        let state = self.state.read();
        for key in self.lessor.lock().keys(id).unwrap_or_default() {
            state.auth.permit_range(who, &key, &[])?;
        }
        Ok(())
    }

    /// Requires write access to all of a lease's keys. Succeeds if the lease doesn't exist.
    pub fn permit_lease_renewal(&self, who: &AuthInfo, id: i64) -> Result<()> {
        let state = self.state.read();
        state.auth.permit_lease(who, id, &self.lessor.lock())
    }

    /// The current membership.
    pub fn membership(&self) -> Arc<Membership> {
        self.cluster.lock().membership.clone()
    }

    /// Replaces only the in-memory membership. Called before replaying the log, with the raft
    /// snapshot's membership or an empty one.
    pub fn set_membership(&self, membership: Membership) {
        self.cluster.lock().membership = Arc::new(membership);
    }

    /// The active alarms, sorted by type and member.
    pub fn alarms(&self) -> Vec<pb::AlarmMember> {
        self.alarms.lock().by_type(pb::AlarmType::None)
    }

    /// Whether a request of `cost` bytes ([`crate::request_cost`]) fits within the quota.
    pub fn within_quota(&self, cost: u64) -> bool {
        let quota = match self.config.quota_bytes {
            0 => quota::DEFAULT_QUOTA,
            bytes => bytes,
        };
        cost == 0 || quota < 0 || self.size_bytes() + cost < quota as u64
    }

    /// Object counts, for metrics.
    pub fn counts(&self) -> Counts {
        let state = self.state.read();
        let (watch_streams, watches, lagging_watches) = self.hub.lock().counts();
        Counts {
            keys: state.index.len(),
            leases: self.lessor.lock().len(),
            watch_streams,
            watches,
            lagging_watches,
        }
    }

    /// Whether [`Store::watch_sync_step`] has anything to do. Does no IO.
    pub fn has_unsynced_watches(&self) -> bool {
        !self.hub.lock().ready_to_sync(None, 1).is_empty()
    }

    /// Starts tracking lease expiry when this member becomes the leader. Each lease's TTL restarts,
    /// extended by `extend`.
    pub fn lease_promote(&self, now: Millis, extend: Millis) {
        self.lessor.lock().promote(now, extend);
    }

    /// Stops tracking lease expiry when this member loses leadership.
    pub fn lease_demote(&self) {
        self.lessor.lock().demote();
    }

    /// True between promotion and demotion.
    pub fn lease_is_primary(&self) -> bool {
        self.lessor.lock().is_primary()
    }

    /// Keeps a lease alive. [`Error::NotPrimary`] on a member that is not the leader.
    pub fn lease_renew(&self, id: i64, now: Millis) -> Result<Renewed> {
        self.lessor.lock().renew(id, now)
    }

    /// A lease's remaining and granted TTL in seconds and, if `keys` is set, its sorted keys.
    /// [`Error::NotPrimary`] on a member that is not the leader.
    pub fn lease_time_to_live(
        &self,
        id: i64,
        keys: bool,
        now: Millis,
    ) -> Result<pb::LeaseTimeToLiveResponse> {
        let found = self.lessor.lock().time_to_live(id, now)?;
        let named = if keys { found.keys } else { Vec::new() };
        Ok(pb::LeaseTimeToLiveResponse {
            header: header(self.revision()),
            id,
            ttl: found.remaining,
            granted_ttl: found.granted,
            keys: named.into_iter().map(Into::into).collect(),
        })
    }

    /// All lease IDs, sorted by expiry.
    pub fn leases(&self) -> Vec<i64> {
        self.lessor.lock().list()
    }

    /// True if there is such a lease.
    pub fn lease_exists(&self, id: i64) -> bool {
        self.lessor.lock().exists(id)
    }

    /// Returns up to `limit` expired leases. Each is returned again after 3 s unless it has been
    /// revoked. etcd polls every 500 ms with a limit of 500.
    pub fn lease_expired(&self, now: Millis, limit: usize) -> Vec<i64> {
        self.lessor.lock().expired(now, limit)
    }

    /// The lease checkpoints that are due to be proposed.
    pub fn lease_checkpoints(&self, now: Millis, limit: usize) -> Vec<pb::LeaseCheckpoint> {
        let due = self.lessor.lock().due_checkpoints(now, limit);
        due.into_iter()
            .map(|(id, remaining_ttl)| pb::LeaseCheckpoint { id, remaining_ttl })
            .collect()
    }
}
