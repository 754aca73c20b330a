//! `ETCDCTL_API=2 etcdctl backup`, verified with upstream's server, and DNS discovery for API 2.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use testkit::Transcript;

use super::compare;
use crate::support::etcdctl::{run, text};
use crate::support::member::Member;
use crate::support::name_server::{INSIDE, rerun_in_a_network_namespace, serve_names};
use crate::support::side::{SIDES, Side};

fn ctl2(side: Side, words: &[&str]) -> Output {
    side.program("etcdctl")
        .env("ETCDCTL_API", "2")
        .args(words)
        .output()
        .expect("etcdctl runs")
}

/// A stopped member with keys of both APIs, its log elsewhere, and several raft
/// snapshots; more is in the log alone.
struct Source {
    /// Kept for its directory.
    _member: Member,
    data: PathBuf,
    wal: PathBuf,
    v3: String,
}

impl Source {
    fn make() -> Self {
        let wal = tempfile::tempdir().expect("a directory").keep();
        // Another start on the same log would have the same ids.
        let mut member = Member::start_once(
            Side::peer(),
            &[
                "--snapshot-count",
                "20",
                "--enable-v2",
                "--wal-dir",
                &wal.display().to_string(),
            ],
        );
        let endpoint = format!("http://127.0.0.1:{}", member.client);
        for number in 0..30 {
            let (key, value) = (format!("/k/{}", number % 8), format!("v{number}"));
            member.etcdctl(&["put", &key, &value]);
            let key = format!("/two/{}", number % 7);
            let set = ctl2(
                Side::peer(),
                &["--endpoints", &endpoint, "set", &key, &value],
            );
            assert!(set.status.success(), "{set:?}");
        }
        let v3 = member.etcdctl(&["get", "", "--prefix"]);
        member.stop();
        Self {
            data: member.dir.path().join("data"),
            _member: member,
            wal,
            v3,
        }
    }
}

impl Drop for Source {
    fn drop(&mut self) {
        // A directory for temporary files is emptied by others, too.
        let _ = fs::remove_dir_all(&self.wal);
    }
}

/// Serves a backup, checks that it accepts writes, and returns its v2 and v3 keys.
fn served(data: &Path, wal: &Path) -> (Vec<String>, String) {
    let wal = format!("--wal-dir={}", wal.display());
    let server = Member::open(
        Side::peer(),
        data,
        &["--force-new-cluster", "--enable-v2", &wal],
    );
    let v3 = server.etcdctl(&["get", "", "--prefix"]);
    let members = server.etcdctl(&["member", "list"]);
    assert_eq!(members.lines().count(), 1, "{members}");
    let endpoint = format!("http://127.0.0.1:{}", server.client);
    let two = |words: &[&str]| {
        let words = [&["--no-sync", "--endpoints", &endpoint], words].concat();
        let output = ctl2(Side::peer(), &words);
        assert!(output.status.success(), "{words:?}: {output:?}");
        text(&output.stdout)
    };
    let v2 = (0..7)
        .map(|number| two(&["-o", "extended", "get", &format!("/two/{number}")]))
        .chain([sorted(&two(&["ls", "-r", "/"]))])
        .collect();
    assert_eq!(two(&["set", "/two/after", "it"]), "it\n");
    assert_eq!(server.etcdctl(&["put", "after", "it"]), "OK\n");
    (v2, v3)
}

/// The reference lists a directory in any order.
fn sorted(listing: &str) -> String {
    let mut lines: Vec<&str> = listing.lines().collect();
    lines.sort_unstable();
    lines.join("\n")
}

