//! Corruption checks: when a stopped member's database is altered, our etcd detects it and reacts
//! like upstream's.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use prost::Message as _;
use serde_json::{Value, json};
use testkit::{TIMEOUT, Transcript, consistently, ensure, eventually};

use crate::support::endpoint::base64;
use crate::support::etcd::{Cluster, Plan};
use crate::support::side::{SIDES, Side};

/// A change to a stopped member's database.
type Alter = fn(&Path);

/// A value that is unique in the file, and its replacement.
const TRUE: &str = "a value that nobody must touch";
const FALSE: &str = "a value that nobody must doubt";

/// The altered member.
const ALTERED: usize = 2;

/// A cluster, the last member of which is stopped and has other data than the others.
fn altered(side: Side, flag: &str, alter: fn(&Path)) -> Cluster {
    let plan = Plan {
        // Before it has read its log, a member knows its peers from a snapshot alone.
        flags: &[flag, "--snapshot-count=5"],
        ..Plan::default()
    };
    let mut cluster = Cluster::start(&[side; 3], &plan);
    cluster.lead(0);
    for (key, value) in [("a", "1"), ("altered", TRUE), ("b", "2")] {
        cluster.endpoint(0).put(key, value).expect("a put");
    }
    for number in 0..10 {
        let key = number.to_string();
        cluster.endpoint(0).put(&key, "v").expect("a put");
    }
    cluster.expect_equal();
    // A member flushes everything to its database when it stops.
    cluster.stop(ALTERED);
    alter(&cluster.dir(ALTERED).join("member/snap/db"));
    cluster
}

/// Another value for a key.
fn falsify(path: &Path) {
    let mut bytes = fs::read(path).expect("a database");
    let places: Vec<_> = (0..bytes.len() - TRUE.len())
        .filter(|at| bytes[*at..].starts_with(TRUE.as_bytes()))
        .collect();
    assert!(!places.is_empty(), "the value is not in the file");
    for at in places {
        // Pages have no checksums; the page may have older copies.
        bytes[at..at + FALSE.len()].copy_from_slice(FALSE.as_bytes());
    }
    fs::write(path, bytes).expect("a writable file");
}

/// Changes a closed database.
fn edit(path: &Path, change: impl FnOnce(&mut bolt::WriteTx)) {
    let db = bolt::Db::open(path, bolt::Options::default()).expect("a database");
    let mut tx = db.begin_write().expect("a transaction");
    change(&mut tx);
    tx.commit().expect("a commit");
    db.close().expect("the end");
}

/// A revision as databases name it.
fn revision(main: i64) -> Vec<u8> {
    [&main.to_be_bytes()[..], b"_", &0_i64.to_be_bytes()].concat()
}

/// Adds a key at a revision that no other member has.
fn run_ahead(path: &Path) {
    const FAR: i64 = 1000;
    let kv = wire::mvccpb::KeyValue {
        key: "ahead".into(),
        value: "of the others".into(),
        create_revision: FAR,
        mod_revision: FAR,
        version: 1,
        lease: 0,
    };
    edit(path, |tx| {
        let stored = kv.encode_to_vec();
        tx.put(b"key", &revision(FAR), &stored).expect("a put");
    });
}

/// Records a compaction that the other members haven't seen.
fn compact(path: &Path) {
    edit(path, |tx| {
        for name in ["scheduledCompactRev", "finishedCompactRev"] {
            let put = tx.put(b"meta", name.as_bytes(), &revision(3));
            put.expect("a put");
        }
    });
}

/// The messages of a kind in a member's log.
fn messages(cluster: &Cluster, at: usize, words: &[&str]) -> Vec<String> {
    let log = cluster.log(at);
    let lines = log.lines().filter_map(|line| {
        let json: Value = serde_json::from_str(line).ok()?;
        let text = json["msg"].as_str()?.to_owned();
        words.iter().any(|word| text.contains(word)).then_some(text)
    });
    lines.collect()
}

