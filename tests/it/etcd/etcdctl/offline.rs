//! `etcdutl`'s offline commands, verified by running servers on the results: restores, backups,
//! hashes, storage versions and damaged files.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use testkit::Transcript;

use crate::support::etcdctl::{run, text};
use crate::support::member::Member;
use crate::support::side::{SIDES, Side};

/// Puts a value that is too long for a command line.
fn put(member: &Member, key: &str, value: &str) {
    let mut process = Side::Ours
        .program("etcdctl")
        .args(["--endpoints", &format!("127.0.0.1:{}", member.client)])
        .args(["put", key])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .expect("etcdctl starts");
    let mut input = process.stdin.take().expect("a pipe");
    input.write_all(value.as_bytes()).expect("it reads");
    drop(input);
    assert!(process.wait().expect("it ends").success());
}

/// A data directory with some history: compacted, with leases, several raft
/// snapshots, and a saved snapshot beside it. No server runs any more.
struct Source {
    dir: tempfile::TempDir,
    /// Revisions, and the hashes that the member reported for them.
    hashes: Vec<(i64, String)>,
    keys: String,
}

impl Source {
    fn make() -> Self {
        let dir = testkit::reference_directory("history", &Self::write);
        let answers = fs::read(dir.path().join("answers.json")).expect("a file");
        let (hashes, keys) = serde_json::from_slice(&answers).expect("JSON");
        Self { dir, hashes, keys }
    }

    fn write(dir: &Path) {
        let mut member = Member::start(&["--snapshot-count", "20"]);
        for number in 0..60 {
            let (key, value) = (format!("/k/{}", number % 25), format!("v{number}"));
            member.etcdctl(&["put", &key, &value]);
        }
        member.etcdctl(&["del", "/k/3"]);
        member.etcdctl(&["put", "/k/3", "again"]);
        member.etcdctl(&["del", "/k/4"]);
        member.etcdctl(&["compaction", "40"]);
        let hashes: Vec<_> = [0, 45, 60]
            .into_iter()
            .map(|revision| {
                let shown = format!("--rev={revision}");
                let line = member.etcdctl(&["endpoint", "hashkv", &shown]);
                let hash = line.trim().rsplit(", ").next().unwrap_or_default();
                (revision, hash.to_owned())
            })
            .collect();
        let keys = member.etcdctl(&["get", "", "--prefix"]);
        let saved = dir.join("s.db").display().to_string();
        member.etcdctl(&["snapshot", "save", &saved]);
        member.stop();
        fs::rename(member.dir.path().join("data"), dir.join("data")).expect("a directory");
        for segment in files(&dir.join("data/member/wal"), ".wal") {
            trim(&segment);
        }
        let answers = serde_json::json!([hashes, keys]).to_string();
        fs::write(dir.join("answers.json"), answers).expect("a file");
    }

    fn data(&self) -> String {
        self.dir.path().join("data").display().to_string()
    }

    fn snapshot(&self) -> String {
        self.dir.path().join("s.db").display().to_string()
    }

    /// A copy of the data directory that may be damaged.
    fn copy(&self, to: &Path) -> PathBuf {
        let copy = to.join("data");
        let copied = Command::new("cp")
            .arg("-r")
            .arg(self.dir.path().join("data"))
            .arg(&copy)
            .status();
        assert!(copied.expect("cp runs").success());
        copy
    }
}

/// The IDs in an answer's header.
fn ids(json: &str) -> Vec<String> {
    ["\"cluster_id\":", "\"member_id\":"]
        .iter()
        .map(|name| {
            let rest = json.split(name).nth(1).expect("an ID");
            rest.chars().take_while(char::is_ascii_digit).collect()
        })
        .collect()
}

