//! The command lines of the control plane and the kubelet. The expected messages are from the
//! sources of Kubernetes 1.32 (`component-base/cli`, `cmd/kubelet/app`).

use assert_cmd::{Command, assert::Assert};

fn run(line: &str) -> Assert {
    Command::new(env!("CARGO_BIN_EXE_kubedrill"))
        .args(line.split(' '))
        .assert()
}

fn error_of(line: &str) -> String {
    String::from_utf8_lossy(&run(line).code(1).get_output().stderr).into_owned()
}

#[test]
fn flags_are_accepted_in_every_form_of_pflag() {
    for line in [
        "kube-apiserver -v=2 --anonymous-auth=1 --allow-privileged",
        "kube-controller-manager -v 2 --leader_elect=F --use-service-account-credentials",
        "kube-scheduler -v2 --secure-port 0x10 --profiling",
        "kubelet -v2 --anonymous-auth=0 --fail-swap-on",
    ] {
        let assert = run(&format!("{line} --version")).success();
        assert!(
            assert.get_output().stdout.starts_with(b"Kubernetes v"),
            "{line}"
        );
        // `--version` doesn't skip the parsing.
        assert!(error_of(&format!("{line} --version -v=x")).contains("invalid argument"));
    }
}

#[test]
fn each_program_reports_an_unknown_flag_in_its_own_way() {
    let message = "Error: unknown flag: --bogus\n";
    assert_eq!(error_of("kube-apiserver --bogus"), message);
    for name in ["kube-scheduler", "kube-controller-manager"] {
        let text = error_of(&format!("{name} --bogus"));
        assert!(
            text.starts_with(&format!("Usage:\n  {name} [flags]\n")),
            "{text}"
        );
        assert!(text.ends_with(message), "{text}");
    }
    let text = error_of("kubelet --bogus");
    let end = "] \"command failed\" err=\"failed to parse kubelet flag: unknown flag: --bogus\"\n";
    assert!(text.starts_with('E') && text.ends_with(end), "{text}");
}

#[test]
fn arguments_are_refused() {
    assert_eq!(
        error_of("kube-scheduler --leader-elect false"),
        "Error: \"kube-scheduler\" does not take any arguments, got [\"false\"]\n"
    );
    assert!(error_of("kubelet start").contains("err=\"unknown command start\""));
}
