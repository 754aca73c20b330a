//! Our server against upstream's, live or recorded: the same requests must get the same bytes.
//!
//! The tables in `conformance/` run on one and on three members, over HTTP and HTTPS.
//! IDs, ports, terms and sizes are masked. A row is one line:
//!
//! ```text
//! [@MEMBER] [SPAWN:NAME | UNTIL:COUNT] VERB PATH [BODY] [=> NAME=/json/pointer]
//! JOIN:NAME
//! ALONE REASON
//! ```
//!
//! * A string that begins with `@` in a body is written as base64; `@*500` is 500 times `x`.
//! * `<<129 TEXT>>` is TEXT 129 times, with commas between; `#` in it is the number.
//! * `$NAME` is a value captured from an earlier response; `$M0`, `$M1`… are the IDs of the
//!   members.
//! * `STREAM2` posts, and reads two lines of the answer's stream.
//! * `SPAWN:NAME` doesn't wait for the response, which `JOIN:NAME` compares; `UNTIL:2`
//!   retries until the response's `count` is 2.
//! * A row goes to member 0, the leader, by default; `@1` selects the second member if
//!   there is one. It is sent once all members have applied the same entries.
//! * `ALONE` says why the row after it can't be compared on several members.
//! * Comments name the [`scenarios`], whose names begin with their table's.

use std::collections::BTreeMap;
use std::thread::JoinHandle;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use etcd_version::Minor;
use serde_json::Value;
use testkit::{TIMEOUT, Transcript, eventually};

use crate::support::endpoint::{Answer, Endpoint, base64};
use crate::support::etcd::{Cluster, Plan};
use crate::support::scenarios;
use crate::support::side::Side;

/// The tables, in the order in which they are run on one and the same cluster.
const TABLES: &[(&str, &str)] = &[
    ("kv", include_str!("conformance/kv.rows")),
    ("txn", include_str!("conformance/txn.rows")),
    ("watch", include_str!("conformance/watch.rows")),
    ("lease", include_str!("conformance/lease.rows")),
    ("concurrency", include_str!("conformance/concurrency.rows")),
    ("cluster", include_str!("conformance/cluster.rows")),
    ("maintenance", include_str!("conformance/maintenance.rows")),
    ("http", include_str!("conformance/http.rows")),
    ("json", include_str!("conformance/json.rows")),
];

struct Row<'a> {
    /// Table and number of the line.
    place: String,
    scenario: String,
    line: &'a str,
    member: usize,
    spawn: Option<&'a str>,
    until: Option<&'a str>,
    verb: &'a str,
    path: &'a str,
    body: &'a str,
    take: Vec<(&'a str, &'a str)>,
}

/// The rows for a cluster of so many members.
fn rows(members: usize) -> Vec<Row<'static>> {
    let (mut rows, mut is_alone) = (Vec::new(), false);
    for (table, text) in TABLES {
        for line in scenarios::lines(text) {
            let is_left_out = is_alone && members > 1;
            is_alone = line.text.starts_with("ALONE ");
            if !is_alone && !is_left_out {
                rows.push(Row::parse(table, line));
            }
        }
    }
    assert!(rows.len() > 300, "the tables hold {} rows", rows.len());
    rows
}

impl<'a> Row<'a> {
    fn parse(table: &str, source: scenarios::Line<'a>) -> Self {
        let line = source.text.trim();
        let (request, take) = line.split_once(" => ").unwrap_or((line, ""));
        let mut row = Self {
            place: format!("{table}.rows:{}", source.number),
            scenario: format!("{table}.rows {}", source.scenario)
                .trim()
                .to_owned(),
            line,
            member: 0,
            spawn: None,
            until: None,
            verb: "",
            path: "",
            body: "",
            take: take
                .split_whitespace()
                .filter_map(|word| word.split_once('='))
                .collect(),
        };
        let mut rest = request;
        while row.verb.is_empty() {
            let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
            rest = after.trim_start();
            if let Some(member) = word.strip_prefix('@') {
                row.member = member.parse().expect("a member's number");
            } else if let Some(name) = word.strip_prefix("SPAWN:") {
                row.spawn = Some(name);
            } else if let Some(count) = word.strip_prefix("UNTIL:") {
                row.until = Some(count);
            } else {
                row.verb = word;
            }
        }
        (row.path, row.body) = rest.split_once(' ').unwrap_or((rest, ""));
        row
    }
}

