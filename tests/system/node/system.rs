//! Compares a node's commands with Debian's systemd, sudo, OpenSSH, procps, util-linux and kmod.

use std::io::Write as _;
use std::process::{Command, Stdio};

use regex_lite::Regex;
use testkit::Transcript;

use crate::support::nodes::{bash, sandbox};

const REAL: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/system/node/system/real.sh"
);
const ROW_START: &str = "== row\n";

/// Patterns of what varies, and their replacements.
const MASKS: [(&str, &str); 9] = [
    (r"\w{3} \d{4}-\d\d-\d\d \d\d:\d\d:\d\d [\w+-]+", "DATE"),
    (r"\d{4}-\d\d-\d\dT[\d:]+[+-]\d{4}", "ISO-TIME"),
    (r"\w{3} \d\d \d\d:\d\d:\d\d\.\d{6}", "PRECISE-TIME"),
    (r"\w{3} \d\d \d\d:\d\d:\d\d", "TIME"),
    (r"(DATE; |Duration: )[\d.]+\w+( [\d.]+m?s)?", "${1}SPAN"),
    (
        r"(\w\[|PID: |Process: |└─|pid=)(\d\d+|[2-9])([] ])",
        "${1}PID${3}",
    ),
    // Which of these systemd shows depends on the host's cgroups.
    (r"^ +(Tasks|Memory|CPU): .*\n", ""),
    // Debian 12 still has the old name of this directory.
    (r"([ (=]|^)/lib/systemd/", "${1}/usr/lib/systemd/"),
    (r"\r\n", "\n"),
];

enum Side {
    Real,
    Ours,
}

fn run_on_real(script: &str) -> String {
    let mut child = Command::new("bash")
        .arg(REAL)
        .arg(testkit::built::reference("system"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("bash");
    let input = child.stdin.take();
    (input.expect("a pipe").write_all(script.as_bytes())).expect("it reads the script");
    String::from_utf8_lossy(&child.wait_with_output().expect("output").stdout).into_owned()
}

fn run(side: Side, table: &str) -> Transcript {
    let is_row = |line: &&str| !line.is_empty() && !line.starts_with('#');
    let rows: Vec<_> = table.lines().filter(is_row).collect();
    let mut script = include_str!("system/setup.sh").to_owned();
    for row in &rows {
        let row = row.replace('\'', r"'\''");
        script += &format!("printf '{ROW_START}'; (eval '{row}') </dev/null 2>&1; echo \"[$?]\"\n");
    }
    let mut printed = match side {
        Side::Real => run_on_real(&script),
        Side::Ours => {
            let dir = tempfile::tempdir().expect("a directory");
            bash(&sandbox(&dir.path().join("session")), &script)
        }
    };
    for (pattern, replacement) in MASKS {
        let pattern = Regex::new(&format!("(?m){pattern}")).expect("a pattern");
        printed = pattern.replace_all(&printed, replacement).into_owned();
    }
    let answers: Vec<_> = printed.split(ROW_START).collect();
    assert_eq!(
        (answers[0], answers.len() - 1),
        ("", rows.len()),
        "{printed}"
    );
    Transcript::from_iter(rows.iter().zip(answers[1..].iter().map(|it| it.trim_end())))
}

#[test]
fn commands_answer_like_the_real_programs() {
    let sides = [Side::Real, Side::Ours];
    testkit::built::compare("system/root", sides, |side| {
        run(side, include_str!("system/root.rows"))
    });
}

#[test]
#[ignore = "needs root, or a range in /etc/subuid"]
fn ordinary_users_get_the_real_answers() {
    assert!(sandbox::maps_users(), "only one user can be mapped");
    let sides = [Side::Real, Side::Ours];
    testkit::built::compare("system/users", sides, |side| {
        run(side, include_str!("system/users.rows"))
    });
}
