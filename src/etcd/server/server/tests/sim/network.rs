//! The network between members. It also checks raft's promises on every message.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use wire::{
    etcdserverpb as pb,
    raftpb::{Message, MessageType},
};

use super::cluster::{Member, machine_at, world};
use crate::server::{
    BoxFuture, EtcdError, Identity, Network, PeerClient, PeerMembers, PeerVersions, RaftInbox,
    Server, SnapshotSource, Transport,
};
use crate::testing::executor::{self, MS, Micros, Pid, chance, random, reached, sleep, trace};

#[derive(Default)]
pub(super) struct Links {
    /// Pairs of machines: the first can't reach the second.
    pub(super) cut: BTreeSet<(usize, usize)>,
    /// The chance of a loss, of a duplicate and of a long delay, each.
    pub(super) fault_percent: u64,
    /// When the newest delivered message on each link was sent.
    delivered: BTreeMap<(usize, usize), Micros>,
    /// By term.
    leaders: BTreeMap<u64, u64>,
    /// By voter and term.
    votes: BTreeMap<(u64, u64), u64>,
    /// By member: the highest term in which it has voted or acknowledged entries.
    terms: BTreeMap<u64, u64>,
    /// The term of each entry that a leader has sent as committed, by index.
    committed: BTreeMap<u64, u64>,
}

impl Links {
    fn check(&mut self, message: &Message) {
        use MessageType::*;
        let Message {
            from,
            to,
            term,
            index,
            log_term,
            commit,
            reject,
            ..
        } = *message;
        let kind = message.r#type();
        trace(format_args!(
            "{kind:?} to {to:x} term={term} index={index}/{log_term}+{} commit={commit} reject={reject}",
            message.entries.len()
        ));
        if matches!(kind, MsgApp | MsgHeartbeat) {
            match self.leaders.insert(term, from) {
                Some(leader) => assert!(leader == from, "raft: two leaders in term {term}"),
                None => reached("leader elected"),
            }
            let entries = message
                .entries
                .iter()
                .map(|entry| (entry.index, entry.term));
            for (index, term) in entries.chain([(index, log_term)]) {
                let same = index > commit || *self.committed.entry(index).or_insert(term) == term;
                assert!(same, "raft: committed entry {index} has changed");
            }
        }
        if kind == MsgAppResp && !reject && index > 0 {
            let from_leader = self.leaders.get(&term).is_none_or(|leader| *leader == to);
            assert!(
                from_leader,
                "raft: {from:x} followed {to:x}, which doesn't lead term {term}"
            );
        }
        if matches!(kind, MsgVote | MsgVoteResp) && !reject {
            let candidate = if kind == MsgVote { from } else { to };
            let first = *self.votes.entry((from, term)).or_insert(candidate);
            assert!(
                first == candidate,
                "raft: {from:x} voted twice in term {term}"
            );
        }
        if matches!(kind, MsgVote | MsgVoteResp | MsgAppResp) {
            let before = self.terms.insert(from, term).unwrap_or(0);
            assert!(
                before <= term,
                "raft: {from:x} went back from term {before} to {term}"
            );
        }
    }
}

fn strikes(fault: &'static str) -> bool {
    let strikes = chance(world(|world| world.links.fault_percent));
    if strikes {
        reached(fault);
    }
    strikes
}

/// How long a message will take; `None` if it won't arrive.
fn latency(from: usize, to: usize) -> Option<Micros> {
    if world(|world| world.links.cut.contains(&(from, to))) || strikes("message lost") {
        return None;
    }
    Some(random(
        500..if strikes("message delayed") {
            1500 * MS
        } else {
            1500
        },
    ))
}

fn machine_of(id: u64) -> Option<usize> {
    world(|world| world.machines.iter().position(|machine| machine.id == id))
}

fn inbox(at: usize) -> Option<(Pid, Arc<dyn RaftInbox>)> {
    world(|world| world.machines[at].inbox.clone())
}

fn member(at: usize) -> Option<Member> {
    world(|world| world.machines[at].member.clone())
}

/// A machine's connection to the network.
#[derive(Clone, Copy)]
pub(super) struct Port(pub(super) usize);

impl Port {
    fn post(self, message: Message) -> Option<()> {
        let to = machine_of(message.to)?;
        let (pid, inbox) = inbox(to)?;
        let (sent, latency) = (executor::now(), latency(self.0, to)?);
        executor::spawn(pid, async move {
            sleep(latency).await;
            if world(|world| world.links.delivered.insert((self.0, to), sent)) > Some(sent) {
                reached("message reordered");
            }
            // The real transport stops a member when a peer says that it was removed.
            if let Err(EtcdError::Removed) = inbox.process(message).await
                && let Some(sender) = member(self.0)
            {
                sender.server.fail(EtcdError::Removed);
            }
        });
        Some(())
    }

