//! The raft loop: awaits an event, then decides synchronously.
//!
//! New entries go to the disk thread, committed entries to the apply task, and messages to the
//! transport. A leader sends appends in parallel with its own disk write (raft thesis, 10.2.1); a
//! follower only responds once the data is durable.

mod elections;
mod proposals;
mod retention;
mod status;

use std::{collections::VecDeque, sync::atomic::Ordering, time::Duration};

use prost::Message as _;
use raft::{RawNode, SnapshotStatus, StateRole, eraftpb as lib};
use tokio::sync::mpsc;
use wire::raftpb as pb;

use super::{
    convert,
    disk::{Job, Write},
    events::{ApplyJob, Done, Event, OutputChannels, RaftStatus},
    memory::MemoryLog,
};
use crate::rt;
use crate::{error::EtcdError, progress::Outcome};

/// Maximum size of a batch of proposals, in bytes.
const MAX_PROPOSED: usize = 1 << 20;
/// The placeholder ID of a proposal forwarded by another member.
const FORWARDED: u64 = 0;
/// Maximum number of events to handle before processing raft's output.
const MAX_EVENTS: usize = 256;

/// A pending disk write, and the work that must wait for it.
struct InFlight {
    number: u64,
    messages: Vec<lib::Message>,
    snapshot: Option<pb::Snapshot>,
}

pub(crate) struct Driver {
    node: RawNode<MemoryLog>,
    log: MemoryLog,
    outlets: OutputChannels,
    in_flight: VecDeque<InFlight>,
    /// Proposals waiting for a leader, with their request IDs.
    waiting: VecDeque<(u64, lib::Entry)>,
    lead: u64,
    election_jitter_ticks: usize,
    /// For how much longer this member keeps other members' proposals for its successor.
    handover_ticks: usize,
    /// Entries up to here were committed before the start. A sole voter that has
    /// applied them needs no election timeout.
    campaign_after: Option<u64>,
    /// The commit index at startup.
    initial_commit: u64,
    /// The last entry that this member logged as committed while it was the only voter.
    sole_commit: u64,
    catchup_entries: u64,
    /// Index of a saved snapshot that the log may be compacted for.
    compactable: u64,
    /// A fatal error detected while handling a message.
    broken: Option<EtcdError>,
}

impl Driver {
    pub(crate) fn new(
        node: RawNode<MemoryLog>,
        log: MemoryLog,
        outlets: OutputChannels,
        catchup_entries: u64,
    ) -> Self {
        let initial_commit = node.raft.raft_log.committed;
        Self {
            node,
            log,
            outlets,
            in_flight: VecDeque::new(),
            waiting: VecDeque::new(),
            lead: 0,
            election_jitter_ticks: 0,
            handover_ticks: 0,
            campaign_after: Some(initial_commit),
            initial_commit,
            sole_commit: 0,
            catchup_entries,
            compactable: 0,
            broken: None,
        }
    }

    /// Runs until it is cancelled or fails with a fatal error.
    pub(crate) async fn run(
        mut self,
        mut events: mpsc::Receiver<Event>,
        mut done: mpsc::UnboundedReceiver<Done>,
        heartbeat: Duration,
    ) -> Result<(), EtcdError> {
        let mut due = rt::now();
        let mut ticker = std::pin::pin!(rt::sleep_until(due));
        self.advance()?;
        loop {
            tokio::select! {
                biased;
                Some(first) = done.recv() => {
                    self.finished(first)?;
                    while let Ok(next) = done.try_recv() {
                        self.finished(next)?;
                    }
                }
                () = &mut ticker, if self.needs_ticks() => {
                    // Missed ticks are skipped.
                    due = (due + heartbeat).max(rt::now() + heartbeat / 2);
                    due = rt::align(due, heartbeat);
                    ticker.set(rt::sleep_until(due));
                    self.tick();
                }
                Some(first) = events.recv() => {
                    if matches!(first, Event::Propose { .. }) {
                        // Let the other requests that have arrived join this batch.
                        rt::yield_now().await;
                    }
                    let mut batch = Vec::new();
                    self.handle(first, &mut batch);
                    for _ in 0..MAX_EVENTS {
                        let Ok(next) = events.try_recv() else { break };
                        self.handle(next, &mut batch);
                    }
                    self.propose(batch);
                }
            }
            self.advance()?;
        }
    }