/// The checks' log messages, without duplicates and the parts that vary between clusters.
fn notes(cluster: &Cluster, at: usize) -> BTreeSet<String> {
    let listed = cluster
        .endpoint(0)
        .post("/v3/cluster/member/list", &json!({}));
    let listed = listed.expect("the members");
    let ids = listed["members"].as_array().into_iter().flatten();
    let mut masks: Vec<_> = ids
        .map(|member| {
            let id = member["ID"].as_str().and_then(|id| id.parse::<u64>().ok());
            let id = format!("{:x}", id.expect("an ID"));
            (id, format!("id of {}", member["name"]).replace('"', ""))
        })
        .collect();
    for member in &cluster.members {
        masks.push((format!(":{}", member.peer), format!(":{}", member.name)));
    }
    let log = cluster.log(at);
    let lines = log.lines().filter_map(|line| {
        let mut line: Value = serde_json::from_str(line).ok()?;
        let about = line["caller"]
            .as_str()?
            .starts_with("etcdserver/corrupt.go");
        // Messages about an unreachable peer contain system errors or counts.
        let away = line["msg"] == "failed hash kv request"
            && !line["error"].to_string().contains("mvcc")
            || line["number-of-peers-checked"]
                .as_i64()
                .is_some_and(|n| n < 2);
        // A periodic check can come while a follower has yet to apply one of the first puts.
        let lags = at != ALTERED
            && line["msg"] == "failed hash kv request"
            && line["error"].to_string().contains("future revision");
        line.as_object_mut()?.remove("ts");
        let mut text = line.to_string();
        for (from, to) in &masks {
            text = text.replace(from, to);
        }
        (about && !away && !lags).then_some(text)
    });
    lines.collect()
}

#[test]
fn an_altered_member_does_not_start_with_the_initial_check() {
    let seen = testkit::compare("etcd/corrupt-initial-check", SIDES, |side| {
        let mut cluster = altered(side, "--experimental-initial-corrupt-check", falsify);
        let before = cluster.log(ALTERED).len();
        cluster.run(ALTERED);
        let status = cluster.await_exit(ALTERED);
        let log = cluster.log(ALTERED)[before..].to_owned();
        assert!(log.contains("found data inconsistency with peers"), "{log}");
        let words = ["corruption check", "hash values from remote"];
        let said = messages(&cluster, ALTERED, &words);
        // The others go on without it.
        cluster.endpoint(0).put("a", "3").expect("a put");
        let mut seen = Transcript::of("start", testkit::outcome(status, "", ""));
        seen.add_lines("messages, in order", said);
        seen.add_lines("log", notes(&cluster, ALTERED));
        seen
    });
    assert_eq!(seen.answer("start"), "exit status 1");
}

/// The responses to clients, without the parts that vary between clusters.
fn answers(cluster: &Cluster, at: usize) -> Vec<String> {
    let key = base64("altered");
    let put = json!({"key": key, "value": ""});
    let posts = [
        ("/v3/kv/put", put.clone()),
        ("/v3/kv/range", json!({"key": key})),
        ("/v3/kv/range", json!({"key": key, "serializable": true})),
        ("/v3/kv/deleterange", json!({"key": key})),
        ("/v3/kv/txn", json!({"success": [{"requestPut": put}]})),
        (
            "/v3/kv/txn",
            json!({"success": [{"requestRange": {"key": key}}]}),
        ),
        ("/v3/kv/compaction", json!({"revision": "2"})),
        ("/v3/lease/grant", json!({"TTL": 100, "ID": "77"})),
        ("/v3/lease/revoke", json!({"ID": "77"})),
        ("/v3/maintenance/alarm", json!({})),
        ("/v3/auth/user/add", json!({"name": "u", "password": "p"})),
    ];
    let mut found = Vec::new();
    for (path, body) in posts {
        let answer = cluster
            .endpoint(at)
            .ask(TIMEOUT, "POST", path, &body.to_string());
        let answer = answer.unwrap_or_else(|error| panic!("{path}: {error}; {}", cluster.logs()));
        let mut json = answer.json();
        json.as_object_mut().map(|object| object.remove("header"));
        found.push(format!("{path} {body}: {} {json}", answer.status));
    }
    for path in ["/health", "/livez", "/readyz"] {
        let answer = cluster.endpoint(at).ask(TIMEOUT, "GET", path, "");
        let answer = answer.expect("an answer");
        // The reference runs its checks in a random order.
        let mut lines: Vec<_> = answer.body.lines().collect();
        lines.sort_unstable();
        found.push(format!("{path}: {} {lines:?}", answer.status));
    }
    found
}

#[test]
fn the_periodic_check_raises_an_alarm_that_blocks_writes() {
    let seen = testkit::compare("etcd/corrupt-periodic-check", SIDES, |side| {
        let mut cluster = altered(side, "--experimental-corrupt-check-time=1s", falsify);
        let alarms = |cluster: &Cluster| {
            let asked = cluster
                .endpoint(0)
                .post("/v3/maintenance/alarm", &json!({}));
            asked.map(|answer| answer["alarms"].clone())
        };
        consistently(
            "that agreeing members raise no alarm",
            Duration::from_millis(2500),
            || {
                let found = alarms(&cluster).map_err(|error| error.to_string())?;
                ensure(found.is_null(), found)
            },
        );
        cluster.run(ALTERED);
        cluster.settle_one(ALTERED);
        cluster.lead(0);
        let raised = eventually("the alarm", || {
            let found = alarms(&cluster).map_err(|error| error.to_string())?;
            found
                .is_array()
                .then_some(found)
                .ok_or_else(|| cluster.logs())
        });
        let mut seen = Transcript::of("alarms", raised);
        for at in [0, 1] {
            seen.add_lines(format!("requests to m{at}"), answers(&cluster, at));
        }
        seen.add_lines(
            "messages",
            messages(&cluster, 0, &["enabled corruption checking"]),
        );
        seen.add_lines("log", notes(&cluster, 0));
        seen
    });
    seen.assert_contains("etcdserver: corrupt cluster");
    seen.assert_contains("ALARM CORRUPT");
}

