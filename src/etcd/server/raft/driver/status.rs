//! What the raft node reports about itself.

use raft::{Progress, ProgressState, StateRole};
use serde_json::{Map, Value, json};

use super::{Driver, RaftStatus};

impl Driver {
    pub(super) fn status(&self) -> RaftStatus {
        let raft = &self.node.raft;
        let leads = raft.state == StateRole::Leader;
        let matched = leads.then(|| {
            let of = |(id, progress): (&u64, &Progress)| {
                // A member that gets a snapshot has nothing that counts yet.
                let waits = progress.state == ProgressState::Snapshot;
                (*id, if waits { 0 } else { progress.matched })
            };
            raft.prs().iter().map(of).collect()
        });
        RaftStatus {
            matched,
            json: self.status_json(),
        }
    }

    fn status_json(&self) -> Value {
        let raft = &self.node.raft;
        let hex = |id: u64| format!("{id:x}");
        let mut members = Map::new();
        if raft.state == StateRole::Leader {
            for (id, progress) in raft.prs().iter() {
                let state = format!("State{:?}", progress.state);
                let progress =
                    json!({"match": progress.matched, "next": progress.next_idx, "state": state});
                members.insert(hex(*id), progress);
            }
        }
        json!({
            "id": hex(raft.id),
            "term": raft.term,
            "vote": hex(raft.vote),
            "commit": raft.raft_log.committed,
            "lead": hex(raft.leader_id),
            "raftState": format!("State{:?}", raft.state),
            "applied": raft.raft_log.applied,
            "progress": members,
            "leadtransferee": hex(raft.lead_transferee.unwrap_or_default()),
        })
    }
}