#[test]
fn restored_snapshots_work_across_implementations() {
    let source = Source::make();
    let dir = tempfile::tempdir().expect("a directory");
    let mut seen = Vec::new();
    for restorer in Side::available() {
        for server in Side::available() {
            let name = format!(
                "by{}for{}",
                u8::from(restorer == Side::Ours),
                u8::from(server == Side::Ours)
            );
            let data = dir.path().join(name);
            let restored = run(
                restorer,
                "etcdutl",
                &[
                    "snapshot",
                    "restore",
                    &source.snapshot(),
                    "--data-dir",
                    &data.display().to_string(),
                    "--initial-cluster-token",
                    "other",
                ],
            );
            assert!(restored.status.success(), "{restored:?}");
            let server = Member::open(server, &data, &[]);
            let keys = server.etcdctl(&["get", "", "--prefix"]);
            let hash = server.etcdctl(&["endpoint", "hashkv"]);
            let hash = hash
                .trim()
                .rsplit(", ")
                .next()
                .unwrap_or_default()
                .to_owned();
            seen.push((
                ids(&server.etcdctl(&["member", "list", "-w", "json"])),
                hash,
                keys,
            ));
        }
    }
    assert!(seen.iter().all(|other| *other == seen[0]), "{seen:?}");
    assert_eq!(seen[0].1, source.hashes[0].1);
    assert_eq!(seen[0].2, source.keys);
}

#[test]
fn the_offline_hash_equals_the_members_hash() {
    let source = Source::make();
    let live = format!("{}/member/snap/db", source.data());
    for file in [source.snapshot(), live] {
        for (revision, expected) in &source.hashes {
            let shown = format!("--rev={revision}");
            let output = run(Side::Ours, "etcdutl", &["hashkv", &file, &shown]);
            let line = text(&output.stdout);
            assert_eq!(
                line.split(", ").next(),
                Some(expected.as_str()),
                "{output:?}"
            );
        }
    }
    let said = |words: &[&str]| {
        let output = run(Side::Ours, "etcdutl", words);
        (output.status.code(), text(&output.stderr))
    };
    let file = source.snapshot();
    assert_eq!(
        said(&["hashkv", &file, "--rev=10"]),
        (
            Some(1),
            "Error: mvcc: required revision has been compacted\n".into()
        )
    );
    assert_eq!(
        said(&["hashkv", &file, "--rev=1000"]),
        (
            Some(1),
            "Error: mvcc: required revision is a future revision\n".into()
        )
    );
    assert_eq!(
        said(&["hashkv", "/nope.db"]),
        (
            Some(1),
            "Error: open /nope.db: no such file or directory\n".into()
        )
    );
    let json = run(Side::Ours, "etcdutl", &["hashkv", &file, "-w", "json"]);
    let json = text(&json.stdout);
    assert!(json.contains("\"compactRevision\":40"), "{json}");
}

#[test]
fn a_database_without_members_can_be_restored() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("bare.db");
    let db = bolt::Db::open(&file, bolt::Options::default()).expect("a database");
    let mut tx = db.begin_write().expect("a transaction");
    for bucket in [&b"key"[..], b"meta"] {
        tx.create_bucket(bucket).expect("a bucket");
    }
    tx.commit().expect("written");
    db.close().expect("closed");
    let seen = testkit::compare("etcdutl/no-members", SIDES, |side| {
        let data = dir
            .path()
            .join(format!("by{}", u8::from(side == Side::Ours)));
        let (file, data) = (file.display().to_string(), data.display().to_string());
        let words = [
            "snapshot",
            "restore",
            &file,
            "--skip-hash-check",
            "--data-dir",
        ];
        let restored = run(side, "etcdutl", &[&words[..], &[&data]].concat());
        assert!(restored.status.success(), "{restored:?}");
        let made = format!("{data}/member/snap/db");
        let status = run(Side::peer(), "etcdutl", &["snapshot", "status", &made]);
        let line = text(&status.stdout);
        let words: Vec<&str> = line.trim().split(", ").collect();
        // The two engines need different amounts of space for the same data.
        Transcript::of("hash, revision, keys", words[..words.len() - 1].join(", "))
    });
    seen.assert_contains(", ");
}