/// One of the two clusters.
struct Session {
    side: Side,
    cluster: Cluster,
    endpoints: Vec<Endpoint>,
    names: BTreeMap<String, String>,
    /// The texts to mask, longest first.
    masks: Vec<(String, String)>,
    spawned: BTreeMap<String, JoinHandle<Result<Answer, String>>>,
}

impl Session {
    fn start(side: Side, members: usize, secure: bool) -> Self {
        let plan = Plan {
            secure,
            flags: match side.minor() {
                Minor::V3_5 => &["--experimental-watch-progress-notify-interval=1s"],
                _ => &["--watch-progress-notify-interval=1s"],
            },
        };
        let cluster = Cluster::start(&vec![side; members], &plan);
        let endpoints = (0..members).map(|at| cluster.endpoint(at)).collect();
        let mut session = Self {
            side,
            cluster,
            endpoints,
            names: BTreeMap::new(),
            masks: Vec::new(),
            spawned: BTreeMap::new(),
        };
        for at in 0..members {
            let id = session.cluster.id(at);
            session.mask_id(&format!("M{at}"), &id);
            let member = &session.cluster.members[at];
            let (client, peer) = (member.client, member.peer);
            session
                .masks
                .push((format!("127.0.0.1:{client}"), format!("$CLIENT{at}")));
            session
                .masks
                .push((format!("127.0.0.1:{peer}"), format!("$PEER{at}")));
        }
        let status = session.endpoints[0].post("/v3/maintenance/status", &serde_json::json!({}));
        let status = status.expect("a status");
        let cluster_id = status["header"]["cluster_id"].as_str().expect("an ID");
        session.mask_id("CLUSTER", cluster_id);
        // The following writes need the cluster version to be set.
        eventually("the version of the cluster", || {
            let version = session.ask(0, "GET", "/version", "")?;
            // The storage version follows it.
            let field = if side.minor() == Minor::V3_5 {
                "etcdcluster"
            } else {
                "storage"
            };
            let text = version.json()[field].to_string();
            (text == format!("\"{}.0\"", side.minor().name()))
                .then_some(())
                .ok_or(text)
        });
        session
    }

    fn mask_id(&mut self, name: &str, id: &str) {
        self.names.insert(name.to_owned(), id.to_owned());
        if id.len() < 8 {
            // A revision: the same on both sides, and part of other numbers.
            return;
        }
        self.masks.push((id.to_owned(), format!("${name}")));
        if let Ok(number) = id.parse::<u64>() {
            let hex = format!("{number:x}");
            self.masks.push((hex, format!("$X{name}")));
        }
    }

    fn ask(&self, member: usize, verb: &str, path: &str, body: &str) -> Result<Answer, String> {
        let endpoint = self.endpoints[member % self.endpoints.len()].clone();
        ask(&endpoint, verb, path, body)
    }

    fn fill(&self, text: &str) -> String {
        let mut text = repeat(text);
        for (name, value) in &self.names {
            text = text.replace(&format!("${name}"), value);
        }
        encode(&text)
    }

    /// Waits until the first of several members leads and all have applied the same entries,
    /// so that answers of any of them can be compared.
    fn settle(&self) {
        self.cluster.lead(0);
        eventually("members that have applied the same", || {
            let applied: Vec<_> = (0..self.endpoints.len())
                .map(|at| {
                    let status = self.ask(at, "POST", "/v3/maintenance/status", "{}")?;
                    Ok(status.json()["raftAppliedIndex"].clone())
                })
                .collect::<Result<_, String>>()?;
            let same = applied[0].is_string() && applied.iter().all(|one| *one == applied[0]);
            same.then_some(()).ok_or_else(|| format!("{applied:?}"))
        });
    }

