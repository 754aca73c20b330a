//! Watches and event delivery (`mvcc/watchable_store.go`, `mvcc/watcher.go`).
//!
//! Synced watches receive events directly. A watch that starts in the past, or whose stream's queue
//! is full, is unsynced: it catches up from history in bounded steps as its client drains the
//! queue. So a slow client neither uses unbounded memory nor blocks others.

mod group;
mod hub;
mod shared;

use wire::mvccpb;

pub(crate) use hub::Hub;
pub use shared::SharedEvents;
pub(crate) use shared::Subsets;

/// A response for one of a stream's watches.
#[derive(Clone, Debug, PartialEq)]
pub struct WatchEvents<Events = Vec<mvccpb::Event>> {
    /// The watch; -1 for all watches of the stream (the response to a progress request).
    pub watch_id: i64,
    /// The events in order; empty for progress and compaction.
    pub events: Events,
    /// For the header: the store's revision when these were gathered; 0 with
    /// `compact_revision`.
    pub revision: i64,
    /// Non-zero if the requested revisions have been compacted. The watch has been removed, and the
    /// client must be sent `canceled` with this revision.
    pub compact_revision: i64,
}