#[test]
fn backups_run_with_force_new_cluster() {
    let source = Source::make();
    let dir = tempfile::tempdir().expect("a directory");
    for (with_v3, expected) in [("true", source.keys.as_str()), ("false", "")] {
        for side in Side::available() {
            let data = dir
                .path()
                .join(format!("v3{with_v3}by{}", u8::from(side == Side::Ours)));
            let made = run(
                side,
                "etcdutl",
                &[
                    "backup",
                    "--data-dir",
                    &source.data(),
                    "--backup-dir",
                    &data.display().to_string(),
                    &format!("--with-v3={with_v3}"),
                ],
            );
            assert!(made.status.success(), "{made:?}");
            let server = Member::open(Side::peer(), &data, &["--force-new-cluster"]);
            assert_eq!(
                server.etcdctl(&["get", "", "--prefix"]),
                expected,
                "{with_v3}"
            );
            let members = server.etcdctl(&["member", "list"]);
            assert_eq!(members.lines().count(), 1, "{members}");
            assert_eq!(server.etcdctl(&["put", "after", "it"]), "OK\n");
        }
    }
}

#[test]
fn backups_refuse_an_existing_destination() {
    let source = Source::make();
    let dir = tempfile::tempdir().expect("a directory");
    let data = dir.path().join("backup").display().to_string();
    let words = [
        "backup",
        "--data-dir",
        &source.data(),
        "--backup-dir",
        &data,
    ];
    assert!(run(Side::Ours, "etcdutl", &words).status.success());
    let again = run(Side::Ours, "etcdutl", &words);
    assert_eq!(again.status.code(), Some(1));
    assert!(text(&again.stderr).contains("is not empty"), "{again:?}");
    let other = dir.path().join("other").display().to_string();
    let nothing = run(
        Side::Ours,
        "etcdutl",
        &["backup", "--data-dir", "/nope", "--backup-dir", &other],
    );
    assert_eq!(nothing.status.code(), Some(1));
    assert!(!Path::new(&other).join("member").exists());
}

#[test]
fn storage_versions_migrate_up_and_down() {
    let source = Source::make();
    let dir = tempfile::tempdir().expect("a directory");
    let data = source.copy(dir.path());
    let shown = data.display().to_string();
    let hash = || {
        let file = data.join("member/snap/db").display().to_string();
        text(&run(Side::peer(), "etcdutl", &["snapshot", "status", &file]).stdout)
    };
    let migrate = |more: &[&str]| {
        let words: Vec<&str> = ["migrate", "--data-dir", &shown]
            .into_iter()
            .chain(more.iter().copied())
            .collect();
        let output = run(Side::Ours, "etcdutl", &words);
        (output.status.code(), text(&output.stderr))
    };
    let before = hash();
    let (status, said) = migrate(&["--target-version", "3.5"]);
    assert_eq!(status, Some(0));
    assert!(said.contains("storage version up-to-date"), "{said}");
    let (status, said) = migrate(&["--target-version", "3.6"]);
    assert_eq!(status, Some(0), "{said}");
    assert!(
        said.contains("\"new-storage-version\": \"3.6.0\""),
        "{said}"
    );
    assert_ne!(hash(), before);
    let (status, said) = migrate(&["--target-version", "3.5"]);
    assert_eq!(status, Some(0), "{said}");
    assert_eq!(hash(), before);
    for (words, code, expected) in [
        (&["--target-version", "3.7"][..], 1, "is not supported"),
        (
            &["--target-version", "4.0"],
            1,
            "changing major storage version",
        ),
        (&["--target-version", "3.4"], 128, "Minimal \"3.5\""),
        (&["--target-version", "3"], 128, "expected \"X.Y\""),
        (
            &["--target-version", "a.b"],
            128,
            "failed to parse target version",
        ),
        (&[], 1, "required flag(s) \"target-version\" not set"),
    ] {
        let (status, said) = migrate(words);
        assert_eq!(status, Some(code), "{words:?}");
        assert!(said.contains(expected), "{words:?}: {said}");
    }
    let (status, said) = migrate(&["--target-version", "3.7", "--force"]);
    assert_eq!(status, Some(0), "{said}");
    let server = {
        let (status, said) = migrate(&["--target-version", "3.5", "--force"]);
        assert_eq!(status, Some(0), "{said}");
        Member::open(Side::peer(), &data, &[])
    };
    assert_eq!(server.etcdctl(&["get", "", "--prefix"]), source.keys);
    let in_use = migrate(&["--target-version", "3.6"]);
    assert_eq!(in_use.0, Some(1));
    assert!(in_use.1.contains("in use by a running etcd"), "{in_use:?}");
}

