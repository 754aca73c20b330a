//! Our `etcdctl` and `etcdutl` against upstream's, live or recorded: the same command lines
//! must give the same standard output, standard error and exit status.
//!
//! Each side gets its own member (upstream's in live mode, ours otherwise), so rows may change
//! data. IDs, ports, times and durations are masked. A row is a line in one of the tables:
//! variables, the command line and, after `<<<`, its standard input.
//!
//! For help texts, only names and defaults are compared, not descriptions.

mod completion;
mod concurrency;
mod coverage;
mod membership;
mod offline;
mod rows;
mod shells;
pub mod side;
mod users;
mod v2;
mod v2_backup;
pub mod versions;

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Child, ExitStatus, Output, Stdio};
use std::time::{Duration, Instant};

use testkit::Transcript;

use crate::support::{copy_tree, free_port};
use rows::{DOWN, FILES, MISTAKES, RESTORED, TALK, TLS};

use side::{Context, Row, SIDES, Seen, Side, portable, varint};
use users::{USERS, USERS_DOWN};

/// Nothing is committed but where the server must. Between commits that come by the
/// clock, 3.5.16 now and then reads a user as he was before his last change, and refuses
/// what he may: its read buffer keeps what it held before a commit behind its end, and a
/// search that ends there takes it (`server/mvcc/backend/tx_buffer.go`, `Range`).
pub const UNHURRIED: &str = "--backend-batch-interval=1h";

/// A member alone in its cluster.
pub struct Member {
    process: Child,
    pub dir: tempfile::TempDir,
    pub client: u16,
    pub peer: u16,
}

impl Member {
    fn start(more: &[&str]) -> Self {
        Self::start_as(Side::peer(), more)
    }

    /// A member that one side's `etcd` serves, and whose ids have all 16 digits. They follow from its port, and Go prints
    /// no leading zeros, so that columns of tables would be narrower now and then.
    pub fn start_as(side: Side, more: &[&str]) -> Self {
        loop {
            let member = Self::start_once(side, more);
            let digits = |id: &str| id.chars().take_while(char::is_ascii_hexdigit).count();
            if member.ids().iter().all(|id| digits(id) == 16) {
                return member;
            }
        }
    }

    /// A member whose ids all take ten bytes in protobuf, and whose leases have ids of 16
    /// digits: these begin with the last 15 bits of the member's.
    fn start_wide() -> Self {
        loop {
            let member = Self::start(&[]);
            let wide = |id: &String| id.as_str() >= "8" && !id[12..].starts_with(['0', '8']);
            // New members must be able to draw a larger ID than this one.
            let ids = member.ids();
            if ids.iter().all(wide) && ids[0].as_str() < "e" {
                return member;
            }
        }
    }

    /// What the log says after `local-member-id` and `cluster-id`; each begins with the id.
    fn ids(&self) -> Vec<String> {
        let log = fs::read_to_string(self.dir.path().join("log")).expect("a log");
        let after = |name: &str| -> Vec<String> {
            let before = format!("\"{name}\":\"");
            let texts = log.split(&before).skip(1);
            texts.map(|rest| rest.chars().take(17).collect()).collect()
        };
        [after("local-member-id"), after("cluster-id")].concat()
    }

    fn start_once(side: Side, more: &[&str]) -> Self {
        let name = "m1";
        let dir = tempfile::tempdir().expect("a directory");
        let (client, peer) = (free_port(), free_port());
        let scheme = if more.contains(&"--cert-file") {
            "https"
        } else {
            "http"
        };
        let process = side
            .program("etcd")
            .args(["--name", name, "--data-dir"])
            .arg(dir.path().join("data"))
            .args([
                format!("--listen-client-urls={scheme}://127.0.0.1:{client}"),
                format!("--advertise-client-urls={scheme}://127.0.0.1:{client}"),
                format!("--listen-peer-urls=http://127.0.0.1:{peer}"),
                format!("--initial-advertise-peer-urls=http://127.0.0.1:{peer}"),
                format!("--initial-cluster={name}=http://127.0.0.1:{peer}"),
            ])
            .args(more)
            .stdout(Stdio::null())
            .stderr(fs::File::create(dir.path().join("log")).expect("a log"))
            .spawn()
            .expect("etcd starts");
        let member = Self {
            process,
            dir,
            client,
            peer,
        };
        member.await_note(&["published local member"]);
        // The version of the cluster is an entry of the log of its own. The reference tells of
        // the entry when it is applied, and again if whoever asked for it still waits.
        member.await_note(&["cluster version is updated", "set initial cluster version"]);
        member
    }