#[test]
fn a_follower_that_is_ahead_is_handled_like_the_reference() {
    let rows: [(&str, Alter, &str); 2] = [
        (
            "etcd/corrupt-revision",
            run_ahead,
            "revision from follower must be less",
        ),
        (
            "etcd/corrupt-compaction",
            compact,
            "compact revision from follower must be less",
        ),
    ];
    for (name, alter, warning) in rows {
        testkit::compare(name, SIDES, |side| {
            let mut cluster = altered(side, "--experimental-corrupt-check-time=1s", alter);
            cluster.run(ALTERED);
            cluster.settle_one(ALTERED);
            cluster.lead(0);
            eventually("the warning", || {
                let notes = notes(&cluster, 0);
                let told = notes.iter().any(|note| note.contains(warning));
                let checked = notes.iter().any(|note| note.contains("finished"));
                (told && checked)
                    .then_some(())
                    .ok_or_else(|| cluster.logs())
            });
            Transcript::of("log", Vec::from_iter(notes(&cluster, 0)).join("\n"))
        });
    }
}

/// Peers that are behind have no hash to compare: the member warns about each, and starts.
#[test]
fn the_initial_check_skips_peers_without_a_hash() {
    let seen = testkit::compare("etcd/corrupt-peers-behind", SIDES, |side| {
        let mut cluster = altered(side, "--experimental-initial-corrupt-check", run_ahead);
        cluster.run(ALTERED);
        cluster.settle_one(ALTERED);
        let mut seen = Transcript::default();
        for at in [0, 1, ALTERED] {
            seen.add_lines(format!("log of m{at}"), notes(&cluster, at));
        }
        seen
    });
    seen.assert_contains("required revision is a future revision");
}

/// In live mode, the follower is the other implementation.
#[test]
fn compaction_hashes_are_compared() {
    let seen = testkit::compare("etcd/corrupt-compaction-hashes", SIDES, |side| {
        let flags = &[
            "--experimental-compact-hash-check-enabled",
            "--experimental-compact-hash-check-time=200ms",
            "--heartbeat-interval=50",
            "--election-timeout=500",
        ];
        let other = if side == Side::Ours {
            Side::peer()
        } else {
            Side::Ours
        };
        let mut cluster = Cluster::start(
            &[side, other],
            &Plan {
                flags,
                ..Plan::default()
            },
        );
        let mut seen = Transcript::default();
        let mut compact = |cluster: &Cluster, revision: i64, message: &str| {
            let request = json!({"revision": revision, "physical": true});
            cluster
                .endpoint(0)
                .post("/v3/kv/compaction", &request)
                .expect("a compaction");
            seen.add(
                format!("compact {revision}"),
                eventually(message, || {
                    cluster.lead(0);
                    let log = cluster.log(0);
                    let line = log.lines().find(|line| line.contains(message));
                    let mut record: serde_json::Map<String, Value> =
                        serde_json::from_str(line.unwrap_or_default())
                            .map_err(|_| cluster.logs())?;
                    record.retain(|name, _| {
                        !matches!(name.as_str(), "ts" | "follower-peer-id" | "stacktrace")
                    });
                    Ok(Value::from(record))
                }),
            );
        };
        for value in ["1", "2", TRUE, "3"] {
            cluster.endpoint(0).put("a", value).expect("a put");
        }
        compact(&cluster, 3, "successfully checked hash on whole cluster");
        cluster.expect_equal();
        cluster.stop(1);
        falsify(&cluster.dir(1).join("member/snap/db"));
        cluster.run(1);
        cluster.settle();
        compact(&cluster, 5, "failed compaction hash check");
        seen.add(
            "alarms",
            eventually("the alarm", || {
                let answer = cluster
                    .endpoint(0)
                    .post("/v3/maintenance/alarm", &json!({}))
                    .unwrap_or_default();
                answer.get("alarms").cloned().ok_or_else(|| cluster.logs())
            }),
        );
        seen
    });
    seen.assert_contains("CORRUPT");
}
