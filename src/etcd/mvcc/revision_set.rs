//! The revisions that survive a compaction.

use crate::revision::Rev;

/// A set of revisions that is filled first and queried afterwards. A sorted vector avoids rehashing
/// millions of entries while a lock is held.
#[derive(Debug, Default)]
pub(crate) struct RevisionSet {
    revs: Vec<Rev>,
}

impl RevisionSet {
    /// Adds a revision, which must not be in the set yet.
    pub(crate) fn push(&mut self, rev: Rev) {
        self.revs.push(rev);
    }

    /// Must be called after the last push and before any lookup.
    pub(crate) fn sort(&mut self) {
        self.revs.sort_unstable();
    }

    pub(crate) fn contains(&self, rev: Rev) -> bool {
        self.revs.binary_search(&rev).is_ok()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.revs.is_empty()
    }
}
