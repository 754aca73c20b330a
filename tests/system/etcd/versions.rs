//! Moving between etcd 3.5, 3.6 and 3.7: rolling upgrades and downgrades under load, data
//! directories and snapshots, and labs. The tests named `later_lines_…` in other modules compare
//! the answers of each minor release.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use std::{fs, panic, thread};

use etcd_version::Minor::{self, V3_5, V3_6, V3_7};
use serde_json::json;
use testkit::{TIMEOUT, Transcript, eventually};

use crate::support::etcd::{Cluster, Plan};
use crate::support::load::{expect_all, write};
use crate::support::side::Side;
use crate::support::{Home, LAB, copy_tree, labs, run};

/// Chooses the implementation for each minor release.
type Maker = fn(Minor) -> Side;

const OURS: Maker = Side::OursAt;
const THEIRS: Maker = |minor| match minor {
    V3_5 => Side::Theirs,
    minor => Side::TheirsAt(minor),
};

const FAST_ELECTIONS: Plan<'_> = Plan {
    flags: &["--heartbeat-interval=20", "--election-timeout=200"],
    secure: false,
};

/// Runs `etcdctl` or `etcdutl`, which must succeed.
#[track_caller]
fn tool(side: Side, dir: &Path, command: &str) {
    let side = match side {
        Side::OursAt(_) => side,
        _ => Side::TheirsAt(side.minor()),
    };
    let (name, args) = command.split_once(' ').expect("arguments");
    run(
        side.program(name).args(args.split(' ')).current_dir(dir),
        "",
    )
    .expect(0);
}

/// Waits until each member reports its own version, and `minor` as the cluster and storage version.
#[track_caller]
fn await_version(cluster: &Cluster, minor: Minor) {
    for at in cluster.running() {
        let (own, version) = (
            cluster.members[at].side.minor(),
            format!("{}.0", minor.name()),
        );
        let mut wanted = json!({"etcdserver": own.version(), "etcdcluster": version});
        if own > V3_5 {
            wanted["storage"] = version.into();
        }
        eventually(&format!("m{at} to report {wanted}"), || {
            match cluster.endpoint(at).ask(TIMEOUT, "GET", "/version", "") {
                Ok(answer) if answer.json() == wanted => Ok(()),
                other => Err(format!("{other:?}; {}", cluster.logs())),
            }
        });
    }
}

/// Waits until the first member's peer port reports this downgrade state, retrying `change`.
fn await_downgrade(cluster: &Cluster, enabled: bool, change: &dyn Fn()) {
    let mut peer = cluster.endpoint(0);
    peer.port = cluster.members[0].peer;
    eventually("the downgrade state", || {
        change();
        match peer.ask(TIMEOUT, "GET", "/downgrade/enabled", "") {
            Ok(answer) if answer.body == enabled.to_string() => Ok(()),
            other => Err(format!("{other:?}; {}", cluster.logs())),
        }
    });
}

/// Replaces the members one by one with those of `minor`. `written` counts acknowledged writes.
fn roll(cluster: &mut Cluster, minor: Minor, makers: [Maker; 3], written: &AtomicUsize) {
    let from = cluster.members[0].side.minor();
    // A new leader decides the version at once, instead of after four seconds.
    let elect = |cluster: &Cluster| cluster.lead((cluster.leader() + 1) % makers.len());
    if minor < from {
        let enable = json!({"action": "ENABLE", "version": minor.name()});
        await_downgrade(cluster, true, &|| {
            drop(
                cluster
                    .endpoint(0)
                    .post("/v3/maintenance/downgrade", &enable),
            )
        });
        elect(cluster);
    }
    for (at, maker) in makers.into_iter().enumerate() {
        await_version(cluster, minor.min(from));
        let before = written.load(Ordering::SeqCst);
        cluster.stop(at);
        eventually("writes while a member is down", || {
            (written.load(Ordering::SeqCst) > before + 10)
                .then_some(())
                .ok_or_else(|| cluster.logs())
        });
        let prefix = if minor == V3_5 { "experimental-" } else { "" };
        cluster.members[at].flags = vec![
            format!("--{prefix}downgrade-check-time=200ms"),
            format!("--{prefix}snapshot-catchup-entries=5"),
        ];
        cluster.members[at].side = maker(minor);
        cluster.run(at);
        cluster.settle_one(at);
    }
    elect(cluster);
    await_version(cluster, minor);
    await_downgrade(cluster, false, &|| {});
}