    async fn post_snapshot(self, message: Message, db: Box<dyn SnapshotSource>) -> Option<()> {
        let to = machine_of(message.to)?;
        sleep(random(MS..50 * MS)).await;
        let mut bytes = Vec::new();
        db.write_to(&mut bytes).unwrap();
        let ((pid, inbox), delay) = (inbox(to)?, latency(self.0, to)?);
        let received = executor::call(pid, async move {
            sleep(delay).await;
            let mut file = inbox
                .receive_snapshot(message.snapshot.metadata.index)
                .ok()?;
            file.write(&bytes).ok()?;
            file.finish().ok()?;
            sleep(executor::thread_delay()).await;
            inbox.process(message).await.ok()
        });
        received.await.ok()??;
        latency(to, self.0).map(drop)
    }

    fn ask<T: Send + 'static>(
        self,
        url: &str,
        work: impl AsyncFnOnce(Server) -> Result<T, EtcdError> + 'static,
    ) -> BoxFuture<'static, Result<T, EtcdError>> {
        let to = machine_at(url);
        let answer = member(to).zip(latency(self.0, to)).map(|(member, delay)| {
            executor::call(member.pid, async move {
                sleep(delay).await;
                work(member.server).await
            })
        });
        Box::pin(async move {
            let broken = || EtcdError::Peer("connection reset".into());
            let answer = answer.ok_or_else(broken)?.await.map_err(|_| broken())?;
            sleep(latency(to, self.0).ok_or_else(broken)?).await;
            answer
        })
    }
}

impl Network for Port {
    fn peer_client(&self) -> Arc<dyn PeerClient> {
        Arc::new(*self)
    }

    fn start(
        &self,
        identity: Identity,
        inbox: Arc<dyn RaftInbox>,
    ) -> Result<Arc<dyn Transport>, EtcdError> {
        world(|world| {
            world.machines[self.0].id = identity.member_id;
            world.machines[self.0].inbox = Some((executor::current(), inbox));
        });
        Ok(Arc::new(*self))
    }
}

impl Transport for Port {
    fn send(&self, messages: Vec<Message>) {
        for message in messages {
            world(|world| world.links.check(&message));
            // As in etcd, forwarded requests must not arrive twice. No transport repeats them.
            let forwarded = matches!(
                message.r#type(),
                MessageType::MsgProp | MessageType::MsgReadIndex
            );
            if !forwarded && strikes("message duplicated") {
                self.post(message.clone());
            }
            let to = message.to;
            if self.post(message).is_none()
                && chance(50)
                && let Some((_, own)) = inbox(self.0)
            {
                own.report_unreachable(to);
            }
        }
    }

    fn send_snapshot(&self, message: Message, db: Box<dyn SnapshotSource>) {
        let (port, to) = (*self, message.to);
        let Some((pid, own)) = inbox(self.0) else {
            return;
        };
        executor::spawn(pid, async move {
            let sent = port.post_snapshot(message, db).await.is_some();
            if !sent {
                reached("snapshot transfer failed");
            }
            own.report_snapshot(to, sent);
        });
    }

    fn add_peer(&self, _: u64, _: Vec<String>) {}
    fn add_remote(&self, _: u64, _: Vec<String>) {}
    fn remove_peer(&self, _: u64) {}
    fn remove_all_peers(&self) {}
    fn update_peer(&self, _: u64, _: Vec<String>) {}

    fn active_since(&self, id: u64) -> Option<Instant> {
        let to = machine_of(id)?;
        let cut = world(|world| world.links.cut.contains(&(self.0, to)));
        (!cut && inbox(to).is_some()).then(|| *executor::EPOCH)
    }

    fn stop(&self) {
        world(|world| world.machines[self.0].inbox = None);
    }
}

type Answer<'a, T> = BoxFuture<'a, Result<T, EtcdError>>;

impl PeerClient for Port {
    fn members(&self, url: String, _: Duration) -> Answer<'_, PeerMembers> {
        self.ask(&url, async |server| {
            Ok(PeerMembers {
                cluster_id: server.cluster_id(),
                members_json: server.members_json().into_bytes(),
            })
        })
    }

    fn version(&self, url: String, _: Duration) -> Answer<'_, PeerVersions> {
        self.ask(&url, async |server| {
            Ok(PeerVersions {
                server: etcd_version::version().into(),
                cluster: server.cluster_version().unwrap_or("not_decided".into()),
            })
        })
    }

    fn lease_renew(&self, url: String, id: i64, _: Duration) -> Answer<'_, i64> {
        self.ask(&url, async move |server| server.lease_renew_local(id).await)
    }

    fn lease_time_to_live(
        &self,
        _: String,
        _: pb::LeaseTimeToLiveRequest,
        _: Duration,
    ) -> Answer<'_, pb::LeaseTimeToLiveResponse> {
        unreachable!("no simulated client asks for a time to live")
    }

    fn promote(&self, url: String, id: u64, _: Duration) -> Answer<'_, Vec<u8>> {
        self.ask(&url, async move |server| {
            server.member_promote_local(id).await?;
            Ok(server.members_json().into_bytes())
        })
    }

    fn hash_kv(&self, _: String, _: i64, _: Duration) -> Answer<'_, Vec<u8>> {
        unreachable!("corruption checks are off")
    }
}
