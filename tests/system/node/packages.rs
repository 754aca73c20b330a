//! apt, dpkg, and the programs that they install.

use std::process::Stdio;

use regex_lite::Regex;
use sandbox::{Exec, Sandbox};
use testkit::Transcript;

use crate::support::lab::run_on;
use crate::support::nodes::{assert_outputs, sandbox};

/// Removes what differs between runs and machines. The real apt also fetches indexes in parallel,
/// so their lines are sorted.
fn normalize(row: &str, text: &[u8]) -> String {
    let mut text = String::from_utf8_lossy(text).replace(go::ARCH, "ARCH");
    for (pattern, replacement) in [
        (r"(?m)^(Fetched .*) in .*", "$1"),
        (r" \[IP: .*\]", ""),
        (r"[0-9a-f]{64}", "SUM"),
        (r"(?m)^(Get|Hit|Ign|Err):\d+", "$1"),
    ] {
        let pattern = Regex::new(pattern).expect("a pattern");
        text = pattern.replace_all(&text, replacement).into();
    }
    let mut lines: Vec<&str> = text.lines().collect();
    if row.contains(" update") {
        let starts = ["Get", "Hit", "Ign", "Err", "  "];
        let is_item = |line: &&&str| starts.iter().any(|start| line.starts_with(start));
        let count = lines.iter().take_while(is_item).count();
        lines[..count].sort_unstable();
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

fn run(sandbox: &Sandbox, node: &str, row: &str) -> String {
    let exec = Exec::bash(format!("{}\n{row}", include_str!("packages/prelude.sh")));
    let mut command = sandbox.command(node, &exec).expect("a command");
    let output = command.stdin(Stdio::null()).output().expect("output");
    let [stdout, stderr] = [output.stdout, output.stderr].map(|text| normalize(row, &text));
    testkit::outcome(output.status.code(), &stdout, &stderr)
}

/// The real programs run on a node too, against the same repositories.
#[test]
fn apt_and_dpkg_answer_like_the_real_ones() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    let sides = [("etcd2", include_str!("packages/real.sh")), ("etcd1", "")];
    testkit::compare("node/packages", sides, |(node, setup)| {
        let mut transcript = Transcript::of("setup", run(&sandbox, node, setup));
        let rows = include_str!("packages/commands.rows").lines();
        for row in rows.filter(|row| !row.is_empty() && !row.starts_with('#')) {
            transcript.add(row, run(&sandbox, node, row));
        }
        transcript
    });
}

#[test]
fn the_nodes_own_tools_count_as_installed() {
    let dir = tempfile::tempdir().expect("a directory");
    let sandbox = sandbox(&dir.path().join("session"));
    let on_terminal = "script -qec 'apt install nano-of-mine' /dev/null";
    #[rustfmt::skip]
    assert_outputs(&sandbox, &[
        ("apt-get install -y curl gnupg ca-certificates bash; echo $?", "0\n"),
        ("apt-get install bash", "bash is already the newest version.\n"),
        ("apt-get remove -y bash", "E: bash is part of the node's system"),
        ("apt-get install -y bash nano-of-mine; echo $?", "100\n"),
        (on_terminal, "N: Nodes have no internet access."),
        ("touch /usr/bin/kubelet; apt-get install kubelet", "E: Unable to locate package kubelet"),
        ("apt-get -o APT::Frobnicate=1 update", "doesn't support -o APT::Frobnicate=1"),
        ("gpg --list-keys", "has only --dearmor"),
    ]);
}

#[test]
fn the_documentation_works_as_it_is_written() {
    let shape =
        "workers = 1\nunjoined_workers = 1\nunjoined_kind = \"bare\"\nkubernetes = \"1.36\"";
    run_on(shape, include_str!("packages/documentation.rows"));
}
