//! Compares the v2 API's requests and commands, and moves v2 data between both implementations.

mod certificates;
mod rows;

use std::fmt;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Stdio;

use testkit::{TIMEOUT, Transcript, wait_until};

use super::compare;
use crate::support::endpoint::base64;
use crate::support::etcdctl::{context_for, run_table};
use crate::support::free_port;
use crate::support::member::Member;
use crate::support::side::{SIDES, Side};
use rows::{COMMANDS, HISTORY, HTTP, WITHOUT};

const ENABLED: &[&str] = &["--enable-v2"];

/// A response: its status, relevant headers and body.
#[derive(Debug, PartialEq)]
pub(crate) struct Answer {
    status: u16,
    headers: Vec<(String, String)>,
    pub body: String,
}

impl fmt::Display for Answer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{}", self.status)?;
        for (name, value) in &self.headers {
            writeln!(out, "{name}: {value}")?;
        }
        out.write_str(&self.body)
    }
}

/// Sends the request that a row describes.
pub(crate) fn ask(port: u16, row: &str) -> Answer {
    exchange(connect(port), port, row)
}

fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", port)).expect("a member that listens");
    stream
        .set_read_timeout(Some(TIMEOUT))
        .expect("a timeout above zero");
    stream
}

/// The same on a connection of the caller's.
fn exchange(mut stream: impl Read + Write, port: u16, row: &str) -> Answer {
    let (user, row) = match row.strip_prefix('@').and_then(|row| row.split_once(' ')) {
        Some((user, row)) => (Some(user), row),
        None => (None, row),
    };
    let (method, rest) = row.split_once(' ').expect("a method and a path");
    let mut parts = rest.splitn(3, ' ');
    let path = parts.next().expect("a path");
    let mut head =
        format!("{method} {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n");
    if let Some(user) = user {
        let credentials = match user {
            "" => "Bearer x".to_owned(),
            user => format!("Basic {}", base64(user)),
        };
        head += &format!("Authorization: {credentials}\r\n");
    }
    let kind = parts.next();
    let body = parts.next().unwrap_or_default();
    if let Some(kind) = kind {
        let kind = match kind {
            "form" => "application/x-www-form-urlencoded",
            _ => "application/json",
        };
        head += &format!("Content-Type: {kind}\r\nContent-Length: {}\r\n", body.len());
    }
    stream
        .write_all(format!("{head}\r\n{body}").as_bytes())
        .expect("a member that reads");
    let mut bytes = Vec::new();
    match stream.read_to_end(&mut bytes) {
        // The server closed TLS without a close_notify.
        Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => panic!("{row}: {error}"),
        _ => {}
    }
    read(&String::from_utf8_lossy(&bytes))
}

fn read(text: &str) -> Answer {
    let (head, body) = text.split_once("\r\n\r\n").expect("a head");
    let mut lines = head.lines();
    let status = lines.next().and_then(|line| line.split(' ').nth(1));
    let mut headers: Vec<(String, String)> = lines
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned()))
        .collect();
    let chunked = headers.iter().any(|(name, _)| name == "transfer-encoding");
    // Ignore times, framing, and the raft index, which depends on when the leader proposed a time
    // sync.
    let dull = [
        "date",
        "content-length",
        "transfer-encoding",
        "connection",
        "x-raft-index",
    ];
    headers.retain(|(name, _)| !dull.contains(&name.as_str()));
    headers.sort();
    Answer {
        status: status.and_then(|code| code.parse().ok()).expect("a status"),
        headers,
        body: match chunked {
            true => unchunk(body),
            false => body.to_owned(),
        },
    }
}

fn unchunk(mut text: &str) -> String {
    let mut body = String::new();
    while let Some((size, rest)) = text.split_once("\r\n") {
        let size = usize::from_str_radix(size, 16).expect("a chunk's size");
        if size == 0 {
            break;
        }
        body += &rest[..size];
        text = &rest[size + 2..];
    }
    body
}