    /// Runs a row, and returns its masked result.
    fn run(&mut self, row: &Row<'_>) -> String {
        if let Some(name) = row.verb.strip_prefix("JOIN:") {
            let spawned = self.spawned.remove(name).expect("a row spawned it");
            let answer = spawned.join().expect("a request");
            return self.seen(row, answer);
        }
        if row.member > 0 && self.endpoints.len() > 1 {
            self.settle();
        }
        let (path, body) = (self.fill(row.path), self.fill(row.body));
        if let Some(name) = row.spawn {
            let endpoint = self.endpoints[row.member % self.endpoints.len()].clone();
            let verb = row.verb.to_owned();
            let thread = std::thread::spawn(move || ask(&endpoint, &verb, &path, &body));
            self.spawned.insert(name.to_owned(), thread);
            return String::new();
        }
        if let Some(count) = row.until {
            eventually(row.line, || {
                let answer = self.ask(row.member, row.verb, &path, &body)?;
                let found = answer.json()["count"].as_str().unwrap_or("0").to_owned();
                (found == count).then_some(()).ok_or(answer.body)
            });
            return String::new();
        }
        let mut answer = self.ask(row.member, row.verb, &path, &body);
        if answer.is_err() && self.side == Side::Theirs && path.starts_with("/v3/cluster/member/") {
            // 3.5.16 drops a membership change that arrives before raft knows that the previous one
            // is applied, and the request times out (raft/raft.go, "possible unapplied conf
            // change").
            answer = self.ask(row.member, row.verb, &path, &body);
        }
        for (name, pointer) in &row.take {
            let json = answer.as_ref().map(Answer::json).unwrap_or_default();
            if let Some(id) = json.pointer(pointer).and_then(Value::as_str) {
                self.mask_id(name, id);
            }
        }
        self.seen(row, answer)
    }

    fn seen(&mut self, row: &Row<'_>, answer: Result<Answer, String>) -> String {
        let answer = match answer {
            Ok(answer) => answer,
            // No row may stop a member.
            Err(error) => panic!(
                "{}: {}: {error}; {}",
                row.place,
                row.line,
                self.cluster.logs()
            ),
        };
        self.masks
            .sort_by_key(|(from, _)| std::cmp::Reverse(from.len()));
        let mask = |text: &str| {
            // Go's protobuf puts one of two blanks into its errors, by the build.
            let mut text = text.replace('\u{a0}', " ");
            for (from, to) in &self.masks {
                text = text.replace(from.as_str(), to);
            }
            NUMBERS
                .iter()
                .fold(text, |text, name| mask_number(&text, name))
        };
        let mut headers: Vec<_> = answer
            .headers
            .iter()
            .filter(|line| {
                !["date: ", "connection: "]
                    .iter()
                    .any(|skip| line.starts_with(skip))
            })
            // The length of numbers that are masked.
            .filter(|line| !line.starts_with("content-length: "))
            .cloned()
            .collect();
        headers.sort();
        let mut body = mask(&answer.body);
        if body.contains("[+]") || body.contains("[-]") {
            // The reference runs its checks in a random order.
            let mut lines: Vec<&str> = body.lines().collect();
            lines.sort_unstable();
            body = lines.join("\n");
        }
        if let Ok(mut json) = serde_json::from_str::<Value>(&body)
            && let Some(members) = json["members"].as_array_mut()
        {
            // They are sorted by ID.
            members.sort_by_key(Value::to_string);
            body = json.to_string();
        }
        format!("{}\n{}\n{body}", answer.status, headers.join("\n"))
    }
}

fn ask(endpoint: &Endpoint, verb: &str, path: &str, body: &str) -> Result<Answer, String> {
    let lines: Option<usize> = verb.strip_prefix("STREAM").and_then(|n| n.parse().ok());
    let verb = if lines.is_some() { "POST" } else { verb };
    let enough = |text: &str| {
        let body = text.split_once("\r\n\r\n").map_or("", |(_, body)| body);
        // The frames of chunks have line feeds of their own.
        let whole = |line: &&str| line.starts_with('{') && line.ends_with('\n');
        lines.is_some_and(|lines| body.split_inclusive('\n').filter(whole).count() >= lines)
    };
    let mut answer = endpoint
        .ask_until(TIMEOUT, verb, path, body, &enough)
        .map_err(|error| error.to_string())?;
    if let Some(lines) = lines {
        // One read may have returned more.
        let kept = answer.body.split_inclusive('\n').take(lines);
        answer.body = kept.collect();
    }
    Ok(answer)
}

/// Fields whose numbers two clusters need not share.
const NUMBERS: &[&str] = &[
    "raft_term",
    "raftTerm",
    "raftIndex",
    "raftAppliedIndex",
    "dbSize",
    "dbSizeInUse",
    "leader",
];

/// `"NAME":"123"` becomes `"NAME":"N"`.
fn mask_number(text: &str, name: &str) -> String {
    let start = format!("\"{name}\":\"");
    let mut parts = text.split(&start);
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        masked.push_str(&start);
        masked.push('N');
        masked.push_str(part.find('"').map_or("", |end| &part[end..]));
    }
    masked
}

