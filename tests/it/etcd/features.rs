//! Compares less common server flags with upstream etcd.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::net::UnixDatagram;
use std::time::Duration;

use prost::Message as _;
use serde_json::json;
use testkit::{TIMEOUT, Transcript, eventually};

use crate::support::certificates::Certificates;
use crate::support::endpoint::{Endpoint, base64, get, metric, url};
use crate::support::member::{FAST_ELECTIONS, Site};
use crate::support::process::{Process, after};
use crate::support::side::{SIDES, Side};

#[test]
fn conflicting_flags_are_refused() {
    testkit::compare("etcd/conflicting-flags", SIDES, |side| {
        [
            "--discovery=http://a.invalid/x --initial-cluster=m=http://localhost:1",
            "--discovery=http://a.invalid/x --discovery-srv=a.invalid",
            "--discovery=http://a.invalid/x --initial-cluster-state=existing",
            "--enable-log-rotation",
            "--enable-log-rotation --log-outputs=a,b",
            "--experimental-compact-hash-check-time=0s",
        ]
        .into_iter()
        .map(|flags| (flags, Site::new().spawn(side.etcd(), flags).failure()))
        .collect()
    });
}

#[test]
fn a_configuration_file_with_a_stray_tab_is_refused() {
    testkit::compare("etcd/config-tabs", SIDES, |side| {
        // The last key would stop a server that reads the whole file.
        let refusal = |text: &str| {
            let site = Site::new();
            let text = format!("{text}\ninitial-cluster-state: invalid\n");
            fs::write(site.dir.path().join("etcd.yaml"), text).unwrap();
            site.spawn(side.etcd(), "--config-file=etcd.yaml").failure()
        };
        [
            "\tname: a",
            "# a\n \tname: a",
            "name: a\n\t",
            "name: 'a'\n\t# b",
        ]
        .into_iter()
        .map(|text| (format!("{text:?}"), refusal(text)))
        .collect()
    });
}

#[test]
fn debug_variables_show_the_raft_status() {
    testkit::compare("etcd/debug-vars", SIDES, |side| {
        let (site, mut seen) = (Site::new(), Transcript::default());
        let _member = site.start(side, "--enable-v2=false");
        let answer = get(&site.client, "/debug/vars");
        let mut headers = answer.headers.iter();
        let content_type = headers.find(|line| line.starts_with("content-type"));
        seen.add("header", content_type.unwrap());
        let variables = answer.json();
        let args = variables["cmdline"].as_array().unwrap();
        seen.add("last argument", args.last().unwrap());
        assert!(variables["file_descriptor_limit"].is_u64());
        let status = &variables["raft.status"];
        let id = status["id"].as_str().unwrap();
        let fields = status.as_object().unwrap().iter();
        let mut fields = Vec::from_iter(fields.filter(|(name, _)| *name != "progress"));
        fields.extend(status["progress"][id].as_object().unwrap());
        fields.sort_by_key(|(name, _)| *name);
        for (name, value) in fields {
            let shown = match value.as_u64() {
                Some(1..) => "a positive number".to_owned(),
                _ => value.to_string().replace(id, "ID"),
            };
            seen.add(name, shown);
        }
        let post = site.client.ask(TIMEOUT, "POST", "/debug/vars", "");
        seen.add("POST", post.unwrap().status);
        seen
    });
}

#[test]
fn signals_v2_deprecation_and_bootstrap_defrag() {
    testkit::compare("etcd/restarts", SIDES, |side| {
        let (site, mut seen) = (Site::new(), Transcript::default());
        let mut member = site.start(side, "--enable-v2 --snapshot-count=1");
        site.client
            .ask(TIMEOUT, "PUT", "/v2/keys/a?value=1", "")
            .unwrap();
        let keys = || metric(&site.client, "/metrics", "etcd_debugging_mvcc_keys_total");
        for key in ["a", "b", "a"] {
            site.client.put(key, &"x".repeat(700_000)).unwrap();
            seen.add(format!("keys after put {key}"), keys());
        }
        let all = json!({"key": base64("a"), "range_end": base64("z")});
        site.client.post("/v3/kv/deleterange", &all).unwrap();
        site.client.put("a", "1").unwrap();
        seen.add("keys after deleting all and put a", keys());
        site.client
            .post(
                "/v3/kv/compaction",
                &json!({"revision": 6, "physical": true}),
            )
            .unwrap();
        seen.add("hash", &member.await_log("storing new hash")["hash"]);
        seen.add("SIGINT", member.signal("INT"));
        let flag = "--v2-deprecation=write-only";
        seen.add(flag, site.spawn(side.etcd(), flag).failure());
        let mut member = site.start(
            side,
            "--experimental-bootstrap-defrag-threshold-megabytes=1",
        );
        let size = &member.await_log("finished defragmenting")["current-db-size-bytes"];
        assert!(size.as_u64().unwrap() < 1 << 20);
        seen.add("a", site.client.get("a").unwrap().unwrap());
        seen.add("SIGTERM", member.signal("TERM"));
        seen
    });
}

