//! Every test has a timeout, and integration tests share code only through `support`.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::{Command, Output};

use super::{assert_none, files, manifest, root, text};

/// Runs a shell script as if it were a test binary, through the runner that Cargo uses.
fn run_as_tests(script: &str, timeout_s: &str) -> Output {
    let config = manifest(".cargo/config.toml");
    let runner = config["target"][r#"cfg(target_os = "linux")"#]["runner"].as_str();
    let dir = tempfile::tempdir().expect("a directory");
    let binary = dir.path().join("deps/sh");
    fs::create_dir(dir.path().join("deps")).expect("a directory");
    symlink("/bin/sh", &binary).expect("a link");
    let mut command = Command::new(root().join(runner.expect("a runner")));
    command
        .arg(binary)
        .args(["-c", script])
        .env_remove("NEXTEST");
    command.env("KUBEDRILL_TEST_TIMEOUT", timeout_s);
    command.output().expect("the runner starts")
}

#[test]
fn a_hanging_test_fails_with_its_name() {
    let script = "printf 'test %s has been running for over 60 seconds\\n' slow hangs
        echo 'test slow ... ok'; sleep 1000000 & wait";
    // On a busy machine, a short timeout can expire before the script has printed anything.
    let named = ["2", "10", "60"].into_iter().any(|timeout_s| {
        let output = run_as_tests(script, timeout_s);
        assert_eq!(output.status.code(), Some(124));
        output.stderr.ends_with(b"These hang:\n    hangs\n")
    });
    assert!(named);
}

#[test]
fn the_runner_passes_on_the_output_and_the_exit_status() {
    let output = run_as_tests("printf 'one\\n  two'; exit 101", "600");
    assert_eq!(output.status.code(), Some(101));
    assert_eq!(output.stdout, b"one\n  two");
}

#[test]
fn integration_tests_share_code_only_through_support() {
    let mut found = Vec::new();
    for name in files().iter().filter(|name| {
        ["tests/it/", "tests/system/", "tests/support/"]
            .iter()
            .any(|dir| name.starts_with(dir))
    }) {
        let code = text(name);
        for topic in ["etcd", "kube", "lab", "network", "node"] {
            if code.contains(&format!("crate::{topic}::")) {
                found.push(format!(
                    "{name}: move what it uses from `{topic}` to `support`"
                ));
            }
        }
    }
    assert_none(found);
}
