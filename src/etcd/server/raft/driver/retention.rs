//! How much of the log stays in memory.

use std::sync::atomic::Ordering;

use super::Driver;

/// Between snapshots, entries are released this many at a time.
const RELEASE_ENTRIES: u64 = 1000;

impl Driver {
    /// Compacts the in-memory log, but not while a snapshot is being sent: the follower will need
    /// what comes right after it.
    pub(super) fn compact(&mut self) {
        if self
            .outlets
            .progress
            .snapshots_in_flight
            .load(Ordering::Relaxed)
            != 0
        {
            return;
        }
        let index = std::mem::take(&mut self.compactable).saturating_sub(self.catchup_entries);
        let index = index.min(self.node.raft.raft_log.applied);
        if index > 0 {
            self.log.compact(index);
            crate::info!("etcdserver/server.go:2524", "compacted Raft logs", "compact-index" => index);
        }
        self.release_applied();
    }

    /// Releases applied entries without waiting for a snapshot on disk, as etcd 3.6 does: one can be
    /// made whenever a follower needs it. A leader keeps what its followers still lack.
    fn release_applied(&self) {
        let raft = &self.node.raft;
        let mut index = raft.raft_log.applied;
        if raft.state == raft::StateRole::Leader {
            index = raft
                .prs()
                .iter()
                .fold(index, |index, (_, peer)| index.min(peer.matched));
        }
        let last = index.saturating_sub(self.catchup_entries);
        if last >= raft.raft_log.first_index() + RELEASE_ENTRIES.min(self.catchup_entries)
            && let Ok(term) = raft.raft_log.term(index)
        {
            self.log
                .note_snapshot(index, term, raft.prs().conf().to_conf_state());
            self.log.compact(last);
        }
    }
}
