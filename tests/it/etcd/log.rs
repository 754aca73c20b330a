//! Whatever upstream etcd logs at info level in a member's life, ours logs too, with the same
//! fields. The order isn't compared: both log from several threads.

use std::collections::BTreeSet;

use serde_json::json;
use testkit::{Transcript, eventually};

use crate::support::endpoint::url;
use crate::support::member::Site;
use crate::support::process::Process;
use crate::support::side::Side;

/// Parts of messages that aren't compared.
const EXCEPTIONS: &[&str] = &[
    // A sole member of ours needs no election timeout.
    "fast-forwarding election ticks",
    // Ours restores these as parts of the mvcc store.
    "alarm store",
    "auth store",
    "lease store",
    "old backend file",
    // These depend on timing or on the order of IDs.
    "TCP streaming connection",
    "inflight snapshot",
    "resolved URL Host",
    "sent merged snapshot",
    "trace[",
    "default host",
];

/// Each message, and each message with each of its field names.
fn vocabulary(mut process: Process) -> BTreeSet<String> {
    process.signal("TERM");
    let mut found = BTreeSet::new();
    for record in process.records() {
        let message = record["msg"].as_str().unwrap();
        if record["level"] == "info"
            && record["logger"].is_null()
            && !EXCEPTIONS.iter().any(|part| message.contains(part))
        {
            let names = record.as_object().unwrap().keys();
            let names =
                names.filter(|name| !["level", "ts", "caller", "msg"].contains(&name.as_str()));
            found.extend(names.map(|name| format!("{message}: {name}")));
            found.insert(message.into());
        }
    }
    found
}

fn life(side: Side) -> [(&'static str, BTreeSet<String>); 3] {
    let [a, b] = [Site::new(), Site::new()];
    let first = a.start(
        side,
        "--snapshot-count=3 --experimental-snapshot-catchup-entries=1",
    );
    first.await_log("cluster version is updated");
    for value in ["1", "2", "3", "4"] {
        a.client.put("a", value).unwrap();
    }
    a.client
        .post("/v3/kv/compaction", &json!({"revision": 3}))
        .unwrap();
    first.await_log("storing new hash");
    a.client
        .post("/v3/maintenance/defragment", &json!({}))
        .unwrap();
    let first = vocabulary(first);
    let leader = a.start(side, "");
    let add = json!({"peerURLs": [url(b.peer)], "isLearner": true});
    eventually("a new member", || {
        a.client
            .post("/v3/cluster/member/add", &add)
            .map_err(|error| error.to_string())
    });
    let joiner = b.start(
        side,
        &format!(
            "--name=b --initial-cluster-state=existing --initial-cluster=m={},b={}",
            url(a.peer),
            url(b.peer)
        ),
    );
    for process in [&leader, &joiner] {
        process.await_log("set message encoder");
        process.await_log("serving client traffic");
    }
    leader.await_log("\"sent database snapshot\"");
    [
        (
            "start, snapshot, compaction, defragmentation, shutdown",
            first,
        ),
        ("join with a snapshot, shutdown", vocabulary(joiner)),
        ("restart, member add, shutdown", vocabulary(leader)),
    ]
}

#[test]
fn log_messages_match_the_reference() {
    let theirs = testkit::recorded("etcd/log-messages", || {
        Transcript::from_iter(
            life(Side::Theirs).map(|(phase, lines)| (phase, Vec::from_iter(lines).join("\n"))),
        )
    });
    let mut missing = Vec::new();
    for (phase, ours) in life(Side::Ours) {
        let lines = theirs.answer(phase).lines();
        assert!(lines.clone().count() > 100);
        missing.extend(
            lines
                .filter(|line| !ours.contains(*line))
                .map(|line| (phase, line)),
        );
    }
    assert!(missing.is_empty(), "{missing:#?}");
}
