//! Errors in lab files as authors see them: all at once, each with its location, a snippet, and
//! what was expected.
//!
//! `mistakes/NAME.toml` is the lab and `NAME.txt` the expected output. To regenerate that, run
//! `KUBEDRILL_BLESS=1 cargo test --release --test it lab::mistakes`.

use std::fs;
use std::path::PathBuf;

use predicates::prelude::PredicateBooleanExt as _;
use predicates::str::contains;

use crate::support::{Home, is_root, run};

const CASES: &[(&str, &str, &str)] = &[
    (
        "many-at-once",
        include_str!("mistakes/many-at-once.toml"),
        include_str!("mistakes/many-at-once.txt"),
    ),
    (
        "syntax",
        include_str!("mistakes/syntax.toml"),
        include_str!("mistakes/syntax.txt"),
    ),
    (
        "template",
        include_str!("mistakes/template.toml"),
        include_str!("mistakes/template.txt"),
    ),
];

#[test]
fn errors_show_their_location() {
    let home = Home::new();
    let mut wrong = Vec::new();
    for (name, lab, expected) in CASES {
        let dir = home.path().join("labs").join(name);
        fs::create_dir_all(&dir).expect("make");
        fs::write(dir.join("lab.toml"), lab).expect("write");
        for verb in ["start", "verify"] {
            let ended = run(home.kubedrill([verb]).arg(&dir), "").expect(2);
            assert_eq!(ended.stdout, "", "nothing is data");
            let shelf = home.path().join("labs").to_string_lossy().into_owned();
            let printed = ended.stderr.replace(&shelf, "labs");
            if std::env::var_os("KUBEDRILL_BLESS").is_some() {
                let folder =
                    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/it/lab/mistakes");
                fs::write(folder.join(format!("{name}.txt")), &printed).expect("write");
            } else if printed != *expected {
                wrong.push(format!("{verb} {name} prints\n{printed}\nnot\n{expected}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(!home.sessions().exists(), "nothing is started");
}

#[test]
fn missing_labs_are_reported() {
    let home = Home::new();
    let empty = home.path().join("void");
    fs::create_dir(&empty).expect("make");
    for (args, says) in [
        (
            ["start", "etcd-backup-restor"],
            "did you mean `etcd-backup-restore`?",
        ),
        (
            ["start", "void"],
            "there is no lab `void`; `kubedrill list` shows",
        ),
        (["start", "./nothere"], "no such directory: ./nothere"),
        (["start", "./void"], "the directory ./void has no lab.toml"),
        (
            ["start", "mixed"],
            "`mixed` is an exam, not a lab: `kubedrill exam mixed`",
        ),
        (
            ["exam", "etcd-backup"],
            "`etcd-backup` is a lab, not an exam: `kubedrill start etcd-backup`",
        ),
        (["star", "etcd-backup"], "Did you mean `kubedrill start`?"),
        (["start", "--resume"], "`kubedrill list` shows the labs."),
        (["exam", "--again"], "`kubedrill list` shows the exams."),
        (
            ["verify", "void"],
            "void contains no directory with a lab.toml",
        ),
        (
            ["stop", "etcd-backup-restore"],
            "the lab `etcd-backup-restore` has not been started",
        ),
        (
            ["check", "etcd-backup-restore"],
            "the lab `etcd-backup-restore` has not been started",
        ),
    ] {
        home.command(args)
            .assert()
            .code(2)
            .stdout("")
            .stderr(contains(says));
    }
    assert!(!home.sessions().exists(), "asking makes nothing");
}

#[test]
fn command_line_errors_are_reported() {
    let home = Home::new();
    let lab = "etcd-backup-restore";
    for (args, status, says) in [
        (
            vec!["grade", lab, "none.sh"],
            2,
            "the submission none.sh: No such file",
        ),
        (
            vec!["start", lab, "--etcd", "/"],
            2,
            "is a directory; give the path of the executable",
        ),
        (
            vec!["verify", lab, "--kubectl", "/etc/passwd"],
            2,
            "not an executable file",
        ),
        (
            vec!["play", lab, "--control-plane", "/etc"],
            2,
            "kube-apiserver: No such file or directory",
        ),
        (
            vec!["verify", lab, "--only", "nothing"],
            2,
            "no case of a lab has `nothing` in its name",
        ),
        (
            vec!["grade", lab, "--etcdctl", "/gone", "none.sh"],
            2,
            "No such file or directory",
        ),
        (
            vec!["start", lab, "--set", "nope=1"],
            2,
            "no variable `nope`",
        ),
    ] {
        // An unknown name must not be listed among the known ones.
        let message = contains(says).and(contains(", nope").not());
        home.command(args).assert().code(status).stderr(message);
    }
    let without_tasks = home.path().join("none");
    fs::create_dir(&without_tasks).expect("made");
    let text =
        "[lab]\nid = \"none\"\ntitle = \"None\"\n[[wrong]]\nscript = \"x\"\nloses = [\"a\"]\n";
    fs::write(without_tasks.join("lab.toml"), text).expect("written");
    home.command(["lint", "none"])
        .assert()
        .code(2)
        .stdout(contains("the lab has no tasks"));
    for name in ["a", "b"] {
        let session = home.sessions().join(name);
        fs::create_dir_all(&session).expect("made");
        fs::write(session.join(".kubedrill-session"), "").expect("marked");
    }
    let several = "several labs were started; name one of a, b";
    home.command(["stop"])
        .assert()
        .code(2)
        .stderr(contains(several));
    // Root passes the permission check, and fails later.
    let unwritable = match is_root() {
        true => ("/proc/nowhere", 5, "set KUBEDRILL_HOME to one"),
        false => ("/proc/nowhere", 4, "KUBEDRILL_HOME"),
    };
    for (place, status, says) in [unwritable, ("relative", 1, "Ready after")] {
        let mut start = home.kubedrill(["start", "single-node-etcd", "--discard"]);
        start.env("KUBEDRILL_HOME", place);
        let ended = run(&mut start, "true").expect(status);
        assert!(ended.stderr.contains(says), "{place}: {ended:?}");
    }
}

#[test]
fn a_closed_pipe_causes_no_panic() {
    let home = Home::new();
    let mut command = std::process::Command::new("bash");
    let line = "\"$0\" list | true; exit ${PIPESTATUS[0]}";
    command.args(["-c", line]).arg(crate::support::program());
    home.set_up(&mut command);
    let ended = run(&mut command, "").expect(0);
    assert_eq!(ended.stderr, "");
}

#[test]
fn lint_locates_long_commands_and_what_shellcheck_finds() {
    let home = Home::new();
    let dir = home.path().join("shell");
    std::fs::create_dir(&dir).expect("a directory");
    let text = format!(
        "lab = {{ id = 'shell', title = 'A' }}\nvars.app = 'a'\nsetup = [{{ run = 'ls $app $typo' }}]\n\
         [[task]]\nid = 'a'\ntext = 'A'\n[[task.check]]\nname = 'a'\ncommand = '''\n{}ls $app'''",
        "true\n".repeat(10)
    );
    std::fs::write(dir.join("lab.toml"), text).expect("written");
    let ended = crate::support::run(home.kubedrill(["lint"]).arg(&dir), "");
    let is_installed = std::process::Command::new("shellcheck").output().is_ok();
    for (finding, expected) in [
        (":10: warning: this `command` has 11 lines", true),
        (":3: warning: typo is referenced", is_installed),
        (":3: warning: app is referenced", false),
        (":20: warning: app is referenced", is_installed),
    ] {
        assert_eq!(
            ended.stdout.contains(finding),
            expected,
            "{finding}: {ended:?}"
        );
    }
}
