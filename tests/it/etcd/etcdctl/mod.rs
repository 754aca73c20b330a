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
mod users;
mod v2;
mod v2_backup;
mod versions;

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{ExitStatus, Output};
use std::time::Duration;

use testkit::{Transcript, ensure, eventually, wait_until};

use crate::support::certificates::{authority, certificate};
use crate::support::copy_tree;
use crate::support::endpoint::{get, plain};
use crate::support::etcdctl::{
    Context, Outcome, Row, context_for, portable, run_retrying_resets, run_table, varint,
};
use crate::support::member::{FAST_BCRYPT, Member, NO_PERIODIC_COMMITS};
use crate::support::side::{SIDES, Side};
use rows::{BASIC_COMMANDS, FILES, MISTAKES, RESTORED, TLS, UNREACHABLE};
use users::{UNREACHABLE_LOGINS, USERS};

/// Like [`run_table`], for rows that are meant to time out. On a busy machine, a short timeout can
/// expire before the first response, so longer ones are tried if the answer isn't the recorded one.
fn run_with_timeouts(name: &str, table: &str, context: &Context, side: Side) -> Transcript {
    let recorded = testkit::expected(&format!("etcdctl/{name}"));
    let run = |line| {
        let expected = recorded.as_ref().map(|recorded| recorded.answer(line));
        let mut answer = String::new();
        for timeout in &["300ms", "2s", "8s", "30s"][usize::from(expected.is_none())..] {
            let flag = format!("--command-timeout={timeout}");
            answer = run_retrying_resets(context, side, &Row::parse(line), &[&flag]).to_string();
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

#[test]
fn basic_commands_match_the_reference() {
    compare_with_server("conversation", BASIC_COMMANDS, &[]);
}

/// Compares a table, for which each side gets a new member with these extra flags.
fn compare_with_server(name: &str, table: &str, more: &[&str]) -> Transcript {
    compare(name, |side| {
        let member = Member::start(&[&[NO_PERIODIC_COMMITS], more].concat());
        run_table_at(&member, table, &context_for(&member), side)
    })
}

#[test]
fn user_and_role_commands_match_the_reference() {
    compare_with_server("users", USERS, &[FAST_BCRYPT]);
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
    compare_with_server("formats", &table, &[]);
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
    let context = context_for(&member);
    compare("unreachable-login", |side| {
        run_with_timeouts("unreachable-login", UNREACHABLE_LOGINS, &context, side)
    });
}

/// A lease of each side's own member.
#[test]
fn lease_commands_match_the_reference() {
    let with_lease = |member: &Member| {
        let mut context = context_for(member);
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
        // Some formats print leading zeros.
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
        let member = Member::start_wide();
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
            ..context_for(&member)
        };
        run_table_at(&member, BASIC_COMMANDS, &context, side)
    });
    ours.assert_matches(&theirs);
}

#[test]
fn connection_errors_match_the_reference() {
    // The size of each side's database depends on when its first commits fell.
    testkit::compare("etcdctl/unreachable", SIDES, |side| {
        let member = Member::start(&[]);
        let mut context = context_for(&member);
        context
            .masks
            .push((format!("tcp/{}", member.client), "tcp/CLIENT"));
        run_with_timeouts("unreachable", UNREACHABLE, &context, side).masked(portable)
    });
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
fn watched(side: Side, member: &Member, more: &[&str], expected: Option<&str>) -> Outcome {
    let has_watchers = |count: u8| {
        let metrics = get(&plain(member.client), "/metrics").body;
        metrics.contains(&format!("\netcd_debugging_mvcc_watcher_total {count}\n"))
    };
    wait_until("the previous watch to end", || has_watchers(0));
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
    wait_until("the watch", || has_watchers(1));
    for change in ["put k1 v", "put other v", "put k2 w", "del k1", "del k2"] {
        member.etcdctl(&Vec::from_iter(change.split(' ')));
    }
    let context = context_for(member);
    let mut read = || {
        let status = watch.try_wait().expect("its status");
        context.seen(&Output {
            status: status.unwrap_or(ExitStatus::from_raw(nix::libc::SIGKILL)),
            stdout: fs::read(&out).expect("the file"),
            stderr: fs::read(&err).expect("the file"),
        })
    };
    match expected {
        Some(expected) => eventually(expected, || {
            let seen = read().to_string();
            ensure(seen == expected, seen)
        }),
        // Only while recording. A truncated recording would fail the next comparison.
        None => std::thread::sleep(Duration::from_secs(10)),
    }
    let seen = read();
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
    let server = Member::open(Side::peer(), data, &[]);
    let members = server.etcdctl(&["member", "list"]);
    assert!(members.starts_with("8e9e05c52164694d, "), "{members}");
    let value = server.etcdctl(&["get", "/registry/pods/default/p39", "--print-value-only"]);
    assert_eq!(value.trim(), "v".repeat(100));
    assert_eq!(server.etcdctl(&["put", "after", "restore"]), "OK\n");
}
