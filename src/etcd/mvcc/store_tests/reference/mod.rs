//! Differential tests against etcd 3.5.16: the same requests must produce the same responses,
//! events, hashes and file.

mod member;
mod rng;
mod watches;

use std::path::Path;
use std::process::Command;

use testkit::Transcript;
use wire::raftpb::{ConfChange, ConfChangeType, ConfState};

use super::*;
use crate::Member;
use member::{Clients, Reference, binary, free_url};
use rng::{Rng, random_put, random_txn};

/// Checks our answer against the reference's, if it runs, and returns the encoded answer.
/// `clear` removes what differs between clusters.
fn outcome<T: PartialEq + std::fmt::Debug + prost::Message>(
    mine: Result<T>,
    theirs: Option<std::result::Result<tonic::Response<T>, tonic::Status>>,
    clear: impl Fn(&mut T),
    what: &str,
) -> Vec<u8> {
    let cleared = |mut answer| {
        clear(&mut answer);
        answer
    };
    let mine = mine
        .map(cleared)
        .map_err(|error| format!("{} {error}", error.code()));
    if let Some(theirs) = theirs {
        let theirs = theirs
            .map(|answer| cleared(answer.into_inner()))
            .map_err(|error| format!("{} {}", error.code() as i32, error.message()));
        assert_eq!(mine, theirs, "{what}");
    }
    mine.map_or_else(String::into_bytes, |answer| answer.encode_to_vec())
}

/// Starts the reference and connects to it, in live mode only.
async fn start_if_live() -> (Option<Reference>, Option<Clients>) {
    if !testkit::is_live() {
        return (None, None);
    }
    let mut reference = Reference::start();
    let clients = reference.connect().await;
    (Some(reference), Some(clients))
}

/// Compares answers with their recording. In live mode, the caller has already checked each
/// of them against the reference, so they are the reference's answers too.
fn check_recording(name: &str, answers: &Transcript) {
    testkit::check(name, Some(answers.clone()), answers);
}

/// The reference's answer to a request, if it runs.
macro_rules! ask {
    ($clients:ident.$client:ident.$call:ident, $request:expr) => {
        match $clients {
            Some(clients) => Some(clients.$client.$call($request.clone()).await),
            None => None,
        }
    };
}

fn only_revision(header: &mut Option<pb::ResponseHeader>) {
    *header = header.as_ref().map(|header| pb::ResponseHeader {
        revision: header.revision,
        ..Default::default()
    });
}

macro_rules! compare {
    (
        $bench:expr, $kind:ident, $field:ident, $request:expr,
        $clients:ident.$client:ident.$call:ident
    ) => {{
        let request = $request;
        let what = format!("{request:?}");
        let theirs = ask!($clients.$client.$call, request);
        let mine = $bench.apply(pb::InternalRaftRequest {
            $field: Some(request),
            ..Default::default()
        });
        let mine = mine.map(|answer| match answer {
            Response::$kind(answer) => answer,
            other => panic!("{what}: {other:?}"),
        });
        outcome(mine, theirs, |a| only_revision(&mut a.header), &what)
    }};
}

/// Nested answers hold headers, too.
fn clear_txn(txn: &mut pb::TxnResponse) {
    only_revision(&mut txn.header);
}

async fn random_txn_step(rng: &mut Rng, bench: &Fixture, clients: Option<&mut Clients>) -> Vec<u8> {
    let txn = random_txn(rng, 2);
    let what = format!("{txn:?}");
    let theirs = ask!(clients.kv.txn, txn);
    if let Err(refused) = crate::check_txn_request(&txn, 128) {
        return outcome(Err(refused), theirs, clear_txn, &what);
    }
    let mine = match crate::is_read_only(&txn) {
        true => bench.store.read_txn(&crate::AuthInfo::default(), &txn),
        false => bench.txn(txn),
    };
    outcome(mine, theirs, clear_txn, &what)
}

