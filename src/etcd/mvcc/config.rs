//! The store's configuration.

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
    /// How many writes may accumulate before [`crate::Applied::batch_full`] is set. 0 means 10 000.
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
