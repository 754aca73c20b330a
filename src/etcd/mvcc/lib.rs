//! The replicated state machine of one etcd 3.5 member, over a bolt file:
//! revisions, key index, compaction, watches, leases, alarms, users and roles, members.
//!
//! The crate uses no sockets, threads, clock or randomness: results depend only on the state, the
//! log entry and the time that the caller passes in. All disk access goes through [`bolt`], except
//! for renaming a defragmented file.
//!
//! `apply` processes an entry under the `state` lock and writes through a `writer`, which makes
//! transactions atomic. Values accumulate in an in-memory `batch`, which `maintain` commits to the
//! database concurrently with applies and reads. After a crash, lost batches are replayed from the
//! log. A reader holds the lock to look up revisions in the `index` and locate values in a `view`
//! (the open batch, the batch being committed, and the file), then reads the file without it. The
//! consistent index is committed atomically with the writes it covers.
#![forbid(unsafe_code)]

mod alarm;
mod apply;
mod apply_v2;
mod auth;
mod batch;
mod bucket;
mod check;
mod compaction;
mod config;
mod counters;
mod error;
mod index;
mod key_index;
mod kv_hash;
mod lease;
mod lock;
mod maintain;
mod membership;
mod open;
mod quota;
mod response;
mod revision;
mod revision_set;
mod schema;
mod state;
mod store;
mod txn;
pub mod v2;
mod view;
mod wake;
mod watch;
mod watch_stream;
mod writer;

#[cfg(test)]
mod store_tests;

pub use apply::Applied;
pub use auth::{AuthInfo, TokenChange};
pub use check::{
    check_delete_range_request, check_put_request, check_range_request, check_txn_request,
    is_point_txn,
};
pub use config::{Config, Millis};
pub use counters::Operations;
pub use error::{Error, Result};
pub use kv_hash::{KvHash, hash_db};
pub use lease::{Renewed, min_lease_ttl};
pub use lock::Block;
pub use membership::{
    ConfChanged, Context, Downgrade, Member, Membership, cluster_id, member_from_json, member_id,
    member_to_json,
};
pub use open::consistent_index;
pub use quota::{DEFAULT_QUOTA, is_read_only, is_serializable, request_cost};
pub use response::Response;
pub use schema::storage_version;
pub use store::{Counts, Store};
pub use wake::Wake;
pub use watch::{SharedEvents, WatchEvents};
pub use watch_stream::WatchStream;
