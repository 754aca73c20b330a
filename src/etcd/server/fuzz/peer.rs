//! Peer messages, from the wire through to raft's `step`.

use futures_util::FutureExt as _;
use raft::{RawNode, StateRole, eraftpb as lib};
use wire::raftpb as pb;

use crate::{
    raft::{convert, memory::MemoryLog, validate},
    transport::codec::{Decoder, Kind},
};

/// A stream from a peer, in either codec.
pub fn peer(input: &[u8]) -> bool {
    let mut messages = Vec::new();
    for kind in [Kind::Message, Kind::MsgAppV2] {
        let (mut decoder, mut rest) = (Decoder::new(kind, 1, 2), input);
        while let Some(Ok(message)) = decoder.decode(&mut rest).now_or_never() {
            messages.push(message);
        }
    }
    step_in_every_role(&messages)
}

/// Messages of eight bytes each. Every input is well-formed, and most numbers are close to the
/// member's own, so this gets deeper into raft than [`peer`].
pub fn raft(input: &[u8]) -> bool {
    let number = |byte: u8| match byte {
        250.. => u64::MAX - u64::from(255 - byte),
        _ => u64::from(byte % 8),
    };
    let message = |&[kind, from, term, log_term, index, commit, shape, extra]: &[u8; 8]| {
        let [term, log_term, index, commit] = [term, log_term, index, commit].map(number);
        let entry = |at: u8| pb::Entry {
            term: number(extra),
            index: index.wrapping_add((at + shape / 224).into()),
            r#type: (shape / 100).into(),
            data: None,
        };
        let ids = |bits: u8| (0..4).filter(|id| bits >> id & 1 == 1).collect();
        let conf_state = pb::ConfState {
            voters: ids(extra),
            learners: ids(extra >> 4),
            ..Default::default()
        };
        pb::Message {
            r#type: (kind % 19).into(),
            to: 1,
            from: (from % 5).into(),
            term,
            log_term,
            index,
            commit,
            entries: (1..=shape % 4).map(entry).collect(),
            reject: shape & 4 != 0,
            reject_hint: number(extra),
            snapshot: pb::Snapshot {
                data: None,
                metadata: pb::SnapshotMetadata {
                    conf_state,
                    index,
                    term: log_term,
                },
            },
            ..Default::default()
        }
    };
    step_in_every_role(&Vec::from_iter(input.as_chunks().0.iter().map(message)))
}

fn step_in_every_role(messages: &[pb::Message]) -> bool {
    let mut stepped = false;
    for role in [StateRole::Follower, StateRole::Candidate, StateRole::Leader] {
        let mut node = member(role);
        for (at, message) in messages
            .iter()
            .cloned()
            .filter_map(convert::message_in)
            .enumerate()
        {
            // The driver stops the member on this: it has lost entries that it had acknowledged.
            let reveals_loss = message.msg_type == lib::MessageType::MsgHeartbeat
                && message.commit > node.raft.raft_log.last_index();
            if validate::admits(&node.raft, &message) && !reveals_loss {
                stepped |= node.step(message).is_ok();
            }
            // The disk lags behind.
            if at % 3 == 2 {
                persist(&mut node);
            }
        }
        persist(&mut node);
    }
    stepped
}

/// Member 1 of three in term 2, with a snapshot at index 2 and entries up to 4.
fn member(role: StateRole) -> RawNode<MemoryLog> {
    let voters = lib::ConfState {
        voters: vec![1, 2, 3],
        ..Default::default()
    };
    let state = lib::HardState {
        term: if role == StateRole::Follower { 2 } else { 1 },
        commit: 3,
        ..Default::default()
    };
    let entries = [3, 4].map(|index| lib::Entry {
        index,
        term: 1,
        ..Default::default()
    });
    let log = MemoryLog::recover((2, 1, voters), state, entries.into());
    let config = raft::Config {
        applied: 2,
        check_quorum: true,
        pre_vote: true,
        ..raft::Config::new(1)
    };
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let mut node = RawNode::new(&config, log, &logger).expect("a valid configuration");
    if role != StateRole::Follower {
        node.raft.become_candidate();
    }
    if role == StateRole::Leader {
        node.raft.become_leader();
    }
    persist(&mut node);
    node
}

fn persist(node: &mut RawNode<MemoryLog>) {
    while node.has_ready() {
        let ready = node.ready();
        if ready.snapshot().get_metadata().index != 0 {
            node.store().install(ready.snapshot());
        }
        node.store().append(ready.entries());
        node.advance(ready);
        node.advance_apply();
    }
}