#[test]
fn one_port_serves_tls_and_plain_text() {
    testkit::compare("etcd/shared-port", SIDES, |side| {
        let site = Site::new();
        let certificates = Certificates::new(site.dir.path());
        certificates.issue("a");
        certificates.issue("b");
        let (port, peer) = (site.client.port, site.peer);
        let member = site.start(
            side,
            &format!(
                "--listen-client-urls=http://127.0.0.1:{port},https://127.0.0.1:{port} \
                 --cert-file=a.crt --key-file=a.key --listen-peer-urls=https://127.0.0.1:{peer} \
                 --peer-cert-file=a.crt --peer-key-file=a.key --peer-trusted-ca-file=ca.crt \
                 --peer-cert-allowed-cn=a"
            ),
        );
        let mut seen = Transcript::default();
        for (name, port, user) in [
            ("plain", port, None),
            ("TLS", port, Some("a")),
            ("allowed peer", peer, Some("a")),
            ("other peer", peer, Some("b")),
        ] {
            let endpoint = Endpoint {
                port,
                tls: user.map(|user| certificates.client(user)),
            };
            let answer = eventually("an answer or an alert", || {
                match endpoint.ask(TIMEOUT, "GET", "/version", "") {
                    Ok(answer) => Ok(answer.status.to_string()),
                    Err(error) if error.to_string().contains("alert") => Ok(error.to_string()),
                    // A reset can overtake the alert.
                    Err(error) => Err(error.to_string()),
                }
            });
            seen.add(name, answer);
        }
        seen.add(
            "log",
            &member.await_log("rejected connection on peer")["error"],
        );
        seen
    });
}

#[test]
fn peers_connect_over_unix_sockets() {
    let dir = tempfile::tempdir().unwrap();
    let members = [(1, Side::Ours), (2, Side::peer())].map(|(n, side)| {
        let line = format!(
            "--name=m{n} --initial-cluster=m1=unix://localhost:1,m2=unix://localhost:2 \
             --listen-peer-urls=unix://localhost:{n} --initial-advertise-peer-urls=unix://localhost:{n} \
             --listen-client-urls=unix://localhost:1{n} --advertise-client-urls=unix://localhost:1{n} {FAST_ELECTIONS}"
        );
        Process::spawn(side.etcd(), dir.path(), &line)
    });
    for member in &members {
        member.await_log("published local member");
    }
}

#[test]
fn gateway_calls_count_against_the_stream_limit() {
    testkit::compare("etcd/gateway-streams", SIDES, |side| {
        let site = Site::new();
        let _member = site.start(side, "--max-concurrent-streams=1");
        let mut watch = TcpStream::connect(("127.0.0.1", site.client.port)).unwrap();
        let body = r#"{"create_request":{"key":"YQ=="}}"#;
        write!(
            watch,
            "POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        watch.read_exact(&mut [0; 12]).unwrap();
        let served = |limit| {
            site.client
                .post_within(limit, "/v3/kv/range", &json!({"key": "YQ=="}))
                .is_ok()
        };
        let during = served(Duration::from_millis(300));
        drop(watch);
        Transcript::from_iter([
            ("served during a watch", during),
            ("served after it", served(TIMEOUT)),
        ])
    });
}

#[test]
fn logs_are_rotated_compressed_and_pruned() {
    testkit::compare("etcd/log-rotation", SIDES, |side| {
        let site = Site::new();
        let logs = site.dir.path().join("logs");
        fs::create_dir(&logs).unwrap();
        fs::write(logs.join("e.log"), [b'\n'].repeat((1 << 20) - 1000)).unwrap();
        for name in [
            "e-2001-01-01T00-00-00.000.log.gz",
            "e-2002-01-01T00-00-00.000.log",
            "e-other.log",
        ] {
            fs::write(logs.join(name), "old").unwrap();
        }
        let config = r#"{"maxsize":1,"MaxBackups":2,"compress":true}"#;
        let _member = site.start(side, &format!("--log-outputs=stderr,logs/e.log --enable-log-rotation --log-rotation-config-json={config}"));
        let mut names = eventually("two compressed backups", || {
            let entries = fs::read_dir(&logs).unwrap();
            let mut names = Vec::from_iter(
                entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()),
            );
            names.sort();
            let done = names.len() == 4 && names[..2].iter().all(|name| name.ends_with(".gz"));
            if done {
                Ok(names)
            } else {
                Err(names.join(" "))
            }
        });
        assert!(gunzip(&fs::read(logs.join(&names[1])).unwrap()).len() >= (1 << 20) - 1000);
        names[1] = names[1].replace(|c: char| c.is_ascii_digit(), "N");
        Transcript::of("files", names.join("\n"))
    });
}

fn gunzip(bytes: &[u8]) -> Vec<u8> {
    let mut plain = Vec::new();
    flate2::read::GzDecoder::new(bytes)
        .read_to_end(&mut plain)
        .unwrap();
    plain
}

