//! The command lines of the control plane and the kubelet. The expected messages are from the
//! sources of Kubernetes 1.37 (`component-base/cli`, `cmd/kubelet/app`).

use assert_cmd::Command;
use assert_cmd::assert::Assert;

use crate::support::certificates::Certificates;
use crate::support::free_port;
use crate::support::member::Member;
use crate::support::side::{SIDES, Side};

fn run(line: &str) -> Assert {
    Command::new(crate::support::program())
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

#[test]
fn components_say_why_they_cannot_start() {
    #[rustfmt::skip]
    let rows = [
        ("kube-scheduler", "Neither --kubeconfig nor --master was specified."),
        ("kube-scheduler --kubeconfig=/missing", "err=\"stat /missing: no such file or directory"),
        ("kube-scheduler --kubeconfig=/dev/null", "no configuration has been provided"),
        ("kube-scheduler --feature-gates=A=true", "err=\"unrecognized feature gate: A"),
        ("kube-scheduler --feature-gates=AllAlpha=true", "has no effect in kubedrill"),
        ("kube-scheduler --bind-address=x", "flag: failed to parse IP: \"x\""),
        ("kube-controller-manager --controllers=*,-a", "is not in the list of known controllers"),
        ("kube-controller-manager --kubeconfig=Cargo.toml --client-ca-file=/missing", "unable to load client CA provider: open /missing"),
        ("kubelet --feature-gates=A=true", "flags-based config: unrecognized feature gate: A"),
        ("kubelet --pod-infra-container-image=a", "unknown flag"),
    ];
    for (line, message) in rows {
        let text = error_of(line);
        assert!(text.contains(message), "{line}: {text}");
    }
}

#[test]
fn flags_depend_on_the_version() {
    let line = "kubelet --containerd=a --version";
    assert!(error_of(line).contains("unknown flag"));
    Command::new(crate::support::program())
        .args(line.split(' '))
        .env(kube_api::version::VARIABLE, "v1.36.1")
        .assert()
        .stdout("Kubernetes v1.36.1\n");
}

/// Each row adds flags to a valid command line, or removes one.
#[test]
fn the_api_server_fails_to_start_like_the_real_one() {
    let dir = tempfile::tempdir().expect("a directory");
    Certificates::for_kubernetes(dir.path());
    std::fs::write(dir.path().join("junk"), "junk").expect("written");
    let etcd = Member::start_once(Side::Ours, &[]);
    let (url, port) = (crate::support::endpoint::url(etcd.client), free_port());
    let valid = format!(
        "--etcd-servers={url} --secure-port={port} --bind-address=127.0.0.1 \
         --advertise-address=192.0.2.1 --service-cluster-ip-range=10.96.0.0/12 \
         --service-account-issuer=https://a --service-account-key-file=sa.pub \
         --service-account-signing-key-file=sa.key --tls-cert-file=apiserver.crt \
         --tls-private-key-file=apiserver.key"
    );
    testkit::built::compare("apiserver/start", SIDES, |side| {
        let mut answers = testkit::Transcript::default();
        for row in include_str!("flags.rows").lines() {
            let mut command = Command::from_std(crate::support::apiserver::command(side));
            match row.strip_prefix("without ") {
                Some(name) => command.args(valid.split(' ').filter(|flag| !flag.starts_with(name))),
                None => command.args(valid.split(' ').chain(row.split(' '))),
            };
            let output = command.current_dir(&dir).output().expect("it runs");
            let log = String::from_utf8_lossy(&output.stderr);
            let message = log
                .lines()
                .find_map(|line| Some(line.split_once("] \"command failed\" ")?.1));
            answers.add(
                row,
                format!("{}: {}", output.status, message.unwrap_or(&log)),
            );
        }

        answers
    });
}