    /// A leader without peers has no heartbeats to send and no quorum to lose.
    fn needs_ticks(&self) -> bool {
        !self.is_sole_leader()
            || self.node.raft.prs().iter().len() > 1
            || !self.waiting.is_empty()
            || self.handover_ticks > 0
    }

    fn tick(&mut self) {
        if self.may_campaign() || self.node.raft.state == StateRole::Leader {
            self.randomize_election_timeout();
            self.node.tick();
        }
        self.handover_ticks = self.handover_ticks.saturating_sub(1);
        self.retry();
    }

    fn handle(&mut self, event: Event, batch: &mut Vec<(u64, lib::Entry)>) {
        match event {
            Event::Propose { id, data } => {
                let entry = lib::Entry {
                    data,
                    ..Default::default()
                };
                self.gather(id, entry, batch);
            }
            Event::ProposeAsLeader { id, data, term } => {
                let leads =
                    self.node.raft.state == StateRole::Leader && self.node.raft.term == term;
                if !leads || self.node.propose(Vec::new(), data.into()).is_err() {
                    self.outlets
                        .waiters
                        .notify(id, Outcome::Dropped(EtcdError::NotLeader));
                }
            }
            Event::ProposeChange { id, change } => {
                let entry = convert::change_proposal(change.encode_to_vec().into());
                self.gather(id, entry, batch);
            }
            Event::Step(message) => self.step(*message),
            Event::ReadIndex { .. } if self.is_removed_leader() => {}
            Event::ReadIndex { context } => {
                self.node.read_index(context.to_be_bytes().to_vec());
            }
            Event::TransferLeader { target } => {
                self.handover_ticks = 2 * self.node.raft.election_timeout();
                self.node.transfer_leader(target);
            }
            Event::ReportUnreachable { id } => self.node.report_unreachable(id),
            Event::ReportSnapshot { id, ok } => {
                let status = if ok {
                    SnapshotStatus::Finish
                } else {
                    SnapshotStatus::Failure
                };
                self.node.report_snapshot(id, status);
            }
            Event::Ticks(count) => (0..count).for_each(|_| self.tick()),
            // The caller may be gone.
            Event::Status { reply } => drop(reply.send(self.status())),
        }
    }

    fn step(&mut self, message: pb::Message) {
        let from = message.from;
        let Some(message) = convert::message_in(message) else {
            return;
        };
        if !super::validate::admits(&self.node.raft, &message) {
            crate::debug!("raft/node.go:356", "dropped an invalid raft message",
                "from" => format!("{from:x}"));
            return;
        }
        if message.msg_type == lib::MessageType::MsgPropose && self.keeps_forwarded() {
            let entries = message.entries.into_iter();
            return self.propose(entries.map(|entry| (FORWARDED, entry)).collect());
        }
        if self.must_ignore(message.msg_type) {
            return;
        }
        // Raft would panic at a heartbeat that commits entries which this member doesn't have.
        let (last, raft) = (self.node.raft.raft_log.last_index(), &self.node.raft);
        if message.msg_type == lib::MessageType::MsgHeartbeat
            && message.term >= raft.term
            && message.commit > last
        {
            // A log can only be lost while its member is down, and that shows before its next commit.
            if raft.raft_log.committed == self.initial_commit {
                self.broken = Some(EtcdError::log_lost(message.commit, last));
            } else {
                crate::warn!("raft/node.go:356", "dropped a heartbeat that commits unknown entries",
                    "from" => format!("{from:x}"), "commit" => message.commit, "last-index" => last);
            }
            return;
        }
        #[cfg(test)]
        if crate::testing::Bug::SkipTermCheck.is_planted()
            && message.msg_type == lib::MessageType::MsgAppend
        {
            let term = message.term.max(raft.term);
            return drop(self.node.step(lib::Message { term, ..message }));
        }
        let is_reply = message.msg_type == lib::MessageType::MsgAppendResponse;
        // A message that raft has no use for, such as a reply from a removed member.
        if let Err(error) = self.node.step(message) {
            crate::debug!("raft/node.go:356", "dropped a raft message",
                "from" => format!("{from:x}"), "error" => error.to_string());
        }
        if is_reply && let Some(progress) = self.node.raft.mut_prs().get_mut(from) {
            // raft-rs #557: a late rejection may set the next index back below what the
            // follower is known to have.
            progress.next_idx = progress.next_idx.max(progress.matched + 1);
        }
    }