/// Three programs make the copy, with and without the keys of API 3; one server reads
/// the same from all of them.
#[test]
fn v2_backups_start_with_force_new_cluster() {
    let source = Source::make();
    let dir = tempfile::tempdir().expect("a directory");
    let (data, wal) = (
        source.data.display().to_string(),
        source.wal.display().to_string(),
    );
    for with_v3 in [true, false] {
        let mut seen = Vec::new();
        for name in ["peer", "ours", "utl"] {
            let copy = dir.path().join(format!("{name}-{with_v3}"));
            let (to, log) = (
                copy.display().to_string(),
                copy.with_extension("wal").display().to_string(),
            );
            let mut words = vec!["backup", "--data-dir", &data, "--wal-dir", &wal];
            words.extend(["--backup-dir", &to, "--backup-wal-dir", &log]);
            let made = match name {
                "utl" => {
                    let flag = format!("--with-v3={with_v3}");
                    run(Side::Ours, "etcdutl", &[&words[..], &[&flag]].concat())
                }
                _ => {
                    words.extend(with_v3.then_some("--with-v3"));
                    ctl2(
                        if name == "ours" {
                            Side::Ours
                        } else {
                            Side::peer()
                        },
                        &words,
                    )
                }
            };
            assert!(made.status.success(), "{name}: {made:?}");
            seen.push((name, served(&copy, Path::new(&log))));
        }
        let expected = if with_v3 { source.v3.as_str() } else { "" };
        for (name, (v2, v3)) in &seen {
            assert_eq!(v3, expected, "{name}");
            assert_eq!(v2, &seen[0].1.0, "{name}");
        }
        assert!(seen[0].1.0[1].contains("v29"), "{seen:?}");
    }
}

/// The log lies below the data directory, as it does in most places.
#[test]
fn v2_backups_find_the_wal_directory() {
    let mut member = Member::start(&["--enable-v2"]);
    member.etcdctl(&["put", "three", "3"]);
    member.stop();
    let data = member.dir.path().join("data").display().to_string();
    for side in Side::available() {
        let copy = member
            .dir
            .path()
            .join(format!("copy{}", u8::from(side == Side::Ours)));
        let to = copy.display().to_string();
        let words = ["backup", "--data-dir", &data, "--backup-dir", &to];
        let made = ctl2(side, &[&words[..], &["--with-v3"]].concat());
        assert!(made.status.success(), "{made:?}");
        let server = Member::open(Side::peer(), &copy, &["--force-new-cluster"]);
        assert_eq!(server.etcdctl(&["get", "three"]), "three\n3\n");
    }
}

#[test]
fn backups_of_a_killed_member_have_its_last_write() {
    compare("v2-backup-after-kill", |side| {
        let mut member = Member::start_once(side, &["--enable-v2"]);
        let two = |port: u16, words: &[&str]| {
            let endpoint = format!("--endpoints=http://127.0.0.1:{port}");
            let output = ctl2(side, &[&["--no-sync", &endpoint], words].concat());
            assert!(output.status.success(), "{words:?}: {output:?}");
            text(&output.stdout)
        };
        for value in ["first", "last"] {
            two(member.client, &["set", "/key", value]);
        }
        member.kill();
        let data = format!("--data-dir={}", member.dir.path().join("data").display());
        let mut seen = Transcript::default();
        for flag in ["--with-v3=true", "--with-v3=false"] {
            let copy = member.dir.path().join(flag);
            let to = format!("--backup-dir={}", copy.display());
            let made = run(side, "etcdutl", &["backup", &data, &to, flag]);
            assert!(made.status.success(), "{made:?}");
            let server = Member::open(side, &copy, &["--force-new-cluster", "--enable-v2"]);
            server.etcdctl(&["put", "ready", "yes"]);
            seen.add(flag, two(server.client, &["get", "/key"]));
        }
        seen
    });
}