/// Masks times and remaining TTLs.
fn mask_times(text: &str) -> String {
    let mut text = text.to_owned();
    for name in ["\"expiration\":\"", "\"startTime\":\"", "\"uptime\":\""] {
        let mut parts = text.split(name);
        let mut masked = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let rest = part.split_once('"').map_or("", |(_, rest)| rest);
            masked += &format!("{name}T\"{rest}");
        }
        text = masked;
    }
    without_ttl(&text)
}

/// Removes the values of TTLs, but keeps their field.
fn without_ttl(text: &str) -> String {
    let mut parts = text.split("\"ttl\":");
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        masked += "\"ttl\":";
        masked += part.trim_start_matches(|c: char| c.is_ascii_digit());
    }
    masked
}

fn masked(answer: Answer, masks: &[(String, &'static str)]) -> Answer {
    let mask = |text: &str| {
        masks
            .iter()
            .fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
    };
    Answer {
        status: answer.status,
        headers: answer
            .headers
            .iter()
            .map(|(name, value)| (name.clone(), mask(value)))
            .collect(),
        body: mask_times(&mask(&answer.body)),
    }
}

#[test]
fn v2_responses_match_the_reference() {
    let rows: Vec<&str> = HTTP.lines().filter(|row| !row.is_empty()).collect();
    assert!(rows.len() > 200);
    testkit::compare("etcd/v2-api", SIDES, |side| {
        let member = Member::start_as(side, ENABLED);
        let masks = member.masks();
        rows.iter()
            .map(|row| (row, masked(ask(member.client, row), &masks)))
            .collect()
    });
}

#[test]
fn v2_commands_match_the_reference() {
    compare("v2-commands", |side| {
        let member = Member::start(ENABLED);
        let endpoint = format!("http://127.0.0.1:{}", member.client);
        run_table(
            COMMANDS,
            &context_for(&member),
            side,
            // The default timeouts are too short for bcrypt on a busy machine.
            &[
                "--endpoints",
                &endpoint,
                "--timeout=30s",
                "--total-timeout=30s",
            ],
        )
    });
}

#[test]
fn v2_commands_fail_when_the_v2_api_is_off() {
    for server in Side::available() {
        let member = Member::start_as(server, &[]);
        let context = context_for(&member);
        let endpoint = format!("http://127.0.0.1:{}", member.client);
        let before: &[&str] = &["--endpoints", &endpoint];
        compare("v2-disabled", |side| {
            run_table(WITHOUT, &context, side, before)
        });
        assert_eq!(ask(member.client, "GET /v2/keys").status, 404);
    }
}

/// The command runs for each change, and gets its details in the environment.
#[test]
fn v2_exec_watch_matches_the_reference() {
    let seen = compare("v2-exec-watch", |side| {
        let member = Member::start(ENABLED);
        let endpoint = format!("http://127.0.0.1:{}", member.client);
        let change = |words: &[&str]| {
            let mut command = Side::peer().program("etcdctl");
            let command = command
                .env("ETCDCTL_API", "2")
                .args(["--endpoints", &endpoint]);
            let output = command.args(words).output().expect("etcdctl runs");
            assert!(output.status.success(), "{words:?}: {output:?}");
        };
        change(&["mkdir", "/k"]);
        let out = tempfile::NamedTempFile::new().expect("a file");
        let mut watch = side
            .program("etcdctl")
            .env("ETCDCTL_API", "2")
            .args([
                "--endpoints",
                &endpoint,
                "exec-watch",
                "--recursive",
                "/k",
                "--",
            ])
            .args(["sh", "-c", "env | grep ^ETCD_WATCH_ | sort; echo ."])
            .stdin(Stdio::null())
            .stdout(out.reopen().expect("the file"))
            .stderr(Stdio::null())
            .spawn()
            .expect("etcdctl starts");
        let output = || std::fs::read_to_string(out.path()).expect("text");
        let changes: [&[&str]; 4] = [
            &["set", "/k/a", "1"],
            &["update", "/k/a", "two words"],
            &["rm", "/k/a"],
            &["set", "/other", "1"],
        ];
        wait_until("the watch", || {
            let stats = ask(member.client, "GET /v2/stats/store").body;
            stats.contains("\"watchers\":1")
        });
        for (count, words) in changes.iter().enumerate() {
            change(words);
            let seen = (count + 1).min(3);
            wait_until("the command to run", || {
                output().matches("\n.\n").count() == seen
            });
        }
        // It may have ended by itself, which the comparison shows.
        let _ = watch.kill();
        let _ = watch.wait();
        Transcript::of("exec-watch --recursive /k", output())
    });
    seen.assert_contains("ETCD_WATCH_ACTION=update");
}

/// Starts a member on `data`. It takes snapshots often, so that the store is rebuilt from a
/// snapshot and the log after it.
fn open(side: Side, data: &Path, ports: (u16, u16)) -> Member {
    Member::open_at(side, data, ports, &["--enable-v2", "--snapshot-count=10"])
}

/// All that a member knows, without the seconds that are left.
fn contents(port: u16) -> Vec<String> {
    // The TTL of an expired key is omitted for a second, and negative if the log is replayed later.
    let ttl = regex_lite::Regex::new(r#""ttl":-?\d+,"#).expect("a pattern");
    [
        "GET /v2/keys?recursive=true&sorted=true",
        "GET /v2/keys/dir/_hidden",
        // From the history.
        "GET /v2/keys/dir/b?wait=true&waitIndex=1",
        "GET /v2/keys/short?wait=true&waitIndex=8",
        "GET /v2/keys/queue?wait=true&recursive=true&waitIndex=11",
        "GET /v2/auth/users",
        "GET /v2/auth/roles",
        "GET /v2/members",
    ]
    .iter()
    .map(|row| {
        let mut answer = ask(port, row);
        // Each start raises the term, and the index too, because the member publishes its URLs.
        let counts = ["x-raft-term", "x-etcd-index"];
        answer
            .headers
            .retain(|(name, _)| !counts.contains(&name.as_str()));
        let body = ttl.replace_all(&answer.body, "");
        format!("{row}: {} {:?} {body}", answer.status, answer.headers)
    })
    .collect()
}

fn index(port: u16) -> String {
    let answer = ask(port, "GET /v2/keys?quorum=true");
    let found = answer
        .headers
        .iter()
        .find(|(name, _)| name == "x-etcd-index");
    found.expect("an index").1.clone()
}

/// A directory with v2 data moves to the other implementation and back. All responses stay the
/// same, including expiry, history and index.
#[test]
#[ignore = "needs upstream programs to open our files"]
fn v2_data_moves_between_implementations() {
    for (first, second) in [(Side::Theirs, Side::Ours), (Side::Ours, Side::Theirs)] {
        let dir = tempfile::tempdir().expect("a directory");
        let data = dir.path().join("data");
        let ports = (free_port(), free_port());
        let port = ports.0;
        let before = {
            let _running = open(first, &data, ports);
            for row in HISTORY {
                let answer = ask(port, row);
                assert!(answer.status < 300, "{row}: {answer:?}");
            }
            wait_until("the key to expire", || {
                ask(port, "GET /v2/keys/short").status != 200
            });
            (contents(port), index(port))
        };
        let after = {
            let _running = open(second, &data, ports);
            // The member publishes its URLs again, which is one more change.
            let changed = index(port).parse::<u64>().expect("a number");
            assert!(changed >= before.1.parse().expect("a number"));
            assert_eq!(before.0, contents(port));
            for row in HISTORY.iter().take(12).filter(|row| !row.contains("short")) {
                ask(port, row);
            }
            contents(port)
        };
        let _running = open(first, &data, ports);
        assert_eq!(after, contents(port));
    }
}
