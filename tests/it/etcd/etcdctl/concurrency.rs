//! Commands that coordinate with each other: locks, elections and mirrors. Our client and upstream's
//! share one member.

use std::io::Read as _;
use std::net::TcpListener;
use std::process::{Output, Stdio};
use std::time::Duration;

use testkit::{Transcript, consistently, ensure, eventually, outcome, wait_until};

use super::compare;
use crate::support::Running;
use crate::support::member::Member;
use crate::support::process::Process;
use crate::support::side::Side;

/// Starts an etcdctl command that keeps running.
fn start(side: Side, member: &Member, args: &[&str]) -> Running {
    Running::start(
        side.program("etcdctl")
            .args(["--endpoints", &endpoint(member)])
            .args(args),
    )
}

#[track_caller]
fn await_lines(command: &Running, count: usize) {
    eventually(&format!("{count} lines"), || {
        ensure(command.stdout().lines().count() >= count, command.output())
    });
}

/// Sends SIGINT, and returns the exit status and standard error.
fn interrupt(command: Running) -> (Option<i32>, String) {
    command.signal("INT");
    let ended = command.wait();
    (Some(ended.status), ended.stderr)
}

/// Waits until `waiter` has queued up as the second key under `prefix`, and checks that it blocks.
#[track_caller]
fn assert_blocks(waiter: &Running, member: &Member, prefix: &str) {
    wait_until("a second key", || {
        member
            .etcdctl(&["get", prefix, "--prefix", "--keys-only"])
            .matches(prefix)
            .count()
            == 2
    });
    consistently("that it waits", Duration::from_millis(300), || {
        ensure(waiter.stdout().is_empty(), waiter.stdout())
    });
}

fn endpoint(member: &Member) -> String {
    format!("127.0.0.1:{}", member.client)
}

fn ask(side: Side, member: &Member, words: &[&str]) -> Output {
    side.program("etcdctl")
        .args(["--endpoints", &endpoint(member)])
        .args(words)
        .output()
        .expect("etcdctl runs")
}

fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn a_lock_has_one_holder_at_a_time() {
    let member = Member::start(&[]);
    let (peer, ours) = (Side::peer(), Side::Ours);
    for (first, second) in [(peer, ours), (ours, peer), (ours, ours)] {
        let holder = start(first, &member, &["lock", "l", "--ttl", "60"]);
        await_lines(&holder, 1);
        let key = holder
            .stdout()
            .lines()
            .next()
            .unwrap_or_default()
            .to_owned();
        let id = key.strip_prefix("l/").expect("the key of the lock");
        assert!(id.bytes().all(|b| b.is_ascii_hexdigit()), "{key}");
        let waiter = start(second, &member, &["lock", "l"]);
        assert_blocks(&waiter, &member, "l/");
        assert_eq!(interrupt(holder).0, Some(0));
        await_lines(&waiter, 1);
        assert_ne!(waiter.stdout().lines().next(), Some(key.as_str()));
        assert_eq!(interrupt(waiter).0, Some(0));
        let left = ask(Side::peer(), &member, &["get", "l/", "--prefix"]);
        assert_eq!(text(&left), "", "the lock is given up");
    }
}

#[test]
fn an_interrupted_waiter_leaves_no_key() {
    let member = Member::start(&[]);
    let holder = start(Side::peer(), &member, &["lock", "l"]);
    await_lines(&holder, 1);
    compare("lock-interrupted", |side| {
        let waiter = start(side, &member, &["lock", "l"]);
        let keys = || {
            text(&ask(
                Side::peer(),
                &member,
                &["get", "l/", "--prefix", "--keys-only"],
            ))
        };
        wait_until("a second key", || keys().matches("l/").count() == 2);
        let (status, stderr) = interrupt(waiter);
        wait_until("its end", || keys().matches("l/").count() == 1);
        if side == Side::Ours {
            assert_eq!(stderr, "Error: context canceled\n");
        }
        Transcript::of("lock l, then SIGINT", outcome(status, "", ""))
    });
}

/// The server accepts connections and never answers. Without a lease, there is nothing to release.
#[test]
fn a_signal_ends_a_client_that_waits_for_a_lease() {
    let mute = TcpListener::bind("127.0.0.1:0").expect("a port");
    let endpoint = mute.local_addr().expect("an address").to_string();
    let rows: [&[&str]; 3] = [&["lock", "l"], &["elect", "e", "v"], &["elect", "-l", "e"]];
    compare("signals", |side| {
        let mut seen = Transcript::default();
        for words in rows {
            for signal in ["INT", "TERM"] {
                let mut process = Process::start(
                    side.program("etcdctl")
                        .args(["--endpoints", &endpoint])
                        .args(words),
                );
                let (mut connection, _) = mute.accept().expect("a connection");
                connection.read_exact(&mut [0; 3]).expect("HTTP/2");
                seen.add(
                    format!("{}, then SIG{signal}", words.join(" ")),
                    process.signal(signal),
                );
            }
        }
        seen
    });
}

