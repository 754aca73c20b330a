//! Shortcuts on the request path must not change what clients see.

use futures_util::FutureExt as _;

use super::*;

async fn add_second_member(server: &Server) {
    let has_version = async {
        while server.cluster_version().is_none() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), has_version)
        .await
        .unwrap();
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