/// Takes a cluster from 3.5 to 3.7 and back under load. The makers rotate with each step, so that
/// they take over each other's data directories.
fn upgrade_and_downgrade(mut makers: [Maker; 3], plan: &Plan<'_>) -> Cluster {
    let mut cluster = Cluster::start(&makers.map(|maker| maker(V3_5)), plan);
    let (stop, written) = (AtomicBool::new(false), AtomicUsize::new(0));
    let endpoints = [0, 1, 2].map(|at| cluster.endpoint(at));
    let acknowledged = thread::scope(|scope| {
        let (endpoints, stop, written) = (&endpoints, &stop, &written);
        let (count, pause) = match std::env::var("KUBEDRILL_UPGRADE_WRITERS") {
            Ok(count) => (count.parse().expect("a number of writers"), Duration::ZERO),
            Err(_) => (1, Duration::from_millis(4)),
        };
        let writers = Vec::from_iter(
            (0..count).map(|at| scope.spawn(move || write(at, endpoints, stop, written, pause))),
        );
        let rolled = panic::catch_unwind(panic::AssertUnwindSafe(|| {
            for minor in [V3_6, V3_7, V3_6, V3_5] {
                makers.rotate_left(1);
                roll(&mut cluster, minor, makers, written);
            }
        }));
        stop.store(true, Ordering::SeqCst);
        rolled.unwrap_or_else(|panic| panic::resume_unwind(panic));
        Vec::from_iter(
            writers
                .into_iter()
                .flat_map(|writer| writer.join().expect("a writer")),
        )
    });
    eprintln!("{} acknowledged writes", acknowledged.len());
    (0..3).for_each(|at| expect_all(&cluster, at, &acknowledged));
    eventually("equal histories", || {
        let hashes = endpoints.each_ref().map(|member| {
            member
                .post("/v3/maintenance/hashkv", &json!({}))
                .unwrap_or_default()["hash"]
                .as_u64()
        });
        (hashes[0].is_some() && hashes == [hashes[0]; 3])
            .then_some(())
            .ok_or(format!("{hashes:?}"))
    });
    cluster
}

#[test]
fn rolling_upgrades_and_downgrades_lose_no_write() {
    upgrade_and_downgrade([OURS; 3], &FAST_ELECTIONS);
}

/// Starts a sole member on its directory, and checks that it serves the key at its own version.
#[track_caller]
fn assert_serves(cluster: &mut Cluster, side: Side) {
    cluster.members[0].side = side;
    cluster.run(0);
    cluster.settle();
    await_version(cluster, side.minor());
    assert_eq!(
        cluster.endpoint(0).get("kept").expect("a read").as_deref(),
        Some("value")
    );
    cluster.endpoint(0).put("more", "value").expect("a write");
    cluster.stop(0);
}

/// Starts a sole member that must refuse its directory; returns the exit status and the reason.
fn refusal(cluster: &mut Cluster, side: Side) -> String {
    fs::remove_file(cluster.log_path(0)).expect("a log");
    cluster.members[0].side = side;
    cluster.run(0);
    let status = cluster.await_exit(0);
    let log = cluster.log(0);
    let mut lines = log
        .lines()
        .filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let line = lines
        .find(|line| line["level"] == "fatal" || line["level"] == "panic")
        .expect(&log);
    let error = line["error"].as_str().filter(|_| line["level"] == "fatal");
    format!("{status:?} {} {} {error:?}", line["level"], line["msg"])
}

/// Puts a member's data directory (`data`) and a snapshot of it (`s.db`) into `dir`.
fn make_files(side: Side, dir: &Path) {
    let mut cluster = Cluster::start(&[side], &FAST_ELECTIONS);
    await_version(&cluster, side.minor());
    cluster.endpoint(0).put("kept", "value").expect("a write");
    tool(
        side,
        dir,
        &format!(
            "etcdctl --endpoints={} snapshot save s.db",
            cluster.client_url(0)
        ),
    );
    cluster.stop(0);
    fs::rename(cluster.dir(0), dir.join("data")).expect("one file system");
}

/// Runs `server` on the files of [`make_files`]: on the snapshot as restored by `restorer`, and on
/// the directory, which it then takes to 3.7. Returns how older servers refuse the directory.
fn take_over(files: &Path, minor: Minor, server: Maker, restorer: Maker) -> Transcript {
    let mut cluster = Cluster::begin(&[OURS(minor)], &FAST_ELECTIONS);
    cluster.kill(0);
    let data = cluster.dir(0);
    // The member may not have created it yet.
    let _ = fs::remove_dir_all(&data);
    tool(
        restorer(minor),
        files,
        &format!(
            "etcdutl snapshot restore s.db --data-dir={}",
            data.display()
        ),
    );
    assert_serves(&mut cluster, server(minor));
    fs::remove_dir_all(&data).expect("a directory");
    fs::rename(files.join("data"), &data).expect("one file system");
    assert_serves(&mut cluster, server(minor));
    let mut seen = Transcript::of("3.5", refusal(&mut cluster, server(V3_5)));
    assert_serves(&mut cluster, server(V3_7));
    seen.add("3.6 after 3.7", refusal(&mut cluster, server(V3_6)));
    tool(
        restorer(V3_7),
        &data,
        "etcdutl migrate --data-dir=. --target-version=3.6",
    );
    seen.add(
        "3.6 after migrate without a downgrade",
        refusal(&mut cluster, server(V3_6)),
    );
    assert_serves(&mut cluster, server(V3_7));
    seen
}

