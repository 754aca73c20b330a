//! Data directories with missing, replaced or moved files. Like upstream etcd, a member either
//! serves the data or refuses to start without modifying anything.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use Side::Ours;
use serde_json::{Value, json};
use testkit::{Transcript, eventually};

use crate::support::endpoint::base64;
use crate::support::etcd::{Cluster, Plan};
use crate::support::side::{SIDES, Side};
use crate::support::{free_port, program};

/// Few entries between raft snapshots, and quick elections.
const FLAGS: &[&str] = &[
    "--snapshot-count=10",
    "--heartbeat-interval=20",
    "--election-timeout=200",
];

/// How a start went.
#[derive(Debug, PartialEq)]
enum Start {
    /// It serves so many keys.
    Serves(u64),
    /// The exit status, and the level, message and error of the last log record.
    Refuses(Option<i32>, Value, Value, Value),
}

fn copy(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    let copied = Command::new("cp").arg("-r").arg(from).arg(to).status();
    assert!(copied.expect("cp runs").success());
}

fn put_keys(cluster: &Cluster, count: usize) {
    for number in 0..count {
        let put = cluster.endpoint(0).put(&format!("k{number}"), "v");
        put.unwrap_or_else(|error| panic!("{error}; {}", cluster.logs()));
    }
}

fn keys(cluster: &Cluster, at: usize) -> Result<u64, String> {
    let all = json!({"key": base64("k"), "range_end": base64("l"), "count_only": true});
    let found = cluster
        .endpoint(at)
        .post("/v3/kv/range", &all)
        .map_err(|error| format!("{error}; {}", cluster.logs()))?;
    let count = found["count"].as_str().map_or(Ok(0), str::parse::<u64>);
    count.map_err(|error| error.to_string())
}

/// Runs the first member until it serves or has ended.
fn start(cluster: &mut Cluster, side: Side) -> Start {
    cluster.members[0].side = side;
    fs::write(cluster.log_path(0), "").expect("a log");
    cluster.run(0);
    let ended = |log: &str| {
        log.lines()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok())
            .find(|line| line["level"] == "panic" || line["level"] == "fatal")
    };
    let seen = eventually("a start or an end", || match ended(&cluster.log(0)) {
        Some(line) => Ok(Err(line)),
        None => keys(cluster, 0).map(Ok),
    });
    match seen {
        Ok(count) => {
            cluster.kill(0);
            Start::Serves(count)
        }
        Err(line) => Start::Refuses(
            cluster.await_exit(0),
            line["level"].clone(),
            line["msg"].clone(),
            line["error"].clone(),
        ),
    }
}

/// Damages to a stopped member's data directory.
type Damage<'a> = &'a dyn Fn(&Path);

