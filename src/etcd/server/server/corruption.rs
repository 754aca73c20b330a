//! Corruption checks, which compare hashes with peers: before serving
//! (`--experimental-initial-corrupt-check`) and periodically on the leader
//! (`--experimental-corrupt-check-time`).
//!
//! The checks and messages follow etcd 3.5.16 (`server/etcdserver/corrupt.go`).

use serde::Deserialize;
use wire::etcdserverpb::{AlarmRequest, AlarmType, alarm_request::AlarmAction};

use super::{Caller, EtcdError, Server};
use crate::rt;

/// A peer's response. Go omits zero values.
#[derive(Default, Deserialize)]
#[serde(default)]
struct HashResponse {
    header: Header,
    hash: u32,
    compact_revision: i64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Header {
    revision: i64,
}

struct PeerHash {
    id: u64,
    endpoints: Vec<String>,
    revision: i64,
    hash: u32,
    compact_revision: i64,
}

/// The leader's hash and revisions at one point in time.
struct Keyspace {
    newest: i64,
    compact_revision: i64,
    hash: u32,
}

impl Keyspace {
    /// Whether the hash changed although nothing was written since `before`.
    fn contradicts(&self, before: &Self) -> bool {
        self.hash != before.hash
            && self.newest == before.newest
            && self.compact_revision == before.compact_revision
    }
}

/// What can be wrong with a follower; one can be wrong in several ways.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Finding {
    /// Its revision is ahead of the leader's.
    Revision,
    /// Its compaction is ahead of the leader's.
    CompactRevision,
    /// Its hash differs from the leader's.
    Hash,
}

/// The follower is queried between two samples of the leader, so it may be behind the second but
/// not ahead of it.
fn findings(before: &Keyspace, after: &Keyspace, peer: &PeerHash) -> Vec<Finding> {
    let comparable = peer.compact_revision == before.compact_revision;
    let all = [
        (peer.revision > after.newest, Finding::Revision),
        (
            peer.compact_revision > after.compact_revision,
            Finding::CompactRevision,
        ),
        (comparable && peer.hash != before.hash, Finding::Hash),
    ];
    let found = all.into_iter().filter(|(is, _)| *is);
    found.map(|(_, finding)| finding).collect()
}

impl Finding {
    fn log(self, before: &Keyspace, after: &Keyspace, peer: &PeerHash) {
        let id = format!("{:x}", peer.id);
        match self {
            Self::Revision => crate::warn!("etcdserver/corrupt.go:238",
                "revision from follower must be less than or equal to leader's",
                "leader-revision" => after.newest,
                "follower-revision" => peer.revision,
                "follower-peer-id" => id),
            Self::CompactRevision => crate::warn!("etcdserver/corrupt.go:249",
                "compact revision from follower must be less than or equal to leader's",
                "leader-compact-revision" => after.compact_revision,
                "follower-compact-revision" => peer.compact_revision,
                "follower-peer-id" => id),
            Self::Hash => crate::warn!("etcdserver/corrupt.go:260",
                "same compact revision then hashes must match",
                "leader-compact-revision" => after.compact_revision,
                "leader-hash" => before.hash,
                "follower-compact-revision" => peer.compact_revision,
                "follower-hash" => peer.hash,
                "follower-peer-id" => id),
        }
    }
}

impl Server {
    /// Refuses to start if this member's hash differs from a peer's. Peers that can't provide a
    /// hash are skipped, with one warning per URL. (etcd 3.5.16 has further warnings for each
    /// cause, but loses the cause before reaching them.)
    pub(crate) async fn check_initially(&self) -> Result<(), EtcdError> {
        let id = format!("{:x}", self.id());
        crate::info!("etcdserver/corrupt.go:96", "starting initial corruption check",
            "local-member-id" => id, "timeout" => format!("{}s", self.request_timeout().as_secs()));
        let own = self.keyspace().await?;
        let mut differs = false;
        for peer in self.peer_hashes(own.newest).await {
            if peer.hash == own.hash {
                continue;
            }
            let comparable = peer.compact_revision == own.compact_revision;
            let (caller, message) = if comparable {
                (
                    "etcdserver/corrupt.go:125",
                    "found different hash values from remote peer",
                )
            } else {
                (
                    "etcdserver/corrupt.go:128",
                    "found different compact revision values from remote peer",
                )
            };
            differs |= comparable;
            crate::warn!(caller, message,
                "local-member-id" => id,
                "local-member-revision" => own.newest,
                "local-member-compact-revision" => own.compact_revision,
                "local-member-hash" => own.hash,
                // etcd 3.5.16 logs an ID that its responses don't include.
                "remote-peer-id" => "0",
                "remote-peer-endpoints" => peer.endpoints,
                "remote-peer-revision" => peer.revision,
                "remote-peer-compact-revision" => peer.compact_revision,
                "remote-peer-hash" => peer.hash);
        }
        if differs {
            return Err(EtcdError::Start(format!(
                "{id} found data inconsistency with peers"
            )));
        }
        crate::info!("etcdserver/corrupt.go:177", "initial corruption checking passed; no corruption",
            "local-member-id" => id);
        Ok(())
    }

