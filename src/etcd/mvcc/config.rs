//! The store's configuration and result types.

use std::sync::Arc;

use wire::etcdserverpb as pb;

use crate::v2;

/// A monotonic timestamp in milliseconds. The caller owns the clock; the store only compares
/// values.
pub type Millis = u64;

/// The store's configuration. The defaults match etcd 3.5's.
#[derive(Clone, Debug)]
pub struct Config {
    /// Runs long waits for the store's locks. With `None` they simply block.
    pub block: Option<crate::Block>,
    /// The database size above which writes fail with "database space exceeded". 0 means 2 GiB
    /// (etcd's default), and a negative value means no limit.
    pub quota_bytes: i64,
    /// Minimum lease TTL in seconds; shorter requests are raised to it. See
    /// [`crate::min_lease_ttl`].
    pub min_lease_ttl: i64,
    /// How many writes may accumulate before [`Applied::batch_full`] is set. 0 means 10 000.
    pub batch_limit: usize,
    /// How many revisions one [`crate::Store::compact_step`] looks at. 0 means 4000.
    pub compaction_batch: usize,
    /// How often a long lease's remaining TTL is checkpointed to the log, in milliseconds. `None`
    /// (etcd's default) disables checkpoints.
    pub lease_checkpoint_interval: Option<Millis>,
    /// Write the checkpoints to the database too.
    pub lease_checkpoint_persist: bool,
    /// How many learners the cluster may have.
    pub max_learners: usize,
}

impl Default for Config {
    fn default() -> Self {
        Config {
            block: None,
            quota_bytes: 0,
            min_lease_ttl: 2,
            batch_limit: 0,
            compaction_batch: 0,
            lease_checkpoint_interval: None,
            lease_checkpoint_persist: false,
            max_learners: 1,
        }
    }
}

/// The result of applying a log entry.
#[derive(Clone, Debug)]
pub struct Applied {
    /// The response for the client. Headers hold only the revision; the server fills in cluster,
    /// member and term. An error with [`crate::Error::is_fatal`] must stop the member.
    pub response: crate::Result<Response>,
    /// The database exceeds its quota and no alarm is active yet. The server must propose a NOSPACE
    /// alarm for this member.
    pub raise_nospace: bool,
    /// The batch is full, so [`crate::Store::commit`] should run now.
    pub batch_full: bool,
    /// A compaction was scheduled: [`crate::Store::compact_step`] has work.
    pub compaction_scheduled: bool,
    /// The effect on the server's auth tokens.
    pub tokens: Option<crate::TokenChange>,
}

/// The response to a request that went through the log.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Response {
    /// For requests without a response (cluster version, member attributes, …) and entries that
    /// were already applied.
    None,
    Range(pb::RangeResponse),
    Put(pb::PutResponse),
    DeleteRange(pb::DeleteRangeResponse),
    Txn(pb::TxnResponse),
    Compaction(pb::CompactionResponse),
    LeaseGrant(pb::LeaseGrantResponse),
    LeaseRevoke(pb::LeaseRevokeResponse),
    LeaseCheckpoint(pb::LeaseCheckpointResponse),
    Alarm(pb::AlarmResponse),
    /// Holds a simple token. A server that uses another token type replaces it.
    Authenticate(pb::AuthenticateResponse),
    AuthEnable(pb::AuthEnableResponse),
    AuthDisable(pb::AuthDisableResponse),
    AuthStatus(pb::AuthStatusResponse),
    UserAdd(pb::AuthUserAddResponse),
    UserDelete(pb::AuthUserDeleteResponse),
    UserChangePassword(pb::AuthUserChangePasswordResponse),
    UserGrantRole(pb::AuthUserGrantRoleResponse),
    UserRevokeRole(pb::AuthUserRevokeRoleResponse),
    UserGet(pb::AuthUserGetResponse),
    UserList(pb::AuthUserListResponse),
    RoleAdd(pb::AuthRoleAddResponse),
    RoleDelete(pb::AuthRoleDeleteResponse),
    RoleGrantPermission(pb::AuthRoleGrantPermissionResponse),
    RoleRevokePermission(pb::AuthRoleRevokePermissionResponse),
    RoleGet(pb::AuthRoleGetResponse),
    RoleList(pb::AuthRoleListResponse),
    /// The result of a v2 request.
    V2(Result<Arc<v2::Event>, v2::Error>),
}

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

/// The result of [`crate::Store::hash_kv`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KvHash {
    /// CRC32C over the revisions.
    pub hash: u32,
    /// The compaction that the hash takes into account; -1 for none.
    pub compact_revision: i64,
    /// The newest revision that is hashed.
    pub revision: i64,
}
