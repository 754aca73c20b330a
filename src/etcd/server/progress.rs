//! The member's raft progress, and the requests waiting on it.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use mvcc::{Membership, Response};
use tokio::sync::{oneshot, watch};

use crate::error::EtcdError;

/// Numbers that the raft loop and the apply task write and everyone reads.
pub(crate) struct Progress {
    /// The leader's id, 0 while there is none.
    pub(crate) lead: watch::Sender<u64>,
    /// Counts leaders: changes when a new one is known, not when one is lost.
    pub(crate) leaders: watch::Sender<u64>,
    /// Incremented when the first entry of a new leader's term is applied.
    pub(crate) first_commits: watch::Sender<u64>,
    /// Index of the newest applied entry.
    pub(crate) applied: watch::Sender<u64>,
    /// Index of the newest committed entry that this member knows of.
    pub(crate) committed: AtomicU64,
    /// Whether this member leads, is the only voter and has committed an entry in its term. Then
    /// `committed` is a valid read index.
    pub(crate) sole_leader: AtomicBool,
    /// Term of the newest applied entry.
    pub(crate) term: AtomicU64,
    /// The term in which this member leads; 0 while it doesn't.
    pub(crate) leader_term: AtomicU64,
    /// Until when a quorum's last confirmation of this leader is recent, on the injected clock.
    pub(crate) confirmed_until: AtomicU64,
    /// When the present leader became known, on the injected clock.
    pub(crate) elected: AtomicU64,
    /// Snapshots that are being sent; the log is not compacted meanwhile.
    pub(crate) snapshots_in_flight: AtomicU64,
}

impl Progress {
    pub(crate) fn new(applied: u64, committed: u64, term: u64) -> Self {
        Self {
            lead: watch::Sender::new(0),
            leaders: watch::Sender::new(0),
            first_commits: watch::Sender::new(0),
            applied: watch::Sender::new(applied),
            committed: AtomicU64::new(committed),
            sole_leader: AtomicBool::new(false),
            term: AtomicU64::new(term),
            leader_term: AtomicU64::new(0),
            confirmed_until: AtomicU64::new(0),
            elected: AtomicU64::new(0),
            snapshots_in_flight: AtomicU64::new(0),
        }
    }

    pub(crate) fn lead(&self) -> u64 {
        *self.lead.borrow()
    }

    pub(crate) fn applied(&self) -> u64 {
        *self.applied.borrow()
    }

    pub(crate) fn committed(&self) -> u64 {
        self.committed.load(Ordering::Acquire)
    }

    /// Whether a read of the applied state is linearizable without asking raft.
    pub(crate) fn can_read_locally(&self) -> bool {
        self.sole_leader.load(Ordering::Acquire) && self.committed() <= self.applied()
    }

    pub(crate) fn leader_term(&self) -> u64 {
        self.leader_term.load(Ordering::Acquire)
    }

    pub(crate) fn term(&self) -> u64 {
        self.term.load(Ordering::Acquire)
    }
}

/// The result of a proposal.
#[derive(Debug)]
pub(crate) enum Outcome {
    Applied(Result<Response, mvcc::Error>),
    Changed(Result<Arc<Membership>, mvcc::Error>),
    /// The proposal never entered the log.
    Dropped(EtcdError),
}

/// Proposals that someone waits for, by request id.
#[derive(Clone, Default)]
pub(crate) struct Waiters(Arc<Mutex<HashMap<u64, oneshot::Sender<Outcome>>>>);

impl Waiters {
    /// Registers a waiter for a request. Dropping it unregisters it.
    pub(crate) fn register(&self, id: u64) -> Waiter {
        let (sender, receiver) = oneshot::channel();
        self.lock().insert(id, sender);
        Waiter {
            waiters: self.clone(),
            id,
            receiver,
        }
    }

    /// Notifies the request's waiter, if any.
    pub(crate) fn notify(&self, id: u64, outcome: Outcome) {
        let waiting = self.lock().remove(&id);
        if let Some(sender) = waiting {
            // The caller may be gone.
            let _ = sender.send(outcome);
        }
    }

    /// Closes the channels of all waiters.
    pub(crate) fn clear(&self) {
        // In a fixed order, so that simulations are repeatable.
        drop(self.lock().drain().collect::<BTreeMap<_, _>>());
    }

    /// Whether the request has a waiter.
    pub(crate) fn has(&self, id: u64) -> bool {
        self.lock().contains_key(&id)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<u64, oneshot::Sender<Outcome>>> {
        // Nothing in here can be left half done by a panic.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// See [`Waiters::register`].
pub(crate) struct Waiter {
    waiters: Waiters,
    id: u64,
    pub(crate) receiver: oneshot::Receiver<Outcome>,
}

impl Drop for Waiter {
    fn drop(&mut self) {
        self.waiters.lock().remove(&self.id);
    }
}

/// Generates cluster-unique request IDs: two bytes of the member ID, five of the time in
/// milliseconds, and a one-byte counter (`pkg/idutil`).
pub(crate) struct RequestIds {
    prefix: u64,
    suffix: AtomicU64,
}

impl RequestIds {
    const SUFFIX_BITS: u32 = 48;

    pub(crate) fn new(member_id: u64, wall_ms: u64) -> Self {
        Self {
            prefix: (member_id & 0xffff) << Self::SUFFIX_BITS,
            suffix: AtomicU64::new((wall_ms & ((1 << 40) - 1)) << 8),
        }
    }

    pub(crate) fn next(&self) -> u64 {
        let suffix = self.suffix.fetch_add(1, Ordering::Relaxed) + 1;
        self.prefix | (suffix & ((1 << Self::SUFFIX_BITS) - 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_ids_never_repeat_and_carry_the_member() {
        let ids = RequestIds::new(0xabcd_0000_0000_1234, 1_700_000_000_000);
        let first = ids.next();
        assert_eq!(first >> 48, 0x1234);
        assert!((0..1000).map(|_| ids.next()).all(|id| id > first));
    }
}