/// Writes `<<3 TEXT>>` out.
fn repeat(text: &str) -> String {
    let Some((before, rest)) = text.split_once("<<") else {
        return text.to_owned();
    };
    let (inner, after) = rest.split_once(">>").expect("<<COUNT TEXT>>");
    let (count, inner) = inner.split_once(' ').expect("<<COUNT TEXT>>");
    let count: usize = count.parse().expect("a count");
    let all: Vec<_> = (0..count)
        .map(|at| inner.replace('#', &at.to_string()))
        .collect();
    format!("{before}{}{}", all.join(","), repeat(after))
}

/// Writes `"@text"` as base64.
fn encode(text: &str) -> String {
    let mut parts = text.split("\"@");
    let mut encoded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (inner, rest) = part.split_once('"').expect("a string ends");
        let count = inner.strip_prefix('*').and_then(|count| count.parse().ok());
        let bytes = match count {
            Some(count) => vec![b'x'; count],
            None => inner.replace("\\0", "\0").into_bytes(),
        };
        encoded.push_str(&format!("\"{}\"{rest}", STANDARD.encode(bytes)));
    }
    encoded
}

/// Runs the rows on a new cluster.
fn answers(side: Side, members: usize, secure: bool, rows: &[Row<'_>]) -> Transcript {
    let mut session = Session::start(side, members, secure);
    if members > 1 {
        // etcd refuses new members until its peers have been connected for five seconds.
        std::thread::sleep(std::time::Duration::from_secs(6));
    }
    rows.iter()
        .map(|row| (row.line, session.run(row)))
        .collect()
}

fn scenarios_of<'a>(rows: &'a [Row<'_>]) -> Vec<&'a str> {
    rows.iter().map(|row| row.scenario.as_str()).collect()
}

#[track_caller]
fn compare(members: usize, secure: bool) {
    let (rows, scheme) = (rows(members), if secure { "https" } else { "http" });
    let theirs = testkit::recorded(&format!("etcd/api-{members}-{scheme}"), || {
        answers(Side::Theirs, members, secure, &rows)
    });
    scenarios::compare(&scenarios_of(&rows), &theirs, |count| {
        answers(Side::Ours, members, secure, &rows[..count])
    });
}

#[test]
fn one_member_over_http() {
    compare(1, false);
}

#[test]
fn one_member_over_https() {
    compare(1, true);
}

#[test]
fn three_members_over_http() {
    compare(3, false);
}

#[test]
fn three_members_over_https() {
    compare(3, true);
}

#[test]
fn responses_match_3_6_and_3_7() {
    let rows = rows(1);
    // Go's protobuf adds spaces or not, depending on the build.
    let answers = |side, count: usize| -> Transcript {
        let mut session = Session::start(side, 1, false);
        let mut run = |row: &Row<'_>| session.run(row).replace(", ", ",").replace("  ", " ");
        rows[..count]
            .iter()
            .map(|row| (row.line, run(row)))
            .collect()
    };
    for minor in [Minor::V3_6, Minor::V3_7] {
        let theirs = testkit::built::recorded(&format!("etcd-{}/api", minor.name()), || {
            answers(Side::TheirsAt(minor), rows.len())
        });
        scenarios::compare(&scenarios_of(&rows), &theirs, |count| {
            answers(Side::OursAt(minor), count)
        });
    }
}

/// The row that is left out above: every member refuses the whole transaction.
#[test]
fn a_refused_transaction_writes_on_no_member() {
    let cluster = Cluster::start(&[Side::Ours; 3], &Plan::default());
    let written = cluster.endpoint(0).put("before", "v").expect("a put");
    for at in 0..3 {
        let txn = serde_json::json!({"success": [
            {"requestPut": {"key": base64("never")}},
            {"requestRange": {"key": base64("before"), "revision": "100000"}},
        ]});
        let refused = cluster.endpoint(at).post("/v3/kv/txn", &txn);
        let error = refused.expect_err("a refusal").to_string();
        assert!(
            error.contains("required revision is a future revision"),
            "{error}"
        );
    }
    for at in 0..3 {
        let found = cluster
            .endpoint(at)
            .post("/v3/kv/range", &serde_json::json!({"key": base64("never")}));
        let found = found.expect("an answer");
        assert_eq!(found["count"], Value::Null, "m{at}: {found}");
        assert_eq!(
            found["header"]["revision"], written["header"]["revision"],
            "m{at}"
        );
    }
    cluster.expect_equal();
}
