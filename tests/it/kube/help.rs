//! The help of the servers and of crictl. That of kubectl is in `kubectl/coverage.rs`.

use assert_cmd::Command;

use crate::support::our_command;

fn help(program: &str, words: &[&str]) -> String {
    let mut command = Command::from_std(our_command(program));
    let assert = command.args(words).arg("--help").assert().success();
    String::from_utf8_lossy(&assert.get_output().stdout).into_owned()
}

/// The lines below a heading.
fn section<'a>(text: &'a str, heading: &str) -> Vec<&'a str> {
    let (_, rest) = text.split_once(&format!("\n{heading}:\n")).expect(heading);
    let lines = rest.lines().take_while(|line| !line.is_empty());
    lines.map(str::trim).collect()
}

#[test]
fn servers_describe_every_flag_that_has_an_effect() {
    for program in [
        "cert-manager",
        "kube-apiserver",
        "kube-controller-manager",
        "kube-proxy",
        "kube-scheduler",
        "load-balancer",
        "local-path-provisioner start",
        "metrics-server",
    ] {
        let words = Vec::from_iter(program.split(' '));
        for line in section(&help(words[0], &words[1..]), "Flags") {
            assert!(line.contains("  "), "{program} {line}");
        }
    }
}

#[test]
fn servers_list_other_flags_apart() {
    let text = help("kube-scheduler", &[]);
    let ignored = section(&text, "Flags that are accepted, but have no effect here");
    assert!(ignored.contains(&"--kube-api-burst int32"), "{text}");
    assert!(
        ignored.contains(&"--leader-elect-resource-lock string  can only be leases"),
        "{text}"
    );
    let refused = section(&text, "Flags that are not supported here");
    assert!(refused.contains(&"--write-config-to string"), "{text}");
}

#[test]
fn crictl_describes_every_flag() {
    let overview = help("crictl", &[]);
    for line in section(&overview, "GLOBAL OPTIONS") {
        assert!(line.contains("  "), "{line}");
    }
    for command in section(&overview, "COMMANDS") {
        let name = command.split([',', ' ']).next().expect("a name");
        for line in section(&help("crictl", &[name]), "OPTIONS") {
            assert!(line.contains("  "), "{name} {line}");
        }
    }
}

#[test]
fn the_examples_of_crictl_work() {
    let (text, dir) = (help("crictl", &["config"]), tempfile::tempdir().unwrap());
    let (_, examples) = text.split_once("EXAMPLES:").expect("examples");
    let examples = Vec::from_iter(
        examples
            .lines()
            .filter_map(|line| line.strip_prefix("   crictl ")),
    );
    assert_eq!(examples.len(), 4, "cri-tools 1.37 has four");
    for line in examples {
        Command::from_std(our_command("crictl"))
            .env("CRI_CONFIG_FILE", dir.path().join("crictl.yaml"))
            .args(line.split(' '))
            .assert()
            .success();
    }
}