async fn random_step(rng: &mut Rng, bench: &Fixture, clients: Option<&mut Clients>) -> Vec<u8> {
    match rng.roll(20) {
        0..=7 => {
            let request = random_put(rng);
            compare!(bench, Put, put, request, clients.kv.put)
        }
        8..=10 => {
            let request = pb::DeleteRangeRequest {
                prev_kv: rng.roll(2) == 0,
                ..delete(&rng.key(), if rng.roll(2) == 0 { "" } else { "k99" })
            };
            compare!(
                bench,
                DeleteRange,
                delete_range,
                request,
                clients.kv.delete_range
            )
        }
        11..=15 => random_txn_step(rng, bench, clients).await,
        16 => {
            let request = pb::LeaseGrantRequest {
                ttl: 500,
                id: 1 + rng.roll(5) as i64,
            };
            compare!(
                bench,
                LeaseGrant,
                lease_grant,
                request,
                clients.lease.lease_grant
            )
        }
        17 => {
            let request = pb::LeaseRevokeRequest {
                id: 1 + rng.roll(5) as i64,
            };
            compare!(
                bench,
                LeaseRevoke,
                lease_revoke,
                request,
                clients.lease.lease_revoke
            )
        }
        18 => {
            let revision = bench.store.revision() + 1 - rng.roll(40) as i64;
            let request = pb::CompactionRequest {
                revision,
                physical: true,
            };
            let answer = compare!(bench, Compaction, compaction, request, clients.kv.compact);
            while bench.store.compact_step().unwrap() {}
            answer
        }
        _ => {
            let revision = bench.store.revision() + 1 - rng.roll(30) as i64;
            let request = pb::RangeRequest {
                revision,
                limit: rng.roll(5) as i64,
                sort_order: rng.roll(3) as i32,
                sort_target: rng.roll(5) as i32,
                keys_only: rng.roll(4) == 0,
                count_only: rng.roll(6) == 0,
                max_create_revision: (rng.roll(2) * 30) as i64,
                min_mod_revision: (rng.roll(2) * 20) as i64,
                ..range(&rng.key(), "\0")
            };
            let what = format!("{request:?}");
            let theirs = ask!(clients.kv.range, request);
            let mine = bench.store.range(&crate::AuthInfo::default(), &request);
            // Equal values may come in any order; only one order of keys is defined.
            let clear = |a: &mut pb::RangeResponse| {
                only_revision(&mut a.header);
                if a.more {
                    a.kvs.clear();
                }
                a.kvs.sort_by(|a, b| a.key.cmp(&b.key));
            };
            outcome(mine, theirs, clear, &what)
        }
    }
}

async fn compare_hashes(
    bench: &Fixture,
    clients: &mut Option<Clients>,
    rng: &mut Rng,
    seen: &mut Transcript,
) {
    let newest = bench.store.revision();
    let oldest = bench.store.compact_revision().max(1);
    for revision in [
        0,
        oldest,
        oldest + rng.roll((newest - oldest + 1) as u64) as i64,
    ] {
        let (mine, _) = bench.store.hash_kv(revision).unwrap();
        let (hash, compacted) = (mine.hash, mine.compact_revision);
        if let Some(clients) = clients {
            assert_eq!(
                (hash, compacted),
                clients.hash_kv(revision).await,
                "at {revision}"
            );
        }
        seen.add(
            format!("hash at revision {revision}"),
            format!("{hash}, compacted at {compacted}"),
        );
    }
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap()
}

#[test]
fn the_same_requests_give_the_same_answers_and_hashes() {
    for seed in [20_260_115, 4, 5] {
        same_answers(seed);
    }
}

fn same_answers(seed: u64) {
    runtime().block_on(async {
        let (_reference, mut clients) = start_if_live().await;
        let bench = Fixture::new();
        let mut rng = Rng(seed);
        let (mut seen, mut answers) = (Transcript::default(), Vec::new());
        for n in 0..1000 {
            answers.extend(random_step(&mut rng, &bench, clients.as_mut()).await);
            if n % 200 == 199 {
                bench.store.commit().unwrap();
            }
            if n % 50 == 0 || n == 999 {
                seen.add(
                    format!("answers up to request {n}"),
                    testkit::digest(&answers),
                );
                answers.clear();
                compare_hashes(&bench, &mut clients, &mut rng, &mut seen).await;
            }
        }
        // The hash that a compaction leaves is not stored; a restart forgets it.
        let (mine, _) = bench.reopen().store.hash_kv(0).unwrap();
        if let Some(clients) = &mut clients {
            assert_eq!(mine.hash, clients.hash_kv(0).await.0);
        }
        seen.add("hash at the end", mine.hash);
        check_recording(&format!("etcd/random-requests-{seed}"), &seen);
    });
}

/// What `etcdutl snapshot status` says of a file: hash, revision, keys, size.
fn snapshot_status(path: &Path) -> String {
    let output = Command::new(binary("etcdutl"))
        .args(["snapshot", "status", "-w", "json"])
        .arg(path)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "needs upstream etcd: the database depends on its ports"]
fn a_database_of_the_reference_opens_here_and_stays_as_it_is() {
    let mut reference = Reference::start();
    let (hash, kvs) = runtime().block_on(async {
        let mut clients = reference.connect().await;
        let bench = Fixture::new();
        let mut rng = Rng(7);
        for _ in 0..300 {
            random_step(&mut rng, &bench, Some(&mut clients)).await;
        }
        let everything = clients.kv.range(range("\0", "\0")).await.unwrap();
        (clients.hash_kv(0).await, everything.into_inner().kvs)
    });
    let path = reference.stop();
    let status = snapshot_status(&path);
    let store = Store::open(open_db(&path), Config::default()).unwrap();
    let (mine, _) = store.hash_kv(0).unwrap();
    assert_eq!((mine.hash, mine.compact_revision), hash);
    assert_eq!(
        store
            .range(&crate::AuthInfo::default(), &range("\0", "\0"))
            .unwrap()
            .kvs,
        kvs
    );
    let whole = crate::hash_db(&store.snapshot().unwrap(), false).unwrap();
    assert!(status.contains(&format!("\"hash\":{whole},")), "{status}");
    let revision = store.revision();
    assert!(
        status.contains(&format!("\"revision\":{revision},")),
        "{status}"
    );
    assert!(!store.leases().is_empty());
    let membership = store.membership();
    let id = crate::member_id(std::slice::from_ref(&reference.peer), "etcd-cluster", None);
    assert_eq!(membership.members[&id].peer_urls, [reference.peer.clone()]);
    assert_eq!(membership.version.as_deref(), Some("3.5.0"));
    assert_eq!(store.conf_state().unwrap().voters, [id]);
    assert!(store.consistent_index() > 150);
}

