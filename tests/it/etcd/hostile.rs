//! Clients and peers that misbehave. The member must keep serving others, in bounded memory.

use std::fs;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{Shutdown, TcpStream};

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use prost::Message as _;
use serde_json::json;
use testkit::{TIMEOUT, eventually};
use wire::{etcdserverpb as pb, raftpb};

use crate::support::endpoint::{get, metric, plain};
use crate::support::http2::*;
use crate::support::member::Site;
use crate::support::process::{Process, after};
use crate::support::side::Side;

struct Victim {
    process: Process,
    site: Site,
    port: u16,
    initial_mib: u64,
}

impl Victim {
    /// `limit` is the argument of `ulimit`.
    fn start(limit: &str, flags: &str) -> Self {
        let site = Site::new();
        let command = after(&["sh"], &format!("ulimit {limit}"), &Side::Ours.etcd());
        let process = site.spawn(command, flags).ready();
        let mut victim = Self {
            process,
            port: site.client.port,
            site,
            initial_mib: 0,
        };
        victim.initial_mib = victim.peak_mib();
        victim
    }

    fn new() -> Self {
        Self::start("-Sn 1024", "")
    }

    fn peak_mib(&self) -> u64 {
        let status =
            fs::read_to_string(format!("/proc/{}/status", self.process.child.id())).unwrap();
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "VmHWM:");
        words.nth(1).unwrap().parse::<u64>().unwrap() / 1024
    }

    fn await_descriptors(&self, wanted: impl Fn(usize) -> bool) {
        eventually("open files", || {
            let count = fs::read_dir(format!("/proc/{}/fd", self.process.child.id()))
                .unwrap()
                .count();
            wanted(count).then_some(()).ok_or(count.to_string())
        });
    }

    #[track_caller]
    fn assert_survives(&self, attack: &str, budget_mib: u64) {
        let post = |path| {
            self.site
                .client
                .post_within(TIMEOUT, path, &json!({"key": "eg=="}))
        };
        let served = post("/v3/kv/put").and_then(|_| post("/v3/kv/range"));
        let log = self.process.log();
        assert!(
            served.is_ok() && !log.contains("panicked"),
            "{attack}: {served:?}\n{log}"
        );
        let growth_mib = self.peak_mib().saturating_sub(self.initial_mib);
        println!("{attack}: peak memory grew by {growth_mib} MiB");
        assert!(growth_mib <= budget_mib, "{attack}: {growth_mib} MiB");
    }

    /// The member's ID, and the headers that make it take a request for a peer's.
    fn identity(&self) -> (u64, String) {
        let header = &self.site.client.put("a", "1").unwrap()["header"];
        let id = |name: &str| header[name].as_str().unwrap().parse::<u64>().unwrap();
        (
            id("member_id"),
            format!(
                "X-Etcd-Cluster-ID: {:x}\r\nX-Server-Version: 3.5.0\r\n",
                id("cluster_id")
            ),
        )
    }
}

/// Stops sending, and waits for the member to close the connection.
fn finish(mut stream: TcpStream) {
    let _ = stream.shutdown(Shutdown::Write);
    let end = io::copy(&mut stream, &mut io::sink());
    assert!(!end.is_err_and(|error| error.kind() == ErrorKind::WouldBlock));
}

fn post(path: &str, headers: &str, body: &[u8]) -> Vec<u8> {
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: a\r\n{headers}Content-Length: {}\r\n\r\n",
        body.len()
    );
    [head.as_bytes(), body].concat()
}

fn status(mut stream: TcpStream) -> String {
    let mut line = [0; 12];
    stream.read_exact(&mut line).unwrap();
    String::from_utf8_lossy(&line[9..]).into()
}

#[test]
fn ten_thousand_idle_connections() {
    let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();
    assert!(hard > 11_000, "this test needs `ulimit -Hn` above 11000");
    setrlimit(Resource::RLIMIT_NOFILE, hard, hard).unwrap();
    let victim = Victim::new();
    let mut idle = Vec::new();
    for start in [b"", PREFACE].repeat(10) {
        idle.extend((0..500).map(|_| send(victim.port, start)));
        // This keeps the listen queue from overflowing.
        get(&victim.site.client, "/version");
    }
    victim.await_descriptors(|count| count > 10_000);
    victim.assert_survives("idle connections", 500);
    for stream in idle {
        // A reset leaves no port in TIME_WAIT.
        let linger = nix::libc::linger {
            l_onoff: 1,
            l_linger: 0,
        };
        nix::sys::socket::setsockopt(&stream, nix::sys::socket::sockopt::Linger, &linger).unwrap();
    }
    victim.await_descriptors(|count| count < 100);
}

