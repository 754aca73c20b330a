//! Drops peer messages that no correct member sends. The `raft` crate trusts its input, and
//! panics on most of them.
//!
//! This doesn't protect against a peer that lies plausibly; only peer certificates do.

use std::collections::BTreeSet;

use prost::Message as _;
use raft::{
    Raft, StateRole,
    eraftpb::{Entry, EntryType, Message, MessageType::*},
};
use wire::{
    etcdserverpb::{InternalRaftRequest, Request},
    raftpb::ConfChange,
};

use super::{convert, memory::MemoryLog};

/// No real term or index comes near this, and sums of smaller ones can't overflow.
const MAX_NUMBER: u64 = 1 << 62;

/// Whether raft can safely step `message` in its present state.
pub(crate) fn admits(raft: &Raft<MemoryLog>, message: &Message) -> bool {
    let (log, kind) = (&raft.raft_log, message.msg_type);
    let numbers = [
        message.term,
        message.log_term,
        message.index,
        message.commit,
        message.reject_hint,
    ];
    // These travel to the leader without a term, and may come back to where they started.
    let is_forwarded = matches!(kind, MsgPropose | MsgReadIndex);
    if numbers.iter().any(|number| *number > MAX_NUMBER)
        || is_forwarded != (message.term == 0)
        || message.from == 0
        || (message.from == raft.id && !is_forwarded && kind != MsgTransferLeader)
    {
        return false;
    }
    // Raft requires this of a member that wins an election.
    let is_durable = log.persisted == log.last_index();
    match kind {
        MsgPropose => !message.entries.is_empty() && message.entries.iter().all(is_readable),
        MsgReadIndex => message.entries.len() == 1,
        // Raft reports term 0 for entries that it doesn't have, which would count as a match.
        MsgAppend => {
            is_sequence(message) && (message.log_term > 0 || message.index <= log.last_index())
        }
        MsgAppendResponse => message.term != raft.term || message.index <= log.last_index(),
        MsgSnapshot => is_restorable(message),
        // A follower would forward it, which raft only allows without a term.
        MsgTransferLeader => raft.state == StateRole::Leader,
        MsgRequestVoteResponse => is_durable || message.reject,
        MsgTimeoutNow => is_durable || !raft.prs().is_singleton(),
        _ => true,
    }
}

/// Once committed, an unreadable entry would stop every member at every start.
fn is_readable(entry: &Entry) -> bool {
    let data = || convert::data_of(entry).clone();
    match entry.entry_type {
        EntryType::EntryNormal => {
            InternalRaftRequest::decode(data()).is_ok() || Request::decode(data()).is_ok()
        }
        EntryType::EntryConfChange => ConfChange::decode(data()).is_ok(),
        EntryType::EntryConfChangeV2 => false,
    }
}

/// Whether an append's entries follow its index without gaps, and their terms never decrease.
fn is_sequence(message: &Message) -> bool {
    let mut term = message.log_term.max(1);
    message
        .entries
        .iter()
        .zip(message.index + 1..)
        .all(|(entry, index)| {
            let previous = std::mem::replace(&mut term, entry.term);
            entry.index == index && (previous..=message.term).contains(&entry.term)
        })
}

/// etcd never uses joint configurations.
fn is_restorable(message: &Message) -> bool {
    let metadata = message.get_snapshot().get_metadata();
    let state = metadata.get_conf_state();
    let mut seen = BTreeSet::from([0]);
    (1..=MAX_NUMBER).contains(&metadata.index)
        && (1..=MAX_NUMBER).contains(&metadata.term)
        && !state.voters.is_empty()
        && state
            .voters
            .iter()
            .chain(&state.learners)
            .all(|id| seen.insert(*id))
        && state.voters_outgoing.is_empty()
        && state.learners_next.is_empty()
        && !state.auto_leave
}