/// The log of a new member until it serves, as the reference writes it.
fn bootstrap(bench: &Fixture, peer: &str, client: &str) {
    let member = Member {
        id: crate::member_id(&[peer.to_owned()], "etcd-cluster", None),
        peer_urls: vec![peer.to_owned()],
        name: "default".into(),
        ..Member::default()
    };
    let change = ConfChange {
        r#type: ConfChangeType::ConfChangeAddNode.into(),
        node_id: member.id,
        context: Some(crate::member_to_json(&member).into()),
        id: 0,
    };
    let state = ConfState {
        voters: vec![member.id],
        ..Default::default()
    };
    let index = || bench.index.fetch_add(1, Ordering::Relaxed);
    bench
        .store
        .apply_conf_change(index(), 1, &change, &state)
        .unwrap();
    bench.store.advance(index(), 2);
    let set = wire::membershippb::ClusterMemberAttrSetRequest {
        member_id: member.id,
        member_attributes: Some(wire::membershippb::Attributes {
            name: "default".into(),
            client_urls: vec![client.to_owned()],
        }),
    };
    bench
        .apply(pb::InternalRaftRequest {
            cluster_member_attr_set: Some(set),
            ..Default::default()
        })
        .unwrap();
    let set = wire::membershippb::ClusterVersionSetRequest {
        ver: "3.5.0".into(),
    };
    bench
        .apply(pb::InternalRaftRequest {
            cluster_version_set: Some(set),
            ..Default::default()
        })
        .unwrap();
}

#[test]
#[ignore = "needs upstream etcd: the database depends on its ports"]
fn the_whole_database_hashes_as_the_reference_hashes_it() {
    let mut reference = Reference::start();
    runtime().block_on(async {
        let mut clients = reference.connect().await;
        let bench = Fixture::new();
        bootstrap(&bench, &reference.peer, &reference.client);
        let mut rng = Rng(99);
        for n in 0..400 {
            random_step(&mut rng, &bench, Some(&mut clients)).await;
            if n % 40 == 0 {
                let theirs = clients.maintenance.hash(pb::HashRequest {}).await;
                let mine = bench.store.hash().unwrap().0;
                assert_eq!(mine, theirs.unwrap().into_inner().hash, "after {n} steps");
            }
        }
    });
}

#[test]
#[ignore = "needs upstream programs to open our files"]
fn the_reference_restores_and_serves_a_database_made_here() {
    let bench = Fixture::new();
    let mut rng = Rng(77);
    for n in 0..2000 {
        // Some are refused, which is as good a history as any.
        let _ = bench.apply(request_put(random_put(&mut rng)));
        let txn = random_txn(&mut rng, 2);
        if crate::check_txn_request(&txn, 128).is_ok() {
            let _ = bench.txn(txn);
        }
        if n % 300 == 299 {
            bench.compact_all(bench.store.revision() - 100);
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("snapshot.db");
    let snapshot = bench.store.snapshot().unwrap();
    let mut file = std::fs::File::create(&path).unwrap();
    snapshot.write_to(&mut file).unwrap();
    let status = snapshot_status(&path);
    let whole = crate::hash_db(&snapshot, false).unwrap();
    assert!(status.contains(&format!("\"hash\":{whole},")), "{status}");

    let data = dir.path().join("data");
    let peer = free_url();
    let output = Command::new(binary("etcdutl"))
        .args(["snapshot", "restore", "--skip-hash-check"])
        .args(["--initial-advertise-peer-urls", &peer])
        .args(["--initial-cluster", &format!("default={peer}")])
        .arg("--data-dir")
        .arg(&data)
        .arg(&path)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let target = tempfile::tempdir().unwrap();
    std::fs::rename(data.join("member"), target.path().join("member")).unwrap();
    let mut reference = Reference::start_on(target, &peer);
    runtime().block_on(async {
        let mut clients = reference.connect().await;
        let theirs = clients.hash_kv(0).await;
        let (mine, _) = bench.store.hash_kv(0).unwrap();
        assert_eq!((mine.hash, mine.compact_revision), theirs);
        let everything = clients.kv.range(range("\0", "\0")).await.unwrap();
        let kvs = bench
            .store
            .range(&crate::AuthInfo::default(), &range("\0", "\0"))
            .unwrap()
            .kvs;
        assert!(!kvs.is_empty());
        assert_eq!(kvs, everything.into_inner().kvs);
    });
}