/// Both sides refuse; ours leaves nothing behind, and says why in a line.
#[test]
fn v2_backup_errors_match_the_reference() {
    let dir = tempfile::tempdir().expect("a directory");
    let to = dir.path().join("to").display().to_string();
    let none = dir.path().join("none").display().to_string();
    let rows: &[(&[&str], &str)] = &[
        (&["backup", "--backup-dir", &to], "\"data-dir\" not set"),
        (
            &["backup", "--data-dir", &none, "--backup-dir", &to],
            "none/member/snap: no such file or directory",
        ),
        (
            &["backup", "--nope"],
            "flag provided but not defined: -nope",
        ),
        (
            &["backup", "--data-dir"],
            "flag needs an argument: -data-dir",
        ),
    ];
    compare("v2-backup-mistakes", |side| {
        let mut seen = Transcript::default();
        for (words, expected) in rows {
            let mut command = side.program("etcdctl");
            command.env("ETCDCTL_API", "2").args(*words);
            let output = command
                .current_dir(dir.path())
                .output()
                .expect("etcdctl runs");
            if side == Side::Ours {
                assert!(text(&output.stderr).contains(expected), "{output:?}");
                assert!(!Path::new(&to).exists(), "{words:?} left a directory");
            }
            let _ = fs::remove_dir_all(&to);
            let line = words
                .join(" ")
                .replace(&*dir.path().to_string_lossy(), "DIR");
            seen.add(line, testkit::outcome(output.status.code(), "", ""));
        }
        seen
    });
    let taken = dir.path().join("taken");
    fs::create_dir_all(taken.join("member/snap/something")).expect("a directory");
    let taken = taken.display().to_string();
    let words = ["backup", "--data-dir", &none, "--backup-dir", &taken];
    let said = ctl2(Side::Ours, &words);
    assert_eq!(said.status.code(), Some(1));
    assert!(text(&said.stderr).contains("is not empty"), "{said:?}");
}

#[test]
#[ignore = "needs `ip` and upstream etcdctl"]
fn v2_commands_discover_endpoints_in_dns() {
    if std::env::var_os(INSIDE).is_none() {
        rerun_in_a_network_namespace(
            "etcd::etcdctl::v2_backup::v2_commands_discover_endpoints_in_dns",
        );
        return;
    }
    let member = Member::start(&["--enable-v2"]);
    let port = member.client;
    let names =
        ["", "-blue"].map(|suffix| (format!("_etcd-client{suffix}._tcp.lab.example"), port));
    serve_names(names.into());
    let url = format!("http://127.0.0.1:{port}");
    let set = ctl2(Side::peer(), &["--endpoints", &url, "set", "/k", "found"]);
    assert!(set.status.success(), "{set:?}");
    let none: &[(&str, &str)] = &[];
    let rows: &[(&[(&str, &str)], &str)] = &[
        (none, "-D lab.example --insecure-discovery get /k"),
        (
            none,
            "--discovery-srv lab.example --insecure-discovery --no-sync get /k",
        ),
        (none, "-D lab.example --no-sync get /k"),
        (none, "-D other.example get /k"),
        (none, "-D lab.example --discovery-srv-name blue get /k"),
        (
            &[
                ("ETCDCTL_DISCOVERY_SRV", "lab.example"),
                ("ETCDCTL_INSECURE_DISCOVERY", "1"),
            ],
            "get /k",
        ),
        (
            &[("ETCDCTL_DISCOVERY_SRV_NAME", "blue")],
            "-D lab.example --insecure-discovery --no-sync get /k",
        ),
        (
            &[("ETCDCTL_DISCOVERY_SRV_NAME", "red")],
            "-D lab.example --insecure-discovery --no-sync get /k",
        ),
    ];
    for (number, (variables, line)) in rows.iter().enumerate() {
        let [theirs, ours] = SIDES.map(|side| {
            let mut command = side.program("etcdctl");
            command
                .env("ETCDCTL_API", "2")
                .envs(variables.iter().copied());
            let output = command.args(line.split(' ')).output();
            let output = output.expect("etcdctl runs");
            // Sockets that the questions came from have numbers of their own.
            let said: String = text(&output.stderr)
                .split("127.0.0.1:")
                .map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit()))
                .collect();
            (output.status.code(), text(&output.stdout), said)
        });
        // Usage of a flag that is not there differs in its descriptions.
        if line.contains("srv-name") {
            assert_eq!((ours.0, &ours.2), (theirs.0, &theirs.2), "{line}");
        } else {
            assert_eq!(ours, theirs, "{variables:?} {line}");
        }
        if number < 2 {
            assert_eq!(ours.1, "found\n", "{line}: {}", ours.2);
        }
    }
}