#[test]
fn connections_leave_descriptors_for_files_and_peers() {
    let victim = Victim::start("-n 200", "--snapshot-count=5");
    let early = Vec::from_iter((0..10).map(|_| send(victim.port, b"")));
    let mut idle = Vec::from_iter((0..250).map(|_| send(victim.port, b"")));
    assert_eq!(get(&plain(victim.site.peer), "/version").status, 200);
    idle.extend((0..250).map(|_| send(victim.site.peer, b"")));
    victim.await_descriptors(|count| count > 114);
    for mut stream in early {
        stream
            .write_all(&post("/v3/kv/put", "", br#"{"key":"YQ=="}"#))
            .unwrap();
        assert_eq!(status(stream.try_clone().unwrap()), "200");
        idle.push(stream);
    }
    victim.process.await_log("saved snapshot");
    drop(idle);
    victim.assert_survives("no descriptors", 50);
}

#[test]
fn slow_readers() {
    let victim = Victim::new();
    let create = pb::WatchCreateRequest {
        key: "a".into(),
        ..Default::default()
    };
    let watch = pb::WatchRequest {
        request_union: Some(pb::watch_request::RequestUnion::CreateRequest(create)),
    };
    let _watches = send(
        victim.port,
        &calls(50, "Watch/Watch", &watch.encode_to_vec()),
    );
    eventually("the watches", || {
        let count = metric(
            &victim.site.client,
            "/metrics",
            "etcd_debugging_mvcc_watcher_total",
        );
        (count == "50").then_some(()).ok_or(count)
    });
    // 400 MB of events in all.
    for _ in 0..80 {
        victim.site.client.put("a", &"x".repeat(100_000)).unwrap();
    }
    victim.assert_survives("unread watches", 120);
    let mut snapshots = send(victim.port, &calls(600, "Maintenance/Snapshot", b""));
    await_refusal(&mut snapshots);
    victim.assert_survives("unread snapshots", 200);
    let backup = [calls(1, "Maintenance/Snapshot", b""), open_windows()].concat();
    await_responses(&mut send(victim.port, &backup), 1);
    victim.site.client.put("b", &"x".repeat(1_000_000)).unwrap();
    let range = pb::RangeRequest {
        key: "b".into(),
        ..Default::default()
    };
    let count = || -> u64 {
        metric(&victim.site.client, "/metrics", "etcd_mvcc_range_total")
            .parse()
            .unwrap()
    };
    let before = count();
    let mut ranges = send(victim.port, &calls(400, "KV/Range", &range.encode_to_vec()));
    eventually("the ranges", || {
        (count() >= before + 400)
            .then_some(())
            .ok_or_else(String::new)
    });
    victim.assert_survives("unread ranges", 330);
    // The client gets them all once it reads.
    ranges.write_all(&open_windows()).unwrap();
    await_responses(&mut ranges, 400);
    drop(ranges);
    // A transaction can't be repeated, so its response is refused.
    let txn = pb::TxnRequest {
        success: vec![pb::RequestOp {
            request: Some(pb::request_op::Request::RequestRange(range)),
        }],
        ..Default::default()
    };
    await_refusal(&mut send(
        victim.port,
        &calls(140, "KV/Txn", &txn.encode_to_vec()),
    ));
}

#[test]
fn oversize_frames_and_floods() {
    let victim = Victim::new();
    let open = headers(1, END_HEADERS, "KV/Put");
    let reset = |n: u32| {
        [
            headers(2 * n + 1, END_HEADERS, "Watch/Watch"),
            frame(RST_STREAM, 0, 2 * n + 1, &[0, 0, 0, 8]),
        ]
        .concat()
    };
    let floods = [
        ("pings", frame(PING, 0, 0, &[0; 8]).repeat(5000)),
        ("settings", frame(SETTINGS, 0, 0, b"").repeat(5000)),
        (
            "window updates",
            frame(WINDOW_UPDATE, 0, 0, &[0, 255, 0, 0]).repeat(5000),
        ),
        (
            "empty data",
            [open.clone(), frame(DATA, 0, 1, b"").repeat(5000)].concat(),
        ),
        (
            "continuations",
            [
                headers(1, 0, "KV/Put"),
                frame(CONTINUATION, 0, 1, &b"\0\x01a\x01b".repeat(3000)).repeat(4000),
            ]
            .concat(),
        ),
        ("rapid resets", (0..5000).flat_map(reset).collect()),
    ];
    for port in [victim.port, victim.site.peer] {
        let start = |bytes: &[u8]| {
            let mut stream = send(port, PREFACE);
            let _ = stream.write_all(bytes);
            stream
        };
        const FRAME_SIZE_ERROR: u8 = 6;
        let mut stream = start(&[255, 255, 255, DATA, 0, 0, 0, 0, 1]);
        assert_eq!(await_frame(&mut stream, GOAWAY).1[7], FRAME_SIZE_ERROR);
        // A message of 4 GiB is refused before it is sent.
        let mut stream =
            start(&[open.clone(), frame(DATA, 0, 1, &[0, 255, 255, 255, 255])].concat());
        await_refusal(&mut stream);
        for (name, bytes) in &floods {
            finish(start(bytes));
            victim.assert_survives(name, 50);
        }
        finish(send(port, &post("/", &"a".repeat(64 << 20), b"")));
        victim.assert_survives("an endless header", 50);
    }
    for (path, start, unit) in [
        ("/v3/kv/txn", "", "["),
        ("/v3/kv/txn", "[", "0,"),
        ("/v3/watch", "", "{}"),
    ] {
        let body = start.to_owned() + &unit.repeat(4 << 20);
        assert_eq!(
            status(send(victim.port, &post(path, "", body.as_bytes()))),
            "400"
        );
        victim.assert_survives(unit, 150);
    }
    let empty_entries = post("/raft", &victim.identity().1, &[0x3a, 0].repeat(4 << 20));
    assert_eq!(status(send(victim.site.peer, &empty_entries)), "400");
    victim.assert_survives("empty entries", 150);
}

#[test]
fn arbitrary_bytes_on_both_ports() {
    let victim = Victim::start("-Sn 1024", "--enable-v2");
    let samples = [
        calls(2, "KV/Put", b"\x0a\x01a\x12\x01b"),
        post("/v3/kv/range", "", br#"{"key":"YQ==","limit":1}"#),
        post(
            "/v2/keys/a?ttl=5&value=%41",
            "Transfer-Encoding: chunked\r\n",
            b"1\r\na\r\n0\r\n\r\n",
        ),
        post(
            "/raft/snapshot",
            &victim.identity().1,
            b"\0\0\0\0\0\0\0\x02\x08\x07db",
        ),
        post("/leases", "", b"\x08\x01"),
        (0x16..=255).collect(),
    ];
    for (seed, sample) in (0..300).zip(samples.iter().cycle()) {
        let bytes = testkit::fuzz::mutate(sample, seed);
        [victim.port, victim.site.peer]
            .map(|port| send(port, &bytes))
            .into_iter()
            .for_each(finish);
    }
    victim.assert_survives("arbitrary bytes", 50);
}

/// Arithmetic is checked in all builds, so an overflow would be a panic.
#[test]
fn extreme_numbers_in_requests() {
    let victim = Victim::start("-Sn 1024", "--enable-v2");
    let client = &victim.site.client;
    for n in [i64::MIN, -1, i64::MAX] {
        for field in [
            "revision",
            "limit",
            "lease",
            "TTL",
            "ID",
            "sort_order",
            "alarm",
            "action",
        ] {
            let value = if field.starts_with(['s', 'a']) {
                n >> 32
            } else {
                n
            };
            let request = json!({"key": "YQ==", "range_end": "AA==", field: value}).to_string();
            for path in [
                "kv/put",
                "kv/range",
                "kv/compaction",
                "lease/grant",
                "lease/keepalive",
                "lease/timetolive",
                "lease/revoke",
                "maintenance/hashkv",
                "maintenance/alarm",
            ] {
                let answer = client.ask(TIMEOUT, "POST", &format!("/v3/{path}"), &request);
                assert!(answer.is_ok(), "{path} {request}\n{}", victim.process.log());
            }
        }
        let watch = json!({"create_request": {"key": "eg==", "start_revision": n, "watch_id": n}});
        let mut watch = send(
            victim.port,
            &post("/v3/watch", "", watch.to_string().as_bytes()),
        );
        watch.read_exact(&mut [0]).unwrap();
        let path = format!("/v2/keys/a?value=1&ttl={}", n as u64);
        client.ask(TIMEOUT, "PUT", &path, "").unwrap();
        victim.assert_survives("extreme numbers", 50);
    }
}

#[test]
fn invalid_raft_messages() {
    use raftpb::MessageType::*;
    let victim = Victim::new();
    let (id, headers) = victim.identity();
    for (kind, from, term, index) in [
        (MsgPreVote, 9, 0, 999),
        (MsgAppResp, id, 2, 999),
        (MsgProp, 9, 0, 0),
        (MsgApp, 9, 9, 999),
        (MsgVote, 9, u64::MAX, 0),
        (MsgSnap, 9, 9, 999),
        (MsgHeartbeat, 9, 9, 999),
    ] {
        let entries = vec![raftpb::Entry {
            index: 5000,
            term: 9,
            data: Some("\x07".into()),
            ..Default::default()
        }];
        let mut message = raftpb::Message {
            r#type: kind.into(),
            to: id,
            from,
            term,
            index,
            commit: index,
            entries,
            ..Default::default()
        };
        let metadata = &mut message.snapshot.metadata;
        (metadata.index, metadata.term, metadata.conf_state.voters) = (index, term, vec![id]);
        let answer = status(send(
            victim.site.peer,
            &post("/raft", &headers, &message.encode_to_vec()),
        ));
        assert_eq!(answer, if kind == MsgSnap { "500" } else { "204" });
        victim.assert_survives(kind.as_str_name(), 50);
    }
}