/// Changes a byte in place. Truncating and rewriting the file would flush it to disk on close.
fn flip(file: &Path, at: usize) {
    let file = fs::OpenOptions::new().read(true).write(true).open(file);
    let file = file.expect("the file");
    let mut byte = [0];
    file.read_exact_at(&mut byte, at as u64).expect("a byte");
    file.write_all_at(&[byte[0] ^ 0x40], at as u64)
        .expect("a byte");
}

/// Cuts the zeros off that a segment of the log is made with, as a full one has none:
/// copies and searches are quicker without 64 MB of them.
fn trim(segment: &Path) {
    let bytes = fs::read(segment).expect("the file");
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0) + 1;
    let file = fs::OpenOptions::new().write(true).open(segment);
    let length = used.next_multiple_of(4096) as u64;
    file.expect("the file").set_len(length).expect("cut");
}

/// The files of a directory with an ending, sorted.
fn files(dir: &Path, ending: &str) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = fs::read_dir(dir)
        .expect("the directory")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.to_string_lossy().ends_with(ending))
        .collect();
    found.sort();
    found
}

fn position(file: &Path, wanted: &[u8]) -> usize {
    let bytes = fs::read(file).expect("the file");
    let mut windows = bytes.windows(wanted.len());
    windows
        .position(|window| window == wanted)
        .expect("these bytes")
}

/// A name, a damage to a data directory, and the expected message.
type Damage = (&'static str, fn(&Path), &'static str);

const DAMAGES: &[Damage] = &[
    (
        "a record of the log",
        |data| {
            let segment = &files(&data.join("member/wal"), ".wal")[0];
            flip(segment, position(segment, b"/k/5"));
        },
        "walpb: crc mismatch",
    ),
    (
        "no log",
        |data| fs::remove_dir_all(data.join("member/wal")).expect("the log"),
        "the WAL directory is missing",
    ),
    (
        "no database",
        |data| fs::remove_file(data.join("member/snap/db")).expect("the file"),
        "the database is missing",
    ),
    (
        "a raft snapshot",
        |data| {
            let newest = files(&data.join("member/snap"), ".snap").pop();
            flip(&newest.expect("a snapshot"), 40);
        },
        "member/snap/",
    ),
    (
        "half a database",
        |data| {
            let file = data.join("member/snap/db");
            let length = fs::metadata(&file).expect("the file").len();
            let file = fs::OpenOptions::new().write(true).open(file);
            file.expect("the file")
                .set_len(length / 2 + 7)
                .expect("cut");
        },
        "the file was truncated or appended to",
    ),
    (
        "a page",
        |data| {
            let file = data.join("member/snap/db");
            // The flags of every page that isn't one of the first two.
            let length = fs::metadata(&file).expect("the file").len() as usize;
            for page in 2..length / 4096 {
                flip(&file, page * 4096 + 8);
            }
        },
        "page ",
    ),
    (
        "both metas",
        |data| {
            let file = data.join("member/snap/db");
            flip(&file, 16);
            flip(&file, 4096 + 16);
        },
        "not a valid database",
    ),
    (
        "a value that is no pair",
        |data| {
            let file = data.join("member/snap/db");
            let bytes = fs::read(&file).expect("the file");
            let mut at = 0;
            // Every copy of the pair: old pages hold it, too.
            while let Some(next) = bytes[at..].windows(6).position(|w| w == b"\n\x04/k/7") {
                at += next;
                flip(&file, at + 1);
                at += 6;
            }
            assert!(at > 0);
        },
        "the value is not a valid key-value pair",
    ),
    (
        "the database of another member",
        |data| {
            let other = testkit::reference_directory("history-of-another-member", &Source::write);
            let theirs = other.path().join("data/member/snap/db");
            let bigger = data.join("member/snap/db");
            fs::copy(theirs, bigger).expect("the file");
        },
        "not in the database's member list",
    ),
    (
        "an interrupted restore",
        |data| fs::create_dir(data.join("member.restoring")).expect("a directory"),
        "unfinished restore or backup",
    ),
];

