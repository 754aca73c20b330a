//! The store of etcd's v2 API: a tree of keys and directories with TTLs, a global index that counts
//! changes, and the last thousand events (`server/etcdserver/api/v2store`, 3.5.16).
//!
//! The store lives in memory, not in the database. It is rebuilt on startup from the raft
//! snapshot's data (see [`Store::save`]) and the later log entries. Every change comes from an
//! entry, which carries its own time; the caller's clock only affects reported TTLs.

mod cluster;
mod error;
mod event;
mod history;
mod hub;
mod json;
mod node;
pub mod path;
mod stats;
mod store;
#[cfg(test)]
mod tests;
mod write;

pub use cluster::{initial_document, read_membership};
pub use error::{Code, Error};
pub use event::{Action, Event, NodeView};
pub use hub::{PollResult, Watcher};
pub use stats::Stats;
pub use store::{Expiry, Store};

/// Nanoseconds since the Unix epoch, as used in log entries.
pub type Nanos = i64;

/// Where the members and the cluster version are kept (`StoreClusterPrefix`).
pub const CLUSTER_PREFIX: &str = "/0";
/// Where the keys of clients are kept (`StoreKeysPrefix`).
pub const KEYS_PREFIX: &str = "/1";