#[test]
fn logs_go_to_the_journal() {
    testkit::compare("etcd/journal", SIDES, |side| {
        let site = Site::new();
        let dir = site.dir.path().join("systemd/journal");
        fs::create_dir_all(&dir).unwrap();
        let journal = UnixDatagram::bind(dir.join("socket")).unwrap();
        let command = after(
            &["unshare", "-rm", "sh"],
            "mount --bind . /run",
            &side.etcd(),
        );
        let _member = site.spawn(command, "--log-outputs=systemd/journal");
        let mut datagram = [0; 4096];
        let length = journal.recv(&mut datagram).unwrap();
        let (head, rest) = datagram[..length].split_at("PRIORITY=4\nMESSAGE\n".len());
        let (size, rest) = rest.split_first_chunk().unwrap();
        let (message, tail) = rest.split_at(u64::from_le_bytes(*size) as usize);
        let message: serde_json::Value = serde_json::from_slice(message).unwrap();
        let fields = String::from_utf8([head, &tail[1..]].concat()).unwrap();
        let mut fields = Vec::from_iter(fields.lines());
        fields.sort_unstable();
        Transcript::of(&message["msg"], fields.join("\n"))
    });
}

/// A part of `perftools.profiles.Profile`.
#[derive(prost::Message)]
struct Profile {
    #[prost(bytes = "vec", repeated, tag = "2")]
    samples: Vec<Vec<u8>>,
    #[prost(string, repeated, tag = "6")]
    strings: Vec<String>,
}

#[test]
fn profiles_are_served_or_refused_by_name() {
    testkit::compare("etcd/pprof", SIDES, |side| {
        let (site, mut seen) = (Site::new(), Transcript::default());
        let _member = site.start(side, "--enable-pprof");
        let page = |name: &str| get(&site.client, &format!("/debug/pprof{name}"));
        for name in ["", "/", "/cmdline", "/nonsense"] {
            seen.add(format!("/debug/pprof{name}"), page(name).status);
        }
        assert!(page("/cmdline").body.ends_with("\0--enable-pprof"));
        for (name, unit) in [
            ("threadcreate", "count"),
            ("profile?seconds=1", "nanoseconds"),
        ] {
            let mut stream = TcpStream::connect(("127.0.0.1", site.client.port)).unwrap();
            stream
                .write_all(format!("GET /debug/pprof/{name} HTTP/1.0\r\n\r\n").as_bytes())
                .unwrap();
            let mut bytes = Vec::new();
            stream.read_to_end(&mut bytes).unwrap();
            let start = bytes.windows(4).position(|end| end == b"\r\n\r\n").unwrap() + 4;
            let profile = Profile::decode(&gunzip(&bytes[start..])[..]).unwrap();
            assert!(profile.strings.contains(&unit.into()), "{profile:?}");
            assert!(side != Side::Ours || profile.samples.len() > 1);
        }
        assert!(
            side != Side::Ours
                || page("/heap")
                    .body
                    .starts_with("/debug/pprof/heap is not supported")
        );
        seen
    });
}

/// As when a cluster is rebuilt member by member on the same addresses.
#[test]
fn a_member_of_another_cluster_is_not_reported_as_corrupt() {
    testkit::compare("etcd/corrupt-other-cluster", SIDES, |side| {
        let [own, other] = [Site::new(), Site::new()];
        let member = own.start(side, "--experimental-corrupt-check-time=100ms");
        let _stranger = other.start(Side::Ours, "");
        other.client.put("a", "1").unwrap();
        let add = json!({"peerURLs": [url(other.peer)], "isLearner": true});
        own.client.post("/v3/cluster/member/add", &add).unwrap();
        let mut seen = Transcript::of("log", &member.await_log("failed hash kv request")["error"]);
        seen.add(
            "alarms",
            &own.client
                .post("/v3/maintenance/alarm", &json!({}))
                .unwrap()["alarms"],
        );
        seen
    });
}

/// Starting as a member would found a new, empty cluster at the proxy's address.
#[test]
fn the_data_directory_of_a_v2_proxy_is_refused() {
    let site = Site::new();
    fs::create_dir_all(site.dir.path().join("m.etcd/proxy")).unwrap();
    let mut process = site.spawn(Side::Ours.etcd(), "");
    process.await_log("belongs to a v2 proxy");
    assert_eq!(process.wait().code(), Some(1));
}

/// After a crash, the database is ahead of the commit index in the log.
#[test]
fn force_new_cluster_after_a_crash_removes_members_from_the_database() {
    let site = Site::new();
    let member = site.start(Side::Ours, "");
    member.await_log("cluster version is updated");
    site.client.put("a", "1").unwrap();
    // Unlike a put, this is not yet marked as committed when it is logged.
    let add = json!({"peerURLs": [url(1)], "isLearner": true});
    site.client.post("/v3/cluster/member/add", &add).unwrap();
    // This commits the database.
    site.client
        .post("/v3/maintenance/hash", &json!({}))
        .unwrap();
    drop(member);
    site.start(Side::Ours, "--force-new-cluster").signal("TERM");
    let path = site.dir.path().join("m.etcd/member/snap/db");
    let db = bolt::Db::open(&path, bolt::Options::default()).unwrap();
    let tx = db.begin_read().unwrap();
    let mut members = tx.bucket(b"members").unwrap().unwrap().cursor();
    assert!(members.first().unwrap().is_some() && members.next().unwrap().is_none());
}
