//! Bare nodes, without Kubernetes.

use std::path::Path;
use std::process::Stdio;
use std::time::UNIX_EPOCH;

use sandbox::{Account, Directory, Exec, NodeSpec, Sandbox, SandboxSpec};

use crate::support::SHELL_WAITS;

/// Two nodes, `etcd1` and `etcd2`, with the usual tools and no services.
pub fn sandbox(session: &Path) -> Sandbox {
    let mut spec = SandboxSpec::new(session);
    spec.program = crate::support::program();
    let now = UNIX_EPOCH.elapsed().expect("a date").as_secs();
    let sites = mirror_server::sites(&mirror_server::Files::new(), now.cast_signed());
    spec.sites = Some(sites.expect("certificates"));
    for (name, number) in [("etcd1", 171), ("etcd2", 172)] {
        let mut node = NodeSpec::new(name, spec.subnet.host(number));
        node.programs = [
            "systemctl",
            "journalctl",
            "hostnamectl",
            "timedatectl",
            "free",
            "lsmod",
            "modprobe",
            "rmmod",
            "swapoff",
            "swapon",
            "sysctl",
            "sudo",
            "ssh",
            "scp",
            "gpg",
            "ssh-keyscan",
            "visudo",
            "wget",
            "curl",
            "reboot",
        ]
        .map(String::from)
        .to_vec();
        node.programs.extend(packages::COMMANDS.map(String::from));
        node.files = packages::preinstall::System::base().into_files();
        spec.nodes.push(node);
    }
    if sandbox::maps_users() {
        let node = &mut spec.nodes[0];
        node.users.push(Account {
            name: "keeper".into(),
            uid: 950,
            home: "/srv/keep".into(),
        });
        node.directories.push(Directory {
            path: "/srv/keep".into(),
            mode: 0o700,
            uid: 950,
        });
    }
    Sandbox::start(&spec).expect("the nodes boot")
}

/// Runs `script` on `etcd1`, and returns its standard output and standard error.
pub fn bash(sandbox: &Sandbox, script: &str) -> String {
    let exec = Exec::bash(format!("exec 2>&1; {SHELL_WAITS}{script}"));
    let output = sandbox
        .command("etcd1", &exec)
        .expect("a command")
        .stdin(Stdio::null())
        .output()
        .expect("output");
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(!printed.contains("NEVER: "), "{script}\n{printed}");
    printed
}

/// Runs each command, and asserts that its output contains the text. A number followed by a newline
/// must be a whole line. Rows build on each other.
#[track_caller]
pub fn assert_outputs(sandbox: &Sandbox, rows: &[(&str, &str)]) {
    for (typed, expected) in rows {
        let printed = bash(sandbox, typed);
        let number = expected.strip_suffix('\n').unwrap_or_default();
        let held = match number.parse::<u64>() {
            Ok(_) => printed.lines().any(|line| line.trim() == number),
            Err(_) => printed.contains(expected),
        };
        assert!(held, "{typed}\n{printed}");
    }
}
