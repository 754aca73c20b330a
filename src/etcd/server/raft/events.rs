//! The raft loop's inputs and outputs.

use std::sync::Arc;

use bytes::Bytes;
use raft::eraftpb as lib;
use tokio::sync::{mpsc, oneshot};
use wire::raftpb as pb;

use super::disk::{Deferred, Job};
use crate::{
    clock::Clock,
    network::Transport,
    progress::{Progress, Waiters},
    v2_stats::Stats,
};

/// What the rest of the member asks of raft.
pub(crate) enum Event {
    /// A message from a peer.
    Step(Box<pb::Message>),
    Propose {
        id: u64,
        data: Bytes,
    },
    /// A decision of the leader of `term`. It is dropped instead of being queued or forwarded.
    ProposeAsLeader {
        id: u64,
        data: Bytes,
        term: u64,
    },
    ProposeChange {
        id: u64,
        change: pb::ConfChange,
    },
    /// Ask for the index that a linearizable read has to wait for.
    ReadIndex {
        context: u64,
    },
    TransferLeader {
        target: u64,
    },
    ReportUnreachable {
        id: u64,
    },
    ReportSnapshot {
        id: u64,
        ok: bool,
    },
    /// Advance raft's clock, to trigger an election sooner.
    Ticks(u64),
    Status {
        reply: oneshot::Sender<RaftStatus>,
    },
}

/// Notifications from the disk thread and the apply task.
pub(crate) enum Done {
    /// This write and all earlier ones are durable.
    Persisted(u64),
    /// A snapshot of the member's own state is on the disk.
    SnapshotSaved(pb::SnapshotMetadata),
    /// Entries up to this one are applied.
    Applied(u64),
    /// Apply a configuration change to raft and return the resulting configuration.
    Change {
        index: u64,
        change: pb::ConfChange,
        reply: oneshot::Sender<Result<pb::ConfState, String>>,
    },
    /// A fatal error in the WAL or the state machine.
    Failed(String),
}

/// Work for the apply task.
pub(crate) enum ApplyJob {
    Entries(Vec<lib::Entry>),
    /// A snapshot from the leader, on the disk by now.
    Install(pb::Snapshot),
    /// Make a snapshot of the present state and send it with this message.
    SendSnapshot(pb::Message),
}

/// The raft node's current status.
#[derive(Clone, Debug)]
pub(crate) struct RaftStatus {
    /// Each member's match index, if this member leads.
    pub(crate) matched: Option<Vec<(u64, u64)>>,
    /// `raft.status` in `/debug/vars`.
    pub(crate) json: serde_json::Value,
}

/// The raft loop's output channels.
pub(crate) struct OutputChannels {
    pub(crate) disk: mpsc::UnboundedSender<Job>,
    pub(crate) deferred: Deferred,
    pub(crate) apply: mpsc::UnboundedSender<ApplyJob>,
    /// (context, index) of read indexes.
    pub(crate) reads: mpsc::UnboundedSender<(u64, u64)>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) store: Arc<mvcc::Store>,
    pub(crate) progress: Arc<Progress>,
    pub(crate) waiters: Waiters,
    pub(crate) clock: Arc<dyn Clock>,
    /// Counts of appends that were sent.
    pub(crate) stats: Arc<Stats>,
}
