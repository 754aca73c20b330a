//! Runs the tables in `dns/` on a node, with our `coredns`, `dig`, `host`, `nslookup`, `nc` and
//! `ping`, and with the real ones. Each line is a command; `dns/prelude.sh` has their functions.
//!
//! `dns/cluster.rows` tests the cluster's own DNS, in the format of `kubelet/pods.rs`.

use std::fs;

use regex_lite::Regex;
use testkit::{Transcript, built};

use crate::support::lab::run_on;
use crate::support::{Home, Running, copy_tree, scenarios};

const TABLES: [&str; 3] = [
    include_str!("dns/corefiles.rows"),
    include_str!("dns/answers.rows"),
    include_str!("dns/tools.rows"),
];

/// Versions, times, IDs, serial numbers and client ports. What comes before them is group 1.
const MASKS: [&str; 6] = [
    r"(DiG |id: |COOKIE: |Query time: |time[= ]|mdev = |max = |serial = |HINFO )[\d\w]\S*",
    r"(WHEN: |linux/).*",
    r"(hostmaster\S* )\d+",
    r"(127\.0\.0\.1:)\d{5}( - \d+)?",
    r"(received on \S+ )\d+",
    r"( )\d+\.\d+s\b",
];

fn transcript(is_ours: bool, rows: &[&str]) -> Transcript {
    let home = Home::new();
    let mut lab = Running::start(
        home.kubedrill(["start", "--discard"])
            .arg(home.bare_lab("workers = 0")),
    );
    lab.await_text("Ready after");
    let session = fs::read_dir(home.sessions())
        .unwrap()
        .flatten()
        .find(|entry| entry.path().is_dir());
    let opt = session
        .unwrap()
        .path()
        .join("sandbox/nodes/controlplane/root/opt");
    if !is_ours {
        copy_tree(&built::reference("debian/network-tools"), &opt.join("real"));
        fs::copy(
            built::reference("k1.37/coredns"),
            opt.join("real/bin/coredns"),
        )
        .unwrap();
    }
    lab.send(&format!(
        "{}\nask <<'END'\n{}\nEND\nexit\n",
        include_str!("dns/prelude.sh"),
        rows.join("\n")
    ));
    let ended = lab.wait();
    let Some((output, _)) = ended.stdout.split_once('\u{2}') else {
        panic!("the script ended early:\n{}{}", ended.stdout, ended.stderr);
    };
    let mut output = output.to_owned();
    for mask in MASKS {
        output = Regex::new(mask)
            .unwrap()
            .replace_all(&output, "${1}…")
            .into();
    }
    let mut transcript = Transcript::default();
    for entry in output.split('\u{1}').skip(1) {
        let (question, answer) = entry.split_once('\n').unwrap();
        transcript.add(question, answer);
    }
    transcript
}

#[test]
fn coredns_and_the_network_tools_answer_like_the_real_ones() {
    let lines = TABLES.into_iter().flat_map(scenarios::lines);
    let (names, rows): (Vec<_>, Vec<_>) = lines.map(|line| (line.scenario, line.text)).unzip();
    let theirs = built::recorded("images/dns", || transcript(false, &rows));
    scenarios::compare(&names, &theirs, |count| transcript(true, &rows[..count]));
}

#[test]
fn names_resolve_in_pods() {
    run_on(
        "workers = 1\nnetwork = \"ptp\"",
        include_str!("dns/cluster.rows"),
    );
}

#[test]
fn missing_dns_features_are_refused_by_name() {
    let home = Home::new();
    for (line, name) in [
        ("autopath @kubernetes", "autopath"),
        ("import other", "import"),
        ("cache {\nserve_stale\n}", "serve_stale"),
        ("forward . tls://127.0.0.1", "tls://"),
        ("rewrite ttl a 5", "ttl"),
    ] {
        let path = home.path().join("Corefile");
        fs::write(&path, format!(".:0 {{\nbind 127.0.0.1\n{line}\n}}")).unwrap();
        let message = format!("'{name}' is not supported by kubedrill's built-in CoreDNS");
        home.command(["coredns", "-conf"])
            .arg(path)
            .assert()
            .code(1)
            .stderr(predicates::str::contains(message));
    }
}
