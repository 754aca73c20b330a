//! What a kubelet leaves out while nothing happens, and what it must still notice.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use kube_api::resources::{LEASES, NODES};
use net::http::{Body, Handler, Server};
use serde_json::json;

use super::*;
use crate::action::{Connection, Target};

#[tokio::test(start_paused = true)]
async fn a_status_is_posted_when_it_differs_or_after_five_minutes() {
    let node = Node::start("present", "", &[]);
    let (_open, pressure) = watch::channel(Some(Vec::new()));
    let uid = watch::Sender::default();
    tokio::spawn(crate::node::run(node.context.clone(), pressure, uid));
    let times_at = async |seconds| {
        node.api.run_until(seconds).await;
        let (found, lease) = (&node.api.list(&NODES)[0], &node.api.list(&LEASES)[0]);
        let posted = text(&found["status"]["conditions"][3], "lastHeartbeatTime");
        [posted, text(lease, "spec.renewTime")].map(|time| time[14..19].to_owned())
    };
    assert_eq!(times_at(295.0).await, ["00:00", "04:50"]);
    assert_eq!(times_at(315.0).await, ["05:00", "05:10"]);
    let unknown = "status: {conditions: [{type: Ready, status: Unknown}]}";
    node.api.patch(&NODES, "node", unknown);
    assert_eq!(times_at(335.0).await, ["05:20", "05:30"]);
}

#[tokio::test(start_paused = true)]
async fn a_full_log_is_rotated_between_two_syncs() {
    let node = Node::start("present", "", &[]);
    node.api.run_until(1.0).await;
    let dir = node
        .context
        .paths
        .log_dir(&node.api.list(&PODS)[0])
        .join("c");
    std::fs::create_dir_all(&dir).unwrap();
    let log = std::fs::File::create(dir.join("0.log")).unwrap();
    node.api.run_until(15.0).await;
    log.set_len(10 << 20).unwrap();
    node.api.run_until(25.0).await;
    assert!(dir.join("0.log.20270115-080020").exists());
}

#[tokio::test]
async fn a_probe_keeps_its_connection_only_if_told_to_and_while_it_succeeds() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let handler: Handler = Arc::new(|request| {
        let response = http::Response::builder().status(&request.uri().path()[1..]);
        Box::pin(async { response.body(Body::from("ok".to_owned())).unwrap() })
    });
    let accepted = Arc::new(AtomicUsize::new(0));
    let count = accepted.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            count.fetch_add(1, Ordering::Relaxed);
            let handler = handler.clone();
            tokio::spawn(async { Server::default().serve(Box::new(stream), handler).await });
        }
    });
    let node = Node::start("present", "", &[]);
    let target = Target {
        context: node.context.clone(),
        pod: Arc::default(),
        spec: json!({}),
        id: String::new(),
        address: "127.0.0.1".into(),
    };
    for (mut connection, codes, expected) in [
        (Connection::Close, ["200", "200", "200"], 3..=3),
        (Connection::KeepAlive(None), ["500", "500", "200"], 3..=3),
        // One more is allowed: a connection that was idle for seconds isn't used again.
        (Connection::KeepAlive(None), ["200", "200", "500"], 1..=2),
    ] {
        for code in codes {
            let probe = json!({"httpGet": {"port": port, "path": code}});
            let outcome = target.probe(&probe, Duration::from_secs(60), &mut connection);
            assert_eq!(outcome.await.is_ok(), code == "200");
        }
        let connections = accepted.swap(0, Ordering::Relaxed);
        assert!(expected.contains(&connections), "{codes:?}: {connections}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_resize_is_retried_before_the_next_periodic_sync() {
    let node = Node::start("present", "", &[]);
    node.api.run_until(1.0).await;
    node.resize("1Mi", "20Mi", "NotRequired").await;
    assert_eq!(
        node.resize("1Mi", "4Mi", "NotRequired").await,
        "1Mi 20Mi 0 Error"
    );
    node.runtime.set_memory_bytes(1 << 20);
    assert_eq!(
        node.container_at(15.0, "resources.limits.memory").await,
        "4Mi"
    );
}