    /// Waits until it has logged one of `notes`.
    fn await_note(&self, notes: &[&str]) {
        let log = self.dir.path().join("log");
        let begun = Instant::now();
        let told = |log: String| notes.iter().any(|note| log.contains(*note));
        while !fs::read_to_string(&log).is_ok_and(told) {
            assert!(
                begun.elapsed() < Duration::from_secs(30),
                "none of {notes:?} for 30 s:\n{}",
                fs::read_to_string(&log).unwrap_or_default()
            );
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// What differs between two members, with what is put in its place.
    fn masks(&self) -> Vec<(String, &'static str)> {
        let output = Side::peer()
            .program("etcdctl")
            .args([
                "--endpoints",
                &format!("127.0.0.1:{}", self.client),
                "member",
                "list",
                "-w",
                "json",
            ])
            .output()
            .expect("etcdctl runs");
        let text = String::from_utf8_lossy(&output.stdout);
        let number = |name: &str| -> u64 {
            let at = text
                .find(name)
                .unwrap_or_else(|| panic!("no {name} in {text}"))
                + name.len();
            let digits: String = text[at..]
                .chars()
                .take_while(char::is_ascii_digit)
                .collect();
            digits.parse().expect("an ID")
        };
        let (cluster, member) = (number("\"cluster_id\":"), number("\"member_id\":"));
        vec![
            (cluster.to_string(), "CLUSTER"),
            (format!("{cluster:x}"), "CLUSTERX"),
            (member.to_string(), "MEMBER"),
            (format!("{member:x}"), "MEMBERX"),
            (varint(cluster), "CLUSTERV"),
            (varint(member), "MEMBERV"),
            (format!(":{}", self.client), ":CLIENT"),
            (format!(":{}", self.peer), ":PEER"),
        ]
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

pub fn wait_for(what: &str, done: impl Fn() -> bool) {
    let started = Instant::now();
    while !done() {
        assert!(
            started.elapsed() < Duration::from_secs(30),
            "waited 30 s for {what}"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Runs a row again while the connection broke before the server's reason was read: who is
/// turned away while it still writes notices now and then only that it can't.
fn run_until_heard(context: &Context, side: Side, row: &Row, before: &[&str]) -> Seen {
    let mut seen = context.run(side, row, before);
    for _ in 0..20 {
        if !seen.stderr.contains(": broken pipe") && !seen.stderr.contains("reset by peer") {
            break;
        }
        seen = context.run(side, row, before);
    }
    seen
}

/// Runs all rows of a table with one side's programs; `before` are flags for `etcdctl`.
pub fn run_table(table: &str, context: &Context, side: Side, before: &[&str]) -> Transcript {
    let lines = table.lines().filter(|line| !line.trim().is_empty());
    lines
        .map(|line| {
            (
                line,
                run_until_heard(context, side, &Row::parse(line), before),
            )
        })
        .collect()
}

/// Like [`run_table`], for rows that are meant to time out. On a busy machine, a short timeout can
/// expire before the first response, so longer ones are tried if the answer isn't the recorded one.
fn run_with_timeouts(name: &str, table: &str, context: &Context, side: Side) -> Transcript {
    let recorded = testkit::expected(&format!("etcdctl/{name}"));
    let run = |line| {
        let expected = recorded.as_ref().map(|recorded| recorded.answer(line));
        let mut answer = String::new();
        for timeout in &["300ms", "2s", "8s"][usize::from(expected.is_none())..] {
            let flag = format!("--command-timeout={timeout}");
            answer = run_until_heard(context, side, &Row::parse(line), &[&flag]).to_string();
            if expected.is_none_or(|expected| expected == portable(&answer)) {
                break;
            }
        }
        (line, answer)
    };
    table.trim().lines().map(run).collect()
}

/// Like [`run_table`], with `member` as the endpoint.
fn run_table_at(member: &Member, table: &str, context: &Context, side: Side) -> Transcript {
    let endpoint = format!("127.0.0.1:{}", member.client);
    run_table(table, context, side, &["--endpoints", &endpoint])
}

/// Compares both sides' runs of a scenario, recorded as `fixtures/etcdctl/NAME.txt`.
#[track_caller]
fn compare(name: &str, run: impl FnMut(Side) -> Transcript) -> Transcript {
    testkit::compare_masked(&format!("etcdctl/{name}"), portable, SIDES, run)
}

/// Compares a table that needs no server.
fn compare_offline(name: &str, table: &str) {
    compare(name, |side| {
        let dir = tempfile::tempdir().expect("a directory");
        run_table(table, &Context::new(dir.path()), side, &[])
    });
}

#[test]
fn usage_errors_match_the_reference() {
    compare_offline("mistakes", MISTAKES);
}

/// A context for rows that talk to `member`.
pub fn beside(member: &Member) -> Context {
    let mut context = Context::new(member.dir.path());
    context.words.push(("CLIENT", member.client.to_string()));
    context.name_port(":CLOSED", free_port());
    context.masks.extend(member.masks());
    context
}

#[test]
fn basic_commands_match_the_reference() {
    compare_talk("conversation", TALK, &[]);
}

/// Compares a table, for which each side gets a new member with these extra flags.
fn compare_talk(name: &str, table: &str, more: &[&str]) -> Transcript {
    compare(name, |side| {
        let member = Member::start(&[&[UNHURRIED], more].concat());
        run_table_at(&member, table, &beside(&member), side)
    })
}

#[test]
fn user_and_role_commands_match_the_reference() {
    compare_talk("users", USERS, &[crate::etcd::auth::CHEAP]);
}

/// Every command in every format, also those that a command does not have.
#[test]
fn output_formats_match_the_reference() {
    let before = "etcdctl user add u:pw\netcdctl role add r\netcdctl role grant-permission r readwrite a b\netcdctl user grant-role u r\n";
    let rows = completion::FORMATS.iter().flat_map(|format| {
        let lines = completion::ANSWERS.iter().chain(coverage::MORE);
        lines.map(move |words| match (*words, *format) {
            // The reference crashes here.
            ("alarm disarm", "-w fields") => String::new(),
            // How wide a column is depends on how long an answer took.
            ("endpoint health", "-w table") => String::new(),
            // How long the message of a member is depends on its ID.
            ("member list", "-w protobuf") => String::new(),
            ("txn", _) => format!(
                "etcdctl txn {format} <<< \"ver(\\\"f\\\") > \\\"0\\\"\\n\\nget f\\nput f 3 --prev-kv\\n\\ndel f --prev-kv\\n\\n\"\n"
            ),
            (words, _) if coverage::only_once(words) => String::new(),
            (words, _) => coverage::row(format, words),
        })
    });
    let table: String = std::iter::once(before.to_owned()).chain(rows).collect();
    compare_talk("formats", &table, &[]);
}

/// The help of every command, asked for in both ways, has the same names and defaults.
#[test]
fn help_has_the_same_structure() {
    let lines = |program: &str, words: &[&str]| -> String {
        let rows = words.iter().flat_map(|words| {
            [
                format!("{program} {words} -h\n"),
                format!("{program} help {words}\n"),
            ]
        });
        rows.collect()
    };
    let table = lines("etcdctl", completion::CTL) + &lines("etcdutl", completion::UTL);
    compare_offline("help", &table);
}

#[test]
fn completions_match_the_reference() {
    compare_offline("completion", completion::COMPLETIONS);
}

#[test]
fn login_errors_without_a_server_match_the_reference() {
    let member = Member::start(&[]);
    let context = beside(&member);
    compare("unreachable-login", |side| {
        run_with_timeouts("unreachable-login", USERS_DOWN, &context, side)
    });
}

/// A lease of each side's own member.
#[test]
fn lease_commands_match_the_reference() {
    let with_lease = |member: &Member| {
        let mut context = beside(member);
        let output = Side::peer()
            .program("etcdctl")
            .args(["--endpoints", &format!("127.0.0.1:{}", member.client)])
            .args(["lease", "grant", "5000", "-w", "json"])
            .output()
            .expect("etcdctl runs");
        let text = String::from_utf8_lossy(&output.stdout);
        let digits = text.split("\"ID\":").nth(1).expect("an ID");
        let id: u64 = digits
            .split(',')
            .next()
            .and_then(|digits| digits.parse().ok())
            .expect("a number");
        context.words.push(("LEASE", format!("{id:x}")));
        context.masks.push((id.to_string(), "LEASE"));
        // Some of what is printed has leading zeros.
        context.masks.push((format!("{id:016x}"), "LEASEX"));
        context.masks.push((format!("{id:x}"), "LEASEX"));
        context.masks.push((varint(id), "LEASEV"));
        context
    };
    let commands = [
        "put k v --lease=LEASE",
        "get k",
        "lease timetolive LEASE",
        "lease timetolive LEASE --keys",
        "lease keep-alive --once LEASE",
        "lease list",
        "put k w --ignore-lease",
    ];
    let mut table = String::new();
    for format in completion::FORMATS {
        for command in commands {
            table.push_str(&format!("etcdctl {command} {format}\n"));
        }
    }
    table.push_str("etcdctl lease revoke LEASE -w json\netcdctl get k\netcdctl lease grant 0\netcdctl lease grant -- -1\netcdctl lease grant 9999999999\n");
    compare("leases", |side| {
        let member = Member::start(&[]);
        run_table_at(&member, &table, &with_lease(&member), side)
    });
}

/// Nothing but the reference on one side, nothing but ours on the other.
#[test]
#[ignore = "needs upstream etcd; without it, this is `basic_commands_match_the_reference`"]
fn basic_commands_match_against_our_server() {
    let [theirs, ours] = SIDES.map(|side| {
        let member = Member::start_as(side, &[]);
        let context = Context {
            engines_differ: true,
            ..beside(&member)
        };
        run_table_at(&member, TALK, &context, side)
    });
    ours.assert_matches(&theirs);
}

#[test]
fn connection_errors_match_the_reference() {
    // The size of each side's database depends on when its first commits fell.
    testkit::compare("etcdctl/unreachable", SIDES, |side| {
        let member = Member::start(&[]);
        let mut context = beside(&member);
        context
            .masks
            .push((format!("tcp/{}", member.client), "tcp/CLIENT"));
        run_with_timeouts("unreachable", DOWN, &context, side).masked(portable)
    });
}

/// An authority with a way to sign.
pub fn authority(dir: &Path, name: &str) -> rcgen::CertifiedIssuer<'static, rcgen::KeyPair> {
    let mut params = rcgen::CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, "etcd-ca");
    let issuer =
        rcgen::CertifiedIssuer::self_signed(params, rcgen::KeyPair::generate().unwrap()).unwrap();
    fs::write(dir.join(format!("{name}.crt")), issuer.pem()).unwrap();
    issuer
}

/// A certificate for `names`, with its key.
pub fn certificate(
    dir: &Path,
    issuer: &rcgen::CertifiedIssuer<'_, rcgen::KeyPair>,
    file: &str,
    names: &[&str],
    until: i32,
) {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = rcgen::CertificateParams::new(names).unwrap();
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, file);
    params.extended_key_usages = vec![
        rcgen::ExtendedKeyUsagePurpose::ServerAuth,
        rcgen::ExtendedKeyUsagePurpose::ClientAuth,
    ];
    params.not_before = rcgen::date_time_ymd(2020, 1, 1);
    params.not_after = rcgen::date_time_ymd(until, 1, 1);
    let key = rcgen::KeyPair::generate().unwrap();
    let certificate = params.signed_by(&key, issuer).unwrap();
    fs::write(dir.join(format!("{file}.crt")), certificate.pem()).unwrap();
    fs::write(dir.join(format!("{file}.key")), key.serialize_pem()).unwrap();
}

#[test]
fn certificate_errors_match_the_reference() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path();
    let (ca, other) = (authority(path, "ca"), authority(path, "other-ca"));
    certificate(path, &ca, "server", &["localhost", "127.0.0.1"], 2100);
    certificate(path, &ca, "expired", &["localhost", "127.0.0.1"], 2021);
    certificate(path, &ca, "named", &["etcd.example"], 2100);
    certificate(path, &ca, "client", &["client"], 2100);
    certificate(path, &other, "stranger", &["client"], 2100);
    fs::write(path.join("text"), "no certificate\n").unwrap();
    let file = |name: &str| path.join(name).display().to_string();
    let start = |name: &str, more: &[&str]| {
        let (cert, key) = (file(&format!("{name}.crt")), file(&format!("{name}.key")));
        let mut flags = vec!["--cert-file", &cert, "--key-file", &key];
        flags.extend(more);
        Member::start(&flags)
    };
    let good = start(
        "server",
        &["--client-cert-auth", "--trusted-ca-file", &file("ca.crt")],
    );
    let (expired, named) = (start("expired", &[]), start("named", &[]));
    let mut context = Context::new(path);
    for (mask, member) in [(":GOOD", &good), (":EXPIRED", &expired), (":NAMED", &named)] {
        context.name_port(mask, member.client);
    }
    context.name_port(":PEER", good.peer);
    context
        .masks
        .push((good.ids()[0][..16].to_owned(), "MEMBERX"));
    compare("tls", |side| run_with_timeouts("tls", TLS, &context, side));
}

/// What a watch prints while keys change. `expected` is `None` while recording.
fn watched(side: Side, member: &Member, more: &[&str], expected: Option<&str>) -> Seen {
    let has_watchers = |count: u8| {
        let metrics = v2::ask(member.client, "GET /metrics").body;
        metrics.contains(&format!("\netcd_debugging_mvcc_watcher_total {count}\n"))
    };
    wait_for("the previous watch to end", || has_watchers(0));
    let [out, err] = [(); 2].map(|()| tempfile::NamedTempFile::new().expect("a file"));
    let mut watch = side
        .program("etcdctl")
        .args(["--endpoints", &format!("127.0.0.1:{}", member.client)])
        .args(["watch", "k", "--prefix", "--prev-kv"])
        .args(more)
        .stdout(out.reopen().expect("the file"))
        .stderr(err.reopen().expect("the file"))
        .spawn()
        .expect("the program starts");
    wait_for("the watch", || has_watchers(1));
    for change in ["put k1 v", "put other v", "put k2 w", "del k1", "del k2"] {
        offline::ctl(member, &Vec::from_iter(change.split(' ')));
    }
    let (context, start) = (beside(member), Instant::now());
    let seen = loop {
        std::thread::sleep(Duration::from_millis(100));
        let status = watch.try_wait().expect("its status");
        let seen = context.seen(&Output {
            status: status.unwrap_or(ExitStatus::from_raw(nix::libc::SIGKILL)),
            stdout: fs::read(&out).expect("the file"),
            stderr: fs::read(&err).expect("the file"),
        });
        if expected == Some(&seen.to_string()) || start.elapsed() > Duration::from_secs(10) {
            break seen;
        }
    };
    watch.kill().expect("a process of ours");
    watch.wait().expect("the watch ends");
    match more {
        ["-w", "table"] => assert!(seen.stderr.contains("not supported"), "{seen}"),
        _ => assert!(!seen.stdout.is_empty(), "{seen}"),
    }
    seen
}

#[test]
fn watches_match_the_reference() {
    let formats = [
        &[][..],
        &["-w", "json"],
        &["-w", "fields"],
        &["-w", "table"],
        &["-w", "protobuf"],
        &["--hex"],
        &["--", "sh", "-c", "env | grep ^ETCD_ | sort"],
    ];
    let recorded = testkit::expected("etcdctl/watch");
    compare("watch", |side| {
        let member = Member::start(&[]);
        let watch = |more| {
            let row = format!("watch {more:?}");
            let expected = recorded.as_ref().map(|recorded| recorded.answer(&row));
            (row, watched(side, &member, more, expected))
        };
        formats.into_iter().map(watch).collect()
    });
}

/// Saves a snapshot of a member, and copies its database.
fn save_databases(dir: &Path) {
    let member = Member::start(&[]);
    let endpoint = format!("127.0.0.1:{}", member.client);
    for n in 0..40 {
        let put = [format!("/registry/pods/default/p{n}"), "v".repeat(100)];
        let output = Side::peer()
            .program("etcdctl")
            .args(["--endpoints", &endpoint, "put"])
            .args(put)
            .output();
        assert!(output.expect("etcdctl runs").status.success());
    }
    let saved = Side::Ours
        .program("etcdctl")
        .args(["--endpoints", &endpoint, "snapshot", "save"])
        .arg(dir.join("s.db"))
        .output()
        .expect("our etcdctl runs");
    assert!(saved.status.success(), "{saved:?}");
    fs::copy(
        member.dir.path().join("data/member/snap/db"),
        dir.join("live.db"),
    )
    .unwrap();
}

/// Adds the other files that the rows of [`FILES`] name.
fn add_damaged_files(dir: &Path) {
    fs::write(dir.join("text.db"), "hi\n").unwrap();
    fs::write(dir.join("empty.db"), "").unwrap();
    let noise: Vec<u8> = (0..65_536u32)
        .map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8)
        .collect();
    fs::write(dir.join("noise.db"), noise).unwrap();
    // A bit of a value, so that every page still makes sense.
    let mut flipped = fs::read(dir.join("s.db")).unwrap();
    let at = flipped
        .windows(20)
        .position(|window| window == [b'v'; 20])
        .unwrap();
    flipped[at] ^= 1;
    fs::write(dir.join("flipped.db"), flipped).unwrap();
    list_a_free_page_twice(&dir.join("live.db"), &dir.join("twice.db"));
    fs::create_dir(dir.join("exists")).unwrap();
    fs::write(dir.join("exists/file"), "").unwrap();
}

/// Copies a database and damages the list of its free pages.
fn list_a_free_page_twice(from: &Path, to: &Path) {
    fs::copy(from, to).unwrap();
    let options = bolt::Options {
        freelist_sync: true,
        ..bolt::Options::default()
    };
    let db = bolt::Db::open(to, options).unwrap();
    let mut tx = db.begin_write().unwrap();
    tx.put(b"meta", b"some", b"thing").unwrap();
    tx.commit().unwrap();
    db.close().unwrap();
    let raw = bolt::surgery::RawFile::open(to).unwrap();
    let (_, meta) = raw.active_meta().unwrap();
    let mut list = raw.read_page(meta.freelist).unwrap();
    assert!(list.header.count >= 2, "{:?}", list.header);
    list.data.copy_within(16..24, 24);
    raw.write_page(meta.freelist, &list.data).unwrap();
}

/// Runs [`FILES`] in a copy of `source`, and describes the files that it leaves there.
fn work_on_files(side: Side, source: &Path) -> (Transcript, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    copy_tree(&source.join("."), dir.path());
    let context = Context::new(dir.path());
    let mut seen = run_table(FILES, &context, side, &[]);
    let read = |file: &str| fs::read(dir.path().join(file)).unwrap();
    for (data, wal) in RESTORED {
        let line = format!("etcdutl snapshot status {data}/member/snap/db -w json");
        seen.add(&line, context.run(Side::peer(), &Row::parse(&line), &[]));
        let segment = format!("{wal}/{FIRST_SEGMENT}");
        seen.add(&segment, testkit::digest(&read(&segment)));
    }
    // A failed restore leaves nothing behind, except a copy of the file that it refused.
    assert!(side == Side::Theirs || !dir.path().join("new").exists());
    for refused in ["new1", "new2", "new3", "twice"] {
        assert!(!dir.path().join(refused).join("member/wal").exists());
        let copy = format!("{refused}/member/snap/db");
        seen.add(&copy, testkit::digest(&read(&copy)));
    }
    (seen, dir)
}

#[test]
fn file_commands_match_the_reference() {
    let source = testkit::archived_directory("snapshot", &save_databases);
    add_damaged_files(source.path());
    testkit::compare("etcdutl/files", SIDES, |side| {
        let (seen, dir) = work_on_files(side, source.path());
        assert_served(&dir.path().join("restored"));
        seen
    });
}

#[test]
#[ignore = "needs upstream programs to open our files"]
fn both_implementations_read_our_snapshot() {
    let source = tempfile::tempdir().unwrap();
    save_databases(source.path());
    add_damaged_files(source.path());
    let [theirs, ours] = SIDES.map(|side| work_on_files(side, source.path()).0);
    ours.assert_matches(&theirs);
}

const FIRST_SEGMENT: &str = "0000000000000000-0000000000000000.wal";

/// Starts etcd on a restored directory, then reads and writes.
fn assert_served(data: &Path) {
    let server = offline::Server::start(Side::peer(), data, &[]);
    let members = server.ask(&["member", "list"]);
    assert!(members.starts_with("8e9e05c52164694d, "), "{members}");
    let value = server.ask(&["get", "/registry/pods/default/p39", "--print-value-only"]);
    assert_eq!(value.trim(), "v".repeat(100));
    assert_eq!(server.ask(&["put", "after", "restore"]), "OK\n");
}
