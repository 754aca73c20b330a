//! Services: real traffic through kube-proxy and the load balancer, and comparisons with
//! kube-proxy 1.37 and Debian's nft.

use std::fs::File;

use sandbox::Exec;
use testkit::{Transcript, built};

use crate::support::lab::{Lab, on_cluster, run_on, section};
use crate::support::{SHELL_WAITS, run};

/// Shell functions that create Services with hand-written EndpointSlices.
const OBJECTS: &str = include_str!("services/objects.sh");

#[test]
fn traffic_reaches_the_right_pods() {
    run_on(
        "spare = 1\naddons = ['load-balancer']",
        include_str!("services/traffic.rows"),
    );
}

#[test]
fn metallb_assigns_and_announces_addresses() {
    run_on(
        "workers = 0\nspare = 1\nnetwork = 'ptp'",
        include_str!("services/metallb.rows"),
    );
}

/// Runs `reference.sh` with upstream kube-proxy and Debian's nft, or with ours.
fn transcript(is_reference: bool) -> Transcript {
    let lab = Lab::start("workers = 0\nnetwork = 'none'");
    let bash = |script: &str| {
        lab.sandbox
            .command("controlplane", &Exec::bash(script))
            .expect("a node")
    };
    if is_reference {
        let program = File::open(built::reference("k1.37/kube-proxy")).expect("the program");
        let mut install =
            bash("cd /usr/local/bin && rm nft && cat >kube-proxy && chmod +x kube-proxy");
        assert!(install.stdin(program).status().expect("bash").success());
    }
    let script = [SHELL_WAITS, OBJECTS, include_str!("services/reference.sh")].concat();
    let output = run(&mut bash(&script), "").expect(0).stdout;
    assert!(!output.contains("NEVER: "), "{output}");
    let mut transcript = Transcript::default();
    for (question, answer) in output.split("== ").filter_map(|part| part.split_once('\n')) {
        // The reference creates chains in random order, and empties old ones before deleting them.
        let mut blocks: Vec<_> = answer
            .strip_suffix("\n}\n")
            .unwrap_or(answer)
            .split("\n\n")
            .map(str::trim_end)
            .collect();
        blocks.retain(|block| !(is_reference && block.ends_with("{\n\t}")));
        blocks.sort_unstable();
        transcript.add(question, blocks.join("\n"));
    }
    transcript
}

#[test]
fn rules_and_errors_match_the_reference() {
    let theirs = built::recorded("services/kube-proxy", || transcript(true));
    transcript(false).assert_matches(&theirs);
}

#[test]
#[ignore = "needs Debian 12's nftables"]
fn nft_prints_what_debians_does() {
    let script = [OBJECTS, include_str!("services/nft.sh")].concat();
    let text = on_cluster("workers = 0\nnetwork = 'calico'", &script);
    assert!(section(&text, "differences") == "none\n", "{text}");
}