    fn finished(&mut self, done: Done) -> Result<(), EtcdError> {
        match done {
            Done::Persisted(number) => self.persisted(number),
            Done::Applied(index) => {
                self.node.advance_apply_to(index);
                self.retry();
            }
            Done::Change {
                index,
                change,
                reply,
            } => {
                // The apply task waits for the response.
                let _ = reply.send(self.apply_change(index, &change));
            }
            Done::SnapshotSaved(metadata) => {
                let conf_state = convert::conf_state_in(metadata.conf_state);
                self.log
                    .note_snapshot(metadata.index, metadata.term, conf_state);
                self.compactable = self.compactable.max(metadata.index);
                crate::info!("etcdserver/server.go:2500", "saved snapshot", "snapshot-index" => metadata.index);
            }
            Done::Failed(why) => return Err(EtcdError::Storage(why)),
        }
        self.compact();
        Ok(())
    }

    fn apply_change(
        &mut self,
        index: u64,
        change: &pb::ConfChange,
    ) -> Result<pb::ConfState, String> {
        #[cfg(test)]
        if crate::testing::Bug::SkipConfChange.is_planted()
            && change.r#type() == pb::ConfChangeType::ConfChangeRemoveNode
        {
            return Ok(convert::conf_state_out(
                self.node.raft.prs().conf().to_conf_state(),
            ));
        }
        // Raft may be ahead of the apply task, with a snapshot that includes this change and later ones.
        let superseded = index < self.node.raft.raft_log.first_index();
        let state = match convert::conf_change_in(change).filter(|_| !superseded) {
            Some(change) => self
                .node
                .apply_conf_change(&change)
                .map_err(|error| error.to_string())?,
            None => self.node.raft.prs().conf().to_conf_state(),
        };
        self.publish_commit();
        Ok(convert::conf_state_out(state))
    }

    fn persisted(&mut self, number: u64) {
        while self
            .in_flight
            .front()
            .is_some_and(|write| write.number <= number)
        {
            let Some(write) = self.in_flight.pop_front() else {
                break;
            };
            if let Some(snapshot) = write.snapshot {
                self.to_apply(ApplyJob::Install(snapshot));
            }
            self.send(write.messages);
        }
        if !self.is_removed_leader() {
            self.node.on_persist_ready(number);
        }
    }

    /// Processes raft's `Ready` state.
    fn advance(&mut self) -> Result<(), EtcdError> {
        if let Some(error) = self.broken.take() {
            return Err(error);
        }
        self.maybe_campaign();
        while self.node.has_ready() {
            self.step_ready();
            self.maybe_campaign();
        }
        Ok(())
    }

    fn step_ready(&mut self) {
        let mut ready = self.node.ready();
        // Publish the commit index before telling peers. A peer that has applied an entry and then
        // queries this member must find it waiting for that entry, even if our disk is slower.
        self.publish_commit();
        let new_state = ready.ss().map(|state| (state.leader_id, state.raft_state));
        if let Some((lead, role)) = new_state {
            self.new_state(lead, role == StateRole::Leader);
        }
        for read in ready.take_read_states() {
            if let Ok(context) = <[u8; 8]>::try_from(&read.request_ctx[..]) {
                // Nobody reads any more if the receiver is gone.
                let _ = self
                    .outlets
                    .reads
                    .send((u64::from_be_bytes(context), read.index));
            }
        }
        let messages = ready.take_messages();
        self.send(messages);

        let snapshot =
            (ready.snapshot().get_metadata().index != 0).then(|| ready.snapshot().clone());
        if let Some(snapshot) = &snapshot {
            self.log.install(snapshot);
        }
        let committed = ready.take_committed_entries();
        let entries = ready.take_entries();
        self.log.append(&entries);
        let write = Write {
            number: ready.number(),
            hard_state: self.hard_state_to_log(ready.hs().is_some(), &entries),
            entries,
            snapshot: snapshot.map(convert::snapshot_out),
        };
        let messages = ready.take_persisted_messages();
        let must_sync = ready.must_sync();
        self.node.advance_append_async(ready);
        self.write(write, must_sync, messages);
        if !committed.is_empty() {
            self.to_apply(ApplyJob::Entries(committed));
        }
        // Only now may raft be given something new.
        if new_state.is_some_and(|(lead, _)| lead != 0) {
            self.retry();
        }
    }

