//! The scripts that choose the gate's tests, and that let `.ci/full` continue.

use assert_cmd::Command;

use super::{root, text};

#[test]
fn a_changed_path_selects_its_topics() {
    for (path, wanted, unwanted) in [
        ("tests/it/lab/mod.rs", "etcd::crash", "lab"),
        ("src/addons/cni/lib.rs", "network", "+browser"),
        ("src/base/go/lib.rs", "+proofs", "+schemas"),
        (
            "tests/system/node/kubelet/edges.rows",
            "node::kubelet",
            "node",
        ),
        ("tests/system/lab/mod.rs", "lab", "lab::mod"),
        ("tests/system/lab/deleted.rs", "lab", "lab::deleted"),
    ] {
        let output = Command::new(root().join(".ci/affected"))
            .write_stdin(format!("{path}\n"))
            .unwrap();
        let output = String::from_utf8_lossy(&output.stdout);
        let has = |name| output.lines().any(|line| line == name);
        assert!(has(wanted) && !has(unwanted), "{path}: {output}");
    }
}

#[test]
fn topics_name_modules_and_checks_that_exist() {
    let (topics, common) = (text(".ci/topics"), text(".ci/common"));
    let rows = topics.lines().filter(|row| !row.starts_with('#'));
    for name in rows.flat_map(|row| row.split_whitespace().skip(1)) {
        let module = Vec::from_iter(name.split("::").take(2)).join("/");
        let exists = match name.strip_prefix('+') {
            Some(check) => common.contains(&format!("check_{check}()")),
            None => [".rs", "/mod.rs"]
                .iter()
                .any(|end| root().join(format!("tests/system/{module}{end}")).exists()),
        };
        assert!(exists, ".ci/topics: {name} doesn't exist");
    }
}

#[test]
fn a_second_run_repeats_only_the_steps_that_did_not_pass() {
    let script = r#"set -euo pipefail; records=.; . "$0"
        step() { printf %s "$1" >>ran; eval "$2"; true; }
        record a step a true; record b step b "$1"; record c step c "$2"; report"#;
    let dir = tempfile::tempdir().unwrap();
    for (commands, status, ran) in [
        (["false", "kill $$"], 130, "abc"),
        (["exit 77", "true"], 1, "abcbc"),
        (["(skip 'no tool')", "false"], 0, "abcbcb"),
        (["true", "false"], 0, "abcbcbb"),
        (["false", "false"], 0, "abcbcbb"),
    ] {
        let mut bash = Command::new("bash");
        bash.args(["-c", script]).arg(root().join(".ci/steps"));
        bash.args(commands).current_dir(&dir).assert().code(status);
        assert_eq!(
            std::fs::read_to_string(dir.path().join("ran")).unwrap(),
            ran
        );
    }
}