#[test]
fn database_damage_is_located() {
    let source = Source::make();
    let check = |path: &str| {
        let output = run(Side::Ours, "etcdutl", &["check", path]);
        (output.status.code(), text(&output.stdout))
    };
    for sound in [source.data(), source.snapshot()] {
        let (status, said) = check(&sound);
        assert_eq!(status, Some(0), "{said}");
        assert!(said.ends_with("sound\n"), "{said}");
        assert!(!said.contains("ERROR"), "{said}");
    }
    for (what, damage, expected) in DAMAGES {
        let dir = tempfile::tempdir().expect("a directory");
        let data = source.copy(dir.path());
        damage(&data);
        let (status, said) = check(&data.display().to_string());
        let only_noted = said.ends_with("sound\n");
        assert_eq!(status, Some(i32::from(!only_noted)), "{what}: {said}");
        assert!(said.contains(expected), "{what}: {said}");
        assert!(
            said.contains("ERROR") || said.contains("note"),
            "{what}: {said}"
        );
        let json = run(
            Side::Ours,
            "etcdutl",
            &["check", &data.display().to_string(), "-w", "json"],
        );
        let json = text(&json.stdout);
        assert!(json.contains(&format!("\"sound\":{only_noted}")), "{json}");
    }
    let dir = tempfile::tempdir().expect("a directory");
    let changed = dir.path().join("s.db");
    fs::copy(source.snapshot(), &changed).expect("the file");
    flip(&changed, 5000);
    let (status, said) = check(&changed.display().to_string());
    assert_eq!(status, Some(1));
    assert!(said.contains("the trailing SHA-256"), "{said}");
    let cannot_look = run(Side::Ours, "etcdutl", &["check", "/nope"]);
    assert_eq!(cannot_look.status.code(), Some(2));
}

/// A killed restore leaves no directory that appears complete.
#[test]
fn a_killed_restore_leaves_no_partial_data_directory() {
    let dir = tempfile::tempdir().expect("a directory");
    let saved = dir.path().join("big.db");
    {
        let member = Member::start(&[]);
        let value = "v".repeat(500_000);
        for number in 0..60 {
            put(&member, &format!("/k/{number}"), &value);
        }
        member.etcdctl(&["snapshot", "save", &saved.display().to_string()]);
    }
    let restore = |data: &Path, wal: &Path| {
        let mut command = Side::Ours.program("etcdutl");
        command
            .args(["snapshot", "restore"])
            .arg(&saved)
            .arg("--data-dir")
            .arg(data)
            .arg("--wal-dir")
            .arg(wal)
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        command
    };
    let (data, wal) = (dir.path().join("whole"), dir.path().join("whole-wal"));
    let started = Instant::now();
    let status = restore(&data, &wal).status();
    assert!(status.expect("it runs").success());
    // This only spreads the kills over a restore; any moment must be safe.
    let whole = started.elapsed();
    let mut unfinished = 0;
    for step in 0..12 {
        let (data, wal) = (
            dir.path().join(format!("d{step}")),
            dir.path().join(format!("w{step}")),
        );
        let mut process = restore(&data, &wal).spawn().expect("it starts");
        std::thread::sleep(whole * step / 12);
        // It may have ended by itself.
        let _ = process.kill();
        let _ = process.wait();
        if data.join("member").exists() {
            let report = run(
                Side::Ours,
                "etcdutl",
                &[
                    "check",
                    &data.display().to_string(),
                    "--wal-dir",
                    &wal.display().to_string(),
                ],
            );
            assert!(report.status.success(), "step {step}: {report:?}");
        } else {
            unfinished += 1;
            // Its leftovers don't block a new restore, unless the WAL directory was already in
            // place.
            let again = restore(&data, &wal).status().expect("it runs");
            assert!(again.success() || wal.exists(), "step {step}");
        }
    }
    assert!(unfinished > 0, "no restore was killed in its middle");
}

#[test]
fn a_running_member_locks_its_files() {
    let member = Member::start(&[]);
    let data = member.dir.path().join("data").display().to_string();
    let checked = run(Side::Ours, "etcdutl", &["check", &data]);
    assert_eq!(checked.status.code(), Some(2));
    let said = text(&checked.stderr);
    assert!(said.contains("in use by a running etcd"), "{said}");
}
