//! When this member campaigns.

use raft::{StateRole, eraftpb::MessageType};

use super::Driver;
use crate::rt;

impl Driver {
    /// Raft relies on a candidate's log being on the disk, and on its snapshot being applied.
    pub(super) fn may_campaign(&self) -> bool {
        self.in_flight.is_empty() && !self.is_installing()
    }

    /// Whether raft can't handle this type of message in its present state.
    pub(super) fn must_ignore(&self, kind: MessageType) -> bool {
        match kind {
            MessageType::MsgTimeoutNow => self.is_installing(),
            MessageType::MsgAppendResponse | MessageType::MsgReadIndex => self.is_removed_leader(),
            _ => false,
        }
    }

    fn is_installing(&self) -> bool {
        let log = &self.node.raft.raft_log;
        log.applied + 1 < log.first_index()
    }

    /// A removed leader carries on for a moment, so that the others learn of the commit. Raft doesn't
    /// expect that: it would panic at the next write or commit, and take the last voter for itself in reads.
    pub(super) fn is_removed_leader(&self) -> bool {
        self.node.raft.state == StateRole::Leader && !self.node.raft.promotable()
    }

    /// Overrides the timeout that raft draws from a generator that can't be seeded.
    pub(super) fn randomize_election_timeout(&mut self) {
        let turn = self.election_turn_ticks();
        let raft = &mut self.node.raft;
        if raft.election_elapsed == 0 {
            self.election_jitter_ticks = rt::random(0..raft.election_timeout() as u64) as usize;
        }
        let jitter = turn.unwrap_or(self.election_jitter_ticks);
        raft.set_randomized_election_timeout(raft.election_timeout() + jitter);
    }

    /// In a new cluster, or when the connection to the leader is lost, an election is all but
    /// certain. Voters then campaign in the order of their IDs, right after the timeout, instead of
    /// at a random time up to twice as late. If that fails, the next attempt is random again.
    fn election_turn_ticks(&self) -> Option<usize> {
        let raft = &self.node.raft;
        let expected = raft.state == StateRole::Follower
            && match raft.leader_id {
                0 => raft.term <= 1,
                leader => self.outlets.transport.active_since(leader).is_none(),
            };
        let voters = raft.prs().conf().voters().ids();
        let ahead = voters
            .iter()
            .filter(|id| *id < raft.id && *id != raft.leader_id);
        // The first waits one tick, since the others don't vote until their own timeouts are over.
        Some(1 + ahead.count()).filter(|ticks| expected && *ticks < raft.election_timeout())
    }

    pub(super) fn maybe_campaign(&mut self) {
        let raft = &self.node.raft;
        let Some(after) = self.campaign_after else {
            return;
        };
        if raft.raft_log.applied < after || !self.in_flight.is_empty() {
            return;
        }
        let voters: Vec<_> = raft.prs().conf().voters().ids().iter().collect();
        if voters.is_empty() {
            return;
        }
        self.campaign_after = None;
        if voters == [raft.id] && raft.leader_id == 0 {
            // It can only vote for itself; a refusal shows as no leader.
            let _ = self.node.campaign();
        }
    }
}
