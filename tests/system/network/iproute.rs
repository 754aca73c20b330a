//! Our `ip` and `ss` against the host's iproute2. There is no recording, because both print what
//! the kernel decides, such as its default interfaces.

use std::process::Command;

use crate::support::program;

/// Runs `iproute.sh` in a new network namespace.
fn transcript(side: &str) -> String {
    let output = assert_cmd::Command::new("unshare")
        .args([
            "--user",
            "--map-root-user",
            "--net",
            "bash",
            "tests/system/network/iproute.sh",
            side,
        ])
        .arg(program())
        .output()
        .expect("unshare runs");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{side}: {text}");
    text
}

#[test]
#[ignore = "needs iproute2 6.1"]
fn ip_and_ss_answer_as_iproute2_does() {
    let (theirs, ours) = (transcript("theirs"), transcript("ours"));
    let pairs = theirs.split("\n$ ").zip(ours.split("\n$ "));
    let differences: String = pairs
        .filter(|(theirs, ours)| theirs != ours)
        .map(|(theirs, ours)| format!("iproute2: {theirs}\nours: {ours}\n"))
        .collect();
    assert!(theirs == ours, "{differences}");
}

#[test]
fn unsupported_commands_are_delegated_or_refused() {
    let [own, other] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    std::os::unix::fs::symlink(program(), own.path().join("ip")).unwrap();
    let path = std::env::join_paths([own.path(), other.path()]).unwrap();
    let ip = |args: [&str; 2]| {
        let output = Command::new(own.path().join("ip"))
            .args(args)
            .env("PATH", &path)
            .output()
            .unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    assert!(ip(["-o", "link"]).starts_with("1: lo: <LOOPBACK"));
    assert_eq!(
        ip(["netns", "list"]),
        "ip: \"netns\" is not supported by kubedrill's built-in ip\n"
    );
    std::os::unix::fs::symlink("/bin/bash", other.path().join("ip")).unwrap();
    assert_eq!(ip(["-c", "echo other"]), "other\n");
}