#[test]
fn upstream_files_are_served_upgraded_and_refused() {
    for minor in [V3_6, V3_7] {
        let name = format!("etcd-{}", minor.name());
        testkit::built::compare(&format!("{name}/refusals"), [THEIRS, OURS], |maker| {
            let files = testkit::archived_directory(&name, &|dir| make_files(THEIRS(minor), dir));
            take_over(files.path(), minor, maker, maker)
        });
    }
}

/// What a student finds in a lab with 3.7, before solving it.
const LOOK_AROUND: &str = r#"set -e
etcdctl version | grep -q 3.7.4
sudo etcdutl version | grep -q 3.7.4
kubectl -n kube-system exec etcd-controlplane -- etcd --version | grep -q 3.7.4
etcdctl snapshot restore x --data-dir y 2>&1 | grep -q 'unknown flag: --data-dir'
name=etcd-v3.6.17-linux-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
wget -q https://storage.googleapis.com/etcd/v3.6.17/$name.tar.gz
tar xzf $name.tar.gz
cp $name/etcd /tmp/
/tmp/etcd --version | grep -q 3.6.17
set +e
"#;

#[test]
fn etcdutl_solves_the_first_lab_with_3_7() {
    let home = Home::new();
    let lab = home.path().join(LAB);
    copy_tree(&labs().join(LAB), &lab);
    let read = |file: &str| fs::read_to_string(lab.join(file)).expect("a file of the lab");
    let text = read("lab.toml").replacen("etcd = \"3.5\"\n", "", 1);
    fs::write(lab.join("lab.toml"), text).expect("a writable directory");
    let script = LOOK_AROUND.to_owned() + &read("solutions/etcdutl.sh");
    let ended = run(
        home.kubedrill(["start", "--discard", "--format", "json"])
            .arg(&lab),
        &script,
    )
    .expect(0);
    let report: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!(report["earned_hundredths"], 1000, "{}", ended.stderr);
    assert!(
        ended.stderr.contains("Server version 3.7.0"),
        "{}",
        ended.stderr
    );
}

#[test]
fn feature_gates_and_the_console_log_take_effect() {
    let flags = [
        FAST_ELECTIONS.flags,
        &[
            "--feature-gates=InitialCorruptCheck=true",
            "--log-format=console",
        ],
    ]
    .concat();
    let mut cluster = Cluster::start(
        &[OURS(V3_7)],
        &Plan {
            flags: &flags,
            ..FAST_ELECTIONS
        },
    );
    // A new member has nothing to check.
    cluster.stop(0);
    cluster.run(0);
    cluster.settle();
    let log = cluster.log(0);
    assert!(
        log.contains("\tstarting initial corruption check\t{\"local-member-id\": "),
        "{log}"
    );
}

#[test]
fn an_unknown_version_is_refused() {
    let mut etcdctl = Side::Ours.program("etcdctl");
    let ended = run(
        etcdctl.arg("version").env(etcd_version::VARIABLE, "3.8"),
        "",
    )
    .expect(2);
    assert!(
        ended.stderr.contains("expected one of 3.5, 3.6, 3.7"),
        "{}",
        ended.stderr
    );
}

mod built_references {
    use super::*;

    #[test]
    #[ignore = "needs upstream etcd 3.5, 3.6 and 3.7"]
    fn one_member_of_ours_is_upgraded_among_upstream() {
        upgrade_and_downgrade([OURS, THEIRS, THEIRS], &Plan::default());
    }

    #[test]
    #[ignore = "needs upstream etcd 3.5, 3.6 and 3.7"]
    fn one_member_of_upstream_is_upgraded_among_ours() {
        let plan = Plan {
            flags: &["--snapshot-count=10"],
            ..Plan::default()
        };
        let cluster = upgrade_and_downgrade([THEIRS, OURS, OURS], &plan);
        assert!((0..3).any(|at| cluster.log(at).contains("applying snapshot")));
    }

    #[test]
    #[ignore = "needs upstream etcd 3.5, 3.6 and 3.7"]
    fn each_side_serves_and_refuses_the_others_files() {
        for minor in [V3_6, V3_7] {
            let [theirs, ours] = [(THEIRS, OURS), (OURS, THEIRS)].map(|(server, other)| {
                let files = tempfile::tempdir().expect("a directory");
                make_files(other(minor), files.path());
                take_over(files.path(), minor, server, other)
            });
            ours.assert_matches(&theirs);
        }
    }
}
