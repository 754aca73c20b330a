//! The life of a cluster with our kubeadm, compared with the real one's: what the commands print,
//! and the files and objects that they leave.

use regex_lite::Regex;
use testkit::{Transcript, built};

use crate::support::Home;
use crate::support::lab::output_of;

const RECORDING: &str = "kubeadm/life_cycle";

#[derive(Clone, Copy, PartialEq)]
enum Kubeadm {
    Real,
    Ours,
}

impl Kubeadm {
    /// Both are of 1.37.2, on machines whose kubelets are of 1.36.
    fn command(self) -> &'static str {
        match self {
            Self::Real => "/usr/local/lib/kubedrill/bin/kubeadm",
            Self::Ours => {
                "env KUBE_IMAGE_VERSION=v1.37.2 /usr/local/lib/kubedrill/kubedrill kubeadm"
            }
        }
    }
}

/// What varies between runs, and what replaces it.
const VARYING: &[(&str, &str)] = &[
    (r"(?m)^([IW])\d{4} [\d:.]+ +\d+ ", "$1 "),
    (r"\d{4}(-\d\d){5}", "DATE"),
    (r"(upgraded-manifests)\d+", "$1"),
    (r"(cert-hash sha256:)\w+", "${1}HASH"),
    (r"(-data|jws-kubeconfig-abcdef): \S+", "$1: BASE64"),
    (r"kube\S+ is healthy after \S+", "… is healthy"),
    // etcd lists its members by their random IDs.
    (r"(--initial-cluster=)(controlplane2=\S+),(\S+)", "$1$3,$2"),
    // The first control plane's kubelet may have replaced its certificate before it is restarted.
    (r"(.*kubelet-client-DATE.*\n)+", "$1"),
    // Requests fail for a moment while a component restarts.
    (r"(.*\[apiclient\] .*\n)+", "[apiclient] …\n"),
];

/// The accepted differences, each with its reason.
const ACCEPTED: &[(&str, &str)] = &[
    // The real one checks the host's kernel and cgroups, which a lab's machines don't depend on.
    (
        r"(?m)^(.*system verification failed|\x1b\[|\t\[WARNING (SystemVerification|NumCPU|Mem)).*\n",
        "",
    ),
    // Its etcd client logs each request that it repeats.
    (r#"(?m)^\{"level":"warn".*\n"#, ""),
    // Our kube-proxy loads no kernel modules, so its Pod doesn't mount them.
    (r" +- mountPath: /lib/modules\n.*\n.*\n", ""),
    (r" +- hostPath:\n +path: /lib/modules\n.*\n.*\n", ""),
    // After a failure it also tries to put back the manifests that it never replaced. Which of
    // the two waits has timed out depends on the machine's speed.
    (r"(Errors faced: ).*", "$1…"),
    (r"(up to 3s\n)\[apiclient\] …\n", "$1"),
];

/// Runs the script, with one kubeadm on the first control plane and another on the other machines.
fn life_cycle([first, others]: [Kubeadm; 2]) -> Transcript {
    let home = Home::new();
    let lab = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/system/node/kubeadm");
    let mut start = home.kubedrill(["start", "--discard", lab]);
    if [first, others].contains(&Kubeadm::Real) {
        start
            .arg("--kubeadm")
            .arg(built::reference("k1.37/kubeadm"));
    }
    let (first, others) = (first.command(), others.command());
    let script = include_str!("kubeadm/life_cycle.sh");
    let mut text = output_of(
        &mut start,
        &format!("first='{first}' others='{others}'\n{script}"),
    );
    for (pattern, replacement) in VARYING.iter().chain(ACCEPTED) {
        text = Regex::new(pattern)
            .unwrap()
            .replace_all(&text, *replacement)
            .into_owned();
    }
    // The real one creates a joining control plane's certificates in a random order.
    let mut lines = Vec::from_iter(text.lines());
    let are_certs = |a: &&str, b: &&str| a.starts_with("[certs]") && b.starts_with("[certs]");
    lines.chunk_by_mut(are_certs).for_each(<[_]>::sort_unstable);
    let text = lines.join("\n");
    let (text, _) = text.split_once("\n== end\n").expect(&text);
    let mut transcript = Transcript::default();
    for section in text.split("\n== ").skip(1) {
        let (question, answer) = section.split_once('\n').unwrap_or((section, ""));
        transcript.add(question, answer);
    }
    assert_eq!(transcript.answer("check"), "passed");
    assert_eq!(transcript.count("Welcome to nginx"), 2);
    transcript
}

#[test]
fn a_cluster_is_reset_built_and_upgraded_as_with_the_real_kubeadm() {
    built::compare(
        RECORDING,
        [[Kubeadm::Real; 2], [Kubeadm::Ours; 2]],
        life_cycle,
    );
}

mod built_references {
    use super::Kubeadm::{Ours, Real};
    use super::life_cycle;

    #[test]
    #[ignore = "needs kubeadm 1.37"]
    fn our_kubeadm_and_the_real_one_work_on_one_cluster() {
        let real = life_cycle([Real, Real]);
        life_cycle([Ours, Real]).assert_matches(&real);
        life_cycle([Real, Ours]).assert_matches(&real);
    }
}