#[test]
fn a_command_runs_under_the_lock() {
    let member = Member::start(&[]);
    let show = "echo $ETCD_LOCK_KEY | cut -c1-2; test -n \"$ETCD_LOCK_REV\" && echo a revision";
    let rows: [&[&str]; 7] = [
        &["lock", "l", "--", "sh", "-c", show],
        &["lock", "l", "true"],
        &["lock", "l", "--", "sh", "-c", "exit 7"],
        &["lock", "l", "--", "sh", "-c", "kill -9 $$"],
        &["lock", "l", "nosuchprogram"],
        &["lock", "l", "/nosuchprogram"],
        &[
            "lock",
            "l",
            "--ttl",
            "0",
            "--",
            "sh",
            "-c",
            "cat; echo said >&2",
        ],
    ];
    compare("lock-command", |side| {
        Transcript::from_iter(rows.map(|row| {
            let output = ask(side, &member, row);
            let stderr = String::from_utf8_lossy(&output.stderr);
            (
                row.join(" "),
                outcome(output.status.code(), &text(&output), &stderr),
            )
        }))
    });
}

#[test]
fn an_election_has_one_leader() {
    let member = Member::start(&[]);
    let (peer, ours) = (Side::peer(), Side::Ours);
    for (first, second) in [(peer, ours), (ours, peer)] {
        let observers = [peer, ours].map(|side| start(side, &member, &["elect", "-l", "e"]));
        let leader = start(first, &member, &["elect", "e", "one"]);
        await_lines(&leader, 2);
        // An observer that starts late would miss the first leader.
        for observer in &observers {
            await_lines(observer, 2);
        }
        let candidate = start(second, &member, &["elect", "e", "two"]);
        assert_blocks(&candidate, &member, "e/");
        assert_eq!(interrupt(leader).0, Some(0));
        await_lines(&candidate, 2);
        assert!(candidate.stdout().contains("two"));
        for observer in &observers {
            await_lines(observer, 4);
        }
        assert_eq!(observers[0].stdout(), observers[1].stdout());
        // Stop the observers while there is a leader. Otherwise they ask for the next one, and
        // report the interrupted request.
        let ends = observers.map(interrupt);
        assert_eq!(ends[0], ends[1]);
        assert_eq!(interrupt(candidate).0, Some(0));
    }
}

#[test]
fn an_expired_session_is_reported() {
    let member = Member::start(&[]);
    compare("lock-expired", |side| {
        let holder = start(side, &member, &["lock", "l", "--ttl", "2"]);
        await_lines(&holder, 1);
        let key = holder
            .stdout()
            .lines()
            .next()
            .unwrap_or_default()
            .to_owned();
        let id = key.trim_start_matches("l/").to_owned();
        assert!(
            ask(Side::peer(), &member, &["lease", "revoke", &id])
                .status
                .success()
        );
        let ended = holder.wait();
        let (status, said) = (Some(ended.status), ended.stderr);
        assert_eq!(said, "Error: session expired\n");
        Transcript::of("lock l, then lease revoke", outcome(status, "", &said))
    });
}

/// All keys and values of a member.
fn contents(member: &Member) -> String {
    text(&ask(Side::peer(), member, &["get", "", "--prefix"]))
}

/// Runs a transaction that is read from standard input.
fn write_all(member: &Member, input: &str) {
    use std::io::Write as _;
    let mut process = Side::Ours
        .program("etcdctl")
        .args(["--endpoints", &endpoint(member), "txn"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .expect("etcdctl starts");
    let stdin = process.stdin.take();
    stdin
        .expect("a pipe")
        .write_all(input.as_bytes())
        .expect("it reads");
    assert!(process.wait().expect("it ends").success());
}

#[test]
fn make_mirror_copies_changes() {
    let rows: [&[&str]; 4] = [
        &[],
        &["--prefix", "/a/"],
        &["--prefix", "/a/", "--dest-prefix", "/b/"],
        &["--prefix", "/a/", "--no-dest-prefix"],
    ];
    let source = Member::start(&[]);
    // More keys than a page of the first copy has, 50 in a transaction.
    for start in (0..1050).step_by(50) {
        let puts: String = (start..start + 50)
            .map(|number| format!("put /a/{number} v\n"))
            .collect();
        write_all(&source, &format!("\n{puts}\n\n"));
    }
    compare("make-mirror", |side| {
        let mut seen = Transcript::default();
        for row in rows {
            // Otherwise a thousand puts in a row would each wait for the disk.
            let mirror = Member::start(&["--unsafe-no-fsync"]);
            let destination = endpoint(&mirror);
            let words: Vec<&str> = ["make-mirror", &destination]
                .into_iter()
                .chain(row.iter().copied())
                .collect();
            let running = start(side, &source, &words);
            wait_until("the first copy", || contents(&mirror).contains("1000"));
            for change in [
                &["put", "/a/new", "1"][..],
                &["put", "/a/new", "2"],
                &["put", "elsewhere", "3"],
                &["del", "/a/0"],
                &["put", "/a/last", "4"],
            ] {
                assert!(ask(Side::peer(), &source, change).status.success());
            }
            wait_until("the changes", || contents(&mirror).contains("last"));
            drop(running);
            let copy = contents(&mirror);
            assert!(!copy.contains("/a/0\n"), "{copy}");
            seen.add(format!("make-mirror {row:?}"), copy.replace('\n', " "));
            for change in [
                &["put", "/a/0", "v"][..],
                &["del", "/a/new"],
                &["del", "elsewhere"],
                &["del", "/a/last"],
            ] {
                assert!(ask(Side::peer(), &source, change).status.success());
            }
        }
        seen
    });
}
