//! Batching and queueing of proposals.

use raft::{StateRole, eraftpb as lib};

use super::{Driver, FORWARDED, MAX_PROPOSED, convert};
use crate::{error::EtcdError, progress::Outcome};

impl Driver {
    /// Whether other members' proposals are queued when raft can't take them.
    pub(super) fn keeps_forwarded(&self) -> bool {
        self.node.raft.state == StateRole::Leader || self.handover_ticks > 0
    }

    /// Retries the queued proposals that still have a waiter.
    pub(super) fn retry(&mut self) {
        if self.waiting.is_empty() {
            return;
        }
        let keeps_forwarded = self.keeps_forwarded();
        let waiters = &self.outlets.waiters;
        let wanted = |id: u64| {
            if id == FORWARDED {
                keeps_forwarded
            } else {
                waiters.has(id)
            }
        };
        let batch = self
            .waiting
            .drain(..)
            .filter(|(id, _)| wanted(*id))
            .collect();
        self.propose(batch);
    }

    pub(super) fn gather(
        &mut self,
        id: u64,
        entry: lib::Entry,
        batch: &mut Vec<(u64, lib::Entry)>,
    ) {
        batch.push((id, entry));
        let size: usize = batch
            .iter()
            .map(|(_, entry)| convert::data_of(entry).len())
            .sum();
        if size >= MAX_PROPOSED {
            self.propose(std::mem::take(batch));
        }
    }

    /// Proposes a batch of entries. They are queued if raft would drop them because there is no
    /// leader or a leadership transfer is in progress. A configuration change is also queued until
    /// the previous one is applied, since raft would silently replace it with an empty entry.
    pub(super) fn propose(&mut self, batch: Vec<(u64, lib::Entry)>) {
        let raft = &self.node.raft;
        let mut blocked = raft.state == StateRole::Leader && raft.has_pending_conf();
        let (later, batch): (Vec<_>, Vec<_>) = batch.into_iter().partition(|(_, entry)| {
            let is_change = entry.get_entry_type() == lib::EntryType::EntryConfChange;
            is_change && std::mem::replace(&mut blocked, true)
        });
        self.waiting.extend(later);
        if batch.is_empty() {
            return;
        }
        // Raft would drop it, and log that on every retry.
        if raft.leader_id == 0 {
            self.waiting.extend(batch);
            return;
        }
        let mut message = lib::Message::default();
        message.set_msg_type(lib::MessageType::MsgPropose);
        message.from = self.node.raft.id;
        message.entries = batch
            .iter()
            .map(|(_, entry)| entry.clone())
            .collect::<Vec<_>>()
            .into();
        match self.node.raft.step(message) {
            Ok(()) => {}
            Err(raft::Error::ProposalDropped) => self.waiting.extend(batch),
            Err(error) => {
                for (id, _) in batch {
                    let error = EtcdError::Storage(error.to_string());
                    self.outlets.waiters.notify(id, Outcome::Dropped(error));
                }
            }
        }
    }
}