    /// The only voter commits an entry by syncing it, so it logs the commit index in the same write,
    /// as upstream does. Otherwise, after a crash, a backup or `--force-new-cluster` would drop the
    /// last acknowledged entries as uncommitted.
    fn hard_state_to_log(
        &mut self,
        has_changed: bool,
        entries: &[lib::Entry],
    ) -> Option<pb::HardState> {
        let raft = &self.node.raft;
        match entries.last() {
            Some(last) if self.is_sole_leader() && !raft.has_pending_conf() => {
                self.sole_commit = last.index;
            }
            _ if has_changed => {}
            _ => return None,
        }
        let mut state = convert::hard_state_out(&raft.hard_state());
        state.commit = state.commit.max(self.sole_commit);
        Some(state)
    }

    fn is_sole_leader(&self) -> bool {
        let raft = &self.node.raft;
        raft.state == StateRole::Leader && raft.prs().is_singleton() && raft.promotable()
    }

    fn write(&mut self, write: Write, must_sync: bool, messages: Vec<lib::Message>) {
        let number = write.number;
        if !must_sync && self.in_flight.is_empty() {
            if write.hard_state.is_some() {
                *self.outlets.deferred.lock() = write.hard_state;
            }
            self.send(messages);
            if !self.is_removed_leader() {
                self.node.on_persist_ready(number);
            }
            return;
        }
        self.in_flight.push_back(InFlight {
            number,
            messages,
            snapshot: write.snapshot.clone(),
        });
        // If the thread has exited, it has reported why, and this loop will stop too.
        let _ = self.outlets.disk.send(Job::Write(write));
    }

    fn new_state(&mut self, lead: u64, leads: bool) {
        let progress = &self.outlets.progress;
        let term = if leads { self.node.raft.term } else { 0 };
        progress.leader_term.store(term, Ordering::Release);
        if !leads {
            self.outlets.store.lease_demote();
        }
        if lead != 0 && lead != self.lead {
            progress
                .elected
                .store(self.outlets.clock.monotonic(), Ordering::Relaxed);
            progress.leaders.send_modify(|count| *count += 1);
        }
        if leads {
            self.outlets.stats.leads();
        }
        self.lead = lead;
        progress
            .lead
            .send_if_modified(|known| std::mem::replace(known, lead) != lead);
    }

    fn publish_commit(&self) {
        let (raft, progress) = (&self.node.raft, &self.outlets.progress);
        progress
            .committed
            .fetch_max(raft.raft_log.committed, Ordering::AcqRel);
        let sole_leader = self.is_sole_leader() && raft.commit_to_current_term();
        progress.sole_leader.store(sole_leader, Ordering::Release);
    }

    fn to_apply(&self, job: ApplyJob) {
        // If the apply task has exited, it has reported why, and this loop will stop too.
        let _ = self.outlets.apply.send(job);
    }

    /// Hands messages to the transport; snapshots are made by the apply task.
    fn send(&self, messages: Vec<lib::Message>) {
        if messages.is_empty() {
            return;
        }
        let members = self.outlets.store.membership();
        let mut out = Vec::with_capacity(messages.len());
        for message in messages {
            if members.removed.contains(&message.to) {
                continue;
            }
            let message = convert::message_out(message);
            if message.r#type() == pb::MessageType::MsgSnap {
                self.to_apply(ApplyJob::SendSnapshot(message));
            } else {
                if message.r#type() == pb::MessageType::MsgApp {
                    self.outlets.stats.sent_append(message.encoded_len());
                }
                out.push(message);
            }
        }
        if !out.is_empty() {
            self.outlets.transport.send(out);
        }
    }
}