#[test]
fn a_missing_database_is_not_treated_as_empty() {
    let plan = Plan {
        flags: FLAGS,
        ..Plan::default()
    };
    let mut cluster = Cluster::start(&[Ours], &plan);
    let saved = cluster.home.path().join("saved");
    let older = cluster.home.path().join("older.db");
    put_keys(&cluster, 15);
    cluster.stop(0);
    let db = cluster.dir(0).join("member/snap/db");
    fs::copy(&db, &older).expect("a copy");
    cluster.run(0);
    cluster.settle();
    put_keys(&cluster, 40);
    cluster.stop(0);
    copy(&cluster.dir(0), &saved);

    let remove = |dir: &Path, suffix: &str| {
        for entry in fs::read_dir(dir).expect("a directory").flatten() {
            if entry.file_name().to_string_lossy().ends_with(suffix) {
                fs::remove_file(entry.path()).expect("a file");
            }
        }
    };
    let rows: [(&str, Damage<'_>); 7] = [
        ("untouched", &|_| {}),
        ("the database is emptied", &|member| {
            fs::write(member.join("snap/db"), "").expect("a file");
        }),
        ("the database is deleted", &|member| {
            fs::remove_file(member.join("snap/db")).expect("a file");
        }),
        ("the database is an older one", &|member| {
            fs::copy(&older, member.join("snap/db")).expect("a copy");
        }),
        ("the database is no database", &|member| {
            fs::write(member.join("snap/db"), "none\n".repeat(9999)).expect("a file");
        }),
        ("all is in the log", &|member| {
            remove(&member.join("snap"), ".snap");
            fs::write(member.join("snap/db"), "").expect("a file");
        }),
        ("the log is deleted", &|member| {
            fs::remove_dir_all(member.join("wal")).expect("a log");
        }),
    ];
    let starts = testkit::compare("etcd/damaged-directories", SIDES, |side| {
        let mut starts = Transcript::default();
        for (what, damage) in rows {
            copy(&saved, &cluster.dir(0));
            damage(&cluster.dir(0).join("member"));
            let before = fs::read(&db).ok();
            match start(&mut cluster, side) {
                Start::Serves(count) => starts.add(what, format!("serves {count} keys")),
                Start::Refuses(status, level, message, error) => {
                    assert!(
                        side != Ours || fs::read(&db).ok() == before,
                        "{what}: the database changed"
                    );
                    let line = format!("{level} {message} {error}\n")
                        .replace(&*cluster.dir(0).to_string_lossy(), "DIR");
                    starts.add(what, testkit::outcome(status, "", &line));
                }
            }
        }
        starts
    });
    assert_eq!(
        (starts.count("serves 40 keys"), starts.count("exit status")),
        (3, 4)
    );
}

/// Restores a snapshot for each member of a new cluster, whose log then begins elsewhere.
fn restored_with_a_new_log(members: usize) {
    let plan = Plan {
        flags: FLAGS,
        ..Plan::default()
    };
    let mut cluster = Cluster::start(&vec![Ours; members], &plan);
    put_keys(&cluster, 30);
    let snapshot = cluster.home.path().join("s.db");
    let etcdctl = |words: &[&str]| {
        let done = Command::new(program()).arg("etcdctl").args(words).output();
        let done = done.expect("etcdctl runs");
        assert!(done.status.success(), "{done:?}");
    };
    let file = snapshot.display().to_string();
    let url = cluster.client_url(0);
    etcdctl(&["--endpoints", &url, "snapshot", "save", &file]);
    for at in 0..members {
        cluster.kill(at);
        fs::remove_dir_all(cluster.dir(at)).expect("a directory");
        // The old ports may be taken meanwhile.
        (cluster.members[at].client, cluster.members[at].peer) = (free_port(), free_port());
    }
    let urls: Vec<_> = (0..members).map(|at| cluster.peer_url(at)).collect();
    let initial = urls
        .iter()
        .enumerate()
        .map(|(at, url)| format!("m{at}={url}"));
    let initial = initial.collect::<Vec<_>>().join(",");
    for (at, url) in urls.iter().enumerate() {
        let (name, dir) = (format!("m{at}"), cluster.dir(at).display().to_string());
        etcdctl(&[
            "snapshot",
            "restore",
            &file,
            "--name",
            &name,
            "--data-dir",
            &dir,
            "--initial-cluster",
            &initial,
            "--initial-advertise-peer-urls",
            url,
        ]);
        let wal: PathBuf = cluster.home.path().join(format!("wal{at}"));
        cluster.members[at].flags = vec![
            format!("--wal-dir={}", wal.display()),
            format!("--initial-cluster={initial}"),
        ];
        cluster.run(at);
    }
    cluster.settle();
    for at in 0..members {
        assert_eq!(keys(&cluster, at), Ok(30), "m{at}");
    }
    let put = cluster.endpoint(0).put("k-new", "v");
    put.unwrap_or_else(|error| panic!("{error}; {}", cluster.logs()));
    cluster.expect_equal();
}

/// Of three members, one has lost its log: it can't be founded again, nor go on.
#[test]
fn a_missing_wal_is_reported() {
    // Only a leader that remembers the member's log exposes the loss, so the leader must not change.
    let plan = Plan {
        flags: &["--election-timeout=4000"],
        ..Plan::default()
    };
    let mut cluster = Cluster::start(&[Ours, Side::peer(), Ours], &plan);
    cluster.lead(0);
    put_keys(&cluster, 5);
    cluster.settle();
    let id: u64 = cluster.id(2).parse().expect("an ID");
    cluster.stop(2);
    testkit::compare("etcd/lost-log", SIDES, |side| {
        cluster.members[2].side = side;
        Transcript::from_iter(["new", "existing"].map(|state| {
            // A start that was refused has made none.
            let _ = fs::remove_dir_all(cluster.dir(2).join("member/wal"));
            fs::write(cluster.log_path(2), "").expect("a log");
            cluster.members[2].flags = vec![format!("--initial-cluster-state={state}")];
            cluster.run(2);
            let status = cluster.await_exit(2);
            let log = cluster.log(2);
            let mut last = log.lines().filter_map(|line| {
                let line = serde_json::from_str::<Value>(line).ok()?;
                let is_last = line["level"] == "panic" || line["level"] == "fatal";
                is_last.then(|| format!("{}: {}", line["msg"], line["error"]))
            });
            // The leader's last index moves on.
            let last = last.next_back().unwrap_or(log.clone());
            let last = last
                .replace(&format!("{id:x}"), "MEMBER")
                .replace(|c: char| c.is_ascii_digit(), "");
            (
                cluster.members[2].flags.concat(),
                testkit::outcome(status, "", &(last + "\n")),
            )
        }))
    });
}

#[test]
fn a_restored_member_with_a_new_log_leads_and_serves() {
    restored_with_a_new_log(1);
}

#[test]
fn restored_members_with_new_logs_elect_a_leader() {
    restored_with_a_new_log(3);
}