    /// On the leader, periodically compares hashes with peers and raises the CORRUPT alarm on a
    /// mismatch.
    pub(crate) async fn check_regularly(self) {
        let interval = self.0.config.corrupt_check_time;
        if interval.is_zero() {
            return;
        }
        crate::info!("etcdserver/server.go:2608", "enabled corruption checking",
            "local-member-id" => format!("{:x}", self.id()),
            "interval" => format!("{}s", interval.as_secs()));
        loop {
            rt::sleep(interval).await;
            if !self.is_leader() {
                continue;
            }
            match self.find_corruption().await {
                Ok(false) => {}
                // Whose data is wrong is not known, so the alarm names no member.
                Ok(true) => self.raise_corrupt().await,
                Err(error) => crate::warn!("etcdserver/server.go:2623", "failed to check hash KV",
                    "error" => error.to_string()),
            }
        }
    }

    /// On the leader, compares the hashes that members computed while compacting, newest first,
    /// until all members can answer for one (`--experimental-compact-hash-check-enabled`).
    pub(crate) async fn check_compactions(self) {
        if !self.0.config.compact_hash_check {
            return;
        }
        let mut verified_revision = 0;
        loop {
            crate::rt::sleep(self.0.config.compact_hash_check_time).await;
            if self.is_leader() {
                self.check_new_compactions(&mut verified_revision).await;
            }
        }
    }

    async fn check_new_compactions(&self, verified_revision: &mut i64) {
        crate::info!("etcdserver/corrupt.go:276", "starting compact hash check",
            "local-member-id" => format!("{:x}", self.id()),
            "timeout" => go::duration(self.request_timeout()));
        let mut hashes = self.0.store.compaction_hashes();
        hashes.retain(|own| own.revision > *verified_revision);
        let peer_count = self.membership().members.len().saturating_sub(1);
        for (at, own) in hashes.iter().rev().enumerate().filter(|_| peer_count > 0) {
            let mut peers = self.peer_hashes(own.revision).await;
            peers.retain(|peer| peer.compact_revision == own.compact_revision);
            for peer in &peers {
                if peer.hash != own.hash {
                    crate::error!("etcdserver/corrupt.go:300", "failed compaction hash check",
                        "revision" => own.revision,
                        "leader-compact-revision" => own.compact_revision,
                        "leader-hash" => own.hash,
                        "follower-compact-revision" => peer.compact_revision,
                        "follower-hash" => peer.hash,
                        "follower-peer-id" => format!("{:x}", peer.id));
                    return self.raise_corrupt().await;
                }
                crate::info!("etcdserver/corrupt.go:311", "successfully checked hash on follower",
                    "revision" => own.revision, "peer-id" => format!("{:x}", peer.id));
            }
            if peers.len() == peer_count {
                crate::info!("etcdserver/corrupt.go:317", "successfully checked hash on whole cluster",
                    "number-of-peers-checked" => peer_count, "revision" => own.revision);
                crate::info!("etcdserver/corrupt.go:326", "finished compaction hash check",
                    "number-of-hashes-checked" => at + 1);
                *verified_revision = own.revision;
                return;
            }
            crate::warn!("etcdserver/corrupt.go:329",
                "skipped revision in compaction hash check; was not able to check all peers",
                "number-of-peers-checked" => peers.len(),
                "number-of-peers" => peer_count, "revision" => own.revision);
        }
        crate::info!("etcdserver/corrupt.go:335", "finished compaction hash check",
            "number-of-hashes-checked" => hashes.len());
    }

