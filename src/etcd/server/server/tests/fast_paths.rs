//! Shortcuts on the request path must not change what clients see.

use futures_util::FutureExt as _;

use super::*;

/// After this, a new member proposes nothing by itself.
async fn await_version(server: &Server) {
    let has_version = async {
        while server.cluster_version().is_none() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(testkit::TIMEOUT, has_version)
        .await
        .unwrap();
}

async fn add_second_member(server: &Server) {
    await_version(server).await;
    let add = pb::MemberAddRequest {
        peer_ur_ls: vec![url(1)],
        is_learner: false,
    };
    server.member_add(&Caller::nobody(), add).await.unwrap();
}

#[tokio::test]
async fn only_a_sole_voter_reads_without_a_quorum() {
    let home = tempfile::tempdir().unwrap();
    let (_network, servers) = cluster(home.path(), 1).await;
    let server = &servers[0];
    await_version(server).await;
    put(server, "a", "1").await;
    server.wait_applied().await.unwrap();
    assert!(matches!(
        server.linearizable_read_notify().now_or_never(),
        Some(Ok(()))
    ));
    add_second_member(server).await;
    assert!(server.linearizable_read_notify().now_or_never().is_none());
    // Without a quorum this put is still pending when the member stops.
    let caller = Caller::nobody();
    let (pending, ()) = tokio::join!(server.put(&caller, put_request("a", "2")), server.stop());
    assert!(matches!(pending, Err(EtcdError::Stopped)), "{pending:?}");
}

#[tokio::test]
async fn a_new_member_gets_a_snapshot_in_place_of_released_entries() {
    let (home, network) = (tempfile::tempdir().unwrap(), MemoryNetwork::default());
    let first = Config {
        snapshot_catchup_entries: 5,
        ..config(home.path(), 0, 1)
    };
    let first = start(&network, first).await;
    for at in 0..30 {
        put(&first, &format!("k{at}"), "v").await;
    }
    add_second_member(&first).await;
    let second = Config {
        state: ClusterState::Existing,
        ..config(home.path(), 1, 2)
    };
    let second = start(&network, second).await;
    ready(&second).await;
    assert_eq!(second.store().counts().keys, 30);
    let has_snapshot = |server: &Server| {
        let mut files = std::fs::read_dir(server.config().data_dir.join("member/snap")).unwrap();
        files.any(|file| file.unwrap().path().extension() == Some("snap".as_ref()))
    };
    assert!(has_snapshot(&second) && !has_snapshot(&first));
    stop_all(vec![first, second]).await;
}

#[tokio::test]
async fn a_leadership_transfer_neither_loses_nor_repeats_forwarded_puts() {
    let (home, network) = (tempfile::tempdir().unwrap(), MemoryNetwork::default());
    let mut servers = Vec::new();
    for at in 0..3 {
        // Long enough that a busy machine causes no election.
        let config = Config {
            election_ms: 2000,
            ..config(home.path(), at, 3)
        };
        servers.push(start(&network, config).await);
    }
    for server in &servers {
        ready(server).await;
    }
    let (old, new) = (leader(&servers), follower(&servers));
    let puts = servers.iter().map(|server| async move {
        for _ in 0..20 {
            put(server, "a", "1").await;
        }
    });
    let (moved, _) = tokio::join!(
        old.move_leader(new.id()),
        futures_util::future::join_all(puts)
    );
    moved.unwrap();
    assert_eq!(put(new, "a", "2").await, 62);
    stop_all(servers).await;
}

/// Watches are woken with the store locked, so this makes a write last as long as the test wants.
struct Stall(std::sync::Barrier);

impl Wake for Stall {
    fn wake(&self) {
        self.0.wait();
        self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn reads_that_wait_for_a_slow_write_do_not_stop_raft() {
    let home = tempfile::tempdir().unwrap();
    let (_network, servers) = cluster(home.path(), 1).await;
    let [writer, reader, asker] = [(); 3].map(|()| servers[0].clone());
    put(&writer, "a", "1").await;
    let stall = Arc::new(Stall(std::sync::Barrier::new(2)));
    let watches = writer.watch_stream(stall.clone());
    let watch = pb::WatchCreateRequest {
        key: "a".into(),
        ..Default::default()
    };
    watches.create(&watch).unwrap();
    let delete = pb::DeleteRangeRequest {
        key: "a".into(),
        range_end: "b".into(),
        prev_kv: false,
    };
    tokio::spawn(async move { writer.delete_range(&Caller::nobody(), delete).await });
    stall.0.wait();
    let (answered, answer) = std::sync::mpsc::channel();
    let read = tokio::spawn(async move {
        tokio::spawn(async move { answered.send(asker.raft_status().await.is_ok()) });
        reader.store().revision()
    });
    let answer = answer.recv_timeout(testkit::TIMEOUT);
    stall.0.wait();
    assert_eq!((answer, read.await.unwrap()), (Ok(true), 3));
    stop_all(servers).await;
}

#[tokio::test]
async fn only_its_own_messages_tell_a_member_that_it_was_removed() {
    use wire::raftpb::MessageType::{MsgHeartbeatResp, MsgProp, MsgReadIndex};
    let home = tempfile::tempdir().unwrap();
    let (_network, servers) = cluster(home.path(), 1).await;
    let mut membership = Membership::clone(&servers[0].membership());
    membership.removed.insert(9);
    servers[0].store().set_membership(membership);
    let inbox = inbox::Inbox(Arc::downgrade(&servers[0].0));
    for kind in [MsgProp, MsgReadIndex, MsgHeartbeatResp] {
        let message = wire::raftpb::Message {
            r#type: kind.into(),
            from: 9,
            ..Default::default()
        };
        let is_told = matches!(inbox.process(message).await, Err(EtcdError::Removed));
        assert_eq!(is_told, kind == MsgHeartbeatResp);
    }
    stop_all(servers).await;
}