    async fn find_corruption(&self) -> Result<bool, EtcdError> {
        let before = self.keyspace().await?;
        let peers = self.peer_hashes(before.newest).await;
        self.linearizable_read_notify().await?;
        let after = self.keyspace().await?;
        let mut found = after.contradicts(&before);
        if found {
            crate::warn!("etcdserver/corrupt.go:217", "found hash mismatch",
                "revision-1" => before.newest,
                "compact-revision-1" => before.compact_revision,
                "hash-1" => before.hash,
                "revision-2" => after.newest,
                "compact-revision-2" => after.compact_revision,
                "hash-2" => after.hash);
        }
        for peer in &peers {
            for finding in findings(&before, &after, peer) {
                finding.log(&before, &after, peer);
                found = true;
            }
        }
        crate::info!("etcdserver/corrupt.go:271", "finished peer corruption check",
            "number-of-peers-checked" => peers.len());
        Ok(found)
    }

    async fn keyspace(&self) -> Result<Keyspace, EtcdError> {
        let (hashed, newest) = self.blocking(|store| store.hash_kv(0)).await?;
        Ok(Keyspace {
            newest,
            compact_revision: hashed.compact_revision,
            hash: hashed.hash,
        })
    }

    async fn raise_corrupt(&self) {
        let alarm = AlarmRequest {
            member_id: 0,
            action: AlarmAction::Activate.into(),
            alarm: AlarmType::Corrupt.into(),
        };
        // The next check raises it again if this fails.
        let _ = self.alarm(&Caller::nobody(), alarm).await;
    }

    async fn peer_hashes(&self, revision: i64) -> Vec<PeerHash> {
        let members = self.membership();
        let mut found = Vec::new();
        for member in members
            .members
            .values()
            .filter(|member| member.id != self.id())
        {
            for url in &member.peer_urls {
                let asked = self
                    .0
                    .peers
                    .hash_kv(url.clone(), revision, self.request_timeout());
                let read = asked.await.and_then(|json| {
                    serde_json::from_slice::<HashResponse>(&json)
                        .map_err(|error| EtcdError::Peer(error.to_string()))
                });
                match read {
                    Ok(answer) => {
                        found.push(PeerHash {
                            id: member.id,
                            endpoints: member.peer_urls.clone(),
                            revision: answer.header.revision,
                            hash: answer.hash,
                            compact_revision: answer.compact_revision,
                        });
                        break;
                    }
                    Err(error) => {
                        crate::warn!("etcdserver/corrupt.go:415", "failed hash kv request",
                        "local-member-id" => format!("{:x}", self.id()),
                        "requested-revision" => revision,
                        "remote-peer-endpoint" => url,
                        "error" => error.to_string())
                    }
                }
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keyspace(newest: i64, compact_revision: i64, hash: u32) -> Keyspace {
        Keyspace {
            newest,
            compact_revision,
            hash,
        }
    }

    #[test]
    fn hashes_must_match_only_without_writes() {
        let before = keyspace(9, 3, 70);
        for (after, contradicts) in [
            (keyspace(9, 3, 70), false),
            (keyspace(9, 3, 71), true),
            (keyspace(10, 3, 71), false),
            (keyspace(9, 4, 71), false),
        ] {
            assert_eq!(after.contradicts(&before), contradicts);
        }
    }

    #[test]
    fn followers_may_be_behind_and_not_ahead() {
        use Finding::{CompactRevision, Hash, Revision};
        let (before, after) = (keyspace(9, 3, 70), keyspace(12, 5, 71));
        for (revision, compact_revision, hash, expected) in [
            (12, 3, 70, vec![]),
            (8, 1, 7, vec![]),
            // It has compacted since; nothing can be said of its hash.
            (12, 5, 99, vec![]),
            (12, 3, 71, vec![Hash]),
            (13, 3, 70, vec![Revision]),
            (12, 6, 70, vec![CompactRevision]),
            (13, 6, 70, vec![Revision, CompactRevision]),
            (13, 3, 7, vec![Revision, Hash]),
        ] {
            let peer = PeerHash {
                id: 1,
                endpoints: Vec::new(),
                revision,
                hash,
                compact_revision,
            };
            let found = findings(&before, &after, &peer);
            assert_eq!(found, expected, "{revision} {compact_revision} {hash}");
        }
    }
}
